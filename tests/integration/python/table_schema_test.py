# SPDX-License-Identifier: Apache-2.0
"""Table descriptions in the Python SDK. It needs sdk/python on PYTHONPATH."""
import contextlib
import random
import unittest

from sluice import RecordError
from sluice.table_schema import TableSchema, Type, parse_type, read_table_schema, schema_header

from tests.support.command_line import SOURCE, main
from tests.support.seed import choose_seed


class Descriptions(unittest.TestCase):
    def test_database_columns_have_the_types_that_the_cpp_sdk_gives(self):
        for line in (SOURCE / "tests/unit/sdk/change/type_vectors.txt").read_text().splitlines()[1:]:
            entry, text = line.split(" ")
            self.assertEqual(read_table_schema({"postgres.columns": f'{{"c": {entry}}}'.encode()}).columns, {"c": parse_type(text)}, line)

    def test_a_header_is_read_as_it_was_written(self):
        header = schema_header({"id": "int64", 'a "b"': "map<list<timestamp(ms)>>"}, key=["id"], name="orders")
        times = Type("map", children=(Type("string"), Type("list", children=(Type("timestamp", scale=3),))))
        self.assertEqual(read_table_schema(dict([header, ("sluice.types", b"struct<>")])),
                         TableSchema({"id": Type("int64"), 'a "b"': times}, ("id",), "orders"))
        self.assertIsNone(read_table_schema({}))

    def test_both_headers_have_not_null_and_the_order_of_the_key(self):
        for header in (schema_header({"a": "int32", "b": "int32"}, key=["b", "a"], not_null=["a"]),
                       ("postgres.columns", b'{"a":[23,-1,1,23,-1,1,2],"b":[23,-1,1,23,-1,0,1]}')):
            table = read_table_schema(dict([header]))
            self.assertEqual((table.key, table.not_null, table.columns["a"]), (("b", "a"), {"a"}, Type("int32")))

    def test_invalid_descriptions_are_refused(self):
        for text in ("", "int", "decimal(5,6)", "int32(4)", "list<int32", "list<date,date>", "struct<a>", 'struct<"a:int32>', "date x", "list<" * 9999):
            self.assertRaises(ValueError, parse_type, text)
        self.assertRaises(ValueError, schema_header, {"a": "date"}, ["b"])

    def test_a_mutated_header_is_read_or_rejected(self):
        chance = random.Random(choose_seed())
        for name, value in (("sluice.schema", b'table t key(a) struct<a:decimal(5,2),"b":map<int32,time(ms)>>'), ("sluice.columns", b'{"a":[1231,655366,1]}')):
            for _ in range(2000):
                at = chance.randrange(len(value))
                with contextlib.suppress(RecordError):
                    read_table_schema({name: value[:at] + chance.choice([b"", b'"', b"\xff", b">", b"9" * 30, b"[]", b"null", b"-"]) + value[at + chance.randrange(4):]})


if __name__ == "__main__":
    main()
