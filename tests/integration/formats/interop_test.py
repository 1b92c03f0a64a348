# SPDX-License-Identifier: Apache-2.0
"""Checks the codecs against the official Python libraries. Usage: interop_test.py FORMAT_CONVERT. SLUICE_TEST_SEED repeats a run."""

import base64
import csv
import datetime
import http.server
import importlib.machinery
import importlib.util
import io
import json
import os
import random
import shutil
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import threading
import unittest
from decimal import Decimal
from pathlib import Path

import avro.io
import avro.schema
import flatbuffers

from tests.support.certificates import make_certificate
from tests.support.seed import choose_seed

CONVERT = os.path.abspath(sys.argv.pop(1))
SEED = choose_seed()
JSON = {"type": "json"}
EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)
BIG = 2**53 + 1

ORDER_PROTO = """syntax = "proto3"; package shop;
import "google/protobuf/timestamp.proto"; import "money.proto";
message First { int32 n = 1; }
message Order {
  message Line { string sku = 1; }
  enum State { NEW = 0; PAID = 1; }
  uint64 order_id = 1; repeated Line lines = 2; map<string, sint64> counts = 3; State state = 4; bytes blob = 5;
  google.protobuf.Timestamp at = 6; optional int32 rank = 7; Money total = 8; double ratio = 9; int32 zero_value = 10;
}"""
MONEY_PROTO = 'syntax = "proto3"; package shop; message Money { int64 cents = 1; }'
# Without a namespace, flatc writes __init__.py into the root directory.
ITEM_FBS = """namespace shop;
enum Color : byte { Red, Blue } struct Point { x: float; y: short; } table Note { text: string; } union Extra { Note }
table Item { id: ulong; ratio: double; color: Color = Blue; at: Point; tags: [string]; extra: Extra; on: bool = true; }
root_type Item;"""


def convert(source, target, payloads, wrapper=()):
    """Returns the converted bytes, or the failure as a string, for each payload."""
    lines = b"".join(base64.b64encode(payload) + b"\n" for payload in payloads)
    command = [*wrapper, CONVERT, json.dumps(source), json.dumps(target)]
    output = subprocess.run(command, input=lines, stdout=subprocess.PIPE, check=True, env={**os.environ, "no_proxy": "*"}).stdout
    return [base64.b64decode(line[3:]) if line.startswith(b"ok ") else line.decode() for line in output.split(b"\n")[:-1]]


def decode(source, payload, **options):
    result = convert(source, JSON, [payload])[0]
    return json.loads(result, **options) if isinstance(result, bytes) else result


def encode(target, value):
    return convert(JSON, target, [json.dumps(value).encode()])[0]


def record(*more, **fields):
    return {"type": "record", "name": "shop.Row", "fields": [{"name": name, "type": kind} for name, kind in fields.items()] + list(more)}


def logical(kind, name, /, **more):
    return {"type": kind, "logicalType": name, **more}


def avro_format(schema, reader=None):
    Path("writer.avsc").write_text(json.dumps(schema), encoding="utf-8-sig")
    Path("reader.avsc").write_text(json.dumps(reader))
    return {"type": "avro", "schema": "writer.avsc"} | ({"reader_schema": "reader.avsc"} if reader else {})


def avro_write(schema, value):
    out = io.BytesIO()
    avro.io.DatumWriter(avro.schema.parse(json.dumps(schema))).write(value, avro.io.BinaryEncoder(out))
    return out.getvalue()


def avro_read(schema, payload, reader=None):
    schemas = (avro.schema.parse(json.dumps(each)) for each in (schema, reader or schema))
    return avro.io.DatumReader(*schemas).read(avro.io.BinaryDecoder(io.BytesIO(payload)))


def frame(schema_id):
    return struct.pack(">bI", 0, schema_id)


class FormatTest(unittest.TestCase):
    def assert_survives_damage(self, config, payload):
        rng = random.Random(SEED)
        damaged = [payload[:size] for size in range(len(payload))]
        damaged += [bytes(rng.randrange(256) if rng.random() < 0.03 else byte for byte in payload) for _ in range(300)]
        results = convert(config, JSON, [*damaged, payload])
        self.assertEqual(len(results), len(damaged) + 1)
        self.assertEqual(json.loads(results[-1]), decode(config, payload))
        for result in results:
            self.assertTrue(isinstance(json.loads(result), dict) if isinstance(result, bytes) else result.startswith("bad "), result)


class Avro(FormatTest):
    def test_plain_types(self):
        schema = record(
            id="long",
            on="boolean",
            f="float",
            d="double",
            text="string",
            blob="bytes",
            next=["null", "Row"],
            state={"type": "enum", "name": "State", "symbols": ["A", "B"]},
            counts={"type": "map", "values": {"type": "array", "items": ["null", "int", "string"]}},
        )
        value = {"id": -(2**63), "on": True, "f": 1.5, "d": 5e-324, "text": "é\0😀", "blob": b"\xff\0", "next": None, "state": "B"}
        value["counts"] = {"a": [1, None, "x"], "b": []}
        shown = value | {"blob": "/wA="}
        value, shown = value | {"next": value}, shown | {"next": shown}
        config, payload = avro_format(schema), avro_write(schema, value)
        self.assertEqual(decode(config, payload), shown)
        self.assertEqual(encode(config, shown), payload)
        self.assert_survives_damage(config, payload)

    def test_logical_types(self):
        schema = record(
            price=logical("bytes", "decimal", precision=26, scale=3),
            fixed=logical("fixed", "decimal", name="F", size=12, precision=26, scale=3),
            day=logical("int", "date"),
            time=logical("long", "time-micros"),
            at=logical("long", "timestamp-micros"),
            ms=logical("long", "timestamp-millis"),
        )
        rng, values, shown = random.Random(SEED), [], []
        for unscaled in [0, 1, -1, 127, 128, -128, -129, -256] + [rng.randrange(-(10**25), 10**25) for _ in range(100)]:
            at = EPOCH + datetime.timedelta(microseconds=rng.randrange(-(2**52), 2**52))
            price, ms = Decimal(unscaled).scaleb(-3), at.replace(microsecond=5000)
            values.append({"price": price, "fixed": price, "day": at.date(), "time": at.time(), "at": at, "ms": ms})
            shown.append(values[-1] | {"day": f"{at:%F}", "time": f"{at:%T.%f}", "at": f"{at:%FT%T.%f}Z", "ms": f"{at:%FT%T}.005Z"})
        config = avro_format(schema)
        decoded = convert(config, JSON, [avro_write(schema, value) for value in values])
        self.assertEqual([json.loads(text, parse_float=Decimal) for text in decoded], shown)
        self.assertEqual([avro_read(schema, payload) for payload in convert(JSON, config, decoded)], values)
        self.assertEqual(encode(avro_format(logical("long", "timestamp-millis")), "1970-01-01T01:30:00+01:30"), b"\0")

    def test_evolution(self):
        old = record(id="int", gone={"type": "array", "items": "string"}, note="string")
        new = record({"name": "region", "type": "string", "default": "eu"}, note=["null", "string"], id="long")
        payload = avro_write(old, {"id": 7, "gone": ["x"], "note": "n"})
        self.assertEqual(decode(avro_format(old, new), payload), avro_read(old, payload, new))
        self.assertEqual(avro_read(new, encode(avro_format(new), {"id": 1})), {"id": 1, "note": None, "region": "eu"})
        renamed = record({"name": "key", "aliases": ["id"], "type": "double"}, {"name": "b", "type": "bytes", "default": "ÿ"})
        self.assertEqual(decode(avro_format(old, renamed), payload), {"key": 7, "b": "/w=="})
        self.assertIn("no default", decode(avro_format(old, record(other="int")), payload))
        self.assertIn('field "id": it was written as int', decode(avro_format(old, record(id="string")), payload))

    def test_values_are_never_changed_to_fit(self):
        for kind, value in [
            ("int", 2**31),
            ("long", 1.5),
            ("long", "1"),
            ("string", 1),
            ("float", 1e300),
            (logical("int", "date"), "2023-02-29"),
            (logical("bytes", "decimal", precision=4, scale=1), 1.25),
            (logical("long", "timestamp-millis"), "2024-01-01T00:00:00.0001Z"),
        ]:
            self.assertIn('bad cannot encode Avro: field "a"', encode(avro_format(record(a=kind)), {"a": value}))
        self.assertIn('no field "b"', encode(avro_format(record()), {"b": 1}))
        self.assertEqual(encode(avro_format(record()) | {"ignore_unknown_fields": True}, {"b": 1}), b"")
        self.assertEqual(avro_read(["double", "long"], encode(avro_format(["double", "long"]), BIG)), BIG)

    def test_a_union_takes_the_branch_that_drops_least(self):
        schema = [record({"name": "a", "type": "int", "default": 0}), record(b="int") | {"name": "B"}]
        for value in ({"b": 1}, {"b": 1, "other": 2}):
            self.assertEqual(avro_read(schema, encode(avro_format(schema) | {"ignore_unknown_fields": True}, value)), {"b": 1})

    def test_limits_and_bad_schemas(self):
        self.assertIn("limit", decode(avro_format({"type": "array", "items": "null"}), avro_write("long", 2**62)))
        self.assertIn("limit", decode(avro_format(record(next=["null", "Row"])), b"\2" * 100_000))
        self.assertRegex(decode(avro_format(record(a="lng")), b""), 'config /schema .*field "a": unknown type "lng"')


class Protobuf(FormatTest):
    def test_both_ways(self):
        messages = importlib.import_module("order_pb2")
        shown = {"order_id": 2**64 - 1, "lines": [{"sku": "é"}], "counts": {"a": -BIG}, "state": "PAID", "total": {"cents": BIG}, "ratio": 0.1 + 0.2}
        order = messages.Order(**shown, blob=b"\xff", at={"seconds": 1, "nanos": 5})
        shown |= {"blob": "/w==", "at": "1970-01-01T00:00:01.000000005Z", "zero_value": 0}
        for schema in ("order.desc", "order.proto"):
            config = {"type": "protobuf", "schema": schema, "message": "shop.Order"}
            self.assertEqual(decode(config, order.SerializeToString()), shown)
            self.assertEqual(messages.Order.FromString(encode(config, shown)), order)
        self.assert_survives_damage(config, order.SerializeToString())
        for value in ({"nope": 1}, {"rank": 2**31}, {"rank": 1.5}, {"state": "LOST"}, [1]):
            self.assertIn("bad cannot encode", encode(config, value))

    def test_evolution(self):
        messages = importlib.import_module("order_pb2")
        Path("old.proto").write_text('syntax = "proto3"; message Order { uint32 id = 1; string gone = 20; }')
        config = {"type": "protobuf", "schema": "old.proto"}
        self.assertEqual(decode(config, messages.Order(order_id=3, ratio=1).SerializeToString()), {"id": 3, "gone": ""})
        self.assertEqual(messages.Order.FromString(encode(config, {"id": 3, "gone": "x"})).order_id, 3)

    def test_values_are_never_changed_to_fit(self):
        Path("two.proto").write_text('syntax = "proto2"; message Two { optional string s = 1; optional int64 n = 2; }')
        config = {"type": "protobuf", "schema": "two.proto"}
        self.assertIn("not valid UTF-8", decode(config, b"\n\3a\xffb"))
        self.assertEqual(decode(config, convert(JSON, config, [b'{"n": %d.0}' % BIG])[0]), {"n": BIG})
        for number in (-(2**63) - 1, 1.5):
            self.assertIn("bad cannot encode", encode(config, {"n": number}))

    def test_bad_schemas(self):
        Path("bad.proto").write_text('syntax = "proto3";\nmessage A { int32 = 1; }')
        self.assertIn("bad.proto:2:19", decode({"type": "protobuf", "schema": "bad.proto"}, b""))
        self.assertIn("shop.First, shop.Order", decode({"type": "protobuf", "schema": "order.desc"}, b""))


class FlatBuffers(FormatTest):
    def test_both_ways(self):
        items = importlib.import_module("shop.Item")
        item = items.ItemT()
        item.id, item.ratio, item.tags, item.extraType = 2**64 - 1, 1.2345678901234567e-20, ["é"], 1
        item.at, item.extra = importlib.import_module("shop.Point").PointT(), importlib.import_module("shop.Note").NoteT()
        item.at.x, item.at.y, item.extra.text = 0.1, -2, "n"
        builder = flatbuffers.Builder()
        builder.Finish(item.Pack(builder))
        config, payload = {"type": "flatbuffers", "schema": "item.fbs"}, bytes(builder.Output())
        shown = {"id": item.id, "ratio": item.ratio, "color": "Blue", "at": {"x": 0.1, "y": -2}, "tags": ["é"], "on": True}
        shown |= {"extra_type": "Note", "extra": {"text": "n"}}
        self.assertEqual(decode(config, payload), shown)
        bad, first, second = convert(JSON, config, [b'{"id": 1, "nope": 1}'] + [json.dumps(shown).encode()] * 2)
        self.assertIn("nope", bad)
        self.assertEqual(first, second)
        back = items.ItemT.InitFromObj(items.Item.GetRootAs(first))
        self.assertEqual((back.id, back.ratio, back.at.y, back.tags, back.extra.text), (item.id, item.ratio, -2, ["é".encode()], b"n"))
        self.assertEqual(decode(config, encode(config, {"ratio": "-Infinity"}))["ratio"], "-Infinity")
        self.assert_survives_damage(config, payload)

    def test_values_are_never_changed_to_fit(self):
        config = {"type": "flatbuffers", "schema": "item.fbs"}
        for value in ({"at": {"x": 1e300, "y": 0}}, {"on": 2}, {"color": "Red Blue"}, {"extra_type": "Note", "extra": ["n"]}, {"tags": [None]}):
            self.assertIn("bad cannot encode", encode(config, value))


class Csv(FormatTest):
    def test_both_ways(self):
        config, row, out = {"type": "csv", "columns": ["a", "b", "c"]}, {"a": " 007", "b": 'x,"y"\r\nz', "c": ""}, io.StringIO()
        csv.writer(out).writerow(row.values())
        self.assertEqual(decode(config, out.getvalue().encode()), row)
        self.assertEqual(next(csv.reader([encode(config, row).decode()])), list(row.values()))
        self.assertEqual(encode(config, {"a": "=1+1", "b": -1}), b"'=1+1,-1,")
        results = convert(config, JSON, [b"a,b,c", b"1,2", b"1,2\n3", b'1,2,"3'])
        self.assertEqual([result.split()[0] for result in results], ["filtered", "bad", "bad", "bad"])

    def test_null_markers_and_escapes(self):
        config = {"type": "csv", "columns": ["a", "b", "c"]}
        tsv = {**config, "delimiter": "\t", "quoting": "none"}
        for settings, row, line in [({**config, "null_values": [""]}, {"a": None, "b": "", "c": "x"}, b',"",x'),
                                    ({**config, "null_values": ["NA"], "escape": "\\"}, {"a": None, "b": "NA", "c": "\\,"}, b'NA,"NA","\\\\,"'),
                                    ({**tsv, "escape": "\\"}, {"a": None, "b": "\\N", "c": '"x\ty\n'}, b'\\N\t\\\\N\t"x\\ty\\n')]:
            self.assertEqual(encode(settings, row), line)
            self.assertEqual(decode(settings, line), row)
        self.assertIn("set `escape`", encode(tsv, {"a": "x\ty"}))
        self.assertIn("null_values", encode({**tsv, "null_values": ["NA"]}, {"a": "NA"}))


class ScriptedRegistry(http.server.BaseHTTPRequestHandler):
    def respond(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.requests.append((self.path, json.loads(body or "null"), self.headers["Authorization"]))
        status, response = self.server.responses.pop(0)
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(response).encode())

    def do_GET(self):
        self.respond()

    def do_POST(self):
        self.respond()

    def log_message(self, *_):
        pass


class Registry(FormatTest):
    def serve(self, kind, *responses, identity=None):
        server = http.server.HTTPServer(("127.0.0.1", 0), ScriptedRegistry)
        if identity:
            context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
            context.load_cert_chain(*identity)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        server.responses = [each if isinstance(each, tuple) else (200, each) for each in responses]
        server.requests = self.requests = []
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return {"type": kind, "registry": f"{'https' if identity else 'http'}://127.0.0.1:{server.server_port}/", "timeout": "1m"}

    def test_ca_file_replaces_the_system_cas(self):
        os.mkdir("certs")
        (public, key), (private, _) = make_certificate("certs", "public"), make_certificate(".", "private")
        subprocess.run(["openssl", "rehash", "certs"], check=True)
        shutil.copy(public, "certs/ca-certificates.crt")
        # In a private mount namespace the test's CA is a system CA. Root needs no user namespace, which a chroot cannot have.
        is_privileged = subprocess.run(["unshare", "-m", "true"], capture_output=True, check=False).returncode == 0
        wrapper = ["unshare", "-m" if is_privileged else "-rm", "sh", "-c", 'mount --bind certs /etc/ssl/certs && exec "$@"', "sh"]
        config = self.serve("avro", *[{"schema": '"long"'}] * 3, identity=(public, key))
        default, pinned, other = (convert(config | ca, JSON, [frame(1) + b"\2"], wrapper)[0] for ca in ({}, {"ca_file": public}, {"ca_file": private}))
        self.assertEqual((default, pinned), (b"1", b"1"))
        self.assertRegex(str(other), "^retry .*certificate")

    def test_avro_versions_resolve_to_the_reader_and_are_cached(self):
        old, new = record(a="int"), record({"name": "b", "type": "string", "default": "-"}, a="long")
        avro_format(old, new)
        config = self.serve("avro", {"schema": json.dumps(old)}, {"schema": json.dumps(new)}) | {"reader_schema": "reader.avsc", "token": "t"}
        payloads = [frame(1) + avro_write(old, {"a": 1}), frame(70_000) + avro_write(new, {"a": 2, "b": "x"})]
        self.assertEqual(convert(config, JSON, payloads * 2), [b'{"a":1,"b":"-"}', b'{"a":2,"b":"x"}'] * 2)
        self.assertEqual(self.requests, [("/schemas/ids/1", None, "Bearer t"), ("/schemas/ids/70000", None, "Bearer t")])

    def test_registers_a_schema_file(self):
        config = self.serve("avro", (409, {"message": "incompatible"}), {"id": 300}) | avro_format("long")
        refused, written = convert(JSON, config | {"subject": "a/b", "username": "u", "password": "p"}, [b"5"] * 2)
        self.assertRegex(refused, "^retry .*incompatible")
        self.assertEqual(written, frame(300) + avro_write("long", 5))
        self.assertEqual(self.requests[1], ("/subjects/a%2Fb/versions", {"schema": '"long"'}, "Basic dTpw"))

    def test_protobuf_message_indexes_and_references(self):
        messages = importlib.import_module("order_pb2")
        order = {"schemaType": "PROTOBUF", "schema": ORDER_PROTO, "references": [{"name": "money.proto", "subject": "m", "version": 2}]}
        money = {"schemaType": "PROTOBUF", "schema": MONEY_PROTO}
        for kind, indexes, value in [(messages.First, b"\0", {"n": 1}), (messages.Order.Line, b"\4\2\0", {"sku": "x"})]:
            payload = frame(9) + indexes + kind(**value).SerializeToString()
            self.assertEqual(decode(self.serve("protobuf", order, money), payload), value)
            config = self.serve("protobuf", {"id": 9}, order, money) | {"subject": "o", "message": kind.DESCRIPTOR.full_name}
            self.assertEqual(encode(config, value), payload)
            self.assertEqual([each[0] for each in self.requests], ["/subjects/o/versions/latest", "/schemas/ids/9", "/subjects/m/versions/2"])

    def test_only_an_unusable_id_is_the_fault_of_the_record(self):
        outages = [(503, {}), (401, {}), (404, {"error_code": 404}), (200, "login page"), (200, {})]
        config = self.serve("avro", *outages, {"schemaType": "JSON", "schema": "{}"}, {"schema": '"long"'})
        results = convert(config, JSON, [frame(1) + b"\2"] * 6 + [frame(2) + b"\2", b"unframed"])
        self.assertEqual([result.split()[0] for result in results], ["retry"] * 5 + ["bad", b"1", "bad"])
        with socket.socket() as silent:
            silent.bind(("127.0.0.1", 0))
            config = {"type": "avro", "registry": f"http://127.0.0.1:{silent.getsockname()[1]}", "timeout": "100ms"}
            self.assertRegex(decode(config, frame(1)), "^retry ")
            silent.listen()
            self.assertRegex(encode(config | {"subject": "s"}, 1), "^retry ")


def load_generated(name, folder):
    spec = importlib.machinery.PathFinder.find_spec(name, [folder])
    sys.modules[name] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(sys.modules[name])


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        Path("order.proto").write_text(ORDER_PROTO)
        Path("money.proto").write_text(MONEY_PROTO)
        Path("item.fbs").write_text(ITEM_FBS)
        subprocess.run(["protoc", "--python_out=.", "--include_imports", "-oorder.desc", "money.proto", "order.proto"], check=True)
        subprocess.run(["flatc", "--python", "--gen-object-api", "item.fbs"], check=True)
        for generated in "money_pb2", "order_pb2", "shop":
            load_generated(generated, folder)
        unittest.main()
