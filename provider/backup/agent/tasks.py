"""Takes, completes, verifies and prunes backups."""

import json
import time
import urllib.request

import catalog
import files
import retention
import selection
from agent import Agent, load_archive, request_backup
from catalog import Catalog
from datastore import Source
from errors import Failure, Inconsistent, NoRoom, StoreFailure
from files import Json
from keys import FORMAT
from schedule import CLAIM_SECONDS, TAKEOVER_SECONDS, Task, wanted_backup
from times import DAY, HOUR, time_of
from uploader import Uploader

MAX_RETRIES = 5


def take_part(agent: Agent, _records: Catalog, task: Task) -> None:
    started = int(time.time())
    # Opening the repository takes more than a second, so that is done only if a killed task may have left a lock.
    if agent.store.names("plain:restic/locks"):
        agent.store.restic("unlock")
    part = agent.database.take(Uploader(agent.store, task.backup, task.part))
    record = {**part, "member": agent.member, "started": started, "finished": int(time.time())}
    catalog.put(agent.store, f"parts/{task.backup}/{task.part}", record)


def complete_backup(agent: Agent, records: Catalog) -> bool:
    """Writes the record of the newest backup whose parts are all there. Only then does the backup exist."""
    newest = records.backups[-1]["name"] if records.backups else ""
    names = {path.split("/")[0] for path in records.below("parts")} - records.below("discarded").keys()
    for name in sorted((each for each in names if each > newest), reverse=True):
        parts = records.below(f"parts/{name}")
        try:
            facts = agent.database.combine(parts, is_abandoned(agent, records, name))
            backup = facts and describe_backup(agent, records, name, facts)
            if backup and has_its_logs(agent, records, backup):
                catalog.put(agent.store, f"backups/{name}", backup)
                return True
        except Inconsistent as cause:
            discard(agent, records, name, str(cause))
            raise
    return False


def discard(agent: Agent, records: Catalog, name: str, cause: str) -> None:
    """Gives a backup up, and asks for another. If that keeps happening, the next scheduled one is the next attempt."""
    if sum(time.time() - record["time"] < DAY for record in records.below("discarded").values()) < MAX_RETRIES:
        request_backup(agent.store, records, records.below("requests").get(name, {}).get("reason", "scheduled"))
    catalog.put(agent.store, f"discarded/{name}", {"message": cause, "time": int(time.time())})


def is_abandoned(agent: Agent, records: Catalog, name: str) -> bool:
    """Checks whether no member is taking a missing part, and none is expected to begin."""
    now, parts = time.time(), records.below(f"parts/{name}")
    if any(now - claim["time"] < CLAIM_SECONDS for claim in records.below(f"claims/backup/{name}").values()):
        return False
    skipped = set(records.below("requests").get(name, {}).get("skip", []))
    is_expected = any(set(members) - skipped for part, members in agent.settings["parts"].items() if part not in parts)
    return not is_expected or now - max(part["finished"] for part in parts.values()) > 2 * TAKEOVER_SECONDS


def describe_backup(agent: Agent, records: Catalog, name: str, facts: Json) -> Json:
    parts = records.below(f"parts/{name}")
    return {
        "format": FORMAT,
        "name": name,
        "datastore": agent.settings["datastore"],
        "reason": records.below("requests").get(name, {}).get("reason", "scheduled"),
        "time": max(part["time"] for part in parts.values()),
        "started": min(part["started"] for part in parts.values()),
        "finished": max(part["finished"] for part in parts.values()),
        "size": sum(part["size"] for part in parts.values()),
        "parts": parts,
        **facts,
    }


def has_its_logs(agent: Agent, records: Catalog, backup: Json) -> bool:
    if all(stream["start"] == stream["end"] for stream in backup["streams"].values()):
        return True
    archive = load_archive(agent.store, records)
    if not archive.is_consistent(backup) and archive.first_log_after_gap(backup):
        raise Inconsistent("the logs that it needs have a gap")
    return archive.is_consistent(backup)


def call_heartbeat(url: str | None) -> None:
    try:
        if url:
            urllib.request.urlopen(url, timeout=20).close()
    except (OSError, ValueError) as error:
        # The URL is a secret, and some errors quote it.
        raise Failure(f"cannot call backup.heartbeat: {getattr(error, 'reason', type(error).__name__)}") from None


def verify_part(agent: Agent, records: Catalog, task: Task) -> None:
    backup = records.below("backups")[task.backup]
    archive = load_archive(agent.store, records)
    # The logs are tested too, as far as they continue the backup.
    until = archive.restorable_until(backup)
    chosen = selection.select(records, archive, task.backup, agent.database.position_of)
    if until > backup["time"]:
        logs = [log.name for stream in backup["streams"] for log in archive.reach(backup, stream).logs]
        chosen = {"backup": backup, "logs": logs, "time": until}
    files.require_room(agent.database.bytes_to_verify(backup["parts"][task.part]), "to verify a backup")
    try:
        agent.database.verify(
            Source(lambda: agent.store, chosen, files.empty_folder(files.SCRATCH / "verify")), task.part
        )
    except (StoreFailure, NoRoom):
        raise
    except Failure as failure:
        catalog.put(agent.store, f"damaged/{task.backup}/{task.part}", {"message": str(failure)})
        request_repair(agent, records, "verification")
        raise
    catalog.put(agent.store, f"verified/{task.backup}/{task.part}", {"time": int(time.time())})


def request_repair(agent: Agent, records: Catalog, reason: str) -> None:
    """Asks for an extra backup, at most once an hour, because the cause may persist."""
    recent = [name for name, request in records.below("requests").items() if request["reason"] == reason]
    if not any(time.time() - time_of(name) < HOUR for name in recent):
        request_backup(agent.store, records, reason)


def repair_gap(agent: Agent, records: Catalog) -> None:
    """Asks for a backup if the newest logs do not continue the newest backup."""
    if wanted_backup(records, agent.settings, time.time()) or not records.good_backups:
        return
    newest = records.good_backups[-1]
    is_same_layout = newest["streams"] and newest["parts"].keys() == agent.settings["parts"].keys()
    if not is_same_layout or load_archive(agent.store, records).first_log_after_gap(newest):
        request_repair(agent, records, "gap")


def prune(agent: Agent, records: Catalog, task: Task) -> None:
    """Deletes records before the data that they name, so that a listed backup is always whole."""
    store, settings, now = agent.store, agent.settings, time.time()
    kept = retention.kept_backups(records, settings, now)
    expired = [backup["name"] for backup in records.backups if backup not in kept]
    catalog.delete(store, [f"backups/{name}" for name in expired])
    bases = retention.bases_for_point_in_time(records.good_backups, settings["pointInTimeDays"], now)
    logs = retention.expired_logs(load_archive(store, records), kept, bases)
    store.delete("records:logs", [log.name for log in logs])
    if snapshots := unused_snapshots(agent, kept, expired, task.backup):
        store.restic("unlock")
        store.restic("forget", "--prune", *snapshots)
    catalog.delete(store, [path for path in records.records if is_obsolete(path, records, kept, task.backup)])
    catalog.put(store, f"pruned/{task.backup}", {"time": int(now)})


def unused_snapshots(agent: Agent, kept: list[Json], expired: list[str], newest: str) -> list[str]:
    """Returns the snapshots of expired backups, and those of attempts that never became a backup."""
    parts = [part for backup in kept for part in backup["parts"].values()]
    used = tuple(
        each for part in parts for each in (part["snapshots"].values() if "snapshots" in part else [part["snapshot"]])
    )
    names = {backup["name"] for backup in kept}
    unused = []
    for snapshot in json.loads(agent.store.restic("snapshots", "--json", "--no-lock")) or []:
        [name, *_] = snapshot.get("tags") or [newest]
        if name >= newest or snapshot["id"].startswith(used):
            continue
        # A listing may omit a record, so its absence is confirmed before any data is deleted.
        if name in expired or name in names or catalog.get(agent.store, f"backups/{name}") is None:
            unused.append(snapshot["id"])
    return unused


def is_obsolete(path: str, records: Catalog, kept: list[Json], newest: str) -> bool:
    folder, *names = path.split("/")
    if folder == "shipping":
        return records.records[path]["until"] < min(backup["time"] for backup in kept)
    if folder in ("verified", "damaged"):
        return names[0] < newest and all(backup["name"] != names[0] for backup in kept)
    if folder in ("requests", "discarded"):
        return names[0] < newest and time.time() - time_of(names[0]) > DAY
    if folder == "claims":
        return names[1] < newest
    return folder in ("parts", "pruned") and names[0] < newest


ACTIONS = {"backup": take_part, "verify": verify_part, "prune": prune}
