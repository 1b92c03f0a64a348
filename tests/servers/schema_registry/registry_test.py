# SPDX-License-Identifier: Apache-2.0
"""Kafka topics with schemas reach PostgreSQL, and Confluent's clients read what Sluice writes. Every server is real.

Usage: python.sh -m tests.servers.schema_registry.registry_test BUILD_DIR [unittest arguments]
"""
import datetime
import json
import tempfile
import unittest
from decimal import Decimal
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient, topic_subject_name_strategy
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

from tests.servers.schema_registry.servers import Apicurio, Debezium
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector, toml
from tests.support.daemon import Daemon
from tests.support.kafka_broker import PARTITIONS, Broker
from tests.support.postgres_server import Postgres
from tests.support.waiting import happens_within, wait_for

# The client's default strategy first asks for the topic's associations, which only Confluent's registry has.
TOPIC_NAME = {"subject.name.strategy": topic_subject_name_strategy}
UUID = "0b5d2c1e-7f3a-4b8e-9c6d-1a2b3c4d5e6f"
UNAVAILABLE = "__debezium_unavailable_value"


def record(name, /, **fields):
    return {"type": "record", "name": name,
            "fields": [{"name": field, "type": kind} | ({"default": None} if isinstance(kind, list) else {}) for field, kind in fields.items()]}


def connect(kind, name, **more):
    return {"type": kind, "connect.version": 1, "connect.name": name, **more}


def envelope(row):
    source = record("Source", schema="string", table="string")
    return record("Envelope", before=["null", row], after=["null", row["name"]], source=source, op="string")


def change(op, table, before=None, after=None):
    return {"before": before, "after": after, "source": {"schema": "public", "table": table}, "op": op}


class SchemaRegistry(unittest.TestCase):
    maxDiff = None

    @classmethod
    def folder(cls):
        return Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="sluice-registry-")))

    @classmethod
    def setUpClass(cls):
        cls.postgres = cls.enterClassContext(Postgres(timezone="UTC"))
        cls.broker = Broker(cls.folder())
        cls.addClassCleanup(cls.broker.kill)
        cls.registry = Apicurio(cls.folder())
        cls.addClassCleanup(cls.registry.stop)
        cls.registry.start()
        cls.client = SchemaRegistryClient({"url": cls.registry.url})
        cls.avro = {"type": "avro", "registry": cls.registry.url, "timeout": "1m"}

    def produce(self, topic, key_schema, value_schema, records, serializer=AvroSerializer):
        def writer(schema, field):
            write = serializer(schema_str=json.dumps(schema), schema_registry_client=self.client, conf=TOPIC_NAME)
            return lambda value: write(value, SerializationContext(topic, field))

        write_key, write_value = writer(key_schema, MessageField.KEY), writer(value_schema, MessageField.VALUE)
        producer = Producer({"bootstrap.servers": self.broker.address(), "enable.idempotence": True})
        for key, value in records:
            producer.produce(topic, key=write_key(key), value=write_value(value), partition=0)
        self.assertEqual(producer.flush(120), 0)

    def consume(self, topic, count, deserializer):
        self.broker.kcat("-L", "-t", topic)  # creates it
        consumer = Consumer({"bootstrap.servers": self.broker.address(), "group.id": "unused", "enable.auto.commit": False})
        self.addCleanup(consumer.close)
        consumer.assign([TopicPartition(topic, partition, 0) for partition in range(PARTITIONS)])
        messages = [wait_for(lambda: consumer.consume(1, 0.1), f"a record in {topic}")[0] for _ in range(count)]
        return [(deserializer(message.key(), SerializationContext(topic, MessageField.KEY)),
                 deserializer(message.value(), SerializationContext(topic, MessageField.VALUE))) for message in messages]

    def from_kafka(self, topic, **keys):
        top = "".join(f"{key} = {toml(value)}\n" for key, value in keys.items())
        return connector("in", "kafka_source", "kafka/records", top, f'brokers = ["{self.broker.address()}"]\ntopics = ["{topic}"]')

    def to_postgres(self, mode, table="", **keys):
        top = "".join(f"{key} = {toml(value)}\n" for key, value in keys.items())
        return connector(f"out_{self._testMethodName[5:45]}", "postgres_sink", "kafka/records", top,
                         f'connection = "{self.postgres.uri("postgres")}"\nmode = "{mode}"\ntable = "{table}"')

    def start(self, *connectors):
        files = {text.split('"')[1]: text for text in connectors}
        self.keys = list(files)
        self.daemon = self.enterContext(Daemon(BUILD, files)).start()

    def sql(self, script, database="postgres"):
        return self.postgres.sql(database, script).splitlines()

    def assert_rows(self, query, expected):
        happens_within(lambda: self.sql(query) == expected, 60, interval=0.2)
        letters = [self.daemon.output("dlq", "list", key) for key in self.keys]
        self.assertEqual(self.sql(query), expected, letters)
        for key in self.keys:
            self.assertEqual(self.daemon.get(f"connectors/{key}/dead-letters")["dead_letters"], [])

    def test_debezium_avro_in_cdc_mode(self):
        self.sql("CREATE TABLE orders (id int, day date, total numeric(10,2), ratio numeric, at timestamp, paid timestamptz, opens time, "
                 "extra jsonb, scan bytea, note text, PRIMARY KEY (id, day))")
        day = connect("int", "io.debezium.time.Date")
        total = connect("bytes", "org.apache.kafka.connect.data.Decimal", logicalType="decimal", precision=10, scale=2,
                        **{"connect.parameters": {"scale": "2"}})
        ratio = record("VariableScaleDecimal", scale="int", value="bytes") | {"connect.name": "io.debezium.data.VariableScaleDecimal"}
        row = record("Value", id="int", day=day, total=total, ratio=["null", ratio], at=connect("long", "io.debezium.time.MicroTimestamp"),
                     paid=connect("string", "io.debezium.time.ZonedTimestamp"), opens=connect("long", "io.debezium.time.MicroTime"),
                     extra=connect("string", "io.debezium.data.Json"), scan="bytes", note=["null", "string"])
        row["fields"][2]["default"] = "AA=="  # as AvroConverter writes the default of a decimal
        one = {"id": 1, "day": 19783, "total": Decimal("-12.50"), "ratio": {"scale": 3, "value": b"\x04\xd2"}, "at": 1466032355123897,
               "paid": "2024-03-01T12:00:00.5+01:00", "opens": 34_200_000_001, "extra": '{"a": 1}', "scan": b"\0\xff", "note": "long"}
        two, three = one | {"id": 2}, one | {"id": 3, "ratio": None, "note": None}
        unchanged = one | {"total": Decimal("7.00"), "note": UNAVAILABLE, "scan": UNAVAILABLE.encode(), "extra": UNAVAILABLE}
        events = [(1, change("r", "orders", after=one)), (2, change("c", "orders", after=two)), (1, change("u", "orders", after=unchanged)),
                  (2, change("d", "orders")), (2, None), (3, change("c", "orders", after=three))]
        self.produce("shop.public.orders", record("Key", id="int", day=day), envelope(row), [({"id": n, "day": 19783}, e) for n, e in events])
        avro = self.avro | {"connect_types": True}
        self.start(self.from_kafka("shop.public.orders", input_format=avro, input_key_format=avro), self.to_postgres("cdc"))
        times = "2016-06-15 23:12:35.123897|2024-03-01 11:00:00.5+00|09:30:00.000001"
        self.assert_rows("SELECT * FROM orders ORDER BY id",
                         [f'1|2024-03-01|7.00|1.234|{times}|{{"a": 1}}|\\x00ff|long', f'3|2024-03-01|-12.50||{times}|{{"a": 1}}|\\x00ff|'])

    def test_avro_rows_and_tombstones_in_upsert_mode(self):
        """The sink decodes. The key's field is not in the value, a step renames a field, and the schemas change on the way."""
        self.sql("CREATE TABLE stock (id bigint PRIMARY KEY, amount int, at timestamptz, note text DEFAULT 'none')")
        at = datetime.datetime(2024, 3, 1, 12, tzinfo=datetime.UTC)
        key, time = record("Key", id="long"), {"type": "long", "logicalType": "timestamp-millis"}
        self.produce("stock", key, record("Stock", n="int", at=time), [({"id": n}, {"n": n % 10, "at": at}) for n in (1, 2, 2**53 + 1)])
        self.produce("stock", key | {"doc": "another id"}, record("Stock", n="int", at=time, note=["null", "string"]),
                     [({"id": 1}, None), ({"id": 2}, {"n": 5, "at": at, "note": None})])
        rename = [{"type": "rename_fields", "fields": {"n": "amount"}}]
        self.start(self.from_kafka("stock"),
                   self.to_postgres("upsert", "stock", input_format=self.avro, input_key_format=self.avro, transforms=rename))
        self.assert_rows("SELECT * FROM stock ORDER BY id", ["2|5|2024-03-01 12:00:00+00|", f"{2**53 + 1}|3|2024-03-01 12:00:00+00|none"])

    def test_primitive_key_deletes_a_uuid(self):
        self.sql("CREATE TABLE users (id uuid PRIMARY KEY, name text)")
        other = UUID.replace("0", "f")
        self.produce("users", "string", record("User", name="string"), [(UUID, {"name": "a"}), (UUID, None), (other, {"name": "b"})])
        self.start(self.from_kafka("users", input_format=self.avro, input_key_format=self.avro), self.to_postgres("upsert", "users"))
        self.assert_rows("SELECT * FROM users", [f"{other}|b"])

    def test_unwrapped_envelopes_delete_by_key(self):
        self.sql("CREATE TABLE devices (id int PRIMARY KEY, state jsonb, past jsonb[])")
        document = connect("string", "io.debezium.data.Json")
        row = record("Value", id="int", state=["null", document], past={"type": "array", "items": ["null", document]})
        one = {"id": 1, "state": '{"on": true}', "past": ["[1]", "[2]"]}
        events = [(1, change("c", "devices", after=one)), (1, change("d", "devices")), (2, change("c", "devices", after=one | {"id": 2}))]
        self.produce("devices", record("Key", id="int"), envelope(row), [({"id": n}, e) for n, e in events])
        avro = self.avro | {"connect_types": True}
        self.start(self.from_kafka("devices", input_format=avro, input_key_format=avro, transforms=[{"type": "unwrap_envelope"}]),
                   self.to_postgres("upsert", "devices"))
        self.assert_rows("SELECT * FROM devices", ['2|{"on": true}|{[1],[2]}'])

    def test_json_schema_in_and_out(self):
        draft = {"$schema": "http://json-schema.org/draft-07/schema#"}
        key, value = draft | {"title": "Key", "type": "integer"}, draft | {"title": "Note", "type": "object"}
        self.produce("notes", key, value, [(7, {"text": "é", "secret": 1})], JSONSerializer)
        for subject, schema in (("public_notes-key", key), ("public_notes-value", value)):
            self.client.register_schema(subject, Schema(json.dumps(schema), "JSON"))
        framed = self.avro | {"type": "json_schema"}
        steps = [{"type": "delete_fields", "fields": ["secret"]}, {"type": "route", "topic": "public_notes"}]
        self.start(self.from_kafka("notes", input_format=framed, input_key_format=framed, transforms=steps, output_format=framed,
                                   output_key_format=framed),
                   connector("out", "kafka_sink", "kafka/public_notes", config=f'brokers = ["{self.broker.address()}"]'))
        self.assertEqual(self.consume("public_notes", 1, JSONDeserializer(None, schema_registry_client=self.client, conf=TOPIC_NAME)),
                         [(7, {"text": "é"})])

    def test_confluent_reads_avro_keys_values_and_tombstones(self):
        folder = self.folder()
        (folder / "key.avsc").write_text('"bytes"')
        (folder / "value.avsc").write_text(json.dumps(record("Item", n="int")))
        top = (f'input_key_format = "raw"\noutput_key_format = {toml(self.avro | {"schema": folder / "key.avsc"})}\n'
               f'output_format = {toml(self.avro | {"schema": folder / "value.avsc"})}')
        self.start(connector("out", "kafka_sink", "kafka/items", top, f'brokers = ["{self.broker.address()}"]'))
        lines = '{"key": "\\u0004hi", "payload": "{\\"n\\": 1}"}\n{"key": "\\u0004hi", "payload": null}\n'
        wait_for(lambda: self.daemon.serving(["out"]), "the sink")
        self.daemon.command("produce", "kafka/items", stdin=lines)
        self.assertEqual(self.consume("items", 2, AvroDeserializer(self.client, conf=TOPIC_NAME)), [(b"\4hi", {"n": 1}), (b"\4hi", None)])
        self.assertLessEqual({"items-key", "items-value"}, set(self.client.get_subjects()))

    def test_live_debezium_json_in_cdc_mode(self):
        table = """CREATE TABLE typed (id numeric(6,2), day date, free numeric, many numeric[], at timestamp, at3 timestamp(3), zoned timestamptz,
            opens time, span interval, extra jsonb, u uuid, scan bytea, flags bit(10), ratio float8, big text, fallback text DEFAULT 'x',
            PRIMARY KEY (id, day));"""
        insert = f"""INSERT INTO typed SELECT n / 4.0, '1969-12-31', -1e-20, '{{1.25,NULL,12345678901234567890.5}}', '1899-06-15 23:12:35.123897',
            'infinity', '2024-03-01 12:00:00.5+01', '23:59:59.999999', '1 year 2 days 3 s', '{{"a": [1.10]}}', '{UUID}', '\\x00ff', '0000000101',
            'NaN', (SELECT string_agg(md5(i::text), '') FROM generate_series(1, 500) i), NULL FROM generate_series(%d, %d) n;"""
        self.sql("CREATE DATABASE origin")
        self.sql(table)
        self.sql(table + insert % (1, 3), "origin")
        debezium = Debezium(self.folder(), self.broker.address(), self.postgres.env, "origin")
        self.addCleanup(debezium.stop)
        debezium.start()
        self.broker.kcat("-L", "-t", "live.public.typed")  # creates it
        self.start(self.from_kafka("live.public.typed", input_format="connect_json", input_key_format="connect_json"), self.to_postgres("cdc"))
        query = "SELECT to_jsonb(typed) - 'big', md5(big) FROM typed ORDER BY id"
        self.assert_rows(query, self.sql(query, "origin"))
        self.sql(insert % (4, 5) + "DELETE FROM typed WHERE id = 0.25; UPDATE typed SET free = 2.5, at = 'infinity', at3 = '-infinity' WHERE id = 0.5;", "origin")
        self.assert_rows(query, self.sql(query, "origin"))


if __name__ == "__main__":
    main()
