# SPDX-License-Identifier: Apache-2.0
"""The sinks of the matrix, each asked with its system's own queries. A judge has the methods `filter`, `sort` and `aggregate` of `Queries`."""
import importlib
import json
from datetime import UTC, datetime
from decimal import Decimal

from tests.servers.matrix import destinations as to
from tests.servers.matrix.ends import TABLE, KafkaServer, S3Server, with_arrow
from tests.servers.mirror_conformance.queries.adapter import SqlQueries
from tests.servers.mirror_conformance.servers import shared
from tests.servers.otlp import ends as otlp
from tests.support.catalogue import run


class Messages:
    """Answers as a consumer would, for a system that has no queries. It replays change events, whose decimals are text."""

    def __init__(self, messages):
        self.has_changes, self.items = any("op" in message for message in messages), []
        for message in messages:
            if not self.has_changes:
                self.items.append(message)
            elif "op" not in message:
                assert message["payload"] is None, f"neither an event nor a tombstone: {message}"
            elif message["op"] == "t":
                self.items = []
            else:
                replaced = {(message[row] or {}).get("id") for row in ("before", "after")} if message["op"] in ("u", "d") else ()
                self.items = [item for item in self.items if item["id"] not in replaced] + ([message["after"]] if message["after"] else [])

    def filter(self, operation, column, operand):
        if operation == "greater":
            return [item["id"] for item in self.items if datetime.fromisoformat(item[column]) > operand]
        return [item["id"] for item in self.items if item.get(column) == operand]

    def sort(self, column):
        return sorted(item[column] for item in self.items)

    def aggregate(self, function, column):
        assert function == "sum"
        return sum(Decimal(item[column]) if self.has_changes else item[column] for item in self.items)


def objects(text):
    return [json.loads(line) for line in text.splitlines() if line.startswith("{")]


class Events:
    """Finds events by their time and their file. A system with a time of its own, such as a point's, overrides `later`."""

    time_field = "time"

    def later(self, origin, moment):
        return self.judge(origin).filter("greater", self.time_field, moment)

    def from_file(self, origin, path):
        return self.judge(origin).filter("equal", "file", path)


class Queried(Events):
    def judge(self, origin):
        return importlib.import_module(f"tests.servers.mirror_conformance.queries.{self.adapter}").Adapter(self)


class Consumed(Events):
    def messages(self):
        return self.rows()

    def judge(self, origin):
        return Messages(self.messages())


class Postgres(Queried, to.Postgres):
    def judge(self, origin):
        judge = super().judge(origin)
        if origin.view:
            judge.table = f"({origin.view}) story"
        return judge


class Mysql(Queried, to.Mysql):
    pass


class Sqlite(Queried, to.Sqlite):
    pass


class Clickhouse(Queried, to.Clickhouse):
    pass


class Mongodb(Queried, to.Mongodb):
    pass


class Elasticsearch(Queried, to.Elasticsearch):
    time_field = "@timestamp"


class Iceberg(Queried, to.Iceberg):
    pass


class Parquet(Queried, to.Parquet):
    adapter = "parquet"

    def later(self, origin, moment):
        judge = self.judge(origin)
        return judge.select(f"SELECT id FROM {judge.table} WHERE dt::TIMESTAMPTZ > '{moment}'")

    def judge(self, origin):
        if not origin.routes:
            return super().judge(origin)
        return Messages(json.loads(with_arrow("import json, sys, duckdb\n"
                                              "events = duckdb.read_parquet(sys.argv[1] + '/**/*.parquet').order('source.lsn')\n"
                                              "print(json.dumps(events.arrow().read_all().to_pylist(), default=str))",
                                              *self.daemon.root.glob(f"lake/*{TABLE}"))))


class DeltaQueries(SqlQueries):
    table = "t"

    def select(self, query):
        return [value for row in self.end.rows(query) for value in row.values()]


class Delta(Events, to.Delta):
    def judge(self, origin):
        return DeltaQueries(self)


class InfluxQueries:
    def __init__(self, end):
        self.end = end

    def select(self, query):
        [result] = json.loads(self.end.case.server.influx("-database", self.end.name, "-format", "json", "-execute", query))["results"]
        return [dict(zip(series["columns"], row, strict=True)) for series in result.get("series", []) for row in series["values"]]

    def filter(self, operation, column, operand):
        if operation == "null":  # InfluxQL has no such condition
            return [row["id"] for row in self.select(f"SELECT * FROM {TABLE}") if row[column] is None]
        condition = f"time > '{operand.astimezone(UTC):%FT%TZ}'" if operation == "greater" else f"{column} = '{operand}'"
        return [row["id"] for row in self.select(f"SELECT * FROM {TABLE} WHERE {condition}")]

    def sort(self, column):
        return sorted(row[column] for row in self.select(f"SELECT * FROM {TABLE}"))

    def aggregate(self, function, column):
        return self.select(f"SELECT {function}({column}) FROM {TABLE}")[0][function]


class Influxdb(Events, to.Influxdb):
    def judge(self, origin):
        return InfluxQueries(self)


class InfluxdbWithTime(Influxdb):
    """Only the user knows the time and the series of a log's record."""

    def addresses(self):
        return super().addresses() | {"time_field": "sold_at", "tags": ["id"]}


class Meilisearch(Consumed, to.Meilisearch):
    pass


class Loki(Consumed, to.Loki):
    def later(self, origin, moment):
        lines = self.server.sql("SELECT line FROM entries WHERE tenant = ? AND at > ?", (self.name, int(moment.timestamp()) * 10**9))
        return [json.loads(line)["id"] for line, in lines]

    def from_file(self, origin, path):
        return [json.loads(line)["id"] for labels, line in self.server.entries(self.name) if labels["filename"] == path]


class Otlp(Consumed, otlp.Otlp):
    def later(self, origin, moment):
        return [record["attributes"]["id"] for record in self.records() if record["time"] > int(moment.timestamp()) * 10**9]


class Http(Consumed, to.Http):
    pass


class Mqtt(Consumed, to.Mqtt):
    pass


class Amqp(Consumed, to.Amqp):
    pass


class Nats(Consumed, to.Nats):
    def messages(self):
        return objects(self.case.server.client("consume", self.name, self.case.server.count(self.name)))


class CoreNats(Nats, to.CoreNats):
    pass


class Redis(Consumed, to.Redis):
    def messages(self):
        return [json.loads(entry["payload"]) for entry in self.case.entries() if "payload" in entry]


class Kafka(Consumed, to.Kafka):
    def messages(self):
        """Kafka does not order a truncate against the rows in other partitions, so a consumer needs the events' positions."""
        messages = objects(shared(KafkaServer).broker.kcat("-C", "-e", "-t", self.name).decode())
        return sorted(messages, key=lambda message: [message.get("source", {}).get(name, 0) for name in ("commit_lsn", "index")])

    def later(self, origin, moment):
        lines = shared(KafkaServer).broker.kcat("-C", "-e", "-t", self.name, "-f", "%T %s\n").decode().splitlines()
        return [json.loads(value)["id"] for at, value in (line.split(" ", 1) for line in lines) if int(at) > moment.timestamp() * 1000]


class File(Consumed, to.File):
    def messages(self):
        return objects(self.daemon.read("output/records.ndjson"))


class Stdout(Consumed, to.Stdout):
    def messages(self):
        return objects(self.daemon.log())


class S3(Consumed, to.S3):
    def later(self, origin, moment):
        return [message["id"] for message in self.messages(StartAfter=f"{TABLE}/dt={moment:%F}/hour={moment:%H}/~")]

    def messages(self, **listing):
        client, copy, messages = shared(S3Server).minio.s3, self.daemon.root / "object.zst", []
        for entry in client.list_objects_v2(Bucket=self.name, **listing).get("Contents", []):
            if entry["Key"].endswith(".zst"):
                client.download_file(self.name, entry["Key"], str(copy))
                messages += objects(run("zstd", "-dc", copy))
        return messages
