"""Compares all tables of the source and of this member at one position of the log, while both keep working."""

from concurrent.futures import ThreadPoolExecutor
from typing import Callable

from servers import Failure, Position, Server, open_member


def quote(name: str) -> str:
    return "`" + name.replace("`", "``") + "`"


def snapshot_position(source: Server) -> Position:
    """Begins a snapshot, and returns its position in the log. MySQL can tell it only while writes are blocked."""
    if source.is_mariadb:
        source.begin_snapshot()
        status = dict(source.rows("SHOW STATUS LIKE 'binlog_snapshot_%'"))
        return status["Binlog_snapshot_file"], int(status["Binlog_snapshot_position"])
    source.rows("SET SESSION lock_wait_timeout = 10")
    source.rows("FLUSH TABLES WITH READ LOCK")
    source.begin_snapshot()
    position = source.position()
    source.rows("UNLOCK TABLES")
    return position


def checksum(server: Server, table: tuple[str, str], columns: list[str]) -> tuple:
    """Returns the number of rows and the sum of their hashes, which does not depend on their order."""
    values = ", ".join(f"IFNULL(MD5(CAST({quote(column)} AS BINARY)), '')" for column in columns)
    row_hash = f"CAST(CONV(LEFT(MD5(CONCAT_WS(',', {values})), 15), 16, 10) AS UNSIGNED)"
    return server.rows(f"SELECT COUNT(*), SUM({row_hash}) FROM {quote(table[0])}.{quote(table[1])}")[0]


def columns_of(source: Server, table: tuple[str, str]) -> list[str]:
    return [row[0] for row in source.rows(f"SHOW COLUMNS FROM {quote(table[0])}.{quote(table[1])}")]


def compare(source: Server, member: Server, report: Callable[[str], None]) -> int:
    """Returns the number of tables. Replication pauses only until the member has the same snapshot as the source."""
    reader = open_member()
    member.rows("STOP SLAVE SQL_THREAD")
    try:
        position = snapshot_position(source)
        member.rows("START SLAVE SQL_THREAD UNTIL MASTER_LOG_FILE = %s, MASTER_LOG_POS = %s", *position)
        member.wait_for(position, 900)
        reader.begin_snapshot()
    finally:
        member.rows("STOP SLAVE SQL_THREAD")
        member.rows("START SLAVE")
    tables = source.tables()
    different = set(tables) ^ set(reader.tables())
    with ThreadPoolExecutor() as pool:
        for index, table in enumerate(each for each in tables if each not in different):
            report(f"table {index + 1} of {len(tables)}")
            columns = columns_of(source, table)
            theirs, ours = pool.map(checksum, (source, reader), (table, table), (columns, columns))
            if theirs != ours:
                different.add(table)
    if different:
        names = ", ".join(".".join(table) for table in sorted(different)[:5])
        raise Failure(
            f"these tables differ from the source: {names}. No client may write to the cluster during the move"
        )
    return len(tables)
