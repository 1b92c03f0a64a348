# SPDX-License-Identifier: Apache-2.0
"""Migrations at the source, which a sink with `create_tables` follows."""
from tests.servers.postgres.database import TOASTED
from tests.servers.postgres.mirror_case import ALL_TABLES, ITEMS, PARTITIONS, THREE_ITEMS, MirrorCase, both_ways
from tests.support.command_line import main

TWO_COLUMNS = "CREATE TABLE items (id int PRIMARY KEY, a text, b text); INSERT INTO items VALUES (1, 'a1', 'b1'), (2, 'a2', 'b2');"
FILLED_PARTITIONS = PARTITIONS + "INSERT INTO items VALUES (1, 'a'), (1001, 'b');"
SECOND = "CREATE TABLE second (code text PRIMARY KEY, n int); INSERT INTO second VALUES ('x', 1);"
SWAP = "ALTER TABLE items RENAME TO spare; ALTER TABLE second RENAME TO items; ALTER TABLE spare RENAME TO second;"


class MigrationCase(MirrorCase):
    def follows(self, schema, *transactions):
        job = self.mirror(schema)
        job.source(*transactions)
        job.converges("items")
        self.assertEqual(job.target.key("items"), job.source.key("items"))
        return job


class Types(MigrationCase):
    def retyped(self, old, new, before, after):
        self.follows(f"CREATE TABLE items (id int PRIMARY KEY, v {old}); INSERT INTO items VALUES (1, '{before}')",
                     f"ALTER TABLE items ALTER v TYPE {new}", f"INSERT INTO items VALUES (2, '{after}')")

    def test_numeric_gains_digits(self):
        self.retyped("numeric(10, 2)", "numeric(12, 4)", "1.25", "0.0049")

    def test_integer_becomes_bigint(self):
        self.retyped("int", "bigint", "7", "3000000000")

    def test_varchar_grows(self):
        self.retyped("varchar(3)", "varchar(10)", "abc", "abcdefghij")

    def test_timestamp_gains_a_fraction(self):
        self.retyped("timestamp(0)", "timestamp(6)", "2024-01-01 10:00", "2024-01-01 10:00:00.000049")

    def test_numeric_loses_digits(self):
        self.retyped("numeric(12, 4)", "numeric(10, 1)", "1.2549", "2.5")

    def test_key_is_widened(self):
        self.follows(THREE_ITEMS, "ALTER TABLE items ALTER id TYPE bigint", "UPDATE items SET id = 3000000000 WHERE id = 1")

    def test_timestamp_gains_a_zone_that_only_the_session_knew(self):
        self.follows("CREATE TABLE items (id int PRIMARY KEY, v timestamp); INSERT INTO items VALUES (1, '2024-01-01 10:00')",
                     "SET LOCAL TimeZone = 'Asia/Kolkata'; ALTER TABLE items ALTER v TYPE timestamptz")

    def test_rewrite_to_a_type_without_a_cast(self):
        self.follows(THREE_ITEMS, "ALTER TABLE items ALTER v TYPE int USING ascii(v)", "INSERT INTO items VALUES (4, 4)")

    def test_rewrite_that_keeps_the_type(self):
        self.follows(THREE_ITEMS, "ALTER TABLE items ALTER v TYPE text USING upper(v)")

    def test_widening_with_an_expression(self):
        self.follows(THREE_ITEMS, "ALTER TABLE items ALTER id TYPE bigint USING id * 10")

    def test_a_domain_that_the_target_lacks_becomes_its_base_type(self):
        job = self.job("""CREATE DOMAIN amount AS numeric(5, 2); CREATE DOMAIN price AS amount; CREATE DOMAIN list AS int[];
                          CREATE TABLE items (id int PRIMARY KEY, p price, all_of price[], l list);
                          INSERT INTO items VALUES (1, 1.5, '{2}', '{3}')""").start()
        job.settle()
        self.assertEqual(job.target.columns("items"), {"id": "integer", "p": "numeric(5,2)", "all_of": "numeric(5,2)[]", "l": "integer[]"})
        self.assertEqual(job.target("SELECT items::text FROM items"), [("(1,1.50,{2.00},{3})",)])

    def test_renamed_enum_label(self):
        job = self.job("""CREATE TYPE mood AS ENUM ('ok', 'sad'); CREATE TABLE items (id int PRIMARY KEY, v mood);
                          INSERT INTO items VALUES (1, 'sad')""").start()
        job.converges("items", as_text=["v"])
        job.source("ALTER TYPE mood RENAME VALUE 'sad' TO 'blue'", "INSERT INTO items VALUES (2, 'blue')")
        job.converges("items", as_text=["v"])


class OwnEnums(MirrorCase):
    SCHEMA = """CREATE SCHEMA app; CREATE TYPE app.mood AS ENUM ('ok'); CREATE TABLE app.items (id int PRIMARY KEY, v app.mood, vs app.mood[]);
                INSERT INTO app.items VALUES (1, 'ok', '{ok}');"""

    def native_mirror(self):
        job = self.job(self.SCHEMA + ALL_TABLES, publication="own", full_schema=True)
        job.sink["native_types"] = True
        job.start().converges("app.items")
        return job

    def test_a_renamed_schema_takes_its_enum_along(self):
        job = self.native_mirror()
        job.source("ALTER SCHEMA app RENAME TO shop", "INSERT INTO shop.items VALUES (2, 'ok', '{ok}')")
        job.converges("shop.items")
        self.assertEqual(job.target.columns("shop.items"), {"id": "integer", "v": "shop.mood", "vs": "shop.mood[]"})

    def test_a_job_that_adds_no_labels_does_not_use_them(self):
        target = self.native_mirror().target
        job = self.job(self.SCHEMA, tables=["app.items"])
        job.sink |= {"connection": target.uri(), "schema": "neighbor"}
        job.start().settle()
        self.assertEqual(target.columns("neighbor.items"), {"id": "integer", "v": "text", "vs": "text"})


@both_ways
class Columns(MigrationCase):
    def test_renamed(self):
        self.follows(THREE_ITEMS, "ALTER TABLE items RENAME v TO nickname", "INSERT INTO items VALUES (4, 'd')")

    def test_renamed_in_an_idle_table(self):
        self.follows(THREE_ITEMS, "ALTER TABLE items RENAME v TO nickname")

    def test_renamed_key_still_deletes(self):
        self.follows(THREE_ITEMS, "ALTER TABLE items RENAME id TO number", "DELETE FROM items WHERE number = 1")

    def test_names_are_swapped(self):
        self.follows(TWO_COLUMNS, "ALTER TABLE items RENAME a TO c; ALTER TABLE items RENAME b TO a; ALTER TABLE items RENAME c TO b",
                     "INSERT INTO items VALUES (3, 'x', 'y')")

    def test_name_passes_to_another_column(self):
        self.follows(TWO_COLUMNS, "ALTER TABLE items DROP a; ALTER TABLE items RENAME b TO a", "INSERT INTO items VALUES (3, 'x')")

    def test_dropped_and_added_under_the_same_name(self):
        self.follows(THREE_ITEMS, "ALTER TABLE items DROP v, ADD v text", "INSERT INTO items VALUES (4, 'd')")

    def test_added_with_a_default(self):
        self.follows(THREE_ITEMS, "ALTER TABLE items ADD priority int NOT NULL DEFAULT 5", "INSERT INTO items VALUES (4, 'd', 1)")

    def test_added_with_a_volatile_default(self):
        self.follows(THREE_ITEMS, "ALTER TABLE items ADD token uuid DEFAULT gen_random_uuid()")

    def test_default_is_dropped_and_the_table_rewritten_before_the_source_looks(self):
        job = self.mirror(THREE_ITEMS)
        with job.down():
            job.source("ALTER TABLE items ADD priority int DEFAULT 5", "ALTER TABLE items ALTER priority DROP DEFAULT", "VACUUM FULL items")
        job.converges("items")

    def test_several_migrations_with_changes_between_while_the_daemon_is_down(self):
        job = self.mirror(TWO_COLUMNS)
        with job.down():
            job.source("""INSERT INTO items VALUES (3, 'a3', 'b3'); ALTER TABLE items RENAME a TO c; UPDATE items SET c = 'c1' WHERE id = 1;
                          ALTER TABLE items ADD a int; INSERT INTO items VALUES (4, 'c4', 'b4', 4); ALTER TABLE items DROP b""",
                       "INSERT INTO items VALUES (5, 'c5', 5)", "ALTER TABLE items RENAME c TO b")
        job.converges("items")

    def test_migrations_of_a_table_without_a_key(self):
        self.follows("CREATE TABLE items AS SELECT 1 AS n, 'a' AS v FROM generate_series(1, 3); ALTER TABLE items REPLICA IDENTITY FULL",
                     "ALTER TABLE items ADD extra int DEFAULT 7", "DELETE FROM items WHERE ctid = '(0,1)'", "ALTER TABLE items RENAME v TO w",
                     "UPDATE items SET n = 2 WHERE ctid = '(0,2)'")

    def test_renamed_toast_value_survives_an_update(self):
        self.follows(TWO_COLUMNS + f"UPDATE items SET a = {TOASTED}", "ALTER TABLE items RENAME a TO body", "UPDATE items SET b = 'new'")

    def test_dropped_column_stays_without_drop_columns(self):
        job = self.job(TWO_COLUMNS)
        job.sink["drop_columns"] = False
        job.start().converges("items")
        job.source("ALTER TABLE items DROP a", "INSERT INTO items VALUES (3, 'b3')")
        job.settle()
        self.assertEqual(job.target("SELECT id, a, b FROM items ORDER BY id"), [(1, "a1", "b1"), (2, "a2", "b2"), (3, None, "b3")])


class Keys(MigrationCase):
    def test_key_gains_a_column(self):
        self.follows(THREE_ITEMS, "ALTER TABLE items DROP CONSTRAINT items_pkey, ADD PRIMARY KEY (id, v)",
                     "INSERT INTO items VALUES (1, 'twin'); DELETE FROM items WHERE v = 'a'")

    def test_key_moves_to_another_column(self):
        self.follows(THREE_ITEMS, "ALTER TABLE items DROP CONSTRAINT items_pkey, ADD PRIMARY KEY (v)", "UPDATE items SET id = 1")

    def test_key_column_is_dropped_for_a_new_one(self):
        self.follows(THREE_ITEMS, "ALTER TABLE items DROP id, ADD token uuid PRIMARY KEY DEFAULT gen_random_uuid()",
                     "DELETE FROM items WHERE v = 'a'")

    def test_table_gains_a_key(self):
        self.follows("CREATE TABLE items AS SELECT 'a' AS v FROM generate_series(1, 3); ALTER TABLE items REPLICA IDENTITY FULL",
                     "ALTER TABLE items ADD id serial PRIMARY KEY, REPLICA IDENTITY DEFAULT", "UPDATE items SET v = 'b' WHERE id = 2")


class Partitions(MigrationCase):
    def test_attached_with_rows(self):
        self.follows(FILLED_PARTITIONS, "CREATE TABLE high (LIKE items INCLUDING ALL); INSERT INTO high VALUES (2001, 'c')",
                     "ALTER TABLE items ATTACH PARTITION high FOR VALUES FROM (2000) TO (3000)")

    def test_attached_with_another_column_order(self):
        self.follows(FILLED_PARTITIONS, """CREATE TABLE high (v text, id int PRIMARY KEY); INSERT INTO high VALUES ('c', 2001), ('d', 2002);
                     ALTER TABLE items ATTACH PARTITION high FOR VALUES FROM (2000) TO (3000)""", "UPDATE items SET v = 'e' WHERE id = 2001")

    def test_detached(self):
        self.follows(FILLED_PARTITIONS, "ALTER TABLE items DETACH PARTITION low")

    def test_dropped(self):
        self.follows(FILLED_PARTITIONS, "DROP TABLE low")

    def test_truncated(self):
        self.follows(FILLED_PARTITIONS, "TRUNCATE low")

    def test_detached_changed_and_attached_in_one_transaction(self):
        self.follows(FILLED_PARTITIONS, """ALTER TABLE items DETACH PARTITION low; UPDATE low SET v = 'changed';
                     ALTER TABLE items ATTACH PARTITION low FOR VALUES FROM (0) TO (1000)""")

    def test_created_filled_and_dropped_while_the_daemon_is_down(self):
        job = self.mirror(FILLED_PARTITIONS)
        with job.down():
            job.source("CREATE TABLE high PARTITION OF items DEFAULT", "INSERT INTO items VALUES (2001, 'c')", "DROP TABLE high")
        job.converges("items")


@both_ways
class Tables(MirrorCase):
    def test_renamed(self):
        job = self.mirror(THREE_ITEMS, ["public.*"])
        job.source("UPDATE items SET v = 'x' WHERE id = 1; ALTER TABLE items RENAME TO goods; DELETE FROM goods WHERE id = 2")
        job.converges("goods")
        job.wait(lambda: not job.target.columns("items"), "the old name to go")

    def test_moved_to_another_schema(self):
        job = self.mirror(THREE_ITEMS + ALL_TABLES, publication="own")
        job.source("CREATE SCHEMA archive; ALTER TABLE items SET SCHEMA archive", "INSERT INTO archive.items VALUES (4, 'd')")
        job.converges("archive.items")

    def test_renamed_written_and_renamed_back_in_one_transaction(self):
        job = self.mirror(THREE_ITEMS + ALL_TABLES, publication="own")
        job.source("ALTER TABLE items RENAME TO busy; INSERT INTO busy VALUES (4, 'd'); ALTER TABLE busy RENAME TO items")
        job.converges("items")

    def test_names_are_swapped(self):
        job = self.mirror(THREE_ITEMS + SECOND, ["items", "second"])
        job.source(SWAP + "INSERT INTO items VALUES ('y', 2); DELETE FROM second WHERE id = 1")
        job.converges("items", "second")

    def test_replaced_by_a_rebuilt_copy(self):
        job = self.mirror(THREE_ITEMS)
        job.source("""CREATE TABLE rebuilt (id bigint PRIMARY KEY, v text); INSERT INTO rebuilt SELECT id, upper(v) FROM items WHERE id > 1;
                      DROP TABLE items; ALTER TABLE rebuilt RENAME TO items""", "INSERT INTO items VALUES (4, 'D')")
        job.converges("items")

    def test_dropped_and_created_empty(self):
        job = self.mirror(THREE_ITEMS)
        job.source("DROP TABLE items", ITEMS)
        job.converges("items")

    def test_dropped_table_stays_at_the_target(self):
        job = self.mirror(THREE_ITEMS, ["public.*"])
        job.source("DROP TABLE items", SECOND)
        job.converges("second")
        self.assertEqual(job.target.value("SELECT count(*) FROM items"), 3)


if __name__ == "__main__":
    main()
