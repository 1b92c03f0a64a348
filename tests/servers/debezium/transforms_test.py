# SPDX-License-Identifier: Apache-2.0
"""Random chains of Connect's converters and transforms give the same bytes in `sluice preview` as in the original classes."""
import base64
import collections
import json
import random
import re
import subprocess
import tempfile
import unittest
from ctypes import c_float
from pathlib import Path

from tests.servers.debezium.engine import java
from tests.support.command_line import PROGRAM, main
from tests.support.connector_files import toml
from tests.support.mysql_server import CACHE
from tests.support.seed import choose_seed

CONNECT = "org.apache.kafka.connect."
STRING = {"type": CONNECT + "storage.StringConverter"}
TOPIC = "shop.public.orders_1"
PATTERNS = ["yyyy-MM-dd'T'HH:mm:ss.SSSSSSXXX", "yyyy-MM-dd HH:mm:ss", "yyyyMMdd", "EEE, d MMM yyyy hh:mm a Z"]
TIMES = ["2024-02-29T23:59:58.123456+02:00", "2023-12-31 10:20:30", "20241301", "Tue, 3 Jan 2023 12:05 AM -0330", "0001-01-01 00:00:00"]


def field(kind, name=None, **more):
    return {"type": kind, "optional": True, **({"name": name, "version": 1} if name else {}), **more}


def struct(fields, name=None, optional=True):
    return {"type": "struct", "fields": [{**schema, "field": key} for key, schema in fields.items()], "optional": optional, "name": name}


# Each column has a schema and sample values.
COLUMNS = {
    "id": (field("int32", optional=False), [0, 7, -300, 2**31 - 1]),
    "big": (field("int64"), [1704067199123, -1, 1703980800000, 86400000, 1735516800000, None]),
    "ratio": (field("double"), [0.1, 1e7, -2.5, 1e-4, 4e9, 100.0, None]),
    "small": (field("float", default=1.5), [0.1, 12345.678, None]),
    "name": (field("string", default="none"), ["Zoë 😀", 'a"b\\c\n\x1f\b', "12", "TRUE", "-1.5e3", "", None]),
    "région😀": (field("string", doc="where"), ["eu", "us.east", None]),
    "at": (field("string"), [*TIMES, None]),
    "paid": (field("boolean"), [True, False, None]),
    "price": (field("bytes", CONNECT + "data.Decimal", parameters={"scale": "8"}),
              [base64.b64encode(n.to_bytes(8, "big", signed=True)).decode() for n in (0, 12, -12345678901, 10**18)] + [None]),
    "day": (field("int32", CONNECT + "data.Date"), [0, 19782, -719162, None]),
    "clock": (field("int32", CONNECT + "data.Time"), [0, 45296789, None]),
    "stamp": (field("int64", CONNECT + "data.Timestamp", default=0), [1704067199123, -5, None]),
    "tags": (field("array", items=field("string")), [[], ["a", None, 'q"'], None]),
    "address": (struct({"city": field("string", default="Oslo"), "zip": field("int16", optional=False)}), [{"city": None, "zip": 5}, None]),
}
MAP = (field("map", keys=field("string", optional=False), values=field("int8")), [{"z": 1, "a": None, "Aa": 2, "BB": 3}, {}, None])
SOURCE = struct({"table": field("string"), "lsn": field("int64"), "ts_ms": field("int64"), "snapshot": field("string", default="false")})


def json_converter(rng, schemas):
    return {"type": CONNECT + "json.JsonConverter", "schemas.enable": schemas, "replace.null.with.default": rng.random() < 0.4,
            "decimal.format": rng.choice(["BASE64", "NUMERIC"])}


def kafka_transform(rng, names):
    def some():
        return ",".join(rng.sample(names, rng.randint(1, 2)))

    one = rng.choice(names)
    default = {"replace.null.with.default": rng.random() < 0.5}
    types = ["int8", "int16", "int32", "int64", "float32", "float64", "boolean", "string", "string"]
    time = {"target.type": rng.choice(["string", "unix", "Date", "Time", "Timestamp"]), "format": rng.choice(PATTERNS),
            "unix.precision": rng.choice(["seconds", "milliseconds", "microseconds"])}
    kind, options = rng.choice([
        ("Cast$", {"spec": f"{one}:{rng.choice(types)}", **default}),
        ("Cast$", {"spec": rng.choice([f"{rng.choice(['id', 'ratio', 'price', 'day', 'name'])}:", ""]) + rng.choice(types)}),
        ("DropHeaders", {"headers": "trace,other"}),
        ("ExtractField$", {"field": one, **default}),
        ("ExtractField$", {"field": "address.city", "field.syntax.version": "V2", **default}),
        ("Filter", {"predicate": {"type": CONNECT + "transforms.predicates.RecordIsTombstone"}}),
        ("Flatten$", {"delimiter": rng.choice("._")}),
        ("HeaderFrom$", {"fields": f"{one},id", "headers": "h1,h2", "operation": rng.choice(["move", "copy"]), **default}),
        ("HoistField$", {"field": "line"}),
        ("InsertField$", {"topic.field": "topic!", "timestamp.field": "ts?", "static.field": "origin", "static.value": "eu", **default}),
        ("InsertHeader", {"header": "trace", "value.literal": rng.choice(["a b", "12", "true", "1.2.3", "2024-01-31", "v:1,x", "3rd"])}),
        ("MaskField$", {"fields": some(), **rng.choice([{}, {"replacement": "9"}]), **default}),
        ("RegexRouter", rng.choice([{"regex": r"([^.]+)\.([^.]+)\.([^.]+)", "replacement": "$3"}, {"regex": "public", "replacement": "x"},
                                    {"regex": "(.*)", "replacement": r"$10\-raw"}, {"regex": "(?<a>.+?)(x)?", "replacement": "${a}$2_"}])),
        ("ReplaceField$", {rng.choice(["include", "exclude"]): some(), "renames": f"{one}:renamed", **default}),
        ("SetSchemaMetadata$", {"schema.name": "shop.Order", "schema.version": 3, **default}),
        ("TimestampConverter$", {"field": rng.choice(["at", "at", "big", "day", "clock", "stamp"]), **time, **default}),
        ("TimestampConverter$", {"field": rng.choice(["at", "big", "stamp", ""]), **time}),
        ("TimestampRouter", {"topic.format": "t-${topic}-${timestamp}", "timestamp.format": rng.choice(["YYYY-MM", "yy.MM.dd-HH"])}),
        ("ValueToKey", {"fields": some(), **default}),
    ])
    if rng.random() < 0.2:
        predicate = rng.choice([("TopicNameMatches", {"pattern": r"shop\..*"}), ("HasHeaderKey", {"name": "trace"}), ("RecordIsTombstone", {})])
        options |= {"predicate": {"type": CONNECT + "transforms.predicates." + predicate[0], **predicate[1]}, "negate": rng.random() < 0.5}
    side = rng.choice(["Key", "Value", "Value"]) if kind.endswith("$") else ""
    return {"type": f"{CONNECT}transforms.{kind}{side}", **options}


def debezium_transforms(rng, is_old):
    router = {"type": "io.debezium.transforms.ByLogicalTableRouter", "topic.regex": r"(.*)_\d", "topic.replacement": "$1-all",
              "key.enforce.uniqueness": rng.random() < 0.7, "schema.name.adjustment.mode": rng.choice(["none", "avro"]),
              **rng.choice([{}, {"key.field.name": "shard", "key.field.regex": r".*_(\d)", "key.field.replacement": "$1"}])}
    unwrap = {"type": "io.debezium.transforms.ExtractNewRecordState"}
    modes = ["drop", "tombstone", "rewrite", "rewrite-with-tombstone", "delete-to-tombstone"]
    choices = {"add.fields": ["op,table,source.ts_ms,ts_ms", "lsn:position, snapshot,id"], "add.fields.prefix": ["", "cdc_"],
               "add.headers": ["op,source.table", "lsn:LSN"], "add.headers.prefix": ["x-"], "route.by.field": ["région😀"]}
    if is_old:
        unwrap["drop.tombstones"] = rng.random() < 0.5
        choices["delete.handling.mode"] = ["drop", "rewrite", "none"]
    else:
        choices |= {"delete.tombstone.handling.mode": modes, "replace.null.with.default": [False]}
    unwrap |= {key: rng.choice(values) for key, values in choices.items() if rng.random() < (0.8 if "mode" in key else 0.4)}
    if unwrap.get("add.fields.prefix") == "":
        unwrap["add.fields"] = "op,table"
    # Version 2's router replaces nulls with default values. Sluice follows version 3.
    return [unwrap] if is_old else rng.choice([[unwrap], [unwrap], [router, unwrap], [router]])


def make_job(rng, debezium, is_old=False):
    columns = COLUMNS | ({"extra": MAP} if rng.random() < 0.2 else {})
    schemas = debezium or rng.random() < 0.6
    row_schema = struct({name: column[0] for name, column in columns.items()}, TOPIC + ".Value")
    envelope = struct({"before": row_schema, "after": row_schema, "source": SOURCE, "op": field("string"), "ts_ms": field("int64"),
                       "transaction": struct({"id": field("string")})}, TOPIC + ".Envelope", optional=False)

    def document(schema, payload):
        separators = rng.choice([(",", ":"), (", ", ": ")])
        return json.dumps({"schema": schema, "payload": payload} if schemas else payload, separators=separators)

    def record():
        row = {name: rng.choice(column[1]) for name, column in columns.items()}
        op = rng.choice("cuddt")
        change = {"before": row if op in "ud" else None, "after": row if op in "cu" else None, "op": op, "ts_ms": 5,
                  "source": {"table": "orders", "lsn": 99, "ts_ms": 4}, "transaction": rng.choice([None, {"id": "5:6"}])}
        out = {"origin_timestamp_us": rng.choice([1735516800, rng.randrange(1, 2 * 10**9)]) * 10**6 + 123456,
               "headers": rng.choice([[], [{"name": "trace", "value": "abc"}]])}
        if rng.random() < 0.9:
            out["key"] = document(row_schema, row)
        if rng.random() < 0.9:
            out["payload"] = document(envelope, change) if debezium else document(row_schema, row)
        return out

    steps = debezium_transforms(rng, is_old) if debezium else []
    steps += [kafka_transform(rng, list(columns)) for _ in range(rng.randint(0, 1) if debezium else rng.randint(1, 3))]
    # If a struct already has a rename's new name, Connect fills that field from the old name, even if it is missing or excluded.
    for number, step in enumerate(steps):
        if schemas and "renames" in step:
            step["renames"] += str(number)
    # Sluice fails an envelope whose column Connect would pass in the clear, so only its key can be compared.
    is_envelope = debezium and not any(step["type"].endswith("ExtractNewRecordState") for step in steps)
    if is_envelope and ("MaskField" in steps[-1]["type"] or "exclude" in steps[-1]):
        steps[-1]["type"] = steps[-1]["type"].replace("$Value", "$Key")
    connector = {f"input{side}_format": json_converter(rng, schemas) for side in ("", "_key")}
    connector |= {f"output{side}_format": rng.choice([STRING, json_converter(rng, False), json_converter(rng, True)]) for side in ("", "_key")}
    return {"connector": connector | {"transforms": steps}, "topic": TOPIC, "records": [record() for _ in range(12)]}


def make_sink_job(rng):
    job = make_job(rng, False)
    insert = {"type": CONNECT + "transforms.InsertField$" + rng.choice(["Key", "Value"]), "topic.field": "topic",
              "partition.field": rng.choice(["part", "part!"]), "offset.field": "offset?", "timestamp.field": "ts"}
    router = {"type": CONNECT + "transforms.RegexRouter", "regex": r"shop\.(.*)", "replacement": "Any name/$1"}
    job["connector"] |= {"type": "sink", "plugin": "null_sink", "transforms": rng.sample([insert, router], 2)}
    return job


def outbox_payload(rng, depth=0):
    """Objects in an array have one shape, because Debezium merges different ones in an order that changes from run to run."""
    scalars = ["Zoë 😀", "", 7, 2**40, 1.10, 1e21, -0.0, True, None]
    choices = [*scalars, [], [1, None, 2], [1, 2.5], [1, "a"], [None], [[1], [2, 3]], [[]], {}]
    if depth < 2:
        inner = outbox_payload(rng, depth + 1)
        choices += [inner, inner, [inner, None, inner], [[{"x": {"y": 1}}]]]
    return {name: rng.choice(choices) for name in rng.sample(["id", "total", "a b", "items"], rng.randint(0, 4))}


def make_outbox_job(rng):
    times = {f"at{unit}": field("int64", f"io.debezium.time.{unit}Timestamp") for unit in ("", "Micro", "Nano")}
    row_schema = struct({"id": field("string", "io.debezium.data.Uuid"), "aggregatetype": field("string"), "aggregateid": field("string"),
                         "number": field("int64", default=4), "version": field("int32"), "zoned": field("string"), **times,
                         "payload": field("string", "io.debezium.data.Json")}, TOPIC + ".Value")
    envelope = struct({"before": row_schema, "after": row_schema, "source": struct({"connector": field("string")}), "op": field("string"),
                       "ts_ms": field("int64")}, TOPIC + ".Envelope", optional=False)
    choices = {"table.field.event.id": ["number", "aggregateid", "missing"], "table.field.event.key": ["number", "id"],
               "table.field.event.type": ["missing"], "table.field.event.timestamp": [*times, "zoned"],
               "table.fields.additional.placement": ["number:header", "version:header:v, aggregateid:envelope:aggregate", "missing:header"],
               "table.field.additional.missing": ["ignore"], "table.field.event.schema.version": ["version"],
               "route.topic.replacement": ["${routedByValue}", "shop.$1.events"], "route.topic.regex": [r"(?<routedByValue>O.+)er"],
               "route.tombstone.on.empty.payload": [True], "table.op.invalid.behavior": ["error", "fatal"],
               "table.json.payload.null.behavior": ["optional_bytes"], "table.json.payload.empty.array.behavior": ["optional_string"]}
    router = {"type": "io.debezium.transforms.outbox.EventRouter", "table.expand.json.payload": rng.random() < 0.7}
    router |= {key: rng.choice(values) for key, values in choices.items() if rng.random() < 0.3}
    # Debezium keeps an envelope's first schema for later routes, and for later payloads of the same version.
    has_envelope = "envelope" in router.get("table.fields.additional.placement", "")
    if has_envelope and "table.field.event.schema.version" in router:
        router["table.expand.json.payload"] = False

    def record():
        payload = rng.choice([json.dumps(outbox_payload(rng))] * 12 + [None, "", " ", "text", '{"a": ', ' {"a": 1}', "7"])
        row = {"id": "5f0c", "aggregatetype": rng.choice(["Order"] if has_envelope else ["Order", "Order", "Other", "a.b", None]),
               "aggregateid": rng.choice(["42", None]), "number": rng.choice([9, None]), "version": rng.choice([1, 2]),
               "zoned": rng.choice(["2024-01-01T00:00:00Z", None]), "payload": payload,
               **{name: rng.choice([1704067199123, None]) for name in times}}
        op = rng.choice("cccccrudt")
        change = {"before": None, "after": row if op in "cru" else None, "source": {"connector": "postgresql"}, "op": op, "ts_ms": 5000}
        value = rng.choice([{"schema": envelope, "payload": change}] * 15 + [{"schema": struct({}, "Heartbeat"), "payload": {}}, None])
        return {"origin_timestamp_us": 1735516800123456, "headers": [], **({"payload": json.dumps(value)} if value else {})}

    connector = {f"input{side}_format": json_converter(rng, True) for side in ("", "_key")}
    connector |= {f"output{side}_format": rng.choice([STRING, json_converter(rng, False), json_converter(rng, True)]) for side in ("", "_key")}
    return {"connector": connector | {"transforms": [router]}, "topic": TOPIC, "records": [record() for _ in range(20)]}


def comparable(result):
    """Before version 19, Java spells some large floats with a needless digit, such as 2.14748365E9."""
    return re.sub(r"\d\.\d{1,8}E\d+", lambda number: repr(c_float(float(number[0])).value), json.dumps(result, sort_keys=True))


class SameResults(unittest.TestCase):
    def setUp(self):
        self.rng = random.Random(choose_seed())
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="sluice-smt-")))
        (self.root / "connectors").mkdir()
        (self.root / "sluice.toml").write_text('data_dir = "data"\nconnectors_dir = "connectors"\n')

    def preview(self, job):
        settings = {"key": "job", "type": "source", "plugin": "random_source", **job["connector"],
                    "streams": [{"stream": "shop", "topic": "public.orders_1"}]}
        (self.root / "connectors/job.toml").write_text("".join(f"{key} = {toml(value)}\n" for key, value in settings.items()).replace("${", "$${"))
        ran = subprocess.run([PROGRAM, "preview", "job", "--json", "--records", "--input", "-", "--limit", "100"],
                             input="".join(json.dumps(record) + "\n" for record in job["records"]).encode(), capture_output=True, cwd=self.root)
        results = [json.loads(line) for line in ran.stdout.splitlines()]
        self.assertEqual(len(results), len(job["records"]), (ran.stdout[:500], ran.stderr, job["connector"]))
        for result in results:
            if not result["outputs"]:
                yield "filtered" if result["filtered"] else f"failed: {result['error']}"
                continue
            output = result["outputs"][0]
            yield {"topic": result["steps"][-1]["records"][0]["topic"], "timestamp": output["origin_timestamp_us"] // 1000,
                   **{key: output.get(key) for key in ("key", "payload", "headers")}}

    def compare(self, jobs, first_jar=None):
        command = java("Transforms.java")
        if first_jar:
            command[command.index("-cp") + 1] = f"{first_jar}:{CACHE}/debezium/*"
        ran = subprocess.run(command, input="".join(json.dumps(job) + "\n" for job in jobs).encode(), capture_output=True)
        self.assertEqual(ran.returncode, 0, ran.stderr.decode())
        counts = collections.Counter()
        for job, line in zip(jobs, ran.stdout.splitlines(), strict=True):
            with self.subTest(connector=job["connector"]):
                for record, expected, actual in zip(job["records"], json.loads(line), self.preview(job), strict=True):
                    counts[expected[:6] if isinstance(expected, str) else "written"] += 1
                    if isinstance(expected, dict):  # a Sluice header cannot be null
                        expected["headers"] = [header for header in expected["headers"] if header["value"] is not None]
                    if not (str(expected).startswith("failed") and str(actual).startswith("failed")):
                        self.assertTrue(comparable(actual) == comparable(expected), f"\nConnect: {expected}\nSluice:  {actual}\ninput: {record}")
        print(dict(counts))
        self.assertGreater(counts["written"], counts.total() / 4)

    def test_kafka_transforms(self):
        self.compare([make_job(self.rng, False) for _ in range(400)])

    def test_missing_fields_join_a_map_in_the_same_order(self):
        formats = {f"{end}{side}_format": json_converter(self.rng, False) for end in ("input", "output") for side in ("", "_key")}
        records = [{"origin_timestamp_us": 10**15, "headers": [], "payload": payload} for payload in ("{}", '{"line": 1}', '{"a": 1, "id": 2}')]
        jobs = []
        for count in range(2, len(COLUMNS) + 1):
            names = self.rng.sample(list(COLUMNS), count)
            for step in ({"type": CONNECT + "transforms.MaskField$Value", "fields": ",".join(names)},
                         {"type": CONNECT + "transforms.Cast$Value", "spec": ",".join(f"{name}:string" for name in names)}):
                jobs.append({"connector": formats | {"transforms": [step]}, "topic": TOPIC, "records": records})
        self.compare(jobs)

    def test_a_copied_map_of_any_size_has_the_same_order(self):
        formats = {f"{end}{side}_format": json_converter(self.rng, False) for end in ("input", "output") for side in ("", "_key")}
        names = ["id", *(f"field{self.rng.randrange(100)}_{number}" for number in range(24))]
        records = [{"origin_timestamp_us": 10**15, "headers": [], "payload": json.dumps(dict.fromkeys(names[:count], 1))}
                   for count in range(1, len(names) + 1)]
        steps = ({"type": CONNECT + "transforms.MaskField$Value", "fields": "id"},
                 {"type": CONNECT + "transforms.Cast$Value", "spec": "id:string"},
                 {"type": CONNECT + "transforms.InsertField$Value", "topic.field": "id"},
                 {"type": CONNECT + "transforms.HeaderFrom$Value", "fields": "id", "headers": "id", "operation": "copy"})
        self.compare([{"connector": formats | {"transforms": [step]}, "topic": TOPIC, "records": records} for step in steps])

    def test_flatten_fails_a_date_without_a_schema(self):
        formats = {f"{end}{side}_format": json_converter(self.rng, False) for end in ("input", "output") for side in ("", "_key")}
        steps = [{"type": CONNECT + "transforms.TimestampConverter$Value", "field": "at", "target.type": "Timestamp"},
                 {"type": CONNECT + "transforms.Flatten$Value"}]
        records = [{"origin_timestamp_us": 10**15, "headers": [], "payload": payload} for payload in ('{"at": 5}', '{"a": {"b": 1}}')]
        self.compare([{"connector": formats | {"transforms": steps, "output_format": STRING}, "topic": TOPIC, "records": records}])

    def test_debezium_transforms(self):
        self.compare([make_job(self.rng, True) for _ in range(100)])

    def test_sinks_insert_positions_and_route_to_any_name(self):
        self.compare([make_sink_job(self.rng) for _ in range(20)])

    def test_outbox_event_router(self):
        self.compare([make_outbox_job(self.rng) for _ in range(150)])

    def test_debezium_2_options(self):
        self.compare([make_job(self.rng, True, is_old=True) for _ in range(60)], f"{CACHE}/debezium-2/debezium-core-2.7.3.Final.jar")


if __name__ == "__main__":
    main()
