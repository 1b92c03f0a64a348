# SPDX-License-Identifier: Apache-2.0
"""Python connectors in a real daemon get past broken connections and unencodable items. It needs sdk/python on PYTHONPATH."""
import json
import unittest

from sluice.testing import FaultProxy

from tests.integration.python.job import python_connector, python_daemon
from tests.integration.python.line_server import LineServer
from tests.support.command_line import main
from tests.support.waiting import wait_for


def payloads(daemon, topic):
    return [json.loads(line)["payload"] for line in daemon.request("GET", f"topics/{topic}/records?offset=earliest&limit=5").splitlines()]


class Connections(unittest.TestCase):
    def test_a_source_and_a_sink_without_error_handling_lose_nothing(self):
        origin, target = (self.enterContext(LineServer()) for _ in range(2))
        proxies = {kind: self.enterContext(FaultProxy("127.0.0.1", server.port)) for kind, server in (("source", origin), ("sink", target))}

        def transfer_after(fault):
            for proxy in proxies.values():
                fault(proxy)
            origin.rows += range(5)
            wait_for(lambda: daemon.delivered("sink") >= len(origin.rows) and set(target.rows) == set(range(len(origin.rows))), "every row", 120)

        for proxy in proxies.values():
            proxy.refuse()
        files = {kind: python_connector(kind, kind, "lines", port=proxy.port) for kind, proxy in proxies.items()}
        daemon = self.enterContext(python_daemon(files)).start()
        for key in proxies:
            texts = ("plugin.library_error", "DriverError: the server is down", "after 3 attempts")
            wait_for(lambda: all(text in json.dumps(daemon.status(key)) for text in texts), f"the failed check of the {key}", 120)
            self.assertNotIn("lines.py:", daemon.output("why", key))
            wait_for(lambda: "lines.py:" in daemon.output("connector", "logs", key), f"the traceback in the log of the {key}")
        transfer_after(FaultProxy.restore)
        transfer_after(FaultProxy.hang_up)
        transfer_after(lambda proxy: proxy.drop_next("request", after=1))
        transfer_after(lambda proxy: proxy.drop_next("response"))
        target.failing_commits = 1  # a second commit on that connection would succeed without the rows
        transfer_after(FaultProxy.restore)
        self.assertEqual(daemon.stop(), 0)


class Values(unittest.TestCase):
    def start(self, bad_items, top=""):
        return self.enterContext(python_daemon({"in": python_connector("in", "source", "readings", top, bad_items=bad_items)})).start()

    def test_unencodable_items_become_dead_letters(self):
        daemon = self.start(20_000)  # more than the daemon takes in one poll
        wait_for(lambda: daemon.http("GET", "/api/v1/connectors/in/dead-letters/19999")[0] == 200, "the dead letters", 120)
        wait_for(lambda: payloads(daemon, "s/t") == ['{"n":0,"v":1}', '{"n":20001,"v":1}'], "the valid items")
        self.assertEqual(payloads(daemon, "dlq/dlq.in")[:2], ['{"n":1,"v":NaN}', '{"n":2}'])
        self.assertEqual(daemon.get("connectors/in/dead-letters/0")["reason"]["code"], "record.unencodable")
        self.assertNotIn("more data than fits", daemon.log())

    def test_the_failure_policy_can_stop_the_source(self):
        daemon = self.start(2, 'failure.record = "stop"')
        wait_for(lambda: daemon.status("in")["state"] == "error", "the stop", 120)
        self.assertIn("NaN and Infinity are not valid JSON", daemon.output("why", "in"))


if __name__ == "__main__":
    main()
