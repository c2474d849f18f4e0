"""The messages between a client and the server: a letter, a length, and a body."""

import hashlib
import socket
import struct

from .places import Json

TLS_REQUEST = 80877103
LOAD_BALANCE_REQUEST = 80936960
PROTOCOL = 3 << 16 | 5
CLEAR_PASSWORD = 3
HASHED_PASSWORD = 66048
TYPES = {"boolean": 5, "int": 6, "float": 7, "varchar": 9}
ERROR_FIELDS = {"severity": b"S", "state": b"C", "code": b"V", "message": b"M"}


def exactly(peer: socket.socket, count: int) -> bytes:
    got = bytearray()
    while len(got) < count:
        part = peer.recv(min(count - len(got), 1 << 20))
        if not part:
            raise ConnectionError("server closed the connection unexpectedly")
        got += part
    return bytes(got)


def receive_body(peer: socket.socket) -> bytes:
    return exactly(peer, int.from_bytes(exactly(peer, 4)) - 4)


def receive(peer: socket.socket) -> tuple[bytes, bytes]:
    return exactly(peer, 1), receive_body(peer)


def message(letter: bytes, body: bytes = b"") -> bytes:
    return letter + (len(body) + 4).to_bytes(4) + body


def text(value: object) -> bytes:
    return str(value).encode() + b"\0"


def error_body(said: Json) -> bytes:
    return b"".join(letter + text(said[name]) for name, letter in ERROR_FIELDS.items()) + b"\0"


def error_of(body: bytes) -> Json:
    fields = {field[:1]: field[1:].decode() for field in body.split(b"\0")}
    return {name: fields[letter] for name, letter in ERROR_FIELDS.items()}


def columns_body(columns: list[list[str]]) -> bytes:
    """Each column is its name and its type."""
    fields = (text(name) + struct.pack("!QhBihhhih", 0, 0, 0, TYPES[kind], -1, 1, 0, -1, 0) for name, kind in columns)
    return struct.pack("!hi", len(columns), 0) + b"".join(fields)


def columns_of(body: bytes) -> list[list[str]]:
    kinds = {number: kind for kind, number in TYPES.items()}
    columns, rest = [], body[6:]
    while rest:
        name, rest = rest.split(b"\0", 1)
        columns.append([name.decode(), kinds[int.from_bytes(rest[11:15])]])
        rest = rest[27:]
    return columns


def row_body(row: list[object]) -> bytes:
    return len(row).to_bytes(2) + b"".join(map(cell, row))


def cell(value: object) -> bytes:
    if value is None:
        return struct.pack("!i", -1)
    shown = ("ft"[value] if isinstance(value, bool) else str(value)).encode()
    return len(shown).to_bytes(4) + shown


def row_of(body: bytes) -> list[str | None]:
    row: list[str | None] = []
    at = 2
    while at < len(body):
        length = int.from_bytes(body[at : at + 4], signed=True)
        row.append(None if length < 0 else body[at + 4 : at + 4 + length].decode())
        at += 4 + max(length, 0)
    return row


def stored_hash(password: str, user_salt: bytes) -> str:
    return hashlib.sha512(password.encode() + user_salt).hexdigest()


def proof(stored: str, salt: bytes) -> str:
    """What a client answers to show that it knows the password."""
    return "sha512" + hashlib.sha512(stored.encode() + salt).hexdigest()
