# SPDX-License-Identifier: Apache-2.0
"""Apicurio Registry, and Debezium in Kafka Connect. install.sh provides their jars."""
import os
import urllib.request
from collections.abc import Mapping, Sequence
from pathlib import Path

from tests.support.kafka_broker import JARS, QUICK_START
from tests.support.server import Server
from tests.support.toolchains import JAVA

INSTALLED = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "sluice/schema-registry/java"


class Apicurio(Server):
    """Keeps its schemas in memory. `url` is its Confluent-compatible API."""

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.port}/apis/ccompat/v6"

    def command(self) -> Sequence[object]:
        return [JAVA, *QUICK_START, "-Xmx256m", "-Dquarkus.http.host=127.0.0.1", f"-Dquarkus.http.port={self.port}",
                "-jar", next(INSTALLED.glob("apicurio/*-runner.jar"))]

    def probe(self) -> None:
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"{self.url}/subjects", timeout=30).close()


class Debezium(Server):
    """Captures the database of a PostgreSQL environment into the topics `live.SCHEMA.TABLE`, with JsonConverter and schemas."""

    def __init__(self, directory: Path, broker: str, postgres: Mapping[str, str], database: str) -> None:
        super().__init__(directory)
        (directory / "worker.properties").write_text(f"""bootstrap.servers={broker}
listeners=http://127.0.0.1:{self.port}
key.converter=org.apache.kafka.connect.json.JsonConverter
value.converter=org.apache.kafka.connect.json.JsonConverter
value.converter.replace.null.with.default=false
offset.storage.file.filename=offsets
plugin.discovery=service_load
""")
        (directory / "source.properties").write_text(f"""name=live
connector.class=io.debezium.connector.postgresql.PostgresConnector
plugin.name=pgoutput
topic.prefix=live
database.hostname=127.0.0.1
database.port={postgres["PGPORT"]}
database.user={postgres["PGUSER"]}
database.password={postgres["PGPASSWORD"]}
database.dbname={database}
interval.handling.mode=string
""")

    def command(self) -> Sequence[object]:
        jars = {jar.name: str(jar) for folder in (JARS, Path(f"{JARS}-tools"), INSTALLED / "debezium") for jar in folder.iterdir()}
        return [JAVA, *QUICK_START, "-Xmx256m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", ":".join(jars.values()),
                "org.apache.kafka.connect.cli.ConnectStandalone", "worker.properties", "source.properties"]
