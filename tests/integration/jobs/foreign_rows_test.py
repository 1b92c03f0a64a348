# SPDX-License-Identifier: Apache-2.0
"""A mirror of edition 3 finds rows in its target. The job matrix has the usual case for each sink."""
import unittest

from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for

REFUSAL = "has rows that this sink has not written"


class ForeignRows(unittest.TestCase):
    def setUp(self):
        self.server, self.daemon = self.enterContext(Postgres()), self.enterContext(Daemon(BUILD))
        self.server.sql("postgres", "CREATE USER app PASSWORD 'only-a-test'; CREATE DATABASE shop; CREATE DATABASE copy OWNER app")
        self.server.sql("shop", "CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE u (LIKE t INCLUDING ALL); INSERT INTO t VALUES (1)")
        self.target("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (7); ALTER TABLE t OWNER TO app")

    def target(self, script):
        return self.server.sql("copy", script).split()

    def deploy(self, edition=3, snapshot=True, **settings):
        self.daemon.deploy("shop", f"edition = {edition}\n"
                           + job_section("source", "postgres_cdc_source", connection=self.server.uri("shop"), snapshot=snapshot)
                           + job_section("sink", "postgres_sink", connection=self.server.uri("copy"), username="app", password="only-a-test", **settings))

    def problems(self):
        return " ".join(found["text"] for found in self.daemon.status("shop_sink")["conditions"] if found["severity"] != "info")

    def wait_for_problem(self, text):
        wait_for(lambda: text in self.problems(), text)

    def insert(self, number):
        """Returns once the other table shows the transaction."""
        self.server.sql("shop", f"BEGIN; INSERT INTO t VALUES ({number}); INSERT INTO u VALUES ({number}); COMMIT")
        wait_for(lambda: self.target("SELECT to_regclass('u')") and str(number) in self.target("TABLE u"), "the other table")

    def wait_for_rows(self, *rows):
        wait_for(lambda: not self.problems() and self.target("TABLE t ORDER BY id") == list(map(str, rows)), "a healthy copy")

    def test_edition_2_warns_before_it_replaces_the_rows(self):
        warning = "erases any rows that its target tables already have"
        for settings in {"edition": 3}, {"edition": 2, "keep_existing_rows": False}:
            self.deploy(**settings)
            self.assertNotIn(warning, self.daemon.cli("check"))
        self.deploy(edition=2)
        for command in "check", "doctor":
            self.assertIn(warning, self.daemon.output(command))
        output = self.daemon.cli("run", "--until-drained", "--strict")
        self.assertRegex(output, f"(?s){warning}.*replacing the rows of public.t ")
        self.assertNotIn("replacing the rows of public.u", output)
        self.assertEqual(self.target("TABLE t"), ["1"])
        self.assertNotIn(warning, self.daemon.cli("check"))

    def test_a_table_that_began_without_a_snapshot_is_guarded_later(self):
        self.deploy(snapshot=False)
        self.daemon.start().wait_for_log("streaming from slot")
        self.insert(2)
        self.wait_for_rows(2, 7)
        self.daemon.cli("connector", "snapshot", "shop_source", "*")
        self.wait_for_problem(REFUSAL)
        self.insert(3)
        self.assertIn("7", self.target("TABLE t"))
        self.deploy(snapshot=False, keep_existing_rows=False)
        self.daemon.cli("reload")
        self.wait_for_rows(1, 2, 3)

    def test_an_emptied_target_waits_for_a_snapshot(self):
        self.deploy()
        self.daemon.start()
        self.wait_for_problem(REFUSAL)
        self.insert(2)
        self.assertEqual(self.target("TABLE t"), ["7"])
        self.target("DELETE FROM t")
        self.insert(3)
        self.assertEqual(self.target("TABLE t"), [])
        self.daemon.cli("connector", "snapshot", "shop_source", "public.t")
        self.wait_for_rows(1, 2, 3)

    def test_an_unreadable_target_is_held_alone_and_checked_later(self):
        self.target("ALTER TABLE t OWNER TO CURRENT_USER")
        self.deploy()
        self.daemon.start()
        self.wait_for_problem("permission denied")
        self.insert(2)
        self.target("ALTER TABLE t OWNER TO app")
        self.wait_for_problem(REFUSAL)
        self.assertEqual(self.target("TABLE t"), ["7"])
        self.target("DELETE FROM t")
        self.wait_for_rows(1, 2)

    def test_a_refused_table_can_be_merged(self):
        self.deploy()
        self.daemon.start()
        self.wait_for_problem(REFUSAL)
        self.deploy(apply_truncates=False)
        self.daemon.cli("reload")
        self.insert(2)
        self.daemon.cli("connector", "snapshot", "shop_source", "public.t")
        self.wait_for_rows(1, 2, 7)


if __name__ == "__main__":
    main()
