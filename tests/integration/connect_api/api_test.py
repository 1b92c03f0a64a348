# SPDX-License-Identifier: Apache-2.0
"""Kafka Connect's REST API on one node."""
import base64
import contextlib
import json
import shutil
import unittest
from concurrent.futures import ThreadPoolExecutor

from kafka import KafkaConsumer, OffsetAndMetadata, TopicPartition
from kafka.errors import GroupAuthorizationFailedError

from tests.integration.connect_api.groups import await_groups
from tests.support.access import ADMIN, OWNER_OF_S, VIEWER, WRITER, WRONG, add_http, add_limited_keys, edit_config, make_keys, plain
from tests.support.command_line import BUILD, main
from tests.support.connect_api import CONNECT_API, STRING_CONVERTER, await_state, call, file_sink, file_source, request, sink_offsets
from tests.support.daemon import Daemon
from tests.support.kafka_listener import LISTENER, bootstrap
from tests.support.waiting import wait_for

SECRET = "correct-horse-battery"
# It stays stopped in these tests.
MYSQL = {"connector.class": "io.debezium.connector.mysql.MySqlConnector", "database.hostname": "127.0.0.1", "database.port": 3306,
         "database.user": "debezium", "database.password": SECRET, "database.server.id": 184054, "topic.prefix": "shop",
         "table.include.list": "shop.orders"}


class ConnectTest(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD, settings=f'{LISTENER}{CONNECT_API}[definitions]\nallowed_paths = ["files"]'))
        self.files = self.daemon.root / "files"
        self.files.mkdir()
        self.sink = file_sink(self.files / "out.txt", "lines")

    def call(self, route, body=None):
        return call(self.daemon, route, body)

    def request(self, route, body=None, **headers):
        return request(self.daemon.port("connect"), route, body, headers)

    def refused(self, status, text, route, body=None, **headers):
        found, error = self.request(route, body, **headers)
        self.assertEqual((found, error["error_code"]), (status, status), error)
        self.assertIn(text, error["message"])

    def create(self, name, config, state="RUNNING"):
        created = self.call("POST /connectors", {"name": name, "config": config, "initial_state": state})
        await_state(self.daemon, name, state)
        return created

    def append(self, text):
        with (self.files / "in.txt").open("a") as file:
            file.write(text)

    def await_output(self, text, name="out.txt"):
        wait_for(lambda: (self.files / name).exists() and len((self.files / name).read_text()) >= len(text), "the output")
        self.assertEqual((self.files / name).read_text(), text)

    def start_source(self, text="a\nb\n"):
        self.daemon.start()
        self.append(text)
        self.create("in", file_source(self.files / "in.txt", "lines"))
        wait_for(lambda: self.call("GET /connectors/in/topics") == {"in": {"topics": ["lines"]}}, "the source's topic")

    def await_offset(self, name, offset):
        wait_for(lambda: self.call(f"GET /connectors/{name}/offsets") == sink_offsets("lines", offset), f"the offset {offset}")


class Lifecycle(ConnectTest):
    def test_states_survive_a_crash_and_offsets_survive_deletion(self):
        self.start_source()
        created = self.create("Out-1", {**self.sink, "tasks.max": 1})
        self.assertEqual(created, {"name": "Out-1", "config": {**self.sink, "tasks.max": "1", "name": "Out-1"}, "tasks": [], "type": "sink"})
        self.await_offset("Out-1", 2)
        self.call("PUT /connectors/Out-1/pause")
        self.call("PUT /connectors/in/stop")
        self.daemon.kill()
        self.daemon.start()
        self.assertEqual(await_state(self.daemon, "in", "STOPPED")["tasks"], [])
        await_state(self.daemon, "Out-1", "PAUSED")
        self.call("PATCH /connectors/in/config", {"batch.size": 5})
        await_state(self.daemon, "in", "STOPPED")
        self.call("DELETE /connectors/Out-1")
        self.assertEqual(self.call("GET /connectors"), ["in"])
        self.append("c\n")
        self.call("PUT /connectors/in/resume")
        self.create("Out-1", file_sink(self.files / "second.txt", "lines"))
        self.await_output("c\n", "second.txt")
        self.await_output("a\nb\n")

    def test_offsets_change_only_while_stopped(self):
        self.start_source("a\nb\nc\n")
        self.create("out", self.sink, "PAUSED")
        self.refused(400, "STOPPED state", "PATCH /connectors/out/offsets", sink_offsets("lines", 2))
        self.call("PUT /connectors/out/stop")
        self.refused(400, "has offsets 0 to 3, not 9", "PATCH /connectors/out/offsets", sink_offsets("lines", 9))
        self.refused(400, "topic absent does not exist", "PATCH /connectors/out/offsets", sink_offsets("absent", 0))
        self.call("PATCH /connectors/out/offsets", sink_offsets("lines", 2))
        self.call("PUT /connectors/out/resume")
        self.await_output("c\n")
        self.call("PUT /connectors/in/stop")
        self.refused(400, "only the offset of a Debezium MySQL", "PATCH /connectors/in/offsets", {"offsets": [{"partition": {}, "offset": {}}]})
        self.call("DELETE /connectors/in/offsets")
        self.assertEqual(self.call("GET /connectors/in/offsets"), {"offsets": []})
        self.call("PUT /connectors/in/resume")
        self.await_output("c\na\nb\nc\n")

    def test_a_file_source_gives_its_position_in_the_current_file(self):
        def await_position(position):
            expected = {"offsets": [{"partition": {"filename": str(file)}, "offset": {"position": position}}]}
            wait_for(lambda: self.call("GET /connectors/in/offsets") == expected, f"position {position}")

        self.daemon.start()
        file = self.files / "app.log"
        file.write_text("line\n" * 100 + "unfinished")
        self.create("in", file_source(file, "lines"))
        await_position(500)
        file.rename(self.files / "app.log.1")
        file.write_text("after a rename\n")
        await_position(15)
        file.write_text("truncated\n")
        await_position(10)

    def test_a_mysql_source_takes_the_offset_of_debezium(self):
        def settings():
            return self.daemon.get("definitions/shop")["definition"]["plugin_config"]

        def offsets(server="shop", **more):
            return {"offsets": [{"partition": {"server": server}, "offset": {"file": "binlog.000003", "pos": 157, "row": 1, **more}}]}

        self.daemon.start()
        self.create("shop", MYSQL, "STOPPED")
        original = settings()
        self.refused(400, "unfinished snapshot", "PATCH /connectors/shop/offsets", offsets(snapshot="INITIAL", snapshot_completed=False))
        self.refused(400, '{"server": "shop"}', "PATCH /connectors/shop/offsets", offsets("other"))
        self.assertIn("the last transaction can repeat", self.call("PATCH /connectors/shop/offsets", offsets())["message"])
        for change in {"snapshot.mode": "always"}, {"topic.prefix": "other"}:
            self.call("PUT /connectors/shop/config", {**MYSQL, **change})
            self.assertEqual(settings().keys() & {"start_position", "snapshot"}, set())
        self.call("PUT /connectors/shop/config", MYSQL)
        self.assertEqual(self.call("GET /connectors/shop/offsets"), offsets())
        self.assertEqual(settings(), {**original, "start_position": "binlog.000003:157", "snapshot": False})
        self.call("DELETE /connectors/shop/offsets")
        self.assertEqual(settings(), original)

    def test_a_failure_shows_its_cause_until_a_restart_cures_it(self):
        self.start_source()
        self.create("out", self.sink, "STOPPED")
        (self.files / "out.txt").mkdir()
        self.call("PUT /connectors/out/resume")
        status = await_state(self.daemon, "out", "FAILED")
        self.assertEqual(status["tasks"][0]["state"], "FAILED")
        self.assertIn("out.txt", status["tasks"][0]["trace"])
        (self.files / "out.txt").rmdir()
        self.assertEqual(self.call("POST /connectors/in/restart?includeTasks=true&onlyFailed=true")["connector"]["state"], "RUNNING")
        self.call("POST /connectors/out/restart?includeTasks=true&onlyFailed=true")
        self.await_output("a\nb\n")
        await_state(self.daemon, "out")

    def test_the_translation_outlives_the_defaults_of_the_worker(self):
        self.daemon.write("worker.properties", f"key.converter={STRING_CONVERTER}\nvalue.converter={STRING_CONVERTER}\n")
        edit_config(self.daemon, CONNECT_API, CONNECT_API + 'worker = "worker.properties"\n')
        self.daemon.start()
        self.append("a\n")
        self.create("in", {key: value for key, value in file_source(self.files / "in.txt", "lines").items() if "converter" not in key})
        self.daemon.stop()
        self.daemon.write("worker.properties", "")
        self.daemon.start()
        self.append("b\n")
        self.create("out", self.sink)
        self.await_output("a\nb\n")

    def test_a_native_edit_takes_the_connector_over_and_a_rollback_returns_it(self):
        self.daemon.start()
        self.create("out", self.sink)
        definition = {**self.daemon.get("definitions/out")["definition"], "enabled": False}
        applied = json.loads(self.daemon.request("PUT", "definitions/out", json.dumps({"definition": definition})))
        self.assertIn("Kafka Connect's API", str(applied["warnings"]))
        self.assertEqual(self.call("GET /connectors"), [])
        self.refused(409, "already exists", "PUT /connectors/out/config", self.sink)
        self.daemon.post("definitions/out/rollback")
        self.assertEqual(self.call("GET /connectors/out/config"), {**self.sink, "name": "out"})

    def test_reconciling_the_same_configuration_restarts_nothing(self):
        self.daemon.start()
        config = {**self.sink, "tasks.max": 10, "transforms": None}
        self.create("out", config)
        since = self.daemon.status("out")["since"]
        self.assertEqual(self.call("PUT /connector-plugins/FileStreamSink/config/validate", {**config, "name": "out"})["error_count"], 0)
        self.call("PUT /connectors/out/config", config)
        self.call("PUT /connectors/out/resume")
        self.call("PUT /connectors/out/topics/reset")
        self.assertEqual(self.daemon.status("out")["since"], since)

    def test_concurrent_creations_with_awkward_names(self):
        self.daemon.start()
        names = {"a/b": "a%2Fb", "a b": "a%20b", "a+b": "a+b", "a->b": "a-%3Eb", "A-B": "A-B", "a-b": "a-b", "a_b": "a_b", "100%": "100%25", "größe": "gr%C3%B6%C3%9Fe"}
        with ThreadPoolExecutor(len(names)) as pool:
            list(pool.map(lambda name: self.call("POST /connectors", {"name": name, "config": self.sink, "initial_state": "STOPPED"}), names))
        self.assertCountEqual(self.call("GET /connectors?expand=info&expand=status"), names)
        for name, encoded in names.items():
            self.assertEqual(self.call(f"GET /connectors/{encoded}")["name"], name)

    def test_a_name_that_no_route_would_find_is_refused(self):
        self.daemon.start()
        for name in "x%20", "%20x", "%24%7Benv%3AA%7D":
            self.refused(400, "name: ", f"PUT /connectors/{name}/config", self.sink)
        self.assertEqual(self.call("GET /connectors"), [])

    def test_an_unquoted_number_keeps_its_spelling(self):
        self.daemon.start()
        body = json.dumps({**self.sink, "topics": "NUMBER"}).replace('"NUMBER"', "1.0").encode()
        self.assertEqual(self.call("PUT /connectors/out/config", body)["config"]["topics"], "1.0")

    def test_the_partitioner_is_reported_only_where_it_moves_keys(self):
        self.daemon.start()
        keyed = {"transforms": "wrap,key", "transforms.wrap.type": "org.apache.kafka.connect.transforms.HoistField$Value", "transforms.wrap.field": "f",
                 "transforms.key.type": "org.apache.kafka.connect.transforms.ValueToKey", "transforms.key.fields": "f"}
        self.append("a\n")
        for name, partitions, more in ("keyless", 2, {}), ("single", 1, keyed), ("moved", 2, keyed):
            self.daemon.cli("topic", "create", f"old/{name}", "--partitions", str(partitions))
            self.create(name, {**file_source(self.files / "in.txt", f"old.{name}"), **more})
        wait_for(lambda: "old/moved exists and keeps partitioner" in self.daemon.log(), "the warning")
        self.assertNotRegex(self.daemon.log(), "old/(keyless|single) exists")

    def test_a_login_in_an_address_is_never_shown(self):
        self.daemon.start()
        login = f"u:{SECRET}@127.0.0.1:1"
        mqtt = {**self.sink, "connector.class": "io.confluent.connect.mqtt.MqttSinkConnector"}
        s3 = {**self.sink, "connector.class": "io.confluent.connect.s3.S3SinkConnector"}
        for config, key, value in (mqtt, "mqtt.server.uri", f"tcp://{login}"), (s3, "store.url", login), (MYSQL, "database.hostname", login):
            _, error = self.request("POST /connectors", {"name": "a", "config": {**config, key: value}, "initial_state": "STOPPED"})
            self.assertIn(f"{key}: the value cannot contain a login", error["message"])
            self.assertNotIn(SECRET, error["message"])


class Groups(ConnectTest):
    def test_a_regex_sink_inherits_only_the_offsets_of_its_topics(self):
        self.start_source()
        self.daemon.post("groups/connect-out/reset", topic="kafka/lines", offset=1)
        (self.files / "regex").write_text("l.*")
        for regex, expected in ("other.*", {"offsets": []}), (f"${{dir:{self.files}:regex}}", sink_offsets("lines", 1)):
            self.create("out", {**self.sink, "topics": "", "topics.regex": regex}, "STOPPED")
            self.assertEqual(self.call("GET /connectors/out/offsets"), expected)
            self.call("DELETE /connectors/out")

    def test_a_sink_continues_the_group_of_connect_and_shows_its_offsets_there(self):
        self.start_source("a\nb\nc\n")
        self.daemon.post("groups/connect-Out/reset", topic="kafka/lines", offset=1)
        self.create("Out", self.sink)
        self.await_output("b\nc\n")
        self.await_offset("Out", 3)
        await_groups(bootstrap(self.daemon), {"connect-Out": {("lines", 0): 3}})
        with contextlib.closing(KafkaConsumer(bootstrap_servers=bootstrap(self.daemon), group_id="connect-Out", enable_auto_commit=False)) as consumer:
            with self.assertRaises(GroupAuthorizationFailedError):
                consumer.commit({TopicPartition("lines", 0): OffsetAndMetadata(0, "")})
            consumer.subscribe(["lines"])
            with self.assertRaises(GroupAuthorizationFailedError):
                consumer.poll(60_000)
        self.call("PUT /connectors/Out/stop")
        self.call("DELETE /connectors/Out/offsets")
        self.call("DELETE /connectors/Out")
        self.create("Out", file_sink(self.files / "second.txt", "lines"))
        self.await_output("a\nb\nc\n", "second.txt")


class Secrets(ConnectTest):
    def test_secrets_are_masked_kept_encrypted_and_backed_up(self):
        def stored_texts():
            return b"".join(file.read_bytes() for file in self.daemon.data.rglob("*") if file.is_file())

        self.daemon.write("stored.key", base64.b64encode(bytes(range(32))).decode())
        (self.daemon.root / "stored.key").chmod(0o600)
        edit_config(self.daemon, CONNECT_API, CONNECT_API + '[secrets]\nkey_file = "stored.key"\n')
        self.daemon.start()
        shown = self.create("shop", MYSQL, "STOPPED")["config"]
        self.assertEqual((shown["database.password"], shown["database.port"]), ("***", "3306"))
        self.call("PUT /connectors/shop/config", shown)
        self.assertEqual(len(self.daemon.get("definitions/shop/versions")["versions"]), 1)
        self.refused(400, "`database.password` is masked", "PUT /connectors/other/config", {**shown, "name": "other"})
        seen = [self.call("GET /connectors?expand=info"), self.call("GET /connectors/shop/tasks"), self.daemon.get("definitions/shop"),
                self.call("PUT /connector-plugins/MySqlConnector/config/validate", {**MYSQL, "name": "shop"}), self.daemon.log()]
        self.assertNotIn(SECRET, json.dumps(seen))
        self.assertNotIn(SECRET.encode(), stored_texts())
        self.assertNotIn(b"# note", stored_texts())
        self.daemon.cli("backup", self.daemon.root / "backup")
        self.daemon.stop()
        shutil.rmtree(self.daemon.data)
        self.daemon.cli("restore", self.daemon.root / "backup")
        self.daemon.start()
        self.assertEqual(self.call("GET /connectors/shop/config"), shown)


class Access(ConnectTest):
    def test_is_off_by_default_and_needs_tls_and_keys_beyond_loopback(self):
        daemon = self.enterContext(Daemon(BUILD)).start()
        self.assertEqual(daemon.port("connect"), 0)
        daemon.write("sluice.toml", daemon.read("sluice.toml") + CONNECT_API.replace("127.0.0.1", "0.0.0.0"))
        self.assertIn("add [http.tls] and [[http.api_keys]]", daemon.output("check"))

    def test_web_pages_are_refused(self):
        self.daemon.start()
        self.refused(403, "web pages", "POST /connectors/a/restart", Origin="http://localhost")
        self.refused(403, "web pages", "GET /connectors", **{"Sec-Fetch-Site": "cross-site"})
        self.refused(421, "allowed_hosts", "GET /connectors", Host="rebound.test")
        self.refused(415, "application/json", "POST /connectors", {"name": "a", "config": self.sink}, **{"Content-Type": "text/plain"})

    def test_roles_logins_and_audit(self):
        def status(route, key, body=None):
            return self.request(route, body, **({"Authorization": f"Bearer {key}"} if key else {}))[0]

        add_http(self.daemon, make_keys(self.daemon))
        add_limited_keys(self.daemon)
        self.daemon.api_socket = self.daemon.data / "sluice.sock"
        self.daemon.start()
        keys = None, WRONG, OWNER_OF_S, VIEWER, WRITER, ADMIN
        body = {"name": "shop", "config": MYSQL, "initial_state": "STOPPED"}
        self.assertEqual([status("POST /connectors", key, body) for key in keys], [401, 401, 403, 403, 403, 201])
        self.assertEqual([status("GET /connectors/shop/config", key) for key in keys], [401, 401, 403, 200, 200, 200])
        for route in "PUT /connectors/shop/stop", "DELETE /connectors/shop/offsets", "PUT /connector-plugins/MySql/config/validate":
            self.assertEqual(status(route, WRITER), 403)
        self.assertEqual(status("PATCH /connectors/shop/config", ADMIN, {"database.password": 7345019826}), 200)
        self.assertEqual(status("GET /health", None), 200)
        basic = "Basic " + base64.b64encode(f"viewer:{VIEWER}".encode()).decode()
        self.assertEqual(self.request("GET /connectors", Authorization=basic), (200, ["shop"]))
        self.daemon.stop()
        self.assertRegex(self.daemon.log(), r"admin: POST /connectors by \S+ with key 'ops': 201.*name=shop")
        self.assertNotIn("7345019826", self.daemon.log())

    def test_a_refusal_says_what_to_allow(self):
        self.daemon.start()
        other = self.daemon.root / "other"
        self.refused(400, f'add "{other}" to `definitions.allowed_paths`', "PUT /connectors/out/config", file_sink(other / "out.txt", "lines"))
        self.refused(400, 'add "SHOP_PASSWORD" to `definitions.allowed_env`', "POST /connectors",
                     {"name": "shop", "config": {**MYSQL, "database.password": "${env:SHOP_PASSWORD}"}, "initial_state": "STOPPED"})
        self.refused(400, "`${env:SHOP_PASSWORD}` cannot be used", "POST /connectors",
                     {"name": "shop", "config": {**MYSQL, "database.password": "${env:SHOP_PASSWORD}"}, "initial_state": "STOPPED"})
        result = self.call("PUT /connector-plugins/FileStreamSink/config/validate", {**file_sink(other / "out.txt", "lines"), "name": "out"})
        self.assertEqual([item["value"]["name"] for item in result["configs"] if item["value"]["errors"]], ["file"])
        other.mkdir()
        edit_config(self.daemon, '["files"]', f'["{other}"]')
        self.daemon.cli("reload")
        self.create("out", file_sink(other / "out.txt", "lines"))

    def test_malformed_and_oversized_bodies(self):
        self.daemon.start()
        for body, text in ((b"{", "not JSON"), (b"[" * 100_000, "not JSON"), (b'{"name": "\xff"}', "not JSON"), ([], "JSON object"), ({"name": "a"}, "config"),
                           ({"config": self.sink}, "name"), ({"name": "a", "config": {**self.sink, "topics": ["a"]}}, "topics"),
                           ({"name": "a", "config": self.sink, "initial_state": 1}, "initial_state"),
                           ({"name": "a", "config": {"connector.class": "com.example.Other"}}, "connector.class"),
                           ({"name": "a", "config": {str(key): "" for key in range(1001)}}, "more than 1000 keys")):
            self.refused(400, text, "POST /connectors", body)
        self.refused(413, "64 KiB", "PUT /connectors/a/config", {**self.sink, "unknown": "x" * 70_000})
        self.refused(413, "at most", "PUT /connectors/a/config", b" " * 300_000)
        self.refused(404, "not found", "GET /connectors/%ff%00")
        self.assertEqual(self.call("GET /connectors"), [])
        with plain(self.daemon, "connect") as connection:
            text = json.dumps(self.sink).encode()
            connection.request("PUT", "/connectors/a%20b/config/", iter([text[:9], text[9:]]), {"Content-Type": "application/json; charset=UTF-8"})
            response = connection.getresponse()
            self.assertEqual((response.status, response.headers["Location"]), (201, "/connectors/a%20b"))


if __name__ == "__main__":
    main()
