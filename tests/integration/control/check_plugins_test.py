# SPDX-License-Identifier: Apache-2.0
"""`sluice run --check-plugins`: a plugin that keeps what it was lent is named, and everybody else goes on."""
import unittest

from tests.support.command_line import BUILD, main
from tests.support.demo import SINK_TOML, SOURCE_TOML, DemoDaemon
from tests.support.waiting import wait_for

BORROWER = SINK_TOML.replace('"drain"', '"borrower"').replace('"null_sink"', f'"{BUILD}/broken_plugins/borrows.so"') + '[plugin_config]\ndo = "payload"\n'


class CheckPluginsTest(unittest.TestCase):
    def test_a_kept_pointer_is_an_error_with_the_names_of_both_calls(self):
        daemon = DemoDaemon({"numbers": SOURCE_TOML, "drain": SINK_TOML, "borrower": BORROWER})
        self.addCleanup(daemon.remove)
        daemon.start("--check-plugins")

        def connector(key):
            return daemon.get(f"/api/v1/connectors/{key}")

        wait_for(lambda: connector("borrower")["state"] == "error", "error of the borrower", 60)
        code, out, _ = daemon.run("connector", "why", "borrower")
        self.assertIn("in `flush` the plugin used a buffer borrowed by `write`", out)
        wait_for(lambda: sum(p["accounting"]["delivered"] for p in connector("drain")["partitions"]) == 500, "500 delivered records", 60)
        for key in ("numbers", "drain"):
            self.assertEqual((connector(key)["state"], connector(key)["last_error"]), ("running", None))
        self.assertEqual(daemon.stop(), 0, daemon.read("daemon.log"))


if __name__ == "__main__":
    main()
