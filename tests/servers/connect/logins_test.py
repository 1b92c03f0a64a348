# SPDX-License-Identifier: Apache-2.0
"""Posting a source tries its login, on Debian's PostgreSQL and MariaDB."""
import unittest
import urllib.parse

from tests.support.command_line import BUILD, main
from tests.support.connect_api import CONNECT_API, await_state, call, request
from tests.support.daemon import Daemon
from tests.support.mysql_server import PASSWORD, MysqlServer
from tests.support.ports import reserve_port
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for

WRONG = "not-the-password"
POLL = {"connector.class": "io.confluent.connect.jdbc.JdbcSourceConnector", "table.whitelist": "t", "topic.prefix": "p-", "mode": "incrementing",
        "incrementing.column.name": "id"}


class Logins(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD, settings=CONNECT_API)).start()

    def refused(self, config, cause):
        status, body = request(self.daemon.port("connect"), "PUT /connectors/in/config", config)
        self.assertEqual(status, 400, body)
        self.assertRegex(body["message"], f"rejected the login: .*{cause}")
        self.assertNotIn(WRONG, body["message"])

    def test_postgres(self):
        server = self.enterContext(Postgres())
        server.sql("postgres", "CREATE TABLE t (id int PRIMARY KEY)")
        config = {"connector.class": "PostgresConnector", "database.hostname": "127.0.0.1", "database.port": server.env["PGPORT"],
                  "database.user": "postgres", "database.password": server.env["PGPASSWORD"], "database.dbname": "postgres", "topic.prefix": "shop"}
        self.refused(config | {"database.user": "nobody"}, "nobody")
        self.refused(config | {"database.dbname": "absent"}, "does not exist")
        self.refused(POLL | {"connection.url": f"jdbc:postgresql://127.0.0.1:{server.env['PGPORT']}/postgres?user=postgres&password={WRONG}"}, "password")
        self.assertEqual(call(self.daemon, "GET /connectors"), [])
        # The database's container may start after the script has posted.
        call(self.daemon, "PUT /connectors/in/config", config | {"database.port": reserve_port()})
        call(self.daemon, "PUT /connectors/in/config", config)
        await_state(self.daemon, "in")
        self.refused(config | {"database.password": WRONG}, "password")
        call(self.daemon, "PATCH /connectors/in/config", {"tombstones.on.delete": "false"})
        await_state(self.daemon, "in")

    def test_values_of_config_providers_arrive_as_they_are(self):
        database, password, key_password = r"it's \ a' host='127.0.0.1' port='1", r"""p'w "x" \ host=127.0.0.1 port=1 ${env:HOME}""", r"k'ey \ port=1"
        server = self.enterContext(Postgres())
        server.sql("postgres", f'CREATE DATABASE "{database}"; CREATE ROLE app SUPERUSER LOGIN PASSWORD $pw${password}$pw$')
        server.sql(server.uri(urllib.parse.quote(database, safe="")), "CREATE TABLE t (id text PRIMARY KEY); INSERT INTO t VALUES ('found')")
        files = self.daemon.root / "provided"
        files.mkdir()
        self.daemon.stop()
        self.daemon.write_config(f'{CONNECT_API}[definitions]\nallowed_paths = ["provided"]', "", "run")
        self.daemon.start()
        config = {"connector.class": "PostgresConnector", "database.user": "app", "topic.prefix": "shop"}
        for key, value in {"hostname": "127.0.0.1", "port": server.env["PGPORT"], "dbname": database, "password": password,
                           "sslpassword": key_password}.items():
            (files / key).write_text(value)
            config[f"database.{key}"] = f"${{dir:{files}:{key}}}"
        without_key = {key: value for key, value in config.items() if key != "database.sslpassword"}
        for name, posted in {"plain": without_key, "keyed": config}.items():
            call(self.daemon, f"PUT /connectors/{name}/config", posted | {"topic.prefix": name, "slot.name": name})
            wait_for(lambda name=name: "found" in self.daemon.run("consume", f"{name}/public.t")[1], "the row", interval=0.2)

        shown = [self.daemon.get("definitions/keyed"), self.daemon.status("keyed"), call(self.daemon, "GET /connectors?expand=info&expand=status")]
        (files / "port").write_text(f"{server.env['PGPORT']}' dbname='postgres")
        shown.append(self.daemon.output("reload"))
        self.assertIn("database.port: the value must be an integer", shown[-1])
        self.daemon.stop()
        stored = [file.read_bytes() for file in self.daemon.data.rglob("*") if file.is_file()]
        self.assertNotRegex(str([shown, self.daemon.log()]), r"p\W+w \W+x|k\W+ey ")
        self.assertFalse([text for text in stored if password.encode() in text or b"'ey " in text])

    def test_mysql(self):
        server = MysqlServer.launch(self.addCleanup)
        self.refused({"connector.class": "MySqlConnector", "database.hostname": "127.0.0.1", "database.port": server.port, "database.user": "sluice",
                      "database.password": WRONG, "topic.prefix": "shop"}, "Access denied")
        self.refused(POLL | {"connection.url": f"jdbc:mysql://127.0.0.1:{server.port}/absent", "connection.user": "sluice",
                             "connection.password": PASSWORD}, "absent")


if __name__ == "__main__":
    main()
