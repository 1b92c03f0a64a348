# SPDX-License-Identifier: Apache-2.0
"""AvroConverter's schemas and bytes equal those of AvroData, and it uses a registry as the original does."""
import base64
import io
import json
import re
import subprocess
import unittest
from pathlib import Path

import avro.io
import avro.schema

from tests.servers.connect.rig import PLUGINS, Sluice
from tests.servers.debezium.databases import PostgresDatabase
from tests.support.command_line import BUILD, main
from tests.support.connector_files import toml
from tests.support.daemon import Daemon
from tests.support.kafka_broker import QUICK_START
from tests.support.ports import reserve_port
from tests.support.schema_registry import call, record, register, registry_url
from tests.support.toolchains import JAVA
from tests.support.waiting import wait_for

AVRO = "io.confluent.connect.avro.AvroConverter"
EXACT_JSON = {"type": "JsonConverter", "replace.null.with.default": False}


def struct(name=None, /, optional=False, **columns):
    """Each column is a schema, or a type's name, and a value."""
    fields = [({"type": kind} if isinstance(kind, str) else kind) | {"field": field} for field, (kind, _) in columns.items()]
    return {"type": "struct", "fields": fields, "optional": optional, "name": name}, {field: value for field, (_, value) in columns.items()}


def logical(kind, name, **more):
    return {"type": kind, "name": f"org.apache.kafka.connect.data.{name}", "version": 1} | more


def envelope(case):
    return json.dumps({"schema": case[0], "payload": case[1]})


ROW = struct("db.public.t.Value", optional=True, id=({"type": "int32", "default": 0}, 7), note=({"type": "string", "optional": True, "default": "é"}, "😀"))
ENUM = {"type": "string", "optional": True, "name": "io.debezium.data.Enum", "version": 1, "parameters": {"allowed": "true,false"}, "default": "false"}
MONEY = logical("bytes", "Decimal", parameters={"scale": "2", "connect.decimal.precision": "10"})
CONNECT_CASES = [
    struct("db.public.t.Envelope", before=(ROW[0], None), after=ROW, source=struct("io.debezium.Source", snapshot=(ENUM, "true")), op=("string", "c")),
    struct(a=("int8", -128), b=("int16", 300), c=("int32", -2**31), d=("int64", 2**63 - 1), e=("float", 0.1), f=("double", 1e300), g=("boolean", True),
           h=({"type": "bytes", "default": "AP8=", "doc": "raw"}, "gA=="), one=struct(x=("int32", 1)), two=struct(y=("int32", 2)), same=struct(x=("int32", 3))),
    struct("Plain", price=(MONEY | {"default": "/w=="}, "/38="), wide=(logical("bytes", "Decimal", parameters={"scale": "0"}, optional=True), "AQAAAAAAAAAAAA=="),
           day=(logical("int32", "Date", default=3), -1), time=(logical("int32", "Time"), 5), at=(logical("int64", "Timestamp", optional=True), -1)),
    struct("a.b.Maps", names=({"type": "map", "keys": {"type": "string"}, "values": {"type": "int32", "optional": True}}, {"z": 1, "a": None, "mm": 3}),
           pairs=({"type": "map", "keys": {"type": "int32"}, "values": {"type": "string"}}, [[1, "a"]]),
           rows=({"type": "array", "items": struct("a.Item", n=("int32", 0))[0]}, [{"n": 1}, {"n": 2}]),
           empty=({"type": "array", "items": {"type": "string"}, "optional": True, "default": ["x"]}, [])),
    ROW,
    ({"type": "string", "optional": True}, "text"),
    ({"type": "int64"}, 5),
    (None, {"id": 1, "list": [1.5, None, "a", True], "inner": {}}),
]
COLOUR = {"type": "enum", "name": "Colour", "doc": "d", "symbols": ["RED", "BLUE"]}
POINT = {"type": "record", "name": "geo.Point", "fields": [{"name": "x", "type": "double"}]}
AVRO_CASES = [
    ({"type": "record", "name": "Order", "namespace": "shop", "doc": "An order", "fields": [
        {"name": "id", "type": "long", "doc": "The id", "default": 0}, {"name": "colour", "type": COLOUR},
        {"name": "note", "type": ["null", "string"], "default": None}, {"name": "last", "type": ["string", "null"], "default": "x"},
        {"name": "either", "type": ["null", "int", "string", POINT]}, {"name": "to", "type": "geo.Point"},
        {"name": "text", "type": {"type": "string", "avro.java.string": "String"}}, {"name": "tags", "type": {"type": "map", "values": "int"}}]},
     {"id": 1, "colour": "BLUE", "note": None, "last": None, "either": {"x": 1.5}, "to": {"x": -2.0}, "text": "t", "tags": {"b": 1, "a": 2, "zz": 3}}),
]


def datum_of(schema, value):
    out = io.BytesIO()
    avro.io.DatumWriter(avro.schema.parse(json.dumps(schema))).write(value, avro.io.BinaryEncoder(out))
    return out.getvalue()


def framed(schema_id, datum):
    return b"\0" + schema_id.to_bytes(4, "big") + datum


def reference(jobs):
    command = [JAVA, *QUICK_START, "-cp", f"{PLUGINS}-avro/*", Path(__file__).with_name("AvroReference.java")]
    done = subprocess.run(command, input="".join(json.dumps(job) + "\n" for job in jobs).encode(), capture_output=True, check=False)
    assert done.returncode == 0, done.stderr.decode()
    return [json.loads(line) for line in re.sub(rb"io\.apicurio\.registry\.utils\.converter\.avro", b"io.confluent.connect.avro", done.stdout).splitlines()]


class AvroConverter(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.sluice = cls.enterClassContext(Sluice(BUILD))
        cls.registry = cls.sluice.daemon
        call(cls.registry, "PUT /config", compatibility="NONE")
        cls.local = cls.enterClassContext(Daemon(BUILD))

    def converter(self, options=None):
        return {"type": AVRO, "schema.registry.url": registry_url(self.registry)} | (options or {})

    def convert(self, payload, source, target, topic="t"):
        """Returns the output's value as bytes, or the error as text."""
        settings = {"key": "job", "type": "source", "plugin": "random_source", "input_format": source, "output_format": target,
                    "streams": [{"stream": "shop", "topic": topic}]}
        self.local.deploy("job", "".join(f"{key} = {toml(value)}\n" for key, value in settings.items()))
        _, out, error = self.local.run("preview", "job", "--json", "--records", "--input", "-",
                                       stdin=json.dumps({"payload_base64": base64.b64encode(payload).decode()}))
        if not out.startswith('{"') or "outputs" not in out:
            return out + error
        result = json.loads(out)
        if not result["outputs"]:
            return str(result["error"])
        output = result["outputs"][0]
        return base64.b64decode(output["payload_base64"]) if "payload_base64" in output else (output.get("payload") or "").encode()

    def write(self, case, options=None, topic="t"):
        return self.convert(envelope(case).encode(), EXACT_JSON, self.converter(options), topic)

    def schema_of(self, written):
        self.assertIsInstance(written, bytes)
        return call(self.registry, f"GET /schemas/ids/{int.from_bytes(written[1:5], 'big')}")["schema"]

    def test_equals_avro_data(self):
        jobs = [{"options": {}, "schema": json.dumps(schema), "datum": base64.b64encode(datum_of(schema, value)).decode()} for schema, value in AVRO_CASES]
        enhanced = [{"options": {"enhanced.avro.schema.support": "true"}, "json": result["json"]} for result in reference(jobs)]
        writes = [{"options": options, "json": envelope(case)} for case in CONNECT_CASES for options in ({}, {"connect.meta.data": "false"})] + enhanced
        for job, expected in zip(writes, reference(writes), strict=True):
            with self.subTest(job):
                written = self.convert(job["json"].encode(), EXACT_JSON, self.converter(job["options"]))
                self.assertEqual(json.loads(self.schema_of(written)), json.loads(expected["schema"]))
                self.assertEqual(written[5:], base64.b64decode(expected["datum"]))
                if "Anything" not in expected["schema"] and "MapEntry" not in expected["schema"]:  # Apicurio's have another namespace
                    jobs.append(expected | {"options": job["options"]})
                elif not job["options"]:
                    self.assertEqual(json.loads(self.convert(written, self.converter(), EXACT_JSON))["payload"], json.loads(job["json"])["payload"])
        for job, expected in zip(jobs, reference(jobs), strict=True):
            with self.subTest(job):
                payload = framed(register(self.registry, "read", job["schema"]), base64.b64decode(job["datum"]))
                self.assertEqual(json.loads(self.convert(payload, self.converter(job["options"]), EXACT_JSON)), json.loads(expected["json"]))

    def test_nulls_and_defaults(self):
        case = ROW[0] | {"optional": False}, {"id": 1, "note": None}
        self.assertEqual(self.write(case)[5:], b"\x02\x00\x04\xc3\xa9")
        self.assertEqual(self.write(case, {"ignore.default.for.nullables": True})[5:], b"\x02\x02")
        self.assertEqual(self.write((ROW[0], None)), b"")

    def test_bytes_have_no_length(self):
        written = self.convert(b"\xff\0", "ByteArrayConverter", self.converter())
        self.assertEqual(written[5:], b"\x02\x04\xff\0")
        written = self.write(({"type": "bytes"}, "/wA="))
        self.assertEqual((written[5:], self.convert(written, self.converter(), "ByteArrayConverter")), (b"\xff\0", b"\xff\0"))

    def test_invalid_names(self):
        case = struct("my-server.t.Value", **{"1st name/é": ("int32", 1)})
        self.assertIn("set scrub.invalid.names", self.write(case))
        schema = json.loads(self.schema_of(self.write(case, {"scrub.invalid.names": True})))
        self.assertEqual((schema["namespace"], schema["fields"][0]["name"]), ("my_server.t", "x1st_name_2F_C3_A9"))
        self.assertEqual(json.loads(self.schema_of(self.write(struct("my-server.t.Value", n=("int32", 1)))))["namespace"], "my-server.t")

    def test_subjects(self):
        for strategy, subject in ("TopicName", "shop.s-value"), ("RecordName", "a.R"), ("TopicRecordName", "shop.s-a.R"):
            self.write(struct("a.R", n=("int32", 1)), {"value.subject.name.strategy": f"io.confluent.kafka.serializers.subject.{strategy}Strategy"}, "s")
            self.assertEqual(call(self.registry, f"GET /subjects/{subject}/versions"), [1])

    def test_the_latest_version(self):
        options = {"auto.register.schemas": False, "use.latest.version": True}
        schema_id = register(self.registry, "shop.latest-value", record("Own", colour=COLOUR, missing=["null", "int"], n="long"))
        self.assertEqual(self.write(struct(n=("int32", 1), colour=("string", "BLUE")), options, "latest"), framed(schema_id, b"\x02\x00\x02"))
        self.assertIn('has no field "more"', self.write(struct(n=("int32", 1), colour=("string", "RED"), more=("int32", 1)), options, "latest"))
        self.assertIn("404", self.write(struct(n=("int32", 1)), {"auto.register.schemas": False}, "latest"))

    def test_bad_input(self):
        number = register(self.registry, "bad", record("N", n="int"))
        tree = register(self.registry, "bad", record("Tree", next=["null", "Tree"]))
        for payload, error in ((b'{"n":1}', "another encoding"), (framed(number, b""), "truncated"), (framed(number, b"\0\0"), "1 bytes follow"),
                               (framed(tree, b"\0"), "recursive"), (framed(10**6, b""), "no schema with this id")):
            self.assertIn(error, self.convert(payload, self.converter(), EXACT_JSON))
        for option in "use.latest.version", "use.schema.id":
            self.assertIn(option, self.convert(b"", self.converter({option: True}), EXACT_JSON))

    def test_debezium_waits_for_the_registry_and_registers_the_routed_topic(self):
        port = reserve_port()
        registry = self.enterContext(Daemon(BUILD, settings=f'[registry_api]\naddress = "127.0.0.1:{port}"\n'))
        database = PostgresDatabase("CREATE TABLE t (id int PRIMARY KEY, price numeric(5, 2)); INSERT INTO t VALUES (1, 1.25)")
        converters = {f"{side}.converter{key}": value for side in ("key", "value")
                      for key, value in (("", AVRO), (".schema.registry.url", f"http://127.0.0.1:{port}"))}
        self.sluice.post("rows", database.properties() | converters | {
            "topic.prefix": "db", "errors.tolerance": "all", "transforms": "route", "transforms.route.type": "org.apache.kafka.connect.transforms.RegexRouter",
            "transforms.route.regex": r"db\.public\.(.*)", "transforms.route.replacement": "rows.$1"})
        wait_for(lambda: "schema registry" in json.dumps(self.sluice.status("rows")), "the outage in the status")
        registry.start()
        database.sql("DELETE FROM t")
        read, _, tombstone = self.sluice.records("rows.t", 3)
        self.assertCountEqual(call(registry, "GET /subjects"), ["rows.t-key", "rows.t-value"])
        self.assertEqual((tombstone.key[5:], tombstone.value), (b"\x02", None))
        schema = avro.schema.parse(call(registry, "GET /subjects/rows.t-value/versions/1")["schema"])
        event = avro.io.DatumReader(schema).read(avro.io.BinaryDecoder(io.BytesIO(read.value[5:])))
        self.assertEqual((schema.fullname, event["op"], str(event["after"]["price"])), ("db.public.t.Envelope", "r", "1.25"))

        output = self.sluice.files / "rows.txt"
        self.sluice.run("text", converters | {"connector.class": "FileStreamSink", "topics": "rows.t", "file": str(output)})
        wait_for(lambda: "after=Struct{id=1,price=1.25}" in output.read_text(), "the row", tolerate=(FileNotFoundError,))


if __name__ == "__main__":
    main()
