# SPDX-License-Identifier: Apache-2.0
"""Every type survives an export and a load into a table of the same definition. Usage: round_trip_test.py BUILD_DIR, with sdk/python in PYTHONPATH."""
import contextlib
import sqlite3

from tests.integration.copy.copy_case import SHOP, CopyCase
from tests.servers.mirror_conformance.queries import origins
from tests.servers.mirror_conformance.queries.columns import HEALTHY_ROWS, ODD_VALUES
from tests.support.catalogue import PASSWORD
from tests.support.command_line import SOURCE, main
from tests.support.mysql_server import MysqlServer

TEXTS = ["", " ", " a ", "a\r\nb", "a\rb\n", '"', '"a"', 'a\\"b', "a\\", "\\N", "\\.", "NULL", "null", "=1+1", "007", "a,b;c|d\te", "\ufeffé😀", "\\x00", "#", "'a'"]
DOCUMENTS = ["null", '"null"', '""', '"12"', "12", "true", "[]", '[null,{"a":1.10}]', '{"b":"\\"\\n","a":123456789012345678901234567890}']
SPACED = [' {"a" : 1,\n\t"a": 2} ', " null ", '["\\u00e9\\/"]']
BYTES = [b"", b"\\x00", b"YQ==", bytes(range(256)) * 3]
DOUBLES = [0.1 + 0.2, 1.7976931348623157e308, 5e-324, 1e-05, 1e21]


def rows_of(source, types, further):
    """The query suite's rows, and one row for each odd value."""
    odd = [(each.column, each.value) for each in ODD_VALUES if source in each.sources.split()]
    odd += [(name, value) for name, values in further.items() for value in values]
    healthy = [{name: row[name] for name in ("id", *types) if name in row} for row in HEALTHY_ROWS]
    return healthy + [{"id": key, name: value} for key, (name, value) in enumerate(odd, 10)]


def inserts(rows, literal):
    return "".join(f"INSERT INTO a ({', '.join(row)}) VALUES ({', '.join(map(literal, row.values()))});" for row in rows)


class RoundTrip(CopyCase):
    def setUp(self):
        super().setUp()
        self.env["LD_LIBRARY_PATH"] = str(SOURCE / "build/parquet/prefix/lib/sluice/lib")

    def check(self, address, differences):
        """`differences` lists the cells in which the server finds that table b differs from table a."""
        whole, query = [], ["--query", "SELECT * FROM a"]
        outputs = dict.fromkeys(("a.csv", "a.jsonl", "a.parquet", "lake"), (whole, query)) | {"a.json.gz": (whole,)}
        for output, selections in (outputs | {kind + "/": (["--format", kind],) for kind in ("csv", "jsonl")}).items():
            for selection in selections:
                with self.subTest(output=output, selection=selection):
                    rows = self.copy(address, output, "--table", "a", "--replace", *selection)["rows"]
                    loaded = self.copy(output, address, "--table", "b", "--replace")
                    self.assertEqual([column for column in loaded["plan"]["columns"] if column["is_new"]], [])
                    self.assertEqual((loaded["rows"], loaded["warnings"]), (rows, []))
                    self.assertFalse(differences())

    def test_postgres(self):
        origin = origins.Postgres.__new__(origins.Postgres)
        types = origin.types | {"plain": "json", "bodies": "bytea[]", "docs": "jsonb[]", "flags": "bool[]", "moments": "timestamptz[]"}
        rows = rows_of("postgres", types, {
            "title": TEXTS, "doc": DOCUMENTS, "plain": [*DOCUMENTS, *SPACED], "body": BYTES, "ratio": [*DOUBLES, "-0"],
            "single": ["1.2345678", "3.4028235e38"],
            "tags": ["{}", '{"",NULL," a"}', "{{a},{b}}", "[0:0]={a}"], "sizes": ["{{1},{NULL}}"], "born": ["0044-03-15 BC", "12345-01-01"],
            "seen": ["0044-03-15 12:00 BC"], "opens": ["24:00"], "bodies": ['{"\\\\x00ff",NULL}'], "docs": ['{"null",NULL,"\\"a\\"","[1]"}'],
            "flags": ["{t,f}"], "moments": ["{2024-05-01 12:00Z,infinity}", "{0001-01-01 12:00Z BC}"]})
        self.sql(f"{origin.prelude} CREATE TABLE a (id int PRIMARY KEY, {', '.join(map(' '.join, types.items()))}); CREATE TABLE b (LIKE a);"
                 + inserts(rows, origin.literal))
        query = " UNION ALL ".join(f"SELECT '{name}', id, a.{name}::text, b.{name}::text FROM a FULL JOIN b USING (id) "
                                   f"WHERE a.{name}::text IS DISTINCT FROM b.{name}::text" for name in ("id", *types))
        self.check(SHOP, lambda: self.sql(query).splitlines())

    def test_a_json_null_leaves_parquet(self):
        self.sql("""CREATE TABLE a (id int, "Doc" json); CREATE TABLE b (id int, doc jsonb);
                    INSERT INTO a VALUES (1, 'null'), (2, NULL), (3, '"null"'), (4, '[null]'), (5, ' null ')""")
        documents = ["null", "missing", '"null"', "[null]", "null"]
        query = "SELECT coalesce(CAST(doc AS text), 'missing') FROM {} ORDER BY id"
        self.copy(SHOP, "new.parquet", "--table", "a")
        self.copy("new.parquet", SHOP, "--snake-case")
        self.assertEqual(self.sql(query.format("new")).splitlines(), documents)
        self.copy("new.parquet", "shop.db")
        with contextlib.closing(sqlite3.connect(self.root / "shop.db")) as database:
            self.assertEqual([text for text, in database.execute(query.format("new"))], documents)
        for source, output, *options in (("new.parquet", "b.csv"), ("new.parquet", "b.jsonl"), ("new.parquet", "b.parquet"), ("b.parquet", "c.jsonl"),
                                         ("new.parquet", "lake"), ("new.parquet", "lines", "--format", "jsonl")):
            with self.subTest(output):
                self.assertEqual(self.copy(source, output, *options)["warnings"], [])
                self.copy(output, SHOP, "--table", "b", "--replace")
                self.assertEqual(self.sql(query.format("b")).splitlines(), documents)

    def test_a_json_null_in_a_column_of_text_survives_a_requested_type(self):
        self.sql("CREATE TABLE b (id int, doc jsonb)")
        self.write("t.csv", 'id,doc\n1,null\n2,\n3,"""null"""\n4,[null]\n')
        self.copy("t.csv", "text.parquet")
        documents = ["null", "missing", '"null"', "[null]"]
        query = "SELECT coalesce(CAST(doc AS text), 'missing') FROM {} ORDER BY id"
        for source in ("t.csv", "text.parquet"):
            for output, *options in (("b.csv",), ("b.jsonl",), ("b.parquet",), ("lake",), ("lines", "--format", "jsonl")):
                with self.subTest(source=source, output=output):
                    self.assertEqual(self.copy(source, output, "--table", "t", "--replace", "--type", "doc=json", *options)["warnings"], [])
                    self.copy(output, SHOP, "--table", "b", "--replace")
                    self.assertEqual(self.sql(query.format("b")).splitlines(), documents)
        self.copy("text.parquet", SHOP, "--table", "new", "--type", "doc=json")
        self.assertEqual(self.sql(query.format("new")).splitlines(), documents)

    def test_a_json_null_in_a_list_reaches_a_new_table(self):
        self.sql(r"""CREATE TABLE a (id int, docs jsonb[]);
                     INSERT INTO a VALUES (1, '{"null",NULL,"\"null\"","[null, 1]","{\"a\": \"\\n\"}"}'), (2, '{}'), (3, NULL)""")
        self.copy(SHOP, "a.parquet", "--table", "a")
        self.copy("a.parquet", "lake")
        for source, *options in (("a.parquet",), ("lake", "--replace")):
            self.assertEqual(self.copy(source, SHOP, "--table", "new", *options)["warnings"], [])
            self.assertEqual(self.sql("TABLE new ORDER BY id"), self.sql("TABLE a ORDER BY id"))
        for name, content in (("t.csv", 'id,docs\n4,"[""1"",[1],null]"\n'), ("t.jsonl", '{"id": 4, "docs": ["1", [1], null]}\n')):
            self.write(name, content)
            self.copy(name, SHOP, "--table", "new", "--replace")
            self.assertEqual(self.sql("SELECT docs[1], docs[2], docs[3] IS NULL FROM new"), '"1"|[1]|t')

    def test_mixed_sqlite_columns_are_named(self):
        with contextlib.closing(sqlite3.connect(self.root / "shop.db")) as database:
            database.executescript("CREATE TABLE t (a, b, c, n, s); INSERT INTO t VALUES (1, x'00', 1.5, 1, 'x'), ('1', 'x', x'00', 1.5, NULL)")
        for output in ("t.csv", "lake"):
            warning, = self.copy("shop.db", output, "--table", "t")["warnings"]
            self.assertIn("of `a`, `b`, `c` have mixed types", warning)
        self.assertEqual(self.copy("shop.db", "u.csv", "--query", "SELECT CAST(a AS text) a, n, s FROM t")["warnings"], [])

    def test_mariadb(self):
        server = MysqlServer.launch(self.addCleanup)
        origin = origins.Mysql.__new__(origins.Mysql)
        types = origin.types | {"body": "blob", "plain": "json", "token": "uuid", "huge": "bigint unsigned", "place": "point", "one": "bit(1)",
                                "padded": "int(5) zerofill"}
        rows = rows_of("mysql", types, {
            "title": [*TEXTS, "a\0b"], "plain": DOCUMENTS, "body": BYTES, "ratio": DOUBLES, "single": ["1.2345678"], "huge": [2**64 - 1],
            "masks": [b"\xff" * 8], "mask": [b"\x0a"], "one": [b"\0", b"\1"], "closes": ["-838:59:59", "-00:00:00.01"], "extras": [""], "padded": [7],
            "amount": ["9" * 35 + "." + "9" * 30], "born": ["0000-00-00"], "seen": ["0000-00-00"], "paid": ["0000-00-00"], "vintage": ["0000"],
            "place": [bytes.fromhex("000000000101000000000000000000f03f0000000000000040")]})
        server.sql(f"CREATE USER copier@'127.0.0.1' IDENTIFIED BY '{PASSWORD}'; GRANT ALL ON *.* TO copier@'127.0.0.1';"
                   "CREATE DATABASE shop CHARACTER SET utf8mb4; USE shop; SET sql_mode = 'STRICT_ALL_TABLES,NO_BACKSLASH_ESCAPES';"
                   f"CREATE TABLE a (id int PRIMARY KEY, {', '.join(map(' '.join, types.items()))}); CREATE TABLE b LIKE a;" + inserts(rows, origin.literal))
        self.env.update(MYSQL_TCP_PORT=str(server.port), MYSQL_PWD=PASSWORD)
        address = "mysql://copier@127.0.0.1/shop"
        query = " UNION ALL ".join(f"SELECT '{name}', id, BINARY a.{name}, BINARY b.{name} FROM a LEFT JOIN b USING (id) "
                                   f"WHERE NOT (a.{name} <=> b.{name} AND BINARY a.{name} <=> BINARY b.{name})" for name in ("id", *types))
        self.check(address, lambda: server.sql(query, "shop"))

        server.sql("CREATE VIEW v AS SELECT id, single FROM a WHERE id < 3 ORDER BY id DESC", "shop")
        self.assertEqual(self.finish(self.start(address, "-", "--table", "v"))[0], "id,single\n2,100\n1,9.5\n")
        for text in ("MAX(mask) m FROM a", "COALESCE(mask) m FROM a WHERE id = 2", "(SELECT mask FROM a WHERE id = 2) m", "MAX(mask) m FROM a WHERE id = 2 GROUP BY title",
                     "mask m FROM a WHERE id = 2 UNION SELECT mask FROM b WHERE id = 2"):
            with self.subTest(text):
                self.assertEqual(self.finish(self.start(address, "-", "--query", f"SELECT {text};"))[0], "m\n0001100100\n")
        for statement in ("DROP TABLE b", "DELETE FROM b RETURNING id", "SELECT 1; DELETE FROM b", "SELECT 1 x, 2 x", "SELECT (SELECT id FROM a) x"):
            self.refusal(address, "-", "--query", statement)
        self.assertEqual(server.sql("SELECT count(*) FROM shop.b"), [(len(rows),)])

    def test_sqlite(self):
        values = {"INTEGER": [0, -2**63, 2**63 - 1], "REAL": [*DOUBLES, 1.0, float("inf"), float("-inf")], "TEXT": [*TEXTS, "a\0b"], "BLOB": BYTES,
                  "NUMERIC": [1, 9.5, 2**63 - 1], "DECIMAL(10, 2)": [19.99, 5], "BOOLEAN": [0, 1], "DATE": ["2024-02-29"], "TIME": ["20:00:00", "09:30:00.123456"],
                  "DATETIME": ["2024-05-01 12:00:00", "1969-12-31 23:59:59.123456"], "TIMESTAMP": ["2024-05-01T12:00:00.500Z", "2024-05-01 12:00"],
                  "DATETIME(0)": [1714564800], "JSON TEXT": DOCUMENTS, "JSON": ['{"a":[1,null]}'], "JSON CLOB": ['{"a": 1}'], "VARCHAR(9)": ["1", "2"]}
        database = self.enterContext(contextlib.closing(sqlite3.connect(self.root / "shop.db", isolation_level=None)))
        for table in "ab":
            database.execute(f"CREATE TABLE {table} (id INTEGER PRIMARY KEY, {', '.join(f'c{at} {kind}' for at, kind in enumerate(values))})")
        for at, cells in enumerate(values.values()):
            database.executemany(f"INSERT INTO a (c{at}) VALUES (?)", [(cell,) for cell in cells])
        # A load gives times one spelling, and documents no white space.
        functions = {"TIMESTAMP": "julianday", "JSON CLOB": "json"}
        query = " UNION ALL ".join(f"SELECT '{kind}', a.c{at}, b.c{at} FROM a LEFT JOIN b USING (id) WHERE typeof(a.c{at}) <> typeof(b.c{at}) OR "
                                   f"{functions.get(kind, '')}(a.c{at}) IS NOT {functions.get(kind, '')}(b.c{at})" for at, kind in enumerate(values))
        self.check("shop.db", lambda: database.execute(query).fetchall())
        self.assertEqual(self.finish(self.start("shop.db", "-", "--query", "SELECT id, c0 FROM a WHERE 0"))[0], "id,c0\n")


if __name__ == "__main__":
    main()
