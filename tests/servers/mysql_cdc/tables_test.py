# SPDX-License-Identifier: Apache-2.0
"""Migrations, cascading foreign keys, and the choice of tables and columns."""
from tests.servers.mysql_cdc.job import THREE_ITEMS, CaptureCase, into_mysql_too
from tests.support.command_line import main
from tests.support.daemon import ApiError
from tests.support.mysql_server import FLAVOR

FAMILY = """CREATE TABLE parents (id INT PRIMARY KEY, v INT); INSERT INTO parents VALUES (1, 0), (2, 0);
    CREATE TABLE middle (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES parents (id) ON DELETE CASCADE ON UPDATE CASCADE);
    CREATE TABLE items (id INT PRIMARY KEY, p INT, FOREIGN KEY (p) REFERENCES middle (id) ON DELETE SET NULL ON UPDATE CASCADE);
    INSERT INTO middle VALUES (1), (2); INSERT INTO items VALUES (1, 1), (2, 2)"""


@into_mysql_too
class Migrations(CaptureCase):
    def test_migrations_that_keep_the_rows_need_no_snapshot(self):
        job = self.mirror(THREE_ITEMS + "ALTER TABLE items ADD e ENUM('x') DEFAULT 'x', ADD w VARCHAR(20) DEFAULT 'w'")
        for statement in ("ALTER TABLE items ADD `a,b` INT COMMENT 'NOT NULL' FIRST, ADD INDEX (id)",
                          "/* tool */ ALTER TABLE items CHANGE v w VARCHAR(20), CHANGE w v VARCHAR(20)",
                          "ALTER TABLE items MODIFY id BIGINT UNSIGNED NOT NULL, MODIFY e ENUM('x', 'y'), MODIFY v VARCHAR(300)",
                          "SET sql_mode = ANSI_QUOTES; ALTER TABLE \"items\" RENAME COLUMN \"E\" TO f",
                          "ALTER TABLE items DROP w, ADD w INT", "OPTIMIZE TABLE items",
                          "ALTER TABLE items DROP f; TRUNCATE items; INSERT INTO items (id) VALUES (18446744073709551615)"):
            job.source(statement)
            job.converges("items")
            self.assertEqual(job.snapshots("items"), 1, statement)

    def test_every_table_becomes_streaming_with_end_markers(self):
        job = self.mirror(THREE_ITEMS + "CREATE TABLE keyless (n INT)", mirror_protocol=2)
        job.source("CREATE TABLE quiet (id INT PRIMARY KEY); CREATE TABLE busy (id INT PRIMARY KEY); INSERT INTO busy VALUES (1)")
        tables = ("items", "other", "keyless", "quiet", "busy")
        job.converges(*tables)
        self.assertEqual({job.state(job.sink_key, table) for table in tables}, {"streaming"})

    def test_migrations_that_change_rows_are_followed_by_a_snapshot(self):
        job = self.mirror()
        for statement in ("ADD n DECIMAL(5,2) DEFAULT 1.25", "MODIFY n DECIMAL(5,1)", "ADD z INT NOT NULL", "ADD g INT AS (id * 2) VIRTUAL",
                          "DROP PRIMARY KEY", "ADD UNIQUE (id)"):
            job.source(f"ALTER TABLE items {statement}; UPDATE items SET id = id + 10 WHERE v = 'a'")
            job.converges("items")
        job.source("SET sql_log_bin = 0; ALTER TABLE items ADD unlogged INT DEFAULT 7; SET sql_log_bin = 1; DELETE FROM items WHERE v = 'b'")
        job.converges("items")

    def test_clauses_that_change_rows_in_passing_are_followed_by_a_snapshot(self):
        job = self.mirror(THREE_ITEMS + "ALTER TABLE items PARTITION BY LIST (id) (PARTITION a VALUES IN (1, 2), PARTITION b VALUES IN (3))")
        for statement in ("REORGANIZE PARTITION a INTO (PARTITION a VALUES IN (1))", "TRUNCATE PARTITION b", "ADD n INT, ALTER v SET DEFAULT 'x'"):
            before = job.snapshots("items")
            job.source(f"ALTER TABLE items {statement}")
            job.converges("items")
            self.assertGreater(job.snapshots("items"), before, statement)

    def test_a_migration_between_the_start_of_a_read_and_its_first_row(self):
        job = self.mirror("CREATE TABLE items (a TEXT, b TEXT); INSERT INTO items VALUES ('a', 'b')")
        waiting = "SELECT 1 FROM information_schema.processlist WHERE state LIKE '%metadata lock' AND info LIKE 'SELECT `a`%'"
        with job.source.server.connect(job.name) as connection, connection.cursor() as cursor:
            cursor.execute("LOCK TABLES items WRITE")
            job.snapshot("items")
            job.wait(lambda: job.source(waiting), "the read to wait for the lock")
            cursor.execute("ALTER TABLE items RENAME COLUMN a TO b, RENAME COLUMN b TO a")
        job.converges("items")

    def test_the_table_swap_of_an_online_migration(self):
        job = self.mirror()
        with job.down():
            job.source("CREATE TABLE _items_gho (id INT PRIMARY KEY, n INT); INSERT INTO _items_gho SELECT id, 5 FROM items WHERE id > 1;"
                       "RENAME TABLE items TO _items_del, _items_gho TO items; UPDATE items SET n = 6 WHERE id = 2")
        job.converges("items")
        self.assertCountEqual(job.tables(job.source_key), ["items", "other"])


class Tables(CaptureCase):
    def test_a_new_table_streams_from_its_first_row(self):
        job = self.mirror()
        with job.down():
            job.source("CREATE TABLE copied AS SELECT * FROM items; DELETE FROM copied WHERE id = 1; CREATE TABLE unused (id INT)")
        job.converges("copied", "unused")
        self.assertEqual("".join(event["op"] for event in job.events("copied")), "tcccd")

    def test_hidden_columns_and_unusual_keys_cause_no_repeated_snapshot(self):
        index = "UNIQUE (v)" if FLAVOR == "mariadb" else "INDEX ((id + 1))"
        job = self.mirror(f"CREATE TABLE items (id INT PRIMARY KEY, v TEXT, h INT DEFAULT 3 INVISIBLE, {index});"
                          "CREATE TABLE prefixed (id INT, v TEXT, PRIMARY KEY (v(5))); CREATE TABLE plain (id INT, v TEXT) ENGINE=MyISAM;"
                          "CREATE TABLE promoted (id INT NOT NULL, v CHAR(5) NOT NULL, UNIQUE (v, id))")
        tables = ("items", "prefixed", "plain", "promoted")
        job.source(";".join(f"INSERT INTO {table} VALUES (1, 'a'); UPDATE {table} SET v = 'A'" for table in tables))
        job.converges(*tables)
        self.assertEqual([job.snapshots(table) for table in tables], [1] * len(tables))

    def test_an_excluded_column_stays_excluded_after_renames(self):
        job = self.mirror(exclude_columns=["items.V"])
        with job.down():
            job.source("ALTER TABLE items RENAME COLUMN v TO w, RENAME TO things; INSERT INTO things VALUES (4, 'secret')")
        job.converges("things", without=["w"])
        self.assertNotIn("secret", str(job.events("things")))
        job.source("CREATE TABLE _things_gho AS SELECT * FROM things; RENAME TABLE things TO _things_del, _things_gho TO things")
        job.converges("things", without=["w"])
        self.assertNotIn("secret", str(job.events("things")))

    def test_the_actions_of_verify_do_not_read_a_renamed_excluded_column(self):
        job = self.mirror(exclude_columns=["items.v"])

        def refuses(table, reason):
            with self.assertRaisesRegex(ApiError, reason):
                job.act("compare_scan", schema="", name=table, output="rows", columns=[{"name": "w", "form": "text", "key": False}])

        job.daemon.command("connector", "pause", job.source_key)
        job.wait(lambda: job.daemon.status(job.source_key)["state"] == "paused", "the pause")
        job.source("ALTER TABLE items RENAME COLUMN v TO w, ADD v INT")
        refuses("items", "may include an excluded one")
        job.daemon.command("connector", "resume", job.source_key)
        job.source("RENAME TABLE items TO things")
        job.converges("things", without=["v", "w"])
        refuses("things", "no mirrored column w")
        self.assertEqual([column["name"] for column in job.act("compare_describe", schema="", name="things")["columns"]], ["id"])
        job.verify()

    def test_create_if_not_exists_needs_a_snapshot(self):
        job = self.mirror(snapshot=False)
        with job.down():
            job.source("CREATE TABLE IF NOT EXISTS new (id INT); INSERT INTO new VALUES (1)")
        job.follow_snapshots(job.holds("new", "may have existed"))
        job.converges("new")

    def test_without_snapshots_a_rewritten_table_is_held_across_a_restart(self):
        job = self.mirror(snapshot=False)
        job.source("ALTER TABLE items ADD n INT DEFAULT 1")
        job.settle()
        job.crash()
        job.follow_snapshots(job.holds("items", "snapshot_needed"))
        job.converges("items")

    def test_a_date_that_postgres_lacks_holds_its_table(self):
        job = self.mirror("CREATE TABLE items (id INT PRIMARY KEY, day DATE)")
        job.source("SET sql_mode = ''; INSERT INTO items VALUES (1, '2024-00-00')")
        job.holds("items", "2024-00-00", "TYPE text")
        job.target("ALTER TABLE items ALTER day TYPE text")
        job.converges("items")

    def test_a_cascade_through_uncaptured_tables_is_logged_or_reported(self):
        job = self.mirror(FAMILY, tables=["items", "other"])
        job.source("UPDATE parents SET v = 1")
        job.settle()
        self.assertEqual(job.state(job.source_key, "items"), "streaming")
        job.source("DELETE FROM parents WHERE id = 1")
        if not job.source("SHOW VARIABLES LIKE 'innodb_native_foreign_keys'"):
            job.holds("items", "cascaded", "cascades")
            job.capture["cascades"] = "snapshot"
            job.reload()
        job.converges("items")
        job.source("UPDATE parents SET id = 5")
        job.converges("items")

    def test_a_cascade_is_reported_although_its_parent_has_lost_the_key_since(self):
        job = self.mirror(FAMILY.replace("FOREIGN KEY (id)", "CONSTRAINT up FOREIGN KEY (id)"), tables=["items", "other"], cascades="snapshot")
        with job.down():
            job.source("DELETE FROM parents WHERE id = 1; ALTER TABLE middle DROP FOREIGN KEY up")
        job.converges("items")


class KeylessOutbox(CaptureCase):
    def write_before_the_snapshot(self, script, **capture):
        """The script's changes precede the first snapshot of the table `box`."""
        job = self.mirror("CREATE TABLE box (n INT); INSERT INTO box VALUES (1)", tables=["other"], **capture)
        with job.down():
            job.source(script)
            job.capture["tables"] = ["other", "box"]
        return job

    def test_a_short_lived_row_has_events_that_a_mirror_skips(self):
        job = self.write_before_the_snapshot("INSERT INTO box VALUES (2), (3); DELETE FROM box WHERE n < 3")
        job.converges("box")
        self.assertEqual([(event["op"], (event["after"] or event["before"] or {}).get("n")) for event in job.events("box")],
                         [("c", 2), ("c", 3), ("d", 1), ("d", 2), ("t", None), ("r", 3)])
        self.assertEqual(job.complaints(), [])

    def test_without_truncate_events_a_removed_row_is_reported(self):
        for removal in ("DELETE FROM box", "TRUNCATE box", "DROP TABLE box"):
            with self.subTest(removal):
                job = self.write_before_the_snapshot(f"INSERT INTO box VALUES (2); {removal}", truncate_events=False)
                job.complains("mysql.skipped_changes.*box", "primary key")
                job.daemon.kill()

    def test_a_table_that_is_dropped_during_its_snapshot_is_reported(self):
        job = self.job("CREATE TABLE box (n INT); INSERT INTO box VALUES " + ", ".join(f"({n})" for n in range(10_000)))
        job.capture_options = "rate_limit.records_per_second = 50\nbatching.max_records = 50"
        job.start().wait(lambda: job.topic_ends().get(f"db/{job.name}.box", 0) > 100, "the first rows")
        with job.down():
            job.source("DROP TABLE box")
            job.capture_options = ""
        job.complains("mysql.skipped_changes.*box", "primary key")


@into_mysql_too
class ComputedByTheTarget(CaptureCase):
    def test_a_new_expression_holds_the_table(self):
        computed = "g int GENERATED ALWAYS AS (id * {}) STORED"
        table = f"CREATE TABLE items (id int PRIMARY KEY, {computed.format(2)});"
        job = self.job(table + "INSERT INTO items (id) VALUES (1)")
        job.target(table)
        job.start().converges("items")
        job.source(f"ALTER TABLE items MODIFY {computed.format(3)}")
        job.holds("items", 'expression of the generated column "g"', "same migration")
        job.target(f"ALTER TABLE items DROP g, ADD {computed.format(3)}")
        job.converges("items")


if __name__ == "__main__":
    main()
