# SPDX-License-Identifier: Apache-2.0
"""clickhouse_sink against Debian's ClickHouse."""
import json

from tests.servers.tracked_mirror import Conditions
from tests.support import catalogue, server
from tests.support.catalogue import PASSWORD, ndjson, run, timed
from tests.support.catalogue_http import installed, login
from tests.support.ports import reserve_port


class Server(server.Server):
    def prepare(self):
        self.tls_port, self.native_port = reserve_port(), reserve_port()
        user = f"<password>{PASSWORD}</password><networks><ip>127.0.0.1</ip></networks><profile>default</profile><quota>default</quota>"
        (self.directory / "config.xml").write_text(f"""<yandex>
            <logger><level>warning</level><console>1</console></logger>
            <listen_host>127.0.0.1</listen_host>
            <http_port>{self.port}</http_port><https_port>{self.tls_port}</https_port><tcp_port>{self.native_port}</tcp_port>
            <openSSL><server>
                <certificateFile>{self.tls.cert}</certificateFile><privateKeyFile>{self.tls.key}</privateKeyFile>
                <verificationMode>none</verificationMode>
            </server></openSSL>
            <path>{self.directory}/data/</path><timezone>UTC</timezone><mark_cache_size>100000000</mark_cache_size>
            <users_config>config.xml</users_config>
            <users><default>{user}</default><sluice>{user}</sluice><reader>{user.replace("<profile>default", "<profile>reader")}</reader></users>
            <profiles><default/><reader><readonly>2</readonly></reader></profiles><quotas><default/></quotas>
        </yandex>""")

    def command(self):
        return [installed("debian-clickhouse-server/usr/sbin/clickhouse-server", "clickhouse"), f"--config-file={self.directory}/config.xml"]

    def probe(self):
        super().probe()
        self.query("SELECT 1")  # the native port opens after the HTTP port

    def query(self, text, stdin=""):
        return run("clickhouse-client", "--host=127.0.0.1", f"--port={self.native_port}", "--password", PASSWORD, "--query", text, stdin=stdin)


class Sink(Conditions, catalogue.SinkCase):
    plugin, bulk_client, bench_rows = "clickhouse_sink", "`clickhouse-client`, JSONEachRow", 500_000
    poison = {"payload": '{"id": "not a number"}'}

    def create(self):
        self.server.query(f"CREATE TABLE {self.name} (id Int32, text String) ENGINE = MergeTree ORDER BY id")
        return login(f"http://127.0.0.1:{self.server.port}") | {"table": self.name}

    def connect(self, settings, options=""):
        # A throttled test needs records in flight, and one interval would gather them all into one block.
        super().connect(settings | {"insert_interval": "0s"} if "rate_limit" in options else settings, options)

    def read(self):
        return [json.loads(line) for line in self.server.query(f"SELECT * FROM {self.name} FORMAT JSONEachRow").splitlines()]

    def with_tls(self, settings, ca):
        return settings | {"url": f"https://127.0.0.1:{self.server.tls_port}", "ca_file": ca}

    def bulk(self, rows):
        lines = ndjson(rows)
        return timed(lambda: self.server.query(f"INSERT INTO {self.name} FORMAT JSONEachRow", lines))

    def test_tables_from_a_template_get_no_wrapped_number(self):
        self.connect(self.create() | {"table": "{key}"}, 'failure.transient = { policy = 2, then = "dead_letter" }')
        self.deliver([{"key": key, "payload": json.dumps({"id": n})} for key, n in (("missing", 1), (self.name, 2**31), (self.name, 3))])
        self.assertEqual((self.read(), self.dead_lettered()), ([{"id": 3, "text": ""}], 2))

    def test_doctor_finds_a_user_that_may_not_insert(self):
        self.assertIn("readonly mode", self.doctor(self.create() | {"username": "reader"}))

    def test_plugin(self):
        self.gtest("http_connectors_test", "--gtest_filter=*Clickhouse*")
