# SPDX-License-Identifier: Apache-2.0
"""A tap's schema gives postgres_sink the types and the key of a new table."""
from tests.integration.taps.tap_fixture import TapTest
from tests.support.command_line import main
from tests.support.connector_files import connector
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for

MOMENT = {"type": ["null", "string"], "format": "date-time"}
# A field's schema and value, and its column's type.
FIELDS = {
    "id": ({"type": "integer"}, 1, "bigint"),
    "n": ({"type": ["integer", "null"]}, None, "bigint"),
    "huge": ({"type": "integer", "maximum": 2**64 - 1}, 2**64 - 1, "numeric"),
    "ratio": ({"type": ["number", "integer"]}, 10, "numeric"),
    "price": ({"type": "number", "multipleOf": 0.01}, 1.005, "numeric"),
    "day_with_time": ({"type": "string", "format": "date"}, "2024-01-02T10:00:00Z", "text"),
    "at": ({"anyOf": [MOMENT, {"type": "null"}]}, "2024-01-01T00:00:00Z", "timestamp with time zone"),
    "local": (MOMENT | {"airbyte_type": "timestamp_without_timezone"}, "2024-01-01T00:00:00", "timestamp without time zone"),
    "loose": ({"anyOf": [MOMENT, {"type": "string"}]}, "soon", "text"),
    "day": ({"type": "string", "format": "date"}, "2024-02-29", "date"),
    "tags": ({"type": "array", "items": {"type": "string"}}, ["a", "b c"], "text[]"),
    "user": ({"type": "object", "properties": {"at": MOMENT}}, {"other": 1}, "jsonb"),
    "raw": ({"type": "string", "contentEncoding": "base64"}, "AP8=", "text"),
    "any": ({}, True, "boolean")}
SCHEMA = {"type": "object", "properties": {name: schema for name, (schema, _, _) in FIELDS.items()}}
ROW = {name: value for name, (_, value, _) in FIELDS.items()}
TYPES = {name: kind for name, (_, _, kind) in FIELDS.items()}


class ColumnTypes(TapTest):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(Postgres())

    def load(self, table, settings, top=""):
        """Returns the table's types once it has both records of the tap `in`."""
        self.daemon.deploy("out", connector("out", "postgres_sink", "in/a", top,
                                            f'connection = "{self.server.uri("postgres")}"\ncreate_tables = true\ntable = "{table}"\n{settings}'))
        self.daemon.start()
        wait_for(lambda: self.daemon.delivered("out") == 2, "both rows")
        rows = self.server.sql("postgres", f"SELECT attname, format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = '{table}'::regclass AND attnum > 0")
        return dict(row.split("|") for row in rows.splitlines())

    def singer(self):
        self.plugin = "singer_source"
        record = {"type": "RECORD", "stream": "a", "record": ROW}
        self.tap("in", [{"type": "SCHEMA", "stream": "a", "schema": SCHEMA, "key_properties": ["id"]}, record, record], catalog_flag="none")

    def count(self, table):
        return int(self.server.sql("postgres", f"SELECT count(*) FROM {table} WHERE tags = ARRAY['a', 'b c']"))

    def test_an_upsert_takes_the_key_of_an_airbyte_stream(self):
        self.plugin = "airbyte_source"
        record = {"type": "RECORD", "record": {"stream": "a", "data": ROW}}
        stream = {"name": "a", "json_schema": SCHEMA, "source_defined_primary_key": [["id"]]}
        self.tap("in", [record, record], discover=[{"type": "CATALOG", "catalog": {"streams": [stream]}}])
        self.assertEqual((self.load("airbyte", 'mode = "upsert"'), self.count("airbyte")), (TYPES, 1))

    def test_an_insert_creates_no_key_and_keeps_existing_columns(self):
        self.server.sql("postgres", "CREATE TABLE old (id numeric, at text)")
        self.singer()
        self.assertEqual((self.load("old", ""), self.count("old")), (TYPES | {"id": "numeric", "at": "text"}, 2))

    def test_transforms_carry_the_types(self):
        self.singer()
        types = self.load("moved", 'mode = "upsert"', 'transforms = [{ type = "rename_fields", fields = { id = "k" } }, { type = "mask", fields = ["day"] }]')
        self.assertEqual((types["k"], types["day"], types["at"], self.count("moved")), ("bigint", "text", TYPES["at"], 1))


if __name__ == "__main__":
    main()
