# SPDX-License-Identifier: Apache-2.0
"""The kit's `Postgres.sql` gives the results and errors of psql."""
import os
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from tests.support.command_line import main
from tests.support.postgres_server import HostedPostgres
from tests.support.waiting import wait_for

IN_PROCESS = [
    "", ";; -- nothing", "SELECT 1, NULL, '', true, 'Zoë 😀', '\\x00ff'::bytea; SELECT NULL; SELECT 1 WHERE false; SELECT; VALUES (1), (2)",
    r"""SELECT ';''', E'\';\\', e'a''\';', 'a\', U&'\0041;', $$;'$$, $é$ $$; $é$ AS "a;""b", 1 AS a$b$; SELECT date'2020-01-01', (ARRAY[1, 2])[1:2]""",
    "-- it's; a comment\nSELECT /* ; ' */ 1 -- ;\n, 2::TEXT; SELECT current_query(); \n SELECT current_query()\n",
    "SELECT E'a\\r\\nb\\rc\\r', 'd\n\ne\r'; SELECT ' f '", "SHOW application_name; SELECT current_user",
    "CREATE TEMP TABLE t (n int); CREATE RULE r AS ON DELETE TO t DO (SELECT 1; SELECT 2); INSERT INTO t VALUES (1) RETURNING n; VACUUM t; DELETE FROM t",
    "SELECT txid_current() AS n INTO TEMP t; SELECT txid_current() > n FROM t",
    "BEGIN; SELECT txid_current() AS n INTO TEMP t; SELECT txid_current() > n FROM t",
    "PREPARE p (int) AS SELECT $1; EXECUTE p (1)", "DROP TABLE IF EXISTS absent; SELECT 1; TABLE absent; SELECT 1 / 0",
    "DO $$ BEGIN RAISE 'né' USING DETAIL = 'detail', HINT = 'hint'; END $$", "SELECT 1); SELECT 2",
]
IN_PSQL = [
    "SELECT 'SELECT 1' \\gexec", "SELECT :'USER'", "SELECT /* /* ; */ ; */ 1", "SELECT 'a; SELECT 1", "COPY (SELECT 1, NULL) TO STDOUT",
    "CREATE TEMP TABLE t (n int); COPY t FROM STDIN;\n1\n\\.\nTABLE t", "SET standard_conforming_strings = off;\nSELECT 'a\\';'",
]


def outcome(run, *arguments):
    try:
        return run(*arguments)
    except RuntimeError as error:
        return error.args


class Client(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(HostedPostgres())

    def check(self, database, script, processes=0):
        expected = outcome(self.server.psql, database, script)
        with self.subTest(script), mock.patch.object(self.server, "psql", wraps=self.server.psql) as psql:
            self.assertEqual((outcome(self.server.sql, database, script), psql.call_count), (expected, processes))

    def test_plain_sql_starts_no_process(self):
        for script in IN_PROCESS:
            self.check("postgres", script)

    def test_psql_runs_the_other_scripts(self):
        for script in IN_PSQL:
            self.check("postgres", script, processes=1)

    def test_a_url_overrides_the_login(self):
        url = self.server.create_database("shop")
        for database in (url, url.replace("verify-full", "disable"), "absent"):
            self.check(database, "SELECT current_user, current_database()")

    def test_the_callers_variables_have_no_effect(self):
        with mock.patch.dict(os.environ, PGOPTIONS="-c work_mem=77kB"):
            self.assertEqual(self.server.sql("postgres", "SHOW work_mem"), "4MB")

    def test_a_session_ends_with_its_call(self):
        for _ in range(5):
            self.assertEqual(self.server.sql("postgres", "SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'"), "1")

    def test_another_thread_can_end_a_waiting_call(self):
        with ThreadPoolExecutor() as pool:
            waiting = pool.submit(self.server.sql, "postgres", "SELECT pg_sleep(60)")
            wait_for(lambda: self.server.sql("postgres", "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), "the call")
            self.assertRaisesRegex(RuntimeError, "terminating connection", waiting.result)


if __name__ == "__main__":
    main()
