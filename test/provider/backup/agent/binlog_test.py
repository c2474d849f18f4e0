import gzip
import io
import struct
import tempfile
import unittest
from pathlib import Path

import binlog
from errors import Failure
from logs import Log


def event(kind, body=b"", time=0):
    body = body.ljust(12, b"\0")
    return binlog.HEADER.pack(time, kind, 1, binlog.HEADER.size + len(body), 0, 0) + body


def transaction(number, seqno=None, time=0, domain=0):
    return event(binlog.GTID, struct.pack("<QI", number, domain), time) + event(
        binlog.XID, struct.pack("<Q", seqno or number + 100)
    )


def file(*transactions, is_closed=True):
    return (
        binlog.MAGIC
        + event(binlog.FORMAT, bytes(60))
        + b"".join(transactions)
        + (event(binlog.ROTATE) if is_closed else b"")
    )


def numbers(*each):
    return file(*map(transaction, each))


class Replay(unittest.TestCase):
    def replay(self, members, start=0, position=None, time=None):
        """Returns the number and seqno of each transaction that is written, and the count of missing ones."""
        folder, readers = Path(self.enterContext(tempfile.TemporaryDirectory())), []
        for member, contents in enumerate(members):
            files = []
            for index, content in enumerate(contents):
                found, path = binlog.LogFile(io.BytesIO(content)).transactions, folder / f"{member}-{index}.gz"
                path.write_bytes(gzip.compress(content))
                files.append((Log("s", found[0].number - 1, found[-1].number, 0, 0, str(member)), path))
            readers.append(binlog.read_member(files, folder / str(member)))
        output, replay = io.BytesIO(), binlog.Replay(start, position, time)
        replay.write(binlog.merge(readers), output)
        output.seek(0)
        return {each.number: each.seqno for each in binlog.LogFile(output).transactions}, replay.missing

    def test_overlapping_logs_are_replayed_once(self):
        written, _ = self.replay(
            [[numbers(1, 2, 3), numbers(4)], [numbers(2), numbers(3, 4, 5, 6)]], start=1, position=5
        )
        self.assertEqual(list(written), [2, 3, 4, 5])

    def test_a_write_that_one_member_did_not_log_comes_from_the_other(self):
        self.assertEqual(self.replay([[numbers(1, 3)], [numbers(1, 2, 3)]]), ({1: 101, 2: 102, 3: 103}, 0))
        self.assertEqual(self.replay([[numbers(1, 3)]])[1], 1)

    def test_a_target_that_is_not_reached_is_an_error(self):
        self.assertRaisesRegex(Failure, "end at the transaction 0-1-2", self.replay, [[numbers(1, 2)]], position=3)

    def test_nothing_after_the_first_transaction_at_the_time_is_replayed_even_if_it_began_earlier(self):
        content = file(transaction(1, time=9), transaction(2, time=10), transaction(3, time=5))
        self.assertEqual(list(self.replay([[content]], time=10)[0]), [1])

    def test_local_transactions_and_a_torn_one_are_left_out(self):
        content = file(transaction(1), transaction(2, domain=1001), transaction(2), transaction(3), is_closed=False)[
            :-5
        ]
        self.assertEqual(list(self.replay([[content]])[0]), [1, 2])

    def test_a_transaction_that_a_crash_undid_gives_way_to_the_one_that_took_its_number(self):
        crashed, after = (
            file(transaction(1), transaction(2), transaction(3), is_closed=False),
            file(transaction(3, 200)),
        )
        self.assertEqual(self.replay([[crashed, after]])[0][3], 200)
        self.assertEqual(self.replay([[crashed], [after]])[0][3], 200)

    def test_members_whose_gtids_differ_are_an_error(self):
        self.assertRaisesRegex(Failure, "disagree", self.replay, [[numbers(1, 2)], [file(transaction(2, 101))]])
        self.assertRaisesRegex(Failure, "repeat", self.replay, [[numbers(1)], [file(transaction(2, 101))]])
