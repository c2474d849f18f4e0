"""Refuses a source that a Galera cluster cannot copy faithfully, and a cluster that is not ready for it."""

from servers import SYSTEM_DATABASES, Refusal, Server


def refuse_any(rows: list[tuple], rule: str, remedy: str) -> None:
    if rows:
        names = [".".join(row) for row in sorted(rows)]
        more = f" and {len(names) - 5} more" if len(names) > 5 else ""
        raise Refusal(rule, ", ".join(names[:5]) + more, remedy)


def check_tables(source: Server) -> None:
    tables = "SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA NOT IN %s AND TABLE_TYPE NOT LIKE '%%VIEW'"
    refuse_any(
        source.rows(f"{tables} AND ENGINE <> 'InnoDB'", SYSTEM_DATABASES),
        "cannot copy tables of MyISAM or other engines than InnoDB, because their rows would reach only one member",
        "run ALTER TABLE … ENGINE=InnoDB for each on the source",
    )
    keyed = source.rows(
        "SELECT TABLE_SCHEMA, TABLE_NAME FROM information_schema.STATISTICS WHERE INDEX_NAME = 'PRIMARY'"
    )
    refuse_any(
        list(set(source.rows(f"{tables} AND TABLE_TYPE <> 'SEQUENCE'", SYSTEM_DATABASES)) - set(keyed)),
        "cannot copy tables without a primary key, because Galera does not replicate them reliably",
        "add a primary key to each on the source",
    )


def check_log(source: Server) -> None:
    has_log, log_format = source.rows("SELECT @@GLOBAL.log_bin, @@GLOBAL.binlog_format")[0]
    if not has_log or log_format != "ROW":
        raise Refusal(
            "cannot replicate from a source without a binary log of rows",
            f"it has log_bin = {has_log} and binlog_format = {log_format}",
            "set log_bin, a server_id and binlog_format = ROW in its configuration, and restart it",
        )


def check_compatibility(source: Server, member: Server) -> None:
    version = source.value("SELECT VERSION()")
    if not source.is_mariadb and tuple(map(int, version.split(".")[:2])) > (8, 0):
        raise Refusal("cannot replicate from MySQL after 8.0", f"the source has {version}", "load a dump instead")
    known = {name for (name,) in member.rows("SELECT COLLATION_NAME FROM information_schema.COLLATIONS")}
    if not source.is_mariadb and version.startswith("8.") and "utf8mb4_0900_ai_ci" not in known:
        raise Refusal(
            "cannot replicate from MySQL 8.0 into this version, because the source's log names collations that it lacks",
            f"the cluster has {member.value('SELECT VERSION()')}",
            'use a cluster with `version: "11.8"`',
        )
    used = source.rows(
        "SELECT COLLATION_NAME FROM information_schema.COLUMNS WHERE TABLE_SCHEMA NOT IN %s AND COLLATION_NAME IS NOT NULL "
        "UNION SELECT DEFAULT_COLLATION_NAME FROM information_schema.SCHEMATA WHERE SCHEMA_NAME NOT IN %s",
        SYSTEM_DATABASES,
        SYSTEM_DATABASES,
    )
    refuse_any(
        [row for row in used if row[0].replace("utf8_", "utf8mb3_") not in known and "_uca1400_" not in row[0]],
        "cannot copy databases or columns whose collation this cluster lacks",
        "use a newer `version`, or convert them on the source",
    )
    json_columns = "SELECT TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME FROM information_schema.COLUMNS WHERE TABLE_SCHEMA NOT IN %s AND DATA_TYPE = 'json'"
    refuse_any(
        source.rows(json_columns, SYSTEM_DATABASES),
        "cannot replicate MySQL's JSON columns, because MariaDB does not read their format",
        "change them to LONGTEXT on the source, or load a dump instead",
    )


def check_member(source: Server, member: Server) -> None:
    if member.value("SELECT @@GLOBAL.wsrep_gtid_mode"):
        raise Refusal(
            "cannot replicate into a cluster with point-in-time recovery, because the source's positions would mix with its own",
            "wsrep_gtid_mode is on",
            "set `backup.pointInTimeDays: 0` until the move has finished",
        )
    if member.value("SELECT @@GLOBAL.event_scheduler") == "ON":
        raise Refusal(
            "cannot copy a source while the cluster runs events, because the source's events would run twice",
            "event_scheduler is on",
            "remove it from `configuration` until the move has finished",
        )
    databases = source.databases()
    if not databases:
        raise Refusal("cannot copy a source without databases", "its user sees none", "give the user more privileges")
    refuse_any(
        member.tables(),
        "cannot copy into a cluster that has tables",
        "use a new cluster. If they are from a copy that failed, drop them and start again",
    )


def check_same_columns(source: Server, member: Server) -> None:
    """Replication skips a statement whose default database is a system database, whatever it changes."""
    query = "SELECT TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME FROM information_schema.COLUMNS WHERE TABLE_SCHEMA NOT IN %s"
    refuse_any(
        list(set(source.rows(query, SYSTEM_DATABASES)) ^ set(member.rows(query, SYSTEM_DATABASES))),
        "cannot finish while the source and the cluster have different columns",
        "make the same change on the cluster, and run `move-in start` to compare the tables again",
    )


def check_all(source: Server, member: Server) -> None:
    check_log(source)
    check_tables(source)
    check_compatibility(source, member)
    check_member(source, member)
