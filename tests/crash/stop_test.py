# SPDX-License-Identifier: Apache-2.0
"""How the daemon leaves: drained under load, with a hung back end, and with a sink that ignores cancel."""
import os
import shutil
import tempfile
import time
import unittest

from tests.crash.kill_loop import CONNECTORS, check_file, configure, delivered_lines
from tests.crash.world import CrashDaemon, LineWriter, Receiver
from tests.integration.faults.faulty_server import FaultyServer
from tests.support.command_line import BUILD, main
from tests.support.waiting import wait_for

DEADLINE_S = 8


class Stop(unittest.TestCase):
    def setUp(self):
        self.root = tempfile.mkdtemp(prefix="sluice-stop-")
        self.daemon = CrashDaemon(BUILD, self.root, settings=f'shutdown_deadline = "{DEADLINE_S}s"')

    def tearDown(self):
        if self.daemon.running():
            self.daemon.kill()
        shutil.rmtree(self.root)

    def stop_within_deadline(self):
        begin = time.monotonic()
        status = self.daemon.stop(seconds=DEADLINE_S + 20)
        self.assertLess(time.monotonic() - begin, DEADLINE_S + 5)
        return status

    def random_into(self, sink, config):
        self.daemon.write("connectors.d/numbers.toml", """key = "numbers"
type = "source"
plugin = "random_source"
[[streams]]
stream = "stop"
topic = "numbers"
[plugin_config]
count = 500
rate = 0
""")
        self.daemon.write("connectors.d/out.toml", f"""key = "out"
type = "sink"
plugin = "{sink}"
[[streams]]
stream = "stop"
topic = "numbers"
[plugin_config]
{config}
""")

    def test_sigterm_under_load_leaves_drained_and_repeats_nothing(self):
        receiver = Receiver()
        writer = LineWriter(os.path.join(self.root, "in"), ["a", "b", "c"], 1, 2000, rotate_after=2000)
        try:
            os.makedirs(os.path.join(self.root, "out"))
            configure(self.daemon, receiver)
            writer.start()
            for _ in range(3):
                self.daemon.start()
                wait_for(lambda: self.daemon.serving(CONNECTORS), "running connectors", 30)
                seen = len(receiver.seen)
                wait_for(lambda: len(receiver.seen) > seen + 200, "records at the receiver", 30)
                self.assertEqual(self.stop_within_deadline(), 0, self.daemon.log_tail())
                receiver.next_era()
            writer.stop()
            self.daemon.start()
            wait_for(lambda: len(delivered_lines(self.root)) >= writer.total() and len(receiver.seen) >= writer.total(), "delivery of everything", 60)
            self.assertEqual(self.stop_within_deadline(), 0, self.daemon.log_tail())
            check_file(self.root, writer.written)
            self.assertEqual(sum(receiver.duplicates.values()), 0, "an orderly stop repeats nothing")
        finally:
            if writer.is_alive():
                writer.stop()
            receiver.stop()

    def test_hung_back_end_leaves_with_the_records_pending_and_delivers_them_next_time(self):
        server = FaultyServer()
        try:
            server.set_phase("hang")
            self.random_into("http_sink", f'url = "{server.url}"\nmode = "ndjson"\ntimeout = "60s"\nidempotent = true')
            self.daemon.start()
            wait_for(lambda: server.requests > 0, "a request that hangs", 30)
            self.assertEqual(self.stop_within_deadline(), 0, self.daemon.log_tail())
            self.assertEqual(len(server.taken), 0)
            server.set_phase("ok")
            server.records = lambda handler, body: [(line, {}) for line in body.decode().splitlines()]
            self.daemon.start()
            wait_for(lambda: len(server.taken) == 500, "all 500 records after the restart", 30)
            self.assertEqual(self.stop_within_deadline(), 0, self.daemon.log_tail())
        finally:
            server.stop()

    def test_sink_that_ignores_cancel_is_abandoned_by_name(self):
        self.random_into(os.path.join(self.daemon.build, "broken_plugins/ignores_cancel.so"), "")
        self.daemon.start()
        wait_for(lambda: self.daemon.serving(["numbers"]), "the source", 30)
        wait_for(lambda: self.daemon.status("numbers")["source"]["appended"] >= 500, "the source's records", 30)
        wait_for(lambda: self.daemon.status("out")["queue_records"] > 0 or self.daemon.status("out")["state"] == "stalled", "a write that hangs", 60)
        self.assertEqual(self.stop_within_deadline(), 3, self.daemon.log_tail())
        self.assertRegex(self.daemon.log_tail(1000), r"abandoned.*\bout\b")


if __name__ == "__main__":
    main()
