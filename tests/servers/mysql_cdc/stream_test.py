# SPDX-License-Identifier: Apache-2.0
"""Failovers, unusual transactions, and writes that have no row events."""
import signal
import zlib

from tests.servers.mysql_cdc.job import THREE_ITEMS, CaptureCase
from tests.support.catalogue import PASSWORD
from tests.support.command_line import main
from tests.support.mysql_server import FLAVOR, MysqlServer
from tests.support.waiting import wait_for

MARIADB = FLAVOR == "mariadb"
UNKNOWN_EVENT = 99
HUNDRED = "(WITH RECURSIVE s (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM s WHERE n < 99) SELECT n FROM s)"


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

    def test_a_transaction_that_the_server_lost_in_a_crash_is_undone(self):
        server = MysqlServer.launch(self.addCleanup)
        job = self.mirror(THREE_ITEMS, server)
        with job.down():
            server.back_up()
            job.source(f"INSERT INTO items SELECT a.n * 100 + b.n + 10, 'lost' FROM {HUNDRED} a, {HUNDRED} b")
            job.capture_options = "batching.max_records = 20\nrate_limit.records_per_second = 100"
        job.wait(lambda: job.target("SELECT 1 FROM items WHERE v = 'lost' LIMIT 1"), "the first rows of the transaction")
        with job.down():
            server.restore()
            job.source("UPDATE items SET v = 'same GTID'")
            job.capture_options = ""
        job.converges("items")
        self.assertIn("did not continue an interrupted transaction", job.daemon.log())

    def test_an_unknown_event_stops_the_connector_before_later_changes(self):
        server = MysqlServer.launch(self.addCleanup)
        job = self.mirror(server=server)
        with job.down():
            job.source("FLUSH BINARY LOGS; DELETE FROM items WHERE id = 1")
            file = job.source("SHOW BINARY LOGS")[-1][0]
            [(start, end)] = [(row[1], row[4]) for row in job.source(f"SHOW BINLOG EVENTS IN '{file}'") if row[2].startswith("Delete_rows")]
            job.source("FLUSH BINARY LOGS; DELETE FROM items WHERE id = 2")
            # No server writes an event of a later version, so this one gets another type and a matching checksum.
            with (server.directory / "data" / file).open("r+b") as log:
                log.seek(start)
                event = bytearray(log.read(end - start - 4))
                event[4] = UNKNOWN_EVENT
                log.seek(start)
                log.write(event + zlib.crc32(event).to_bytes(4, "little"))
        job.complains(f"mysql.binlog .*{file}.*type {UNKNOWN_EVENT} is unknown", "generation")
        self.assertEqual(job.target("SELECT count(*) FROM items"), [(3,)])
        with job.down():
            job.capture["generation"] = 2
        job.converges("items")


class WritesWithoutRows(CaptureCase):
    def test_a_logged_statement_reaches_the_table_through_another_database(self):
        job = self.mirror()
        far = f"{job.name}_far"
        job.source(f"CREATE DATABASE {far}; CREATE TABLE {far}.t (n INT); CREATE VIEW {far}.v AS SELECT * FROM items;"
                   f"CREATE TRIGGER {far}.copies AFTER INSERT ON {far}.t FOR EACH ROW UPDATE {job.name}.items SET v = NEW.n")
        for statement in ("INSERT INTO t VALUES (7)", "DELETE FROM v WHERE id = 1"):
            job.source(f"USE {far}; SET binlog_format = STATEMENT, time_zone = '+01:00', lc_time_names = 'de_DE'; {statement}")
            job.converges("items")

    def test_a_logged_statement_that_cannot_reach_the_table_needs_no_snapshot(self):
        job = self.mirror()
        # Only MySQL logs the databases that a statement has used.
        for table in ["mysql.rds_heartbeat2"] + [f"{job.name}_far.t"] * (not MARIADB):
            job.source(f"CREATE DATABASE IF NOT EXISTS {table.split('.')[0]}; CREATE TABLE {table} (id INT PRIMARY KEY, value DATETIME);"
                       f"SET binlog_format = STATEMENT, time_zone = '+01:00'; INSERT INTO {table} (id, value) VALUES (1, NOW())")
        job.settle()
        self.assertEqual(job.snapshots("items"), 1)

    def test_a_dump_that_is_restored_without_the_log_is_noticed(self):
        job = self.mirror()
        for statement in ("CREATE INDEX by_v ON items (v)", "OPTIMIZE TABLE items", "TRUNCATE items"):
            job.source.server.next_second()
            job.source(statement)
            job.converges("items")
        job.source.server.next_second()
        self.assertEqual(job.snapshots("items"), 1)
        with job.down():
            job.source(f"SET @@SESSION.SQL_LOG_BIN = 0; DROP TABLE items; {THREE_ITEMS}")
        job.converges("items")

    def test_a_change_of_file_permissions_at_a_restart_needs_no_snapshot(self):
        job = self.mirror()
        job.source.server.next_second()
        job.source.server.stop()
        for file in (job.source.server.directory / "data" / job.name).iterdir():
            file.chmod(0o600)
        job.source.server.start()
        job.converges("items")
        self.assertEqual(job.snapshots("items"), 1)

    def test_a_session_that_sets_sql_log_bin_and_a_restart_are_no_warning(self):
        job = self.mirror()
        job.source("SET sql_log_bin = 1")
        job.source.server.stop(signal.SIGTERM)
        job.source.server.start()
        job.converges("items")
        job.wait(lambda: not job.complaints(), "the outage to end")

    def test_a_filter_of_the_log_causes_a_warning(self):
        job = self.mirror(server=MysqlServer.launch(self.addCleanup, options=["--binlog-ignore-db=scratch"]))
        job.complains("omits a TRUNCATE", "binlog_ignore_db")

    def test_a_temporary_table_of_the_same_name_does_not_empty_the_mirror(self):
        job = self.mirror()
        job.source("SET binlog_format = STATEMENT; CREATE TEMPORARY TABLE items (id INT); TRUNCATE items; ALTER TABLE items RENAME COLUMN id TO n")
        job.converges("items")


if __name__ == "__main__":
    main()
