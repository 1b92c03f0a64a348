# SPDX-License-Identifier: Apache-2.0
"""The real pt-online-schema-change and pt-table-checksum, under traffic."""
import contextlib
import itertools
import threading

import pymysql

from tests.servers.mysql_cdc.job import CaptureCase
from tests.support.catalogue import PASSWORD, run
from tests.support.command_line import main

ROWS = 2000
SHOP = ("CREATE TABLE items (id INT AUTO_INCREMENT PRIMARY KEY, v VARCHAR(20), n INT);"
        "INSERT INTO items VALUES " + ", ".join(f"({n}, 'v{n}', {n % 50})" for n in range(1, ROWS)) + ";"
        "CREATE TABLE notes (id INT PRIMARY KEY, item INT, CONSTRAINT fk FOREIGN KEY (item) REFERENCES items (id) ON DELETE CASCADE);"
        "INSERT INTO notes SELECT id, id FROM items WHERE id < 10")
DEADLOCK, CHANGED_DEFINITION = 1213, 1412


@contextlib.contextmanager
def traffic(job):
    done = threading.Event()
    errors = []

    def work():
        for number in itertools.count(10):
            try:
                job.source(f"INSERT INTO items (v) VALUES ('new'); UPDATE items SET n = n + 1 WHERE id = {number * 7 % ROWS};"
                           f"DELETE FROM items WHERE id = {number + 100}")
            except pymysql.Error as error:
                errors.append(error)
            if done.wait(0.02):
                return

    thread = threading.Thread(target=work)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()
    assert {error.args[0] for error in errors} <= {DEADLOCK, CHANGED_DEFINITION}, errors


def run_tool(job, tool, *options, table=""):
    run(tool, "--no-version-check", "--recursion-method=none", "--chunk-size=200", *options,
        f"F=/dev/null,h=localhost,S={job.source.server.socket},u=root,D={job.name}{table}")


class PerconaToolkit(CaptureCase):
    whole_transactions = True

    def assert_equal_after(self, job, copies):
        job.converges("items", "notes")
        self.assertEqual((job.snapshots("items"), job.snapshots("notes"), job.complaints()), (copies, 1, []), job.daemon.log_tail(3000))
        job.verify()

    def test_an_online_schema_change_copies_only_if_it_can_lose_rows(self):
        job = self.mirror(SHOP, mirror_protocol=3, cascades="snapshot")

        def alter(change):
            run_tool(job, "pt-online-schema-change", "--execute", f"--alter={change}", "--alter-foreign-keys-method=rebuild_constraints",
                     "--no-check-unique-key-change", table=",t=items")

        for number, change in enumerate(("ADD INDEX (v)", "ADD flag TINYINT NOT NULL DEFAULT 1, MODIFY v VARCHAR(40)", "DROP flag, ADD note TEXT AFTER id"), 1):
            with traffic(job):
                alter(change)
            job.source(f"DELETE FROM items WHERE id = {number}")
            self.assert_equal_after(job, 1)
        job.source("UPDATE items SET n = -id WHERE id < 10")
        alter("ADD UNIQUE (n)")
        self.assert_equal_after(job, 2)

    def test_a_checksum_run_copies_nothing_with_the_documented_grants(self):
        job = self.job(SHOP, mirror_protocol=3, cascades="snapshot")
        job.source(f"CREATE USER {job.name} IDENTIFIED BY '{PASSWORD}'; GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {job.name};"
                   f"GRANT SELECT, LOCK TABLES ON {job.name}.* TO {job.name}")
        job.capture |= {"username": job.name, "accept_unlogged_risk": True}
        job.start().settle()
        with traffic(job):
            run_tool(job, "pt-table-checksum", f"--databases={job.name}", "--no-check-binlog-format")
        self.assertTrue(job.source("SELECT 1 FROM percona.checksums WHERE db = DATABASE()"))
        self.assert_equal_after(job, 1)


if __name__ == "__main__":
    main()
