# SPDX-License-Identifier: Apache-2.0
"""Keys that are limited to streams, failed logins and the audit log."""
import concurrent.futures
import json
import re
import unittest

from tests.support.access import (ADMIN, OWNER_OF_S, VIEWER, WRITER, WRITER_OF_OTHER, add_http, add_limited_keys, edit_config, make_keys, plain,
                                  send)
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

TOPICS = "GET /api/v1/topics"
RECORD = '{"payload": "private payload"}'


class KeysTest(unittest.TestCase):
    def start(self, settings="", http_settings=""):
        self.node = self.enterContext(Daemon(BUILD, settings=settings, http_settings=http_settings))
        add_http(self.node, make_keys(self.node))
        add_limited_keys(self.node)
        self.node.api_socket = self.node.data / "sluice.sock"
        self.node.start()
        for name in "s/t", "s2/t", "other/t":
            self.node.post("topics", name=name)
        self.api = self.enterContext(plain(self.node))

    def audit_lines(self):
        return [re.sub(r"127\.0\.0\.1:\d+|uid=\d+ pid=\d+", "PEER", line) for line in re.findall(r" admin: (.*)", self.node.log())][3:]


class Streams(KeysTest):
    def test_a_limited_key_uses_only_its_streams(self):
        self.start()
        self.assertEqual([topic["name"] for topic in send(self.api, TOPICS, OWNER_OF_S).body["topics"]], ["s/t"])
        self.assertEqual(send(self.api, "GET /api/v1/whoami", WRITER_OF_OTHER).body["streams"], ["other", "s2"])
        self.assertEqual(send(self.api, "POST /api/v1/topics/s2/t/records", WRITER_OF_OTHER, RECORD).status, 200)
        self.assertIn("private payload", send(self.api, "GET /api/v1/topics/s2/t/records", WRITER_OF_OTHER).body)
        for path in "s2/t", "s2/missing", "S/t", "%732/t", "s%2F..%2Fs2/t", "s%00/t", "/t":
            self.assertEqual(send(self.api, f"GET /api/v1/topics/{path}/records", OWNER_OF_S).status, 403, path)
        for path in "s/..%2Fs2%2Ft", "s/../s2/t":
            self.assertIn(send(self.api, f"GET /api/v1/topics/{path}/records", OWNER_OF_S).status, (400, 404), path)
        for body, status in ('{"name": "s/new"}', 201), ('{"name": "s2/new"}', 403), ('{"name": "s/x", "name": "s2/x"}', 403):
            self.assertEqual(send(self.api, "POST /api/v1/topics", OWNER_OF_S, body).status, status, body)

        edit_config(self.node, 'streams = ["s"]', 'streams = ["s2"]')
        self.node.post("reload")
        self.assertEqual([topic["name"] for topic in send(self.api, TOPICS, OWNER_OF_S).body["topics"]], ["s2/t"])

    def test_a_list_that_could_mean_all_streams_is_refused(self):
        node = self.enterContext(Daemon(BUILD))
        add_http(node, make_keys(node))
        add_limited_keys(node)
        valid = node.config.read_text().replace("${env:VIEWER_KEY}", VIEWER)
        for wrong in "streams = []", 'streams = ["*"]', 'streams = ["s/t"]', 'stream = ["s"]':
            node.config.write_text(valid.replace('streams = ["s"]', wrong))
            code, out, err = node.run("check")
            self.assertNotEqual(code, 0, wrong)
            self.assertIn("stream", out + err)


class FailedLogins(KeysTest):
    def status(self, key, route=TOPICS):
        with plain(self.node) as connection:
            return send(connection, route, key).status

    def test_guessing_is_slow_and_established_clients_keep_working(self):
        self.start()
        self.assertEqual(send(self.api, TOPICS, VIEWER).status, 200)
        self.assertEqual({self.status("an-outdated-key") for _ in range(30)}, {401, 429})
        self.assertEqual(self.status(ADMIN), 200, "one outdated key must not lock out its address")
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            statuses = list(pool.map(self.status, (f"guess-{number}" for number in range(100))))
        self.assertGreater(statuses.count(429), 70)
        self.assertEqual(send(self.api, TOPICS, VIEWER).status, 200)
        self.assertEqual(len(self.node.get("topics")["topics"]), 3)

        guesses = iter(range(10_000))
        wait_for(lambda: self.status(f"more-{next(guesses)}") == self.status(ADMIN, "GET /api/v1/whoami") == 429, "429 for a valid key")
        reply = wait_for(lambda: (found := send(self.api, TOPICS, f"more-{next(guesses)}")).status == 429 and found, "429 on the connection")
        self.assertEqual((reply.body["code"], reply.headers["Retry-After"]), ("http.login_throttled", "2"))
        wait_for(lambda: self.status(ADMIN) == 200, "the end of the throttling")
        self.assertIn("throttling logins from 127.0.0.1", self.node.log())
        self.assertNotIn("guess-", self.node.log())


class AuditLog(KeysTest):
    def test_changes_and_refusals_are_logged_at_any_level(self):
        self.start('[log]\nlevel = "error"')
        definition = connector("out", "http_sink", "s/t", "enabled = false", 'url = "http://127.0.0.1:1/"\ntoken = "a-literal-token"')
        send(self.api, "POST /api/v1/definitions", ADMIN, json.dumps({"definition": definition}))
        send(self.api, "POST /api/v1/topics/s/t/records", WRITER, RECORD)
        send(self.api, "GET /api/v1/topics/s/t/records", VIEWER)
        send(self.api, "GET /api/v1/topics/s/t/records", WRITER_OF_OTHER)
        send(self.api, "POST /api/v1/topics/s/t/records", VIEWER)
        send(self.api, "POST /api/v1/topics", OWNER_OF_S, '{"name": "s2/new", "partitions": 2}')
        send(self.api, "DELETE /api/v1/topics/s/t")
        send(self.api, "POST /api/v1/connectors/out/seek", ADMIN, json.dumps({"to": "latest", "topic": "s/t"}))
        send(self.api, f"DELETE /api/v1/topics/s/a'%0A)?key={ADMIN}", VIEWER)
        send(self.api, f"DELETE /api/v1/topics/s/{ADMIN}", VIEWER)
        self.node.post("topics/s2/t/retention", retention_bytes=5_000_000)
        lines = self.audit_lines()
        self.assertRegex(lines.pop(5), r"POST /api/v1/connectors/out/seek by PEER with key 'ops': \d+ \(to=latest topic=s/t\)")
        self.assertEqual(lines, [
            "POST /api/v1/definitions by PEER with key 'ops': 201 (connector=out new_version=1)",
            "GET /api/v1/topics/s/t/records by PEER with key 'other': 403",
            "POST /api/v1/topics/s/t/records by PEER with key 'viewer': 403",
            "POST /api/v1/topics by PEER with key 'owner': 403 (name=s2/new partitions=2)",
            "DELETE /api/v1/topics/s/t by PEER: 401",
            "DELETE /api/v1/topics/s/a%27%0A%29 by PEER with key 'viewer': 403",
            "DELETE /api/v1/topics/s/*** by PEER with key 'viewer': 403",
            "POST /api/v1/topics/s2/t/retention by unix PEER: 200 (retention_bytes=5000000)"])

    def test_appends_are_logged_on_request_and_anonymous_callers_cannot_flood_the_log(self):
        self.start(http_settings="audit_records = true")
        send(self.api, "POST /api/v1/topics/s/t/records", WRITER, RECORD)
        self.assertEqual(self.audit_lines(), ["POST /api/v1/topics/s/t/records by PEER with key 'writer': 200"])
        wait_for(lambda: send(self.api, "DELETE /api/v1/topics/s/t") and "the audit log omits" in self.node.log(), "the limit", interval=0.001)
        send(self.api, "DELETE /api/v1/topics/s/t", ADMIN)
        self.assertEqual(self.audit_lines()[-1], "DELETE /api/v1/topics/s/t by PEER with key 'ops': 200")


if __name__ == "__main__":
    main()
