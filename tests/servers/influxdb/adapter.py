# SPDX-License-Identifier: Apache-2.0
"""influxdb_sink against Debian's InfluxDB. The server has a single HTTP listener, so every test uses TLS."""
import json

from tests.support import catalogue, server
from tests.support.catalogue import PASSWORD, run, timed
from tests.support.catalogue_http import installed, login
from tests.support.ports import reserve_port


class Server(server.Server):
    def prepare(self):
        (self.directory / "influxdb.conf").write_text(f"""
            reporting-disabled = true
            reporting-enabled = false
            bind-address = "127.0.0.1:{reserve_port()}"
            [meta]
            dir = "{self.directory}/meta"
            [data]
            dir = "{self.directory}/data"
            wal-dir = "{self.directory}/wal"
            [monitor]
            store-enabled = false
            [http]
            bind-address = "127.0.0.1:{self.port}"
            log-enabled = false
            auth-enabled = true
            https-enabled = true
            https-certificate = "{self.tls.cert_and_key}"
        """)

    def command(self):
        return [installed("debian-influxdb/usr/bin/influxd", "influxdb"), "-config", "influxdb.conf"]

    def provision(self):
        self.influx("-execute", f"CREATE USER sluice WITH PASSWORD '{PASSWORD}' WITH ALL PRIVILEGES")

    def create_database(self, name):
        """Returns the settings that reach it."""
        self.influx("-execute", f"CREATE DATABASE {name}")
        return login(f"https://127.0.0.1:{self.port}") | {"tls": {"ca_file": str(self.tls.ca)}, "database": name}

    def write(self, database, lines):
        path = self.directory / f"{database}.lines"
        text = f"# DML\n# CONTEXT-DATABASE: {database}\n" + "".join(f"{line}\n" for line in lines)
        path.write_text(text, encoding="utf-8", errors="surrogateescape")
        self.influx("-import", "-path", path)

    def influx(self, *arguments):
        return run("env", f"SSL_CERT_FILE={self.tls.ca}", "influx", "-ssl", "-host", "127.0.0.1", "-port", self.port, "-username", "sluice",
                   "-password", PASSWORD, *arguments)


class Sink(catalogue.SinkCase):
    plugin, bulk_client, bench_rows = "influxdb_sink", "`influx -import`", 300_000
    duplicates = False
    poison = {"payload": '{"id": 1e400}'}

    def create(self):
        self.server.influx("-execute", f"CREATE DATABASE {self.name}")
        return login(f"https://127.0.0.1:{self.server.port}") | {"ca_file": self.server.tls.ca, "database": self.name}

    def read(self):
        results = json.loads(self.server.influx("-database", self.name, "-format", "json", "-execute", "SELECT id, text FROM data"))["results"]
        return [{"id": row[1], "text": row[2]} for result in results for series in result.get("series", []) for row in series["values"]]

    def with_tls(self, settings, ca):
        return settings | {"ca_file": ca}

    def bulk(self, rows):
        lines = self.server.directory / "import"
        lines.write_text(f"# DML\n# CONTEXT-DATABASE: {self.name}\n" +
                         "".join(f'data id={row["id"]},text="{row["text"]}" {1_700_000_000 * 10**9 + row["id"]}\n' for row in rows))
        return timed(lambda: self.server.influx("-import", "-path", lines))

    def test_paths_reach_nested_fields(self):
        self.connect(self.create() | {"measurement": "{field.host.role}", "tags": ["host.name"], "integer_fields": ["cpu.ticks"],
                                      "time_field": "event.at", "compression": "gzip"})
        nested = {"host": {"name": "web 1", "role": "web"}, "cpu": {"ticks": 2**53 + 1}, "event": {"at": 1700000000123}}
        self.deliver([{"payload": json.dumps(row)} for row in (nested, nested | {"host.name": "flat"}, nested | {"cpu": {"ticks": 0.5}})])
        found = self.server.influx("-database", self.name, "-format", "csv", "-execute", 'SELECT "host.name", "cpu.ticks" FROM web')
        self.assertCountEqual(found.splitlines()[1:], [f"web,1700000000123000000,{name},{2**53 + 1}" for name in ("web 1", "flat")])
        self.assertEqual(self.dead_lettered(), 1)

    def test_plugin(self):
        self.gtest("http_connectors_test", "--gtest_filter=*Influxdb*")
