"""
Repairs this member's primary ranges of each keyspace in time. A timer runs it every few minutes.

A member that missed a deletion must get it within `gc_grace_seconds`, or the deleted row can return.
"""

import json
import os
import subprocess
import sys
import time
from pathlib import Path

STATE = Path("/var/lib/datastore/.repairs.json")
DAY = 86400
SLOT_SECONDS = 600
SKIPPED_KEYSPACES = ("system_traces", "system_distributed")


def grace_by_keyspace(keyspaces: list, tables: list) -> dict[str, int]:
    """
    Returns the shortest `gc_grace_seconds` of each keyspace with several replicas. No schedule can keep up with less
    than a day, so such tables do not count.
    """

    def replicas(keyspace) -> int:
        return sum(int(value.split("/")[0]) for key, value in keyspace.replication.items() if key != "class")

    grace = {}
    for keyspace in keyspaces:
        name = keyspace.keyspace_name
        seconds = [table.gc_grace_seconds for table in tables if table.keyspace_name == name]
        if seconds and replicas(keyspace) > 1 and name not in SKIPPED_KEYSPACES:
            grace[name] = min([10 * DAY, *(each for each in seconds if each >= DAY)])
    return grace


def updated_schedule(previous: dict, grace: dict[str, int], now: float) -> dict:
    """A repair is due after half of the grace, and overdue after nine tenths. The first one is due at once."""
    schedule = {}
    for name, seconds in grace.items():
        entry = previous.get(name, {"since": now})
        due_at = entry["repairedAt"] + seconds / 2 if "repairedAt" in entry else now
        schedule[name] = {
            **entry,
            "dueAt": due_at,
            "overdueAt": entry.get("repairedAt", entry["since"]) + 0.9 * seconds,
        }
    return schedule


def is_own_turn(settings: dict, now: float) -> bool:
    """Members take turns to begin, so that few repairs run at once."""
    return now // SLOT_SECONDS % settings["members"] == settings["position"]


def is_lease_held() -> bool:
    """Checks whether a run of Pulumi is changing this member."""
    lease = Path("/run/datastores/lease")
    return lease.exists() and float(Path("/proc/uptime").read_text().split()[0]) < int(lease.read_text().split("\n")[1])


def save(state: dict) -> None:
    with open(STATE.with_suffix(".new"), "w") as file:
        json.dump(state, file)
        file.flush()
        os.fsync(file.fileno())
    STATE.with_suffix(".new").replace(STATE)


def read_grace(server: dict) -> dict[str, int]:
    from client import administrator_session

    session = administrator_session(server)
    with session.cluster:
        return grace_by_keyspace(
            list(session.execute("SELECT keyspace_name, replication FROM system_schema.keyspaces")),
            list(session.execute("SELECT keyspace_name, gc_grace_seconds FROM system_schema.tables")),
        )


def repair(name: str, entry: dict) -> None:
    """A repair covers the deletions from before it began."""
    began = time.time()
    command = ["nodetool", "repair", "--full", "--partitioner-range", name]
    result = subprocess.run(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
    if result.returncode == 0:
        entry["repairedAt"] = began
        entry.pop("failure", None)
    else:
        entry["failure"] = result.stderr.strip().split("\n")[0][:300]
    print(f"repair of {name}: {entry.get('failure', 'done')}", flush=True)


def main(is_forced: bool) -> None:
    settings = json.loads(Path(__file__).with_name("settings.json").read_text())
    if not os.path.ismount(STATE.parent) or is_lease_held():
        return
    grace = read_grace(settings["server"])
    previous = json.loads(STATE.read_text())["keyspaces"] if STATE.exists() else {}
    schedule = updated_schedule(previous, grace, time.time())
    save({"keyspaces": schedule})
    if not (is_forced or is_own_turn(settings, time.time())):
        return
    for name in sorted(schedule, key=lambda each: schedule[each]["overdueAt"]):
        if (is_forced or schedule[name]["dueAt"] <= time.time()) and not is_lease_held():
            repair(name, schedule[name])
            schedule = updated_schedule(schedule, grace, time.time())
            save({"keyspaces": schedule})


if __name__ == "__main__":
    main(sys.argv[1:] == ["now"])
