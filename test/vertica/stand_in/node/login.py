"""Who may connect: the authentication record that fits a client, and its password."""

import hmac
import ipaddress
import os
import socket

from .. import wire
from ..places import Json
from ..rules import refusal

METHODS = ["trust", "password", "hash", "reject"]


def fits(record: Json, client: Json) -> bool:
    if not record["enabled"] or not {client["user"], "public"} & set(record["granted"]):
        return False
    address = ipaddress.ip_address(client["address"])
    if record["access"] == "LOCAL" or address.is_loopback:
        return record["access"] == "LOCAL" and address.is_loopback
    access = "HOSTSSL" if client["tls"] else "HOSTNOSSL"
    return record["access"] in ("HOST", access) and address in ipaddress.ip_network(record["network"], strict=False)


def rank_of(record: Json) -> tuple[int, int, int]:
    prefix = ipaddress.ip_network(record["network"], strict=False).prefixlen if record["network"] else 0
    return record["priority"], METHODS.index(record["method"]), prefix


def method_for(catalog: Json, client: Json) -> str:
    """Only the record of the highest rank is tried."""
    record = max((record for record in catalog["records"].values() if fits(record, client)), key=rank_of, default=None)
    method = record["method"] if record else "reject"
    if client["user"] not in catalog["users"]:
        return "reject" if method == "reject" else "hash"
    has_password = catalog["users"][client["user"]]["password"] is not None
    if client["user"] != catalog["superuser"]:
        has_own_records = any(other["enabled"] and other["priority"] >= 0 for other in catalog["records"].values())
        return method if has_password or has_own_records else "trust"
    if ipaddress.ip_address(client["address"]).is_loopback:
        return "hash" if has_password and method != "trust" else "trust"
    return method if has_password else "reject"


def authenticate(peer: socket.socket, catalog: Json, client: Json) -> str:
    """Gives the method by which the client came in."""
    method = method_for(catalog, client)
    if method == "reject" or catalog["users"].get(client["user"], {}).get("locked"):
        raise refusal("login-rejected", user=client["user"])
    if method == "trust":
        return method
    password = catalog["users"].get(client["user"], {}).get("password") or {"salt": "00" * 16, "hash": None}
    user_salt, salt = bytes.fromhex(password["salt"]), os.urandom(4)
    if method == "password":
        peer.sendall(wire.message(b"R", wire.CLEAR_PASSWORD.to_bytes(4)))
        answer = wire.proof(wire.stored_hash(receive_password(peer), user_salt), salt)
    else:
        peer.sendall(wire.message(b"R", wire.HASHED_PASSWORD.to_bytes(4) + salt + (16).to_bytes(4) + user_salt))
        answer = receive_password(peer)
    if not password["hash"] or not hmac.compare_digest(answer.encode(), wire.proof(password["hash"], salt).encode()):
        raise refusal("login-password")
    return method


def receive_password(peer: socket.socket) -> str:
    return wire.receive(peer)[1].rstrip(b"\0").decode(errors="replace")
