# SPDX-License-Identifier: Apache-2.0
"""webhook_source in the daemon: what was answered with 200 is in the log, whatever is killed; everything else is the sender's to repeat."""
import http.client
import json
import re
import signal
import unittest

from tests.support.command_line import main
from tests.support.demo import DemoDaemon
from tests.support.waiting import wait_for

HOOKS_TOML = """key = "hooks"
type = "source"
plugin = "webhook_source"
[[streams]]
stream = "hooks"
topic = "events"
partitions = 1
[plugin_config]
port = 0
path = "/in"
headers = ["X-Event"]
max_body = "64KiB"
"""


class WebhookTest(unittest.TestCase):
    def start(self, toml=None):
        if toml is not None:
            self.daemon = DemoDaemon({"hooks": toml})
            self.addCleanup(self.daemon.remove)
        self.daemon.start()
        wait_for(lambda: self.daemon.get("/api/v1/connectors/hooks")["state"] == "running", "running source", 30)
        self.port = int(re.findall(r"listening on http://127\.0\.0\.1:(\d+)/in", self.daemon.read("daemon.log"))[-1])

    def post(self, body, chunked=False):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        try:
            connection.request("POST", "/in", iter([body]) if chunked else body, {"X-Event": "order"}, encode_chunked=chunked)
            answer = connection.getresponse()
            answer.read()
            return answer.status, answer.getheader("Retry-After")
        finally:
            connection.close()

    def payloads(self):
        code, out, err = self.daemon.run("consume", "hooks/events")
        self.assertEqual(code, 0, err)
        return [json.loads(line)["payload"] for line in out.splitlines()]

    def test_an_answer_200_outlives_a_kill(self):
        self.start(HOOKS_TOML)
        sent = [f"order {i}" for i in range(20)]
        for payload in sent:
            self.assertEqual(self.post(payload.encode())[0], 200)
        self.daemon.stop(signal.SIGKILL)
        self.start()
        self.assertEqual(self.payloads(), sent)
        self.assertEqual(self.post(b"one more")[0], 200)
        self.assertEqual(self.payloads(), [*sent, "one more"])
        self.assertEqual(self.daemon.stop(), 0, self.daemon.read("daemon.log"))

    def test_a_paused_source_sends_its_senders_away(self):
        self.start(HOOKS_TOML)
        self.assertEqual(self.daemon.run("connector", "pause", "hooks")[0], 0)
        wait_for(lambda: self.daemon.get("/api/v1/connectors/hooks")["state"] == "paused", "paused source", 30)
        self.assertEqual(self.post(b"too early"), (503, "5"))
        self.assertEqual(self.daemon.run("connector", "resume", "hooks")[0], 0)
        wait_for(lambda: self.post(b"in time")[0] == 200, "answer 200", 30)
        self.assertEqual(self.payloads(), ["in time"])

    def test_in_a_process_of_its_own_it_answers_the_same(self):
        self.start('isolation = "process"\n' + HOOKS_TOML)
        self.assertEqual(self.post(b"hello")[0], 200)
        self.assertEqual(self.payloads(), ["hello"])
        self.assertEqual(self.daemon.stop(), 0, self.daemon.read("daemon.log"))

    def test_a_body_beyond_the_limit_is_refused_however_it_comes(self):
        self.start(HOOKS_TOML)
        for chunked in (False, True):
            self.assertEqual(self.post(b"x" * 65537, chunked)[0], 413)
            self.assertEqual(self.post(b"x" * 65536, chunked)[0], 200)


if __name__ == "__main__":
    main()
