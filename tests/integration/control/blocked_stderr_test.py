# SPDX-License-Identifier: Apache-2.0
"""A daemon whose standard error nobody reads keeps working, and stops in time."""
import os
import re
import threading
import unittest

from tests.integration.python.job import python_daemon
from tests.support.command_line import main
from tests.support.connector_files import job_section
from tests.support.waiting import wait_for

TALKER = '''import sys, sluice

class Talker(sluice.ChunkedSink):
    """Logs each record."""

    def push(self, batch, records):
        for record in records:
            print(record.payload.decode(), file=sys.stderr, flush=True)
'''


class BlockedStderr(unittest.TestCase):
    def block(self, lines: int) -> None:
        """Delivers that many records of 1 kB to a sink that logs them."""
        job = job_section("source", "file_source", paths=["../in.log"]) + job_section("sink", "talker")
        self.daemon = self.enterContext(python_daemon({"job": job}))
        self.daemon.write("plugins/talker.py", TALKER)
        self.daemon.write("in.log", "".join(f"line {number} {'x' * 1000}\n" for number in range(lines)))
        reading, writing = os.pipe()
        self.pipe = self.enterContext(open(reading, encoding="utf-8"))
        self.daemon.spawn(stderr=writing)
        os.close(writing)
        wait_for(self.daemon.is_ready, "a ready daemon")
        wait_for(lambda: self.daemon.delivered("job_sink") == lines, "every record")

    def read_until_exit(self) -> str:
        parts: list[str] = []
        reader = threading.Thread(target=lambda: parts.append(self.pipe.read()))
        reader.start()
        self.assertEqual(self.daemon.stop(), 0)
        reader.join()
        return parts[0]

    def test_records_flow_and_the_daemon_stops(self) -> None:
        self.block(3000)
        self.assertEqual(self.daemon.stop(seconds=25), 0)

    def test_a_reader_that_returns_gets_the_queued_lines_in_order(self) -> None:
        self.block(500)
        log = self.read_until_exit()
        self.assertEqual(re.findall(r"\] line (\d+) x{1000}\n", log), [str(number) for number in range(500)])
        self.assertNotIn("dropped", log)

    def test_the_log_counts_the_lines_that_it_has_dropped(self) -> None:
        self.block(3000)
        log = self.read_until_exit()
        dropped = sum(map(int, re.findall(r"(\d+) log lines were dropped", log)))
        kept = len(re.findall(r"\] line \d+ x{1000}\n", log))
        self.assertLess(kept, 3000)
        self.assertGreaterEqual(kept + dropped, 3000)


if __name__ == "__main__":
    main()
