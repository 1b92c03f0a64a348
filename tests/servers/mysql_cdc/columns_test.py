# SPDX-License-Identifier: Apache-2.0
"""What a column keeps through migrations: its attributes at a MySQL target, and its exclusion at the source."""
from tests.servers.mysql_cdc.job import CaptureCase
from tests.support.command_line import main
from tests.support.daemon import ApiError
from tests.support.mysql_server import FLAVOR


def with_secret(*tables):
    return "".join(f"CREATE TABLE {table} (id INT PRIMARY KEY, pin VARCHAR(20)); INSERT INTO {table} VALUES (1, 'hunter2');" for table in tables)


def swap(table, shadow):
    return f"INSERT INTO {shadow} SELECT * FROM {table}; RENAME TABLE {table} TO _{table}_old, {shadow} TO {table}; DROP TABLE _{table}_old;"


class ChangedTypes(CaptureCase):
    into_mysql = True

    def mirror_into_same_table(self, columns):
        table = f"CREATE TABLE items ({columns})"
        job = self.job(f"{table}; INSERT INTO items (id) VALUES (1)")
        job.target(table)
        job.start().converges("items")
        return job

    def assert_same_definition(self, job):
        job.converges("items")
        for query in ("SHOW FULL COLUMNS FROM items",
                      "SELECT check_clause FROM information_schema.check_constraints WHERE constraint_schema = DATABASE()"):
            self.assertCountEqual(job.target(query), job.source(query))

    def test_a_widened_column_keeps_its_attributes(self):
        columns = [("id {} NOT NULL AUTO_INCREMENT", "INT", "BIGINT"),
                   ("email VARCHAR({}) NOT NULL DEFAULT 'Ann@x'", 20, 99),
                   (r"`a, (b'` VARCHAR({}) COLLATE latin1_german1_ci DEFAULT 'é'', \\' COMMENT 'NOT NULL,\n`) /*'", 20, 30),
                   ("seen DATETIME({0}) NOT NULL DEFAULT CURRENT_TIMESTAMP({0}) ON UPDATE CURRENT_TIMESTAMP({0})", 0, 3),
                   ("n {} UNSIGNED ZEROFILL DEFAULT (1 + 2) INVISIBLE", "SMALLINT", "INT"),
                   ("raw VARBINARY({}) DEFAULT 0xFF00275C0A", 6, 8),
                   ("note {} NOT NULL", "VARCHAR(20) DEFAULT 'x'", "LONGTEXT DEFAULT ('x')")]
        if FLAVOR == "mariadb":
            columns.append(("checked VARCHAR({}) DEFAULT 'x' CHECK (checked <> '')", 20, 30))
        job = self.mirror_into_same_table(", ".join(text.format(old) for text, old, _ in columns) + ", PRIMARY KEY (id)")
        job.source("ALTER TABLE items " + ", ".join("MODIFY " + text.format(new) for text, _, new in columns))
        self.assert_same_definition(job)
        self.assertEqual(job.target("SELECT HEX(DEFAULT(raw)) FROM items WHERE email = 'ann@x'"), [("FF00275C0A",)])
        if FLAVOR == "mariadb":
            job.source("ALTER TABLE items CHANGE checked renamed VARCHAR(40) DEFAULT 'x' CHECK (renamed <> '')")
            self.assert_same_definition(job)

    def test_only_the_attributes_that_the_new_type_cannot_have_are_dropped(self):
        job = self.mirror_into_same_table("id INT PRIMARY KEY, a VARCHAR(9) DEFAULT 'none' COMMENT 'a', b VARCHAR(9) NOT NULL DEFAULT '5',"
                                          "c DATETIME ON UPDATE CURRENT_TIMESTAMP")
        job.source("UPDATE items SET a = '1', c = '2024-02-03';"
                   "ALTER TABLE items MODIFY a INT COMMENT 'a', MODIFY b INT NOT NULL DEFAULT 5, MODIFY c DATE")
        self.assert_same_definition(job)

    def test_a_column_whose_values_cannot_be_converted_keeps_its_attributes(self):
        job = self.mirror_into_same_table("id INT PRIMARY KEY, v VARCHAR(9) NOT NULL DEFAULT '5'")
        job.source("UPDATE items SET v = 'text'; SET sql_mode = ''; ALTER TABLE items MODIFY v INT NOT NULL DEFAULT 5")
        self.assert_same_definition(job)

    def test_a_null_in_a_column_that_kept_not_null_waits_for_the_cure(self):
        job = self.mirror_into_same_table("id INT PRIMARY KEY, v VARCHAR(9) NOT NULL DEFAULT 'x'")
        migration = "ALTER TABLE items MODIFY v VARCHAR(20) NULL"
        job.source(migration + "; INSERT INTO items VALUES (2, NULL)")
        job.holds("items", "'v' cannot be null", "Change table items")
        job.target(migration)
        self.assert_same_definition(job)

    def test_the_hint_for_a_narrow_column_keeps_its_attributes(self):
        job = self.mirror_into_same_table("id INT PRIMARY KEY, v CHAR(2) NOT NULL DEFAULT 'x'")
        job.source("ALTER TABLE items MODIFY v VARCHAR(9) NOT NULL DEFAULT 'x'; INSERT INTO items VALUES (2, 'longer')")
        job.target(job.holds("items", "cannot store", "MODIFY").hint.removeprefix("Run ").partition(" on the target.")[0])
        self.assert_same_definition(job)

    def test_a_number_takes_the_name_of_a_text_that_the_sink_has_indexed(self):
        job = self.mirror("CREATE TABLE items (n INT, a TEXT, b TEXT, c INT); INSERT INTO items VALUES (1, 'a', 'b', 3)")
        for migration in ("DROP a, ADD a SMALLINT", "DROP b, CHANGE c B INT"):
            job.source("UPDATE items SET n = n + 1")
            job.converges("items")
            self.assertRegex(job.target("SHOW CREATE TABLE items")[0][1], r"KEY `sluice_index_.*\(46\)")
            job.source(f"ALTER TABLE items {migration}; UPDATE items SET n = n + 1")
            job.converges("items")


class ExcludedColumns(CaptureCase):
    whole_transactions = True

    def assert_no_secret(self, job):
        job.settle()
        log = job.daemon.command("consume", "db/capture")
        self.assertIn("items", log)
        self.assertNotIn("hunter2", log)

    def test_online_renames_with_a_restart_after_each_step(self):
        job = self.mirror(with_secret("items"), exclude_columns=["items.pin"])
        for step in ("CREATE TABLE __items_new (id INT PRIMARY KEY, pin VARCHAR(20)); ALTER TABLE __items_new CHANGE pin Code VARCHAR(30)",
                     swap("items", "__items_new") + "CREATE TABLE _items_gho LIKE items",
                     "ALTER TABLE _items_gho RENAME COLUMN code TO hash; INSERT INTO _items_gho SELECT * FROM items;"
                     "RENAME TABLE items TO _items_del"):
            job.source(step)
            job.settle()
            job.crash()
        job.source("RENAME TABLE _items_gho TO items; INSERT INTO items VALUES (2, 'hunter2')")
        job.converges("items", without=["hash"])
        self.assert_no_secret(job)
        job.verify()

    def test_a_captured_copy_has_the_exclusions_of_its_original_only(self):
        job = self.mirror(with_secret("items") + "CREATE TABLE chips LIKE items; INSERT INTO chips VALUES (1, 'a')", exclude_columns=["items.pin"])
        for table in ("items", "chips"):
            job.source(f"CREATE TABLE draft (LIKE {table}); ALTER TABLE draft RENAME COLUMN pin TO code;" + swap(table, "draft"))
            job.converges(table, without=["code"] if table == "items" else [])
        self.assert_no_secret(job)

    def test_a_traced_drop_holds_nothing(self):
        job = self.mirror(with_secret("items", "cards"), exclude_columns=["*.pin"])
        job.source("ALTER TABLE cards DROP pin; CREATE TABLE _items_gho LIKE items; ALTER TABLE _items_gho DROP pin;"
                   "INSERT INTO _items_gho VALUES (2); RENAME TABLE items TO _items_del, _items_gho TO items")
        job.converges("items", "cards")

    def test_an_untraced_change_holds_the_table_until_its_hint_is_followed(self):
        job = self.mirror(with_secret("items", "cards", "locks"), exclude_columns=["items.pin", "cards.p*", "locks.pin"])
        job.source("RENAME TABLE items TO _items_old")
        job.settle()
        with job.down():
            job.source("CREATE TABLE _items_new AS SELECT id, pin AS code FROM _items_old; RENAME TABLE _items_new TO items;"
                       "SET sql_log_bin = 0; ALTER TABLE cards RENAME COLUMN pin TO code; ALTER TABLE locks DROP pin; SET sql_log_bin = 1;"
                       "INSERT INTO items VALUES (2, 'hunter2'); INSERT INTO cards VALUES (2, 'hunter2'); INSERT INTO locks VALUES (2)")
        job.settle()
        job.crash()
        for table in ("items", "cards", "locks"):
            job.holds(table, "excluded column `pin`", "exclude_columns")
        with self.assertRaisesRegex(ApiError, "may include an excluded one"):
            job.act("compare_describe", schema="", name="cards")
        job.source("ALTER TABLE locks ADD pin INT; ALTER TABLE locks DROP pin")
        job.arrives("locks")
        job.capture["exclude_columns"] = ["items.code", "cards.p*", "cards.code"]
        job.reload()
        job.converges("items", "cards", "locks", without=["code"])
        self.assert_no_secret(job)


if __name__ == "__main__":
    main()
