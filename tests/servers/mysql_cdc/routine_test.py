# SPDX-License-Identifier: Apache-2.0
"""Routine migrations and logged statements, which must not copy a table."""
import json
import unittest

from tests.servers.mysql_cdc.job import THREE_ITEMS, CaptureCase, into_mysql_too
from tests.servers.postgres.health_cases import DEBEZIUM
from tests.support.command_line import main
from tests.support.mysql_server import FLAVOR

DEFAULTS = ["bool DEFAULT b'1' NOT NULL", "tinyint(1) not null default '0'", "integer UNSIGNED DEFAULT 7 NOT NULL CHECK (c2 >= 0)",
            "bigint DEFAULT -9007199254740993", "numeric(10, 2) DEFAULT '-01.5'", "decimal DEFAULT 3", "double precision DEFAULT 1.5e-3",
            "float DEFAULT 0.1", "bit(5) DEFAULT 5", "year DEFAULT 2024", "date DEFAULT '2024-02-29'", "time(3) DEFAULT '01:02:03.5'",
            "datetime(6) DEFAULT '2024-02-03 01:02:03.000450' NOT NULL", "datetime DEFAULT '2024-02-03'",
            "timestamp not null default CURRENT_TIMESTAMP on update CURRENT_TIMESTAMP", "char(5) DEFAULT 'a  '",
            r"varchar(20) DEFAULT 'it''s é\\ \% ' 'x' COMMENT 'DEFAULT 1' FIRST", "varchar(5) CHARSET latin1 DEFAULT 12 AFTER id",
            "longtext DEFAULT ('') NOT NULL", "json DEFAULT ('{}') NOT NULL", "binary(3) DEFAULT 'a'", "varbinary(4) DEFAULT 0x00ff",
            "enum('x','y') DEFAULT 'y'", "set('x','y','z') DEFAULT 'x,z'",
            *(f"{kind} NOT NULL" for kind in ("int", "decimal(4,1)", "double", "bit", "time", "varchar(3)", "text", "blob", "binary(2)",
                                              "enum('x','y')", "set('x')", "longtext" if FLAVOR == "mariadb" else "json"))]
PARTITIONED = {
    "numbers": ("k INT", "RANGE (k)", "LESS THAN (10)", "LESS THAN (20)", "LESS THAN (30)", "NULL, -5, 9, 10, 19, 20, 29"),
    "years": ("k DATE", "RANGE (YEAR(k))", "LESS THAN (2023)", "LESS THAN (2024)", "LESS THAN MAXVALUE",
              "NULL, '2022-12-31', '2023-01-01', '2023-12-31', '2024-01-01'"),
    "days": ("k DATETIME(6)", "RANGE (TO_DAYS(k))", *(f"LESS THAN (TO_DAYS('2024-0{month}-01'))" for month in (2, 3, 4)),
             "'2024-01-31 23:59:59.999999', '2024-02-01', '2024-02-29 23:59:59.5', '2024-03-01'"),
    "instants": ("k TIMESTAMP NULL", "RANGE (UNIX_TIMESTAMP(k))", *(f"LESS THAN (170000000{n})" for n in (2, 4, 6)),
                 ", ".join(f"FROM_UNIXTIME(170000000{n})" for n in range(1, 6))),
    "dates": ("k DATE", "RANGE COLUMNS (k)", *(f"LESS THAN ('2024-0{month}-01')" for month in (2, 3, 4)), "'2024-01-31', '2024-02-01', '2024-03-01'"),
    "lists": ("k INT", "LIST (k)", "IN (1, NULL)", "IN (2, -3)", "IN (4)", "NULL, 1, 2, -3, 4"),
}


def rows_of(table, values):
    return f"INSERT INTO {table} (k) VALUES ({values.replace(', ', '), (')});"


def online(change, table="items", columns="id, v", mark="/* gh-ost */"):
    """The statements of gh-ost."""
    return (f"CREATE {mark} TABLE _{table}_gho LIKE {table}; ALTER {mark} TABLE _{table}_gho {change};"
            f"ALTER {mark} TABLE _{table}_gho AUTO_INCREMENT = 9; INSERT IGNORE INTO _{table}_gho ({columns}) SELECT {columns} FROM {table};"
            f"RENAME {mark} TABLE {table} TO _{table}_del, _{table}_gho TO {table}; DROP TABLE _{table}_del;")


class RoutineCase(CaptureCase):
    def mirror(self, script=THREE_ITEMS, **capture):
        return super().mirror(script, **{"mirror_protocol": 3} | capture)

    def assert_equal_after(self, job, copies):
        """`copies` maps tables to the number of their snapshots so far."""
        job.wait(lambda: job.settle() or not job.complaints(), "a healthy status")
        self.assertEqual({table: job.snapshots(table) for table in copies}, copies, job.daemon.log_tail(3000))
        job.verify(*copies)


@into_mysql_too
class BulkChanges(RoutineCase):
    def test_a_constant_default_reaches_the_existing_rows(self):
        job = self.mirror()
        additions = [f"ALTER TABLE items ADD COLUMN c{number} {column};" for number, column in enumerate(DEFAULTS)]
        job.source("".join(additions[:5]))
        self.assert_equal_after(job, {"items": 1})
        with job.down():
            job.source("".join(additions[5:]) + "ALTER TABLE items ALTER COLUMN c4 DROP DEFAULT; UPDATE items SET c3 = 1 WHERE id = 1;"
                       "ALTER TABLE items DROP c5, ADD c5 INT DEFAULT 4, ADD (a INT DEFAULT 1, b INT), RENAME COLUMN c6 TO d")
        self.assert_equal_after(job, {"items": 1})
        job.source("ALTER TABLE items ADD unusual NVARCHAR(5) BINARY")
        self.assert_equal_after(job, {"items": 1})
        job.source("ALTER TABLE items ADD rounded DECIMAL(4,1) DEFAULT 1.25")
        self.assert_equal_after(job, {"items": 2})

    def test_partitions_are_dropped_with_the_bounds_that_they_had(self):
        job = self.mirror("".join(f"CREATE TABLE {table} ({column}) PARTITION BY {by} (PARTITION a VALUES {a}, PARTITION b VALUES {b}, "
                                  f"PARTITION c VALUES {c});" + rows_of(table, values) for table, (column, by, a, b, c, values) in PARTITIONED.items()))
        job.source("".join(f"ALTER TABLE {table} TRUNCATE PARTITION B;" for table in PARTITIONED))
        self.assert_equal_after(job, dict.fromkeys(PARTITIONED, 1))
        with job.down():
            job.source("".join(rows_of(table, layout[-1]) + f"ALTER TABLE {table} DROP PARTITION a;" for table, layout in PARTITIONED.items()))
            job.source("INSERT INTO numbers VALUES (1); ALTER TABLE numbers ADD PARTITION (PARTITION d VALUES LESS THAN (40));"
                       "ALTER TABLE numbers REORGANIZE PARTITION c, d INTO (PARTITION e VALUES LESS THAN (25), PARTITION f VALUES LESS THAN (50));"
                       "ALTER TABLE numbers DROP PARTITION b, f; ALTER TABLE lists REORGANIZE PARTITION b INTO (PARTITION b VALUES IN (2, 7));"
                       "ALTER TABLE dates TRUNCATE PARTITION ALL")
        self.assert_equal_after(job, dict.fromkeys(PARTITIONED, 1))

    @unittest.skipUnless(FLAVOR == "mariadb", "MySQL cannot rename a column of the partition function")
    def test_partitions_follow_their_renamed_column(self):
        job = self.mirror("CREATE TABLE items (a INT, b INT) PARTITION BY LIST (a) (PARTITION p VALUES IN (1), PARTITION q VALUES IN (2));"
                          "INSERT INTO items VALUES (1, 2), (2, 1)")
        with job.down():
            job.source("ALTER TABLE items RENAME COLUMN a TO b, RENAME COLUMN b TO a; ALTER TABLE items DROP PARTITION p")
        self.assert_equal_after(job, {"items": 1})

    def test_changes_that_keep_every_value_need_no_copy_in_a_backlog(self):
        job = self.mirror(THREE_ITEMS)
        with job.down():
            job.source("""CREATE TABLE posts (id integer AUTO_INCREMENT NOT NULL PRIMARY KEY, title varchar(9) NULL, body text, n double, item int,
                    seen datetime, kind enum('a', 'c')); INSERT INTO posts VALUES (1, 'a ', 'é', 0.1, 1, '2024-02-03 01:02:03', 'c');
                ALTER TABLE posts MODIFY id bigint AUTO_INCREMENT NOT NULL; ALTER TABLE posts MODIFY title varchar(9) NOT NULL;
                ALTER TABLE posts MODIFY body text COMMENT 'the body'; ALTER TABLE posts CHANGE body content longtext NOT NULL;
                ALTER TABLE posts MODIFY n double precision NOT NULL, MODIFY seen datetime(6), MODIFY kind enum('a', 'b', 'c');
                ALTER TABLE posts MODIFY title longtext NULL; ALTER TABLE posts CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
                ALTER TABLE posts ADD CONSTRAINT fk FOREIGN KEY (item) REFERENCES items (id); CREATE UNIQUE INDEX one ON posts (n);
                ALTER TABLE posts DROP FOREIGN KEY fk; DROP INDEX one ON posts; INSERT INTO posts (id, content, n) VALUES (2, '', 0);
                ALTER TABLE items MODIFY v TEXT""")
        self.assert_equal_after(job, {"posts": 0, "items": 1})
        job.source("SET sql_mode = ''; ALTER TABLE posts MODIFY item INT NOT NULL")
        self.assert_equal_after(job, {"posts": 1})

    def test_an_empty_table_is_never_copied(self):
        job = self.mirror(THREE_ITEMS + "CREATE TABLE unused (id INT PRIMARY KEY, v TEXT)", mirror_protocol=1)
        job.source("TRUNCATE items; CREATE TABLE draft (id INT PRIMARY KEY, v TEXT)")
        job.settle()
        for table in ("items", "unused", "draft"):
            job.source(f"ALTER TABLE {table} MODIFY v INT, ADD at DATETIME DEFAULT CURRENT_TIMESTAMP, DROP PRIMARY KEY, ADD PRIMARY KEY (id, v)")
        job.source("RENAME TABLE draft TO final;" + "".join(f"INSERT INTO {table} (id, v) VALUES (1, 1), (1, 2);" for table in ("items", "unused", "final")))
        job.converges("items", "unused", "final")
        self.assert_equal_after(job, {"items": 1, "unused": 1, "final": 0})

    def test_the_swap_of_gh_ost_is_its_alter_unless_rows_can_differ(self):
        job = self.mirror(THREE_ITEMS + "INSERT INTO items VALUES (4, 'A'), (5, NULL)")
        job.source(online("ADD INDEX (v)"))
        with job.down():
            job.source(online("ADD n INT NOT NULL DEFAULT 3, MODIFY v VARCHAR(30)") + "UPDATE items SET n = 4 WHERE id = 1")
        self.assert_equal_after(job, {"items": 1})
        for copies, script in enumerate((online("ADD UNIQUE (v)"), online("MODIFY v VARCHAR(30) NOT NULL"), online("DROP n, ADD n INT", columns="id, v, n"),
                                         online("ADD INDEX (n)", mark="").replace("FROM items", "FROM items WHERE id > 1")), 2):
            job.source(script)
            self.assert_equal_after(job, {"items": copies})


class Swaps(RoutineCase):
    whole_transactions = True

    def test_changes_arrive_during_the_copy_after_a_swap(self):
        job = self.mirror(THREE_ITEMS, mirror_protocol=1)
        job.source("INSERT INTO items (id) VALUES " + ", ".join(f"({n})" for n in range(4, 2000)))
        job.capture |= {"snapshot_chunk_rows": 1, "snapshot_rows_per_second": 1}
        job.reload()
        job.source(online("ADD n INT DEFAULT 1"))
        job.wait(lambda: job.snapshots("items") == 2, "the copy")
        job.source("UPDATE items SET v = 'z' WHERE id = 1999")
        job.wait(lambda: job.target("SELECT id FROM items WHERE v = 'z'"), "the change")
        job.capture |= {"snapshot_chunk_rows": 1000, "snapshot_rows_per_second": 0}
        job.reload()
        job.converges("items")

    def test_a_drop_swap_continues_the_table_unless_its_triggers_are_gone(self):
        """The statements of pt-online-schema-change, whose Debian release refuses this method on current servers."""
        job = self.mirror(THREE_ITEMS + "CREATE TABLE notes (item INT PRIMARY KEY, FOREIGN KEY (item) REFERENCES items (id) ON DELETE CASCADE);"
                          "INSERT INTO notes VALUES (1), (2)", cascades="snapshot")
        copy = ("CREATE TABLE _items_new LIKE items; ALTER TABLE _items_new ADD {} INT DEFAULT 5; CREATE TRIGGER pt_osc_items_del AFTER DELETE ON items "
                "FOR EACH ROW DELETE FROM _items_new WHERE id = OLD.id; INSERT INTO _items_new (id, v) SELECT id, v FROM items;")
        drop, rename = "SET foreign_key_checks = 0; DROP TABLE items;", "SET foreign_key_checks = 0; RENAME TABLE _items_new TO items"
        job.source(copy.format("n") + drop)
        job.settle()
        job.crash()
        job.source(rename)
        job.source("DELETE FROM items WHERE id = 1")
        self.assert_equal_after(job, {"items": 1})
        job.converges("notes")
        job.source(copy.format("m") + "DROP TRIGGER pt_osc_items_del; INSERT INTO items (id) VALUES (9);" + drop + rename)
        job.converges("items", "notes")

    def test_a_swap_copies_rows_that_a_cascade_has_left_in_the_shadow_table(self):
        job = self.mirror("""CREATE TABLE owners (id INT PRIMARY KEY); INSERT INTO owners VALUES (1), (2);
                             CREATE TABLE items (id INT PRIMARY KEY, v INT, FOREIGN KEY (v) REFERENCES owners (id) ON DELETE CASCADE);
                             INSERT INTO items VALUES (1, 1), (2, 2)""")
        job.source(online("ADD n INT").replace("RENAME", "DELETE FROM owners WHERE id = 1; RENAME", 1))
        self.assertEqual(len(job.source("SELECT * FROM items")), 2)
        self.assert_equal_after(job, {"items": 2})

    def test_a_cascade_sends_no_text_key_of_an_excluded_parent(self):
        job = self.mirror("""CREATE TABLE users (email VARCHAR(9) PRIMARY KEY); INSERT INTO users VALUES ('ann'), ('hunter2');
                             CREATE TABLE items (id INT PRIMARY KEY, v VARCHAR(9), FOREIGN KEY (v) REFERENCES users (email) ON DELETE CASCADE);
                             INSERT INTO items VALUES (1, 'ann')""", exclude_tables=["users"], cascades="snapshot")
        job.source("DELETE FROM users")
        job.converges("items")
        self.assertNotIn("hunter2", job.daemon.command("consume", "db/capture"))

    def test_a_view_at_the_target_stays_with_the_name(self):
        job = self.mirror(THREE_ITEMS + "CREATE TABLE fresh LIKE items; INSERT INTO fresh VALUES (7, 'new')")
        job.target("CREATE VIEW report AS SELECT id FROM items")
        job.source("RENAME TABLE items TO stale, fresh TO items")
        job.converges("items", "stale")
        self.assertEqual(job.target("SELECT * FROM report"), [(7,)])

    def test_an_excluded_column_gets_no_default_and_stays_out_of_a_swap(self):
        job = self.mirror(THREE_ITEMS, exclude_columns=["items.pin"])
        job.source("ALTER TABLE items ADD pin VARCHAR(9) DEFAULT 'hunter2', ADD n INT DEFAULT 1; ALTER TABLE items RENAME COLUMN pin TO code;"
                   + online("ADD m INT DEFAULT 2", columns="id, v, code") + "INSERT INTO items (id) VALUES (4)")
        job.converges("items", without=["code"])
        self.assertEqual(job.snapshots("items"), 1)
        self.assertNotIn("hunter2", job.daemon.command("consume", "db/capture"))

    def test_a_renamed_excluded_table_is_held_unless_it_replaces_a_captured_one(self):
        job = self.mirror(THREE_ITEMS + "CREATE TABLE pins LIKE items; INSERT INTO pins VALUES (1, 'hunter2'); CREATE TABLE staging LIKE items",
                          exclude_tables=["pins", "staging"])
        job.source("RENAME TABLE pins TO _pins_old; INSERT INTO staging VALUES (7, 'new'); RENAME TABLE items TO stale, staging TO items")
        job.converges("items")
        with job.down():
            job.source("RENAME TABLE _pins_old TO archive; INSERT INTO archive VALUES (2, 'hunter2')")
        job.holds("archive", "excluded table", "exclude_tables")
        self.assertNotIn("hunter2", job.daemon.command("consume", "db/capture"))
        job.capture["tables"] = ["*", "archive"]
        job.reload()
        job.converges("archive")


class LoggedStatements(RoutineCase):
    def test_only_the_tables_that_a_statement_can_write_are_copied(self):
        job = self.mirror(THREE_ITEMS + "CREATE TABLE sums (n INT PRIMARY KEY); CREATE TABLE scratch (n INT)", exclude_tables=["scratch"])
        statement = "SET binlog_format = STATEMENT;"
        job.source(statement + "REPLACE INTO sums SELECT COUNT(*) FROM items; INSERT INTO scratch SELECT MAX(id) FROM items")
        self.assert_equal_after(job, {"items": 1, "sums": 2})
        job.source("CREATE FUNCTION bump() RETURNS INT DETERMINISTIC BEGIN UPDATE items SET v = CONCAT(v, 'f'); RETURN 1; END;"
                   "CREATE VIEW bumping AS SELECT bump() AS n")
        for write in ("INSERT INTO scratch VALUES (bump())", "INSERT INTO scratch SELECT n FROM bumping", "UPDATE scratch, items SET v = 'joined'",
                      "CREATE TRIGGER t AFTER DELETE ON scratch FOR EACH ROW UPDATE items SET v = 't'; DELETE FROM scratch; DROP TRIGGER t"):
            with job.down():
                job.source(statement + write)
            job.converges("items")


class DebeziumEnvelope(CaptureCase):
    def test_migrations_and_swaps_send_no_rows_and_raise_no_alarm(self):
        job = self.job(THREE_ITEMS + "ALTER TABLE items PARTITION BY RANGE (id) (PARTITION a VALUES LESS THAN (2), PARTITION b VALUES LESS THAN (9))",
                       **DEBEZIUM)
        job.daemon.deploy_all({job.source_key: job.files()[job.source_key]})
        job.daemon.start()

        def operations():
            topic = next((name for name in job.topic_ends() if name.endswith(".items")), None)
            values = [json.loads(line)["payload"] for line in job.daemon.command("consume", topic).splitlines()] if topic else []
            return "".join((json.loads(value) if isinstance(value, str) else value)["payload"]["op"] for value in values)

        job.wait(lambda: operations() == "rrr" and job.state(job.source_key, "items") == "streaming", "the snapshot")
        job.source("ALTER TABLE items ADD n INT DEFAULT 1; ALTER TABLE items DROP PARTITION a;" + online("ADD INDEX (v)", mark="")
                   + "CREATE TABLE fresh LIKE items; RENAME TABLE items TO stale, fresh TO items; DROP TABLE stale; INSERT INTO items (id) VALUES (5)")
        job.wait(lambda: operations() == "rrrc", "the insert", operations)

        def conditions():
            return {(c["code"], c["severity"]) for c in job.daemon.status(job.source_key)["conditions"] if not c["code"].startswith("mysql.unlogged")}

        job.wait(lambda: conditions() == {("debezium.no_events", "info")}, "only a note", conditions)
        self.assertEqual(job.snapshots("items"), 1)


if __name__ == "__main__":
    main()
