"""One client's connection: TLS, the login, then its queries."""

import os
import re
import socket
import ssl
from contextlib import suppress

from .. import wire
from ..places import Json
from ..rules import Refusal, not_imitated, refusal
from ..sql import parameters, text, tls
from . import login
from .member import Node
from .session import Session

# Beyond MaxClientSessions, for the superuser alone.
RESERVED_SESSIONS = 5


def serve(node: Node, peer: socket.socket) -> None:
    session_id = f"{node.name}-{os.getpid()}:0x{os.urandom(3).hex()}"
    try:
        with suppress(OSError):
            peer.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            peer, settings = greet(node, peer)
            try:
                client = admit(node, peer, settings) | {"id": session_id}
            except Refusal as refused:
                peer.sendall(wire.message(b"E", wire.error_body(refused.said)))
                return
            node.sessions[session_id] = (peer, client)
            welcome(node, peer)
            converse(Session(node, peer, client, settings.get("autocommit") == "on"))
    finally:
        node.sessions.pop(session_id, None)
        peer.close()


def greet(node: Node, peer: socket.socket) -> tuple[socket.socket, dict[str, str]]:
    """Gives the connection, encrypted where both want that, and the settings that the client names."""
    body = wire.receive_body(peer)
    while (request := int.from_bytes(body[:4])) in (wire.TLS_REQUEST, wire.LOAD_BALANCE_REQUEST):
        context = tls.server_context(node.catalog) if request == wire.TLS_REQUEST and node.catalog else None
        peer.sendall(b"S" if context else b"N")
        if context:
            peer = context.wrap_socket(peer, server_side=True)
        body = wire.receive_body(peer)
    words = re.sub(rb"(?s)protocol_version\0.{4}\0", b"", body[4:]).decode(errors="replace").split("\0")
    return peer, dict(zip(words[::2], words[1::2]))


def admit(node: Node, peer: socket.socket, settings: dict[str, str]) -> Json:
    if node.state != "UP":
        raise refusal("node-not-up")
    catalog = node.catalog
    if settings.get("database", "").lower() not in ("", catalog["name"].lower()):
        raise refusal("login-database", name=settings["database"])
    client = {
        "user": settings.get("user", "").lower(),
        "address": peer.getpeername()[0],
        "tls": isinstance(peer, ssl.SSLSocket),
        "label": settings.get("client_label", ""),
        "node": node.name,
    }
    method = login.authenticate(peer, catalog, client)
    limit = int(parameters.value_of(catalog, "MaxClientSessions", node.name))
    if len(node.sessions) >= limit + (RESERVED_SESSIONS if client["user"] == catalog["superuser"] else 0):
        raise refusal("session-limit", count=len(node.sessions))
    return {**client, "method": method}


def welcome(node: Node, peer: socket.socket) -> None:
    said = {"protocol_version": wire.PROTOCOL, "server_version": f"v{node.release}"}
    statuses = b"".join(wire.message(b"S", wire.text(name) + wire.text(value)) for name, value in said.items())
    peer.sendall(wire.message(b"R", bytes(4)) + statuses + wire.message(b"K", bytes(8)) + wire.message(b"Z", b"I"))


def converse(session: Session) -> None:
    peer = session.peer
    while True:
        letter, body = wire.receive(peer)
        if letter == b"X":
            return
        try:
            if letter == b"Q":
                answer_query(session, body.rstrip(b"\0").decode(errors="replace"))
            elif letter == b"P":
                raise not_imitated("prepared statements")
        except Refusal as refused:
            peer.sendall(wire.message(b"E", wire.error_body(refused.said)))
        if letter in (b"Q", b"S"):
            peer.sendall(wire.message(b"Z", b"T" if session.written else b"I"))


def answer_query(session: Session, query: str) -> None:
    statements = text.split(query)
    if not statements:
        session.peer.sendall(wire.message(b"I"))
    for statement in statements:
        result = session.run(statement)
        parts = [wire.message(b"N", wire.error_body(notice)) for notice in result.get("notices", [])]
        if "columns" in result:
            parts.append(wire.message(b"T", wire.columns_body(result["columns"])))
            parts += [wire.message(b"D", wire.row_body(row)) for row in result["rows"]]
        session.peer.sendall(b"".join(parts) + wire.message(b"C", wire.text(result["tag"])))
