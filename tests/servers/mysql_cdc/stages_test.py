# SPDX-License-Identifier: Apache-2.0
"""The stages of the action `cutover` in batches: before the load, beside a running sink, and in the downtime."""
import re

import psycopg2
import pymysql

from tests.servers.mysql_cdc.job import CaptureCase, shared_mysql
from tests.support.command_line import main

BIG = 2**63
UUID = "0123456789abcdef0123456789abcdef"
SHOP = f"""
    CREATE TABLE Customer (Id BIGINT UNSIGNED AUTO_INCREMENT PRIMARY KEY, eMail VARCHAR(40) NOT NULL UNIQUE COMMENT 'it''s a login',
        active TINYINT(1) NOT NULL DEFAULT 1, stars TINYINT(1), flag BIT(1) DEFAULT b'1', opens TIME(3) DEFAULT '09:00:00', spent TIME,
        tags JSON, notes LONGTEXT, token CHAR(32), born DATE, seen DATETIME(6), mask BIT(4), kind ENUM('a', 'b'),
        changed TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP, CONSTRAINT few CHECK (stars < 9)) COMMENT 'people';
    CREATE TABLE OrderLine (Code BINARY(16) PRIMARY KEY, CustomerId BIGINT UNSIGNED, CONSTRAINT buyer FOREIGN KEY (CustomerId) REFERENCES Customer (Id));
    CREATE TABLE Part (line BINARY(16), serial CHAR(32) PRIMARY KEY, CONSTRAINT whole FOREIGN KEY (line) REFERENCES OrderLine (Code) ON DELETE CASCADE);
    INSERT INTO Customer (eMail, stars, spent, tags, notes, token, seen, mask, kind, changed) VALUES
        ('a', 5, '-01:00:00', '{{"b": 1.0, "a": []}}', '{{ "x" : 1 }}', '{UUID.upper()}', '2024-02-03 01:02:03.5', b'101', 'a', '2020-01-01');
    INSERT INTO Customer (eMail, active, flag) VALUES ('b', 0, 0);
    INSERT INTO OrderLine VALUES (X'{UUID}', 1), (X'{UUID[::-1]}', 2); INSERT INTO Part VALUES (X'{UUID}', '{UUID}'), (X'{UUID[::-1]}', '{UUID[::-1]}');"""
SHOP_TYPES = {"notes": "jsonb", "token": "uuid", "seen": "timestamptz", "mask": "integer", "Code": "uuid", "line": "uuid", "serial": "uuid"}
EVERY_TYPE = ["TINYINT", "TINYINT UNSIGNED", "SMALLINT", "SMALLINT UNSIGNED", "MEDIUMINT UNSIGNED", "INT", "INT UNSIGNED ZEROFILL", "BIGINT",
              "DECIMAL(30, 5)", "DECIMAL UNSIGNED", "FLOAT", "DOUBLE UNSIGNED", "BIT(9)", "YEAR", "DATE", "DATETIME", "DATETIME(6)", "TIMESTAMP(2) NULL",
              "CHAR(0)", "CHAR(3)", "VARCHAR(300)", "TINYTEXT", "LONGTEXT", "BINARY(3)", "VARBINARY(9)", "BLOB", "ENUM('a')", "SET('a')", "POINT"]


class StagesCase(CaptureCase):
    def idle_job(self, script, *tables, **capture):
        """A job whose sink has received nothing yet."""
        self.tables, self.types = tables, {}
        self.current = job = self.job(script, mirror_protocol=3, full_schema=True, **capture)
        job.sink_topics = 'topic = "nothing"'
        job.start().wait(lambda: all(job.daemon.status(key)["state"] == "running" for key in ("capture", "mirror")), "both connectors")
        return job

    def load(self):
        self.current.sink_topics = None
        self.current.reload()
        self.current.settle()

    def run_stage(self, stage, decided=False, **options):
        """Returns the response for each table."""
        daemon = self.current.daemon
        names = [{"schema": "", "name": name} for name in self.tables]
        described = daemon.post("connectors/capture/actions/schema", tables=names, survey=stage == "create")["tables"]
        for column in (column for table in described for column in table["columns"]):
            column["wanted_type"] = self.types.get(column["name"], "")
        tables = [name | {"table": table, "decided": decided} for name, table in zip(names, described, strict=True)]
        return dict(zip(self.tables, daemon.post("connectors/mirror/actions/cutover", stage=stage, tables=tables, **options)["tables"], strict=True))

    def apply(self, stage, **options):
        """Returns the SQL that has run. The stage then has nothing left to do, except ANALYZE."""
        statements = [row for table in self.run_stage(stage, apply=True, **options).values() for row in table["statements"]]
        self.assertEqual([row for row in statements if row["result"] != "done"], [])
        left = [row["sql"] for table in self.run_stage(stage, **options).values() for row in table["statements"]]
        self.assertEqual([sql for sql in left if not re.match("ANALYZE", sql)], [])
        return "\n".join(row["sql"] for row in statements)

    def violations(self):
        return {found["object"]: found["values"] for table in self.run_stage("check", apply=True).values() for found in table["violations"]}

    def retire(self):
        self.current.settle()
        self.current.daemon.post("connectors/mirror/actions/cutover", stage="retire", apply=True, schema="", name=self.tables[0])

    def assert_equal(self):
        self.current.settle()
        self.assertRegex(self.current.verify(*self.tables), f"{len(self.tables)} equal")
        self.assertEqual(self.current.complaints(), [])


class IntoPostgres(StagesCase):
    whole_transactions = True

    def test_the_downtime_of_a_move_reads_no_rows(self):
        job = self.idle_job(SHOP, "Customer", "OrderLine", "Part")
        self.types = dict(SHOP_TYPES)
        self.apply("create")
        self.load()
        types = {"id": "bigint", "email": "character varying(40)", "active": "boolean", "stars": "smallint", "flag": "boolean",
                 "opens": "time without time zone", "spent": "interval", "tags": "jsonb", "notes": "jsonb", "token": "uuid", "born": "date",
                 "seen": "timestamp with time zone", "mask": "bit(4)", "kind": "character varying(255)", "changed": "timestamp(0) with time zone"}
        self.assertEqual(job.target.columns("customer"), types)
        self.assertEqual(job.target.columns("orderline"), {"code": "uuid", "customerid": "bigint"})
        self.assertEqual(job.target("SELECT obj_description('customer'::regclass), col_description('customer'::regclass, 2)"), [("people", "it's a login")])
        self.assert_equal()

        self.assertEqual(self.violations(), {})
        self.assertIn("CREATE UNIQUE INDEX CONCURRENTLY", self.apply("table", live=True))
        self.apply("analyze", live=True)
        job.source(f"""INSERT INTO Customer (eMail, token, mask, notes) VALUES ('c', '{UUID}', b'11', '[1e2]'); UPDATE Customer SET active = 0, flag = 0;
            DELETE FROM OrderLine WHERE CustomerId = 2; UPDATE Part SET serial = REPEAT('f', 32); ALTER TABLE Customer MODIFY kind ENUM('a', 'b', 'c')""")
        self.assert_equal()
        self.assertEqual(job.target.columns("customer"), types)
        self.assertIn("'c'", self.apply("table", live=True))
        job.target(f"UPDATE orderline SET customerid = 2; UPDATE customer SET token = '{UUID[::-1]}', notes = '2' WHERE id = 1")
        self.assertRegex(job.daemon.run("mirror", "verify", "capture", "mirror", "--repair")[1], "(?s)Customer.*OrderLine")
        self.assert_equal()

        self.retire()
        self.assertRegex(self.apply("table", decided=True), '"mask" TYPE integer')
        self.assertEqual(self.apply("foreign_keys", defer_validation=True).count("NOT VALID"), 2)
        self.assertEqual(self.apply("validate").count("VALIDATE"), 2)
        self.assertEqual(job.target("SELECT conname FROM pg_constraint WHERE NOT convalidated"), [])
        self.assertNotIn("The target keeps", str(self.run_stage("table")))
        self.assertEqual(job.target("INSERT INTO Customer (eMail, kind) VALUES ('d', 'c') RETURNING Id, active, flag, opens::text"), [(4, True, True, "09:00:00")])
        for change, is_old in (("changed = '2020-01-01'", True), ("stars = stars", True), ("stars = 1", False)):
            self.assertEqual(job.target(f"UPDATE Customer SET {change} WHERE id = 4 RETURNING changed < '2021-01-01'"), [(is_old,)], change)
        with self.assertRaisesRegex(psycopg2.Error, "unique constraint"):
            job.target("INSERT INTO Customer (eMail) VALUES ('d')")

    def test_several_connections_build_tables_that_share_names_and_a_function(self):
        names = [f"t{n}" for n in range(8)]
        job = self.idle_job("".join(f"CREATE TABLE {name} (id INT, at DATETIME ON UPDATE NOW(), KEY by_id (id));" for name in names), *names)
        self.apply("create")
        self.apply("table", jobs=4)
        self.assertEqual(job.target("SELECT (SELECT count(*) FROM pg_indexes WHERE indexname LIKE '%by_id'), count(*) FROM pg_trigger"), [(8, 8)])

    def test_other_types_and_names_are_those_of_the_sink(self):
        columns = ", ".join(f"c{number} {kind}" for number, kind in enumerate(EVERY_TYPE))
        job = self.idle_job(f"""CREATE TABLE made ({columns}); CREATE TABLE plain LIKE made; CREATE TABLE Twin (XMin INT); CREATE TABLE twin (a INT);
            CREATE TABLE Pair (a INT); CREATE TABLE pair (a INT); CREATE TABLE Own (a INT);
            CREATE TABLE hashes (id BIGINT UNSIGNED PRIMARY KEY, digit TINYINT(1) UNIQUE, unset BIGINT UNSIGNED DEFAULT {BIG});
            CREATE TABLE uses (hash BIGINT UNSIGNED, FOREIGN KEY (hash) REFERENCES hashes (id));
            INSERT INTO hashes VALUES (1, 0, 0), ({BIG}, 1, 0); INSERT INTO uses VALUES (1);"""
                            + "".join(f"INSERT INTO {name} VALUES ({value});" for value, name in enumerate(("Twin", "twin", "Pair", "pair", "Own"))),
                            "made", "Twin", "twin", "uses", "hashes")
        job.target('CREATE TABLE "Own" (a int); CREATE TABLE own (a int); INSERT INTO own VALUES (9)')
        self.apply("create")
        self.load()
        self.assertEqual(job.target.columns("made"), job.target.columns("plain"))
        self.assertEqual(job.target.columns("hashes") | job.target.columns("uses"),
                         {"id": "numeric(20,0)", "digit": "smallint", "unset": "numeric(20,0)", "hash": "numeric(20,0)"})
        self.assertEqual([job.target(f'TABLE "{name}"') for name in ("Twin", "twin", "Pair", "pair", "Own", "own")], [[(n,)] for n in (0, 1, 2, 3, 4, 9)])
        self.tables += ("Pair", "pair", "Own")
        self.assert_equal()

    def test_check_finds_the_rows_that_a_statement_would_fail_on(self):
        job = self.idle_job("""SET sql_mode = '', foreign_key_checks = 0; CREATE TABLE land (code CHAR(2) PRIMARY KEY);
            CREATE TABLE city (id INT PRIMARY KEY, land CHAR(2), size ENUM('s'), name VARCHAR(700), token CHAR(32) COLLATE utf8mb4_bin, people INT NOT NULL,
                price DECIMAL(4, 2), KEY named (name), UNIQUE KEY once (token), CONSTRAINT lies FOREIGN KEY (land) REFERENCES land (code),
                CONSTRAINT lived CHECK (people > 0));
            INSERT INTO land VALUES ('DE'); INSERT INTO city VALUES (1, 'DE', 's', '', REPEAT('a', 32), 1, 1.5), (2, 'de', 'xl', '', REPEAT('A', 32), 1, 1),
                (3, 'FR', NULL, '', NULL, 1, 1), (4, NULL, NULL, '', NULL, 1, 1);
            UPDATE city SET name = '""" + "".join(chr(0x20000 + n * 7919 % 40000) for n in range(700)) + "' WHERE id = 4", "land", "city")
        self.load()
        job.target("UPDATE city SET people = nullif(id - 4, -1) WHERE id > 2")
        self.types = {"token": "uuid", "price": "integer"}
        before = job.target.columns("city")
        self.assertEqual(self.violations(), {
            "type integer of column price": ["a value would be rounded or cut"], "NOT NULL of column people": ["id=3"],
            "unique index once (token)": ["token='aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa'"], "index named (name)": ["id=4"],
            "check lived": ["id=4, people=0"], "check size_labels": ["id=2, size=''"], "foreign key lies to land": ["land='FR'", "land='de'"]})
        self.assertEqual(job.target.columns("city"), before)
        # A statement that fails beside the sink leaves nothing that could reject its rows.
        self.types = {}
        failed = [row for row in self.run_stage("table", apply=True, live=True)["city"]["statements"] if row["result"] == "failed"]
        self.assertEqual(len(failed), 4, failed)
        self.assertEqual(job.target("SELECT conname FROM pg_constraint WHERE NOT convalidated UNION SELECT 'index' FROM pg_index WHERE NOT indisvalid"), [])

    def test_an_interrupted_live_stage_is_completed(self):
        job = self.idle_job("""CREATE TABLE t (id INT PRIMARY KEY, a INT DEFAULT 1, b INT, UNIQUE KEY one (a), UNIQUE KEY two (b), CONSTRAINT low CHECK (a < 9));
            INSERT INTO t VALUES (1, 1, 1), (2, 2, 2)""", "t")
        self.load()
        job.target("CREATE UNIQUE INDEX one ON t (a); CREATE INDEX two ON t (b); UPDATE pg_index SET indisvalid = false WHERE indexrelid = 'two'::regclass;"
                   "ALTER TABLE t ADD CONSTRAINT low CHECK (a < 9) NOT VALID, ALTER a SET DEFAULT 2, ALTER b SET NOT NULL")
        self.apply("table", live=True)
        self.assertEqual(job.target("SELECT conname FROM pg_constraint WHERE conrelid = 't'::regclass AND convalidated ORDER BY 1"),
                         [("low",), ("one",), ("t_pkey",), ("two",)])
        self.assertEqual([note["object"] for note in self.run_stage("table")["t"]["notes"]], ["a DEFAULT 2", "b"])
        # What the source changes afterwards is named too.
        job.source("ALTER TABLE t DROP KEY two, DROP CONSTRAINT low; ALTER TABLE t ADD CONSTRAINT low CHECK (a < 8)")
        self.assertRegex(" | ".join(note["object"] for note in self.run_stage("table")["t"]["notes"]), r"\| unique index two \(b\) \| low CHECK .*8\)*$")
        job.source("ALTER TABLE t DROP CONSTRAINT low")
        self.assertEqual(self.run_stage("table")["t"]["notes"][-1]["object"], "check low")


class LaterValues(StagesCase):
    def test_a_value_that_does_not_fit_holds_the_table_until_the_advice_is_followed(self):
        job = self.idle_job("""CREATE TABLE t (id INT PRIMARY KEY, flag BOOL DEFAULT 1, big BIGINT UNSIGNED, at TIME DEFAULT '01:00', born DATE, token CHAR(32));
            INSERT INTO t (id) VALUES (7)""", "t")
        self.types = {"token": "uuid"}
        self.apply("create")
        self.load()
        self.apply("table", live=True)
        for column, value in (("flag", "2"), ("big", str(BIG)), ("at", "-00:00:01"), ("born", "1980-00-00"), ("token", "none")):
            job.source(f"SET sql_mode = ''; UPDATE t SET {column} = '{value}'")
            hint = job.complains(f'"t" with id = 7 has the value "{value}" in column "{column}"').hint
            job.target(re.search("run (ALTER .*?) on the target", hint)[1])
            job.wait(lambda: job.target.value(f"SELECT {column}::text FROM t") == value, "the held row")  # noqa: B023

    def test_a_migration_widens_the_usual_types(self):
        job = self.idle_job("""CREATE TABLE T (id INT PRIMARY KEY, flag BOOL DEFAULT 1, word BOOL, big BIGINT UNSIGNED, at TIME, bits BIT(1), n INT);
            INSERT INTO T VALUES (1, 1, 1, 5, '01:00', 1, 1)""", "T")
        self.apply("create")
        self.load()
        self.apply("table", live=True)
        job.source("ALTER TABLE T MODIFY flag BIGINT DEFAULT 1, MODIFY n BIGINT UNSIGNED; UPDATE T SET flag = 7")
        self.assert_equal()
        job.source("ALTER TABLE T MODIFY word VARCHAR(5), MODIFY big DECIMAL(9, 2), MODIFY at VARCHAR(20), MODIFY bits BIT(3);"
                   "INSERT INTO T VALUES (2, 0, 'yes', 0.5, 'noon', 5, 1)")
        job.wait(lambda: job.settle() or not job.complaints(), "a healthy status")
        self.assert_equal()

    def test_migrations_that_change_values_without_row_events(self):
        kinds = [("DECIMAL(5, 2)", "1.25", "MODIFY v DECIMAL(5, 1)"), ("DOUBLE", "1.55", "MODIFY v INT"), ("DOUBLE", "0.123456789", "MODIFY v FLOAT"),
                 ("DATETIME(3)", "'2024-01-01 00:00:00.6'", "MODIFY v DATETIME"), ("TIME(3)", "'01:00:00.6'", "MODIFY v TIME"),
                 ("DATETIME", "'2024-01-01'", "MODIFY v TIMESTAMP NULL"), ("VARCHAR(5)", "'a  '", "MODIFY v CHAR(5)"),
                 ("VARCHAR(5)", "'abcde'", "MODIFY v VARCHAR(2)"), ("VARCHAR(5)", "'é😀'", "CONVERT TO CHARACTER SET latin1"),
                 ("ENUM('a', 'b')", "'b'", "MODIFY v ENUM('a', 'c')"), ("ENUM('a', 'b')", "'b'", "MODIFY v ENUM('A', 'B')"),
                 ("SET('a', 'b')", "'a,b'", "MODIFY v SET('b', 'a')"), ("BOOL", "NULL", "MODIFY v BOOL NOT NULL"),
                 ("BIGINT UNSIGNED", "300", "MODIFY v TINYINT")]
        job = self.idle_job("".join(f"CREATE TABLE t{n} (id INT PRIMARY KEY, v {kind}); INSERT INTO t{n} VALUES (1, {value});"
                                    for n, (kind, value, _) in enumerate(kinds)), *(f"t{n}" for n in range(len(kinds))))
        self.apply("create")
        self.load()
        job.source("SET sql_mode = '';" + "".join(f"ALTER TABLE t{n} {change};" for n, (_, _, change) in enumerate(kinds)))
        job.wait(lambda: job.settle() or not job.complaints(), "a healthy status")
        self.assert_equal()


class IntoMysql(StagesCase):
    into_mysql = whole_transactions = True
    mysql_target = staticmethod(shared_mysql)

    def test_the_downtime_of_a_move_reads_no_rows(self):
        job = self.idle_job(SHOP + """CREATE TABLE land (code CHAR(2) PRIMARY KEY); INSERT INTO land VALUES ('DE'); SET foreign_key_checks = 0;
            CREATE TABLE city (id INT PRIMARY KEY, land CHAR(2), CONSTRAINT lies FOREIGN KEY (land) REFERENCES land (code));
            INSERT INTO city VALUES (1, 'de'), (2, 'FR')""", "Customer", "OrderLine", "Part", "land", "city")
        self.assertEqual(self.apply("create"), "")
        self.load()
        self.assertEqual(self.violations(), {"foreign key lies to land": ["land='FR'"]})
        self.assertIn("AUTO_INCREMENT", self.apply("table", live=True))
        self.apply("analyze", live=True)
        job.source("INSERT INTO Customer (eMail) VALUES ('c'); UPDATE Customer SET active = 0; DELETE FROM OrderLine WHERE CustomerId = 2")
        self.assert_equal()
        self.retire()
        self.assertNotRegex(self.apply("table", decided=True), "CREATE|ADD")
        self.apply("foreign_keys", defer_validation=True)
        problems = [row["problem"] for table in self.run_stage("validate", apply=True).values() for row in table["statements"]]
        self.assertEqual(problems, ["table land lacks rows for foreign key lies: land='FR'"])
        with self.assertRaisesRegex(pymysql.Error, "foreign key"):
            job.target("INSERT INTO city VALUES (3, 'IT')")


class OneTimeSource(StagesCase):
    def test_a_source_with_snapshot_only_describes_its_tables(self):
        job = self.job(SHOP, snapshot_only=True, exclude_columns=["Customer.notes"]).start()
        job.wait(lambda: job.target.value('SELECT to_regclass(\'"Part"\')'), "the copy")
        table, = job.wait(lambda: job.act("schema", tables=[{"schema": "", "name": "Customer"}], survey=True), "the description")["tables"]
        self.assertEqual([column["name"] for column in table["columns"] if column["fits_usual_type"] or column["name"] == "notes"], ["Id", "active", "opens"])
        self.assertEqual([row["last_value"] for row in job.act("sequences", schema="", name="Customer")["sequences"]], [2])


if __name__ == "__main__":
    main()
