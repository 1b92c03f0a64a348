# SPDX-License-Identifier: Apache-2.0
"""Compares Avro round trips with the official library over random schemas.

Usage: avro_property_test.py FORMAT_CONVERT. SLUICE_TEST_SEED repeats a run, and SCHEMAS sets the number of schemas.
"""

import base64
import contextlib
import datetime
import io
import json
import math
import os
import random
import struct
import tempfile
import unittest
from dataclasses import dataclass
from decimal import Decimal

import avro.io
import avro.schema

from tests.integration.formats.interop_test import EPOCH, JSON, SEED, avro_format, convert, logical

SCHEMAS = int(os.environ.get("SCHEMAS", "20"))
NAMED = {"unions": "named"}
NON_FINITE = {"nan": "NaN", "inf": "Infinity", "-inf": "-Infinity"}
# Few names and texts, so that branches often look alike.
FIELDS, SYMBOLS = ["id", "a", "b"], ["A", "B", "C"]
TEXTS = ["", "A", "B", "NaN", "2024-03-01", "12.5", "abcd", "{1}", 'é\0"\\😀']
TEMPORAL = [("int", "date"), ("int", "time-millis"), ("long", "time-micros"), ("long", "timestamp-millis"), ("long", "timestamp-micros")]


@dataclass
class Branch:
    index: int
    value: object


class BranchWriter(avro.io.DatumWriter):
    def write_union(self, writers_schema, datum, encoder):
        encoder.write_long(datum.index)
        self.write_data(writers_schema.schemas[datum.index], datum.value, encoder)


class BranchReader(avro.io.DatumReader):
    def read_union(self, writers_schema, readers_schema, decoder):
        index = decoder.read_long()
        return Branch(index, self.read_data(writers_schema.schemas[index], writers_schema.schemas[index], decoder))


def write(schema, value):
    out = io.BytesIO()
    BranchWriter(schema).write_data(schema, value, avro.io.BinaryEncoder(out))
    return out.getvalue()


def read(schema, payload):
    source = io.BytesIO(payload)
    value = BranchReader(schema, schema).read(avro.io.BinaryDecoder(source))
    assert not source.read()
    return value


class RandomSchema:
    def __init__(self, rng):
        self.rng, self.count, self.finished, self.open = rng, 0, [], []

    def named(self, kind):
        self.count += 1
        return {"type": kind, "name": f"{self.rng.choice(['x', 'x.y'])}.T{self.count}"}

    def record(self, depth):
        head = self.named("record")
        self.open.append(head["name"])
        fields = [{"name": name, "type": self.any(depth - 1)} for name in self.rng.sample(FIELDS, self.rng.randrange(3))]
        self.finished.append(self.open.pop())
        return head | {"fields": fields}

    def union(self, depth):
        branches = {}
        while len(branches) < 2 or (len(branches) < 6 and self.rng.random() < 0.7):
            known = len(self.finished)
            branch = self.rng.choice(self.open) if self.open and self.rng.random() < 0.1 else self.plain(depth)
            key = branch if isinstance(branch, str) else branch.get("name", branch["type"])
            if branches.setdefault(key, branch) is not branch:
                del self.finished[known:]
        # A recursive value ends at a null.
        if any(name in branches for name in self.open) or self.rng.random() < 0.3:
            branches["null"] = "null"
        return list(branches.values())

    def plain(self, depth):
        rng = self.rng
        decimal = {"precision": 20, "scale": rng.randrange(6)}
        makers = [
            lambda: rng.choice(["null", "boolean", "int", "long", "float", "double"]),
            lambda: rng.choice(["int", "long", "bytes", "string", "string"]),
            lambda: logical(*rng.choice(TEMPORAL)),
            lambda: rng.choice([{"type": "bytes"}, self.named("fixed") | {"size": 9}]) | {"logicalType": "decimal"} | decimal,
            lambda: self.named("enum") | {"symbols": rng.sample(SYMBOLS, 2)},
            lambda: self.named("fixed") | {"size": rng.choice([1, 3])},
            lambda: rng.choice(self.finished or ["string"]),
        ]
        if depth > 0:
            makers += [lambda: self.record(depth)] * 4
            makers += [lambda: {"type": "array", "items": self.any(depth - 1)}, lambda: {"type": "map", "values": self.any(depth - 1)}]
        return rng.choice(makers)()

    def any(self, depth):
        return self.union(depth) if self.rng.random() < 0.5 else self.plain(depth)


def random_logical(rng, schema):
    if schema.logical_type == "decimal":
        return Decimal(rng.choice([0, -128, 255, rng.randrange(-(10**20) + 1, 10**20)])).scaleb(-schema.scale)
    unit = 1000 if schema.logical_type.endswith("millis") else 1
    at = EPOCH + datetime.timedelta(microseconds=rng.randrange(-(2**55), 2**57) // unit * unit)
    return {"date": at.date(), "time": at.time(), "timestamp": at}[schema.logical_type.split("-")[0]]


def random_real(rng, code):
    number = rng.choice([0.0, -0.0, 1.0, 0.1, math.inf, struct.unpack(code, rng.randbytes(struct.calcsize(code)))[0], math.nan])
    return math.nan if math.isnan(number) else number


def random_value(rng, schema, depth=0):
    if hasattr(schema, "logical_type"):
        return random_logical(rng, schema)
    if schema.type == "union":
        kinds = [each.type for each in schema.schemas]
        index = kinds.index("null") if depth > 6 and "null" in kinds else rng.randrange(len(kinds))
        return Branch(index, random_value(rng, schema.schemas[index], depth + 1))
    size = rng.randrange(3) if depth < 7 else 0
    return {
        "null": lambda: None,
        "boolean": lambda: rng.random() < 0.5,
        "int": lambda: rng.choice([0, 1, -(2**31), 2**31 - 1, rng.randrange(-99999, 99999)]),
        "long": lambda: rng.choice([0, 1, -(2**63), 2**53 + 1, rng.randrange(-(2**63), 2**63)]),
        "float": lambda: random_real(rng, "f"),
        "double": lambda: random_real(rng, "d"),
        "string": lambda: rng.choice(TEXTS),
        "bytes": lambda: rng.randbytes(rng.randrange(5)),
        "fixed": lambda: rng.randbytes(schema.size),
        "enum": lambda: rng.choice(schema.symbols),
        "array": lambda: [random_value(rng, schema.items, depth + 1) for _ in range(size)],
        "map": lambda: {key: random_value(rng, schema.values, depth + 1) for key in rng.sample([*FIELDS, "", "é"], size)},
        "record": lambda: {field.name: random_value(rng, field.type, depth + 1) for field in schema.fields},
    }[schema.type]()


@dataclass
class Real:
    """Equals the JSON values that read as this float or double."""

    number: float
    code: str

    def __eq__(self, other):
        if not math.isfinite(self.number):
            return other == NON_FINITE[repr(self.number)]
        return isinstance(other, Decimal) and struct.pack(self.code, float(other)) == struct.pack(self.code, self.number)


def shown(schema, value, named):
    """The documented JSON value for a value of the official library."""
    if isinstance(value, Branch):
        branch = schema.schemas[value.index]
        inner = shown(branch, value.value, named)
        return {getattr(branch, "fullname", branch.type): inner} if named and branch.type != "null" else inner
    if isinstance(value, datetime.datetime | datetime.time):
        text = value.replace(tzinfo=None).isoformat(timespec="milliseconds" if "millis" in schema.logical_type else "microseconds")
        return text + ("Z" if isinstance(value, datetime.datetime) else "")
    if isinstance(value, datetime.date):
        return value.isoformat()
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    if isinstance(value, float):
        return Real(value, schema.type[0])
    if isinstance(value, list):
        return [shown(schema.items, item, named) for item in value]
    if isinstance(value, dict):
        return {key: shown(schema.values if schema.type == "map" else schema.fields_dict[key].type, item, named) for key, item in value.items()}
    return value


def keeps_branches(schema, before, after):
    """Plain JSON does not tell the numeric types apart, or bytes from text. Every other branch must be found again."""
    if isinstance(before, Branch):
        if before.index != after.index:
            return isinstance(before.value, int | float | Decimal | bytes) and not isinstance(before.value, bool)
        return keeps_branches(schema.schemas[before.index], before.value, after.value)
    if isinstance(before, list):
        return all(keeps_branches(schema.items, *pair) for pair in zip(before, after, strict=True))
    if isinstance(before, dict):
        return all(keeps_branches(schema.values if schema.type == "map" else schema.fields_dict[k].type, before[k], after[k]) for k in before)
    return True


def exact_json(text):
    return json.loads(text, parse_float=Decimal, parse_int=Decimal)


class AvroProperties(unittest.TestCase):
    def check_schema(self, rng):
        text = RandomSchema(rng).union(3)
        schema, config = avro.schema.parse(json.dumps(text)), avro_format(text)
        payloads = [write(schema, random_value(rng, schema)) for _ in range(30)]
        values = [read(schema, payload) for payload in payloads]

        def assert_same(results):
            for value, result in zip(values, results, strict=True):
                self.assertIsInstance(result, bytes, (text, value))
                self.assertEqual(repr(read(schema, result)), repr(value), text)

        assert_same(convert(config, config, payloads))
        named, plain = convert(config | NAMED, JSON, payloads), convert(config, JSON, payloads)
        self.assertEqual([shown(schema, value, True) for value in values], [exact_json(each) for each in named], text)
        self.assertEqual([shown(schema, value, False) for value in values], [exact_json(each) for each in plain], text)
        assert_same(convert(JSON, config | NAMED, named))
        for value, source, result in zip(values, plain, convert(JSON, config, plain), strict=True):
            if isinstance(result, str):
                self.assertIn("the value fits both", result, (text, source))
            else:
                self.assertTrue(keeps_branches(schema, value, read(schema, result)), (text, value, read(schema, result)))

    def test_round_trips(self):
        for number in range(SCHEMAS):
            with self.subTest(schema=number):
                self.check_schema(random.Random(f"{SEED} {number}"))


if __name__ == "__main__":
    print(f"SCHEMAS={SCHEMAS}", flush=True)
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        unittest.main()
