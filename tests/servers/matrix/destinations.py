# SPDX-License-Identifier: Apache-2.0
"""The sinks of the matrix, each read with its system's own client."""
import importlib
import json
import os

from tests.servers.delta import lake
from tests.servers.loki import server as loki
from tests.servers.matrix.ends import TABLE, Destination, KafkaServer, S3Server, catalogue_case, with_arrow
from tests.servers.meilisearch import server as meilisearch
from tests.servers.mirror_conformance.servers import shared
from tests.support.catalogue import PASSWORD, run
from tests.support.quiet_server import QuietHandler, QuietServer


def events(text):
    return [json.loads(line) for line in text.splitlines() if line.startswith('{"id"')]


class Postgres(Destination):
    plugin = adapter = "postgres"
    has_columns = True

    def addresses(self):
        self.client = importlib.import_module(f"tests.servers.mirror_conformance.{self.adapter}").Adapter(self.name, self.daemon.root)
        return self.client.settings()

    def rows(self):
        return [row for table in self.client.tables() if table.endswith(TABLE) for row in self.client.rows(table)]


class Mysql(Postgres):
    plugin = adapter = "mysql"


class Sqlite(Postgres):
    plugin = adapter = "sqlite"


class Mongodb(Postgres):
    plugin = adapter = "mongodb"


class Elasticsearch(Postgres):
    plugin, adapter = "elasticsearch", "opensearch"


class Iceberg(Postgres):
    plugin = adapter = "iceberg"


class Clickhouse(Postgres):
    plugin = adapter = "clickhouse"

    def rows(self):
        tables = self.client.query(f"SELECT name FROM system.tables WHERE database = '{self.name}' AND endsWith(name, '{TABLE}') "
                                   "AND engine != 'View'").splitlines()
        text = "".join(self.client.query(f"SELECT * FROM {self.name}.`{table}` SETTINGS final = 1, output_format_json_quote_64bit_integers = 0 "
                                         "FORMAT JSONEachRow") for table in tables)
        return [json.loads(line) for line in text.splitlines()]


class Parquet(Destination):
    """A database's change events are stored as a log, which `rows` replays."""

    plugin, has_columns = "s3", True

    def addresses(self):
        return {"directory": self.directory("lake"), "format": "parquet"}

    def rows(self):
        rows = json.loads(with_arrow("import json, sys, duckdb, pyarrow.parquet\n"
                                     "rows = duckdb.read_parquet(sys.argv[1] + '/**/*.parquet').arrow().read_all().to_pylist()\n"
                                     "assert pyarrow.parquet.read_table(sys.argv[1]).num_rows == len(rows)\n"
                                     "print(json.dumps(rows, default=str))", *self.daemon.root.glob(f"lake/*{TABLE}")))
        if "op" not in rows[0]:
            return rows
        deleted = {event["before"]["id"] for event in rows if event["op"] == "d"}
        updates = {event["after"]["id"]: event["after"] for event in rows if event["op"] == "u"}
        created = [event["after"] for event in rows if event["op"] in ("r", "c")]
        return [updates.get(row["id"], row) for row in created if row["id"] not in deleted]


class S3(Destination):
    plugin = "s3"

    def addresses(self):
        return shared(S3Server).new_bucket(self.name)

    def rows(self):
        client, copy = shared(S3Server).minio.s3, self.daemon.root / "object.zst"
        rows = []
        for entry in client.list_objects_v2(Bucket=self.name, Prefix=TABLE)["Contents"]:
            client.download_file(self.name, entry["Key"], str(copy))
            rows += events(run("zstd", "-dc", copy))
        return rows


class File(Destination):
    plugin = "file"

    def addresses(self):
        return {"path": self.directory("output") / "records.ndjson"}

    def rows(self):
        return events(self.daemon.read("output/records.ndjson"))


class Stdout(Destination):
    plugin = "stdout"

    def rows(self):
        return events(self.daemon.log())


class Null(Destination):
    plugin = "null"


class Http(Destination):
    plugin = "http"

    def addresses(self):
        received = self.received = []

        class Collector(QuietHandler):
            def do_HEAD(self):
                self.answer(200)

            def do_POST(self):
                for value in map(json.loads, self.read_body().splitlines()):
                    received.extend(value if isinstance(value, list) else [value])
                self.answer(200)

        server = QuietServer(Collector)
        self.cleanup(server.stop)
        return {"url": server.url}

    def rows(self):
        return self.received


class Kafka(Destination):
    plugin = "kafka"

    def addresses(self):
        broker = shared(KafkaServer).broker
        broker.tool("org.apache.kafka.tools.TopicCommand", "--create", "--topic", self.name)
        return {"brokers": [broker.address()], "topic": self.name}

    def rows(self):
        return [json.loads(line) for line in shared(KafkaServer).broker.kcat("-C", "-e", "-t", self.name).splitlines()]


class Meilisearch(Destination):
    plugin, has_columns = "meilisearch", True

    def addresses(self):
        self.server = shared(meilisearch.Meilisearch)
        return {"url": self.server.url, "token": PASSWORD, "index": self.name}

    def rows(self):
        return self.server.documents(self.name)


class Loki(Destination):
    plugin = "loki"

    def addresses(self):
        self.server = shared(loki.Loki)
        return {"url": f"http://127.0.0.1:{self.server.port}", "tenant": self.name}

    def rows(self):
        return [json.loads(line) for _, line in self.server.entries(self.name)]


class Delta(Destination):
    plugin, has_columns = "delta", True

    def addresses(self):
        os.environ["PATH"] = f"{lake.PYTHON.parent}:{os.environ['PATH']}"  # plugins run in the first python3
        self.server = shared(S3Server)
        bucket = self.server.new_bucket(self.name)
        return {"url": f"s3://{self.name}", "s3": {"endpoint": bucket["url"], "region": "us-east-1", **bucket["aws"]}}

    def rows(self, sql="FROM t"):
        return lake.query_bucket(self.server.minio.s3, self.name, TABLE, sql)


class Mqtt(Destination):
    plugin = "mqtt"

    def addresses(self):
        self.case = catalogue_case(self.plugin, "Sink", self.name)
        return self.case.create()

    def rows(self):
        return self.case.read()


class Amqp(Mqtt):
    plugin = "amqp"


class Nats(Mqtt):
    plugin = "nats"


class CoreNats(Nats):
    """A stream is the subscriber, but the sink asks it for no acknowledgement."""

    def addresses(self):
        return super().addresses() | {"jetstream": False}


class Redis(Mqtt):
    plugin = "redis"

    def addresses(self):
        return super().addresses() | {"key": f"{self.name}:rows"}


class Influxdb(Mqtt):
    plugin, has_columns = "influxdb", True
