import unittest

from fixtures import SETTINGS, ZERO, archive, backup, catalog, log
from report import find_problems
from schedule import choose_tasks, due_tasks, wanted_backup
from times import DAY, HOUR, MINUTE

SLOT, NAME = 2 * HOUR + 30 * MINUTE, "20270115T023000Z"
YESTERDAY, TODAY = backup(SLOT - DAY, 1), backup(SLOT, 5)


def first_start(member, records_at):
    """Returns the minutes after the scheduled time at which a member begins the backup."""
    waiting = {}
    for minute in range(30):
        now = ZERO + SLOT + minute * MINUTE
        if choose_tasks(records_at(now), {**SETTINGS, "member": member}, waiting, now):
            return minute
    return None


class Schedule(unittest.TestCase):
    def test_a_backup_is_due_from_its_time_until_it_exists(self):
        self.assertIsNone(wanted_backup(catalog(YESTERDAY), SETTINGS, ZERO + SLOT - 1))
        self.assertEqual(wanted_backup(catalog(YESTERDAY), SETTINGS, ZERO + SLOT + 20 * HOUR), NAME)
        self.assertIsNone(wanted_backup(catalog(TODAY), SETTINGS, ZERO + SLOT + 20 * HOUR))

    def test_an_hourly_schedule(self):
        self.assertEqual(
            wanted_backup(catalog(TODAY), {**SETTINGS, "schedule": "*:45"}, ZERO + 4 * HOUR), "20270115T034500Z"
        )

    def test_the_candidates_take_over_one_after_another(self):
        self.assertEqual(
            [first_start(name, lambda _: catalog(YESTERDAY)) for name in ("db-3", "db-2", "db-1")], [0, 2, 3]
        )

    def test_a_claim_keeps_the_others_waiting_until_it_is_stale(self):
        def renewed_for(minutes):
            return lambda now: catalog(
                YESTERDAY, **{f"claims/backup/{NAME}/data/db-3": {"time": min(now, ZERO + SLOT + minutes * MINUTE)}}
            )

        self.assertIsNone(first_start("db-2", renewed_for(60)))
        self.assertEqual([first_start(name, renewed_for(10)) for name in ("db-2", "db-1")], [15, 16])

    def test_a_request_puts_skipped_members_last(self):
        self.assertEqual(
            first_start("db-2", lambda _: catalog(YESTERDAY, **{f"requests/{NAME}": {"skip": ["db-3"]}})), 0
        )

    def test_nothing_is_pruned_before_a_backup_has_succeeded_or_after_it_failed_its_verification(self):
        def kinds(records):
            return [task.kind for task in due_tasks(records, SETTINGS, ZERO + SLOT)]

        self.assertEqual(kinds(catalog(YESTERDAY)), ["backup"])
        self.assertEqual(kinds(catalog(TODAY)), ["prune"])
        self.assertEqual(kinds(catalog(TODAY, **{f"pruned/{NAME}": {}})), ["verify"])
        self.assertEqual(kinds(catalog(YESTERDAY, TODAY, verified=[YESTERDAY], **{f"pruned/{NAME}": {}})), [])
        self.assertEqual(kinds(catalog(TODAY, damaged=[TODAY])), [])


class Problems(unittest.TestCase):
    def problems(self, records, now, logs=None, **settings):
        logs = logs or archive(
            heartbeats=[(records.backups[-1]["streams"]["s"]["end"], now)] if records.backups else []
        )
        return "; ".join(find_problems(records, logs, {**SETTINGS, **settings}, ZERO + now))

    def test_a_backup_is_overdue_after_an_hour(self):
        records = catalog(YESTERDAY, verified=[YESTERDAY])
        self.assertEqual(self.problems(records, SLOT + HOUR - 1), "")
        self.assertIn("the backup of 2027-01-15T02:30:00Z is overdue", self.problems(records, SLOT + HOUR))

    def test_the_first_backup_is_overdue_after_an_hour(self):
        self.assertEqual(self.problems(catalog(), HOUR, created=ZERO), "")
        self.assertEqual(self.problems(catalog(), HOUR + 1, created=ZERO), "the first backup is overdue")

    def test_logs_are_overdue_after_five_minutes_and_a_gap_at_once(self):
        records, logs = catalog(TODAY, verified=[TODAY]), [log(5, 9, SLOT + 1, SLOT + 60)]
        self.assertEqual(self.problems(records, SLOT + 360, archive(*logs)), "")
        self.assertIn("log shipping is overdue", self.problems(records, SLOT + 361, archive(*logs)))
        self.assertIn("gap", self.problems(records, SLOT + 130, archive(*logs, log(10, 12, SLOT + 70, SLOT + 120))))

    def test_a_verification_is_overdue_a_day_after_its_time(self):
        def problems(age, **settings):
            old = backup(SLOT - age * DAY, 1)
            return self.problems(catalog(old, TODAY, verified=[old]), SLOT + HOUR, **settings)

        self.assertEqual(problems(7), "")
        self.assertIn("a verification is overdue", problems(8))
        self.assertEqual(problems(8, verify="never"), "")

    def test_a_backup_that_can_be_restored_only_by_hand(self):
        records = catalog({**TODAY, "obstacle": "a node is missing"}, verified=[TODAY])
        self.assertRegex(self.problems(records, SLOT), "^restoreFrom cannot restore .*: a node is missing$")

    def test_a_failed_verification(self):
        self.assertIn(
            "failed its verification: a table is damaged", self.problems(catalog(TODAY, damaged=[TODAY]), SLOT)
        )
