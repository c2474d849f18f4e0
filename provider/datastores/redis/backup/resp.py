"""A small client for Redis's protocol, RESP 2."""

import socket
import ssl
from pathlib import Path
from typing import Any

from errors import Failure
from files import Json


class Connection:
    def __init__(self, connection: socket.socket, name: str) -> None:
        self.socket, self.name, self.replies = connection, name, connection.makefile("rb")

    def ask(self, *command: Any) -> Any:
        words = [word if isinstance(word, bytes) else str(word).encode() for word in command]
        try:
            self.socket.sendall(
                b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)
            )
            return self.read()
        except OSError as error:
            raise Failure(f"{self.name} did not answer {command[0]}: {error}") from None

    def read(self) -> Any:
        line = self.replies.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("it closed the connection")
        kind, text = line[:1], line[1:-2]
        if kind == b"-":
            raise Failure(f"{self.name} answered: {text.decode(errors='replace')}")
        if kind == b"+":
            return text
        if kind == b":":
            return int(text)
        if text == b"-1":
            return None
        return self.replies.read(int(text) + 2)[:-2] if kind == b"$" else [self.read() for _ in range(int(text))]

    def info(self) -> dict[str, str]:
        lines = self.ask("INFO").decode().splitlines()
        return dict(line.split(":", 1) for line in lines if ":" in line)


def connect_locally(path: Path) -> Connection:
    connection = socket.socket(socket.AF_UNIX)
    connection.connect(str(path))
    return Connection(connection, "the temporary server")


def connect(options: Json, address: str) -> Connection:
    """Logs in to a member as the administrator. During a rotation of the CA, one of several passwords is valid."""
    name = options["members"].get(address, address)
    try:
        plain = socket.create_connection((address, options["port"]), timeout=60)
        context = ssl.create_default_context(cafile=f"{options['certificates']}/ca.pem")
        connection = Connection(context.wrap_socket(plain, server_hostname=address), name)
    except OSError as error:
        raise Failure(f"cannot connect to {name}: {error}") from None
    *others, last = options["logins"]
    for login in others:
        try:
            connection.ask("AUTH", *login)
            return connection
        except Failure:
            continue
    connection.ask("AUTH", *last)
    return connection
