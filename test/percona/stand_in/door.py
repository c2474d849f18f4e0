"""The door in front of MariaDB: where PXC listens, it lets clients in and hands their statements on, translated."""

import re
import select
import socket
import ssl
import threading
import time

from . import wire as packets
from .accounts import ACCESS_SUPER
from .inner import Inner, answered, connect, enter, refused
from .login import Login, account_of, denied, new_nonce
from .sql import Refused
from .translate import translated
from .variables import Settings
from .wire import Closed, Reply, Wire, error, packet

QUERY, PREPARE, USE = 0x03, 0x16, 0x02
# MariaDB's errors that have another number in MySQL.
NUMBERS = {4151: (3118, "HY000")}
SHOW = re.compile(rb"\x03\s*show\s+(global\s+|session\s+)?(status|variables)\b", re.I)


class House:
    """What all visitors share."""

    def __init__(self, path: str, settings: Settings, files: str, native: bool):
        self.inner, self.path, self.settings, self.files = Inner(path), path, settings, files
        self.plugins = {"caching_sha2_password"} | ({"mysql_native_password"} if native else set())
        self.secure: ssl.SSLContext | None = None
        # What is known of tables that are written, for some seconds and until a statement may have changed them.
        self.tables: dict[tuple[str, str], tuple[float, tuple[str, bool]]] = {}
        self.load_tls()

    def load_tls(self) -> None:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.minimum_version = ssl.TLSVersion.TLSv1_2
        context.load_cert_chain(self.settings.own["ssl_cert"], self.settings.own["ssl_key"])
        self.secure = context

    def table(self, database: str, name: str) -> tuple[str, bool]:
        known = self.tables.get((database, name))
        if not known or known[0] < time.monotonic() - 5:
            known = self.tables[database, name] = (time.monotonic(), self.inner.table(database, name))
        return known[1]

    def has_plugin(self, name: str) -> bool:
        """Those that somebody installed are known on all members, by the accounts that have them."""
        return name in self.plugins or any(each.plugin == name for each in self.inner.accounts().values())


class Visitor:
    """A client, and what a translation asks of its session."""

    number = 80099

    def __init__(self, house: House, connection: socket.socket):
        self.house, self.client = house, Wire(connection)
        self.settings, self.plugins = house.settings, house.plugins
        self.user, self.account_host, self.database, self.expired = "", "", "", False
        self.shows = False
        self.accounts, self.ask = house.inner.accounts, house.inner.ask
        self.table, self.forget, self.has_plugin = house.table, house.tables.clear, house.has_plugin

    @property
    def strict(self) -> str:
        return self.settings.own["pxc_strict_mode"]

    @property
    def default_plugin(self) -> str:
        return self.settings.own.get("default_authentication_plugin", "caching_sha2_password")

    def is_super(self) -> bool:
        account = self.accounts().get((self.user, self.account_host))
        return bool(account and account.priv.get("access", 0) & ACCESS_SUPER)

    def reload_tls(self, keep: bool) -> None:
        try:
            self.house.load_tls()
        except (OSError, ssl.SSLError) as failed:
            if keep:
                text = f"Failed to set up SSL because of the following SSL library error: {failed}"
                raise Refused(3888, "HY000", text) from failed
            self.house.secure = None

    def served(self) -> None:
        try:
            self.server = self.let_in()
            self.relay()
        except Refused as no:
            self.client.write(error(no.number, no.state, no.text))
        except (Closed, OSError):
            pass
        finally:
            for each in (self.client, getattr(self, "server", None)):
                if each:
                    each.socket.close()

    def let_in(self) -> Wire:
        local = self.client.socket.family == socket.AF_UNIX
        hosts, address = ["localhost"], None
        if not local:
            ends = [end[:2] for end in (self.client.socket.getpeername(), self.client.socket.getsockname())]
            address = tuple((host.removeprefix("::ffff:"), port) for host, port in ends)
            is_named = address[0][0] in ("127.0.0.1", "::1") and self.settings.own["skip_name_resolve"] == "OFF"
            hosts = [address[0][0], *(["localhost"] if is_named else [])]
        server, greeting = connect(self.house.path, address)
        try:
            reply = self.proven(greeting, hosts, local)
            answer = enter(server, greeting, reply, isinstance(self.client.socket, ssl.SSLSocket))
            if answer[0] == 0xFF:
                no = refused(answer)
                number, state = NUMBERS.get(no.number, (no.number, no.state))
                text = f"Access denied for user '{reply.user}'@'{hosts[-1]}'. Account is locked."
                raise Refused(number, state, text if number == 3118 else no.text)
        except BaseException:
            server.socket.close()
            raise
        self.client.write(answer)
        return server

    def proven(self, greeting, hosts: list[str], local: bool) -> Reply:
        nonce = new_nonce()
        secure = self.house.secure
        version = self.settings.own["version"]
        self.client.write(greeting.payload(version, nonce, "caching_sha2_password", bool(secure)))
        payload = self.client.read()
        if len(payload) == 32 and secure:
            self.client.socket = secure.wrap_socket(self.client.socket, server_side=True)
            payload = self.client.read()
        safe = local or isinstance(self.client.socket, ssl.SSLSocket)
        if not safe and self.required():
            text = "Connections using insecure transport are prohibited while --require_secure_transport=ON."
            raise Refused(3159, "HY000", text)
        reply = Reply(payload)
        found = account_of(reply.user, hosts, self.accounts())
        login = Login(self.client, nonce, safe, self.house.files)
        if not found or not login.check(found[1], reply.user, reply.answer, reply.plugin):
            raise denied(reply.user, hosts[-1], found[1] if found else None, bool(reply.answer))
        self.user, self.account_host, self.database = reply.user, found[0], reply.database
        self.expired = found[1].expired
        if self.expired and not reply.flags & packets.EXPIRED:
            text = "Your password has expired. To log in you must change it using a client that supports expired"
            raise Refused(1862, "HY000", f"{text} passwords.")
        return reply

    def required(self) -> bool:
        return self.ask("SELECT @@GLOBAL.require_secure_transport")[0][0] == "1"

    def relay(self) -> None:
        client, server = self.client.socket, self.server.socket
        fresh = False
        while True:
            waiting = [each for each in (client, server) if isinstance(each, ssl.SSLSocket) and each.pending()]
            ready = waiting or select.select([client, server], [], [])[0]
            if server in ready:
                part = server.recv(1 << 18)
                if not part:
                    return
                client.sendall(self.renamed(part) if fresh and part[4:5] == b"\xff" else part)
                fresh = False
            if client in ready:
                fresh = self.command() or fresh

    def command(self) -> bool:
        """Hands on what a client sends: a command begins anew with number 0."""
        head = self.client.exactly(4)
        size = int.from_bytes(head[:3], "little")
        payload = self.client.exactly(size)
        if head[3] or not payload or size == packets.FULL:
            self.server.socket.sendall(head + payload)
            return False
        self.let_show(bool(SHOW.match(payload)))
        if payload[0] == USE:
            self.database = payload[1:].decode("utf-8", "surrogateescape")
        if payload[0] in (QUERY, PREPARE):
            sql = payload[1:].decode("utf-8", "surrogateescape")
            text = translated(sql, self)
            if sql[:4].upper() == "USE ":
                self.database = sql[4:].strip(" ;`\n")
            payload = payload[:1] + text.encode("utf-8", "surrogateescape")
        self.server.socket.sendall(packet(payload, 0))
        return True

    def let_show(self, shows: bool) -> None:
        """PXC answers SHOW outside the cluster too. MariaDB does so for the SELECT that it becomes only by dirty reads."""
        if shows and not self.shows:
            answered(self.server, "SET @stand_in_dirty_reads = @@wsrep_dirty_reads, wsrep_dirty_reads = ON")
        if self.shows and not shows:
            answered(self.server, "SET wsrep_dirty_reads = @stand_in_dirty_reads")
        self.shows = shows

    def renamed(self, part: bytes) -> bytes:
        """An error of MariaDB's in MySQL's words."""
        size = int.from_bytes(part[:3], "little")
        if len(part) < size + 4:
            return part
        no = refused(part[4 : size + 4])
        number, state = NUMBERS.get(no.number, (no.number, no.state))
        text = no.text.replace("your MariaDB server version", "your MySQL server version")
        return packet(error(number, state, text), part[3]) + part[size + 4 :]


def listen(house: House, file: str, addresses: list[str], port: int) -> list[socket.socket]:
    """Opens the socket file and the ports. All that comes is served in threads of its own."""
    doors = [socket.socket(socket.AF_UNIX)]
    doors[0].bind(file)
    for host in addresses:
        kind = socket.AF_INET6 if ":" in host else socket.AF_INET
        door = socket.socket(kind)
        door.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        if host == "::":
            door.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)
        door.bind((host, port))
        doors.append(door)
    for door in doors:
        door.listen(128)
        threading.Thread(target=accept, args=(house, door), daemon=True).start()
    return doors


def accept(house: House, door: socket.socket) -> None:
    while True:
        try:
            connection, _ = door.accept()
        except OSError:
            return
        if connection.family != socket.AF_UNIX:
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        threading.Thread(target=Visitor(house, connection).served, daemon=True).start()
