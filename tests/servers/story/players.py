# SPDX-License-Identifier: Apache-2.0
"""The sources of the matrix, each changed with its system's own client as the story says."""
import contextlib
import csv
import io
import json
import sqlite3
from datetime import UTC, datetime

from tests.servers.matrix import origins as of
from tests.servers.matrix.ends import TABLE, S3Server
from tests.servers.mirror_conformance.servers import shared
from tests.servers.otlp import ends as otlp
from tests.servers.redis.adapter import encode
from tests.servers.story.story import BACKLOG, EDITS
from tests.support.catalogue import ndjson
from tests.support.catalogue_http import request

COLUMNS = ("id", "zip", "price", "sold_at", "note")


def as_json(item):
    return item | {"sold_at": item["sold_at"].isoformat()}


def csv_text(items):
    text = io.StringIO()
    writer = csv.DictWriter(text, COLUMNS)
    writer.writeheader()
    writer.writerows(map(as_json, items))
    return text.getvalue()


def from_json(document, table=TABLE):
    return (f"SELECT ({document} -> 'id')::int AS id, {document} ->> 'zip' AS zip, ({document} -> 'price')::numeric AS price, "
            f"({document} ->> 'sold_at')::timestamptz AS sold_at, {document} ->> 'note' AS note FROM {table}")


class Player:
    lacks = frozenset()  # the questions about a part of the story that this source cannot play
    view = None  # the query that gives the story's columns in PostgreSQL, unless the table has them
    reads_once = False

    def play(self, act):
        raise NotImplementedError


class Appending(Player):
    lacks = frozenset(EDITS)

    def play(self, act):
        self.add([as_json(item) for item in act.inserts])


class Log(Appending, of.Csv):
    def add(self, rows):
        self.daemon.write(f"input/{rows[0]['id']}.jsonl", ndjson(rows))


class AccessLogs(Player, of.Csv):
    """Each request has its own file, and its size is its ID."""

    steps = ('transforms = [{ type = "parse_access_log" }, { type = "rename_fields", fields = { bytes = "id" } }, '
             '{ type = "add_fields", computed = { received = "now" } }]\n')

    def path(self, key):
        return str(self.daemon.root / f"input/web{key}.log")

    def write_backlog(self):
        for key, at in BACKLOG.items():
            self.daemon.write(f"input/web{key}.log", f'192.0.2.7 - - [{at:%d/%b/%Y:%H:%M:%S %z}] "GET /cart HTTP/1.1" 200 {key}\n')


class Csv(Appending, of.Csv):
    def play(self, act):
        self.daemon.write(f"input/{act.inserts[0]['id']}.csv", csv_text(act.inserts))


class S3(Appending, of.S3):
    def add(self, rows):
        shared(S3Server).minio.s3.put_object(Bucket=self.name, Key=f"{rows[0]['id']}.jsonl", Body=ndjson(rows).encode())


class Webhook(Appending, of.Webhook):
    pass


class OtlpSdk(Appending, otlp.OtlpSdk):
    view = from_json("attributes", "logs")


class Kafka(Appending, of.Kafka):
    pass


class Mqtt(Appending, of.Mqtt):
    pass


class Amqp(Appending, of.Amqp):
    pass


class Nats(Appending, of.Nats):
    pass


class CoreNats(Appending, of.CoreNats):
    pass


class Syslog(Appending, of.Syslog):
    view = from_json("message::jsonb")


class Lines(Appending, of.Lines):
    pass


class Beats(Appending, of.Beats):
    pass


class Forward(Appending, of.Forward):
    pass


class Redis(Appending, of.Redis):
    """An entry's fields are text."""

    lacks = Appending.lacks | {"sum"}

    def add(self, rows):
        commands = (("XADD", self.name, "*", *(str(word) for pair in row.items() for word in pair)) for row in rows)
        self.case.server.cli("--pipe", stdin=encode(commands))


class Sql(Player):
    stamp = ""  # further assignments of an update

    @staticmethod
    def literal(value):
        if isinstance(value, datetime):
            value = f"{value.astimezone(UTC):%Y-%m-%d %H:%M:%S}"
        return "NULL" if value is None else of.literal(value) if isinstance(value, str) else str(value)

    def script(self, act):
        def values(item):
            return ", ".join(self.literal(item.get(name)) for name in COLUMNS)

        return ";\n".join([
            *(f"INSERT INTO {TABLE} ({', '.join(COLUMNS)}) VALUES ({values(item)})" for item in act.inserts),
            *(f"UPDATE {TABLE} SET zip = {self.literal(item['zip'])}, note = {self.literal(item.get('note'))}{self.stamp} WHERE id = {item['id']}"
              for item in act.updates),
            *(f"DELETE FROM {TABLE} WHERE id = {key}" for key in act.deletes)])


class PostgresChanges(Sql, of.PostgresChanges):
    columns = "id int PRIMARY KEY, zip text, price numeric(9, 2), sold_at timestamptz, note text"

    def addresses(self):
        self.cleanup(of.source_server(self.dialect).drop, self.name)  # the server has only ten slots
        return super().addresses()

    def play(self, act):
        self.sql("SET TimeZone = UTC; " + self.script(act))


class MysqlChanges(Sql, of.MysqlChanges):
    columns = "id int PRIMARY KEY, zip varchar(9), price decimal(9, 2), sold_at timestamp NULL, note text"

    def play(self, act):
        self.sql("SET time_zone = '+00:00'; " + self.script(act))


class PostgresPolling(PostgresChanges, of.PostgresPolling):
    columns = PostgresChanges.columns + ", updated_at timestamptz NOT NULL DEFAULT now()"
    stamp = ", updated_at = now()"


class MysqlPolling(MysqlChanges, of.MysqlPolling):
    plugin, routes = "mysql", False
    columns = MysqlChanges.columns + ", updated_at timestamp NOT NULL DEFAULT now()"
    stamp = ", updated_at = now()"


class Sqlite(Sql, of.Sqlite):
    lacks, reads_once = frozenset(EDITS), True

    def play(self, act):
        with contextlib.closing(sqlite3.connect(self.daemon.root / "source.db")) as connection:
            connection.executescript(f"CREATE TABLE IF NOT EXISTS {TABLE} (id INTEGER PRIMARY KEY, zip TEXT, price NUMERIC, sold_at DATETIME, note TEXT);"
                                     + self.script(act))


def apply(act, table):
    table |= {item["id"]: as_json(item) for item in (*act.inserts, *act.updates)}
    for key in act.deletes:
        del table[key]
    return table.values()


class Http(Player, of.Http):
    def play(self, act):
        self.items[:] = apply(act, {item["id"]: item for item in self.items})


class Singer(Player, of.Singer):
    schema = {"type": "object", "properties": {"id": {"type": "integer"}, "zip": {"type": "string"}, "price": {"type": "number"},
                                               "sold_at": {"type": "string", "format": "date-time"}, "note": {"type": ["string", "null"]}}}

    def play(self, act):
        script = json.dumps(self.script(apply(act, self.table)))
        assert json.dumps(of.SCHEMA) in script
        self.daemon.write("script.json", script.replace(json.dumps(of.SCHEMA), json.dumps(self.schema)))


class Airbyte(Singer, of.Airbyte):
    pass


class Mongodb(Player, of.MongodbTables):
    view = from_json("doc")

    def play(self, act):
        self.add(act.inserts)
        for item in act.updates:
            self.collection.update_one({"id": item["id"]}, {"$set": item} | ({} if "note" in item else {"$unset": {"note": ""}}))
        self.collection.delete_many({"id": {"$in": act.deletes}})


class Elasticsearch(Player, of.Elasticsearch):
    """The index has a dynamic mapping."""

    def play(self, act):
        lines = [line for item in (*act.inserts, *act.updates) for line in ({"index": {"_id": item["id"]}}, as_json(item))]
        lines += [{"delete": {"_id": key}} for key in act.deletes]
        assert not json.loads(request("POST", f"{self.settings['url']}/{self.name}/_bulk", ndjson(lines)))["errors"]


class MappedElasticsearch(Elasticsearch):
    """With a dynamic mapping, the source's own sum would leave out the cents."""

    def addresses(self):
        settings = super().addresses()
        request("PUT", f"{settings['url']}/{self.name}/_mapping", json.dumps({"properties": {"price": {"type": "double"}}}))
        return settings


class Influxdb(Player, of.Influxdb):
    """A write merges its fields into the stored point."""

    lacks = frozenset({"removal"})
    view = f"SELECT *, time AS sold_at FROM {TABLE}"

    def play(self, act):
        def line(item):
            fields = ",".join(f"{name}={json.dumps(item[name])}" for name in ("zip", "price", "note") if name in item)
            return f"{TABLE},id={item['id']} {fields} {int(item['sold_at'].timestamp()) * 10**9}"

        self.server.write(self.name, map(line, (*act.inserts, *act.updates)))
        for key in act.deletes:
            self.server.influx("-database", self.name, "-execute", f"DELETE FROM {TABLE} WHERE id = '{key}'")
