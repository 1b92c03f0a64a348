# SPDX-License-Identifier: Apache-2.0
"""mysql_source in the daemon: late commits, equal cursors, several tables and column types."""
import concurrent.futures
import itertools
import json
import unittest

from tests.support.clock import WallClock
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector_file
from tests.support.daemon import Daemon
from tests.support.mysql_server import MysqlServer
from tests.support.waiting import wait_for

NUMBERS = itertools.count()


class Polling(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = MysqlServer.launch(cls.addClassCleanup, options=["--default-time-zone=+05:00"])

    def setUp(self):
        self.name = f"db{next(NUMBERS)}"
        self.server.sql(f"CREATE DATABASE {self.name}")

    def sql(self, script):
        return self.server.sql(script, self.name)

    def session(self):
        return self.enterContext(self.server.connect(self.name)).cursor()

    def source(self, topics='topic = "t"', **settings):
        return connector_file("poll", "mysql_source", topics, **self.server.login(self.name) | {"poll_interval": "20ms"} | settings)

    def start(self, *topics, **settings):
        self.daemon = self.enterContext(Daemon(BUILD, {"poll": self.source(*topics, **settings)})).start()
        wait_for(lambda: self.daemon.status("poll")["state"] == "running", "the source")

    def rows(self, count, topic="t"):
        def read():
            lines = self.daemon.command("consume", f"db/{topic}").splitlines()
            payloads = [json.loads(line)["payload"] for line in lines]
            return [json.loads(payload) if isinstance(payload, str) else payload for payload in payloads]

        return wait_for(lambda: found if len(found := read()) >= count else None, f"{count} rows")

    def conditions(self):
        return [condition["code"] for condition in self.daemon.status("poll")["conditions"]]

    def wait_for_checks(self):
        """Waits until the source has run many more statements."""
        def selects():
            return int(self.sql("SHOW GLOBAL STATUS LIKE 'Com_select'")[0][1])

        goal = selects() + 60
        wait_for(lambda: selects() > goal, "more rounds")

    def test_old_connections_are_replaced_once_new_ones_are_accepted(self):
        self.sql("CREATE TABLE t (id SERIAL); CREATE TABLE copy (id BIGINT); CREATE USER aging IDENTIFIED BY 'a-password'; GRANT ALL ON *.* TO aging")
        login = self.server.login(self.name) | {"username": "aging", "password": "a-password"}
        files = {"poll": self.source(table="t", cursor_columns=["id"], **login), "out": connector_file("out", "mysql_sink", 'topic = "t"', table="copy", **login)}
        daemon = self.enterContext(Daemon(BUILD, files))
        clock = WallClock(daemon)
        daemon.start()
        counts = itertools.count(1)

        def sessions():
            for count in next(counts), next(counts):
                self.sql(f"INSERT INTO t VALUES ({count})")
                wait_for(lambda count=count: daemon.delivered("out") == count, f"{count} rows")
            return set(self.sql("SELECT id FROM information_schema.processlist WHERE user = 'aging'"))

        first = sessions()
        self.sql("ALTER USER aging ACCOUNT LOCK")
        clock.set(700)
        self.assertEqual((len(first), sessions()), (2, first))
        self.assertEqual(daemon.log().count("keeping the old connection"), 2)
        self.sql("ALTER USER aging ACCOUNT UNLOCK")
        clock.set(2100)
        self.assertFalse(first & sessions())
        self.assertEqual([int(number) for number, in self.sql("SELECT id FROM copy ORDER BY id")], [1, 2, 3, 4, 5, 6])
        self.assertEqual([daemon.status(key)[count] for key in files for count in ("retries", "restarts")], [0] * 4)

    def test_waits_for_a_late_commit_and_passes_a_rollback(self):
        self.sql("CREATE TABLE t (id SERIAL)")
        self.start(table="t", cursor_columns=["id"])
        late, undone = self.session(), self.session()
        for number, session in (1, late), (2, undone):
            session.execute("BEGIN")
            session.execute(f"INSERT INTO t VALUES ({number})")
        self.sql("INSERT INTO t VALUES (3)")
        self.wait_for_checks()
        late.execute("COMMIT")
        undone.execute("ROLLBACK")
        self.assertEqual(self.rows(2), [{"id": "1"}, {"id": "3"}])
        self.assertEqual(self.conditions(), [])

    def test_waits_for_a_blocked_statement_that_has_its_time_and_no_row(self):
        self.sql("CREATE TABLE t (id INT PRIMARY KEY, n INT, at TIMESTAMP(6) NOT NULL DEFAULT NOW(6) ON UPDATE NOW(6)); INSERT INTO t (id, n) VALUES (1, 0)")
        self.start(table="t", cursor_columns=["at"])
        self.rows(1)
        holder = self.session()
        holder.execute("BEGIN")
        holder.execute("SELECT * FROM t WHERE id = 1 FOR UPDATE")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            pool.submit(self.sql, "UPDATE t SET n = 1 WHERE id = 1")
            wait_for(lambda: self.sql("SELECT 1 FROM information_schema.processlist WHERE info LIKE 'UPDATE%'"), "the update")
            self.sql("INSERT INTO t (id, n) VALUES (2, 0)")
            try:
                wait_for(lambda: self.conditions() == ["mysql.open_transaction"], "the warning")
            finally:
                holder.execute("COMMIT")
        self.assertEqual([(row["id"], row["n"]) for row in self.rows(3)], [(1, 0), (1, 1), (2, 0)])
        self.assertEqual(self.conditions(), [])

    def test_waits_for_an_uncommitted_update_that_keeps_its_second(self):
        self.sql("CREATE TABLE t (id INT PRIMARY KEY, n INT, at DATETIME NOT NULL); INSERT INTO t VALUES (1, 0, '2020-01-01')")
        late = self.session()
        late.execute("BEGIN")
        late.execute("UPDATE t SET n = 1")
        self.start(query="SELECT t.*, NOW(6) AS seen FROM t", cursor_columns=["at"], cursor_time_zone="+05:00")
        self.wait_for_checks()
        late.execute("COMMIT")
        self.assertEqual([row["n"] for row in self.rows(1)], [1])

    def test_reads_every_row_of_each_second_across_pages_and_kills(self):
        self.sql("CREATE TABLE t (id INT PRIMARY KEY, at TIMESTAMP NOT NULL DEFAULT NOW(), KEY (at))")
        self.start(table="t", cursor_columns=["at"], page_rows=3)
        ids = itertools.count()
        for seconds in 2, 4:
            wait_for(lambda seconds=seconds: self.sql(f"INSERT INTO t (id) VALUES ({next(ids)}); SELECT COUNT(DISTINCT at) FROM t")[0][0] > seconds, "time")
            self.daemon.kill()
            self.daemon.start()
        written = set(range(next(ids)))
        wait_for(lambda: {row["id"] for row in self.rows(1)} == written, "every row")

    def test_keeps_the_cursor_of_each_table_when_the_list_changes(self):
        self.sql("CREATE TABLE t (id BIGINT PRIMARY KEY); CREATE TABLE u LIKE t; INSERT INTO t VALUES (9007199254740992); INSERT INTO u VALUES (1)")
        self.start(tables=["t"], cursor_columns=["id"])
        self.rows(1)
        self.daemon.stop()
        self.sql("INSERT INTO t VALUES (9007199254740993)")
        self.daemon.write("connectors.d/poll.toml",
                          self.source('topic = "u"\n[[streams]]\nstream = "db"\ntopic = "t"', tables=["u", "t"], cursor_columns=["id"]))
        self.daemon.start()
        self.assertEqual(self.rows(2), [{"id": 2**53}, {"id": 2**53 + 1}])
        self.assertEqual(self.rows(1, "u"), [{"id": 1}])

    def test_values_keep_every_digit(self):
        self.sql("""CREATE TABLE t (id INT(5) ZEROFILL PRIMARY KEY, f FLOAT, d DECIMAL(30, 2), b VARBINARY(9), bits BIT(9), at TIMESTAMP(3) NULL,
                      local DATETIME, span TIME, y YEAR, e ENUM('a'));
                    INSERT INTO t VALUES (7, 1.2345678, 12345678901234567890.1, X'00FF', 257, '2024-02-03 05:00:00.5', '2024-02-03 05:00:00',
                      '-30:00:00', 2024, 'a')""")
        self.start(table="t", read_all=True)
        self.assertEqual(self.rows(2)[:2], 2 * [{"id": 7, "f": 1.2345678, "d": "12345678901234567890.10", "b": "\\x00ff", "bits": 257, "y": 2024, "e": "a",
                                                 "at": "2024-02-03T00:00:00.500Z", "local": "2024-02-03T05:00:00", "span": "-30:00:00"}])

    def test_reports_what_can_skip_rows(self):
        self.sql(f"""CREATE TABLE t (at DATETIME); INSERT INTO t VALUES ('2999-01-01');
                     CREATE USER reader IDENTIFIED BY 'secret'; GRANT SELECT ON {self.name}.* TO reader""")
        self.start(table="t", cursor_columns=["at"], username="reader", password="secret")
        wait_for(lambda: "mysql.future_cursor" in self.conditions(), "the first round")
        self.assertCountEqual(self.conditions(), ["mysql.hidden_statements", "mysql.nullable_cursor", "mysql.cursor_time_zone", "mysql.future_cursor"])


if __name__ == "__main__":
    main()
