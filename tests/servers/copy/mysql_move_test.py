# SPDX-License-Identifier: Apache-2.0
"""`sluice copy --with-schema` with MySQL at one end or both. Each server's own queries judge the result."""
import json
import re
import signal

import pymysql

from tests.integration.copy.load_test import as_psql_prints
from tests.servers.copy.move_case import NEW, OLD, MoveCase
from tests.support.catalogue import PASSWORD
from tests.support.command_line import main
from tests.support.mysql_server import MysqlServer
from tests.support.waiting import wait_for

POSTGRES_SHOP = """
    CREATE TABLE "Users" (id serial PRIMARY KEY, email varchar(40) NOT NULL UNIQUE, tier text NOT NULL DEFAULT 'free', visits int DEFAULT 0 CHECK (visits >= 0));
    CREATE TABLE orders (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, user_id int NOT NULL REFERENCES "Users" ON DELETE CASCADE,
        total numeric(8, 2), placed timestamp(0) DEFAULT '2026-03-25 10:00');
    CREATE INDEX by_total ON orders (total); CREATE TABLE unused (id int PRIMARY KEY); CREATE VIEW large AS SELECT id FROM orders WHERE total > 9;
    INSERT INTO "Users" (email) VALUES ('ann'), ('Ann'), ('zoë 😀'); INSERT INTO orders (user_id, total) VALUES (1, 19.99), (2, NULL)"""
POSTGRES_TRAFFIC = """
    WITH u AS (INSERT INTO "Users" (email) VALUES (md5(random()::text)), (md5(random()::text)) RETURNING id)
      INSERT INTO orders (user_id, total) SELECT id, id / 4.0 FROM u;
    UPDATE "Users" SET visits = visits + 1; DELETE FROM "Users" WHERE id = (SELECT max(id) FROM "Users")"""
MYSQL_SHOP = """
    CREATE TABLE Users (id int AUTO_INCREMENT PRIMARY KEY, email varchar(40) NOT NULL UNIQUE, visits int DEFAULT 0 CHECK (visits >= 0));
    CREATE TABLE Orders (id int AUTO_INCREMENT PRIMARY KEY, user_id int, FOREIGN KEY (user_id) REFERENCES Users (id) ON DELETE CASCADE);
    INSERT INTO Users (email) VALUES ('ann'), ('bob'); INSERT INTO Orders (user_id) VALUES (1), (2);
    CREATE VIEW Buyers AS SELECT user_id FROM Orders; CREATE PROCEDURE Tidy() DO 1; CREATE EVENT Nightly ON SCHEDULE EVERY 1 DAY DO DO 1;
    CREATE TRIGGER Greet BEFORE INSERT ON Users FOR EACH ROW SET NEW.visits = 0"""
MYSQL_ROWS = "SELECT * FROM users u LEFT JOIN orders o ON user_id = u.id ORDER BY u.id"


class MysqlMoveCase(MoveCase):
    flavor, options = "mariadb", ()

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.mysql = MysqlServer.launch(cls.addClassCleanup, cls.flavor, cls.options)

    def setUp(self):
        super().setUp()
        self.env["MYSQL_PWD"] = PASSWORD
        for database in ("shop", "other"):
            self.mysql.sql(f"DROP DATABASE IF EXISTS {database}; CREATE DATABASE {database}")
        self.url = f"mysql://sluice@127.0.0.1:{self.mysql.port}/shop"

    def my(self, script, database="shop"):
        return as_psql_prints(self.mysql.sql(script, database))

    def follow_until_ready(self, *arguments, traffic=lambda: None):
        log = self.root / "follow.log"
        with log.open("w") as file:
            process = self.start(*arguments, "--with-schema", "--follow", stderr=file)

        def is_ready():
            traffic()
            return process.poll() is not None or "ready" in log.read_text().lower()

        wait_for(is_ready, "the copy to become ready", seconds=180)
        self.assertRegex(log.read_text(), "^Ready to finish|\nReady to finish")
        self.assertNotRegex(log.read_text(), "warning|error")
        traffic()
        process.send_signal(signal.SIGINT)
        self.finish(process)

    def finish_move(self, *arguments):
        """Returns the objects that were not carried over."""
        result = json.loads(self.finish(self.start(*arguments, "--with-schema", "--follow", "--finish", "--json"))[0])
        self.assertEqual((result["warnings"], self.work_directories()), ([], []))
        self.assertEqual(self.sql("TABLE pg_replication_slots; TABLE pg_publication"), "")
        return [note["object"] for note in result["not_carried_over"]]


class FromPostgres:
    def test_the_application_moves_from_postgres_under_load(self):
        self.old(POSTGRES_SHOP)
        self.follow_until_ready(OLD, self.url, traffic=lambda: self.old(POSTGRES_TRAFFIC))
        self.old(POSTGRES_TRAFFIC)
        self.assertRegex(" ".join(self.finish_move(OLD, self.url)), r"^\S*large$")
        self.assertEqual(sorted(self.my("SHOW TABLES").lower().split()), ["orders", "unused", "users"])
        self.assertEqual(self.my("SELECT * FROM Users ORDER BY id"), self.old('TABLE "Users" ORDER BY id'))
        self.assertEqual(self.my("SELECT * FROM orders ORDER BY id"), self.old("TABLE orders ORDER BY id"))
        self.assertIn("by_total", self.my("SHOW INDEX FROM orders"))
        self.assertEqual(self.my("INSERT INTO Users (email) VALUES ('new'); SELECT * FROM Users WHERE email = 'new'"),
                         self.old("""INSERT INTO "Users" (email) VALUES ('new') RETURNING *"""))
        self.assertEqual(self.my("INSERT INTO orders (user_id) VALUES (3); SELECT * FROM orders WHERE user_id = 3"),
                         self.old("INSERT INTO orders (user_id) VALUES (3) RETURNING *"))
        for statement, cause in {"INSERT INTO Users (email) VALUES ('ann')": "Duplicate", "UPDATE Users SET visits = -1": "(?i)constraint",
                                 "INSERT INTO orders (user_id) VALUES (0)": "foreign key"}.items():
            with self.assertRaisesRegex(pymysql.Error, cause):
                self.my(statement)
        self.assertEqual(self.my("DELETE FROM Users; SELECT count(*) FROM orders"), "0")


class IntoMariadb(FromPostgres, MysqlMoveCase):
    def test_a_nul_character_names_its_row_and_a_cure(self):
        self.my(r"CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1, 'a'), (4242, 'a\0b')")
        self.assertRegex(self.finish(self.start(self.url, NEW, "--with-schema"), 1)[1], "(?s)row with id = 4242.*--destination-option replace_nul=")
        # The failed move may have written the first row.
        self.copy(self.url, NEW, "--with-schema", "--replace", "--destination-option", "replace_nul=true")
        self.assertEqual(self.new("SELECT v FROM t ORDER BY id"), "a\na\u2400b")

    def test_only_unique_columns_that_ignore_case_are_listed_and_their_option_works(self):
        self.my("CREATE TABLE Users (id int PRIMARY KEY, email varchar(40) UNIQUE, bio text); CREATE TABLE notes (a text, b text, n int, KEY (n));"
                "INSERT INTO Users VALUES (1, 'Ann@x', '')")
        objects = sorted(note["object"] for note in self.copy(self.url, NEW, "--with-schema")["not_carried_over"])
        self.assertEqual(objects, ["3 columns", "email (--type 'Users.email=citext')"])
        self.new("CREATE EXTENSION citext")
        self.copy(self.url, NEW, "--with-schema", "--replace", "--type", re.search("'(.*)'", objects[1])[1])
        self.assertEqual(self.new("SELECT id FROM users WHERE email = 'ann@x'"), "1")

    def test_the_tables_that_are_copied_at_the_end_get_the_edition_that_the_move_began_with(self):
        self.old("""CREATE TABLE p (code char(5) PRIMARY KEY); CREATE UNLOGGED TABLE c (id int PRIMARY KEY, code char(5) REFERENCES p);
            INSERT INTO p VALUES ('ab'); INSERT INTO c VALUES (1, 'ab')""")
        arguments = (OLD, self.url, "--source-option", "full_schema=true")
        self.env["SLUICE_COPY_EDITION"] = "1"  # as in release 0.5
        self.follow_until_ready(*arguments)
        del self.env["SLUICE_COPY_EDITION"]
        self.finish_move(*arguments)
        self.assertEqual(self.my("SELECT id, length(c.code) FROM c JOIN p USING (code)"), "1|5")

    def test_a_table_without_a_key_is_copied_at_the_end(self):
        self.old("""CREATE TABLE rooms (n int NOT NULL UNIQUE); INSERT INTO rooms VALUES (1);
            CREATE TABLE members (id int PRIMARY KEY, room int REFERENCES rooms (n)); INSERT INTO members VALUES (1, 1)""")
        self.follow_until_ready(OLD, self.url)
        self.old("INSERT INTO rooms VALUES (2)")
        self.finish_move(OLD, self.url)
        self.assertEqual(self.my("SELECT * FROM rooms ORDER BY 1"), "1\n2")
        self.assertIn("REFERENCES `rooms`", self.my("SHOW CREATE TABLE members"))

    def test_a_fresh_start_describes_a_table_that_its_publication_lacks(self):
        self.old("CREATE TABLE notes (id int PRIMARY KEY); INSERT INTO notes VALUES (1); CREATE TABLE unselected (id int PRIMARY KEY)")
        command = (OLD, self.url, "--table", "notes")
        self.follow_until_ready(*command)
        self.old("CREATE TABLE heir (PRIMARY KEY (id)) INHERITS (notes); INSERT INTO heir VALUES (2)")
        self.follow_until_ready(*command, "--fresh", "--replace")
        self.finish_move(*command)
        self.assertEqual((self.my("SHOW TABLES"), self.my("SELECT * FROM notes, heir")), ("heir\nnotes", "1|2"))


class LowerCaseNames(FromPostgres, MysqlMoveCase):
    """The default on Azure and Windows."""

    flavor, options = "8.4", ["--lower-case-table-names=1"]

    def test_a_move_from_mysql_names_what_it_leaves_out(self):
        self.my(MYSQL_SHOP)
        notes = str(self.copy(self.url, NEW, "--with-schema")["not_carried_over"])
        for name in ("buyers", "Tidy", "Nightly", "Greet"):
            self.assertIn(name, notes)
        self.assertEqual(self.new(MYSQL_ROWS), self.my(MYSQL_ROWS))
        self.assertEqual(self.new("INSERT INTO users (email) VALUES ('new') RETURNING *"), "3|new|0")

    def test_a_plain_copy_counts_what_it_leaves_out(self):
        self.my(MYSQL_SHOP)
        self.assertIn("4 views, triggers or other objects", self.copy(self.url, NEW)["left_out"])

    def test_a_followed_move_between_mysql_databases(self):
        self.my(MYSQL_SHOP)
        target = self.url.replace("/shop", "/other")
        self.follow_until_ready(self.url, target, traffic=lambda: self.my(
            "INSERT INTO USERS (email) VALUES (uuid()); INSERT INTO ORDERS (user_id) VALUES (last_insert_id()); UPDATE Users SET visits = visits + 1"))
        self.my("DELETE FROM Users WHERE id = 1")
        self.finish_move(self.url, target)
        for query in ("SELECT * FROM users ORDER BY id", "SELECT * FROM orders ORDER BY id", "DELETE FROM users; SELECT count(*) FROM orders"):
            self.assertEqual(self.my(query, "other"), self.my(query))

    def test_each_load_mode_finds_a_table_with_capitals(self):
        self.write("Items.csv", "id,zip\n1,10115\n")
        self.copy("Items.csv", self.url, "--key", "id")
        for row, *options in [("2,5", "--append"), ("2,6", "--upsert"), ("3,7", "--append", "--bad-rows", "bad.jsonl")]:
            self.write("Items.csv", f"id,zip\n{row}\n")
            self.copy("Items.csv", self.url, *options)
        self.assertEqual(self.my("SELECT * FROM items ORDER BY id"), "1|10115\n2|6\n3|7")
        self.write("Items.csv", "id,zip\n1,01067\n")
        self.copy("Items.csv", self.url, "--replace")
        self.assertEqual((self.my("SHOW TABLES"), self.my("SELECT * FROM items")), ("items\nsluice_load_files", "1|01067"))


if __name__ == "__main__":
    main()
