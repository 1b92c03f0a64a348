# SPDX-License-Identifier: Apache-2.0
"""Faults that authors of Python plugins have reported to other products."""
import json
import subprocess
import sys
import unittest

from tests.integration.python.daemon_test import DUMP, dumped
from tests.integration.python.job import python_connector, python_daemon
from tests.support.command_line import main
from tests.support.waiting import wait_for


def reported(*cases):
    return {case: python_connector(case, "source", "reported", case=case, marker="../marker") for case in cases}


class Reported(unittest.TestCase):
    def test_libraries_may_print_start_processes_and_leave_threads(self):
        daemon = self.enterContext(python_daemon(reported("c_output", "child_stdio", "pools", "endless_thread") | DUMP)).start()
        wait_for(lambda: daemon.delivered("dump") == 4, "a record of each source", 120)
        self.assertCountEqual([record[1] for record in dumped(daemon)], [b"c_output", b"child_stdio", b"SPAWN FORKSERVER", b"endless_thread"])
        self.assertEqual(daemon.stop(), 0)

    def test_an_interpreter_may_print_while_it_starts(self):
        daemon = self.enterContext(python_daemon(reported("c_output") | DUMP))
        venv = daemon.root / "plugins/.venv"
        subprocess.run([sys.executable, "-m", "venv", "--without-pip", venv], check=True)
        (next(venv.glob("lib/*/site-packages")) / "agent.pth").write_text("import sys; print('monitoring agent loaded')\n")
        daemon.command("check")
        daemon.start()
        wait_for(lambda: daemon.delivered("dump") == 1, "the record")

    def test_a_call_that_ignores_signals_does_not_block_a_stop(self):
        daemon = self.enterContext(python_daemon(reported("deaf_call"), 'shutdown_deadline = "1s"')).start()
        wait_for((daemon.root / "marker").exists, "the call to block")
        self.assertGreaterEqual(daemon.stop(), 0)

    def test_a_cursor_with_a_datetime_resumes_after_a_restart(self):
        daemon = self.enterContext(python_daemon(reported("datetime_cursor") | DUMP))
        daemon.command("run", "--until-drained")
        daemon.write("marker", "")
        daemon.command("run", "--until-drained")
        self.assertEqual([record[1] for record in dumped(daemon)], [b"row 0", b"row 1"])

    def test_values_and_cursors_that_would_lose_records_are_named(self):
        expected = {"null_cursor": "cannot be compared", "mail_date": "is a time", "epoch_ties": "paging.order"}
        daemon = self.enterContext(python_daemon(reported("nan", *expected) | DUMP)).start()
        wait_for(lambda: "record.unencodable" in daemon.output("dlq", "list", "nan"), "the cause of the dead letter", interval=0.1)
        for case, text in expected.items():
            wait_for(lambda: text in json.dumps(daemon.status(case)), f"the status of {case} to have {text}", interval=0.1)
        self.assertEqual(daemon.delivered("dump"), 0)


if __name__ == "__main__":
    main()
