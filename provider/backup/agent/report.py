"""Describes a cluster's backups for the commands `backups` and `status`."""

import time

from agent import Agent, load_archive
from catalog import Catalog
from files import Json
from keys import IDENTITY
from logs import Archive
from schedule import VERIFY_SECONDS, wanted_backup
from times import DAY, HOUR, MINUTE, format_time, latest_slot

LOGS_OVERDUE_SECONDS = 5 * MINUTE


def report(agent: Agent) -> Json:
    records = agent.load_catalog()
    archive = load_archive(agent.store, records)
    identity = agent.store.get(IDENTITY) or {"created": 0}
    now = time.time()
    return {
        "location": agent.store.path,
        "backups": [describe_backup(records, backup) for backup in records.backups],
        "windows": [
            {"from": format_time(start), "until": format_time(end)}
            for start, end in (archive.windows(records.good_backups) if agent.settings["pointInTimeDays"] else [])
        ],
        "isBackupPending": wanted_backup(records, agent.settings, now) is not None,
        "problems": find_problems(records, archive, {**agent.settings, "created": identity["created"]}, now),
    }


def describe_backup(records: Catalog, backup: Json) -> Json:
    verified = records.verified_at(backup)
    return {
        "name": backup["name"],
        "time": format_time(backup["time"]),
        "reason": backup["reason"],
        "bytes": backup["size"],
        "seconds": backup["finished"] - backup["started"],
        "verified": verified and format_time(verified),
        "damage": records.damage_of(backup),
    }


def find_problems(records: Catalog, archive: Archive, settings: Json, now: float) -> list[str]:
    """Returns what is overdue or damaged. This function is pure."""
    checks = (check_backups, check_logs, check_verification)
    return [problem for check in checks if (problem := check(records, archive, settings, now))]


def check_backups(records: Catalog, _archive: Archive, settings: Json, now: float) -> str | None:
    if not records.backups:
        is_overdue = now - settings["created"] > HOUR and not records.below("claims/backup")
        return "the first backup is overdue" if is_overdue or now - settings["created"] > DAY else None
    newest = records.backups[-1]
    if damage := records.damage_of(newest):
        return f"the backup {newest['name']} failed its verification: {damage}"
    due = latest_slot(settings["schedule"], now - max(HOUR, 2 * (newest["finished"] - newest["started"])))
    if newest["time"] < due:
        return f"the backup of {format_time(due)} is overdue; the newest is from {format_time(newest['time'])}"
    if "obstacle" in newest:
        return f"restoreFrom cannot restore the backup {newest['name']}: {newest['obstacle']}"
    return None


def check_logs(records: Catalog, archive: Archive, settings: Json, now: float) -> str | None:
    if not settings["pointInTimeDays"] or not records.good_backups:
        return None
    newest = records.good_backups[-1]
    until = archive.restorable_until(newest)
    if newest["streams"] and (later := archive.first_log_after_gap(newest)):
        return f"the logs have a gap from {format_time(until)} to {format_time(later.first)}, which needs a new backup"
    if now - until > LOGS_OVERDUE_SECONDS:
        return f"log shipping is overdue; writes since {format_time(until)} cannot be restored"
    return None


def check_verification(records: Catalog, _archive: Archive, settings: Json, now: float) -> str | None:
    if settings["verify"] not in VERIFY_SECONDS:
        return None
    last = max((records.verified_at(backup) or 0 for backup in records.backups), default=0)
    due = last + VERIFY_SECONDS[settings["verify"]] if last else settings["created"]
    if now - due <= DAY:
        return None
    return f"a verification is overdue; {f'the last was at {format_time(last)}' if last else 'none has succeeded'}"
