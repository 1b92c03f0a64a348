# SPDX-License-Identifier: Apache-2.0
"""Changes the rows of a buffer that has a draft, and compares its files with a model. The argument is the seed."""
import collections
import random
import resource
import sys
import tempfile
from decimal import Decimal

from pyiceberg.io.pyarrow import PyArrowFileIO
from pyiceberg.partitioning import PartitionField, PartitionSpec
from pyiceberg.schema import Schema
from pyiceberg.table import Table
from pyiceberg.table.metadata import new_table_metadata
from pyiceberg.table.sorting import UNSORTED_SORT_ORDER
from pyiceberg.transforms import BucketTransform
from pyiceberg.types import NestedField
from sluice import table_schema
from sluice_iceberg.arrays import to_columns, to_tuples
from sluice_iceberg.column_types import kind_of, parse_type
from sluice_iceberg.data_files import read_pieces
from sluice_iceberg.draft import Draft
from sluice_iceberg.merge import ChangeBuffer

OTHERS = {"decimal(5, 2)": Decimal("1.50"), "uuid": bytes(16), "timestamptz": 7, "time": 8, "date": 9, "boolean": True, "float": 0.5, "binary": b"\xff"}
OTHERS |= {kind_of(table_schema.parse_type(name), True): value
           for name, value in {"list<string>": ["a", None], "list<date>": None, "struct<a: list<date>, b: float>": {"a": [1], "b": None}}.items()}


def new_table(folder, key_type, n_type="int", *partitions):
    schema = Schema(*(NestedField(number, f"a b.{number}", parse_type(kind)) for number, kind in enumerate([key_type, n_type, *OTHERS], 1)))
    return Table(("t",), new_table_metadata(schema, PartitionSpec(*partitions), UNSORTED_SORT_ORDER, folder, {}), "", PyArrowFileIO(), None)


def row_of(key, n):
    return dict(enumerate([key, n, *OTHERS.values()], 1))


def check_files(table, files, model):
    found = collections.Counter(repr(row) for file in files for _, piece in read_pieces(table, file, table.schema()) for row in to_tuples(piece))
    assert found == collections.Counter(repr(tuple(row_of(*item).values())) for item in model.items()), (found, model)
    assert sum(file.record_count for file in files) == len(model) and all(len(file.partition) == len(table.spec().fields) for file in files)


def run(rng, folder):
    key_type, spell = rng.choice([("long", int), ("string", str)])
    table, buffer, model, has_key = new_table(folder, key_type), ChangeBuffer(sys.exit), {}, rng.random() < 0.7
    buffer.use_key((1,) if has_key else tuple(row_of(0, 0)), has_key)
    steps = rng.choices(["load", "spill", "repeat", "delete", "patch", "widen", "partition", "truncate", "write"], [5, 5, 1, 1, 1, 1, 1, 1, 1], k=6)
    for n, step in enumerate(["load", "spill", *steps, "write", "write"]):
        key = rng.choice(list(model)) if model else None
        if step == "load" or (step == "repeat" and has_key):
            rows = {spell((n * 10 if step == "load" else 3) + at): n for at in range(5)}
            buffer.put_all(to_columns([row_of(*item) for item in rows.items()], table.schema()))
            model |= rows
        elif step == "spill":
            buffer.spill(table)
        elif step == "delete" and model and has_key:
            buffer.delete((key,))
            del model[key]
        elif step == "delete" and model:
            buffer.count(row_of(key, model.pop(key)), -1, True)
        elif step == "patch" and model and has_key:
            buffer.patch((key,), (key,), {1: key, 2: n}, True)
            model[key] = n
        elif step in ("widen", "partition"):
            table = new_table(folder, key_type, "long", *[PartitionField(1, 1000, BucketTransform(2), "part")] * (step == "partition"))
        elif step == "truncate":
            buffer.truncate()
            model = {}
        elif step == "write":
            check_files(table, buffer.write(table).added, model)


def check_without_space(folder, limit):
    table, draft, model = new_table(folder, "long"), Draft(), dict.fromkeys(range(9000), 1)
    before = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (limit, before[1]))
    assert draft.take(table, [to_columns([row_of(*item) for item in model.items()], table.schema())], 1) and list(draft.read())
    resource.setrlimit(resource.RLIMIT_FSIZE, before)
    check_files(table, [draft.upload(table)], model)


with tempfile.TemporaryDirectory() as directory:
    generator = random.Random(sys.argv[1])
    for _ in range(120):
        run(generator, directory)
    check_without_space(directory, 0)
    check_without_space(directory, 1000)
    tempfile.tempdir = f"{directory}/missing"
    check_without_space(directory, 0)
