"""Runs the recovery agent's protocol through random histories. Usage: simulation.py FIRST_SEED HISTORIES

Each history is an outage, then a storm of faults, then calm. Throughout, there is at most one primary component, and it
has every acknowledged write. In the calm the cluster must come back, unless a member has an obstacle: then no agent may
ever bootstrap. Prints the totals as JSON, with the first violation if there is one.
"""

import json
import sys
from collections import Counter
from random import Random
from typing import Iterator, Optional

from protocol import Decision, Memory, Peers, decide, needs_peers
from report import Report
from world import Member, Violation, World

STORM_EVENTS = 600
INTERVAL = 2
CALM_SECONDS = 60
FAULTS = "reboot power outage partition heal freeze thaw replay agent timeout run expiry kill".split()


class History:
    def __init__(self, seed: int, totals: Counter) -> None:
        self.random = Random(seed)
        self.totals = totals
        self.world = World(self.random.choice([1, 2, 2, 3, 3, 3, 5]), self.random)
        self.members = self.world.members
        self.now = 0.0
        # Every report that a member has sent. Any of them may arrive again, at any time.
        self.sent: dict[Member, list[Report]] = {member: [] for member in self.members}
        self.received: dict[Member, Peers] = {}
        # Members that hear the same old reports again and again, as if the others were still as they were then.
        self.replays: dict[Member, Peers] = {}
        self.promised: dict[tuple[str, int], str] = {}
        self.frozen: set[Member] = set()
        self.run: Optional[Iterator[None]] = None
        self.is_run_suspended = False
        self.has_obstacle = False
        self.reasons: dict[Member, str] = {}
        # Histories differ in how rough they are, so that some get far between two faults.
        self.staleness = self.random.choice([0, 0.05, 0.3])
        self.roughness = self.random.choice([0.02, 0.05, 0.15])

    def poll(self, member: Member, staleness: float) -> None:
        if member in self.replays:
            self.received[member] = self.replays[member]
            self.totals["staleReports"] += len(self.replays[member])
            return
        peers: Peers = {}
        for other in self.members:
            if other is member:
                continue
            if self.sent[other] and self.random.random() < staleness:
                peers[other.name] = self.random.choice(self.sent[other][-self.random.choice([3, 1000]) :])
                self.totals["staleReports"] += 1
            elif other in self.frozen or not self.world.connects(member, other) or self.random.random() < staleness / 3:
                peers[other.name] = "timed out"
            else:
                peers[other.name] = report = self.world.report(other)
                if report not in self.sent[other][-1:]:
                    self.sent[other].append(report)
        self.received[member] = peers

    def act(self, member: Member, may_crash: bool) -> None:
        """What agent.py does with the reports that it has received, however long ago that was."""
        me = self.world.report(member)
        decision = decide(me, self.received.pop(member) if needs_peers(me) else {}, member.memory, self.now)
        self.reasons[member] = decision.why
        if decision.action is None or member.is_lease_alive:
            return
        member.lease = None
        member.memory.note(decision.action)
        self.totals[decision.action] += 1
        self.perform(member, decision, may_crash and self.random.random() < 0.2)

    def perform(self, member: Member, decision: Decision, crashes: bool) -> None:
        world = self.world
        if decision.action == "stop":
            member.is_parked = True
            world.stop(member)
        elif decision.action == "position":
            member.has_position = True
        elif decision.action == "promise":
            number, candidate = decision.promise["round"], decision.promise["candidate"]
            if member.promise is not None or self.promised.setdefault((member.name, number), candidate) != candidate:
                raise Violation("a member made two promises")
            member.promise = f"{number} {candidate}"
        elif decision.action == "release":
            world.close_promise(member)
        elif decision.action == "bootstrap":
            if self.has_obstacle:
                raise Violation("an agent bootstrapped in spite of an obstacle")
            world.close_promise(member)
            if not crashes:
                world.bootstrap(member)
        else:
            member.starts, member.is_parked = 0, False
            world.start(member)

    def pulumi_up(self) -> Iterator[None]:
        """A run that recovers the cluster. It may be suspended or killed between any two commands."""
        world, run = self.world, self.random.getrandbits(32)
        for member in self.members:
            if member.unit == "off" or member.is_lease_alive:
                return
            member.lease, member.is_lease_alive = run, True
            yield
        for member in self.members:
            if member.lease != run or world.primary:
                return
            if not member.is_down:
                world.stop(member)
            # Assumes that the run's bootstrap is safe from pc.recovery, which does not depend on the agent.
            member.view = None
            yield
        if not all(member.is_down for member in self.members):
            return
        newest = max(self.members[::-1], key=lambda member: (len(member.log), member.is_safe))
        yield
        for member in self.members:
            if member.lease != run:
                return
            self.totals["takenOver"] += member.promise is not None
            world.close_promise(member)
            yield
        if not all(member.is_down for member in self.members):
            return
        # The worst moment for a suspension. The run's lease expires, and it goes on when the cluster is back.
        if self.random.random() < 0.5:
            self.is_run_suspended = True
            self.expire_leases()
        yield
        if newest.lease == run:
            self.totals["runBootstraps"] += 1
            world.bootstrap(newest)

    def end_run(self) -> None:
        self.run, self.is_run_suspended = None, False
        self.expire_leases()

    def expire_leases(self) -> None:
        for member in self.members:
            member.is_lease_alive = False

    def some_members(self) -> list[Member]:
        return [member for member in self.members if self.random.random() < 0.4]

    def outage(self) -> None:
        for member in self.random.sample(self.members, len(self.members)):
            for _ in range(self.random.choice([0, 0, 2])):
                self.world.write()
            if self.random.random() < 0.6:
                self.world.shut_down(member)
            else:
                self.world.power_off([member, *self.some_members()])

    def fault(self, member: Member) -> None:
        world = self.world
        kind = self.random.choice(FAULTS)
        self.totals["faults"] += 1
        if kind == "reboot":
            world.shut_down(member)
        elif kind == "power":
            world.power_off(self.some_members())
        elif kind == "outage":
            self.outage()
        elif kind in ("partition", "heal"):
            world.partition(set(self.some_members()) if kind == "partition" else set())
        elif kind in ("freeze", "thaw"):
            self.frozen = {member} if kind == "freeze" else set()
        elif kind == "replay":
            self.replay(member)
        elif kind == "agent":
            member.memory = Memory()
            self.received.pop(member, None)
        elif kind == "timeout":
            for _ in range(self.random.choice([1, 6])):
                world.time_out(member)
        elif kind == "run" and not self.has_obstacle:
            self.run = self.run or self.pulumi_up()
        elif kind == "expiry":
            self.expire_leases()
        elif kind == "kill":
            self.end_run()

    def heal(self) -> None:
        self.frozen, self.replays = set(), {}
        self.world.partition(set())

    def replay(self, member: Member) -> None:
        """Chooses the old reports that are the most likely to mislead: those of members that were down."""
        others = [other for other in self.members if other is not member]
        reports = {other.name: [each for each in self.sent[other] if each["server"] == "down"] for other in others}
        if all(reports.values()):
            self.replays[member] = {name: self.random.choice(each[-4:]) for name, each in reports.items()}

    def storm(self) -> None:
        for _ in range(STORM_EVENTS):
            self.now += self.random.choice([0, 1, 30])
            member, draw = self.random.choice(self.members), self.random.random()
            if self.random.random() < self.roughness:
                self.fault(member)
            elif self.random.random() < 0.01:
                self.heal()
            elif member in self.frozen:
                continue
            elif member.unit == "off":
                self.received.pop(member, None)
                self.world.start(member)
            elif draw < 0.1:
                self.world.write()
                if len(self.world.primary) == len(self.members) or (self.world.primary and draw < 0.01):
                    self.outage()
            elif draw < 0.2:
                self.world.advance(member)
            elif draw < 0.35 and self.run and (self.world.primary or not self.is_run_suspended):
                if next(self.run, "ended") == "ended":
                    self.end_run()
            elif member in self.received:
                self.act(member, may_crash=True)
            else:
                self.poll(member, self.staleness)
        self.totals["events"] += STORM_EVENTS

    def calm(self) -> None:
        self.end_run()
        self.heal()
        for member in self.members:
            # A member that a killed run has stopped stays down on purpose, until its next boot.
            if member.unit == "off" or self.world.report(member)["server"] == "stopped":
                self.world.start(member)
        for _ in range(CALM_SECONDS // INTERVAL):
            if len(self.world.primary) == len(self.members):
                self.totals["recovered"] += 1
                return
            self.now += INTERVAL
            for member in self.members:
                self.world.advance(member)
                self.poll(member, 0)
                self.act(member, may_crash=False)
        self.judge_outage()

    def judge_outage(self) -> None:
        """The cluster is not whole. That is right only where the documented rules say so, and the agents log why."""
        reasons = " | ".join(self.reasons.values())
        if self.has_obstacle and (self.world.primary or "cannot recover the cluster: " in reasons):
            self.totals["obstructed"] += 1
        elif "more than one member is marked safe" in reasons and sum(each.is_safe for each in self.members) > 1:
            self.totals["refused"] += 1
        elif "bootstraps failed" in reasons:
            self.totals["refused"] += 1
        elif self.world.primary and all(each.unit in ("primary", "failed") for each in self.members):
            # A server that failed while the cluster was running is not the agent's to start.
            self.totals["serving"] += 1
        else:
            raise Violation(f"the cluster stays down: {reasons}")

    def play(self) -> None:
        self.outage()
        if self.random.random() < 0.15:
            self.has_obstacle = True
            self.random.choice(self.members).obstacle = self.random.choice(["paused", "held", "membership", "guard"])
        self.storm()
        self.calm()


def main(first_seed: int, histories: int) -> dict:
    totals: Counter = Counter()
    for seed in range(first_seed, first_seed + histories):
        try:
            History(seed, totals).play()
        except Violation as violation:
            return {**totals, "violation": f"seed {seed}: {violation}"}
    return totals


print(json.dumps(main(int(sys.argv[1]), int(sys.argv[2]))))
