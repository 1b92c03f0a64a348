# SPDX-License-Identifier: Apache-2.0
"""Everything that a worker on the Kafka back end stores in Kafka."""
import json
import tempfile
from pathlib import Path

from tests.compat.states.kafka_dump import KafkaDump
from tests.compat.states.sample import Sample
from tests.support.catalogue import ndjson
from tests.support.connector_files import connector_file
from tests.support.kafka_broker import Broker
from tests.support.kafka_worker import Worker

TOPICS = ("db/data", "db/migrated", "db/numbers", "dlq/dlq.masked")
SINKS = ("masked", "printed")
DATA = 'topic = "data"'
RECORDS = [{"partition": 0, "key": "a", "payload": '{"secret": 1}', "headers": [{"name": "h", "value": "Zürich"}], "format": 1},
           {"partition": 0, "key": "b", "payload": "not JSON", "origin_timestamp_us": 1700000000000001, "schema_id": 7},
           {"partition": 0, "key": "c", "payload": '{"secret": 2}'},
           {"partition": 1, "key_base64": "AP8=", "payload": None},
           {"partition": 1, "key": "e", "payload": "{}"}]
NUMBERED_REQUEST = ("topics/db/data/records?partition=1&request=1&producer=" + "ab" * 16, {"key": "once", "payload": "{}"})


def without_additions(found, frozen):
    """Removes the fields that the release did not have, so that the rest can be compared."""
    if isinstance(found, dict) and isinstance(frozen, dict):
        return {name: without_additions(value, frozen[name]) for name, value in found.items() if name in frozen}
    if isinstance(found, list) and isinstance(frozen, list) and len(found) == len(frozen):
        return list(map(without_additions, found, frozen))
    return found


class Backend(Sample):
    name, plugin, file = "numbers", None, "kafka_backend.json"

    def setUp(self):
        self.maxDiff = None
        # The frozen records keep their timestamps. Their age must not close a segment, which would let compaction change what is loaded.
        self.broker = Broker(Path(self.enterContext(tempfile.TemporaryDirectory(prefix="sluice-kafka-"))), settings="log.roll.hours=876000\n")
        self.addCleanup(self.broker.kill)
        self.daemon = self.enterContext(Worker(self.build, {}))

    def use_kafka(self):
        self.daemon.use_kafka(self.broker.address(), "frozen", settings='session_timeout = "4s"')

    def json(self, *words):
        return json.loads(self.daemon.command(*words, "--json"))

    def consume(self, topic):
        records = map(json.loads, self.daemon.command("consume", topic).splitlines())
        return sorted(records, key=lambda record: (record["partition"], record["offset"]))

    def apply(self, key, plugin, topics, options="", **settings):
        path = self.daemon.root / "definition.toml"
        path.write_text(connector_file(key, plugin, topics, options, **settings))
        self.daemon.command("connector", "apply", str(path))

    def status(self):
        """For the report of a timeout."""
        return [self.connector(key) for key in ("numbers", "deleted", *SINKS)]

    def connector(self, key):
        return self.daemon.api(f"connectors/{key}")

    def counted(self, key, outcome):
        return sum(partition["accounting"][outcome] for partition in self.connector(key).get("partitions", []))

    def generate(self, count):
        self.apply("numbers", "random_source", 'topic = "numbers"', count=count, seed=7)
        self.wait(lambda: (self.connector("numbers").get("source") or {}).get("in", 0) >= count, f"{count} numbers")

    def printed_ids(self):
        return sorted(json.loads(line)["id"] for line in self.daemon.latest_log().splitlines() if line.startswith('{"id"'))

    def view(self):
        """What the worker serves, without the values that belong to one run."""
        keys = sorted(connector["key"] for connector in self.daemon.api("connectors")["connectors"])
        fields = ("topic", "partition", "committed_next", "in", "pending", "accounting")
        return {"connectors": {key: self.connector(key)["state"] for key in keys},
                "definitions": {key: [self.json("connector", verb, key) for verb in ("show", "versions")] for key in keys},
                "records": {topic: self.consume(topic) for topic in TOPICS},
                "state": self.json("state", "show", "numbers"),
                "offsets": {key: [{name: part[name] for name in fields} for part in self.connector(key)["partitions"]] for key in SINKS},
                "dead_letters": self.json("dlq", "list", "masked")}

    def migrate(self):
        """The migrated topic starts at offset 3, and at 0 in Kafka."""
        self.start_daemon()
        self.daemon.command("topic", "create", "db/migrated")
        self.daemon.command("produce", "db/migrated", "--lines", stdin="a\nb\nc\n")
        self.daemon.command("topic", "purge", "db/migrated", "--yes")
        self.daemon.command("produce", "db/migrated", "--lines", stdin="d\ne\n")
        self.stop_daemon()
        self.use_kafka()
        self.daemon.command("migrate")

    def record(self):
        self.migrate()
        self.start_daemon()
        self.daemon.command("topic", "create", "db/data", "--partitions", "2")
        self.daemon.command("produce", "db/data", stdin=ndjson(RECORDS))
        response = self.daemon.api(*NUMBERED_REQUEST)
        self.assertEqual(response["appended"], 1)
        self.generate(4)
        self.generate(6)
        self.apply("deleted", "null_sink", DATA)
        self.apply("masked", "null_sink", DATA, 'transforms = [{ type = "mask", fields = ["secret"] }]')
        self.apply("printed", "stdout_sink", 'topic_pattern = "*"')
        self.wait(lambda: self.counted("deleted", "delivered") == 6 and self.counted("printed", "delivered") == 14, "the commits")
        self.wait(lambda: self.counted("masked", "delivered") == 5, "the records around the dead letter")
        self.daemon.command("dlq", "retry", "masked")
        self.wait(lambda: len(self.consume("dlq/dlq.masked")) == 2, "the retried record to fail again")
        self.daemon.command("connector", "delete", "deleted", "--yes")
        self.daemon.command("connector", "pause", "printed")
        self.wait(lambda: self.connector("printed")["state"] == "paused", "the pause")
        ids = self.printed_ids()
        self.daemon.command("connector", "seek", "printed", "--topic", "db/data", "--partition", "0", "--offset", "1")
        self.stop_daemon()
        dump = KafkaDump(self.broker).read()
        self.start_worker()
        self.freeze(kafka=dump, served=self.view(), numbered_response=response,
                    ids_after_the_seek=[one for one in ids if ":db:data:0:" in one and not one.endswith(":0")])

    def start_worker(self):
        self.start_daemon()
        states = {"numbers": "running", "masked": "running", "printed": "paused"}
        self.wait(lambda: all(self.connector(key).get("state") == state for key, state in states.items()), "the stored connectors")
        self.wait(lambda: [len(self.connector(key)["partitions"]) for key in SINKS] == [2, 4], "the sinks' partitions")

    def test_serves_and_continues_what_the_release_stored(self):
        frozen = self.thaw()
        KafkaDump(self.broker).write(frozen["kafka"])
        self.use_kafka()
        self.start_worker()
        self.assertEqual(without_additions(self.view(), frozen["served"]), frozen["served"])

        response = self.daemon.api(*NUMBERED_REQUEST)
        self.assertEqual(without_additions(response, frozen["numbered_response"]), frozen["numbered_response"])
        self.assertEqual(len(self.consume("db/data")), len(frozen["served"]["records"]["db/data"]))

        before = self.counted("printed", "delivered")
        self.daemon.command("connector", "resume", "printed")
        self.wait(lambda: self.counted("printed", "delivered") >= before + 2, "the records after the seek")
        self.assertEqual(self.printed_ids(), frozen["ids_after_the_seek"])

        self.generate(10)
        self.assertEqual([record["payload"] for record in self.consume("db/numbers")[6:]], self.thaw("random_source.json")["following"])
        self.daemon.command("produce", "db/data", "--lines", stdin="{}\n")
        self.daemon.command("produce", "db/migrated", "--lines", stdin="f\n")
        self.assertEqual([record["offset"] for record in self.consume("db/migrated")], [3, 4, 5])
        self.wait(lambda: self.counted("masked", "delivered") >= 6 and self.counted("printed", "delivered") >= before + 8, "the new records")
        self.assertEqual((self.counted("masked", "delivered"), len(self.consume("dlq/dlq.masked")), len(self.printed_ids())), (6, 2, 8))
        for key in ("numbers", *SINKS):
            self.assertTrue(self.json("connector", "audit", key)["consistent"], key)
        self.stop_daemon()
