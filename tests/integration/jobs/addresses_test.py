# SPDX-License-Identifier: Apache-2.0
"""The setting `url`: its mistakes, its password, and the key names in messages. tests/servers/matrix/urls_test.py has the servers."""
import json
import os
import unittest
from unittest import mock

from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector_file, job_section
from tests.support.daemon import Daemon
from tests.support.ports import reserve_port
from tests.support.waiting import wait_for

LOGIN = "ann:open%2Fsesame@"


def job(plugin, table_name="sink", **settings):
    return 'name = "j"\nedition = 3\n' + job_section("source", "random_source", count=1) + job_section(table_name, plugin, **settings)


class Addresses(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD))
        self.closed = f"127.0.0.1:{reserve_port()}"

    def check(self, text, code=0):
        self.daemon.deploy("j", text)
        (self.daemon.root / "connectors.d/j.toml").chmod(0o644)
        said = self.daemon.cli("check", "--expand", code=code)
        self.assertNotIn("sesame", said)
        return said

    def test_a_mistake_is_one_error_that_names_the_url(self):
        server = LOGIN + self.closed
        for plugin, url, others, message in (
            ("postgres_sink", f"postgres://{server}/db", {"connection": "dbname=x"}, "already gives `sink.connection`"),
            ("mysql_sink", f"mysql://{server}/db", {"password": "sesame"}, "already gives `sink.password`"),
            ("redis_sink", f"rediss://{server}", {"tls": {"enabled": False}}, "already gives `sink.tls.enabled`"),
            ("redis_sink", f"mysql://{server}", {}, "takes `redis://"),
            ("redis_sink", 6379, {}, "takes `redis://"),
            ("redis_sink", f"redis://{server}/shop", {}, "`database` must be"),
            ("redis_sink", f"redis://ann:/sesame=@{self.closed}", {}, "%2F"),
            ("redis_sink", f"redis://ann:sesame%FF@{self.closed}", {}, "%25"),
            ("redis_sink", "redis://", {}, "names no host"),
            ("nats_sink", f"nats://{server},{self.closed}", {}, "host"),
            ("mqtt_sink", f"mqtt://{server}/topic", {}, "takes no path"),
            ("kafka_sink", f"kafka://{server}?tls=1", {}, "takes no such parameter"),
            ("kafka_sink", f"kafka://{server}?mechanism=MAGIC", {}, "unknown SASL mechanism"),
            ("clickhouse_sink", f"clickhouse://ann:1#sesame@{self.closed}", {}, "%23"),
            ("s3_sink", f"s3://bucket/*.csv?endpoint=http://{self.closed}", {}, "wildcard"),
        ):
            with self.subTest(url=url, others=others):
                said = self.check(job(plugin, url=url, **others), code=5)
                self.assertRegex(said, f"j.toml:8:7: error: `sink.url`: .*{message}")
                self.assertIn(" 1 error(s)", said)
        self.assertIn(" 1 error(s)", self.check(job("mysql_sink", url="${env:UNSET_URL}"), code=5))

    def test_keys_are_named_as_the_file_spells_them(self):
        for text, message in (
            (job("mysql_sink"), "`sink.url` is required"),
            (job("mysql_sink", host="127.0.0.1"), "`sink.database` is required"),
            (job("file_sink", "sinks.archive", path=1), "`sinks.archive.path` must be"),
            (job("redis_sink", ulr="x"), "unknown key `ulr` in `sink`"),
            (job("redis_sink", url=f"redis://{self.closed}", tls={"cert_file": "a"}), "`sink.tls.cert_file`: "),
            (connector_file("j", "redis_sink", 'topic = "t"', url="x"), "`plugin_config.url`: "),
        ):
            with self.subTest(message):
                self.assertIn(message, self.check(text, code=5))

    def test_only_a_password_in_the_file_gets_a_warning(self):
        plain = f"postgres://ann@{self.closed}/db"
        for settings, key in (
            ({"url": plain + "?application_name=x"}, None),
            ({"url": f"postgres://{LOGIN}{self.closed}/db"}, "url"),
            ({"url": f"${{env:UNSET_URL:-{plain}}}"}, None),
            ({"url": f"${{env:UNSET_URL:-postgres://{LOGIN}{self.closed}/db}}"}, "url"),
            ({"url": plain, "password": "${env:UNSET_PASSWORD:-sesame}"}, "password"),
            ({"url": plain, "password": "${env:SET_PASSWORD:-sesame}"}, "password"),
            ({"url": plain, "password": "${env:SET_PASSWORD:-}"}, None),
            ({"connection": "postgres://ann:${env:SET_PASSWORD}@${env:UNSET_HOST:-localhost}/db"}, None),
            ({"connection": "host=${env:SET_HOST} password=${env:SET_PASSWORD:-sesame}"}, "connection"),
        ):
            with self.subTest(settings), mock.patch.dict(os.environ, SET_PASSWORD="sesame2", SET_HOST="localhost"):
                said = self.check(job("postgres_sink", **settings))
                self.assertIn(f"the secret `sink.{key}` is in plain text" if key else " 0 warning(s)", said)

    def test_a_content_type_is_no_secret(self):
        for header, count in ("Content-Type", 0), ("X-Tenant", 1):
            self.assertIn(f" {count} warning(s)", self.check(job("http_sink", url=f"http://{self.closed}", headers={header: "text/plain"})))

    def test_a_failing_job_shows_no_password(self):
        self.enterContext(mock.patch.dict(os.environ, DATABASE_URL=f"postgres://{LOGIN}{self.closed}/db"))
        self.check(job("postgres_sink", url="${env:DATABASE_URL}") + "".join(
            job_section(f"sinks.{name}", f"{name}_sink", url=f"{name}://{LOGIN}{self.closed}/1") for name in ("redis", "clickhouse")))
        self.daemon.start()
        for key in "j_sink", "j_redis", "j_clickhouse":
            wait_for(lambda key=key: self.daemon.status(key)["last_error"], "a refused connection")
            shown = self.daemon.request("GET", f"definitions/{key}") + self.daemon.output("why", key) + self.daemon.log()
            self.assertNotIn("sesame", shown)

    def test_the_restrictions_of_the_api_apply_to_a_url(self):
        self.daemon.start()
        file = self.daemon.root / "private.pem"
        for plugin, url, message in (
            ("postgres_sink", f"postgres://ann@{self.closed}/db", "`sink`: .*allow_ambient_credentials"),
            ("postgres_sink", f"postgres://{LOGIN}{self.closed}/db?password=", "`sink`: .*allow_ambient_credentials"),
            ("postgres_sink", f"postgres://{LOGIN}{self.closed}/db?ssl%6Bey={file}", "`sink.url`: .*allowed_paths"),
            ("mysql_sink", f"mysql://{LOGIN}{self.closed}/db?ssl-ca={file}", "`sink.url`: .*allowed_paths"),
            ("kafka_sink", f"kafka://{self.closed}?mechanism=GSSAPI", "allow_ambient_credentials"),
            ("redis_sink", "${env:DATABASE_URL}", "cannot be used"),
        ):
            with self.subTest(url):
                status, _, said = self.daemon.http_post("/api/v1/jobs", json.dumps({"job": job(plugin, url=url)}))
                self.assertGreaterEqual(status, 400)
                self.assertRegex(said, message)
                self.assertNotIn("sesame", said)
        self.assertNotIn("sesame", str(self.daemon.post("jobs", job=job("postgres_sink", url=f"postgres://{LOGIN}{self.closed}/db"))))

    def test_a_later_error_of_a_stored_job_names_its_table(self):
        self.daemon.start(wrapper=["env", "SLUICE__DEFINITIONS__ALLOW_AMBIENT_CREDENTIALS=true"])
        self.daemon.post("jobs", job=job("postgres_sink", "sinks.archive", url=f"postgres://ann@{self.closed}/db"))
        self.daemon.stop()
        self.daemon.start()
        wait_for(lambda: "allow_ambient_credentials" in self.daemon.log_path.read_text(), "the refusal")
        self.assertRegex(self.daemon.log_path.read_text(), "`sinks.archive`: .*allow_ambient_credentials")

    def test_the_schema_has_the_url(self):
        url = self.daemon.run_json("plugin", "inspect", "mysql_sink")["connectors"][0]["config_schema"]["properties"]["url"]
        self.assertTrue(url["writeOnly"])
        self.assertCountEqual(url["x-sluice-replaces"], ["host", "port", "database", "username", "password"])


if __name__ == "__main__":
    main()
