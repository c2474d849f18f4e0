import struct
import unittest
import zlib

from statements import FLAGS, HEADER, TABLE_MAP, split

UPDATE_ROWS, XID = 24, 16


def event(kind, table=0, flags=0):
    body = HEADER.pack(0, kind, 1, 100, 0, 0) + struct.pack("<IHH", table, 0, flags)
    body = body.ljust(96, b"x")
    return body + struct.pack("<I", zlib.crc32(body))


def is_intact(each):
    return struct.pack("<I", zlib.crc32(each[:-4])) == each[-4:]


class Split(unittest.TestCase):
    def test_each_part_has_the_table_maps_of_its_own_statement(self):
        first, second, third = (event(TABLE_MAP, table) for table in (1, 2, 3))
        rows, last = event(UPDATE_ROWS, flags=2), event(UPDATE_ROWS, flags=3)
        given = [first, second, rows, rows, rows, last, third, rows, rows, last, event(XID)]
        self.assertEqual(
            list(split(iter(given), True, limit=200)),
            [first, second, rows, last, first, second, rows, last, third, rows, last, third, last, event(XID)],
        )

    def test_a_damaged_event_stays_damaged(self):
        [changed] = split(iter([event(UPDATE_ROWS).replace(b"xx", b"xy", 1)]), True, limit=1)
        self.assertEqual((changed[FLAGS], is_intact(changed)), (1, False))

    def test_a_log_without_checksums_keeps_its_last_bytes(self):
        [changed] = split(iter([event(UPDATE_ROWS)]), False, limit=1)
        self.assertEqual((changed[FLAGS], changed[-4:]), (1, event(UPDATE_ROWS)[-4:]))
