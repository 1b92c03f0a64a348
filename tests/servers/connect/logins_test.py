# SPDX-License-Identifier: Apache-2.0
"""Posting a source tries its login, on Debian's PostgreSQL and MariaDB."""
import unittest

from tests.support.command_line import BUILD, main
from tests.support.connect_api import CONNECT_API, await_state, call, request
from tests.support.daemon import Daemon
from tests.support.mysql_server import PASSWORD, MysqlServer
from tests.support.ports import reserve_port
from tests.support.postgres_server import Postgres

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

    def test_mysql(self):
        server = MysqlServer.launch(self.addCleanup)
        self.refused({"connector.class": "MySqlConnector", "database.hostname": "127.0.0.1", "database.port": server.port, "database.user": "sluice",
                      "database.password": WRONG, "topic.prefix": "shop"}, "Access denied")
        self.refused(POLL | {"connection.url": f"jdbc:mysql://127.0.0.1:{server.port}/absent", "connection.user": "sluice",
                             "connection.password": PASSWORD}, "absent")


if __name__ == "__main__":
    main()
