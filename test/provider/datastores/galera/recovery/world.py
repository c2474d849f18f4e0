"""Simulated Galera members, with the disks, units and primary components that the recovery agent acts on."""

import json
from dataclasses import dataclass, field
from random import Random
from typing import Optional

from protocol import Memory
from report import NO_UUID, Report, report_of

UUID = "6a1f6d3e-0b1c-11f0-9d2a-2f5d7c2b9a10"
STARTS = 5


class Violation(Exception):
    pass


@dataclass(eq=False)
class Member:
    name: str
    # On disk.
    log: list[int] = field(default_factory=list)
    is_closed: bool = False
    is_torn: bool = False
    is_safe: bool = False
    view: Optional[tuple[int, frozenset]] = None
    promise: Optional[str] = None
    last_promise: Optional[str] = None
    obstacle: Optional[str] = None
    # Lost at a boot. The unit is "off", "inactive", "failed", "bootstrapping", "waiting" or "primary".
    unit: str = "off"
    starts: int = 0
    is_parked: bool = False
    has_position: bool = False
    lease: Optional[int] = None
    is_lease_alive: bool = False
    memory: Memory = field(default_factory=Memory)

    @property
    def is_down(self) -> bool:
        return self.unit in ("inactive", "failed")


class World:
    def __init__(self, size: int, random: Random) -> None:
        self.random = random
        self.members = [Member(f"db-{number + 1}") for number in range(size)]
        self.addresses = [[member.name, f"198.18.0.{index + 1}"] for index, member in enumerate(self.members)]
        self.isolated: set[Member] = set()
        self.primary: list[Member] = []
        self.log: list[int] = []
        self.acknowledged: list[int] = []
        self.counter = 0
        self.form(list(self.members))

    def connects(self, one: Member, other: Member) -> bool:
        return "off" not in (one.unit, other.unit) and (one in self.isolated) == (other in self.isolated)

    def form(self, members: list[Member]) -> None:
        """A new primary component comes into being. Both safety properties are checked here."""
        if self.primary:
            raise Violation("two primary components")
        self.log = list(max((member.log for member in members), key=len))
        if self.log[: len(self.acknowledged)] != self.acknowledged:
            raise Violation("a primary component lacks acknowledged writes")
        self.install_view(members)

    def install_view(self, members: list[Member]) -> None:
        self.counter += 1
        self.primary = members
        for member in members:
            member.unit, member.is_parked, member.starts = "primary", False, 0
            member.log, member.is_closed, member.is_torn = list(self.log), False, False
            member.is_safe = len(members) == 1
            member.view = (self.counter, frozenset(members))

    def write(self) -> None:
        """A write is on the disk of the member that acknowledged it. The others may lag."""
        if not self.primary:
            return
        self.counter += 1
        self.log.append(self.counter)
        self.acknowledged = list(self.log)
        origin = self.random.choice(self.primary)
        for member in self.primary:
            if member is origin or self.random.random() < 0.5:
                member.log = list(self.log)

    def lose(self, lost: list[Member], in_order: bool = False) -> None:
        """Members drop out of the primary component. The rest stay primary after a leave, or with a majority."""
        rest = [member for member in self.primary if member not in lost]
        if len(rest) == len(self.primary):
            return
        if in_order or 2 * len(rest) > len(self.primary):
            self.install_view(rest)
            return
        self.primary = []
        for member in rest:
            member.unit, member.log = "waiting", list(self.log)

    def partition(self, isolated: set[Member]) -> None:
        self.isolated = isolated
        sides = [[member for member in self.primary if (member in isolated) == side] for side in (True, False)]
        minority = min(sides, key=len)
        for member in minority:
            member.unit = "waiting"
        self.lose(minority)

    def start(self, member: Member, unit: str = "waiting") -> None:
        """Starts the unit, unless its guard refuses."""
        member.unit = "inactive"
        if member.promise is None and member.obstacle not in ("held", "guard"):
            member.unit, member.has_position = unit, False
            member.starts += 1

    def stop(self, member: Member) -> None:
        if member.unit == "primary":
            member.log, member.is_closed, member.view = list(self.log), True, None
            self.lose([member], in_order=True)
        elif self.random.random() < 0.3:
            member.view = None
        member.unit = "inactive"

    def power_off(self, members: list[Member]) -> None:
        for member in members:
            member.is_torn |= member.unit == "primary" and self.random.random() < 0.1
        self.lose(members)
        for member in members:
            member.unit, member.starts, member.is_parked, member.has_position = "off", 0, False, False
            member.lease, member.is_lease_alive, member.memory = None, False, Memory()

    def shut_down(self, member: Member) -> None:
        self.stop(member)
        self.power_off([member])

    def advance(self, member: Member) -> None:
        """Galera's own progress: a bootstrap completes, pc.recovery restores a saved view, or a member joins."""
        if member.unit == "bootstrapping":
            self.form([member])
        elif member.unit != "waiting":
            return
        elif member.view and all(
            each.unit == "waiting" and each.view == member.view and self.connects(member, each)
            for each in member.view[1]
        ):
            self.form([each for each in self.members if each in member.view[1]])
        elif self.primary and self.connects(member, self.primary[0]):
            self.install_view([*self.primary, member])

    def time_out(self, member: Member) -> None:
        """A start fails. systemd tries again, five times in all."""
        if member.unit in ("waiting", "bootstrapping"):
            self.start(member)
            if member.starts > STARTS:
                member.unit = "failed"

    def close_promise(self, member: Member) -> None:
        if member.promise is not None:
            member.is_parked, member.view = True, None
            member.promise, member.last_promise = None, member.promise

    def bootstrap(self, member: Member) -> None:
        member.is_safe, member.is_torn, member.starts = True, False, 0
        self.start(member, "bootstrapping")

    def report(self, member: Member) -> Report:
        """The member's report, made by the agent's own code from the facts that its script would print."""
        states = {"waiting": "activating", "bootstrapping": "activating", "primary": "active"}
        marker = {"member": member.name, "hasHadData": True, "left": False, "held": member.obstacle == "held"}
        facts = {
            "promise": member.promise,
            "lastPromise": member.last_promise,
            "membership": member.obstacle != "membership"
            and json.dumps({"members": self.addresses, "volume": {"member": member.name}}),
            "marker": json.dumps(marker),
            "addresses": ",".join(address for _, address in self.addresses),
            "paused": member.obstacle == "paused" and "yes",
            "guard": member.obstacle == "guard" and "not started",
            "run": member.is_lease_alive and "yes",
            "parked": member.is_parked and "yes",
            "view": member.view and "yes",
            "occupied": member.unit == "bootstrapping" and "yes",
            "ActiveState": states.get(member.unit, member.unit),
            "UnitFileState": "enabled",
            "listening": member.unit == "waiting" and "yes",
            "wsrep_cluster_status": member.unit == "primary" and "Primary",
            "wsrep_cluster_state_uuid": member.unit == "primary" and UUID,
            "wsrep_last_committed": member.unit == "primary" and str(len(self.log)),
            "position": member.has_position and f"Recovered position: {UUID}:{len(member.log)}",
            "tablespace": "yes",
            "uuid": NO_UUID if member.is_torn else UUID,
            "seqno": str(len(member.log) if member.is_closed else -1),
            "safe_to_bootstrap": str(int(member.is_safe)),
        }
        return report_of(member.name, {key: value for key, value in facts.items() if value})
