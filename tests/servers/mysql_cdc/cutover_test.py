# SPDX-License-Identifier: Apache-2.0
"""`sluice mirror cutover` between PostgreSQL and MySQL or MariaDB, in all four directions."""
import json
import re
import threading
import unittest
from decimal import Decimal

import psycopg2
import pymysql

from tests.servers.mysql_cdc.job import CaptureJob, MysqlDatabase, shared_mysql
from tests.servers.postgres.mirror_case import shared_server
from tests.servers.postgres.mirror_job import MirrorJob
from tests.support.command_line import BUILD, main

LONG_NAME = "by_" + "x" * 60  # MySQL allows one character more than PostgreSQL
ROWS = """
    INSERT INTO shop (code) VALUES ('north'), ('south'), ('gone');
    DELETE FROM shop WHERE code = 'gone';
    INSERT INTO film (title, shop_id) VALUES ('Alien', 1), ('Brazil', 2);
    INSERT INTO copies (shop_id, film_id) VALUES (1, 1), (2, 2);
    INSERT INTO rental (film_id, shop_id) VALUES (1, 1), (2, 2);"""

MYSQL_SCHEMA = f"""
    SET sql_mode = '';
    CREATE TABLE shop (id INT AUTO_INCREMENT PRIMARY KEY, code VARCHAR(300) NOT NULL, secret VARCHAR(20) DEFAULT 'hunter2',
        token CHAR(32) DEFAULT '0123456789abcdef0123456789abcdef', opened DATETIME(6) DEFAULT '2020-01-02 03:04:05',
        UNIQUE KEY by_name (code), KEY by_secret (secret), CONSTRAINT not_public CHECK (secret <> 'swordfish'));
    CREATE TABLE film (id BIGINT UNSIGNED AUTO_INCREMENT PRIMARY KEY, title VARCHAR(100) NOT NULL, shop_id INT, story TEXT,
        rating ENUM('G', 'it''s R') NOT NULL DEFAULT 'G', extras SET('a', 'b') DEFAULT 'a,b', price DECIMAL(5, 2) NOT NULL DEFAULT 4.99,
        active BOOLEAN NOT NULL DEFAULT TRUE, stars TINYINT(1) DEFAULT 3, motto VARCHAR(40) DEFAULT 'it''s \\\\ é😀?', flags BIT(4) DEFAULT b'101',
        mask BIT(4) DEFAULT b'101', magic VARBINARY(4) DEFAULT 0x00ff, tags JSON DEFAULT (JSON_ARRAY()), lucky DOUBLE DEFAULT (RAND()), twice DECIMAL(6, 2) AS (price * 2) STORED,
        changed TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3) ON UPDATE CURRENT_TIMESTAMP(3),
        KEY by_name (title), KEY {LONG_NAME}1 (story(20)), KEY {LONG_NAME}2 (price DESC), KEY `a"b``c; --` (title, price), FULLTEXT KEY words (story),
        CONSTRAINT fair_price CHECK (price BETWEEN 0 AND 100 AND active IN (0, 1) AND CHAR_LENGTH(title) > 0 AND title <> 'x''y'),
        CONSTRAINT film_shop FOREIGN KEY (shop_id) REFERENCES shop (id) ON DELETE SET NULL ON UPDATE CASCADE);
    CREATE TABLE copies (shop_id INT, film_id BIGINT UNSIGNED, PRIMARY KEY (film_id, shop_id),
        CONSTRAINT copies_film FOREIGN KEY (film_id) REFERENCES film (id) ON DELETE CASCADE);
    CREATE TABLE staff (id INT PRIMARY KEY);
    CREATE TABLE rental (film_id BIGINT UNSIGNED, shop_id INT, staff_id INT, returned DATE NOT NULL DEFAULT '0000-00-00',
        CONSTRAINT rental_staff FOREIGN KEY (staff_id) REFERENCES staff (id),
        CONSTRAINT rental_copy FOREIGN KEY (film_id, shop_id) REFERENCES copies (film_id, shop_id));
    CREATE VIEW cheap AS SELECT id FROM film;
    CREATE TRIGGER stamp BEFORE INSERT ON rental FOR EACH ROW SET NEW.staff_id = NULL;
    CREATE PROCEDURE restock() SELECT 1;
    {ROWS}"""

POSTGRES_SCHEMA = f"""
    CREATE TYPE rating AS ENUM ('G', 'it''s R');
    CREATE FUNCTION restock() RETURNS int LANGUAGE sql AS 'SELECT 1';
    CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
    CREATE SEQUENCE tickets START 100 INCREMENT 10;
    CREATE TABLE shop (id serial PRIMARY KEY, code text NOT NULL UNIQUE, secret text DEFAULT 'hunter2', ticket bigint DEFAULT nextval('tickets'),
        CONSTRAINT not_public CHECK (secret <> 'swordfish'));
    CREATE INDEX by_secret ON shop (secret);
    CREATE TABLE film (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, title varchar(300) NOT NULL, story text,
        shop_id int REFERENCES shop ON DELETE SET NULL ON UPDATE CASCADE, rating rating NOT NULL DEFAULT 'G', price numeric(5, 2) NOT NULL DEFAULT 4.99,
        active boolean NOT NULL DEFAULT true, stars smallint DEFAULT -3, motto text DEFAULT 'it''s \\ é?', magic bytea DEFAULT '\\x00ff',
        tags text[] DEFAULT '{{}}', lucky int DEFAULT restock(), changed timestamptz NOT NULL DEFAULT now(), ticket bigint DEFAULT nextval('tickets'),
        CONSTRAINT fair_price CHECK (price BETWEEN 0 AND 100 AND length(title) > 0 AND title NOT IN ('x''y', 'z') AND stars > -5));
    CREATE INDEX "a""b`c; --" ON film (title, price DESC NULLS LAST) INCLUDE (stars);
    CREATE UNIQUE INDEX one_active ON film (lower(title)) WHERE active;
    CREATE INDEX words ON film USING gin (tags);
    CREATE TABLE copies (shop_id int, film_id bigint REFERENCES film ON DELETE CASCADE, PRIMARY KEY (film_id, shop_id));
    CREATE TABLE staff (id int PRIMARY KEY);
    CREATE TABLE rental (film_id bigint, shop_id int, staff_id int CONSTRAINT rental_staff REFERENCES staff,
        FOREIGN KEY (film_id, shop_id) REFERENCES copies DEFERRABLE INITIALLY DEFERRED);
    ALTER TABLE rental REPLICA IDENTITY FULL;
    CREATE VIEW cheap AS SELECT id FROM film;
    CREATE TRIGGER stamp BEFORE INSERT ON rental FOR EACH ROW EXECUTE FUNCTION keep();
    {ROWS}"""


class PostgresIntoMysql(MirrorJob):
    def __init__(self):
        super().__init__(BUILD, shared_server(), whole_transactions=True)
        self.target = MysqlDatabase(shared_mysql(), self.name)
        self.sink = self.target.server.login(self.name) | {"mode": "cdc", "create_tables": True}

    def files(self):
        return {key: text.replace("postgres_sink", "mysql_sink") for key, text in super().files().items()}


class Cutover(unittest.TestCase):
    def start(self, job, schema):
        self.job = self.enterContext(job)
        job.source(schema)
        job.capture |= {"tables": ["shop", "film", "copies", "rental"], "exclude_columns": ["shop.secret"]}
        job.start().settle()
        return job

    def cutover(self, *arguments, code=0):
        """Returns all that the command printed."""
        found, out, err = self.job.daemon.run("mirror", "cutover", "capture", "mirror", *arguments)
        self.assertEqual(found, code, out + err)
        self.assertNotRegex(out + err, "hunter2|swordfish")
        return out + err

    def report(self, *arguments, code=0):
        report, _ = json.JSONDecoder().raw_decode(self.cutover("--json", *arguments, code=code))  # progress messages follow it
        self.assertNotIn("error", report)
        return report

    def assert_left_out(self, report, *names):
        """Every note names one of these objects, and each object has a note."""
        objects = [note["object"] for note in report["not_carried_over"]]
        pattern = r"(^| )({})\b"
        self.assertEqual([name for name in names if not any(re.search(pattern.format(name), found) for found in objects)], [], objects)
        self.assertEqual([found for found in objects if not re.search(pattern.format("|".join(names)), found)], [])

    def assert_refused(self, *statements):
        for statement in statements:
            with self.subTest(statement), self.assertRaisesRegex((psycopg2.Error, pymysql.Error), "(?i)constraint|duplicate|truncated|null"):
                self.job.target(statement)

    def assert_application_works(self, motto):
        target = self.job.target
        target("INSERT INTO shop (code) VALUES ('east'); INSERT INTO film (title, shop_id) VALUES ('Casablanca', 4); INSERT INTO copies VALUES (4, 3)")
        self.assertEqual(target("SELECT id FROM shop WHERE code = 'east'"), [(4,)], "the id of a deleted row is not used again")
        (film, rating, price, active, found_motto, magic), = target("SELECT id, rating, price, active, motto, magic FROM film WHERE shop_id = 4")
        self.assertEqual((film, rating, str(price), active, found_motto, bytes(magic)), (3, "G", "4.99", True, motto, b"\0\xff"))
        self.assert_refused("INSERT INTO shop (code) VALUES ('east')", "INSERT INTO shop (code) VALUES (NULL)",
                            "UPDATE film SET price = 101", "UPDATE film SET title = 'x''y' WHERE id = 1", "UPDATE film SET rating = 'X'",
                            "UPDATE film SET shop_id = 99", "DELETE FROM film WHERE id = 1")
        target("UPDATE film SET rating = 'it''s R'; UPDATE shop SET id = 40 WHERE id = 4")
        self.assertEqual(target("SELECT shop_id FROM film WHERE id = 3"), [(40,)])
        target("DELETE FROM shop WHERE id = 40")
        self.assertEqual(target("SELECT shop_id FROM film WHERE id = 3"), [(None,)])
        target("DELETE FROM film WHERE id = 3")
        self.assertEqual(target("SELECT count(*) FROM copies"), [(2,)])

    def assert_finished(self, *arguments):
        """A second run has nothing to do, and the sink cannot overwrite the application's writes."""
        job = self.job
        self.assertEqual(self.report("--yes", *arguments)["statements"], [])
        self.assertEqual(job.daemon.status("mirror")["state"], "paused")
        job.target("UPDATE shop SET code = 'application' WHERE id = 1")
        job.source("UPDATE shop SET code = 'late' WHERE id = 1")
        self.assertIn("the source was written after the cut-over", self.cutover(*arguments, code=1))
        job.daemon.command("connector", "resume", "mirror")
        complaint = job.complains("was cut over", "Remove the connector")
        self.assertEqual(job.target("SELECT code FROM shop WHERE id = 1"), [("application",)])
        return complaint

    def test_mysql_into_postgres(self):
        job = self.start(CaptureJob(whole_transactions=True), MYSQL_SCHEMA)
        for rule, error in [("nonsense", "--type takes"), ("film.nothing=text", "matches no mirrored column"),
                            ("film.title=text; DROP TABLE shop", "is not a type"), ("film.title=uuid", "column title cannot become uuid"),
                            ("film.price=integer", "would be rounded")]:
            found, _, err = job.daemon.run("mirror", "cutover", "capture", "mirror", "--yes", "--skip-verify", "--type", rule)
            self.assertTrue(found != 0 and error in err, err)
        options = ("--type", "char(32)=uuid", "--type", "*.open*:datetime*=timestamptz", "--type", "film.mask=integer", "--defer-foreign-keys")
        before = job.target.columns("film")
        printed = self.cutover(*options)
        self.assertRegex(printed, r'(?s)4 equal.*CREATE INDEX "film_by_name".*Not carried over:.*Nothing was changed')
        self.assertEqual((job.target.columns("film"), job.daemon.status("mirror")["state"]), (before, "running"))

        report = self.report("--yes", *options)
        self.assertEqual([row["sql"] for row in report["statements"] if row["result"] != "done"], [])
        self.assertEqual([row["sql"] for row in report["statements"] if row["sql"] not in printed and "VALIDATE" not in row["sql"]], [])
        self.assert_left_out(report, "by_secret", "not_public", "rental_staff", "cheap", "stamp", "restock", "words", "lucky", "twice",
                             "stars", "rating", "code", "3 columns")
        types = job.target.columns("film") | job.target.columns("shop")
        self.assertEqual([types[name] for name in ("active", "stars", "token", "opened")], ["boolean", "smallint", "uuid", "timestamp with time zone"])
        self.assertEqual(job.target.value("SELECT count(*) FROM pg_indexes WHERE tablename = 'film'"), 6)
        self.assertIn("(film_id, shop_id)", job.target.value("SELECT pg_get_indexdef('copies_pkey'::regclass)"))
        job.target("INSERT INTO rental VALUES (1, 7); INSERT INTO copies VALUES (7, 1); DELETE FROM copies WHERE shop_id = 7; DELETE FROM rental WHERE shop_id = 7")
        self.assert_application_works("it's \\ é😀?")
        self.assertEqual(job.target("INSERT INTO film (title) VALUES ('D') RETURNING extras, flags, mask, tags::text"), [("a,b", "0101", 5, "[]")])
        self.assertEqual(job.target.value("INSERT INTO rental VALUES (2, 2) RETURNING returned::text"), "-infinity")
        self.assert_refused("UPDATE film SET extras = 'a,c'")
        self.assert_finished(*options)

    def test_mysql_into_mysql(self):
        job = self.start(CaptureJob(whole_transactions=True, target_server=shared_mysql()), MYSQL_SCHEMA)
        job.target("ALTER TABLE film MODIFY stars INT DEFAULT 7 COMMENT 'ours', ADD INDEX ours (title)")
        sequences = job.daemon.run_json("mirror", "sequences", "capture", "mirror")["sequences"]
        self.assertEqual({row["table"]: row["after"] for row in sequences}, {"film": 2, "shop": 3})
        self.assert_left_out(self.report("--yes"), "by_secret", "not_public", "rental_staff", "cheap", "stamp", "restock", "twice")

        def columns(database):
            return database("SHOW FULL COLUMNS FROM film WHERE Field NOT IN ('stars', 'twice', 'tags', 'magic')")

        self.assertEqual(columns(job.target), columns(job.source))
        stars, = job.target("SHOW FULL COLUMNS FROM film LIKE 'stars'")
        self.assertEqual((stars[1][:3], stars[5], stars[8]), ("int", "7", "ours"))
        self.assertEqual({row[2] for row in job.target("SHOW INDEX FROM film")},
                         {row[2] for row in job.source("SHOW INDEX FROM film")} - {"by_name"} | {"ours"})
        self.assertEqual(job.target("SELECT id FROM shop WHERE code = 'NORTH'"), [(1,)])
        self.assert_application_works("it's \\ é😀?")
        self.assert_finished()

    def test_postgres_into_postgres(self):
        job = self.start(MirrorJob(BUILD, shared_server(), whole_transactions=True), POSTGRES_SCHEMA)
        neighbor = self.enterContext(MirrorJob(BUILD, shared_server(), whole_transactions=True))
        neighbor.source("CREATE TABLE items (id int PRIMARY KEY); INSERT INTO items VALUES (1)")
        neighbor.capture["tables"] = ["items"]
        neighbor.sink |= {"connection": job.target.uri(), "schema": "neighbor"}
        neighbor.start().settle()
        self.assert_waits_for_a_quiet_and_equal_source(job)
        job.target("CREATE VIEW cheap AS SELECT 1; CREATE TABLE shop_code_key ()")
        self.assert_left_out(self.report("--yes"), "by_secret", "not_public", "rental_staff", "stamp", "restock", "keep", "lucky", "rating", "leaves out")
        indexes = "SELECT indexdef FROM pg_indexes WHERE tablename = 'film' ORDER BY 1"
        self.assertEqual(job.target(indexes), job.source(indexes))
        self.assert_application_works("it's \\ é?")
        self.assertEqual(job.target("INSERT INTO shop (code) VALUES ('west') RETURNING ticket"), [(190,)], "the tables share a sequence")
        self.assert_actions_run_no_sql_of_the_caller(job)
        hint = self.assert_finished().hint
        # Another job with the same key and offsets table goes on, and is cut over separately.
        neighbor.source("INSERT INTO items VALUES (2)")
        neighbor.wait(lambda: job.target.value("SELECT count(*) FROM neighbor.items") == 2, "the other job's row")
        self.assertTrue(neighbor.daemon.run_json("mirror", "cutover", "capture", "mirror", "--yes")["verification"]["equal"])
        job.target(re.search("run (UPDATE .*) on the target", hint)[1])
        self.assertTrue(neighbor.daemon.run_json("mirror", "cutover", "capture", "mirror")["sink_retired"])
        job.restart("mirror")
        job.wait(lambda: job.target("SELECT code FROM shop WHERE id = 1") == [("late",)], "the mirror to continue")

    def assert_waits_for_a_quiet_and_equal_source(self, job):
        done = threading.Event()

        def write():
            with job.source.session() as session:
                while not done.wait(0.05):
                    session("UPDATE shop SET code = code")

        writer = threading.Thread(target=write)
        writer.start()
        try:
            self.assertIn("the source is still being written", self.cutover("--yes", "--skip-verify", code=1))
        finally:
            done.set()
            writer.join()
        job.target("UPDATE film SET title = 'damaged' WHERE id = 1")
        self.assertRegex(self.cutover("--yes", code=1), "(?s)not known to equal.*Nothing was changed")
        job.target("UPDATE film SET title = 'Alien' WHERE id = 1")

    def assert_actions_run_no_sql_of_the_caller(self, job):
        expressions = ["pg_sleep(0) IS NULL", "true); DROP TABLE copies; --", "(SELECT true)", "'x'::text; DROP TABLE copies", "(" * 5000]
        table = {"columns": [{"name": "lucky", "default": expressions[0]}],
                 "checks": [{"name": "new", "expression": expression} for expression in expressions]}
        result = job.daemon.post("connectors/mirror/actions/cutover", stage="table", apply=True, schema="public", name="film", table=table)
        refused = [note for note in result["notes"] if "no exact translation" in note["reason"]]
        self.assertEqual((result["statements"], len(refused)), ([], 1 + len(expressions)))
        table = {"dialect": "mysql", "indexes": [{"name": "odd", "parts": [{"expression": "1", "prefix": 5}]}]}
        job.daemon.post("connectors/mirror/actions/cutover", stage="table", schema="public", name="film", table=table)

    def test_an_action_waits_for_the_lock_of_an_ending_session(self):
        job = self.start(PostgresIntoMysql(), POSTGRES_SCHEMA)
        lock = "CONCAT('sluice_cutover_', MD5(CONCAT(DATABASE(), 'mirror')))"
        holder = threading.Thread(target=job.target, args=[f"DO GET_LOCK({lock}, 0), SLEEP(1)"])
        holder.start()
        self.addCleanup(holder.join)
        job.wait(lambda: job.target(f"SELECT IS_USED_LOCK({lock})")[0][0] or not holder.is_alive(), "the lock")
        result = job.daemon.post("connectors/mirror/actions/cutover", stage="retire", apply=True, schema="public", name="film")
        self.assertTrue(result["retired"])

    def cut_over_native_types(self, job, schema, migration):
        self.job = self.enterContext(job)
        job.source(schema + "; INSERT INTO film (id) VALUES (1)")
        job.capture |= {"tables": ["film"], "full_schema": True}
        job.sink["native_types"] = True
        job.start().settle()
        job.source(migration)
        job.source("INSERT INTO film (id, rating) VALUES (2, 'new')")
        job.wait(lambda: job.target("SELECT id FROM film WHERE rating = 'new'"), "the new label")
        job.settle()
        self.assertIn("'old'", job.target("SHOW COLUMNS FROM film LIKE 'rating'")[0][1])
        self.assert_left_out(self.report("--yes"))
        self.assertEqual(self.report("--yes")["statements"], [])
        return job

    def test_native_types_from_mysql(self):
        job = self.cut_over_native_types(CaptureJob(whole_transactions=True, target_server=shared_mysql()),
                                         "CREATE TABLE film (id INT PRIMARY KEY, rating ENUM('old', 'G') DEFAULT 'G', extras SET('old', 'a') DEFAULT 'a')",
                                         "ALTER TABLE film MODIFY rating ENUM('G', 'new') DEFAULT 'G', MODIFY extras SET('a', 'b') DEFAULT 'a'")
        for query in ("SHOW FULL COLUMNS FROM film", "SELECT id, rating + 0, extras + 0 FROM film WHERE rating = 'g'"):
            self.assertEqual(job.target(query), job.source(query))

    def test_native_types_from_postgres(self):
        job = self.cut_over_native_types(PostgresIntoMysql(), """CREATE TYPE rating AS ENUM ('old', 'G', 'why?\\\t\n!');
            CREATE TABLE film (id int PRIMARY KEY, rating rating, loan interval DEFAULT '1 day 0.5 seconds', starts timetz DEFAULT '01:00+02')""",
                                         "ALTER TYPE rating RENAME VALUE 'old' TO 'new'")
        job.target("INSERT INTO film (id) VALUES (3)")
        self.assertEqual(job.target("SELECT DISTINCT loan, starts FROM film"), [(86400.5, -3600)])
        self.assert_refused("UPDATE film SET rating = 'old'")

    def test_a_type_in_mysql_must_keep_every_value(self):
        cases = [  # the column's type, the wanted type, a value that it changes, and one that it keeps
            ("bigint", "double", "9007199254740993", "9007199254740992"),
            ("numeric(30,2)", "double", "12345678901234567.89", "-4.99"),
            ("numeric(60,0)", "double", str(10**50 + 1), "1e50"),
            ("text", "double", "0.12345678901234567891", "1.50"),
            ("text", "double", str(10**50 + 1), "1e50"),
            ("text", "double", "1.2345678901234567891e-40", "1e-40"),
            ("float8", "double(10,2)", "1.234", "1.23"),
            ("bigint", "float", "9007199254740993", "1024"),
            ("numeric(30,20)", "float", "0.50000000000000000001", "0.5"),
            ("float8", "float(10,0)", "1.5", "2"),
            ("text", "decimal(30,18)", "0.50000000000000000001", "0.123456789012345678"),
            ("text", "bigint", "9007199254740992.5", "9007199254740993"),
            ("float8", "decimal(6, 2)", "1.555", "1.55"),
            ("text", "year", "0", "2024"),
            ("int", "year", "24", "2024"),
            ("numeric(5,1)", "year", "2024.5", "2024"),
            ("numeric(5,1)", "bit(8)", "1.5", "2"),
            ("text", "datetime(6)", "2024-01-01 00:00:00.123456189", "2024-01-01 00:00:00.123456"),
            ("text", "char(5)", "a ", " a"),
            ("text", "tinytext", "1" * 255 + " ", "1"),
            ("bytea", "binary(3)", "12", "123"),
            ("text", "binary(3)", "12", "123")]
        if not shared_mysql().is_mariadb:
            cases += [("text", "json", '{"a": [0.12345678901234567891]}', "0.5"), ("text", "json", str(2**64 + 1), str(2**64 - 1))]
        self.job = job = self.enterContext(PostgresIntoMysql())
        columns = ", ".join(f"bad{n} {case[0]}, good{n} {case[0]}" for n, case in enumerate(cases))
        values = ", ".join(f"'{bad}', '{good}'" for _, _, bad, good in cases)
        job.source(f"CREATE TABLE t (id int PRIMARY KEY, padded char(3), {columns}); INSERT INTO t VALUES (1, 'a', {values}); INSERT INTO t VALUES (2)")
        job.capture["tables"] = ["t"]
        job.start().settle()
        for n, (old, new, bad, _) in enumerate(cases):
            with self.subTest(old=old, new=new, value=bad):
                before = job.target(f"SELECT CONCAT(bad{n}) FROM t ORDER BY id")
                code, _, err = job.daemon.run("mirror", "cutover", "capture", "mirror", "--yes", "--skip-verify", "--type", f"t.bad{n}={new}")
                self.assertEqual(job.target(f"SELECT CONCAT(bad{n}) FROM t ORDER BY id"), before)
                self.assertTrue(code != 0 and re.search("would be (rounded|padded)", err), err)
        self.cutover("--yes", "--skip-verify", "--type=t.padded=char(5)", *(f"--type=t.good{n}={case[1]}" for n, case in enumerate(cases)))
        types = job.target.columns("t")
        for n, (_, new, _, good) in enumerate(cases):
            name = new.replace(" ", "")
            read, suffix = (str, "") if new.startswith(("datetime", "char", "json")) else (Decimal, "+ 0")
            (value,), = job.target(f"SELECT CONCAT(good{n} {suffix}) FROM t WHERE id = 1")
            self.assertEqual((types[f"good{n}"][:len(name)], read(value)), (name, read(good)))

    def test_postgres_into_mysql(self):
        job = self.start(PostgresIntoMysql(), POSTGRES_SCHEMA)
        options = ("--yes", "--skip-verify", "--type", "film.story=text")
        job.target("UPDATE film SET shop_id = 99 WHERE id = 1")
        report = self.report(*options, code=1)
        failed, = (row["problem"] for row in report["statements"] if row["result"] == "failed")
        self.assertIn("shop_id=99", failed)
        self.assert_left_out(report, "by_secret", "not_public", "rental_staff", "cheap", "stamp", "restock", "keep", "lucky", "ticket", "code",
                             "one_active", "words", "rental_film_id_shop_id_fkey")
        job.target("UPDATE film SET shop_id = 1 WHERE id = 1")
        self.assertEqual(self.report(*options)["statements"], [])
        self.assertEqual(job.target.columns("film")["story"], "text")
        self.assert_application_works("it's \\ é?")
        self.assert_refused("UPDATE film SET title = REPEAT('x', 301)")
        self.assert_finished()


if __name__ == "__main__":
    main()
