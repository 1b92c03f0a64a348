# SPDX-License-Identifier: Apache-2.0
"""Protobuf's JSON mapping, built-in imports and message indexes. Usage: protobuf_test.py FORMAT_CONVERT."""

import contextlib
import tempfile
import unittest
from pathlib import Path

from tests.integration.formats import interop_test
from tests.integration.formats.interop_test import BIG, JSON, convert, decode, encode, frame

CONNECT = {"connect_types": True}
WELL_KNOWN = "".join(f'import "google/protobuf/{name}.proto";' for name in ("any", "duration", "struct", "timestamp"))


def proto(fields, more="", syntax=3):
    Path("m.proto").write_text(f'syntax = "proto{syntax}"; {WELL_KNOWN} {more} message M {{ {fields} }}')
    return {"type": "protobuf", "schema": "m.proto", "message": "M"}


class Mapping(unittest.TestCase):
    def test_forbidden_values_are_refused(self):
        for fields, value in [
            ("repeated int32 a = 1;", [1, None, 2]),
            ("repeated M a = 1;", [None]),
            ("repeated int32 a = 1;", [[1], [2]]),
            ("repeated int32 a = 1;", 1),
            ("map<string, int32> a = 1;", {"k": None}),
            ("map<int32, int32> a = 1;", {"1": 1, "01": 2}),
            ("map<bool, int32> a = 1;", {"yes": 1}),
            ("bool a = 1;", "yes"),
            ("bool a = 1;", 1),
            ("uint32 a = 1;", -1),
            ("int32 a = 1;", ""),
            ("float a = 1;", 1e39),
            ("double a = 1;", "inf"),
            ("bytes a = 1;", "a b"),
            ("google.protobuf.Timestamp a = 1;", "2024-02-30T00:00:00Z"),
            ("google.protobuf.Timestamp a = 1;", "2024-01-01T00:00:00.0000000001Z"),
            ("google.protobuf.Duration a = 1;", "1"),
            ("google.protobuf.Struct a = 1;", {"id": BIG}),
            ("google.protobuf.Any a = 1;", {"@type": "x/Lost"}),
        ]:
            self.assertIn('bad cannot encode Protobuf: field "a"', encode(proto(fields), {"a": value}), (fields, value))
        self.assertIn("given twice", encode(proto("repeated int32 a_b = 1;"), {"a_b": [1], "aB": [2]}))
        self.assertIn("oneof", encode(proto("oneof o { int32 a = 1; int32 b = 2; }"), {"a": 0, "b": 0}))
        self.assertIn("required field is missing: a", encode(proto("required int32 a = 1;", syntax=2), {}))

    def test_other_forms_of_a_value(self):
        for fields, given, value in [
            ("int64 a = 1;", "007", 7),
            ("bool a = 1;", "true", True),
            ("float a = 1;", 1e-50, 0),
            ("bytes a = 1;", "-_8", "+/8="),
            ("bytes a = 1;", "\\xfbff", "+/8="),
            ("repeated bool a = 1;", "{t,f}", [True, False]),
            ("repeated sint64 a = 1;", f"{{1,-{BIG}}}", [1, -BIG]),
            ("google.protobuf.Timestamp a = 1;", "2024-03-01 12:00:00.5+01", "2024-03-01T11:00:00.500Z"),
            ("google.protobuf.Duration a = 1;", "-0.5s", "-0.500s"),
            ("oneof o { bool a = 1; int32 b = 2; }", False, False),
        ]:
            config = proto(fields)
            self.assertEqual(decode(config, encode(config, {"a": given})), {"a": value})

    def test_zero_fields_appear_and_optional_fields_come_last(self):
        config = proto("optional int32 c = 3; google.protobuf.Timestamp t = 2; M m = 5; int64 z = 9; repeated int32 r = 1;")
        self.assertEqual(convert(config, JSON, [b"\x12\0\x18\0\x2a\0"]), [b'{"m":{"z":0,"r":[]},"z":0,"r":[],"t":"1970-01-01T00:00:00Z","c":0}'])

    def test_extensions_and_groups(self):
        config = proto("repeated group G = 1 { optional int32 x = 2; } extensions 100;", "extend M { repeated string notes = 100; }", 2)
        payload, value = b"\x0b\x10\x05\x0c\xa2\x06\x01a\xa2\x06\x01b", {"g": [{"x": 5}], "[notes]": ["a", "b"]}
        self.assertEqual(decode(config, payload), value)
        self.assertEqual(encode(config, value), payload)

    def test_a_null_extension(self):
        config = proto("extensions 1;", "extend M { optional google.protobuf.Value v = 1; }", 2)
        self.assertEqual(encode(config, {"[v]": None}), b"\x0a\2\x08\0")
        self.assertEqual(decode(config, b"\x0a\2\x08\0"), {"[v]": None})

    def test_a_number_that_a_proto2_enum_lacks(self):
        config = proto("enum E { A = 1; } optional E e = 1;", syntax=2)
        self.assertEqual(decode(config, b"\x08\x05"), {"e": 5})
        self.assertIn("no such number", encode(config, {"e": 5}))

    def test_a_value_without_a_json_form_fails(self):
        self.assertIn('lacks the type "x/Y"', decode(proto("google.protobuf.Any a = 1;"), b"\x0a\x08\x0a\x03x/Y\x12\x01\0"))
        self.assertIn("invalid nanoseconds", decode(proto("google.protobuf.Timestamp a = 1;"), b"\x0a\x06\x10\xff\xff\xff\xff\x07"))


class Registry(unittest.TestCase):
    serve = interop_test.Registry.serve

    def read(self, text, payload, options=None):
        return convert(self.serve("protobuf", {"schemaType": "PROTOBUF", "schema": text}) | (options or {}), JSON, [frame(1) + payload])[0]

    def write(self, config, value):
        """Returns the registered text, and the payload after the schema id."""
        payload = encode(self.serve("protobuf", {"id": 1}) | config | {"subject": "s"}, value)
        self.assertIsInstance(payload, bytes)
        return self.requests[0][1]["schema"], payload[5:]

    def test_indexes_count_the_messages_in_the_registered_text(self):
        nested = "message First { optional int32 n = 1; } message Line { optional string sku = 1; }"
        config = proto(f"map<string, string> labels = 1; optional group G = 2 {{}} {nested}", "enum E { A = 0; }", 2)
        text, payload = self.write(config | {"message": "M.Line"}, {"sku": "A"})
        self.assertEqual(payload, b"\4\0\2\x0a\1A")
        for each in (text, Path("m.proto").read_text()):
            self.assertEqual(self.read(each, payload), b'{"sku":"A"}')

    def test_a_map_entry_that_the_text_declares_is_counted(self):
        entry = "message LabelsEntry { option map_entry = true; string key = 1; string value = 2; }"
        text = f'syntax = "proto3"; package p; message M {{ repeated LabelsEntry labels = 1; {entry} message A {{ int32 a = 1; }} message B {{}} }}'
        self.assertEqual(self.read(text, b"\4\0\2\x08\1"), b'{"a":1}')

    def test_other_index_forms(self):
        text = 'syntax = "proto3"; message M { map<string, string> labels = 1; message Line { string sku = 1; } }'
        self.assertEqual(self.read(text, b"\2\0"), b'{"labels":{}}')
        self.assertEqual(self.read(text, b"\4\0\2\x0a\1A"), b'{"sku":"A"}')
        for indexes in (b"\2\1", b"\2\2", b"\4\0\4", b"\1", b"\x0a\1A"):
            self.assertIn("message index is not in the schema", self.read(text, indexes))

    def test_built_in_imports(self):
        google = "calendar_period color date datetime dayofweek decimal expr fraction interval latlng localized_text money month"
        names = [f"google/type/{name}" for name in f"{google} phone_number postal_address quaternion timeofday".split()]
        imports = "".join(f'import "{name}.proto";' for name in [*names, "confluent/meta", "confluent/types/decimal", "confluent/type/variant"])
        option = '[(confluent.field_meta) = { params: [ { key: "connect.type", value: "int16" } ] }]'
        text, payload = self.write(proto(f"int32 n = 1 {option}; google.type.Money m = 2;", imports), {"n": 5, "m": {"units": 3}})
        self.assertEqual(self.read(text, payload), b'{"n":5,"m":{"currency_code":"","units":3,"nanos":0}}')

    def test_connect_types(self):
        imports = 'import "confluent/type/decimal.proto"; import "google/type/date.proto"; import "google/type/timeofday.proto";'
        fields = """message VariableScaleDecimal { int32 scale = 1; bytes value = 2; } bytes b = 5;
            confluent.type.Decimal d = 1; VariableScaleDecimal v = 2; google.type.Date day = 3; google.type.TimeOfDay at = 4;"""
        config = proto(fields, imports)
        text = rb'{"b":"\\x00ff","d":-19.90,"v":12345678901234567890.1,"day":"1969-03-01","at":"09:30:00.250"}'
        payload = convert(JSON, config, [text])[0]
        self.assertEqual(convert(config | CONNECT, JSON, [payload]), [text])
        self.assertEqual(decode(config, payload)["d"], {"value": "+Do=", "precision": 4, "scale": 2})
        self.assertIn("incomplete", decode(config | CONNECT, encode(config, {"day": {"month": 2, "day": 29}})))


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        unittest.main()
