# SPDX-License-Identifier: Apache-2.0
"""mysql_sink as a mirror: types, migrations and targets that someone else made."""
import json

from tests.servers.mysql.adapter import Server
from tests.servers.mysql.mirror_case import MysqlCase, MysqlJob, start_server
from tests.servers.postgres.database import TOASTED
from tests.servers.postgres.mirror_case import ITEMS, THREE_ITEMS
from tests.support.catalogue import PASSWORD
from tests.support.command_line import main

PAIRS = "CREATE TABLE items (id int PRIMARY KEY, a text, b text); INSERT INTO items VALUES (1, 'a1', 'b1'), (2, 'a2', 'b2');"
SWAP = "ALTER TABLE items RENAME a TO c; ALTER TABLE items RENAME b TO a; ALTER TABLE items RENAME c TO b;"
# The source's type and value, and the target's type and value.
TYPES = [
    ("boolean", "t", "tinyint(1)", "1"), ("smallint", "-32768", "smallint(6)", "-32768"), ("oid", "4294967295", "bigint(20)", "4294967295"),
    ("bigint", "-9223372036854775808", "bigint(20)", "-9223372036854775808"), ("real", "3.4028235e38", "float", "3.40282e38"),
    ("float8", "0.30000000000000004", "double", "0.30000000000000004"), ("numeric(7, 4)", "-0.0049", "decimal(7,4)", "-0.0049"),
    ("numeric", "1.5", "decimal(65,30)", "1.5" + "0" * 29), ("numeric(70, 1)", "NaN", "longtext", "NaN"),
    ("money", "-1234.56", "decimal(19,2)", "-1234.56"), ("varchar(3)", "😀é ", "varchar(3)", "😀é "), ("char(3)", "a", "varchar(3)", "a  "),
    ("varchar(300)", "a", "longtext", "a"), ("bytea", r"\x6127", "longblob", "a'"), ("date", "0001-01-01", "date", "0001-01-01"),
    ("timestamptz", "2044-02-03 03:02:03.000001+02", "datetime(6)", "2044-02-03 01:02:03.000001"),
    ("time", "24:00", "time(6)", "24:00:00.000000"), ("timetz", "01:02+03", "longtext", "01:02:00+03"), ("interval", "1 day", "longtext", "1 day"),
    ("uuid", "a" * 32, "varchar(36)", "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa"), ("jsonb", '{"a":[1]}', "longtext", {"a": [1]}),
    ("varbit", "001", "longtext", "001"), ("inet", "::1", "longtext", "::1"), ("int4range", "[1,2]", "longtext", "[1,3)"),
    ("mood", "ok", "longtext", "ok"), ("mood[]", "{ok}", "longtext", "{ok}"), ("flag", "f", "tinyint(1)", "0"),
    ("price", "1.25", "decimal(5,2)", "1.25"), ("moment", "2044-02-03 03:02:03+02", "datetime(6)", "2044-02-03 01:02:03.000000")]
ARRAYS = [("text[]", r'{a,"b,\"\\",NULL,"NULL",""}'), ("int[]", "{{1,2},{3,NULL}}"), ("float8[]", "{1e+100,NaN}"), ("bool[]", "{}"),
          ("flag[]", "{t,f}"), ("jsonb[]", r'{"{\"a\": 1}",2}'), ("box[]", "{(1,1),(0,0);(2,2),(0,0)}"), ("uuid[]", "{" + "b" * 32 + "}"),
          ("timestamptz[]", '{"2020-01-01 00:00:00.5+00",infinity}')]
USER_TYPES = """CREATE TYPE mood AS ENUM ('ok'); CREATE DOMAIN flag AS boolean; CREATE DOMAIN amount AS numeric(5, 2);
    CREATE DOMAIN price AS amount; CREATE DOMAIN moment AS timestamptz;"""


def table_of(name, cases):
    columns, values = ", ".join(f"c{i} {case[0]}" for i, case in enumerate(cases)), ", ".join(f"'{case[1]}'" for case in cases)
    return f"CREATE TABLE {name} ({columns}); ALTER TABLE {name} REPLICA IDENTITY FULL; INSERT INTO {name} VALUES ({values});"


class Types(MysqlCase):
    def test_type_map(self):
        job = self.job(USER_TYPES + table_of("items", TYPES) + table_of("arrays", ARRAYS), ("items", "arrays")).start()
        job.settle()
        self.assertEqual(list(job.target.columns("items").values()), [case[2] for case in TYPES], job.report())
        values = ", ".join(f"CONVERT(c{i} USING utf8mb4)" for i in range(len(TYPES)))
        self.assertEqual(job.target.select(values, "items"), [[case[3] for case in TYPES]], job.report())
        self.assertEqual(job.target.select(", ".join(f"c{i}" for i in range(len(ARRAYS))), "arrays"),
                         [list(json.loads(job.source.value("SELECT to_json(arrays)::text FROM arrays")).values())])
        job.source("DELETE FROM items; DELETE FROM arrays")  # every value must identify its row
        job.converges("items", "arrays")

    def test_keys_are_exact_and_wide_rows_fit(self):
        wide = ", ".join(f"c{i} varchar(255)" for i in range(80))
        job = self.job(f"""CREATE TABLE items (a text, b bytea, c varchar(5), d timestamp, e numeric, PRIMARY KEY (a, b, c, d, e));
            INSERT INTO items SELECT a, '', '', d, e FROM unnest('{{a,A,"a "}}'::text[]) a, unnest('{{1,1.000001}}'::numeric[]) e,
                unnest('{{2020-01-01,2020-01-01 00:00:00.000001}}'::timestamp[]) d;
            CREATE TABLE wide ({wide}, id int PRIMARY KEY); INSERT INTO wide (id) VALUES (1)""", ("items", "wide")).start()
        job.converges("wide")
        job.source("DELETE FROM items WHERE a = 'a'")
        job.settle()
        self.assertCountEqual(job.target.select("a", "items"), [["A"], ["a "]] * 4, job.report())

    def test_values_that_the_server_would_change_hold_their_table(self):
        # Whether the column is the key, the source's type, the target's type, and two values.
        cases = [(False, "numeric(9, 4)", "DECIMAL(9, 2)", "1", "0.0049"), (False, "bigint", "INT", "1", "2147483648"),
                 (False, "numeric(5, 1)", "INT", "1", "1.5"), (False, "float8", "FLOAT", "0.1", "0.123456789"),
                 (False, "text", "VARCHAR(1)", "a", "b  "), (False, "text", "CHAR(3)", "a", "b "),
                 (False, "timestamp", "DATE", "2020-01-01", "2020-01-01 10:00"), (False, "date", "DATE", "2020-01-01", "infinity"),
                 (False, "int[]", "JSON", "{1}", "[0:0]={1}"), (False, "text", "ENUM('a')", "a", "A"),
                 (True, "timestamp", "DATETIME", "2020-01-01", "2020-01-01 00:00:00.1"), (True, "numeric(5, 2)", "DECIMAL(5, 1)", "1", "1.01"),
                 (True, "text", "VARCHAR(9)", "a", "A"), (True, "text", "VARCHAR(9) COLLATE utf8mb4_bin", "a", "a "),
                 (True, "text", "INT", "7", "07"), (True, "bytea", "BINARY(2)", r"\x0100", r"\x01")]
        definitions = {f"t{i}": (f"CREATE TABLE t{i} (id int, detail {{}}, PRIMARY KEY ({'detail' if case[0] else 'id'}));", *case[1:])
                       for i, case in enumerate(cases)}
        job = self.job("".join(case[0].format(case[1]) + f"INSERT INTO {name} VALUES (1, '{case[3]}');" for name, case in definitions.items()),
                       tuple(definitions), target="".join(case[0].format(case[2]) for case in definitions.values())).start()
        job.settle()
        self.assertEqual([name for name in definitions if job.held(name)], [])
        job.source("".join(f"INSERT INTO {name} VALUES (2, '{case[4]}');" for name, case in definitions.items()))
        for name in definitions:
            job.cure(name, "`detail`", "ALTER TABLE")
        for name in definitions:
            job.wait(lambda name=name: sorted(job.target.select("id", name)) == [[1], [2]], f"both rows of {name}")

    def test_natural_columns(self):
        job = self.job(USER_TYPES + """CREATE TABLE items (id int PRIMARY KEY, tags text[], moods mood[], ok flag, cost money);
            INSERT INTO items VALUES (1, '{a,b}', '{ok}', true, 1234.5)""",
                       target="CREATE TABLE items (id INT PRIMARY KEY, tags JSON, moods JSON, ok BOOL, cost DECIMAL(9, 2))").start()
        job.settle()
        self.assertEqual(job.target.select("tags, moods, ok, cost", "items"), [[["a", "b"], ["ok"], 1, 1234.5]], job.report())


class Migrations(MysqlCase):
    def test_columns_and_names_are_followed(self):
        job = self.mirror(PAIRS + "ALTER TABLE items ADD n numeric(5, 2), ADD s varchar(2), ADD doc jsonb DEFAULT '[1]'", ("public.*",))
        for migration in ("ALTER TABLE items ADD added int; UPDATE items SET added = 1 WHERE id = 1", SWAP,
                          "ALTER TABLE items RENAME doc TO body; ALTER TABLE items RENAME id TO code",
                          "ALTER TABLE items ALTER s TYPE text; UPDATE items SET s = 'longer' WHERE code = 1",
                          "ALTER TABLE items ALTER n TYPE numeric(9, 4); UPDATE items SET n = 0.0049 WHERE code = 2",
                          "ALTER TABLE items ALTER s TYPE int USING length(s)", "ALTER TABLE items DROP added",
                          "ALTER TABLE items ALTER body TYPE text; UPDATE items SET body = 'no JSON' WHERE code = 1",
                          "ALTER TABLE items ADD filled int DEFAULT 7", "ALTER TABLE items DROP CONSTRAINT items_pkey, ADD PRIMARY KEY (a)",
                          "INSERT INTO items (a, code) VALUES ('same code', 1)", "ALTER TABLE items DROP a, ADD serial serial PRIMARY KEY"):
            with self.subTest(migration):
                job.source(migration)
                job.converges("items")
        job.source("ALTER TABLE items RENAME b TO c; ALTER TABLE items RENAME TO goods")
        job.converges("goods")
        self.assertCountEqual(job.target("SHOW TABLES"), ["goods", "other", "sluice_held", "sluice_offsets", "sluice_tables"])

    def test_a_change_between_the_loss_of_the_key_and_its_snapshot(self):
        job = self.mirror(THREE_ITEMS)
        with job.down():
            job.source("ALTER TABLE items DROP CONSTRAINT items_pkey, ALTER id DROP NOT NULL, REPLICA IDENTITY FULL",
                       "ALTER TABLE items RENAME v TO w", "DELETE FROM items WHERE id = 3")
        job.converges("items")
        job.source("INSERT INTO items VALUES (1, 'twin'), (NULL, 'none')")
        job.converges("items")

    def test_a_kept_column_is_not_taken_for_a_new_one(self):
        job = self.job(PAIRS)
        job.sink["drop_columns"] = False
        job.start().converges("items")
        job.source("ALTER TABLE items DROP b; INSERT INTO items VALUES (3, 'a3')")
        job.converges("items", kept=["b"])
        job.source("ALTER TABLE items ADD b text")
        job.follow_snapshots(job.holds("items", "column b has the old values", "snapshot"))
        job.converges("items")

    def test_without_create_tables_the_hint_is_the_migration(self):
        job = self.job(PAIRS, target="").start()
        job.cure("items", "does not exist", "CREATE TABLE")
        job.converges("items")
        for migration, cause in (("ALTER TABLE items ADD n int; UPDATE items SET n = 1", "no column `n`"), (SWAP, "renamed column"),
                                 ("ALTER TABLE items RENAME n TO m", "renamed column `n`"),
                                 ("ALTER TABLE items DROP CONSTRAINT items_pkey, ADD PRIMARY KEY (id, m)", "no unique index")):
            job.source(migration)
            job.cure("items", cause, "ALTER TABLE")
            job.converges("items")

    def test_hints_for_migrations_in_one_transaction_come_in_order(self):
        job = self.mirror(THREE_ITEMS, target=ITEMS)
        job.source("""INSERT INTO items VALUES (4, 'd'); ALTER TABLE items RENAME v TO w; INSERT INTO items VALUES (5, 'e');
                      ALTER TABLE items RENAME w TO x; INSERT INTO items VALUES (6, 'f')""")
        job.cure("items", "`v` to `w`")
        job.cure("items", "`w` to `x`")
        job.converges("items")

    def test_queued_migrations_are_applied_in_order(self):
        job = self.mirror(PAIRS)
        job.target("ALTER TABLE items ADD CONSTRAINT small CHECK (id < 3)")
        job.source("INSERT INTO items VALUES (3, 'a3', 'b3')")
        job.holds("items", "small")
        for number in (4, 5, 6):
            job.source(f"{SWAP} INSERT INTO items VALUES ({number}, repeat('a', 700000), 'b')")
            job.settle()
        job.target("ALTER TABLE items DROP CONSTRAINT small")
        job.converges("items")


class Targets(MysqlCase):
    def test_a_late_migration_holds_only_its_table(self):
        job = self.mirror(THREE_ITEMS + "ALTER TABLE items ADD n int NOT NULL DEFAULT 1",
                          target="""CREATE TABLE items (id INT PRIMARY KEY, v ENUM('a', 'b', 'c'), n INT NOT NULL)
                                    PARTITION BY RANGE (id) (PARTITION low VALUES LESS THAN (10))""")
        for change, cause, cure in (("INSERT INTO items VALUES (10, 'a')", "no partition", "ADD PARTITION (PARTITION high VALUES LESS THAN (99))"),
                                    ("UPDATE items SET v = 'd'", "`v`", "MODIFY v ENUM('a', 'b', 'c', 'd')"),
                                    ("ALTER TABLE items DROP n; INSERT INTO items VALUES (4, 'a')", "'n'", "DROP n")):
            job.source(change)
            job.holds("items", cause)
            job.target(f"ALTER TABLE items {cure}")
            job.converges("items")

    def test_a_prefix_is_no_key(self):
        job = self.job("CREATE TABLE items (id text PRIMARY KEY); INSERT INTO items VALUES ('ab1'), ('ab2')",
                       target="CREATE TABLE items (id VARCHAR(9) COLLATE utf8mb4_nopad_bin, PRIMARY KEY (id(2)))").start()
        job.cure("items", "`id`", "ADD PRIMARY KEY")
        job.converges("items")

    def test_lost_tables_and_columns_need_a_snapshot(self):
        job = self.mirror(THREE_ITEMS)
        for number, (damage, cause) in enumerate((("DROP TABLE items", "dropped"), ("ALTER TABLE items DROP v", "without its values")), 4):
            job.target(damage)
            job.source(f"INSERT INTO items VALUES ({number}, 'd')")
            job.follow_snapshots(job.holds("items", cause, "snapshot"))
            job.converges("items")

    def test_unchanged_rows_without_a_key_keep_the_columns_of_the_target(self):
        job = self.mirror("CREATE TABLE items AS SELECT n, f::real FROM (VALUES (1, 1), (1, 1), (2, NULL), (3, 100000)) v(n, f);"
                          "ALTER TABLE items REPLICA IDENTITY FULL")
        job.target("ALTER TABLE items ADD note TEXT; UPDATE items SET note = 'kept'; UPDATE items SET f = 100000.01 WHERE n = 3")
        job.snapshot("items")
        job.wait(lambda: job.target.select("n", "items WHERE note IS NULL AND f = 100000") == [[3]], "the reload")
        self.assertCountEqual(job.target.select("n, note", "items"), [[1, "kept"], [1, "kept"], [2, "kept"], [3, None]])

    def test_a_reload_works_if_the_server_requires_primary_keys(self):
        job = self.mirror("CREATE TABLE items AS SELECT n FROM generate_series(1, 3) n; ALTER TABLE items REPLICA IDENTITY FULL")
        job.target("DELETE FROM items WHERE n = 2; SET GLOBAL innodb_force_primary_key = ON")
        self.addCleanup(job.target, "SET GLOBAL innodb_force_primary_key = OFF")
        job.snapshot("items")
        job.converges("items")

    def test_a_trigger_is_reported(self):
        job = self.job(THREE_ITEMS, target=ITEMS + "CREATE TRIGGER stamp BEFORE INSERT ON items FOR EACH ROW SET NEW.v = 'x'").start()
        job.complains("`items` has the trigger `stamp`")

    def test_a_trigger_that_writes_through_procedures_is_reported(self):
        job = self.job(THREE_ITEMS, target=ITEMS + """CREATE DEFINER = sluice PROCEDURE sweep() DELETE FROM other;
            CREATE DEFINER = sluice PROCEDURE tidy() CALL Sweep(); CREATE TRIGGER calls AFTER DELETE ON items FOR EACH ROW CALL tidy()""").start()
        job.complains("`items` has the trigger `calls`.*`other`")

    def test_a_new_expression_holds_a_table_that_computes_the_old_one(self):
        computed = "g int GENERATED ALWAYS AS (id * {}) STORED"
        table = f"CREATE TABLE items (id int PRIMARY KEY, {computed.format(2)});"
        job = self.job(table + "INSERT INTO items VALUES (1)", target=table)
        job.start().converges("items")
        job.source(f"ALTER TABLE items DROP g, ADD {computed.format(3)}")
        job.holds("items", 'expression of the generated column "g"', "same migration")
        job.target(f"ALTER TABLE items MODIFY {computed.format(3)}")
        job.converges("items")

    def test_a_trigger_that_writes_a_mirrored_table_is_reported(self):
        job = self.job(THREE_ITEMS, target=ITEMS + """CREATE TABLE audit (id INT);
            CREATE TRIGGER harmless AFTER INSERT ON items FOR EACH ROW INSERT INTO audit SELECT id FROM other;
            CREATE TRIGGER spreads AFTER DELETE ON items FOR EACH ROW DELETE FROM `other` WHERE id = OLD.id""").start()
        job.complains("`items` has the trigger `spreads`.*`other`")

    def refuses_one(self, job, first, second):
        job.start()
        complaint = job.complains("mirror.same_target")
        mirrored = second if f"{first} is not mirrored" in complaint.text else first
        job.settle()
        return mirrored

    def test_two_tables_with_one_name_and_long_names(self):
        long = [f"{'s' * 60}.{'t' * 60}{end}" for end in "12"]
        tables = ("sales.orders", "public.sales_orders", *long)
        job = self.job(f"CREATE SCHEMA sales; CREATE SCHEMA {'s' * 60};" +
                       "".join(f"CREATE TABLE {name} (id int PRIMARY KEY); INSERT INTO {name} VALUES ({i});" for i, name in enumerate(tables)), tables)
        job.arrives(self.refuses_one(job, *tables[:2]), target_table="sales_orders")
        self.assertCountEqual([job.target.select("id", name) for name in job.target("SHOW TABLES LIKE 'sss%'")], [[[2]], [[3]]])

    def test_a_server_that_folds_names_and_logs_statements(self):
        class Folding(Server):
            def command(self):
                return [*super().command(), "--lower-case-table-names=1", "--log-bin=binlog", "--binlog-format=STATEMENT"]

        class Job(MysqlJob):
            mariadb = staticmethod(lambda: start_server(Folding, self.addCleanup))

        job = self.job(THREE_ITEMS + 'CREATE TABLE "Items" (id int PRIMARY KEY)', ("public.*",), job_class=Job)
        mirrored = self.refuses_one(job, "public.items", "public.Items")
        job.snapshot(mirrored.replace("Items", '"Items"'))
        job.settle()
        job.arrives(mirrored.replace("Items", '"Items"'), target_table="items")

    def test_split_events_and_max_allowed_packet(self):
        job = self.job(THREE_ITEMS, large_events="split")
        job.capture_options = 'max_record_bytes = "512KiB"'
        job.start().converges("items")
        job.source("UPDATE items SET v = repeat('é', 1500000) WHERE id = 1")
        job.converges("items")
        self.addCleanup(job.target, "SET GLOBAL max_allowed_packet = 4194304")
        job.source("UPDATE items SET v = repeat('''', 2500000) WHERE id = 2")
        job.cure("items", "max_allowed_packet", "SET GLOBAL")
        job.converges("items")

    def test_without_tracking_a_row_may_be_missing_during_the_snapshot(self):
        job = self.job(ITEMS + f"INSERT INTO items SELECT n, {TOASTED} FROM generate_series(1, 300) n; ALTER TABLE items ADD n int",
                       target="CREATE TABLE items (id INT PRIMARY KEY, v TEXT, n INT)", snapshot_chunk_rows=10)
        grants = {"items": "ALL", "other": "ALL", "sluice_offsets": "ALL"}
        job.target("".join(f"GRANT {rights} ON {table} TO {job.name} IDENTIFIED BY '{PASSWORD}';" for table, rights in grants.items()))
        job.sink["user"] = job.name
        job.capture_options = "rate_limit.records_per_second = 100\nbatching.max_records = 10"
        job.start().wait(lambda: job.target.select("id", "items"), "the first rows")
        job.source("UPDATE items SET n = 1 WHERE id > 290")
        job.converges("items")
        job.complains("mirror.untracked")


if __name__ == "__main__":
    main()
