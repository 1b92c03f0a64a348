# SPDX-License-Identifier: Apache-2.0
"""`snapshot_only`: a user with only SELECT copies the tables of a server that has no binary log."""
import contextlib

import pymysql

from tests.servers.mysql_cdc.job import THREE_ITEMS, CaptureCase
from tests.servers.postgres.mirror_case import ITEMS
from tests.servers.postgres.snapshot_only_test import MANY_ROWS, SLOW, OneTimeCases, check_capture_after_copy, numbered, run_once
from tests.support.catalogue import PASSWORD
from tests.support.command_line import main
from tests.support.mysql_server import MysqlServer


class UnloggedServer(MysqlServer):
    def command(self):
        options = [option for option in super().command() if not option.startswith(("--log-", "--binlog-", "--gtid-"))]
        return [*options, "--skip-log-bin", "--transaction-isolation=READ-COMMITTED"]


class Copies(OneTimeCases, CaptureCase):
    knows_unchanged_source = False

    @classmethod
    def setUpClass(cls):
        cls.server = UnloggedServer.launch(cls.addClassCleanup)

    def copy(self, script, grants=("SELECT ON *",), **capture):
        job = self.job(script, self.server, snapshot_only=True, **capture)
        job.source(f"CREATE USER {job.name} IDENTIFIED BY '{PASSWORD}';" + "".join(f"GRANT {grant} TO {job.name};" for grant in grants))
        job.capture["username"] = job.name
        return job

    def label(self, table):
        return table

    def topic(self, job, table):
        return "capture" if job.whole_transactions else f"{job.name}.{table}"

    def end_sessions(self, job):
        for session, in job.source(f"SELECT id FROM information_schema.processlist WHERE user = '{job.name}'"):
            with contextlib.suppress(pymysql.Error):  # it may have ended by itself
                job.source(f"KILL {session}")

    def test_copies_every_kind_of_table_once(self):
        job = self.copy(f"""CREATE TABLE items (id INT PRIMARY KEY, v TEXT) PARTITION BY HASH (id) PARTITIONS 3; {numbered("items", 20)}
            CREATE TABLE keyless (a INT, b TEXT); INSERT INTO keyless VALUES (1, 'é'), (1, 'é'), (NULL, NULL);
            CREATE TABLE plain (b VARCHAR(5), a INT, PRIMARY KEY (b, a)) ENGINE = MyISAM; INSERT INTO plain VALUES ('a', 2), ('B', 1), ('b', 3);
            CREATE TABLE child (id INT PRIMARY KEY, parent INT, twice INT AS (2 * id), hidden INT INVISIBLE DEFAULT 7,
                                FOREIGN KEY (parent) REFERENCES other (id) ON DELETE CASCADE); INSERT INTO child (id) VALUES (4);
            CREATE TABLE history (id INT PRIMARY KEY, v TEXT) /*M! WITH SYSTEM VERSIONING */; {numbered("history", 3)}
            UPDATE history SET v = 'new'; CREATE VIEW seen AS SELECT 1""", snapshot_chunk_rows=2)
        job.daemon.deploy_all(job.files())
        self.assertNotRegex(job.daemon.cli("doctor"), "log_bin|binlog|REPLICATION")
        run_once(job)
        self.assertEqual(job.differences("items", "keyless", "plain", "child", "history", "other"), "")
        self.assertNotIn("reading the snapshot", run_once(job))

    def test_unreadable_tables_fail_the_job_and_the_next_run_starts_over(self):
        job = self.copy(f"{THREE_ITEMS} CREATE TABLE private (id INT); CREATE TABLE users (id INT PRIMARY KEY, password TEXT);"
                        "INSERT INTO users VALUES (1, 'withheld');", ["SELECT ON items", "SELECT (id) ON users"], tables=["items", "private", "users"])
        output = run_once(job, code=1)
        for cause in ("`private` in `tables` matches no table", "may read only some columns of table .*users"):
            self.assertRegex(output, cause)
        job.source(f"GRANT SELECT ON private TO {job.name}")
        job.capture["exclude_columns"] = ["users.password"]
        self.assertEqual(run_once(job).count("reading the snapshot"), 3)
        self.assertEqual(job.differences("items", "private", "users", without=["password"]), "")

    def test_a_migration_waits_for_a_table_that_is_yet_to_be_read(self):
        job = self.copy(f"{ITEMS} {numbered('items', MANY_ROWS)} CREATE TABLE later (id INT)", **SLOW).start()
        self.reads_on(job)
        with self.assertRaisesRegex(pymysql.Error, "Lock wait timeout"):
            job.source("SET lock_wait_timeout = 1; TRUNCATE later")


class Captures(CaptureCase):
    def test_a_capture_follows_a_copy_with_the_same_records(self):
        job = self.job(THREE_ITEMS, snapshot_only=True)
        check_capture_after_copy(self, job, f"{job.name}.items")


if __name__ == "__main__":
    main()
