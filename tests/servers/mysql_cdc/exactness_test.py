# SPDX-License-Identifier: Apache-2.0
"""Values and names that a target could change or refuse: long numbers in JSON, bytes for a text column, and reserved column names."""
import json
from decimal import Decimal

from tests.servers.mysql_cdc.cutover_test import PostgresIntoMysql
from tests.servers.mysql_cdc.job import CaptureCase, into_mysql_too, shared_mysql
from tests.support.command_line import main

LONG = "12345678901234567890.123456789012345678901234567890"
NUMBERS = [LONG, "-" + "9" * 65, "18446744073709551616", "0.10000000000000001", "0.9259338926496359", "1.2345678901234567891e-20", "1e300"]
DOCUMENT = '{"a": [' + ", ".join(NUMBERS) + '], "b\\"": {"c": "' + "1" * 70 + '"}}'
TOO_LONG = "0." + "3" * 70


def exact(text):
    return json.loads(text, parse_float=Decimal, parse_int=Decimal)


class FromPostgres(CaptureCase):
    def from_postgres(self, script, target="DO 0", **sink):
        job = self.enterContext(PostgresIntoMysql())
        job.source(script)
        job.target(target)
        job.sink |= sink
        job.capture |= {"tables": ["public.*"], "mirror_protocol": 3, "full_schema": True}
        job.start().settle()
        return job

    def assert_verified(self, job):
        job.settle()
        self.assertNotIn("cannot be compared", job.daemon.command("mirror", "verify", "capture", "mirror"))

    def test_long_numbers_in_json_keep_their_digits(self):
        job = self.from_postgres(f"""CREATE TABLE t (id int PRIMARY KEY, doc jsonb, list numeric[]); CREATE TABLE heap (doc json);
            ALTER TABLE heap REPLICA IDENTITY FULL; INSERT INTO t VALUES (1, '{DOCUMENT}', '{{{LONG}}}'); INSERT INTO heap VALUES ('{LONG}'), ('{LONG}1')""",
                                 native_types=True)
        job.source(f"""INSERT INTO t SELECT 2, doc, list FROM t; ALTER TABLE t ADD late jsonb DEFAULT '[{LONG}]'; INSERT INTO t SELECT 3, doc, list FROM t LIMIT 1;
            DELETE FROM heap WHERE doc::text = '{LONG}1'""")
        self.assert_verified(job)
        self.assertEqual([tuple(map(exact, row)) for row in job.target("SELECT doc, list, late FROM t")], [(exact(DOCUMENT), [Decimal(LONG)], [Decimal(LONG)])] * 3)
        self.assertEqual(job.target("SELECT doc FROM heap"), [(LONG,)])
        job.source(f"INSERT INTO t (id, doc) VALUES (4, '[{TOO_LONG}, {LONG}]')")
        self.assert_verified(job)
        kept = "doc" if shared_mysql().is_mariadb else "_sluice_original_doc"
        self.assertEqual(job.target(f"SELECT {kept} FROM t WHERE id = 4"), [(f"[{TOO_LONG}, {LONG}]",)])

    def test_a_json_column_of_the_user_rejects_a_number_that_it_would_round(self):
        job = self.from_postgres(f"CREATE TABLE t (id int PRIMARY KEY, doc jsonb); INSERT INTO t VALUES (1, '[{TOO_LONG}]')",
                                 "CREATE TABLE t (id INT PRIMARY KEY, doc JSON)", create_tables=False)
        if not shared_mysql().is_mariadb:
            job.complains("column `doc` has a number", "LONGTEXT")
            job.target("ALTER TABLE t MODIFY doc LONGTEXT")
        job.wait(lambda: job.target("SELECT doc FROM t") == [(f"[{TOO_LONG}]",)], "the document")

    def test_bytea_is_text_in_a_text_column(self):
        job = self.from_postgres(r"CREATE TABLE t (id bytea PRIMARY KEY, v bytea); INSERT INTO t VALUES ('é', '\\x41'), ('b', repeat('ü', 40)::bytea)",
                                 "CREATE TABLE t (id VARCHAR(9) COLLATE utf8mb4_bin PRIMARY KEY, v TEXT)")
        self.assert_verified(job)
        self.assertEqual(job.target("SELECT * FROM t ORDER BY id"), [("b", "ü" * 40), ("é", r"\x41")])
        job.source(r"UPDATE t SET v = '\xff'")
        job.complains('text column "v" are not UTF-8')

    def test_names_that_innodb_reserves(self):
        job = self.from_postgres("""CREATE TABLE t (db_row_id int PRIMARY KEY, "DB_TRX_ID" numeric, fts_doc_id text, v text);
            CREATE INDEX ON t ("DB_TRX_ID"); INSERT INTO t VALUES (1, 1, 'a', 'x'), (2, 2, 'b', 'y')""", native_types=True)
        for statement in ("UPDATE t SET db_row_id = 3, \"DB_TRX_ID\" = 'NaN' WHERE db_row_id = 1", "DELETE FROM t WHERE db_row_id = 2",
                          "ALTER TABLE t ADD db_roll_ptr int DEFAULT 7", "ALTER TABLE t RENAME fts_doc_id TO w", "ALTER TABLE t RENAME v TO fts_doc_id",
                          "ALTER TABLE t ALTER db_row_id TYPE bigint"):
            job.source(statement)
            job.settle()
        self.assert_verified(job)
        self.assertEqual(job.target("SELECT db_row_id_, _sluice_original_DB_TRX_ID_, w, fts_doc_id_, db_roll_ptr_ FROM t"), [(3, "NaN", "a", "x", 7)])
        job.daemon.command("mirror", "cutover", "capture", "mirror", "--yes")
        self.assertEqual([row[4] for row in job.target("SHOW INDEX FROM t")], ["db_row_id_", "DB_TRX_ID_"])


@into_mysql_too
class FromMysql(CaptureCase):
    def assert_verified(self, job):
        job.settle()
        self.assertNotIn("cannot be compared", job.verify())
        job.no_complaints()

    def test_a_decimal_inside_json_keeps_its_digits(self):
        insert = f"INSERT INTO t VALUES (%d, JSON_OBJECT('a', {LONG}, 'b', JSON_ARRAY(-{'9' * 65}, CAST(0.5 AS DECIMAL(65, 30)))))"
        job = self.mirror("CREATE TABLE t (id INT PRIMARY KEY, doc JSON);" + insert % 1)
        job.source(insert % 2)
        self.assert_verified(job)
        self.assertEqual([exact(doc) for doc, in job.target("SELECT CONCAT(doc) FROM t")], [exact(f'{{"a": {LONG}, "b": [-{"9" * 65}, 0.5]}}')] * 2)

    def test_bytes_are_text_in_a_text_column(self):
        rows = ", ".join(f"('k{n}', 'v{n}', 'p')" for n in range(200))  # enough for a row block
        job = self.job(rf"""CREATE TABLE p (id VARBINARY(9) PRIMARY KEY); INSERT INTO p VALUES ('p'), ('q');
            CREATE TABLE t (id VARBINARY(9) PRIMARY KEY, V BLOB, p VARBINARY(9), FOREIGN KEY (p) REFERENCES p (id) ON DELETE CASCADE ON UPDATE CASCADE);
            INSERT INTO t VALUES {rows}, ('é', '\\x41', 'q'), ('long', REPEAT('ü', 40), 'q')""", mirror_protocol=3, full_schema=True, whole_transactions=True)
        job.whole_transactions = True
        job.target("CREATE TABLE t (id varchar(9) PRIMARY KEY, v text, p varchar(9))")
        job.start()
        self.assert_verified(job)
        self.assertEqual(job.target("SELECT count(*) FROM t WHERE v = CONCAT('v', substr(id, 2))"), [(200,)])
        job.source("DELETE FROM p WHERE id = 'p'; UPDATE p SET id = 'r'; UPDATE t SET id = 'l' WHERE id = 'long'")
        self.assert_verified(job)
        self.assertEqual((sorted(job.target("SELECT * FROM t")), job.snapshots("t")), ([("l", "ü" * 40, "r"), ("é", r"\x41", "r")], 1))
        job.target("UPDATE t SET v = 'wrong' WHERE id = 'é'; INSERT INTO t VALUES ('extra', '', NULL)")
        job.daemon.run("mirror", "verify", "capture", "mirror", "--repair")
        self.assert_verified(job)
        job.source("UPDATE t SET v = X'ff'")
        job.holds("t", 'text column "v" are not UTF-8', "binary type")


class ReservedNames(CaptureCase):
    def test_the_names_of_system_columns_gain_an_underscore(self):
        job = self.job("""CREATE TABLE t (xmin INT PRIMARY KEY, xmax DOUBLE, ctid TEXT, v INT); INSERT INTO t VALUES (1, 1.5, 'a', 1), (2, 2.5, 'b', 2);
            CREATE TABLE heap (tableoid INT, cmax INT); INSERT INTO heap VALUES (1, 1), (2, 2);
            CREATE TABLE own (id INT PRIMARY KEY, xmin INT); INSERT INTO own VALUES (1, 1)""", mirror_protocol=3, full_schema=True)
        job.target('CREATE TABLE own (id int PRIMARY KEY, "XMin" int)')
        job.start().settle()
        job.source("""UPDATE t SET xmin = 3 WHERE xmin = 1; DELETE FROM t WHERE xmin = 2; DELETE FROM heap WHERE cmax = 1; ALTER TABLE t ADD cmin INT DEFAULT 7;
            ALTER TABLE t RENAME COLUMN ctid TO w; ALTER TABLE t RENAME COLUMN v TO cmax; ALTER TABLE t MODIFY xmin BIGINT; ALTER TABLE t DROP xmax""")
        job.settle()
        job.snapshot("t")
        job.settle()
        self.assertIn("4 equal", job.verify())
        self.assertEqual(list(job.target.columns("t")), ["xmin_", "w", "cmax_", "cmin_"])
        self.assertEqual([job.target(f"TABLE {table}") for table in ("t", "heap", "own")], [[(3, "a", 1, 7)], [(2, 2)], [(1, 1)]])
        job.source("ALTER TABLE t ADD xmin_ INT; INSERT INTO t (xmin) VALUES (9)")
        job.holds("t", "both need the column", "Rename or exclude")


class DocumentIds(CaptureCase):
    into_mysql = True

    def test_the_document_id_of_a_full_text_index_keeps_its_name(self):
        job = self.mirror("CREATE TABLE t (id INT PRIMARY KEY, FTS_DOC_ID BIGINT UNSIGNED NOT NULL); INSERT INTO t VALUES (1, 1)")
        job.source("INSERT INTO t VALUES (2, 2)")
        job.converges("t")


if __name__ == "__main__":
    main()
