# SPDX-License-Identifier: Apache-2.0
"""The base of the tests in which a daemon runs the examples between two queues."""
import json
import shutil
import sys
import unittest

from tests.servers.rabbitmq.broker import running_broker
from tests.support.command_line import BUILD, SOURCE
from tests.support.connector_files import connector_file
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

QUICK_RESTARTS = '[restart]\nbase_delay = "100ms"\nmax_delay = "2s"'


class Job(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = cls.enterClassContext(running_broker())

    def setUp(self):
        self.broker.start()
        self.inbox, self.outbox = self.broker.declare(), self.broker.declare()
        self.sent, self.arrived = [], []
        self.daemon = self.enterContext(Daemon(BUILD))
        self.daemon.write("sluice.toml", self.daemon.read("sluice.toml").replace("path = [", f'python = {json.dumps(sys.executable)}\npath = ["plugins", '))
        (self.daemon.root / "plugins").mkdir(0o755)
        for file in SOURCE.glob("sdk/examples/rabbitmq_*/*.py"):
            shutil.copyfile(file, self.daemon.root / "plugins" / file.name)
        self.addCleanup(lambda: print(self.daemon.log_tail()))

    def start(self, query="", source_options=""):
        for kind, queue, options in ("source", self.inbox, f"{QUICK_RESTARTS}\n{source_options}"), ("sink", self.outbox, QUICK_RESTARTS):
            self.daemon.deploy(kind, connector_file(kind, f"rabbitmq_{kind}", 'topic = "t"', options, url=self.broker.url + query, queue=queue))
        self.daemon.start()

    def send(self, count=1, **properties):
        lines = [b"%d\n" % number for number in range(len(self.sent), len(self.sent) + count)]
        self.broker.publish(self.inbox, lines, **properties)
        self.sent += lines

    def assert_all_arrive(self):
        """Returns the number of duplicates."""
        wait_for(lambda: self.arrived.extend(self.broker.take_lines(self.outbox)) or set(self.arrived) >= set(self.sent), "every message", 300, interval=0.3)
        self.assertEqual(set(self.arrived), set(self.sent))
        return len(self.arrived) - len(self.sent)

    def transfer(self, count=5):
        self.send(count)
        return self.assert_all_arrive()

    def assert_all_are_acknowledged(self):
        wait_for(lambda: self.broker.total(self.inbox) == 0, "an empty queue", interval=1)

    def wait_for_error(self, key, text):
        wait_for(lambda: text in str(self.daemon.status(key)["last_error"]), f"{text} in the status of {key}", interval=0.1)
