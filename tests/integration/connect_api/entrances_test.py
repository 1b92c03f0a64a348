# SPDX-License-Identifier: Apache-2.0
"""The import and the REST API make the same definition of a configuration, also with values from config providers."""
import json
import re
import tomllib
import unittest
from pathlib import Path

from tests.support.command_line import BUILD, main
from tests.support.connect_api import CONNECT_API, STRING_CONVERTER, call, file_sink, file_source, request
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

SECRET = "correct-horse-battery"
JDBC = {"connector.class": "io.confluent.connect.jdbc.JdbcSinkConnector", "topics": "t", "connection.user": "app", "connection.password": "pw"}
POSTGRES = {"connector.class": "PostgresConnector", "database.hostname": "127.0.0.1", "database.user": "app", "database.password": "pw",
            "database.dbname": "shop", "topic.prefix": "shop"}


class Entrances(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD, settings=f'{CONNECT_API}worker_properties = "worker"\n[definitions]\nallowed_paths = ["my files"]'))
        self.files = self.daemon.root / "my files"
        self.files.mkdir()
        self.daemon.write("worker", f"key.converter={STRING_CONVERTER}\nsasl.jaas.config={SECRET}\n")
        self.daemon.start()

    def provided(self, name, value):
        (self.files / name).write_text(f"value={value}\n")
        return f"${{file:{self.files / name}:value}}"

    def submit(self, name, config):
        """Returns the dry run's report, and the status and body of the POST. The connector is stopped, so it contacts no server."""
        body = {"name": name, "config": config, "initial_state": "STOPPED"}
        report = json.loads(self.daemon.run("import", "connect", "-", "--dry-run", "--json", stdin=json.dumps(body))[1])
        return report, *request(self.daemon.port("connect"), "POST /connectors", body)

    def test_both_make_the_same_definition(self):
        mqtt = {"connector.class": "io.confluent.connect.mqtt.MqttSourceConnector", "mqtt.topics": "a"}
        for name, config in {"mysql": JDBC | {"connection.url": "jdbc:mysql://127.0.0.1:1/shop"},
                             "ca": POSTGRES | {"database.sslrootcert": f"{self.files}/ca.pem"},
                             "url_ca": JDBC | {"connection.url": f"jdbc:postgresql://127.0.0.1:1/shop?sslrootcert={self.files}/ca.pem"},
                             "url": JDBC | {"connection.url": self.provided("url", f"jdbc:postgresql://127.0.0.1:1/shop?password={SECRET}")},
                             "part": JDBC | {"connection.url": f"jdbc:mysql://{self.provided('host', '127.0.0.1:1')}/shop"},
                             "mqtt": mqtt | {"mqtt.server.uri": self.provided("mqtt", "tcp://127.0.0.1:1")}}.items():
            with self.subTest(name):
                report, status, body = self.submit(name, config)
                self.assertEqual((report["ok"], status), (True, 201), (report, body))
                self.assertEqual(tomllib.loads(report["toml"]), self.daemon.get(f"definitions/{name}")["definition"])
                self.assertNotIn('"pw"', report["toml"])
        self.daemon.stop()
        self.assertFalse([file for file in self.daemon.data.rglob("*") if file.is_file() and SECRET.encode() in file.read_bytes()])
        self.assertNotIn(SECRET, self.daemon.log())

    def test_both_give_the_same_refusal(self):
        for config, problem in ((JDBC | {"connection.url": self.provided("url", "jdbc:oracle:thin:x")}, "database oracle"),
                                (JDBC | {"connection.url": f"${{file:{self.files}/absent:url}}"}, "cannot be resolved"),
                                (JDBC | {"connection.url": self.provided("marker", "\\uFDD00\\uFDD1")}, "U+FDD0"),
                                (POSTGRES | {"database.password": "x" * 40_000}, "32 KiB")):
            report, status, body = self.submit("a", config)
            self.assertEqual((report["ok"], status), (False, 400), problem)
            self.assertIn(problem, str(report["keys"]))
            self.assertIn(problem, body["message"])

    def test_a_provided_host_cannot_change_the_rest_of_a_url(self):
        config = {"connector.class": "ClickHouseSinkConnector", "topics": "t", "port": "1"}
        for name, host, expected in ("plain", "127.0.0.1", 201), ("path", "127.0.0.1:1/x/", 400):
            report, status, body = self.submit(name, config | {"hostname": self.provided(name, host)})
            self.assertEqual((report["ok"], status), (expected == 201, expected), body)
        self.assertIn("a host name is required", body["message"])

    def test_only_the_daemon_must_be_able_to_read_a_provided_host(self):
        report, status, body = self.submit("a", POSTGRES | {"database.hostname": f"${{file:{self.files}/absent:host}}"})
        self.assertEqual((report["ok"], status), (True, 400), (report, body))
        self.assertIn("cannot be resolved", body["message"])

    def test_the_dry_run_warns_of_what_only_a_file_may_do(self):
        self.daemon.write("outside", "url=jdbc:mysql://127.0.0.1:1/shop\n")
        for config in (POSTGRES | {"database.sslrootcert": f"{self.daemon.root}/ca.pem"}, POSTGRES | {"database.sslrootcert": f"{self.files}/a'/../../ca.pem"},
                       JDBC | {"connection.url": f"${{file:{self.daemon.root}/outside:url}}"},
                       JDBC | {"connection.url": self.provided("url", f"jdbc:postgresql://127.0.0.1:1/shop?sslrootcert={self.daemon.root}/ca.pem")}):
            report, status, body = self.submit("a", config)
            self.assertEqual((report["ok"], status), (True, 400), config)
            self.assertRegex(str(report["warnings"]), "the REST API would refuse this: .*allowed_paths")
            self.assertIn("allowed_paths", body["message"])

    def test_a_provided_value_is_read_at_each_load(self):
        for topic in "ab":
            (self.files / topic).write_text(topic + "\n")
            call(self.daemon, f"PUT /connectors/{topic}/config", file_source(self.files / topic, topic))
        topics = self.provided("topics", "a")
        call(self.daemon, "PUT /connectors/posted/config", file_sink(self.files / "posted", topics))
        self.daemon.command("import", "connect", "-", "--name", "imported", stdin=json.dumps(file_sink(self.files / "imported", topics)))
        for topic, text in ("a", "a\n"), ("b", "a\nb\n"):
            self.provided("topics", topic)
            self.daemon.command("reload")
            wait_for(lambda text=text: {(self.files / name).read_text() for name in ("posted", "imported")} == {text}, "the lines", tolerate=(OSError,))
        (self.files / "topics").unlink()
        self.assertIn("cannot be resolved", self.daemon.output("reload"))
        self.assertIn("cannot be resolved", call(self.daemon, "GET /connectors/posted/status")["connector"]["trace"])

    def test_a_definition_without_a_delete_mode_keeps_its_transforms_default(self):
        unwrap = {"transforms": "u", "transforms.u.type": "io.debezium.transforms.ExtractNewRecordState"}
        for name, url in ("plain", "jdbc:mysql://127.0.0.1:1/shop"), ("deferred", self.provided("url", "jdbc:mysql://127.0.0.1:1/shop")):
            with self.subTest(name):
                body = json.dumps({"name": name, "config": JDBC | unwrap | {"connection.url": url}})
                file = Path(self.daemon.run_json("import", "connect", "-", stdin=body)["file"])
                self.assertIn("up to date", self.daemon.command("import", "connect", "-", stdin=body))
                released, count = re.subn(r'"[\w.]*delete\.tombstone\.handling\.mode" = "drop"(, |\n)', "", file.read_text())
                self.assertEqual(count, 1, released)
                file.write_text(released)
                self.assertIn("up to date", self.daemon.command("import", "connect", "-", stdin=body))

    def test_a_source_has_no_offset_from_a_formerly_provided_topic(self):
        (self.files / "in").write_text("a\n")
        call(self.daemon, "PUT /connectors/in/config", file_source(self.files / "in", self.provided("topic", "old")))
        route = "GET /connectors/in/offsets"
        wait_for(lambda: call(self.daemon, route)["offsets"], "a position")
        call(self.daemon, "PUT /connectors/in/stop")
        wait_for(lambda: not self.daemon.status("in")["enabled"], "the stop")
        self.provided("topic", "new")
        self.assertEqual(call(self.daemon, route), {"offsets": []})
        (self.files / "topic").unlink()
        self.assertEqual(request(self.daemon.port("connect"), route)[0], 503)

    def test_a_url_password_with_a_space_is_masked(self):
        shown = self.submit("a", JDBC | {"connection.url": f"jdbc:postgresql://127.0.0.1:1/shop?password=two {SECRET}"})
        self.assertEqual(shown[1], 201)
        self.assertNotIn(SECRET, str([shown, call(self.daemon, "GET /connectors?expand=info"), self.daemon.get("definitions/a")]))


if __name__ == "__main__":
    main()
