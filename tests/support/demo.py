# SPDX-License-Identifier: Apache-2.0
"""A daemon with random_source → null_sink on the topic demo/random, in the build that the command line names."""
import sys
import unittest

from tests.support.command_line import BUILD
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

SOURCE_TOML = """key = "numbers"
type = "source"
plugin = "random_source"
[[streams]]
stream = "demo"
topic = "random"
partitions = 2
[plugin_config]
count = 500
rate = 100000
seed = 7
"""
# Whichever of the two starts first makes the topic.
SINK_TOML = """key = "drain"
type = "sink"
plugin = "null_sink"
[[streams]]
stream = "demo"
topic = "random"
partitions = 2
"""


class DemoDaemon(Daemon):
    def __init__(self, connectors=None, extra=""):
        connectors = {"numbers": SOURCE_TOML, "drain": SINK_TOML} if connectors is None else connectors
        super().__init__(BUILD, connectors, extra, http_settings='allowed_hosts = ["sluice.test"]', runtime_dir=None)


class DaemonTest(unittest.TestCase):
    """One daemon for all cases of the class."""

    @classmethod
    def setUpClass(cls):
        cls.daemon = DemoDaemon()
        try:
            cls.daemon.start()
            wait_for(lambda: cls.delivered() == 500, "500 delivered records", 60)
        except BaseException:
            print(cls.daemon.read("daemon.log"), file=sys.stderr)
            cls.daemon.remove()
            raise

    @classmethod
    def tearDownClass(cls):
        code = cls.daemon.stop()
        log = cls.daemon.read("daemon.log")
        cls.daemon.remove()
        if code != 0:
            raise AssertionError(f"the daemon left with {code}:\n{log}")

    @classmethod
    def delivered(cls):
        return cls.daemon.delivered("drain")
