# SPDX-License-Identifier: Apache-2.0
"""Compares Protobuf round trips with the official library over random schemas.

Usage: protobuf_property_test.py FORMAT_CONVERT. SLUICE_TEST_SEED repeats a run, and SCHEMAS sets the number of schemas.
"""

import contextlib
import itertools
import json
import math
import os
import random
import struct
import subprocess
import tempfile
import unittest
from pathlib import Path

from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from google.protobuf.descriptor import FieldDescriptor

from tests.integration.formats.interop_test import JSON, SEED, convert

SCHEMAS = int(os.environ.get("SCHEMAS", "20"))
KEYS = ["int32", "int64", "uint32", "uint64", "sint32", "sint64", "fixed32", "fixed64", "sfixed32", "sfixed64", "bool", "string"]
SCALARS = [*KEYS, "float", "double", "bytes"]
WELL_KNOWN = ["Timestamp", "Duration", "FieldMask", "Struct", "Value", "ListValue", "Any", "Empty", "Int64Value", "BytesValue", "BoolValue"]
IMPORTS = ["any", "duration", "empty", "field_mask", "struct", "timestamp", "wrappers"]
INTEGERS = {
    FieldDescriptor.CPPTYPE_INT32: (-(2**31), 2**31),
    FieldDescriptor.CPPTYPE_INT64: (-(2**63), 2**63),
    FieldDescriptor.CPPTYPE_UINT32: (0, 2**32),
    FieldDescriptor.CPPTYPE_UINT64: (0, 2**64),
}


class RandomSchema:
    def __init__(self, rng):
        self.rng, self.proto2, self.numbers = rng, rng.random() < 0.5, itertools.count(1)

    def kind(self):
        return self.rng.choice([self.rng.choice(SCALARS)] * 3 + ["E", "Root", "Other", "google.protobuf." + self.rng.choice(WELL_KNOWN)])

    def named(self):
        number = next(self.numbers)
        return f"{self.rng.choice(['f', 'snake_case_x', 'camelCase'])}{number} = {number}"

    def member(self, depth):
        rng, number = self.rng, next(self.numbers)
        label = rng.choice(["optional", "repeated", "optional" if self.proto2 else ""])
        makers = [lambda: f"{label} {self.kind()} {self.named()};"] * 4 + [
            lambda: f"map<{rng.choice(KEYS)}, {self.kind()}> {self.named()};",
            lambda: f"oneof o{number} {{ {self.kind()} {self.named()}; {self.kind()} {self.named()}; }}",
        ]
        if depth > 0:
            makers.append(lambda: f"message N{number} {{ {self.body(depth - 1)} }} {label} N{number} {self.named()};")
        if self.proto2:
            makers.append(lambda: f"{rng.choice(['optional', 'required'])} sint32 {self.named()} [default = 7];")
        if self.proto2 and depth > 0:
            makers.append(lambda: f"{label} group G{number} = {number} {{ {self.body(depth - 1)} }}")
        return rng.choice(makers)()

    def body(self, depth):
        return " ".join(self.member(depth) for _ in range(self.rng.randrange(1, 7)))

    def file(self, package):
        lines = [f'syntax = "proto{2 if self.proto2 else 3}"; package {package};']
        lines += [f'import "google/protobuf/{name}.proto";' for name in IMPORTS]
        lines += ["enum E { ZERO = 0; ONE = 1; MINUS = -5; }", f"message Other {{ {self.body(0)} }}"]
        lines.append(f"message Root {{ {self.body(2)} {'extensions 5000 to 5001;' if self.proto2 else ''} }}")
        if self.proto2:
            # The library cannot parse a repeated or null extension from JSON, so protobuf_test.py covers those.
            one, two = (self.kind().replace("protobuf.Value", "protobuf.Struct") for _ in range(2))
            lines.append(f"extend Root {{ optional {one} one = 5000; optional {two} two = 5001; }}")
        return "\n".join(lines)


class RandomMessage:
    def __init__(self, rng, factory, package):
        self.rng, self.factory, self.package = rng, factory, package

    def new(self, name):
        return self.factory.GetPrototype(self.factory.pool.FindMessageTypeByName(name))()

    def scalar(self, field):
        rng = self.rng
        if field.cpp_type in INTEGERS:
            low, high = INTEGERS[field.cpp_type]
            return rng.choice([0, 1, low, high - 1, rng.randrange(low, high)])
        if field.enum_type:
            return rng.choice([0, 1, -5] + ([9] if field.file.syntax == "proto3" else []))
        if field.type in (field.TYPE_FLOAT, field.TYPE_DOUBLE):
            code = "f" if field.type == field.TYPE_FLOAT else "d"
            number = rng.choice([0.0, 0.1, 1e15, -math.inf, math.nan, struct.unpack(code, rng.randbytes(struct.calcsize(code)))[0]])
            return math.nan if math.isnan(number) else number
        if field.type == field.TYPE_BYTES:
            return rng.randbytes(rng.randrange(5))
        return rng.random() < 0.5 if field.type == field.TYPE_BOOL else rng.choice(["", "1", "true", "{1}", 'é\0"\\😀'])

    def dynamic(self, depth):
        inner = [[self.dynamic(depth - 1)], {"@type": self.dynamic(depth - 1), "": None}] if depth > 0 else []
        return self.rng.choice([None, True, 1.5, 2.0**60, "NaN", [], {}, *inner])

    def fill_well_known(self, message, depth):
        rng, name = self.rng, message.DESCRIPTOR.name
        nanos = rng.choice([0, 5_000_000, 7000, rng.randrange(10**9)])
        if name == "Timestamp":
            message.seconds, message.nanos = rng.choice([0, rng.randrange(-62135596800, 253402300800)]), nanos
        elif name == "Duration":
            sign = rng.choice([1, -1])
            message.seconds, message.nanos = sign * rng.choice([0, rng.randrange(315576000000)]), sign * nanos
        elif name == "FieldMask":
            message.paths.extend(rng.sample(["a", "user.first_name"], rng.randrange(3)))
        elif name == "Any":
            content = self.new(rng.choice([f"{self.package}.Other", "google.protobuf." + rng.choice(WELL_KNOWN)]))
            self.fill(content, depth - 1)
            message.Pack(content, deterministic=True)
        elif name in ("Struct", "ListValue", "Value"):
            json_format.ParseDict({"Struct": {"k": self.dynamic(2)}, "ListValue": [self.dynamic(2)]}.get(name, self.dynamic(2)), message)
        elif name != "Empty":
            message.value = self.scalar(message.DESCRIPTOR.fields[0])

    def fill(self, message, depth):
        message.SetInParent()
        if message.DESCRIPTOR.file.package == "google.protobuf":
            self.fill_well_known(message, depth)
            return
        for field in [*message.DESCRIPTOR.fields, *self.factory.pool.FindAllExtensions(message.DESCRIPTOR)]:
            if field.label == field.LABEL_REQUIRED or (depth > 0 and self.rng.random() < 0.6):
                self.fill_field(message, field, depth - 1)

    def fill_field(self, message, field, depth):
        if field.label != field.LABEL_REPEATED and not field.message_type:
            if field.is_extension:
                message.Extensions[field] = self.scalar(field)
            else:
                setattr(message, field.name, self.scalar(field))
            return
        target = message.Extensions[field] if field.is_extension else getattr(message, field.name)
        if field.label != field.LABEL_REPEATED:
            self.fill(target, depth)
        elif field.message_type and field.message_type.GetOptions().map_entry:
            key, value = field.message_type.fields
            for name in dict.fromkeys(self.scalar(key) for _ in range(self.rng.randrange(3))):
                if value.message_type:
                    self.fill(target[name], depth)
                else:
                    target[name] = self.scalar(value)
        elif field.message_type:
            for _ in range(self.rng.randrange(3)):
                self.fill(target.add(), depth)
        else:
            target.extend(self.scalar(field) for _ in range(self.rng.randrange(3)))


class ProtobufProperties(unittest.TestCase):
    def check_schema(self, rng, package, factory):
        maker, pool = RandomMessage(rng, factory, package), factory.pool
        factory.GetMessages([f"{package}.proto"])
        config, text = {"type": "protobuf", "schema": f"{package}.proto", "message": f"{package}.Root"}, Path(f"{package}.proto").read_text()
        messages = [maker.new(f"{package}.Root") for _ in range(15)]
        for message in messages:
            maker.fill(message, 3)

        def content(message):
            # Unlike the serialized form, this does not depend on the order of a map inside an Any.
            return json_format.MessageToDict(message, descriptor_pool=pool)

        def assert_same(results, parse):
            for message, result in zip(messages, results, strict=True):
                self.assertIsInstance(result, bytes, (text, content(message)))
                self.assertEqual(content(parse(result)), content(message), (text, result))

        def from_json(result):
            return json_format.ParseDict(json.loads(result), maker.new(f"{package}.Root"), descriptor_pool=pool)

        from_binary, payloads = type(messages[0]).FromString, [message.SerializeToString() for message in messages]
        assert_same(convert(config, config, payloads), from_binary)
        decoded = convert(config, JSON, payloads)
        assert_same(decoded, from_json)
        assert_same(convert(JSON, config, decoded), from_binary)
        assert_same(convert(JSON, config, [json.dumps(content(message)).encode() for message in messages]), from_binary)

    def test_round_trips(self):
        for number in range(SCHEMAS):
            Path(f"p{number}.proto").write_text(RandomSchema(random.Random(f"{SEED} schema {number}")).file(f"p{number}"))
        subprocess.run(["protoc", "--include_imports", "-oall.desc", *(f"p{number}.proto" for number in range(SCHEMAS))], check=True, capture_output=True)
        factory = message_factory.MessageFactory(descriptor_pool.DescriptorPool())
        for file in descriptor_pb2.FileDescriptorSet.FromString(Path("all.desc").read_bytes()).file:
            factory.pool.Add(file)
        for number in range(SCHEMAS):
            with self.subTest(schema=number):
                self.check_schema(random.Random(f"{SEED} {number}"), f"p{number}", factory)


if __name__ == "__main__":
    print(f"SCHEMAS={SCHEMAS}", flush=True)
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        unittest.main()
