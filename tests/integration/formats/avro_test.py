# SPDX-License-Identifier: Apache-2.0
"""Avro's unions, logical types, schema validation and limits. Usage: avro_test.py FORMAT_CONVERT."""

import contextlib
import json
import struct
import tempfile
import unittest
import uuid
from decimal import Decimal

from tests.integration.formats import interop_test
from tests.integration.formats.interop_test import JSON, avro_format, avro_read, avro_write, convert, decode, encode, frame, logical, record

NAMED = {"unions": "named"}
CONNECT = {"connect_types": True}


def event(name, *more, **fields):
    return record(*more, **fields) | {"name": name}


def enum(name, *symbols):
    return {"type": "enum", "name": name, "symbols": symbols}


def array(items):
    return {"type": "array", "items": items}


def connect(kind, name, **parameters):
    return {"type": kind, "connect.name": name, "connect.parameters": parameters}


class Unions(unittest.TestCase):
    EVENTS = (event("shop.Created", id="long"), event("shop.Cancelled", id="long"))

    def test_the_branch_survives(self):
        for schema, payload in [
            (self.EVENTS, b"\2\4"),
            (["int", "long"], b"\2\4"),
            (["long", "double"], b"\2" + struct.pack("<d", 1)),
            (["string", logical("int", "date")], b"\2\4"),
            ([enum("E", "A"), "string"], b"\2\2A"),
            ([event("R", a="int"), {"type": "map", "values": "int"}], b"\2\2\2a\4\0"),
            ([event("Bought", item=self.EVENTS), event("Sold", item=["shop.Created", "shop.Cancelled"])], b"\2\2\4"),
        ]:
            config = avro_format(schema)
            self.assertEqual(convert(config, config, [payload]), [payload], schema)

    def test_an_ambiguous_value_is_refused(self):
        for schema, value in [
            (self.EVENTS, {"id": 1}),
            ([event("R", a="int"), {"type": "map", "values": "int"}], {"a": 1}),
            ([enum("E", "A"), "string"], "A"),
            (["string", logical("int", "date")], "2024-03-01"),
            ([logical("int", "date"), "long"], 5),
        ]:
            config = avro_format(schema)
            self.assertIn("the value fits both", encode(config, value), schema)
            self.assertEqual(encode(config | {"unions": "first_match"}, value)[0], 0)

    def test_an_unambiguous_value_finds_its_branch(self):
        small, large = event("Small", x="int"), event("Large", x="int", y=["null", "int"])
        for schema, value, branch in [
            ([small, large], {"x": 1, "y": 2}, 1),
            ([large, small], {"x": 1}, 1),
            ([event("A", kind=enum("KA", "A")), event("B", kind=enum("KB", "B"))], {"kind": "B"}, 1),
            (["null", "int", "long", "double"], 2**40, 2),
            (["bytes", "string"], "abcd", 1),
            ([logical("bytes", "decimal", precision=4), "string"], "12", 1),
            ([logical("int", "date"), "string"], "soon", 1),
        ]:
            self.assertEqual(encode(avro_format(schema), value)[0], branch * 2, schema)

    def test_named_form(self):
        config = avro_format(record({"name": "note", "type": ["string", "null"], "default": "-"}, what=["null", *self.EVENTS])) | NAMED
        self.assertEqual(decode(config, b"\4\2\2"), {"what": {"shop.Cancelled": {"id": 1}}, "note": None})
        self.assertEqual(encode(config, {"what": {"Cancelled": {"id": 1}}}), b"\4\2\0\2-")
        self.assertIn('no branch "Lost"; it has: null, shop.Created, shop.Cancelled', encode(config, {"what": {"Lost": {}}}))
        self.assertIn("one field that names", encode(config, {"what": None, "note": "x"}))
        self.assertEqual(decode(avro_format("int", ["null", "long"]) | NAMED, b"\2"), {"long": 1})

    def test_many_and_deep_unions_are_within_the_limits(self):
        config = avro_format(array([event(name.upper(), **{name: "long"}) for name in "abc"]))
        self.assertEqual(encode(config, [{"c": 1}] * 50_000), avro_write("long", 50_000) + b"\4\2" * 50_000 + b"\0")
        # Only the last field tells the branches apart, so trying each one at each level would take 2^60 steps.
        second = event("B", next=["null", "A", "B"], last="string")
        value = None
        for _ in range(60):
            value = {"next": value, "last": "x"}
        config = avro_format([event("A", next=["null", "A", second], last="int"), "B"])
        self.assertEqual(encode(config, value), b"\2" + b"\4" * 59 + b"\0" + b"\2x" * 60)


class LogicalTypes(unittest.TestCase):
    def test_both_ways(self):
        name = uuid.UUID("00112233-4455-6677-8899-aabbccddeeff")
        for kind, payload, text in [
            (logical("fixed", "uuid", name="U", size=16), name.bytes, f'"{name}"'),
            (logical("fixed", "duration", name="D", size=12), struct.pack("<3I", 1, 2, 2**32 - 1), '{"months":1,"days":2,"milliseconds":4294967295}'),
            (logical("bytes", "big-decimal"), b"\x08\x04\xfb\x1e\x04", "-12.50"),
        ]:
            self.assertEqual(convert(avro_format(kind), JSON, [payload]), [text.encode()])
            self.assertEqual(convert(JSON, avro_format(kind), [text.encode()]), [payload])

    def test_accepted_forms(self):
        for text in ("1970-01-01 00:00:01+00", "1970-01-01T01:00:01+0100", "1970-01-01T00:00:01.000000Z"):
            self.assertEqual(encode(avro_format(logical("long", "timestamp-millis")), text), avro_write("long", 1000))
        self.assertEqual(encode(avro_format("float"), 1e-50), struct.pack("<f", 0))
        self.assertEqual(convert(JSON, avro_format("double"), [b"-1e-400"]), [struct.pack("<d", -0.0)])
        self.assertEqual(encode(avro_format(logical("fixed", "decimal", name="F", size=1, precision=3)), -128), b"\x80")

    def test_distant_times_keep_their_meaning(self):
        millis, micros = logical("long", "timestamp-millis"), logical("long", "timestamp-micros")
        for kind, number, text in [
            (millis, 253402300800000, "+10000-01-01T00:00:00.000Z"),
            (millis, -62135769600000, "0000-12-30T00:00:00.000Z"),
            (millis, 2**63 - 1, "+292278994-08-17T07:12:55.807Z"),
            (millis, -(2**63), "-292275055-05-16T16:47:04.192Z"),
            (logical("long", "local-timestamp-micros"), 2**63 - 1, "+294247-01-10T04:00:54.775807"),
            (logical("int", "date"), -719529, "-0001-12-31"),
            (logical("int", "date"), 2**31 - 1, "+5881580-07-11"),
            (logical("int", "date"), -(2**31), "-5877641-06-23"),
        ]:
            self.assertEqual(decode(avro_format(kind), avro_write("long", number)), text)
            self.assertEqual(encode(avro_format(kind), text), avro_write("long", number))
        for number in (253402300800000, -62135769600000):
            value = decode(avro_format(millis), avro_write("long", number))
            self.assertEqual(encode(avro_format(micros), value), avro_write("long", number * 1000))
        self.assertIn("bad cannot encode", encode(avro_format(micros), "+292278994-08-17T07:12:55.807Z"))
        for text in ("+10100-02-29", "+5881580-07-12", "0000-00-00", "-1-01-01", "+9999999999-01-01"):
            self.assertIn("bad cannot encode", encode(avro_format(logical("int", "date")), text), text)

    def test_a_time_outside_the_day_keeps_its_unit(self):
        millis, micros = logical("int", "time-millis"), logical("long", "time-micros")
        for number, text in [(86_400_000, "24:00:00.000"), (-1, "-00:00:00.001"), (2**31 - 1, "596:31:23.647"), (-90_000_000, "-25:00:00.000")]:
            self.assertEqual(decode(avro_format(millis), avro_write("long", number)), text)
            self.assertEqual(encode(avro_format(micros), text), avro_write("long", number * 1000))
        for number in (2**63 - 1, -(2**63)):
            text = decode(avro_format(micros), avro_write("long", number))
            self.assertEqual(encode(avro_format(micros), text), avro_write("long", number))
        for text in ("597:00:00", "25:00:00.0001", "25:60:00", "--01:00:00", "1:00:00", "9" * 20 + ":00:00"):
            self.assertIn("bad cannot encode", encode(avro_format(millis), text), text)

    def test_refused_forms(self):
        for kind, value in [
            (logical("long", "timestamp-nanos"), "1970-01-01T00:00:00.0000000001Z"),
            (logical("long", "timestamp-nanos"), "2300-01-01T00:00:00Z"),
            (logical("long", "timestamp-millis"), "1970-01-01T00:00:00"),
            (logical("long", "local-timestamp-millis"), "1970-01-01T00:00:00+01:00"),
            (logical("int", "time-millis"), "23:59:60"),
            (logical("int", "date"), "1970-01-01T10:00:00Z"),
            (logical("fixed", "uuid", name="U", size=16), "0011223g-4455-6677-8899-aabbccddeeff"),
            (logical("fixed", "duration", name="D", size=12), {"months": -1, "days": 0, "milliseconds": 0}),
        ]:
            self.assertIn("bad cannot encode", encode(avro_format(kind), value), value)

    def test_postgres_text(self):
        for kind, text, value in [
            (["null", "bytes"], "\\x00ff", b"\0\xff"),
            (array(["null", "long"]), "{1,NULL,-9223372036854775808}", [1, None, -(2**63)]),
            (array("string"), r'{a,"NULL","","x \"y\", \\",1}', ["a", "NULL", "", 'x "y", \\', "1"]),
            (array(array("boolean")), "{{t,f},{f,t}}", [[True, False], [False, True]]),
            (array("bytes"), r'{"\\x01","\\x"}', [b"\1", b""]),
            (array("double"), "{1e+20,Infinity}", [1e20, float("inf")]),
            (array(logical("bytes", "decimal", precision=4, scale=2)), "{1.10}", [Decimal("1.10")]),
            (["null", array("int")], "{}", []),
            ([array("int"), "string"], "{1}", "{1}"),
        ]:
            self.assertEqual(avro_read(kind, encode(avro_format(kind), text)), value)
        for text in ("[0:1]={a,b}", "{a,NULL}", "{{a}}", '{"a":1}', '{"a', "{(1,1),(0,0);(2,2),(1,1)}", "{" * 100_000):
            self.assertIn("bad cannot encode", encode(avro_format(array("string")), text))

    def test_connect_types(self):
        data, time = "org.apache.kafka.connect.data.", "io.debezium.time."
        variable = event("io.debezium.data.VariableScaleDecimal", scale="int", value="bytes")
        for kind, stored, text in [
            (connect("bytes", data + "Decimal", scale="2"), b"\xf8\x31", "-19.99"),
            (connect("bytes", data + "Decimal", scale="-3"), b"\x07", "7000"),
            (variable, {"scale": 2, "value": b"\0\x9c"}, "1.56"),
            (connect("int", data + "Date"), 19783, '"2024-03-01"'),
            (connect("int", data + "Time"), 86_399_999, '"23:59:59.999"'),
            (connect("long", data + "Timestamp"), -1, '"1969-12-31T23:59:59.999Z"'),
            (connect("int", time + "Date"), -735160, '"0044-03-15 BC"'),
            (connect("int", time + "Date"), 2145042905, '"5874897-12-31"'),
            (connect("long", time + "MicroTime"), -3020399000000, '"-838:59:59.000000"'),
            (connect("long", time + "MicroTimestamp"), -6795364578871000, '"1754-08-30T22:43:41.129000"'),
            (connect("long", time + "MicroTimestamp"), 9223372036825200000, '"infinity"'),
            (connect("long", time + "NanoTimestamp"), 1, '"1970-01-01T00:00:00.000000001"'),
            (connect("string", time + "ZonedTimestamp"), "2024-03-01T00:00:00Z", '"2024-03-01T00:00:00Z"'),
            (connect("bytes", "io.debezium.data.Bits", length="10"), b"\1\1", '"0100000001"'),
            ("bytes", b"\0\xff", r'"\\x00ff"'),
            ("bytes", b"__debezium_unavailable_value", '"__debezium_unavailable_value"'),
        ]:
            schema = ["null", kind]
            self.assertEqual(convert(avro_format(schema) | CONNECT, JSON, [avro_write(schema, stored), b"\0"]), [text.encode(), b"null"])
        self.assertEqual(decode(avro_format(connect("int", time + "Date")), b"\2"), 1)
        self.assertIn('no "scale"', decode(avro_format(connect("bytes", data + "Decimal")) | CONNECT, b"\2\1"))
        self.assertIn("outside the years", decode(avro_format(connect("int", time + "Date")) | CONNECT, avro_write("int", -(2**31))))

    def test_the_writer_gives_the_scale(self):
        old, new = (connect("bytes", "org.apache.kafka.connect.data.Decimal", scale=scale) for scale in "13")
        self.assertEqual(convert(avro_format(old, new) | CONNECT, JSON, [b"\2\x0f"]), [b"1.5"])


class Schemas(unittest.TestCase):
    serve = interop_test.Registry.serve

    def test_an_invalid_file_is_refused(self):
        for schema, message in [
            (enum("E", "A") | {"default": "Z"}, 'the default "Z" is not one of the symbols'),
            (enum("E", "1st"), '"1st" is not a valid symbol'),
            (record({"name": "a", "type": "string", "default": None}), 'the default of "a" is invalid'),
            (record({"name": "a", "type": ["int", "null"], "default": "null"}), 'the default of "a" is invalid'),
            (record({"name": "a", "type": "Row", "default": {}}), "limit of 128 levels"),
            (["int", logical("int", "date")], "has the branch int twice"),
            (event("a-b"), '"a-b" is not a valid name'),
            (record(**{"a b": "int"}), '"a b" is not a valid field name'),
        ]:
            self.assertRegex(encode(avro_format(schema), {}), f"^config /schema .*{message}")
            self.assertRegex(decode(avro_format("int", schema), b""), f"^config /reader_schema .*{message}")

    def test_a_namespace_may_have_hyphens(self):
        self.assertEqual(encode(avro_format(event("my-team.Row", a="int")), {"a": 1}), b"\2")

    def test_data_with_a_careless_registry_schema_is_read(self):
        schema = event("my-team.a-b", {"name": "id", "type": "string", "default": None})
        self.assertEqual(decode(self.serve("avro", {"schema": json.dumps(schema)}), frame(1) + b"\2x"), {"id": "x"})

    def test_a_name_wins_over_an_alias(self):
        reader = record({"name": "b", "aliases": ["a"], "type": "int"})
        self.assertEqual(decode(avro_format(record(b="int", a="int"), reader), b"\2\4"), {"b": 1})


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        unittest.main()
