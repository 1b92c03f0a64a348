# SPDX-License-Identifier: Apache-2.0
"""The Kafka back end against a real broker. Usage: backend_test.py BUILD_DIR [unittest arguments]"""
import json
import os
import re
import signal
import subprocess
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.integration.actions.ledger import ledger
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector, connector_file
from tests.support.daemon import UNAVAILABLE
from tests.support.imported_holes import import_holes
from tests.support.item_api import ItemApi, item_job, item_names, item_source
from tests.support.kafka_broker import PASSWORD, USER, Broker
from tests.support.kafka_listener import LISTENER
from tests.support.kafka_worker import Worker
from tests.support.plugin_releases import BROKEN, NEW, OLD, add_plugin_directory, install_python, lists_connector
from tests.support.postgres_mirror import TABLES, create_pgbench, load, mirror_files, mirror_job, wait_until_equal
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for

BROKER_SETTINGS = """log.cleaner.backoff.ms=500
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
allow.everyone.if.no.acl.found=true
super.users=User:ANONYMOUS
"""
GROUP_TOOL = "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand"
LINES = 'topic = "lines"'
ONLY_JSON = 'transforms = [{ type = "mask", fields = ["secret"] }]'


def wait(condition, what):
    wait_for(condition, what, interval=0.25)


def counted(worker, key, outcome="delivered"):
    return sum(partition["accounting"][outcome] for partition in worker.api(f"connectors/{key}").get("partitions", []))


class Backend(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        root = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="sluice-kafka-")))
        cls.broker = Broker(root, settings=BROKER_SETTINGS)
        cls.addClassCleanup(cls.broker.kill)

    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="sluice-backend-")))
        self.name = self.id().rsplit(".test_", 1)[1][:30]
        self.topic = f"{self.name}.db.lines"
        self.written = []
        self.files = {"tail": connector_file("tail", "file_source", LINES, paths=[str(self.root / "in")]),
                      "copy": connector_file("copy", "file_sink", LINES, path=str(self.root / "out"), format="raw")}

    def daemon(self, files):
        worker = self.enterContext(Worker(BUILD, files))
        self.addCleanup(lambda: worker.process and print(worker.latest_log()[-6000:]))  # shown only after a failure
        return worker

    def worker(self, files, node="a", listener="PLAINTEXT", settings=""):
        worker = self.daemon(files)
        worker.use_kafka(self.broker.address(listener), self.name, node, f'session_timeout = "4s"\n{settings}')
        worker.spawn()
        return worker

    def write(self, count, padding=0):
        lines = [f'{{"n":{len(self.written) + n},"text":"{"x" * padding}"}}' for n in range(count)]
        self.written += lines
        with (self.root / "in").open("a") as file:
            file.writelines(line + "\n" for line in lines)

    def assert_copied(self):
        out = self.root / "out"
        wait(lambda: out.exists() and out.read_text().count("\n") >= len(self.written), "the copy")
        self.assertEqual(out.read_text().splitlines(), self.written)

    def test_actions_and_tables_of_all_workers(self):
        topics = 'topic = "changes"\npartitions = 2'
        a, b = (self.worker({"cdc": ledger("cdc", "source", 'node = "b"', topics, rows=10),
                             "mirror": ledger("mirror", "sink", topics=topics, held=f"public.{node}")}, node) for node in "ab")
        wait(lambda: counted(a, "mirror") == 10, "the records")
        for worker in (a, b):
            wait(lambda worker=worker: len(worker.api("connectors/mirror").get("tables", [])) == 2, "the tables of both instances")
            self.assertIn("requested", worker.cli("connector", "snapshot", "cdc", "public.users"))
            for name in ("echo", "query"):
                self.assertEqual(worker.post(f"connectors/mirror/actions/{name}"), {"key": "mirror", "state": "", "arguments": {}})
        self.assertEqual(a.post("connectors/cdc/actions/position")["snapshots"], 2)

    def test_origin_of_a_position(self):
        apis, out = [self.enterContext(ItemApi(name, count)) for count, name in enumerate("abc", 1)], self.root / "out"
        worker = self.worker({"items": item_job(item_source(apis[0].url), out)})
        wait(lambda: item_names(out) == "a1", "the first item")
        for api, command, names in (apis[1], "reset", "a1 b1 b2"), (apis[2], "keep", "a1 b1 b2 c3"):
            worker.deploy("items", item_job(item_source(api.url), out))
            worker.cli("reload")
            wait(lambda: worker.api("connectors/items_source").get("state") == "error", "the refusal")
            worker.cli("state", command, "items")
            wait(lambda names=names: item_names(out) == names, names)

    def test_local_directory_has_one_worker(self):
        topics = 'topic = "t"\npartitions = 2'
        files = {key: connector_file(key, "s3_sink", topics, f"edition = {edition}", directory=f"../{key}") for key, edition in (("old", 2), ("new", 3))}
        workers = [self.worker(files, node) for node in "ab"]

        def directories(key):
            return sum((worker.root / key).exists() for worker in workers)

        wait(lambda: directories("old") == 2 and len(workers[0].api("connectors/new").get("partitions", [])) == 2, "both sinks")
        self.assertEqual(directories("new"), 1)
        self.assertIn("is a local path", workers[0].log())

    def test_lasting_conditions_of_all_workers(self):
        topics = 'topic = "changes"\npartitions = 2'
        files = {"cdc": ledger("cdc", "source", topics=topics), "mirror": ledger("mirror", "sink", topics=topics)}
        a, b = (self.worker(files, node) for node in "ab")

        def shown(worker, key):
            status = worker.api(f"connectors/{key}")
            return status.get("state") == "running" and (status["health"], {found["subject"] for found in status["conditions"]})

        for key in files:
            wait_for(lambda key=key: a.post(f"connectors/{key}/actions/echo", code="ledger.gap", subject=key, **{"raise": "rows are missing"}),
                     "the action", tolerate=UNAVAILABLE)
        a.kill()
        b.kill()
        c, d = (self.worker(files, node) for node in "cd")
        for key in files:
            wait(lambda key=key: shown(c, key) == shown(d, key) == ("warning", {key}), "the condition on new workers")
            wait(lambda key=key: d.run("connector", "acknowledge", key)[0] == 0, "the acknowledgement")
            wait(lambda key=key: shown(c, key) == shown(d, key) == ("healthy", set()), "the condition to end on every worker")

    def test_plugin_versions_of_all_workers(self):
        (self.root / "whole").touch()
        files = {"numbers": lists_connector("numbers", "source", self.root), "drop": lists_connector("drop", "sink", self.root)}
        a, b = self.daemon(files), self.daemon(files)

        def await_conditions(key, *codes):
            def shown():
                status = b.api(f"connectors/{key}")
                return status.get("state") == "running" and {found["code"] for found in status["conditions"]}
            wait(lambda: shown() == {f"pipeline.{code}" for code in codes}, f"{codes} of {key}")

        for worker, node, version in (a, "a", NEW), (b, "b", OLD):
            add_plugin_directory(worker)
            install_python(worker, version)
            worker.use_kafka(self.broker.address("PLAINTEXT"), self.name, node)
            worker.spawn()
            wait(lambda worker=worker: worker.api("connectors/numbers").get("state") == "running", "the source")
        for key in files:
            await_conditions(key, "plugin_versions_differ")
        self.assertIn(f"{NEW} on a; {OLD} on b", b.cli("cluster", "status", code=1))
        self.assertIn("older than the running", b.cli("connector", "move", "numbers", "b", code=1))

        install_python(b, BROKEN)
        code, _, err = a.run("connector", "restart", "drop")
        self.assertNotEqual(code, 0)
        self.assertIn("worker 'b'", err)
        self.assertNotEqual(a.run("reload")[0], 0)
        wait(lambda: [row["standby"] for row in a.get("cluster")["connectors"] if row["key"] == "numbers"] == [[]], "no standby")
        install_python(b, OLD)
        a.cli("reload")

        self.assertEqual(a.stop(), 0)
        await_conditions("numbers", "older_plugin")
        install_python(a, OLD)
        a.start()
        for key in files:
            await_conditions(key)
        wait(lambda: b.api("cluster").get("healthy"), "healthy workers")

    def await_error(self, worker, code, text):
        wait(lambda: code in worker.output("why", "tail", "--json"), code)
        self.assertIn(text, worker.output("why", "tail"))

    def test_store_contract(self):
        def run(shard):
            env = {**os.environ, "KAFKA_BROKERS": self.broker.address(), "GTEST_TOTAL_SHARDS": "4", "GTEST_SHARD_INDEX": str(shard)}
            return subprocess.run([BUILD / "bin/kafka_store_test"], env=env, text=True, capture_output=True, timeout=600, check=False)
        with ThreadPoolExecutor(4) as pool:
            failed = [result.stdout + result.stderr for result in pool.map(run, range(4)) if result.returncode]
        self.assertEqual(len(failed), 0, "\n".join(failed))

    def test_added_partitions_and_changed_options(self):
        worker = self.worker({"gen": connector_file("gen", "random_source", LINES, rate=50),
                              "out": connector_file("out", "null_sink", LINES, 'start_from = "latest"')})
        wait(lambda: counted(worker, "out") > 0, "the first records")
        worker.cli("topic", "add-partitions", "db/lines", "--total", "3", "--yes")
        worker.cli("produce", "db/lines", "--lines", "--partition", "2", stdin="needle\n")

        def read_from_start():
            rows = worker.api("connectors/out").get("partitions", [])
            return [row["start_offset"] for row in rows if row["partition"] > 0 and row["accounting"]["delivered"] > 1] == [0, 0]
        wait(read_from_start, "the source's records in the new partitions")
        self.assertEqual(len(worker.get("topics/db/lines/search?partition=2&text=needle")["records"]), 1)
        before = worker.get("topics/db/lines")["options"]
        changes = {"partitioner": "murmur2", "timestamp_type": "log_append_time", "tombstone_age_ms": 5000, "batch_bytes_max": 1 << 21}
        worker.post("topics/db/lines/options", **changes)
        other = self.worker({}, "b")
        wait(lambda: other.api("topics/db/lines").get("options") == before | changes, "the options on another worker")

    def test_a_grown_topic_that_kafka_compacts_is_reported(self):
        files = {"out": connector_file("out", "null_sink", LINES)}
        worker = self.worker(files)
        wait(lambda: worker.api("connectors/out").get("partitions"), "the sink")
        self.broker.tool("org.apache.kafka.tools.TopicCommand", "--alter", "--topic", self.topic, "--partitions", "2")

        def codes():
            return [condition["code"] for condition in worker.api("connectors/out").get("conditions", [])]
        self.assertEqual(codes(), [])
        self.broker.tool("kafka.admin.ConfigCommand", "--alter", "--topic", self.topic, "--add-config", "cleanup.policy=compact")
        worker.kill()  # it caches the topic's settings for a minute
        worker = self.worker(files)
        wait(lambda: codes() == ["pipeline.moved_keys"], "the warning")
        self.assertIn("keeps its old value", worker.output("topic", "describe", "db/lines"))
        worker.cli("topic", "configure", "db/lines", "--cleanup", "delete", "--yes")
        wait(lambda: not codes(), "the end of the warning")

    def test_a_topic_of_version_0_1_that_grows_is_reported(self):
        worker = self.worker({})
        wait(lambda: "topics" in worker.api("topics"), "the internal topics")
        worker.kill()
        self.broker.tool("org.apache.kafka.tools.TopicCommand", "--create", "--topic", self.topic, "--partitions", "1")
        self.broker.kcat("-P", "-t", f"_{self.name}.meta", "-K=", stdin=f"topic/{self.topic}/0=v1 0\n".encode())
        self.test_a_grown_topic_that_kafka_compacts_is_reported()

    def test_kafka_tools_see_records_and_lag(self):
        self.write(3000)
        worker = self.worker(self.files)
        self.assert_copied()
        self.assertEqual(self.broker.kcat("-Ce", "-t", self.topic).decode().splitlines(), self.written)
        wait(lambda: all(row["lag_records"] == 0 for row in worker.api("connectors")["connectors"]), "no lag")
        worker.output("connector", "pause", "copy")
        wait(lambda: worker.api("connectors/copy")["state"] == "paused", "the pause")
        self.broker.kcat("-P", "-t", self.topic, stdin=b"from\nanother\nclient\n")
        self.written += ["from", "another", "client"]
        table = self.broker.tool(GROUP_TOOL, "--describe", "--group", f"{self.name}.copy")
        row = dict(zip(*(line.split() for line in table.strip().splitlines()), strict=True))
        self.assertEqual((row["TOPIC"], row["LAG"], row["CLIENT-ID"]), (self.topic, "3", f"{self.name}-a"))
        self.assertEqual(worker.api("connectors/copy")["partitions"][0]["lag_records"], 3)
        worker.output("connector", "resume", "copy")
        (self.root / "more").write_text('{"payload": "produced"}\n')
        worker.output("produce", "db/lines", str(self.root / "more"))
        self.written.append("produced")
        self.assert_copied()
        self.assertEqual([json.loads(line)["payload"] for line in worker.output("consume", "db/lines").splitlines()], self.written)
        for key in self.files:
            self.assertTrue(worker.api(f"connectors/{key}/audit")["consistent"])

        # A node-local connector does not move, and a second process with a worker's name replaces it.
        other = self.worker(self.files, "b")
        self.assertEqual(worker.stop(), 0)
        wait(lambda: "pinned to worker 'a'" in other.output("why", "tail"), "the pin")
        self.worker({}, "b")
        self.assertEqual(other.process.wait(timeout=60), 1)
        self.assertIn("backend.node", other.latest_log())

    def test_any_worker_controls_a_shared_sink(self):
        def produce(text):
            for partition in "012":
                self.broker.kcat("-P", "-t", "existing", "-p", partition, stdin=text)
        produce(b"{}\nnot json\n{}\n")
        first, second = self.worker({}), self.worker({}, "b")
        wait(lambda: len(first.api("cluster").get("members", [])) == 2, "both workers")
        (self.root / "drop.toml").write_text(connector_file("drop", "null_sink", 'topic = "existing"', ONLY_JSON).replace('"db"', '"kafka"'))
        print(first.output("connector", "apply", str(self.root / "drop.toml")))
        wait(lambda: all(f"running, {n} partitions" in first.latest_log() + second.latest_log() for n in (1, 2)), "both shares")
        wait(lambda: (counted(second, "drop"), counted(second, "drop", "dead_lettered")) == (6, 3), "the records")
        self.assertEqual(sorted(second.api("connectors/drop")["nodes"]), ["a", "b"])
        self.assertEqual(len(second.api("connectors/drop/dead-letters")["dead_letters"]), 3)
        self.assertTrue(first.api("connectors/drop/audit")["consistent"])
        second.api("connectors/drop/dead-letters/retry", {})
        wait(lambda: len(first.api("connectors/drop/dead-letters")["dead_letters"]) == 6, "the retried records to fail again")
        second.output("connector", "pause", "drop")
        wait(lambda: first.api("connectors/drop")["state"] == "paused", "the pause")
        produce(b"{}\n")
        first.output("connector", "seek", "drop", "--offset", "2")
        wait(lambda: second.api("connectors")["connectors"][0]["lag_records"] == 6, "the seek")
        first.output("connector", "resume", "drop")
        wait(lambda: (counted(first, "drop"), counted(first, "drop", "dead_lettered")) == (6, 0), "the replay")
        self.assertEqual((first.stop(), second.stop()), (0, 0))

    def test_move_rebalance_and_reload(self):
        files = {key: connector_file(key, "random_source", f'topic = "{key}"', rate=5) for key in ("one", "two")}
        files["drop"] = connector_file("drop", "null_sink", 'topic = "one"')
        delay = '[placement]\nrebalance_delay = "1s"'

        def owners():
            return {row["key"]: row["node"] for row in a.api("cluster").get("connectors", []) if row["key"] != "drop"}

        a = self.worker(files, settings=delay)
        wait(lambda: owners() == {"one": "a", "two": "a"}, "both sources on the first worker")
        b = self.worker({key: f"# a comment\n{text}" for key, text in files.items()}, "b", settings=delay)
        wait(lambda: sorted(owners().values()) == ["a", "b"] and a.serving(["one", "two"]), "one source on each worker")
        self.assertEqual(a.api("cluster")["problems"], [])
        key = next(key for key, node in owners().items() if node == "a")
        self.assertIn("moved from a to b", b.cli("connector", "move", key, "b"))
        self.assertIn("runs on every worker", a.cli("connector", "move", "drop", "b", code=1))
        self.assertEqual([(node["node"], node["status"]) for node in a.post("reload")["nodes"]], [("a", "reloaded"), ("b", "reloaded")])

    def test_denied_topic_and_oversized_record(self):
        def acl(*words):
            self.broker.tool("org.apache.kafka.tools.AclCommand", *words, "--topic", self.topic, "--allow-principal", f"User:{USER}",
                             "--operation", "Read")
        self.broker.kcat("-P", "-t", self.topic, "-p0", stdin=b"first\n")  # the topic gets Kafka's limit of 1 MiB
        self.written.append("first")
        acl("--add")
        self.files["tail"] += 'max_line_bytes = "4MiB"\n'
        self.write(10)
        worker = self.worker(self.files, listener="SASL_SSL", settings=(
            f'tls = {{ enabled = true, ca_file = "{self.broker.certificate}" }}\n'
            f'sasl = {{ mechanism = "PLAIN", username = "{USER}", password = "{PASSWORD}" }}'))
        self.await_error(worker, "backend.access_denied", self.topic)
        self.write(1, padding=2 << 20)
        self.write(10)
        acl("--remove", "--force")
        self.await_error(worker, "backend.record_too_large", self.topic)
        self.broker.tool("kafka.admin.ConfigCommand", "--alter", "--topic", self.topic, "--add-config", "max.message.bytes=5000000")
        wait(lambda: counted(worker, "copy") >= len(self.written), "the copy")
        self.assertCountEqual((self.root / "out").read_text().splitlines(), self.written)

    def test_compacted_topic(self):
        def produce(*batches):
            for batch in batches:  # each gets its own segment
                self.broker.kcat("-P", "-t", self.topic, "-K=", stdin=batch)
        self.broker.tool("org.apache.kafka.tools.TopicCommand", "--create", "--topic", self.topic, "--partitions=1",
                         "--config=cleanup.policy=compact", "--config=segment.ms=1", "--config=min.cleanable.dirty.ratio=0")
        produce(b"a=1\nb=2\nb=3\n", b"c=4\n")
        wait(lambda: self.broker.kcat("-Ce", "-t", self.topic) == b"1\n3\n4\n", "the compaction")
        worker = self.worker({"copy": self.files["copy"]})
        wait(lambda: counted(worker, "copy") == 3, "the commit")
        self.assertEqual(counted(worker, "copy", "gap"), 1)
        produce(b"a=5\n", b"d=6\n")
        wait(lambda: self.broker.kcat("-Ce", "-t", self.topic) == b"3\n4\n5\n6\n", "the removal of a delivered record")
        self.written = list("13456")
        self.assert_copied()
        self.assertTrue(worker.api("connectors/copy/audit")["consistent"])

    def test_migration(self):
        worker = self.daemon(self.files)
        self.write(100)
        worker.spawn()
        wait(lambda: counted(worker, "copy") == 100, "the commit")
        worker.output("topic", "purge", "db/lines", "--yes")
        self.write(100)
        self.assert_copied()
        worker.output("connector", "pause", "copy")
        wait(lambda: worker.api("connectors/copy")["state"] == "paused", "the pause")
        worker.kill()  # counts as a power failure here, and leaves an offset gap
        self.write(100)
        worker.spawn()
        wait(lambda: (worker.api("connectors/tail").get("source") or {}).get("in") == 300, "the backlog")
        worker.kill()
        self.write(100)
        embedded = worker.config.read_text()
        worker.use_kafka(self.broker.address(), self.name)
        self.assertIn("sluice migrate", worker.output("run"))
        self.assertIn("Copied 200 record", worker.output("migrate"))
        # As if the first run had been interrupted before its last step.
        self.broker.kcat("-P", "-t", f"_{self.name}.meta", "-K=", stdin=b"migration=running\n")
        self.assertIn("Copied 0 record(s) of 3", worker.output("migrate"))
        worker.spawn()
        wait(lambda: worker.api("connectors/copy").get("state") == "paused", "the migrated pause")
        worker.output("connector", "resume", "copy")
        self.assert_copied()
        self.assertTrue(worker.api("connectors/copy/audit")["consistent"])
        self.assertEqual(worker.stop(), 0)
        self.assertIn("already migrated", worker.output("migrate"))
        worker.config.write_text(embedded)
        self.assertIn("was migrated to Kafka", worker.output("run"))

    def test_migration_of_imported_topics(self):
        worker = self.enterContext(Worker(BUILD, settings=LISTENER)).start()
        import_holes(worker, few=50, many=5000)
        self.assertEqual(worker.stop(), 0)
        embedded = worker.config.read_text()
        worker.config.write_text(embedded.replace(LISTENER, ""))
        worker.use_kafka(self.broker.address(), self.name)
        self.assertIn("kafka/many has more than 4096 gaps", worker.output("migrate"))
        self.assertNotIn(f"{self.name}.".encode(), self.broker.kcat("-L"))

        on_kafka = worker.config.read_text()
        worker.config.write_text(embedded)
        worker.start().cli("topic", "delete", "kafka/many", "--yes")
        self.assertEqual(worker.stop(), 0)
        worker.config.write_text(on_kafka)
        self.assertIn("Copied 50 record", worker.output("migrate"))
        worker.deploy("drop", connector("drop", "null_sink", "kafka/few"))
        worker.spawn()
        wait(lambda: counted(worker, "drop") == 50, "the commit")
        self.assertEqual(counted(worker, "drop", "gap"), 98)  # it starts at the first record
        lines = map(json.loads, worker.request("GET", "topics/kafka/few/records?offset=2&limit=100").splitlines())
        self.assertEqual([(line["offset"], line["payload"]) for line in lines if "payload" in line], [(n, str(n)) for n in range(2, 150, 3)])

    def test_check_names_what_kafka_cannot_do(self):
        worker = self.daemon({"drop": connector_file("drop", "null_sink", LINES + """
enforce_fsync = true
retention = { age = "1h", bytes = "1GiB" }""").replace('"db"', '"a.b"')})
        worker.use_kafka(self.broker.address(), self.name, settings='properties = { "acks" = "1", "no.such" = "1" }\ntls.ca_file = "ca"')
        report = worker.output("check")
        for name in ("enforce_fsync", "retention.age", "retention.bytes", "stream", "acks", "no.such", "backend.tls.ca_file"):
            self.assertRegex(report, f"error: .*`{name}`")

    def test_job_file_survives_its_worker(self):
        server = self.enterContext(Postgres())
        create_pgbench(server, 100)
        workers = {node: self.worker({"shop": mirror_job(server)}, node) for node in "ab"}
        wait_until_equal(server, TABLES)
        workers.pop(wait_for(lambda: workers["a"].api("connectors/shop_source").get("node"), "the source's owner")).kill()
        server.run("pgbench", "-n", "-t", "20", "shop")
        wait_until_equal(server, TABLES)
        (survivor,) = workers.values()
        wait(lambda: survivor.run("status")[0] == 0, "a healthy job")
        survivor.cli("mirror", "verify", "shop_source", "shop_sink")
        self.assertEqual(server.sql("shop", "SELECT slot_name FROM pg_replication_slots"), "sluice_shop")

    def test_mirror_under_faults(self):
        # The timeouts free the replication slot and the row locks of a frozen worker.
        server = self.enterContext(Postgres(wal_sender_timeout="5s", idle_in_transaction_session_timeout="5s"))
        create_pgbench(server, 1000)
        files = mirror_files(server, TABLES)
        workers = {node: self.worker(files, node) for node in "abc"}

        def rows(database):
            return int(server.digest(database, "pgbench_history").replace("missing", "0").split("|")[0])

        def await_progress(after):
            now = rows("shop")
            wait(lambda: rows("mirror") > now, f"new rows in the mirror after {after}")

        def take_source_owner():
            connectors = next(iter(workers.values())).api("cluster")["connectors"]
            return workers.pop(next(row["node"] for row in connectors if row["key"] == "capture"))

        with load(server, 20):
            await_progress("the start")
            take_source_owner().kill()
            workers["d"] = self.worker(files, "d")
            await_progress("a kill")
            frozen = take_source_owner()
            frozen.process.send_signal(signal.SIGSTOP)
            await_progress("a freeze")
            frozen.process.send_signal(signal.SIGCONT)
            await_progress("a thaw")
            self.broker.kill()
            try:
                late = self.worker(files, "e")
                wait(lambda: all("backend.unavailable" in worker.output("why", "mirror", "--json") for worker in (frozen, late)),
                     "the outage to show")
                self.assertIn(self.broker.address(), late.output("why", "mirror"))
            finally:
                self.broker.start()
            await_progress("the broker's restart")
        wait_until_equal(server, TABLES)

        # Every transaction of a source includes its state. No state follows one of a later owner, and no change was stored twice.
        # The topic also holds the daemon's own states, such as the mirror's list of tables, which have no owner.
        states = self.broker.kcat("-Ce", "-t", f"_{self.name}.state", "-f", r"\n@@%k %s\n")
        placements = [int(epoch) >> 24 for epoch in re.findall(rb"\n@@source/\d+/capture v1(?: \d+){7} (\d+)", states)]
        self.assertEqual(placements, sorted(placements))
        self.assertGreaterEqual(len(set(placements)), 3)
        events = self.broker.kcat("-Ce", "-t", f"{self.name}.db.public.pgbench_history").splitlines()
        history = []
        for event in map(json.loads, events):
            if event["op"] == "t":  # the snapshot starts with it, and sends the earlier rows again
                history.clear()
            else:
                history.append(json.dumps(event["after"]))
        self.assertEqual((len(history), len(set(history))), (rows("shop"), rows("shop")))


if __name__ == "__main__":
    main(buffer=True)
