"""Decides which backups and logs to keep. This module is pure."""

from catalog import Catalog
from files import Json
from logs import Archive, Log
from times import DAY, utc

PERIODS = {"daily": "%Y-%j", "weekly": "%G-%V", "monthly": "%Y-%m"}


def bases_for_point_in_time(good: list[Json], days: int, now: float) -> list[Json]:
    """Returns the backups from which the moments of the last days are restored."""
    if days == 0:
        return []
    older = [backup for backup in good if backup["time"] <= now - days * DAY]
    return older[-1:] + [backup for backup in good if backup not in older]


def kept_backups(catalog: Catalog, settings: Json, now: float) -> list[Json]:
    """Returns the backups to keep, oldest first. A damaged backup never takes the place of a good one."""
    good, keep = catalog.good_backups, settings["keep"]
    verified = [backup for backup in good if catalog.verified_at(backup)]
    kept = good[-1:] + verified[-1:] + bases_for_point_in_time(good, settings["pointInTimeDays"], now)
    for period, label in PERIODS.items():
        newest = list({utc(backup["time"]).strftime(label): backup for backup in good}.values())
        kept += newest[::-1][: keep[period]]
    for backup in catalog.backups:
        days = max(1, keep["daily"]) if backup["reason"] in ("manual", "final") else 1
        # Until there is a good backup, a damaged one may still be of use.
        if backup["time"] > now - days * DAY or not good:
            kept.append(backup)
    return [backup for backup in catalog.backups if backup in kept]


def expired_logs(archive: Archive, kept: list[Json], bases: list[Json]) -> list[Log]:
    """Returns the logs that are older than all `bases` and than the newest backup, and that no kept backup needs."""
    oldest = min((backup["started"] for backup in bases + kept[-1:]), default=0)

    def is_needed_by(log: Log, backup: Json) -> bool:
        stream = backup["streams"].get(log.stream)
        if stream is None:
            return False
        return log.end > stream["start"] and (backup in bases or log.start < stream["end"])

    return [log for log in archive.logs if log.until < oldest and not any(is_needed_by(log, each) for each in kept)]
