# SPDX-License-Identifier: Apache-2.0
"""`sluice import kafka` from Apache Kafka: transactions, compaction, inherited configs, TLS and SASL."""
import json
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

from confluent_kafka import Producer
from kafka.protocol.group import JoinGroupRequest

from tests.integration.kafka_groups.clients import Connection
from tests.integration.kafka_import.clusters import Follower, Side, run_import
from tests.support.certificates import make_certificate
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import Daemon
from tests.support.kafka_broker import PASSWORD, USER, Broker
from tests.support.kafka_listener import LISTENER, bootstrap
from tests.support.waiting import wait_for

SETTINGS = "log.retention.ms=2592000000\nlog.cleaner.backoff.ms=200\n"
COMPACTED = {"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0"}
LOGIN = 'sasl.jaas.config=org.apache.kafka.common.security.{}LoginModule required \\\n  username="{}" \\\n  password="{}";\n'


class ImportFromKafka(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.root = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="sluice-import-")))
        cls.broker = Broker(cls.root, settings=SETTINGS)
        cls.addClassCleanup(cls.broker.kill)
        cls.old = Side(cls.broker.address())

    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD, settings=LISTENER)).start()
        self.new = Side(bootstrap(self.daemon))

    def transactional_producer(self, name):
        producer = Producer(self.old.settings | {"transactional.id": name, "compression.type": "lz4", "transaction.timeout.ms": 900_000})
        producer.init_transactions(120)
        return producer

    def compact(self, topic, is_done):
        """Kafka compacts a segment only after a later record has closed it."""
        def step():
            self.old.produce(topic, [{"key": "filler", "value": "x"}])
            return is_done([record[3:5] for record in self.old.records(topic)])
        wait_for(step, f"the compaction of {topic}", interval=0.3)

    def test_a_first_import_writes_nothing_to_the_old_cluster(self):
        self.old.create("plain", 2)
        self.old.produce("plain", [{"key": b"", "value": None, "headers": [("a", None), ("a", b"")]}, {"key": None, "value": b""}])
        before = set(self.old.admin.list_topics(timeout=60).topics), [group.id for group in self.old.admin.list_groups(timeout=60)]
        self.assertEqual(run_import(self.daemon, self.old, "--topic", "plain")[0], 0)
        self.assertEqual((set(self.old.admin.list_topics(timeout=60).topics), [group.id for group in self.old.admin.list_groups(timeout=60)]), before)
        self.assertEqual(self.new.records("plain"), self.old.records("plain"))
        self.assertEqual(self.new.config("plain", "retention.ms"), "2592000000")

    def test_transactions(self):
        self.old.create("paid", 2)
        producer = self.transactional_producer("payments")

        def transact(values, end, partition=0):
            producer.begin_transaction()
            for value in values:
                producer.produce("paid", value * 200, partition=partition)
            producer.flush(60)
            if end:
                end(60)

        for _ in range(5):
            transact("ab", producer.commit_transaction)
            transact("XY", producer.abort_transaction)
        transact("Z", producer.abort_transaction, partition=1)
        transact("c", None)
        code, report = run_import(self.daemon, self.old, "--topic", "paid")
        self.assertEqual((code, report["paid"]["result"]), (1, "behind"))
        with Follower(self.daemon, self.old, "--topic", "paid") as follower:
            follower.wait_for("Caught up.")
            producer.commit_transaction(60)
            transact("W", producer.abort_transaction)
            wait_for(lambda: self.old.bounds("paid")[1] == 34, "the last marker")
            self.old.commit("payers", "paid", 34, metadata="AgAAAZ")
            code, report = follower.finish()
        self.assertEqual((code, report["paid"]["records"]), (0, 11), report)
        self.assertEqual(self.new.records("paid"), self.old.records("paid"))
        for partition in 0, 1:
            self.assertEqual(self.new.bounds("paid", partition), self.old.bounds("paid", partition))
        self.assertEqual(self.new.committed("payers", "paid")[0], 34)

        # The group committed after the markers, and must get the next record.
        self.new.produce("paid", ["next"])
        consumer = self.new.consumer("payers")
        self.addCleanup(consumer.close)
        consumer.subscribe(["paid"])
        message = wait_for(lambda: [it for it in [consumer.poll(1)] if it is not None and not it.error()], "the next record")[0]
        self.assertEqual((message.offset(), message.value()), (34, b"next"))
        self.daemon.deploy("drain", connector("drain", "null_sink", "kafka/paid"))
        self.daemon.command("reload")
        wait_for(lambda: self.daemon.delivered("drain") == 12, "the sink")

    def test_group_with_another_protocol_type(self):
        self.old.create("custom")
        self.old.produce("custom", "ab")
        self.old.commit("workers", "custom", 1, metadata="mine")
        with Connection(self.old.servers) as coordinator:
            self.assertEqual(coordinator.call(JoinGroupRequest[2]("workers", 300_000, 1000, "", "custom", [("own", b"")])).error_code, 0)
        self.assertEqual(run_import(self.daemon, self.old, "--topic", "custom", "--group", "workers")[0], 0)
        self.assertEqual(self.new.committed("workers", "custom"), (1, "mine"))

    def test_compaction_on_both_sides(self):
        self.old.create("table", 1, COMPACTED | {"delete.retention.ms": "1000"})
        self.old.produce("table", [{"key": f"k{number % 10}", "value": f"{number}"} for number in range(200)] + [{"key": "gone", "value": "1"}])
        self.compact("table", lambda records: (b"k0", b"0") not in records)
        self.assertEqual(run_import(self.daemon, self.old, "--topic", "table")[0], 0)

        self.old.produce("table", [{"key": "k1", "value": "new"}])
        self.compact("table", lambda records: (b"k1", b"191") not in records)
        self.old.produce("table", [{"key": "k2", "value": value} for value in "123"])
        self.assertEqual(run_import(self.daemon, self.old, "--topic", "table")[0], 0)
        wait_for(lambda: (b"k2", b"1") not in [record[3:5] for record in self.new.records("table")], "the compaction in Sluice")
        self.assertEqual(run_import(self.daemon, self.old, "--topic", "table")[0], 0)
        self.assertEqual(*({record[3]: record for record in side.records("table")} for side in (self.new, self.old)))

        self.old.produce("table", [{"key": "gone", "value": None}])
        self.compact("table", lambda records: b"gone" not in dict(records))
        code, report = run_import(self.daemon, self.old, "--topic", "table")
        self.assertEqual(code, 1)
        self.assertIn("tombstone expired", report["table"]["problems"][0])

    def test_deleted_records(self):
        def delete_below(offset):
            (self.root / "delete.json").write_text(json.dumps({"version": 1, "partitions": [{"topic": "aging", "partition": 0, "offset": offset}]}))
            self.broker.tool("org.apache.kafka.tools.DeleteRecordsCommand", "--offset-json-file", str(self.root / "delete.json"))

        self.old.create("aging")
        self.old.produce("aging", [{"value": value, "timestamp": int(time.time() * 1000) - 86_400_000} for value in "abc"])
        self.assertEqual(run_import(self.daemon, self.old, "--topic", "aging")[0], 0)
        self.old.produce("aging", "defg")
        delete_below(5)
        code, report = run_import(self.daemon, self.old, "--topic", "aging")
        self.assertEqual((code, report["aging"]["notes"]), (0, ["the old cluster deleted 2 offsets before the import got there"]))
        self.assertEqual([record[1] for record in self.new.records("aging")], [0, 1, 2, 5, 6])
        self.new.delete("aging")
        self.assertEqual(run_import(self.daemon, self.old, "--topic", "aging")[0], 0)
        self.assertEqual((self.new.bounds("aging"), self.new.records("aging")), ((5, 7), self.old.records("aging")))

    def test_tls_and_sasl(self):
        def keytool(*words):
            subprocess.run(["keytool", "-noprompt", *words], check=True, capture_output=True)

        self.old.create("secret")
        root, certificate = self.root, self.broker.certificate
        for kind in ("jks", "pkcs12"):
            for alias, file in (("other", make_certificate(root, "other")[0]), ("broker", certificate)):
                keytool("-importcert", "-alias", alias, "-file", file, "-keystore", root / f"trust.{kind}", "-storetype", kind, "-storepass", "changeit")
        subprocess.run(["openssl", "pkcs12", "-export", "-in", root / "keystore.pem", "-out", root / "key.pkcs12", "-passout", "pass:changeit"], check=True)
        keytool("-importkeystore", "-srckeystore", root / "key.pkcs12", "-srcstorepass", "changeit", "-destkeystore", root / "key.jks",
                "-deststoretype", "jks", "-deststorepass", "changeit")

        def store(use, file, password="changeit"):
            return f"ssl.{use}store.location={root / file}\nssl.{use}store.password={password}\n"

        def run(listener, text):
            (root / "client.properties").write_text(f"security.protocol={listener}\ngroup.id=ignored\n{text}")
            return self.daemon.run("import", "kafka", "--from", self.broker.address(listener), "--topic", "secret", "--command-config",
                                   root / "client.properties")

        inline = "ssl.truststore.type=PEM\nssl.truststore.certificates=" + certificate.read_text().strip().replace("\n", " \\\n") + "\n"
        plain, scram = "sasl.mechanism=PLAIN\n", "sasl.mechanism=SCRAM-SHA-256\n"
        for listener, text in [("SASL_SSL", store("trust", "trust.jks") + plain + LOGIN.format("plain.Plain", USER, PASSWORD)),
                               ("SASL_SSL", inline + plain + LOGIN.format("plain.Plain", USER, PASSWORD)),
                               ("SSL", store("trust", "trust.pkcs12") + store("key", "key.jks")),
                               ("SSL", store("trust", "cert.pem") + store("key", "key.pkcs12")),
                               ("SSL", store("trust", "cert.pem") + store("key", "keystore.pem"))]:
            with self.subTest(text):
                code, _, errors = run(listener, text)
                self.assertEqual(code, 0, errors)
        code, _, errors = run("SASL_SSL", inline + scram + LOGIN.format("scram.Scram", USER, PASSWORD))
        self.assertTrue(code == 0 or "needs librdkafka 2.6.1" in errors, errors)
        for listener, text, cause in [("SASL_SSL", inline + plain + LOGIN.format("plain.Plain", USER, "hunter2"), "Authentication failed"),
                                      ("SSL", store("trust", "trust.pkcs12", "hunter2"), "the password is wrong"),
                                      ("SSL", store("key", "key.jks", "hunter2"), "the password of its key is wrong")]:
            with self.subTest(text):
                code, _, errors = run(listener, text)
                self.assertEqual(code, 1)
                self.assertIn(cause, errors)
                self.assertNotIn("hunter2", errors)


if __name__ == "__main__":
    main()
