"""Connects to the source server and to this member."""

import time
from pathlib import Path

import pymysql

FOLDER = Path("/var/lib/datastore/.move-in")
SYSTEM_DATABASES = ("mysql", "sys", "information_schema", "performance_schema")
Position = tuple[str, int]


class Refusal(Exception):
    """Its arguments are the rule, what was observed, and the remedy."""


class Failure(Exception):
    pass


class Server:
    def __init__(self, **options: object) -> None:
        self.connection = pymysql.connect(charset="utf8mb4", autocommit=True, connect_timeout=20, **options)
        self.is_mariadb = "MariaDB" in self.value("SELECT VERSION()")
        limit = "max_statement_time" if self.is_mariadb else "max_execution_time"
        self.rows(f"SET SESSION sql_mode = '', time_zone = '+00:00', wait_timeout = 604800, {limit} = 0")

    def rows(self, statement: str, *values: object) -> list[tuple]:
        with self.connection.cursor() as cursor:
            cursor.execute(statement, values or None)
            return list(cursor.fetchall())

    def value(self, statement: str, *values: object):
        return self.rows(statement, *values)[0][0]

    def databases(self) -> list[str]:
        names = [name for (name,) in self.rows("SHOW DATABASES")]
        return [name for name in names if name not in SYSTEM_DATABASES and not name.startswith("#mysql50#")]

    def tables(self) -> list[tuple[str, str]]:
        query = "SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES WHERE TABLE_TYPE NOT LIKE '%%VIEW' AND TABLE_SCHEMA NOT IN %s"
        return sorted(self.rows(query, SYSTEM_DATABASES))

    def position(self) -> Position:
        return self.rows("SHOW MASTER STATUS")[0][:2]

    def begin_snapshot(self) -> None:
        self.rows("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ")
        self.rows("START TRANSACTION WITH CONSISTENT SNAPSHOT")

    def replica_status(self) -> dict:
        with self.connection.cursor(pymysql.cursors.DictCursor) as cursor:
            cursor.execute("SHOW SLAVE STATUS")
            return cursor.fetchone() or {}

    def replication_error(self) -> str | None:
        status = self.replica_status()
        if not status:
            return "replication is not set up"
        is_stopped = status["Slave_SQL_Running"] == "No" or status["Slave_IO_Running"] == "No"
        return status["Last_SQL_Error"] or status["Last_IO_Error"] or ("replication is stopped" if is_stopped else None)

    def wait_for(self, position: Position, seconds: float) -> None:
        """Waits until this replica has applied the source's log up to a position. The time restarts with progress."""
        last, deadline = None, 0.0
        while True:
            status = self.replica_status()
            applied = (status["Relay_Master_Log_File"], status["Exec_Master_Log_Pos"])
            if (int(applied[0].rsplit(".")[-1]), applied[1]) >= (int(position[0].rsplit(".")[-1]), position[1]):
                return
            if status["Last_SQL_Error"]:
                raise Failure(f"replication failed: {status['Last_SQL_Error']}")
            if applied != last:
                last, deadline = applied, time.monotonic() + seconds
            if time.monotonic() > deadline:
                raise Failure(f"replication made no progress for {seconds} s: {self.replication_error() or 'no error'}")
            time.sleep(0.1)


def open_source(source: dict) -> Server:
    tls = {"ssl": {"ca": str(FOLDER / "ca.pem")}} if "caCertificate" in source else {}
    login = {"user": source["user"], "password": source["password"].encode()}
    try:
        return Server(host=source["host"], port=source.get("port", 3306), **login, **tls)
    except pymysql.MySQLError as error:
        remedy = "check the source's address and login, and let the members reach its port"
        raise Refusal("cannot log in to the source", str(error.args[-1]), remedy) from None


def open_member() -> Server:
    return Server(unix_socket="/run/mysqld/mysqld.sock", user="root")
