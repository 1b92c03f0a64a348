# SPDX-License-Identifier: Apache-2.0
"""A full disk raises one alert in a real Prometheus, and free space ends it. Run it under `unshare --map-root-user --mount`."""
import unittest

from tests.integration.storage.full_disk_test import mount_small_disk, occupy
from tests.servers.prometheus.prometheus import Prometheus, start_server
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import Daemon


class Alerts(unittest.TestCase):
    def test_a_full_disk_alerts_for_the_node_and_not_for_its_connectors(self):
        source = connector("numbers", "random_source", "s/t", 'stall_after = "1s"', "rate = 20")
        daemon = self.enterContext(Daemon(BUILD, {"numbers": source}))
        mount_small_disk(self, daemon)
        self.addCleanup(daemon.kill)
        prometheus = start_server(self, Prometheus, daemon.start())
        prometheus.wait_for_alerts({"numbers": "healthy"})

        occupy(daemon)
        prometheus.wait_for_alerts({"numbers": "failing"}, ("SluiceDiskFull", None))

        (daemon.data / "other").unlink()
        prometheus.wait_for_alerts({"numbers": "healthy"})

    def test_a_job_that_fills_the_disk_alerts_for_its_source(self):
        source = connector("numbers", "random_source", "s/t", "batching.max_records = 4", 'rate = 0\npayload_min = "50KB"\npayload_max = "50KB"')
        daemon = self.enterContext(Daemon(BUILD, {"numbers": source}))
        mount_small_disk(self, daemon)
        self.addCleanup(daemon.kill)
        prometheus = start_server(self, Prometheus, daemon.start())
        prometheus.wait_for_alerts({"numbers": "failing"}, ("SluiceJobFillsDisk", "numbers"))


if __name__ == "__main__":
    main()
