# SPDX-License-Identifier: Apache-2.0
"""Checks that a block gives the values of its records or is declined, for ordinary cells and mutations of them. Usage: block_inputs.py SEED

It runs in pyiceberg's environment.
"""
import json
import random
import struct
import sys
import unittest

from pyiceberg.schema import Schema
from pyiceberg.types import NestedField
from sluice import BlockRows, RecordError, SinkRecord
from sluice._host.wire import sized
from sluice_iceberg.arrays import storage_of
from sluice_iceberg.column_types import parse_type
from sluice_iceberg.json_value import parse_object
from sluice_iceberg.message import Message
from sluice_iceberg.row_format import RowFormat

from tests.servers.iceberg.bulk_inputs import FLOATS, ODD, ORDINARY, mutations

NULL, BARE, QUOTED = range(3)
MORE = {"fixed[2]": ['"AP8="'], "string": ['{"a": [1.10, "\\u00e9"]}', "19.90", "false"], "double": ['"NaN"', '"-Infinity"']}
BAD = [(QUOTED, b"\xff"), (QUOTED, b"\0"), (NULL, b""), *((BARE, text) for text in (
    b"", b"01", b"1,2", b'1,"w":2', b"1],[2", b"\xef\xbb\xbf{}", b'{"a":1,"a":2}', b"[" * 128 + b"]" * 128, b'["\xff"]', *map(str.encode, ODD)))]


def block_rows(cells, first=0):
    """Plain rows with the column `v`."""
    template = struct.pack("<BIHqI", 1, len(cells), 1, 0, 1) + sized(b"v") + struct.pack("<BIBQI", 0, 1, 2, 1, 0)
    column = b"\0\2" + b"".join(struct.pack("<H", 4 * len(text) + kind) for kind, text in cells) + sized(b"".join(text for _, text in cells))
    return BlockRows(SinkRecord(first, None, template + column + bytes(3)), first, len(cells) - first)


def cell_of(text):
    try:
        return (QUOTED, json.loads(text).encode()) if text.startswith('"') else (BARE, text.encode())
    except ValueError:
        return BARE, text.encode()


def is_taken(row_format, cells, first=0):
    if not (found := row_format.decode_block(block_rows(cells, first))):
        return False
    lines = []
    for row in range(first, len(cells)):
        record = block_rows(cells, row).first_record()
        message = Message(None, row, None, record, record.payload, {}, fields=parse_object(record.payload, "the row"))
        line, misfits = row_format.decode(message, lambda _: ())
        assert not misfits and list(message.fields) == ["v"], (row_format.schema, record)
        lines.append(line)
    expected = row_format.reader.read_any(lines)[1]
    found[1].validate(full=True)
    assert found[1].type == expected.type and repr(storage_of(found[1]).to_pylist()) == repr(storage_of(expected).to_pylist()), (cells, found, expected)
    return True


def check_type(kind, texts, rng):
    for required, lenient in (False, ""), (False, "v"), (True, ""):
        row_format = RowFormat(Schema(NestedField(1, "v", parse_type(kind), required)), frozenset(lenient))
        assert is_taken(row_format, [*map(cell_of, texts), *([] if required else [(NULL, b"")])] * 9, rng.randrange(9)), (kind, required, lenient)
        for cell in BAD + [cell_of(text) for text in mutations(rng.choice(texts), rng)]:
            is_taken(row_format, [cell])


if __name__ == "__main__":
    generator = random.Random(int(sys.argv[1]))
    for name, ordinary in (*ORDINARY.items(), *FLOATS.items(), *MORE.items()):
        check_type(name, ordinary, generator)
    mixed = [(QUOTED, b"\xff"), (QUOTED, 'é"\n'.encode()), (NULL, b""), (QUOTED, b""), (BARE, b"1.50"), (BARE, b"a line")]
    assert block_rows(mixed, 1).to_arrow().to_pydict() == {"v": ['é"\n', None, "", "1.50", "a line"]}
    unittest.TestCase().assertRaises(RecordError, block_rows(mixed).to_arrow)
