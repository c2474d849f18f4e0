import io
import subprocess
import tempfile
import threading
import time
import unittest
from pathlib import Path
from unittest import mock

import spool
from errors import NoRoom

CHUNKS = [bytes([number]) * 10 for number in range(100)]


class Upload(io.BytesIO):
    def __init__(self, seconds=0):
        super().__init__()
        self.seconds, self.may_go_on = seconds, threading.Event()

    def write(self, chunk):
        self.may_go_on.wait(10)
        time.sleep(self.seconds)
        return super().write(chunk)


class Spool(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.spare = self.enterContext(mock.patch("files.spare_bytes", return_value=2**30))

    def fill(self, upload, is_urgent=False):
        buffer = spool.Spool(upload, self.folder, lambda: is_urgent)
        for chunk in CHUNKS:
            buffer.put(chunk)
        on_disk = len(list(self.folder.iterdir()))
        upload.may_go_on.set()
        buffer.finish()
        self.assertEqual(upload.getvalue(), b"".join(CHUNKS))
        self.assertEqual(list(self.folder.iterdir()), [])
        return on_disk

    def test_the_producer_keeps_the_pace_of_a_steady_upload(self):
        upload = Upload(0.002)
        upload.may_go_on.set()
        self.assertLess(self.fill(upload), 5)

    def test_the_producer_finishes_while_the_upload_stalls(self):
        self.assertGreater(self.fill(Upload()), 60)

    def test_a_producer_that_holds_a_lock_does_not_wait_for_a_slow_upload(self):
        upload = Upload(0.01)
        upload.may_go_on.set()
        self.assertGreater(self.fill(upload, is_urgent=True), 30)

    def test_a_pipe_arrives_whole_and_in_order_across_stalls(self):
        numbers = ["seq", "3000000"]
        stalls = "for turn in 1 2; do sleep 0.8; head -c 5000000; done; cat"
        with subprocess.Popen(numbers, stdout=subprocess.PIPE) as producer, tempfile.TemporaryFile() as result:
            with subprocess.Popen(["sh", "-c", stalls], stdin=subprocess.PIPE, stdout=result) as upload:
                buffer = spool.Spool(upload.stdin, self.folder, lambda: False)
                buffer.drain(producer.stdout)
                buffer.finish()
            result.seek(0)
            self.assertTrue(result.read() == subprocess.check_output(numbers))
        self.assertGreater(buffer.count, 0)

    def test_a_producer_without_a_lock_waits_for_the_upload_if_the_volume_has_no_room(self):
        self.spare.return_value = 0
        upload = Upload()
        threading.Timer(1, upload.may_go_on.set).start()
        self.assertEqual(self.fill(upload), 0)

    def test_a_producer_that_holds_a_lock_fails_rather_than_fill_the_volume(self):
        self.spare.return_value = 0
        self.assertRaises(NoRoom, self.fill, Upload(), is_urgent=True)
