# SPDX-License-Identifier: Apache-2.0
"""Kills, restarts, failovers and unusual transactions. SLUICE_TEST_SEED repeats a run's statements."""
import os
import random

from tests.servers.mysql_cdc.job import THREE_ITEMS, CaptureCase, into_mysql_too
from tests.support.catalogue import PASSWORD
from tests.support.command_line import main
from tests.support.mysql_server import FLAVOR, MysqlServer
from tests.support.waiting import wait_for

MARIADB = FLAVOR == "mariadb"


@into_mysql_too
class Kills(CaptureCase):
    def test_twenty_kills_and_a_server_restart(self):
        seed = int(os.environ.get("SLUICE_TEST_SEED", random.randrange(2**32)))
        print(f"seed {seed}")
        draw = random.Random(seed).randrange
        rows = ", ".join(f"({number}, 0)" for number in range(3000))
        job = self.job(f"CREATE TABLE items (id INT PRIMARY KEY, n INT); CREATE TABLE notes (n INT); INSERT INTO items VALUES {rows}",
                       snapshot_chunk_rows=20).start()
        for kill in range(20):
            if kill % 7 == 3:
                job.snapshot("*")
            job.wait(lambda: job.act("position"), "the source to connect")
            for _ in range(draw(5, 40)):
                job.source(f"BEGIN; UPDATE items SET n = n + 1 WHERE id > {draw(3000)} LIMIT 30; INSERT INTO notes VALUES ({draw(9)}), (0);"
                           f"UPDATE items SET id = -id WHERE id = {draw(3000)}; DELETE FROM items WHERE id = {draw(3000)};"
                           f"DELETE FROM notes WHERE n = {draw(9)} LIMIT 1; COMMIT")
            if kill == 12:
                job.source.server.stop()
                job.source.server.start()
                job.settle()
            job.crash()
        job.converges("items", "notes")
        job.verify()


class Transactions(CaptureCase):
    def test_xa_rows_arrive_at_the_commit_also_after_a_kill(self):
        job = self.mirror()
        for name, key, end in (("a", 4, "PREPARE 'a'"), ("b", 5, "PREPARE 'b'"), ("c", 6, "COMMIT 'c' ONE PHASE")):
            job.source(f"XA START '{name}'; INSERT INTO items VALUES ({key}, 'x'); XA END '{name}'; XA {end}")
        job.converges("items")
        with job.down():
            job.source("XA COMMIT 'a'; XA ROLLBACK 'b'")
        job.converges("items")
        self.assertEqual(job.snapshots("items"), 1)

    def test_compressed_tagged_partial_and_statement_events(self):
        job = self.mirror(THREE_ITEMS + "ALTER TABLE items MODIFY v TEXT")
        mode = ("GLOBAL log_bin_compress = 1, SESSION gtid_domain_id = 7" if MARIADB else
                "binlog_transaction_compression = 1, gtid_next = 'AUTOMATIC:t'")
        job.source(f"SET {mode}; UPDATE items SET v = REPEAT('x', 9000)")
        job.converges("items")
        self.assertEqual(job.snapshots("items"), 1)
        job.crash()
        for mode in ("binlog_row_image = MINIMAL", "binlog_format = STATEMENT"):
            job.source(f"SET {mode}; UPDATE items SET id = id + 10")
            job.converges("items")

    def test_a_failover_needs_no_snapshot_and_a_purged_position_stops(self):
        primary, replica = MysqlServer.launch(self.addCleanup), MysqlServer.launch(self.addCleanup)
        login = f"SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {primary.port}, SOURCE_USER = 'sluice', SOURCE_PASSWORD = '{PASSWORD}'"
        replica.sql((f"CHANGE MASTER TO {login.replace('SOURCE', 'MASTER')}, MASTER_USE_GTID = slave_pos" if MARIADB else
                     f"CHANGE REPLICATION SOURCE TO {login}, SOURCE_AUTO_POSITION = 1, SOURCE_SSL = 1") + "; START REPLICA")
        job = self.mirror(server=primary)
        with job.down():
            job.source("DELETE FROM items WHERE id = 1; CREATE DATABASE done")
            wait_for(lambda: replica.sql("SHOW DATABASES LIKE 'done'"), "the replica to catch up")
            primary.stop()
            job.source.server, job.capture["port"] = replica, replica.port
            job.source("STOP REPLICA; UPDATE items SET v = 'new'")
        job.converges("items")
        self.assertEqual(job.snapshots("items"), 1)
        with job.down():
            job.source("DELETE FROM items WHERE id = 2")
            replica.stop()
            replica.start()
            job.source(f"PURGE BINARY LOGS TO '{job.source('SHOW BINARY LOGS')[-1][0]}'")
        job.complains("position_lost", "generation")
        with job.down():
            job.capture["generation"] = 2
        job.converges("items")
        replica.sql("SET GLOBAL binlog_row_metadata = MINIMAL")
        self.assertIn("binlog_row_metadata = FULL", "".join(job.daemon.run("doctor")[1:]))


if __name__ == "__main__":
    main()
