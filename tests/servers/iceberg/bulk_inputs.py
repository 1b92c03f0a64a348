# SPDX-License-Identifier: Apache-2.0
"""Checks that bulk.py gives the values of values.py or none, for ordinary values and mutations of them. It runs in pyiceberg's environment."""
import json
import random

import pyarrow as pa
from pyiceberg.schema import Schema
from pyiceberg.types import NestedField
from sluice import table_schema
from sluice.mirror.plain import RowDecoder
from sluice_iceberg.arrays import storage_of, to_columns
from sluice_iceberg.bulk import BulkReader
from sluice_iceberg.column_types import kind_of, parse_type
from sluice_iceberg.json_value import parse_value
from sluice_iceberg.values import Column, stored_column

ORDINARY = {
    "boolean": ["true"], "int": ["-2147483648", "2147483647", "0"], "long": ["9223372036854775807", "-10"], "string": ['"é\\n\\ud83d\\ude00"', '""'],
    "decimal(5, 2)": ['"-999.99"', '"0.5"', '"10"'], "decimal(2, 2)": ['"0.05"'], "decimal(38, 0)": [f'"{"9" * 38}"'],
    "date": ['"2024-02-29"', '"0001-01-01"', '"9999-12-31"'], "time": ['"23:59:59.5"'], "binary": ['"\\\\x00ff"'],
    "timestamp": ['"1969-12-31T23:59:59.999999"', '"2024-02-29T00:00:00Z"'], "timestamptz": ['"9999-12-31T23:59:59.1Z"', '"2023-02-28T20:50:00+05:30"'],
    "uuid": ['"f79c3e09-677c-4bbd-a479-3f349cb785e7"']}
NESTED = {"list<timestamptz>": ['["2024-02-29T00:00:00Z", null]', "[]", "[null]"], "list<decimal(5,2)>": ['"{1.5,NULL}"'], "list<binary>": ['["AP8="]'],
          "struct<a: list<date>, b: float, c: time>": ['{"a": ["2024-02-29"], "b": 0.1}', "{}"]}
ORDINARY |= {kind_of(table_schema.parse_type(name), True): texts for name, texts in NESTED.items()}
FLOATS = {"float": ["0.1", "3.4028235e+38", "1e-45", "-0", "16777216"], "double": ["0.1", "5e-324", "1.7976931348623157e+308", "-0", "9007199254740992"]}
ODD = ["null", '"NaN"', "1e400", "true", "[]", "{}", '"\\udc00"', '"\\ud800"', '"1"', '"2024-01-01\\n"']


def mutations(text, rng):
    for _ in range(100):
        at = rng.randrange(len(text))
        yield text[:at] + rng.choice(["", *"01234569.-+eETZ: \""]) + text[at + rng.randrange(2):]


def read_in_bulk(kind, text):
    """Returns whether bulk.py took the value."""
    field, line = NestedField(1, "v", parse_type(kind)), f'{{"v":{text}}}\n'.encode()
    try:
        json.loads(line)
    except ValueError:
        return False
    [typed], misfits = RowDecoder([stored_column("v", field, keeps_originals=False)]).decode([line])
    if misfits or not typed or not (found := BulkReader({"v": field}).read(typed, 1)):
        return False
    expected = to_columns([{1: Column(field).convert(parse_value(line, "the row")["v"])}], Schema(field))[1]
    assert isinstance(expected, pa.Array) and found[1].type == expected.type, (kind, text)
    assert repr(storage_of(found[1]).to_pylist()) == repr(storage_of(expected).to_pylist()), (kind, text, found[1], expected)
    return True


if __name__ == "__main__":
    generator = random.Random(1)
    for name, texts in (ORDINARY | FLOATS).items():
        for ordinary in texts:
            assert read_in_bulk(name, ordinary), (name, ordinary)
            for other in mutations(ordinary, generator) if name in ORDINARY else ():
                read_in_bulk(name, other)
        for other in ODD:
            read_in_bulk(name, other)
