import unittest
from types import SimpleNamespace as Row

from repairs import DAY, grace_by_keyspace, is_own_turn, updated_schedule


def keyspace(name, **replication):
    return Row(keyspace_name=name, replication={"class": "a strategy", **replication})


def tables(name, *seconds):
    return [Row(keyspace_name=name, gc_grace_seconds=each) for each in seconds]


class Repairs(unittest.TestCase):
    def test_the_shortest_grace_of_at_least_a_day_counts(self):
        keyspaces = [
            keyspace("a", dc1="3"),
            keyspace("b", replication_factor="2"),
            keyspace("single", dc1="1"),
            keyspace("empty", dc1="3"),
            keyspace("system"),
        ]
        rows = tables("a", 0, 2 * DAY, 10 * DAY) + tables("b", 90 * DAY) + tables("single", DAY) + tables("system", DAY)
        self.assertEqual(grace_by_keyspace(keyspaces, rows), {"a": 2 * DAY, "b": 10 * DAY})

    def test_a_keyspace_that_is_never_repaired_becomes_overdue(self):
        first = updated_schedule({}, {"a": 1000}, 5000)
        later = updated_schedule(first, {"a": 1000}, 9000)
        self.assertEqual((first["a"]["dueAt"], first["a"]["overdueAt"], later["a"]["overdueAt"]), (5000, 5900, 5900))

    def test_a_shorter_grace_applies_to_the_last_repair(self):
        schedule = updated_schedule({"a": {"since": 0, "repairedAt": 100}, "dropped": {}}, {"a": 200}, 150)
        self.assertEqual(schedule, {"a": {"since": 0, "repairedAt": 100, "dueAt": 200, "overdueAt": 280}})

    def test_exactly_one_member_has_the_turn(self):
        for now in range(0, 6000, 300):
            self.assertEqual(sum(is_own_turn({"members": 3, "position": each}, now) for each in range(3)), 1)
