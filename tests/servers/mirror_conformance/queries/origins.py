# SPDX-License-Identifier: Apache-2.0
"""The matrix's sources, with a column of every type that each one has."""
import base64
import csv
import json
import pickle
from datetime import datetime

from tests.servers.matrix import origins
from tests.servers.matrix.ends import TABLE, with_arrow
from tests.servers.mirror_conformance.queries.columns import json_text, utc


class Postgres(origins.PostgresChanges):
    types = {"small": "smallint", "big": "bigint", "single": "real", "ratio": "double precision", "price": "numeric(10, 2)", "wide": "numeric(38, 10)",
             "amount": "numeric", "flag": "boolean", "title": "text", "born": "date", "opens": "time", "seen": "timestamp", "paid": "timestamptz",
             "token": "uuid", "body": "bytea", "tags": "text[]", "sizes": "int[]", "rates": "numeric[]", "doc": "jsonb", "moods": "mood[]"}
    prelude = "CREATE TYPE mood AS ENUM ('sad', 'so', 'so so', 'glad');"

    @property
    def columns(self):
        return "id int PRIMARY KEY, " + ", ".join(f"{name} {kind}" for name, kind in self.types.items())

    def literal(self, value):
        if isinstance(value, list):
            value = "{" + json_text(value)[1:-1] + "}"
        elif isinstance(value, dict):
            value = json_text(value)
        elif isinstance(value, bytes):
            value = "\\x" + value.hex()
        return "NULL" if value is None else origins.literal(str(value))

    def add(self, rows):
        self.sql(f"INSERT INTO {TABLE} ({', '.join(rows[0])}) VALUES " + ", ".join(f"({', '.join(map(self.literal, row.values()))})" for row in rows))


class Mysql(Postgres):
    """MariaDB's JSON is text, and its boolean is an integer."""

    plugin, dialect = "mysql_cdc", "mysql"
    types = {"small": "smallint", "big": "bigint", "single": "float", "ratio": "double", "price": "decimal(10, 2)", "wide": "decimal(38, 10)",
             "amount": "decimal(65, 30)", "title": "varchar(40)", "born": "date", "seen": "datetime(6)", "paid": "timestamp(3) NULL",
             "body": "varbinary(8)", "closes": "time"}
    prelude = ""
    lacks = {"type time": "TIME is an interval of up to 838 hours, which is described only as text"}

    def literal(self, value):
        return f"X'{value.hex()}'" if isinstance(value, bytes) else super().literal(utc(value) if isinstance(value, datetime) else value)


def nullable(kind, **details):
    return {"type": [kind, "null"], **details}


class Singer(origins.Singer):
    types = {"big": nullable("integer"), "amount": nullable("number"), "flag": nullable("boolean"), "title": nullable("string"),
             "born": nullable("string", format="date"), "opens": nullable("string", format="time"), "paid": nullable("string", format="date-time"),
             "token": nullable("string", format="uuid"), "body": nullable("string", contentEncoding="base64"),
             "tags": nullable("array", items=nullable("string")), "sizes": nullable("array", items=nullable("integer")),
             "rates": nullable("array", items=nullable("number")), "doc": nullable("object")}

    @staticmethod
    def text(value):
        if isinstance(value, bytes):
            return base64.b64encode(value).decode()
        return value.isoformat() if isinstance(value, datetime) else str(value)

    def add(self, rows):
        self.table |= {row["id"]: row for row in rows}
        entry = {"stream": TABLE, "schema": {"type": "object", "properties": {"id": {"type": "integer"}, **self.types}}, "key_properties": ["id"]}
        records = [json_text({"type": "RECORD", "stream": TABLE, "record": row}, self.text) + "\n" for row in self.table.values()]
        self.daemon.write("script.json", json.dumps({"discover": [{"streams": [entry | {"tap_stream_id": TABLE}]}],
                                                     "runs": [[{"type": "SCHEMA", **entry}, *records]]}))


class Csv(origins.Csv):
    types = ("big", "price", "wide", "flag", "title", "born", "seen", "paid")

    def add(self, rows):
        with (self.daemon.root / f"input/{rows[0]['id']}.csv").open("w", encoding="utf-8", newline="") as file:
            csv.writer(file).writerows([rows[0], *(row.values() for row in rows)])


class Parquet(origins.Csv):
    types = {"small": "int16()", "big": "int64()", "single": "float32()", "ratio": "float64()", "price": "decimal128(10, 2)",
             "wide": "decimal128(38, 10)", "flag": "bool_()", "title": "string()", "born": "date32()", "opens": "time64('us')", "seen": "timestamp('us')",
             "paid": "timestamp('ms', 'UTC')", "token": "uuid()", "body": "binary()", "tags": "list_(string())", "sizes": "list_(int32())",
             "rates": "list_(decimal128(10, 2))", "doc": "struct({'colour': string(), 'box': struct({'size': int64()})})"}

    def add(self, rows):
        fields = ", ".join(f"'{name}': {kind}" for name, kind in self.types.items())
        rows = [row | {"token": row["token"] and row["token"].bytes} for row in rows]
        with_arrow("import pickle, sys, pyarrow.parquet\nfrom pyarrow import *\n"
                   f"rows = Table.from_pylist(pickle.loads(bytes.fromhex(input())), schema({{'id': int64(), {fields}}}))\n"
                   "pyarrow.parquet.write_table(rows, sys.argv[1])",
                   self.daemon.root / f"input/{rows[0]['id']}.parquet", stdin=pickle.dumps(rows).hex())


ORIGINS = {"postgres": Postgres, "mysql": Mysql, "singer": Singer, "csv": Csv, "parquet": Parquet}
