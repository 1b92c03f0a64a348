# SPDX-License-Identifier: Apache-2.0
"""A real Connect worker, with Sluice as its broker, runs what Sluice cannot behind Sluice's REST address."""
import unittest

from tests.servers.connect.rig import DEBEZIUM_MONGODB, CONVERTERS, WorkerProcess, properties
from tests.support.access import ADMIN, VIEWER, WRITER, add_http, add_limited_keys, edit_config, make_keys
from tests.support.command_line import BUILD, main
from tests.support.connect_api import CONNECT_API, file_sink, file_source, request
from tests.support.daemon import Daemon
from tests.support.kafka_listener import LISTENER, bootstrap
from tests.support.ports import reserve_port
from tests.support.waiting import wait_for

SECRET = "correct-horse-battery"
ONLY_IN_JAVA = {"key.converter": "org.apache.kafka.connect.converters.LongConverter"}
JAVA_CLASS = "io.debezium.connector.mongodb.MongoDbSinkConnector"
ONE = "/connectors/In%20Java"


def start_worker(worker, daemon, settings):
    storage = {"offset.storage.partitions": 1, "status.storage.partitions": 1}
    for kind in "config", "offset", "status":
        storage |= {f"{kind}.storage.topic": f"connect-{kind}", f"{kind}.storage.replication.factor": 1}
    (worker.directory / "worker.properties").write_text(properties({
        "bootstrap.servers": bootstrap(daemon), "group.id": "connect", "listeners": f"http://127.0.0.1:{worker.port}",
        "plugin.discovery": "service_load", "session.timeout.ms": 60000, **storage, **settings}))
    worker.start()


class Forwarding(unittest.TestCase):
    def ask(self, route, body=None, key=ADMIN):
        def settled():
            response = request(self.daemon.port("connect"), route, body, {"Authorization": f"Bearer {key}"} if key else {})
            return None if response[0] >= 409 and any(word in str(response[1]).lower() for word in ("rebalance", "stale")) else response

        return wait_for(settled, "the end of the rebalance", interval=0.3)

    def await_task(self, state):
        wait_for(lambda: [task["state"] for task in self.ask(f"GET {ONE}/status")[1].get("tasks", [])] == [state], state, seconds=300, interval=0.3)

    def test_one_address_serves_both(self):
        anonymous = 'anonymous_role = "admin"\n'
        self.daemon = self.enterContext(Daemon(BUILD, settings=f'{LISTENER}{anonymous}{CONNECT_API}{anonymous}[definitions]\nallowed_paths = ["files"]'))
        for folder in "files", "worker":
            (self.daemon.root / folder).mkdir()
        self.worker = WorkerProcess(self.daemon.root / "worker", [DEBEZIUM_MONGODB])
        self.addCleanup(self.worker.stop)
        edit_config(self.daemon, CONNECT_API, f'{CONNECT_API}worker = "http://127.0.0.1:{self.worker.port}/"\n')
        add_http(self.daemon, make_keys(self.daemon))
        add_limited_keys(self.daemon)
        self.daemon.api_socket = self.daemon.data / "sluice.sock"
        self.daemon.start()
        self.assertEqual(self.ask("GET /")[0], 503)
        start_worker(self.worker, self.daemon, CONVERTERS)
        self.assertEqual(self.ask("GET /")[0], 200)

        self.source = file_source(self.daemon.root / "files/in.txt", "lines")
        self.sink = file_sink(self.daemon.root / "files/out.txt", "lines") | ONLY_IN_JAVA | {"my.password": SECRET, "keyfile": "private"}
        self.check_refusals()
        self.check_creation()
        self.check_plugins()
        self.check_secrets()
        self.check_control()

        self.worker.stop()
        self.assertEqual([self.ask(f"GET {path}")[0] for path in ("/connectors", ONE, "/connectors/in/status", "/health")], [503, 503, 200, 200])
        self.assertEqual([self.ask(f"PUT /connectors/{name}/config", self.source)[0] for name in ("in", "new")], [200, 503])
        self.assertNotIn(SECRET, self.daemon.log())

    def check_refusals(self):
        self.assertIn("admin key", self.ask(f"PUT {ONE}/config", self.sink, None)[1]["message"])
        self.assertEqual(self.ask(f"PUT {ONE}/config", self.sink, WRITER)[0], 403)
        for change in {"file": str(self.daemon.root / "outside")}, {"topic": "${env:TOPIC}"}, {"topic": "${env:TOPIC}", **ONLY_IN_JAVA}:
            status, body = self.ask(f"PUT {ONE}/config", self.source | change)
            self.assertEqual(status, 400)
            self.assertIn("definitions.allowed_", body["message"])
        self.assertRegex(self.ask(f"PUT {ONE}/config", {"connector.class": "com.example.Absent"})[1]["message"], "(?s)Failed to find.*Sluice cannot run")
        iceberg = {"connector.class": "IcebergSinkConnector", "topics": "t", "iceberg.tables": "db.t", "iceberg.catalog.type": "hive",
                   "iceberg.catalog.s3.access-key-id": "id", "iceberg.catalog.s3.secret-access-key": "key"}
        self.assertIn("the worker's response", self.ask(f"PUT {ONE}/config", iceberg)[1]["message"])
        self.assertEqual(self.worker.request("GET", "/connectors"), (200, []))

    def check_creation(self):
        self.daemon.write("files/in.txt", "a\n")
        for configs, status in ((self.source, self.sink), 201), ((self.sink, self.source), 409):
            for name, config in zip(("in", "In Java"), configs, strict=True):
                self.assertEqual(self.ask("POST /connectors", {"name": name, "config": config})[0], status)
            self.await_task("RUNNING")
        wait_for(lambda: self.daemon.read("files/out.txt").startswith("a\n"), "the line", seconds=300, tolerate=(OSError,))
        self.assertEqual(self.ask("PUT /connectors/in/config", self.source | ONLY_IN_JAVA)[0], 400)
        self.assertEqual(self.ask("GET /connectors"), (200, ["in", "In Java"]))
        rows = self.ask("GET /connectors?expand=status&expand=info", key=VIEWER)[1]
        self.assertEqual([(row["info"]["type"], row["status"]["runs_on"]) for row in rows.values()], [("source", "sluice"), ("sink", "worker")])
        self.assertEqual([self.ask(f"GET {path}/status")[1]["runs_on"] for path in ("/connectors/in", ONE)], ["sluice", "worker"])
        self.daemon.wait_for_log("created connector 'In Java' on the Connect worker: key.converter")

    def check_plugins(self):
        classes = [plugin["class"] for plugin in self.ask("GET /connector-plugins")[1]]
        self.assertEqual([classes.count(name) for name in (JAVA_CLASS, self.sink["connector.class"])], [1, 1])
        self.assertIn("mongodb.connection.string", str(self.ask(f"GET /connector-plugins/{JAVA_CLASS}/config")))
        for name in "new", "In Java":
            self.assertEqual(self.ask("PUT /connector-plugins/FileStreamSink/config/validate", self.sink | {"name": name})[1]["error_count"], 0)

    def check_secrets(self):
        for path in ONE, ONE + "/config", ONE + "/tasks", "/connectors?expand=info":
            self.assertNotIn(SECRET, str(self.ask(f"GET {path}")))
            self.assertNotRegex(str(self.ask(f"GET {path}", key=VIEWER)), f"{SECRET}|private")
        self.assertEqual(self.ask(f"PUT {ONE}/config", self.ask(f"GET {ONE}/config")[1])[0], 200)
        self.assertEqual(self.ask(f"PATCH {ONE}/config", {"my.password": "***", "keyfile": None})[0], 200)
        stored = wait_for(lambda: "keyfile" not in (found := self.worker.request("GET", ONE + "/config")[1]) and "name" in found and found, "the patch")
        self.assertEqual(stored["my.password"], SECRET)

    def check_control(self):
        self.assertEqual(self.ask(f"DELETE {ONE}", key=WRITER)[0], 403)
        self.assertEqual(self.ask(f"GET {ONE}/tasks/%2E%2E/status")[0], 400)
        self.assertEqual(self.ask(f"POST {ONE}/restart?includeTasks=true&onlyFailed=true")[0], 202)
        self.assertEqual(self.ask(f"PUT {ONE}/pause"), (202, None))
        self.await_task("PAUSED")
        self.assertEqual(self.ask(f"DELETE {ONE}"), (204, None))
        wait_for(lambda: self.ask(f"GET {ONE}")[0] == 404, "the deletion")

    def test_a_url_that_leads_back_to_sluice_is_reported(self):
        address = f"127.0.0.1:{reserve_port()}"
        self.daemon = self.enterContext(Daemon(BUILD, settings=f'[connect_api]\naddress = "{address}"\nworker = "http://{address}"')).start()
        self.assertIn("the URL leads to Sluice", self.ask("GET /connectors")[1]["message"])
        edit_config(self.daemon, "http://", "tcp://")
        self.assertIn("must be an http:// or https:// URL", self.daemon.output("check"))


if __name__ == "__main__":
    main()
