"""
Decides which tasks are due, and which member does them. This module is pure.

The members do not talk to each other. Each task has an ordered list of candidates. The first begins at once, and each
further one waits longer, and begins only if no member has a fresh claim. Two members that do the same task only cause
load, so no consensus is needed.
"""

from typing import NamedTuple

from catalog import Catalog
from files import Json
from times import DAY, MINUTE, latest_slot, name_of

TAKEOVER_SECONDS = 90
CLAIM_SECONDS = 3 * MINUTE
VERIFY_SECONDS = {"daily": DAY, "weekly": 7 * DAY, "monthly": 30 * DAY}


class Task(NamedTuple):
    # "backup", "verify" or "prune".
    kind: str
    backup: str
    part: str
    candidates: list[str]

    @property
    def key(self) -> str:
        return f"{self.kind}/{self.backup}/{self.part}"


def wanted_backup(catalog: Catalog, settings: Json, now: float) -> str | None:
    """Returns the name of the backup that is due: that of the last scheduled time or of the last request."""
    name = max([name_of(latest_slot(settings["schedule"], now)), *catalog.below("requests")])
    return None if any(backup["name"] >= name for backup in catalog.backups) else name


def is_verification_due(catalog: Catalog, settings: Json, now: float) -> bool:
    if settings["verify"] not in VERIFY_SECONDS:
        return False
    last = max((catalog.verified_at(backup) or 0 for backup in catalog.backups), default=0)
    return now - last >= VERIFY_SECONDS[settings["verify"]]


def due_tasks(catalog: Catalog, settings: Json, now: float) -> list[Task]:
    parts: dict[str, list[str]] = settings["parts"]
    if name := wanted_backup(catalog, settings, now):
        skipped = catalog.below("requests").get(name, {}).get("skip", [])
        return [
            Task("backup", name, part, sorted(candidates, key=lambda member: member in skipped))
            for part, candidates in parts.items()
            if part not in catalog.below(f"parts/{name}")
        ]
    newest = catalog.backups[-1]
    name, everybody = newest["name"], list(dict.fromkeys(member for each in parts.values() for member in each))
    if catalog.damage_of(newest):
        return []
    tasks = [] if name in catalog.below("pruned") else [Task("prune", name, "all", everybody)]
    # Pruning locks the repository, so a verification waits for it, but not for ever.
    if is_verification_due(catalog, settings, now) and (not tasks or now - newest["time"] > 60 * MINUTE):
        unverified = [part for part in newest["parts"] if part not in catalog.below(f"verified/{name}")]
        tasks += [Task("verify", name, part, parts.get(part, everybody)) for part in unverified]
    return tasks


def is_claimed(catalog: Catalog, task: Task, member: str, now: float) -> bool:
    claims = catalog.below(f"claims/{task.key}")
    return any(name != member and now - claim["time"] < CLAIM_SECONDS for name, claim in claims.items())


def choose_tasks(catalog: Catalog, settings: Json, waiting: dict[str, float], now: float) -> list[Task]:
    """
    Returns the tasks that this member may begin. `waiting` has the time at which the member first saw each task
    unclaimed, and is updated.
    """
    member = settings["member"]
    due = due_tasks(catalog, settings, now)
    tasks = [task for task in due if member in task.candidates and not is_claimed(catalog, task, member, now)]
    since = {task.key: waiting.get(task.key, now) for task in tasks}
    waiting.clear()
    waiting.update(since)
    return [task for task in tasks if now - since[task.key] >= task.candidates.index(member) * TAKEOVER_SECONDS]
