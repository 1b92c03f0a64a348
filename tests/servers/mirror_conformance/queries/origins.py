# SPDX-License-Identifier: Apache-2.0
"""The matrix's sources, with a column of every type that each one has."""
import base64
import csv
import json
import pickle
from datetime import datetime

from tests.servers.matrix import origins
from tests.servers.matrix.ends import TABLE, with_arrow
from tests.servers.mirror_conformance.queries import mysql, postgres
from tests.servers.mirror_conformance.queries.adapter import lacking
from tests.servers.mirror_conformance.queries.columns import REMAINING_TYPES, Noted, json_text, utc


class Postgres(origins.PostgresChanges):
    types = {"small": "smallint", "big": "bigint", "single": "real", "ratio": "double precision", "price": "numeric(10, 2)", "wide": "numeric(38, 10)",
             "amount": "numeric", "flag": "boolean", "title": "text", "born": "date", "opens": "time", "seen": "timestamp", "paid": "timestamptz",
             "token": "uuid", "body": "bytea", "tags": "text[]", "sizes": "int[]", "rates": "numeric[]", "doc": "jsonb", "moods": "mood[]",
             "span": "interval", "term": "term", "spans": "interval[]", "fee": "money", "fees": "money[]", "starts": "timetz", "wal": "pg_lsn",
             "ref": "oid", "refs": "oid[]", "tx": "xid8", "mood": "mood", "temper": "temper", **REMAINING_TYPES["postgres"]}
    prelude = """CREATE TYPE mood AS ENUM ('sad', 'it''s', 'so', 'so so', 'glad', 'why?\\n\t\n!'); CREATE DOMAIN temper AS mood;
                 CREATE DOMAIN term AS interval; CREATE TYPE pair AS (a int, b text);"""
    lacks = lacking("a domain over an enum has no operators", "equal greater max", "temper")
    adapter = postgres.Adapter
    key_types = {"span": "interval", "mood": "mood", "shift": "timetz", "wal": "pg_lsn", "tx": "xid8", "fee": "money"}
    key_changes = f"""ALTER TYPE mood ADD VALUE 'worst' BEFORE 'sad'; ALTER TYPE mood ADD VALUE 'well' AFTER 'so'; ALTER TYPE mood ADD VALUE 'best';
        UPDATE {TABLE} SET mood = ('{{best,worst,so so,well}}'::mood[])[id]"""
    # They run before the job starts, while it runs, and while it is stopped.
    migrations = (
        """CREATE TABLE keyed (span interval, fee money, mood mood, starts timetz, n int, PRIMARY KEY (span, fee, mood, starts));
           CREATE TABLE keyless (LIKE keyed); ALTER TABLE keyless REPLICA IDENTITY FULL;
           INSERT INTO keyed VALUES ('1 mon', 1, 'so', '12:00+01', 1), ('1 mon', 1, 'so', '11:00+00', 2), ('1 day', 1000, 'sad', '12:00+01', 3);
           INSERT INTO keyless TABLE keyed; CREATE TABLE plain (id int PRIMARY KEY); INSERT INTO plain VALUES (1);
           CREATE TYPE size AS ENUM ('s', 'a\\b', ''); CREATE TABLE sized (id int PRIMARY KEY, v size NOT NULL); INSERT INTO sized VALUES (1, 'a\\b');
           CREATE TYPE turn AS ENUM ('b', 'a', 'c'); CREATE TABLE paged (v turn, span interval, PRIMARY KEY (v, span));
           INSERT INTO paged SELECT v, n * interval '7 hours' FROM unnest(enum_range(NULL::turn)) v, generate_series(1, 150) n;
           CREATE TABLE turned (id int PRIMARY KEY, v turn); INSERT INTO turned VALUES (1, 'a'), (2, 'b')""",
        f"""ALTER TYPE mood ADD VALUE 'best'; UPDATE {TABLE} SET mood = 'best' WHERE id = 1;
            ALTER TYPE mood ADD VALUE 'worst' BEFORE 'sad'; UPDATE {TABLE} SET mood = 'worst', moods = '{{worst}}' WHERE id = 2;
            UPDATE keyed SET span = '30 days', mood = 'best' WHERE n = 1; DELETE FROM keyed WHERE n = 2; UPDATE keyed SET n = 4 WHERE n = 3;
            UPDATE keyless SET mood = 'worst' WHERE n = 1; DELETE FROM keyless WHERE n > 1""",
        f"""ALTER TYPE mood ADD VALUE 'brief' AFTER 'so'; UPDATE {TABLE} SET mood = 'brief' WHERE id = 4;
            ALTER TYPE mood RENAME VALUE 'brief' TO 'zen'; ALTER TYPE mood RENAME VALUE 'best' TO 'ace';
            ALTER TABLE plain ADD pause interval DEFAULT '1 year', ADD other mood DEFAULT 'zen'; ALTER TYPE size RENAME TO bulk;
            ALTER TYPE turn RENAME VALUE 'a' TO 'z'; ALTER TYPE turn RENAME VALUE 'b' TO 'a'; ALTER TYPE turn RENAME VALUE 'z' TO 'b';
            UPDATE sized SET id = 2""",
    )

    def answers(self, questions):
        """Runs the source's own queries in one session: the first pass collects them, and the second reads their results."""
        queries, script = self.adapter.__new__(self.adapter), []
        queries.select = lambda query: script.append(f"{query}; SELECT 'END';") or [0]
        for question in questions:
            queries.ask(*question)
        results = iter(self.sql("".join(script)).split("END"))
        queries.select = lambda _: next(results).strip().splitlines()
        return {question[:2]: queries.ask(*question) for question in questions}

    @property
    def columns(self):
        columns = ", ".join(f"{name} {kind}" for name, kind in self.types.items())
        if self.types == self.key_types:
            return f"id int NOT NULL UNIQUE, {columns}, PRIMARY KEY ({', '.join(self.types)})"
        return f"id int PRIMARY KEY, {columns}"

    def literal(self, value):
        if isinstance(value, Noted):
            value = value.text
        elif isinstance(value, list):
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
             "body": "varbinary(8)", "closes": "time(2)", "mask": "bit(10)", "masks": "bit(64)", "vintage": "year",
             "grade": "enum('none', 'low', 'it''s', 'high')", "extras": "set('c', 'b', 'a')", "host": "inet4", "peer": "inet6", "guid": "uuid",
             **REMAINING_TYPES["mysql"]}
    key_types = {name: kind for name, kind in types.items() if name in ("closes", "mask", "grade", "extras", "host", "peer", "guid")}
    key_changes = f"""ALTER TABLE {TABLE} MODIFY grade enum('none', 'worst', 'low', 'it''s', 'high');
        UPDATE {TABLE} SET grade = 'worst', peer = '100::' WHERE id = 2"""
    prelude = ""
    lacks = {}
    adapter = mysql.Adapter
    migrations = (
        """CREATE TABLE keyed (span time(1), n int, mask bit(64), PRIMARY KEY (span)); CREATE TABLE keyless (span time(1), n int, mask bit(64));
           INSERT INTO keyed VALUES ('-838:59:59', 1, ~0), ('01:00:00.5', 2, 2), ('100:00', 3, 10); INSERT INTO keyless SELECT * FROM keyed;
           CREATE TABLE in_a_block (n int PRIMARY KEY, mask bit(8)); INSERT INTO in_a_block SELECT seq, seq FROM seq_1_to_200;
           CREATE TABLE hosts (n int, peer inet6 PRIMARY KEY, host inet4, note text); CREATE TABLE visits (n int, peer inet6, host inet4, note text);
           INSERT INTO hosts SELECT seq, EXPORT_SET(seq, 'ffff', '0', ':', 8), CONCAT(seq, '.0.0.0'), '::1' FROM seq_0_to_255;
           INSERT INTO visits SELECT * FROM hosts""",
        f"""ALTER TABLE {TABLE} MODIFY grade enum('none', 'worst', 'low', 'it''s', 'high'), MODIFY extras set('c', 'b', 'a', 'd');
            UPDATE {TABLE} SET grade = 'worst', extras = 'a,d' WHERE id = 1;
            UPDATE keyed SET span = '00:00' WHERE n = 1; DELETE FROM keyed WHERE n = 2; DELETE FROM keyless WHERE n < 3;
            DELETE FROM hosts WHERE n IN (0, 253); DELETE FROM visits WHERE n IN (0, 253)""",
        f"""ALTER TABLE {TABLE} MODIFY grade enum('high', 'none', 'worst', 'low');
            ALTER TABLE keyed ADD pause time DEFAULT '30:00:00', ADD flags bit(3) DEFAULT b'101', ADD other enum('b', 'a') DEFAULT 'a';
            ALTER TABLE hosts MODIFY note inet6, MODIFY host text; UPDATE hosts SET host = CONCAT('::ffff:', host) WHERE n = 1;
            ALTER TABLE visits MODIFY peer text, ADD gate inet6 DEFAULT '1::2:3:4:5:6:7'""",
    )

    def literal(self, value):
        if isinstance(value, Noted) and value.text.isdigit():
            return f"b'{value.text}'"
        return f"X'{value.hex()}'" if isinstance(value, bytes) else super().literal(utc(value) if isinstance(value, datetime) else value)


class Polling(Postgres):
    """Reaches the sinks' modes that do not mirror."""

    plugin, routes, migrations = "postgres", False, ()
    lacks = Postgres.lacks | lacking("only a mirror follows labels", "greater sort max", "enum")

    def addresses(self):
        return super().addresses() | {"table": TABLE, "cursor_columns": ["id"]}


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


ORIGINS = {"postgres": Postgres, "mysql": Mysql, "polling": Polling, "singer": Singer, "csv": Csv, "parquet": Parquet}
