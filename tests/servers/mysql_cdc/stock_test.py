# SPDX-License-Identifier: Apache-2.0
"""A server with its default settings: no GTIDs and a generated certificate on MySQL, and no column names in the log."""
import atexit
import functools
import re
import signal
import threading
import unittest

from tests.servers.mysql_cdc.job import THREE_ITEMS, CaptureCase
from tests.support.catalogue import PASSWORD
from tests.support.command_line import main
from tests.support.mysql_server import FLAVOR, MysqlServer
from tests.support.waiting import wait_for

MARIADB = FLAVOR == "mariadb"
mysql_only = unittest.skipIf(MARIADB, "MariaDB always has GTIDs, and generates no certificate")
USERS = "CREATE TABLE users (id INT PRIMARY KEY, name VARCHAR(20), password VARCHAR(20)); INSERT INTO users VALUES (1, 'ann', 'withheld');"
DJANGO = """CREATE TABLE `page` (`id` integer AUTO_INCREMENT NOT NULL PRIMARY KEY, `path` varchar(20) NOT NULL UNIQUE,
        `depth` integer UNSIGNED NOT NULL CHECK (`depth` >= 0), `live` bool NOT NULL, `body` longtext NOT NULL, `rank` double precision NULL);
    INSERT INTO page VALUES (1, 'é', 4000000000, 1, 'ü', 0.5);
    ALTER TABLE `page` ADD COLUMN `owner_id` integer NULL , ADD CONSTRAINT `page_owner` FOREIGN KEY (`owner_id`) REFERENCES `other`(`id`);
    CREATE INDEX `page_depth` ON `page` (`depth`);
    ALTER TABLE `page` MODIFY `path` varchar(255) NOT NULL; INSERT INTO page VALUES (2, 'b', 2, 0, '', NULL, NULL);
    ALTER TABLE `page` RENAME COLUMN `body` TO `text`; UPDATE page SET `text` = 'new' WHERE id = 2;
    ALTER TABLE `page` DROP COLUMN `live`; INSERT INTO page VALUES (3, 'c', 3, 'x', NULL, NULL);
    ALTER TABLE items ADD first_column VARCHAR(20) FIRST; INSERT INTO items VALUES ('f', 4, 'd');
    ALTER TABLE items CHANGE v w VARCHAR(20) AFTER first_column; INSERT INTO items VALUES ('g', 'e', 5);
    ALTER TABLE items DROP first_column; UPDATE items SET w = 'z' WHERE id = 1"""


class StockServer(MysqlServer):
    is_stock = True

    def command(self):
        return [option for option in super().command() if not option.startswith("--ssl-")]

    def rename(self):
        """Gives MySQL a new server_uuid, as a replica would have."""
        self.stop(signal.SIGTERM)
        (self.directory / "data/auto.cnf").unlink()
        self.start()


@functools.cache
def stock_server():
    return StockServer.launch(atexit.register)


class StockCase(CaptureCase):
    def job(self, script, server=None, **capture):
        return super().job(script, server or stock_server(), **capture)

    def start_over(self, job):
        with job.down():
            job.capture["generation"] = job.capture.get("generation", 1) + 1
        job.converges("items")


class Columns(StockCase):
    def test_migrations_in_a_backlog_need_no_snapshot(self):
        job = self.mirror()
        with job.down():
            job.source("UPDATE items SET v = 'before' WHERE id = 2;" + DJANGO)
        job.converges("items", "page")
        self.assertEqual((job.snapshots("items"), job.snapshots("page"), job.complaints()), (1, 0, []))

    def test_signs_character_sets_and_labels(self):
        job = self.mirror("""CREATE TABLE t (id BIGINT UNSIGNED PRIMARY KEY, n TINYINT, a VARCHAR(9) CHARSET latin1, b TEXT CHARSET utf16,
            c CHAR(3), e ENUM('a😀', '?', 'é'), s SET('x', '😀', 'y🙂'), INDEX (n))""")
        job.source("INSERT INTO t VALUES (18446744073709551615, -1, 'é', '😀', 'ü', 1, 'x,y🙂'), (2, 0, '', '', '', '?', 7), (3, 0, '', '', '', 'é', '')")
        job.converges("t")
        self.assertEqual(job.snapshots("t"), 1)

    def test_an_excluded_column_never_takes_another_name(self):
        job = self.mirror(USERS, exclude_columns=["users.password"])
        change = "INSERT INTO users (id, name, password) VALUES ({}, 'bob', 'withheld');"
        with job.down():
            job.source(change.format(2) + "ALTER TABLE users MODIFY password VARCHAR(20) AFTER id;" + change.format(3))
        job.converges("users", without=["password"])
        job.source("SET sql_log_bin = 0; ALTER TABLE users MODIFY password VARCHAR(20) AFTER name; SET sql_log_bin = 1;" + change.format(4))
        job.converges("users", without=["password"])
        with job.down():
            job.source(change.format(5) + "SET sql_log_bin = 0; ALTER TABLE users MODIFY password VARCHAR(20) AFTER id")
            job.source(change.format(6))
        job.converges("users", without=["password"])
        self.assertNotIn("withheld", str(job.events("users")))

    def test_rows_before_an_untraced_migration_are_read_by_a_snapshot(self):
        job = self.job(USERS, exclude_columns=["users.password"])
        file, offset = job.source("SHOW MASTER STATUS" if MARIADB else "SHOW BINARY LOG STATUS")[0][:2]
        job.capture["start_position"] = f"{file}:{offset}"
        job.source("INSERT INTO users VALUES (2, 'bob', 'withheld'); ALTER TABLE users MODIFY password VARCHAR(20) AFTER id;"
                   "INSERT INTO users VALUES (3, 'withheld', 'cy')")
        job.start().converges("users", without=["password"])
        events = job.events("users")
        self.assertEqual([event["after"] for event in events if event["op"] == "c"], [{"id": 3, "name": "cy"}])
        self.assertNotIn("withheld", str(events))

    def test_column_grants_leave_the_other_columns_in_place(self):
        job = self.job(USERS + "ALTER TABLE users ADD city VARCHAR(20), ADD role ENUM('withheld')", exclude_columns=["users.password", "users.role"])
        job.source(f"CREATE USER {job.name} IDENTIFIED BY '{PASSWORD}'; GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {job.name};"
                   f"GRANT SELECT (id, name, city), REFERENCES ON users TO {job.name}; GRANT SELECT ON other TO {job.name}")
        job.capture |= {"username": job.name, "tables": ["users", "other"]}
        job.start().settle()
        job.source("INSERT INTO users VALUES (2, 'bob', 'withheld', 'Oslo', 1)")
        job.converges("users", without=["password", "role"])
        self.assertEqual(job.snapshots("users"), 1)
        self.assertNotIn("withheld", str(job.events("users")))


@mysql_only
class FilePositions(StockCase):
    def test_each_change_arrives_once_through_kills_rotations_and_xa(self):
        job = self.mirror("CREATE TABLE notes (n INT); INSERT INTO notes VALUES (0)")
        job.source("XA START 'a'; INSERT INTO notes VALUES (1); XA END 'a'; XA PREPARE 'a'")
        for script in ("DO 0", "FLUSH BINARY LOGS", "XA COMMIT 'a'", "SET binlog_transaction_compression = 1; INSERT INTO notes VALUES (2)"):
            job.source(script)
            job.converges("notes")
            with job.down():
                job.source("INSERT INTO notes VALUES (3)")
        job.converges("notes")
        job.source("FLUSH BINARY LOGS")
        job.settle()
        with job.down():
            job.source(f"PURGE BINARY LOGS TO '{job.source('SHOW BINARY LOGS')[-1][0]}'; INSERT INTO notes VALUES (4)")
        job.converges("notes")
        job.verify()
        self.assertEqual((job.snapshots("notes"), job.complaints()), (1, []))
        self.assertEqual({(event["source"]["snapshot"], event["source"]["gtid"]) for event in job.events("notes") if event["op"] == "c"},
                         {("false", None)})

    def test_a_start_at_the_begin_of_a_transaction_has_all_of_it(self):
        job = self.job(THREE_ITEMS, snapshot=False)
        file, offset = job.source("SHOW BINARY LOG STATUS")[0][:2]
        job.source("INSERT INTO items VALUES (4, 'd')")
        begin = job.source(f"SHOW BINLOG EVENTS IN '{file}' FROM {offset}")[1][1]
        job.capture["start_position"] = f"{file}:{begin + 1}"
        job.start().complains("position_lost")
        with job.down():
            job.capture["start_position"] = f"{file}:{begin}"
        job.settle()
        self.assertEqual([event["after"]["id"] for event in job.events("items") if event["op"] == "c"], [4])

    def test_a_snapshot_waits_for_a_transaction_that_is_logged_but_not_visible(self):
        job = self.mirror()
        job.source("INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so';"
                   "SET GLOBAL rpl_semi_sync_source_timeout = 600000, GLOBAL rpl_semi_sync_source_enabled = 1")
        writer = threading.Thread(target=job.source, args=["UPDATE items SET v = 'late'"])
        writer.start()
        try:
            job.wait(lambda: job.target("SELECT 1 FROM items WHERE v = 'late'"), "the change")
            job.snapshot("items")
            job.complains("has not committed yet")
        finally:
            job.source("SET GLOBAL rpl_semi_sync_source_enabled = 0")
            writer.join()
        job.converges("items")

    def test_another_history_stops_the_connector_and_gtids_take_over_without_a_snapshot(self):
        server = StockServer.launch(self.addCleanup)
        job = self.mirror(server=server)
        server.back_up()
        job.source("UPDATE items SET v = 'lost'")
        job.converges("items")
        with job.down():
            server.restore()
            job.source("UPDATE items SET v = 'same'")
        job.complains("position_lost .*restored or reset", "generation")
        self.start_over(job)
        job.source("RESET BINARY LOGS AND GTIDS; UPDATE items SET v = 'reset'")
        job.complains("position_lost", "generation")
        self.start_over(job)
        with job.down():
            server.rename()
        job.complains("position_lost .*another server", "generation")
        self.start_over(job)

        snapshots = job.snapshots("items")
        job.source("SET GLOBAL enforce_gtid_consistency = ON")
        with job.down():
            for number, mode in enumerate(("OFF_PERMISSIVE", "ON_PERMISSIVE", "ON")):
                job.source(f"SET GLOBAL gtid_mode = {mode}; INSERT INTO items VALUES ({number + 10}, 'on')")
        job.complains("from before gtid_mode became ON", "SET GLOBAL gtid_mode = ON_PERMISSIVE")
        job.source("SET GLOBAL gtid_mode = ON_PERMISSIVE")
        job.converges("items")
        job.source("SET GLOBAL gtid_mode = ON")
        job.wait(lambda: "the position is now the GTID set" in job.daemon.log(), "the change to GTIDs")
        job.converges("items")
        with job.down():
            server.options += ["--gtid-mode=ON", "--enforce-gtid-consistency"]
            server.rename()
            job.source("DELETE FROM items WHERE id = 10")
        job.converges("items")
        for number, mode in enumerate(("ON_PERMISSIVE", "OFF_PERMISSIVE", "OFF")):
            job.source(f"SET GLOBAL gtid_mode = {mode}; INSERT INTO items VALUES ({number + 20}, 'off')")
            job.converges("items")
        self.assertEqual(job.snapshots("items"), snapshots)


class Setup(StockCase):
    def doctor(self, job):
        job.daemon.deploy_all(job.files())
        return "".join(job.daemon.run("doctor")[1:])

    def test_doctor_lists_every_obstacle_with_statements_that_work(self):
        job = self.job(THREE_ITEMS)
        self.addCleanup(job.source, "SET GLOBAL binlog_format = ROW, binlog_row_image = FULL, binlog_expire_logs_seconds = DEFAULT")
        job.source(f"CREATE USER {job.name} IDENTIFIED BY '{PASSWORD}';"
                   "SET GLOBAL binlog_format = MIXED, binlog_row_image = MINIMAL, binlog_expire_logs_seconds = 60")
        job.capture["username"] = job.name
        statements = set(re.findall(r"Run ((?:SET|GRANT) .*?)(?:, and put|\.\s)", self.doctor(job)))
        self.assertEqual(len(statements), 4, statements)
        for statement in statements:
            job.source(statement)
        self.assertIn("SET GLOBAL binlog_row_metadata = FULL", self.doctor(job))
        job.start().converges("items")
        self.assertEqual(job.complaints(), [])
        job.source("SET GLOBAL binlog_expire_logs_seconds = 60")
        job.complains("binlog_expire_logs_seconds is 60", "SET")

    @mysql_only
    def test_a_busy_table_without_a_key_with_the_grants_of_debezium(self):
        job = self.job("CREATE TABLE notes (n INT); INSERT INTO notes VALUES (0)")
        job.source(f"CREATE USER {job.name} IDENTIFIED BY '{PASSWORD}';"
                   f"GRANT SELECT, RELOAD, SHOW DATABASES, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {job.name}")
        job.capture |= {"username": job.name, "global_read_lock": True}
        done = threading.Event()

        def write():
            with job.source.server.connect(job.name) as session:
                while not done.is_set():
                    session.query("INSERT INTO notes VALUES (RAND() * 1e9)")

        def flushes():
            return int(job.source("SHOW GLOBAL STATUS LIKE 'Com_flush'")[0][1])

        def is_read_under_the_lock():
            """A read needs no lock if no write happens to overlap its start."""
            if job.state(job.source_key, "notes") != "streaming":
                return False
            if flushes() == before:
                job.snapshot("notes")
                return False
            return True

        before = flushes()
        writers = [threading.Thread(target=write) for _ in range(2)]
        for writer in writers:
            writer.start()
        try:
            job.start().wait(is_read_under_the_lock, "a snapshot under the global lock")
        finally:
            done.set()
            for writer in writers:
                writer.join()
        job.converges("notes")
        self.assertEqual(job.complaints(), [])

    @mysql_only
    def test_the_generated_certificate(self):
        job = self.job(THREE_ITEMS)
        server = job.source.server
        self.addCleanup(job.source, "SET GLOBAL require_secure_transport = OFF")
        job.source("SET GLOBAL require_secure_transport = ON")
        job.capture["tls.mode"] = "disabled"
        self.assertIn("Remove `tls.mode`", self.doctor(job))
        del job.capture["tls.mode"]
        job.capture["tls.ca_file"] = str(server.directory / "data/ca.pem")
        self.assertIn("tls.verify_hostname = false", self.doctor(job))
        job.capture |= {"tls.ca_file": server.tls.other_ca, "tls.verify_hostname": False}
        self.assertIn("has signed the server's certificate", self.doctor(job))
        job.capture["tls.ca_file"] = str(server.directory / "data/ca.pem")
        job.start().settle()
        job.source("DELETE FROM items WHERE id = 1")
        job.converges("items")

    @unittest.skipUnless(MARIADB, "MySQL always offers TLS")
    def test_a_check_of_the_ca_alone_refuses_a_server_without_tls(self):
        job = self.job(THREE_ITEMS)
        job.capture |= {"tls.ca_file": job.source.server.tls.ca, "tls.verify_hostname": False}
        self.assertIn("the server does not offer TLS", self.doctor(job))

    def test_a_replica_that_lags_or_has_stopped_is_reported(self):
        primary, replica = stock_server(), StockServer.launch(self.addCleanup)
        file, offset = primary.sql("SHOW MASTER STATUS" if MARIADB else "SHOW BINARY LOG STATUS")[0][:2]
        change = (f"SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = {primary.port}, SOURCE_USER = 'sluice', SOURCE_PASSWORD = '{PASSWORD}', "
                  f"SOURCE_LOG_FILE = '{file}', SOURCE_LOG_POS = {offset}")
        replica.sql((f"CHANGE {change.replace('SOURCE', 'MASTER')}" if MARIADB else f"CHANGE REPLICATION {change}, SOURCE_SSL = 1") + "; START REPLICA")
        job = self.job(THREE_ITEMS + "CREATE TABLE done (id INT)", port=replica.port)
        wait_for(lambda: replica.sql(f"SELECT 1 FROM information_schema.tables WHERE table_schema = '{job.name}' AND table_name = 'done'"), "the replica")
        job.start().converges("items")
        self.assertEqual(job.complaints(), [])
        with replica.connect(job.name) as session:
            session.query("BEGIN")
            session.query("SELECT * FROM items FOR UPDATE")
            job.source("SET timestamp = UNIX_TIMESTAMP() - 3600; UPDATE items SET v = 'late'")
            if MARIADB:  # MySQL takes the time of the commit from its clock
                job.complains("mysql.replica .*seconds behind")
        job.converges("items")
        replica.sql("INSERT INTO items VALUES (4, 'replica')", job.name)
        job.source("INSERT INTO items VALUES (4, 'primary')")
        job.complains("mysql.replica .*has stopped on error 1062", "START REPLICA")
        self.assertIn("has stopped", self.doctor(job))
        replica.sql("DELETE FROM items WHERE id = 4; START REPLICA", job.name)
        job.converges("items")
        job.no_complaints()


if __name__ == "__main__":
    main()
