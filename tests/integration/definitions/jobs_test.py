# SPDX-License-Identifier: Apache-2.0
"""The routes that plan, try and create a job. Console.jobs covers tables and previews."""
import json
import select
import socket
import tomllib
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import ApiError, Daemon

NUMBERS = {"plugin": "random_source", "count": 3}
DISCARD = {"plugin": "null_sink"}
CONTACTING = {"jobs": {}, "jobs/test": {"end": "source"}, "jobs/tables": {}, "jobs/rows": {"schema": "s", "table": "t"}}
STEPS = CONTACTING | {"jobs/plan": {}}
QUEUE = """
import sluice

class Queue(sluice.QueueSource[sluice.Settings]):
    "Fails if it is opened."
    connect = disconnect = fetch = acknowledge = lambda *_: 1 / 0
"""


def job(name="demo", **parts):
    return {"name": name, "source": NUMBERS, "sink": DISCARD, **parts}


def keys(daemon):
    return [row["key"] for row in daemon.get("definitions")["definitions"]]


class Jobs(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD))
        self.server = self.enterContext(socket.create_server(("127.0.0.1", 0)))  # never responds
        self.address = f"127.0.0.1:{self.server.getsockname()[1]}"
        self.poller = {"plugin": "http_source", "url": f"http://{self.address}/"}

    def assert_refused(self, text, given, steps=STEPS):
        for route, fields in steps.items():
            with self.subTest(route=route, text=text):
                with self.assertRaises(ApiError) as refusal:
                    self.daemon.post(route, job=given, **fields)
                self.assertLess(refusal.exception.status, 500)
                self.assertIn(text, refusal.exception.problem["detail"])

    def assert_untouched(self):
        self.assertEqual((select.select([self.server], [], [], 0)[0], keys(self.daemon)), ([], []))

    def test_every_step_needs_an_unlimited_admin_key(self):
        roles = {"reader": 'role = "read_only"', "writer": 'role = "read_write"', "owner": 'role = "admin"\nstreams = ["demo"]'}
        self.daemon.write("sluice.toml", self.daemon.read("sluice.toml") + "".join(
            f'[[http.api_keys]]\nname = "{name}"\nkey = "{name * 6}"\n{role}\n' for name, role in roles.items()))
        self.daemon.spawn()
        eventually(lambda: self.daemon.http("GET", "/ready", headers={"Authorization": f"Bearer {'reader' * 6}"})[0] == 200, "the daemon")
        for route, fields in STEPS.items():
            for name in ("", *roles):
                headers = {"Content-Type": "application/json", "X-Sluice-Request": "test"} | ({"Authorization": f"Bearer {name * 6}"} if name else {})
                status = self.daemon.http("POST", f"/api/v1/{route}", json.dumps({"job": job(source=self.poller), **fields}), headers)[0]
                self.assertEqual(status, 403 if name else 401, (route, name))
        self.assertEqual(select.select([self.server], [], [], 0)[0], [])

    def test_the_allow_list_applies_before_anything_runs(self):
        self.daemon.start()
        root = self.daemon.root
        self.daemon.write("own.py", f"open({str(root / 'ran')!r}, 'w')\n")
        self.daemon.write("token", "t")
        path = {"plugin": str(root / "own.py")}
        for parts in {"source": path}, {"sink": path}, {"sinks": {"more": path}}:
            self.assert_refused("must be an id", job(**parts))
        self.assert_refused("remove `connector.plugin`", job(sink={"connector": path, **DISCARD}))
        self.assertFalse((root / "ran").exists())
        self.assert_refused("[daemon]", job(daemon={}))
        for setting, source in (("allowed_env", self.poller | {"headers": {"A": "${env:LANG}"}}),
                                ("allowed_paths", self.poller | {"headers": {"A": f"${{file:{root}/token}}"}}),
                                ("allowed_paths", {"plugin": "file_source", "paths": [f"{root}/token"]}),
                                ("allowed_commands", {"plugin": "singer_source", "command": ["/bin/true"]}),
                                ("allow_ambient_credentials", {"plugin": "postgres_cdc_source", "connection": f"postgres://{self.address}/a"})):
            self.assert_refused(setting, job(source=source), CONTACTING)
        self.assert_refused("allowed_paths", job(source=self.poller, sink={"plugin": "file_sink", "path": f"{root}/out"}),
                            {"jobs": {}, "jobs/test": {"end": "sink"}})
        self.assert_untouched()

    def test_bad_input_is_named(self):
        self.daemon.start()
        for text, given in (("'job' must be", 1), ("needs a `name`", job(None)), ("needs a `name`", job("A b")), ("a [sink]", job(sink=None)),
                            ("has no sink", job(sink=NUMBERS)), ("cannot be used", job(sink={"plugin": "absent"})), ("job:1", "name =")):
            self.assert_refused(text, given)
        self.assert_refused("'end' must be", job(), {"jobs/test": {"end": "other"}})
        self.assert_refused("is masked", job(source=self.poller | {"headers": {"Authorization": "***"}}), CONTACTING)
        self.assert_untouched()

    def test_a_plugin_that_cannot_be_tried_says_so(self):
        self.daemon.start()
        for plugin, settings in ("redis_source", {"key": "k"}), ("nats_source", {"stream": "S"}), ("mqtt_source", {"topics": ["t"]}):
            for route, text in ("jobs/test", "would create"), ("jobs/tables", "cannot list"), ("jobs/rows", "cannot show"):
                probe = self.daemon.post(route, job=job(source={"plugin": plugin, "address": self.address, **settings}), **STEPS[route])
                self.assertEqual(probe["result"], "skipped")
                self.assertIn(text, probe["messages"][0]["text"])
        self.assert_untouched()

    def test_a_python_queue_source_is_not_opened(self):
        (self.daemon.root / "own").mkdir()
        self.daemon.write("own/own_queue.py", QUEUE)
        self.daemon.write("sluice.toml", self.daemon.read("sluice.toml").replace("path = [", 'path = ["own", '))
        probe = self.daemon.start().post("jobs/test", job=job(source={"plugin": "own_queue"}), end="source")
        self.assertIn("would create a subscription", probe["messages"][0]["text"])

    def test_a_silent_server_times_out_and_leaves_the_api_usable(self):
        self.daemon.start()
        self.server.settimeout(60)
        database = {"plugin": "postgres_cdc_source", "connection": f"postgres://{self.address}/a", "password": "unused"}
        with ThreadPoolExecutor(3) as pool:
            probes = [pool.submit(self.daemon.post, route, job=job(source=source), **STEPS[route])
                      for route, source in (("jobs/test", self.poller), ("jobs/tables", database), ("jobs/rows", database))]
            for _ in probes:
                self.enterContext(self.server.accept()[0])
            with self.assertRaisesRegex(ApiError, "too many connection tests"):
                self.daemon.post("jobs/test", job=job(), end="sink")
            self.daemon.post("jobs", job=job())
            self.assertEqual([probe.result()["result"] for probe in probes], ["failed"] * 3)
        self.assertEqual(self.daemon.post("jobs/test", job=job(), end="sink")["result"], "ok")

    def test_the_shown_file_is_masked_and_expands_to_the_stored_connectors(self):
        self.daemon.start()
        secret = "a-secret-token"
        web = {"plugin": "http_sink", "url": f"http://{self.address}/", "headers": {"Authorization": secret}, "connector": {"enabled": False}}
        given = job(sink=DISCARD | {"verify": False}, sinks={"web": web}, topic={"partitions": 2})
        created = self.daemon.post("jobs", job=given)
        self.assertNotIn(secret, json.dumps(created) + self.daemon.log())
        self.daemon.write("any.toml", created["toml"].replace("***", secret))
        self.assertEqual(tomllib.loads(self.daemon.read("any.toml")), given)
        other = self.enterContext(Daemon(BUILD, {"any": self.daemon.read("any.toml")}))
        self.assertCountEqual([row["definition"] for row in json.loads(other.command("check", "--expand", "--json"))["expansion"]],
                              [self.daemon.get(f"definitions/{key}")["definition"] for key in created["connectors"]])
        eventually(lambda: self.daemon.delivered("demo_sink") == 3, "the records")
        self.assertRegex(self.daemon.log(), r"POST /api/v1/jobs by .*job=demo")

    def test_a_name_in_use_is_refused(self):
        self.daemon.deploy("filed_sink", connector("filed_sink", "null_sink", "read/t", top="enabled = false"))
        self.daemon.start()
        self.daemon.post("topics", name="written/t")
        self.daemon.post("jobs", job=job())
        for name in "demo", "filed", "read", "written":
            self.assert_refused("is in use", job(name), {"jobs": {}, "jobs/plan": {}})
        self.assertEqual(keys(self.daemon), ["demo_sink", "demo_source", "filed_sink"])


class InACluster(ClusterTest):
    def test_one_of_several_simultaneous_jobs_of_a_name_is_stored_whole(self):
        self.cluster.form()
        for node in self.nodes:
            eventually(lambda node=node: node.post("jobs/plan", job=job()), "the API")
        pinned = job(sink=DISCARD | {"node": "n2"})
        self.assertEqual([node.post("jobs/test", job=pinned, end="sink")["result"] for node in self.nodes], ["skipped", "ok", "skipped"])
        with ThreadPoolExecutor(3) as pool:
            attempts = [pool.submit(node.post, "jobs", job=job(sink=None, sinks={node.name: DISCARD})) for node in self.nodes]
        self.assertEqual([attempt.exception().status for attempt in attempts if attempt.exception()], [409, 409])
        (stored,) = [attempt.result()["connectors"] for attempt in attempts if not attempt.exception()]
        eventually(lambda: all(keys(node) == sorted(stored) for node in self.nodes), "only the winner's connectors")
        eventually(lambda: self.nodes[0].delivered(stored[1]) == 3, "the records")


if __name__ == "__main__":
    main()
