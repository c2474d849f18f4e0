"""A connection to the server, for vsql and admintools."""

import os
import socket
from collections.abc import Callable, Iterator
from pathlib import Path

from .. import wire
from ..places import CLIENT_PORT, Json
from ..rules import Refusal, refusal

CONNECT_SECONDS = 30


def encrypt(peer: socket.socket, host: str, mode: str) -> socket.socket:
    peer.sendall(wire.message(b"", wire.TLS_REQUEST.to_bytes(4)))
    if wire.exactly(peer, 1) != b"S":
        if mode != "prefer":
            raise refusal("tls-not-offered")
        return peer
    import ssl  # Only an encrypted connection pays for loading it.

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = mode == "verify-full"
    if mode.startswith("verify"):
        context.load_verify_locations(Path(os.environ.get("VSQL_HOME") or Path.home() / ".vsql") / "root.crt")
    else:
        context.verify_mode = ssl.CERT_NONE
    return context.wrap_socket(peer, server_hostname=host)


class Connection:
    """`login` has `user`, and may have `host`, `port`, `database`, `password`, `sslmode` and `label`."""

    def __init__(self, login: Json) -> None:
        host, mode = login.get("host") or "127.0.0.1", login.get("sslmode") or "prefer"
        self.peer = socket.create_connection((host, int(login.get("port") or CLIENT_PORT)), CONNECT_SECONDS)
        if mode not in ("disable", "allow"):
            self.peer = encrypt(self.peer, host, mode)
        settings = {"user": login["user"], "database": login.get("database"), "client_label": login.get("label")}
        named = b"".join(wire.text(name) + wire.text(value) for name, value in settings.items() if value)
        self.peer.sendall(wire.message(b"", wire.PROTOCOL.to_bytes(4) + named + b"\0"))
        while (got := wire.receive(self.peer))[0] != b"Z":
            if got[0] == b"E":
                raise Refusal(wire.error_of(got[1]))
            if got[0] == b"R" and got[1] != bytes(4):
                self.prove(login.get("password") or "", got[1])
        self.peer.settimeout(None)

    def prove(self, password: str, request: bytes) -> None:
        is_hashed = int.from_bytes(request[:4]) == wire.HASHED_PASSWORD
        answer = wire.proof(wire.stored_hash(password, request[12:]), request[4:8]) if is_hashed else password
        self.peer.sendall(wire.message(b"p", wire.text(answer)))

    def query(self, sql: str, copy_data: Callable[[], str] = str) -> Iterator[Json]:
        """The result of each statement: its `tag`, `notices`, `rows`, and `columns` if it has any."""
        self.peer.sendall(wire.message(b"Q", wire.text(sql)))
        result: Json = {"notices": [], "rows": []}
        error = None
        while (got := wire.receive(self.peer))[0] != b"Z":
            letter, body = got
            if letter == b"T":
                result["columns"] = wire.columns_of(body)
            elif letter == b"D":
                result["rows"].append(wire.row_of(body))
            elif letter == b"N":
                result["notices"].append(wire.error_of(body))
            elif letter == b"G":
                self.peer.sendall(wire.message(b"d", copy_data().encode()) + wire.message(b"c"))
            elif letter == b"E":
                error = Refusal(wire.error_of(body))
            elif letter == b"C":
                yield {**result, "tag": body[:-1].decode()}
                result = {"notices": [], "rows": []}
        if error:
            raise error

    def close(self) -> None:
        """Returns when the server has ended the session, so that the next command does not count it."""
        try:
            self.peer.sendall(wire.message(b"X"))
            self.peer.recv(1)
        except OSError:
            pass
        self.peer.close()
