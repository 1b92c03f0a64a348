# SPDX-License-Identifier: Apache-2.0
"""Feeds mutated records to the sink's readers, which must accept each or raise RecordError. It runs in pyiceberg's environment. Argument: SEED."""
import contextlib
import random
import sys

from pyiceberg.schema import Schema
from pyiceberg.types import NestedField
from sluice import RecordError
from sluice_iceberg.arrays import to_columns
from sluice_iceberg.column_types import inferred_kinds, parse_type, source_types
from sluice_iceberg.json_value import parse_object
from sluice_iceberg.values import Column

TYPES = ["boolean", "int", "long", "float", "double", "decimal(9, 2)", "decimal(38, 0)", "date", "time", "timestamp", "timestamptz", "string", "uuid",
         "binary", "fixed[2]"]
RECORD = {"payload": rb'{"a":-1.5e3,"b":"2024-02-29T01:02:03.5+05:30","c":"\\x00ff","d":[true],"e":"01:02:03"}',
          "columns": b'{"a":[1700,655366,1],"b":["x",-1,0,23,-1]}'}
PIECES = [b"", b"0", b"9" * 30, b"e999", b"-", b".", b'"', b"null", b"[]", b"{}", b"true", b"\\ud800", b"\xff", b" ", "٣".encode(), b'"x"', b"1.5"]


def mutate(chance, data):
    at = chance.randrange(len(data))
    return data[:at] + chance.choice(PIECES) + data[at + chance.choice([0, 1, 1, 2, 3, 7]):]


def run(chance):
    """Returns the number of converted values."""
    columns = [Column(NestedField(1, "c", parse_type(kind))) for kind in TYPES]
    converted = {column: [] for column in columns}
    for _ in range(1000):
        parts = {name: mutate(chance, data) if chance.random() < 0.3 else data for name, data in RECORD.items()}
        with contextlib.suppress(RecordError):
            for kind in source_types(parts["columns"]).values():
                parse_type(kind)
            for value in parse_object(parts["payload"], "the payload").values():
                parse_type(*inferred_kinds([value], finds_times=True))
                for column in columns:
                    with contextlib.suppress(RecordError):
                        converted[column].append({1: column.convert(value)})
    return sum(len(to_columns(rows, Schema(column.field))[1]) for column, rows in converted.items())


if __name__ == "__main__":
    print(run(random.Random(int(sys.argv[1]))))
