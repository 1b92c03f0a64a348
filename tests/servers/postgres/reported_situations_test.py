# SPDX-License-Identifier: Apache-2.0
"""Situations from public bug reports about other tools that replicate PostgreSQL. Each case links to its report."""
from tests.servers.postgres.database import TOASTED
from tests.servers.postgres.mirror_case import ITEMS, THREE_ITEMS, MirrorCase
from tests.support.command_line import main
from tests.support.postgres_server import VERSION

FULL = "ALTER TABLE items REPLICA IDENTITY FULL;"


class Reports(MirrorCase):
    whole_transactions = True

    def mirrors(self, schema, *transactions, **options):
        job = self.mirror(schema, **options)
        job.source(*transactions)
        job.settle()
        job.converges("items")
        return job

    def test_update_of_a_table_whose_columns_are_all_in_the_key(self):
        # https://github.com/dimitri/pgcopydb/issues/750
        self.mirrors("CREATE TABLE items (id int, name text, PRIMARY KEY (id, name)); INSERT INTO items VALUES (1, 'a'), (1, 'b')",
                     "UPDATE items SET id = id", "UPDATE items SET name = 'c' WHERE name = 'a'")

    def test_update_that_leaves_nothing_to_set(self):
        # https://github.com/dimitri/pgcopydb/issues/426
        self.mirrors(ITEMS + f"INSERT INTO items VALUES (1, {TOASTED})", "UPDATE items SET id = id", "INSERT INTO items VALUES (2, 'b')")

    def test_update_of_a_row_with_an_identity_column(self):
        # https://github.com/dimitri/pgcopydb/issues/941
        schema = "CREATE TABLE items (id int PRIMARY KEY, v text, ticket int GENERATED ALWAYS AS IDENTITY);"
        self.mirrors(schema + "INSERT INTO items VALUES (1, 'a'), (2, 'b')", "UPDATE items SET v = 'c'",
                     "UPDATE items SET ticket = DEFAULT WHERE id = 1", target=schema)

    def test_statement_that_failed_at_the_source(self):
        # https://github.com/dimitri/pgcopydb/issues/932
        self.mirrors("CREATE TABLE items (id int PRIMARY KEY, v varchar(5)); INSERT INTO items VALUES (1, 'a'), (2, 'b')",
                     """DO $$BEGIN UPDATE items SET v = repeat('x', id * 4); EXCEPTION WHEN string_data_right_truncation THEN
                        INSERT INTO items VALUES (3, repeat('''', 5)); END$$""")

    def test_old_row_with_nulls_identifies_the_row(self):
        # https://github.com/dimitri/pgcopydb/pull/706
        self.mirrors("CREATE TABLE items (n int, doc json, place point);" + FULL +
                     """INSERT INTO items VALUES (NULL, NULL, NULL), (NULL, NULL, NULL), (NULL, '{"a": 1}', '(1,2)'), (1, 'null', NULL)""",
                     "UPDATE items SET n = 5 WHERE ctid = '(0,1)'", "DELETE FROM items WHERE doc IS NOT NULL")

    def test_user_may_not_set_the_replication_role(self):
        # https://github.com/dimitri/pgcopydb/issues/1034
        job = self.job(THREE_ITEMS)
        user = job.role()
        job.target(f"GRANT ALL ON SCHEMA public TO {user}")
        job.sink["connection"] = job.target.uri(user)
        job.start().converges("items")
        job.source("DELETE FROM items WHERE id = 1")
        job.converges("items")
        self.assertEqual(job.complaints(), [])

    def test_tsvector_column(self):
        # https://github.com/xataio/pgstream/issues/576
        rows = r"SELECT n, setweight(to_tsvector('simple', 'café it''s a\b ' || n), 'A'), 'a & !b' FROM generate_series({}, {}) n"
        self.mirrors(f"CREATE TABLE items (id int PRIMARY KEY, words tsvector, query tsquery); INSERT INTO items {rows.format(1, 50)}",
                     f"INSERT INTO items {rows.format(51, 100)}", "UPDATE items SET words = '' WHERE id = 1")

    def test_insert_and_delete_of_a_row_in_one_batch(self):
        # https://github.com/PeerDB-io/peerdb/pull/246
        self.mirrors(THREE_ITEMS, """INSERT INTO items SELECT generate_series(10, 60); DELETE FROM items WHERE id % 2 = 0;
                     INSERT INTO items VALUES (2, 'again'), (10, 'again'); DELETE FROM items WHERE id = 10""")

    def test_insert_and_update_with_a_toast_value_in_one_batch(self):
        # https://github.com/PeerDB-io/peerdb/pull/111
        self.mirrors("CREATE TABLE items (id int PRIMARY KEY, n int, doc jsonb, list text[])",
                     f"""INSERT INTO items SELECT generate_series(1, 30), 0, to_jsonb({TOASTED}), ARRAY[{TOASTED}]; UPDATE items SET n = 1;
                         UPDATE items SET doc = NULL WHERE id = 1; UPDATE items SET id = -id WHERE id < 3""")

    def test_second_snapshot_of_tables_with_long_mixed_case_names(self):
        # https://github.com/PeerDB-io/peerdb/pull/2240
        tables = [f'"Order{"X" * 57}{suffix}"' for suffix in "AB"]
        job = self.mirror("".join(f'CREATE TABLE {table} ("Id" int PRIMARY KEY); INSERT INTO {table} VALUES ({number});'
                                  for number, table in enumerate(tables)), tables)
        for table in tables:
            job.target(f"DELETE FROM {table}")
            job.snapshot(table)
        job.converges(*tables)

    def test_new_column_is_backfilled_before_the_source_looks(self):
        # https://github.com/airbytehq/airbyte/issues/80920
        job = self.mirror(THREE_ITEMS)
        with job.down():
            job.source("ALTER TABLE items ADD filled text", "UPDATE items SET filled = v || id")
        job.converges("items")

    def test_delete_from_a_table_with_not_null_columns(self):
        # https://github.com/airbytehq/airbyte/issues/8557
        schema = "CREATE DOMAIN label AS text NOT NULL; CREATE TABLE items (id int PRIMARY KEY, v text NOT NULL, w label);"
        self.mirrors(schema + "INSERT INTO items VALUES (1, 'a', 'b'), (2, 'c', 'd')", "DELETE FROM items WHERE id = 1", target=schema)

    def test_requested_snapshot_of_a_table_that_never_changed(self):
        # https://github.com/debezium/debezium/pull/7306
        job = self.job(THREE_ITEMS, snapshot=False).start()
        job.settle()
        job.snapshot("items")
        job.converges("items")

    def test_requested_snapshot_with_a_generated_column_in_the_middle(self):
        # https://github.com/debezium/debezium/pull/8051
        schema = "CREATE TABLE items (id int PRIMARY KEY, twice int GENERATED ALWAYS AS (id * 2) STORED, v text);"
        job = self.mirror(schema + "INSERT INTO items (id, v) VALUES (1, 'a'), (2, 'b')", target=schema)
        job.target("UPDATE items SET v = 'damaged'")
        job.snapshot("items")
        job.converges("items")

    def test_primary_key_is_dropped_and_duplicates_follow(self):
        # https://github.com/MaterializeInc/materialize/issues/6521
        self.mirrors(THREE_ITEMS, "ALTER TABLE items DROP CONSTRAINT items_pkey, REPLICA IDENTITY FULL", "INSERT INTO items TABLE items",
                     "DELETE FROM items WHERE ctid = '(0,1)'")

    def test_unique_index_on_an_expression_is_no_key(self):
        # https://github.com/apache/flink-cdc/pull/2842
        self.mirrors(f"""CREATE TABLE items (id int NOT NULL, v text); CREATE UNIQUE INDEX ON items (id, coalesce(v, '')); {FULL}
                         INSERT INTO items VALUES (1, NULL), (1, 'a')""", "UPDATE items SET v = 'b' WHERE v IS NULL")

    def test_chunks_of_a_uuid_key(self):
        # https://github.com/apache/flink-cdc/issues/3108
        self.mirrors("CREATE TABLE items (id uuid PRIMARY KEY); INSERT INTO items SELECT md5(n::text)::uuid FROM generate_series(1, 100) n",
                     "DELETE FROM items WHERE id::text < '4'", snapshot_chunk_rows=7)

    def test_chunks_of_a_key_that_does_not_sort_by_bytes(self):
        # https://github.com/risingwavelabs/risingwave/pull/26444
        collation = 'COLLATE "und-x-icu"' if VERSION > 13 else ""  # conda-forge builds version 13 without ICU
        schema = f"""CREATE TYPE size AS ENUM ('small', 'medium', 'large');
                    CREATE TABLE items (name text {collation}, size size, n numeric, PRIMARY KEY (size, name, n));"""
        self.mirrors(schema + r"""INSERT INTO items SELECT * FROM unnest(ARRAY['a', 'B', 'é', 'Z', '', 'it''s', 'a\b']) name,
                     unnest(enum_range(NULL::size)) size, unnest(ARRAY[9, 10, 'NaN'::numeric]) n""", "DELETE FROM items WHERE name = 'B'",
                     target=schema, snapshot_chunk_rows=4)

    def test_row_that_was_inserted_at_the_target_first(self):
        # https://thesev1database.com/cookbook/logical-replication-conflict/
        job = self.mirror(THREE_ITEMS)
        job.target("INSERT INTO items VALUES (4, 'by hand')")
        job.source("INSERT INTO items VALUES (4, 'd'), (5, 'e')")
        job.converges("items")


if __name__ == "__main__":
    main()
