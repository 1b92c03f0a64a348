# SPDX-License-Identifier: Apache-2.0
"""The sources of the matrix. A row is {"id": int, "text": str}."""
import atexit
import contextlib
import csv
import functools
import importlib
import io
import json
import socket
import sqlite3
import sys
import time

from sluice.mirror_conformance.sources import SOURCES
from tests.servers.matrix.ends import TABLE, KafkaServer, Origin, S3Server, catalogue_case, with_arrow
from tests.servers.mirror_conformance.servers import shared
from tests.support.catalogue import ndjson, run
from tests.support.catalogue_http import request
from tests.support.command_line import SOURCE
from tests.support.ports import reserve_port
from tests.support.quiet_server import QuietHandler, QuietServer

SCHEMA = {"type": "object", "properties": {"id": {"type": "integer"}, "text": {"type": ["string", "null"]}, "price": {"type": "number"}}}


def csv_text(rows):
    text = io.StringIO()
    writer = csv.DictWriter(text, ["id", "text"])
    writer.writeheader()
    writer.writerows(rows)
    return text.getvalue()


class Csv(Origin):
    plugin = "file"

    def addresses(self):
        return {"paths": [self.directory("input") / "*"]}

    def add(self, rows):
        (self.daemon.root / f"input/{rows[0]['id']}.csv").write_text(csv_text(rows), encoding="utf-8")


class Parquet(Csv):
    def add(self, rows):
        with_arrow("import json, sys, pyarrow, pyarrow.parquet\n"
                   "pyarrow.parquet.write_table(pyarrow.Table.from_pylist(json.load(sys.stdin)), sys.argv[1])",
                   self.daemon.root / f"input/{rows[0]['id']}.parquet", stdin=json.dumps(rows))


class Sqlite(Origin):
    plugin = "sqlite"

    def addresses(self):
        return {"path": str(self.daemon.root / "source.db"), "table": TABLE}

    def add(self, rows):
        with contextlib.closing(sqlite3.connect(self.daemon.root / "source.db")) as connection, connection:
            connection.execute(f"CREATE TABLE IF NOT EXISTS {TABLE} (id INTEGER, text TEXT)")
            connection.executemany(f"INSERT INTO {TABLE} VALUES (:id, :text)", rows)


class S3(Origin):
    plugin = "s3"

    def addresses(self):
        return shared(S3Server).new_bucket(self.name)

    def add(self, rows):
        shared(S3Server).minio.s3.put_object(Bucket=self.name, Key=f"{rows[0]['id']}.csv", Body=csv_text(rows).encode())


class Singer(Origin):
    """Reads its stream in full in each run."""

    plugin, routes, can_edit = "singer", True, True

    def addresses(self):
        self.table = {}
        self.daemon.write("calls", "")
        return {"command": [sys.executable, str(SOURCE / "tests/integration/taps/scripted_tap.py"), str(self.daemon.root)]}

    def script(self, rows):
        entry = {"stream": TABLE, "schema": SCHEMA, "key_properties": ["id"]}
        return {"discover": [{"streams": [entry | {"tap_stream_id": TABLE}]}],
                "runs": [[{"type": "SCHEMA", **entry}, *({"type": "RECORD", "stream": TABLE, "record": row} for row in rows)]]}

    def add(self, rows):
        self.table |= {row["id"]: row | {"price": 19.99} for row in rows}
        self.daemon.write("script.json", json.dumps(self.script(self.table.values())))

    def edit(self, updated, deleted):
        del self.table[deleted["id"]]
        self.add([updated])


class Airbyte(Singer):
    plugin = "airbyte"

    def script(self, rows):
        def status(name):
            return {"type": "TRACE", "trace": {"type": "STREAM_STATUS", "stream_status": {"stream_descriptor": {"name": TABLE}, "status": name}}}

        stream = {"name": TABLE, "json_schema": SCHEMA, "supported_sync_modes": ["full_refresh"], "source_defined_primary_key": [["id"]]}
        records = ({"type": "RECORD", "record": {"stream": TABLE, "data": row, "emitted_at": 1}} for row in rows)
        return {"discover": [{"type": "CATALOG", "catalog": {"streams": [stream]}}], "runs": [[status("STARTED"), *records, status("COMPLETE")]]}


@functools.cache
def source_server(dialect):
    cleanup = contextlib.ExitStack()
    atexit.register(cleanup.close)
    return SOURCES[dialect](cleanup, None, None)


def literal(text):
    return "'" + text.replace("'", "''") + "'"


class PostgresChanges(Origin):
    plugin, dialect, routes, can_edit = "postgres_cdc", "postgres", True, True
    prelude, columns = "", "id int PRIMARY KEY, text text"

    def sql(self, script):
        return source_server(self.dialect).sql(self.name, script)

    def addresses(self):
        server = source_server(self.dialect)
        server.create(self.name)
        self.sql(f"{self.prelude}CREATE TABLE {TABLE} ({self.columns})")
        return {name: value for name, value in server.settings(self.name).items() if name != "slot"}

    def add(self, rows):
        self.sql(f"INSERT INTO {TABLE} (id, text) VALUES " + ", ".join(f"({row['id']}, {literal(row['text'])})" for row in rows))

    def edit(self, updated, deleted):
        self.sql(f"UPDATE {TABLE} SET text = {literal(updated['text'])} WHERE id = {updated['id']}; DELETE FROM {TABLE} WHERE id = {deleted['id']}")


class MysqlChanges(PostgresChanges):
    plugin, dialect = "mysql_cdc", "mysql"


class PostgresPolling(PostgresChanges):
    """It sees no deletes."""

    plugin, routes = "postgres", False
    columns = "id int PRIMARY KEY, text text, updated_at timestamptz NOT NULL DEFAULT now()"

    def addresses(self):
        return super().addresses() | {"table": TABLE, "cursor_columns": ["updated_at", "id"]}

    def edit(self, updated, deleted):
        self.sql(f"UPDATE {TABLE} SET text = {literal(updated['text'])}, updated_at = now() WHERE id = {updated['id']}")
        return [deleted]


class MysqlPolling(PostgresPolling):
    plugin, dialect = "mysql", "mysql"
    columns = "id int PRIMARY KEY, text text, updated_at timestamp NOT NULL DEFAULT now()"


class KeylessPolling(PostgresPolling):
    can_edit, columns = False, PostgresPolling.columns.replace("PRIMARY KEY", "NOT NULL")


class Query(PostgresPolling):
    can_edit = False  # its rows have no key

    def addresses(self):
        settings = super().addresses()
        return {"query": f"SELECT * FROM {settings.pop('table')}", **settings}


class Http(Origin):
    """An API that returns all its items to each request."""

    plugin, can_edit = "http", True

    def addresses(self):
        items = self.items = []

        class Feed(QuietHandler):
            def do_GET(self):
                body = json.dumps(items).encode()
                self.send_response(200)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        server = QuietServer(Feed)
        self.cleanup(server.stop)
        return {"url": server.url}

    def add(self, rows):
        self.items += rows

    def edit(self, updated, deleted):
        self.items[:] = [updated if item["id"] == updated["id"] else item for item in self.items if item != deleted]
        return [deleted]


class HttpWithOwnKey(Http):
    """All items have the same `id`."""

    key = 'order "no"'

    def addresses(self):
        return super().addresses() | {"key_field": self.key}

    def add(self, rows):
        super().add([row | {"id": 0, self.key: row["id"]} for row in rows])

    def edit(self, updated, deleted):
        self.items[0]["text"] = updated["text"]
        return [deleted]

    def row(self, stored):
        return stored | {"id": stored[self.key]}


class Elasticsearch(Origin):
    plugin = "elasticsearch"

    def addresses(self):
        server_class = importlib.import_module("tests.servers.mirror_conformance.opensearch").Server  # shared with the destination
        self.settings = catalogue_case("opensearch", "Sink", self.name, server_class).create()
        return self.settings

    def add(self, rows):
        request("POST", f"{self.settings['url']}/{self.name}/_bulk", ndjson(line for row in rows for line in ({"index": {}}, row)))


class Influxdb(Origin):
    """Each call of `add` fills a window of its own, which is old enough to be read."""

    plugin = "influxdb"

    def addresses(self):
        self.server, self.seconds = catalogue_case("influxdb", "Sink", self.name).server, int(time.time()) - 200
        return self.server.create_database(self.name) | {"measurement": TABLE}

    def add(self, rows):
        self.seconds += 10
        self.server.write(self.name, (f"{TABLE} id={row['id']}i,text={json.dumps(row['text'], ensure_ascii=False)} {self.seconds * 10**9 + row['id']}"
                                      for row in rows))


class Webhook(Origin):
    plugin, finishes = "webhook", False

    def addresses(self):
        self.port = reserve_port()
        return {"port": self.port, "path": "/events"}

    def add(self, rows):
        for row in rows:
            request("POST", f"http://127.0.0.1:{self.port}/events", json.dumps(row))


class Syslog(Webhook):
    plugin = "syslog"

    def addresses(self):
        return {"port": super().addresses()["port"]}

    def add(self, rows):
        run("logger", "--server", "127.0.0.1", "--port", self.port, "--tcp", "--tag", "test", stdin=ndjson(rows))

    def row(self, stored):
        return json.loads(stored["message"])


class Lines(Syslog):
    plugin = "lines"
    row = Origin.row

    def add(self, rows):
        with socket.create_connection(("127.0.0.1", self.port)) as connection:
            connection.sendall(ndjson(rows).encode())


class Beats(Lines):
    plugin = "beats"

    def add(self, rows):
        importlib.import_module("tests.servers.listeners.clients").send_beats(self.port, rows)


class Forward(Lines):
    plugin = "forward"

    def add(self, rows):
        importlib.import_module("tests.servers.listeners.clients").send_fluent(self.port, "test", [(time.time(), row) for row in rows])


class Kafka(Origin):
    plugin, finishes = "kafka", False

    def addresses(self):
        broker = shared(KafkaServer).broker
        broker.tool("org.apache.kafka.tools.TopicCommand", "--create", "--topic", self.name)
        return {"brokers": [broker.address()], "topics": [self.name]}

    def add(self, rows):
        shared(KafkaServer).broker.kcat("-P", "-t", self.name, stdin=ndjson(rows).encode())


class Mqtt(Origin):
    plugin, finishes = "mqtt", False

    def addresses(self):
        self.case = catalogue_case(self.plugin, "Source", self.name)
        return {name: value for name, value in self.case.create().items() if name not in ("client_id", "group", "broker_queue_size")}

    def add(self, rows):
        self.case.send(rows)


class Amqp(Mqtt):
    plugin = "amqp"


class Nats(Mqtt):
    plugin = "nats"


class CoreNats(Nats):
    def addresses(self):
        self.case = catalogue_case(self.plugin, "Source", self.name)
        return self.case.connection() | {"stream": "", "subject": self.name}

    def add(self, rows):
        self.case.server.client("send", self.name, "test", stdin=ndjson(rows))


class Redis(Mqtt):
    plugin, is_typed = "redis", False


class Mongodb(Origin):
    plugin = "mongodb"
    init_options = ("--edition", "2")  # a later edition makes a mirror

    def addresses(self):
        self.case = catalogue_case("mongodb_source", "Source", self.name)
        return self.case.create() | {"envelope": "document"}

    def add(self, rows):
        self.case.send(rows)


class MongodbTables(Origin):
    plugin, routes = "mongodb", True

    def addresses(self):
        self.case = catalogue_case("mongodb_source", "Source", self.name)
        settings = self.case.create() | {"collection": TABLE}
        self.collection = self.case.db.create_collection(TABLE)
        return settings

    def add(self, rows):
        self.collection.insert_many([dict(row) for row in rows])

    def row(self, stored):
        return stored["doc"]


class Random(Origin):
    plugin, finishes = "random", False

    def add(self, rows):
        pass
