# SPDX-License-Identifier: Apache-2.0
"""A plugin that takes the daemon down with it is held back after the third time, and the others start."""
import os
import unittest

from tests.support.command_line import BUILD, main
from tests.support.demo import SINK_TOML, SOURCE_TOML, DemoDaemon
from tests.support.waiting import wait_for


def bad_sink(config):
    """In the daemon itself."""
    return SINK_TOML.replace('"drain"', '"bad"').replace('"null_sink"', f'"{BUILD}/broken_plugins/unruly.so"') + f"[plugin_config]\n{config}\n"


class QuarantineTest(unittest.TestCase):
    def setUp(self):
        self.daemon = DemoDaemon({"numbers": SOURCE_TOML, "drain": SINK_TOML})
        self.addCleanup(self.daemon.remove)

    def crash(self, config):
        """One life of the daemon with a sink of this configuration."""
        self.daemon.write("connectors.d/bad.toml", bad_sink(config))
        try:
            self.daemon.start()
        except AssertionError:  # it was dead before it was ready
            pass
        self.assertNotEqual(self.daemon.process.wait(60), 0)

    def connector(self, key):
        return self.daemon.get(f"/api/v1/connectors/{key}")

    def outcome(self, key):
        wait_for(lambda: self.connector(key)["state"] != "starting", f"end of the start of {key}", 60)
        return self.connector(key)

    def delivered(self, key):
        return sum(p["accounting"]["delivered"] for p in self.connector(key)["partitions"])

    def test_the_third_crash_holds_it_back_until_somebody_lets_it_go(self):
        flag = os.path.join(self.daemon.root, "crashed_once")
        self.crash('do = "segfault"')
        self.crash('do = "segfault"')
        self.crash(f'flag = "{flag}"')
        self.assertEqual([line.split(" ")[1:] for line in self.daemon.read("data/crashes").splitlines()],
                         [["bad", "SIGSEGV", "write"], ["bad", "SIGSEGV", "write"], ["bad", "SIGABRT", "write"]])

        self.daemon.start()
        wait_for(lambda: self.delivered("drain") == 500, "500 delivered records", 60)
        held = self.outcome("bad")
        self.assertEqual(held["state"], "error")
        self.assertEqual(held["last_error"]["code"], "pipeline.quarantined")
        code, out, _ = self.daemon.run("connector", "why", "bad")
        self.assertIn("crashed the daemon 3 times within 10 minutes and has been quarantined since ", out)
        self.assertIn("(SIGABRT in `write`)", out)
        self.assertIn("sluice connector restart bad", out)
        self.assertEqual(self.daemon.stop(), 0, self.daemon.read("daemon.log"))

        self.daemon.start()
        self.assertEqual(self.outcome("bad")["state"], "error", "a start is no release")
        code, _, err = self.daemon.run("connector", "restart", "bad")
        self.assertEqual(code, 0, err)
        wait_for(lambda: self.delivered("bad") == 500, "500 records from the one that was let go", 60)
        self.assertEqual(self.daemon.stop(), 0, self.daemon.read("daemon.log"))
        self.daemon.start()
        wait_for(lambda: self.connector("bad")["state"] == "running", "released connector after the next start", 60)
        self.assertEqual(self.daemon.stop(), 0, self.daemon.read("daemon.log"))

    def test_the_first_crash_is_named_with_a_stack_trace_and_again_at_the_next_start(self):
        self.crash('do = "segfault"')
        self.assertIn("fatal: connector bad crashed with SIGSEGV in `write`", self.daemon.log())
        self.assertRegex(self.daemon.log(), r"(?s)stack trace at SIGSEGV:\n.*#\d+ unruly.so\+0x[0-9a-f]+ (misbehave|write_badly)")
        self.daemon.write("connectors.d/bad.toml", bad_sink('do = "nothing"'))
        self.daemon.start()
        self.assertEqual(self.daemon.stop(), 0, self.daemon.log())
        self.assertRegex(self.daemon.latest_log(), r"connector bad crashed the daemon at \S+ with SIGSEGV in `write`")

    def test_in_a_process_of_its_own_it_starts_again(self):
        for _ in range(3):
            self.crash('do = "segfault"')
        self.daemon.write("connectors.d/bad.toml", bad_sink('do = "nothing"').replace("[[streams]]", 'isolation = "process"\n[[streams]]'))
        self.daemon.start()
        wait_for(lambda: self.delivered("bad") == 500, "500 delivered records", 60)
        self.assertEqual(self.daemon.stop(), 0, self.daemon.read("daemon.log"))


if __name__ == "__main__":
    main()
