# SPDX-License-Identifier: Apache-2.0
"""What the source captures: publications, replica identities, privileges, patterns and exclusions."""
from tests.servers.postgres.database import TOASTED
from tests.servers.postgres.mirror_case import ALL_TABLES, ITEMS, THREE_ITEMS, MirrorCase, both_ways, since
from tests.support.command_line import main

SCHEMA_PUBLICATION = "CREATE PUBLICATION own FOR TABLES IN SCHEMA public;"
DOUBLED = "CREATE TABLE items (id int NOT NULL, n int, twice int NOT NULL GENERATED ALWAYS AS (id * 2) {});"
FRESH = "CREATE TABLE fresh (id int PRIMARY KEY); INSERT INTO fresh VALUES (1);"
SECRETS = "CREATE TABLE items (id int PRIMARY KEY, v text, secret text); INSERT INTO items VALUES (1, 'a', 'hunter2');"


def read_as_ordinary_user(job, grants="SELECT ON items"):
    user = job.role("REPLICATION")
    job.source(f"GRANT SELECT ON other TO {user}; GRANT {grants} TO {user}")
    job.capture["connection"] = job.source.uri(user)
    return user


class ReplicaIdentity(MirrorCase):
    """Publishing a table must never make the application's UPDATE or DELETE fail."""

    def stays_writable(self, schema, cause="identity|key|generated"):
        job = self.job(schema + "INSERT INTO items (id, n) VALUES (1, 1), (2, 2), (3, 3)", ["public.*"]).start()
        job.converges_or_holds("items", cause)
        job.source("UPDATE items SET n = 7 WHERE id = 1", "UPDATE items SET id = 4 WHERE id = 2", "DELETE FROM items WHERE id = 3")
        return job, job.converges_or_holds("items", cause)

    def is_cured_by_its_hint(self, schema):
        job, complaint = self.stays_writable(schema)
        if complaint:
            self.assertTrue(job.follow(complaint), f"the hint has no command: {complaint}")
        job.source("UPDATE items SET n = 8")
        job.converges("items")

    def test_full_identity_covers_a_generated_column(self):
        self.stays_writable(DOUBLED.format("STORED") + "ALTER TABLE items ADD PRIMARY KEY (id), REPLICA IDENTITY FULL;")

    @since(18)
    def test_full_identity_covers_a_virtual_column(self):
        self.stays_writable(DOUBLED.format("VIRTUAL") + "ALTER TABLE items ADD PRIMARY KEY (id), REPLICA IDENTITY FULL;")

    def test_generated_column_is_added_to_a_published_table(self):
        job = self.mirror(THREE_ITEMS + "ALTER TABLE items REPLICA IDENTITY FULL")
        job.source("ALTER TABLE items ADD twice int GENERATED ALWAYS AS (id * 2) STORED", "UPDATE items SET v = 'x'")
        job.arrives("items")
        if "twice" not in job.target.columns("items"):
            job.complains("mirror.generated.*twice")
            job.target("ALTER TABLE items ADD twice int GENERATED ALWAYS AS (id * 2) STORED")
            job.source("UPDATE items SET v = 'y'")
        job.converges("items")

    def test_key_is_a_generated_column(self):
        self.stays_writable(DOUBLED.format("STORED") + "ALTER TABLE items ADD PRIMARY KEY (twice);")

    def test_identity_index_is_on_a_generated_column(self):
        self.stays_writable(DOUBLED.format("STORED") + """CREATE UNIQUE INDEX by_twice ON items (twice);
                            ALTER TABLE items REPLICA IDENTITY USING INDEX by_twice;""")

    def test_table_has_no_key(self):
        self.is_cured_by_its_hint("CREATE TABLE items (id int, n int);")

    def test_identity_is_nothing(self):
        self.is_cured_by_its_hint("CREATE TABLE items (id int PRIMARY KEY, n int); ALTER TABLE items REPLICA IDENTITY NOTHING;")

    def test_key_is_deferrable(self):
        self.is_cured_by_its_hint("CREATE TABLE items (id int PRIMARY KEY DEFERRABLE, n int);")

    def test_keys_exist_only_on_the_partitions(self):
        self.is_cured_by_its_hint("""CREATE TABLE items (id int, n int) PARTITION BY RANGE (id);
            CREATE TABLE low PARTITION OF items (PRIMARY KEY (id)) DEFAULT; ALTER TABLE items REPLICA IDENTITY FULL;""")

    def test_partition_lacks_the_full_identity_of_its_parent(self):
        self.is_cured_by_its_hint("""CREATE TABLE items (id int, n int) PARTITION BY RANGE (id);
            CREATE TABLE low PARTITION OF items DEFAULT; ALTER TABLE items REPLICA IDENTITY FULL;""")


class Publication(MirrorCase):
    def misses_nothing(self, publication, leave, rejoin, table="items"):
        job = self.mirror(THREE_ITEMS + publication, publication="own")
        with job.down():
            job.source(leave, f"UPDATE {table} SET v = 'unseen' WHERE id = 1; DELETE FROM {table} WHERE id = 2", rejoin,
                       "INSERT INTO items VALUES (4, 'd')")
        job.converges("items")

    def test_table_leaves_and_returns(self):
        self.misses_nothing("CREATE PUBLICATION own FOR TABLE items, other", "ALTER PUBLICATION own DROP TABLE items",
                            "ALTER PUBLICATION own ADD TABLE items")

    @since(15)
    def test_schema_leaves_and_returns(self):
        self.misses_nothing(SCHEMA_PUBLICATION, "ALTER PUBLICATION own DROP TABLES IN SCHEMA public",
                            "ALTER PUBLICATION own ADD TABLES IN SCHEMA public")

    @since(15)
    def test_table_leaves_the_schema_and_returns(self):
        self.misses_nothing(SCHEMA_PUBLICATION, "CREATE SCHEMA away; ALTER TABLE items SET SCHEMA away",
                            "ALTER TABLE away.items SET SCHEMA public", "away.items")

    def test_table_is_unlogged_for_a_while(self):
        self.misses_nothing(ALL_TABLES, "ALTER TABLE items SET UNLOGGED", "ALTER TABLE items SET LOGGED")

    def test_only_inserts_are_published_for_a_while(self):
        self.misses_nothing(ALL_TABLES, "ALTER PUBLICATION own SET (publish = 'insert')",
                            "ALTER PUBLICATION own SET (publish = 'insert, update, delete, truncate')")

    @since(18)
    def test_recreated(self):
        self.misses_nothing(ALL_TABLES, "DROP PUBLICATION own", ALL_TABLES)

    def test_dropped(self):
        job = self.mirror(THREE_ITEMS)
        job.source("DROP PUBLICATION sluice_capture", "INSERT INTO items VALUES (4, 'd')")
        job.wait(lambda: not job.differences("items") or any("slot_lost" in found.code for found in job.complaints()),
                 "a new start or slot_lost")
        if job.differences("items"):
            job.complains("slot_lost", "slot")
            job.capture["slot"] += "_new"
            job.reload()
        job.source("INSERT INTO items VALUES (5, 'e')")
        job.converges("items")

    @since(15)
    def test_row_with_a_toast_value_enters_the_row_filter(self):
        job = self.job(ITEMS + f"INSERT INTO items VALUES (1, {TOASTED}); CREATE PUBLICATION own FOR TABLE other, items WHERE (id > 10)",
                       publication="own").start()
        job.converges("items", where="id > 10")
        job.source("UPDATE items SET id = 11")
        if complaint := job.converges_or_holds("items", "TOAST|value|identity"):
            self.assertTrue(job.follow(complaint), f"the hint has no command: {complaint}")
        job.converges("items")

    @since(18)
    def test_published_generated_column_is_in_the_snapshot(self):
        job = self.mirror(DOUBLED.format("STORED") + """ALTER TABLE items ADD PRIMARY KEY (id); INSERT INTO items VALUES (1, 1);
                          CREATE PUBLICATION own FOR TABLE items, other WITH (publish_generated_columns = stored)""", publication="own")
        job.source("INSERT INTO items VALUES (2, 2)")
        job.converges("items")
        self.assertEqual(job.target("SELECT twice FROM items ORDER BY id"), [(2,), (4,)])

    def test_inheritance_children_are_tables_of_their_own(self):
        job = self.mirror(THREE_ITEMS + "CREATE TABLE old_items (PRIMARY KEY (id)) INHERITS (items); INSERT INTO old_items VALUES (1, 'old')")
        job.converges("old_items")
        job.source("CREATE TABLE new_items (extra int, PRIMARY KEY (id)) INHERITS (items); INSERT INTO new_items VALUES (1, 'new', 5)",
                   "UPDATE items SET v = v || '!'")
        job.converges("items", "old_items", "new_items")


@both_ways
class TroubleWithOneTable(MirrorCase):
    def test_listed_table_is_dropped(self):
        job = self.mirror(THREE_ITEMS)
        job.source("DROP TABLE items")
        job.holds("items", "exist|dropped", "tables")
        job.crash()
        job.holds("items", "exist|dropped", "tables")
        job.source(ITEMS + "INSERT INTO items VALUES (9, 'z')")
        job.converges("items")

    def test_listed_table_is_renamed(self):
        job = self.mirror(THREE_ITEMS)
        job.source("ALTER TABLE items RENAME TO goods", "INSERT INTO goods VALUES (4, 'd')")
        self.assertTrue(job.complains("exist|renamed", "tables").names("items"))
        job.others_flow()
        job.capture["tables"] = ["goods", "other"]
        job.reload()
        job.converges("goods")

    def test_new_table_has_no_grant(self):
        job = self.job(THREE_ITEMS + ALL_TABLES, publication="own")
        user = read_as_ordinary_user(job)
        job.start().converges("items")
        job.source(FRESH)
        job.holds("fresh", "SELECT|permission|privilege|read", "GRANT")
        job.source("INSERT INTO fresh VALUES (2)", f"GRANT SELECT ON fresh TO {user}")
        job.converges("fresh")

    def test_new_table_appears_during_a_write_transaction(self):
        job = self.mirror(THREE_ITEMS, ["public.*"])
        with job.source.session() as writer:
            writer("BEGIN; INSERT INTO items VALUES (4, 'd')")
            job.source(FRESH)
            job.wait(lambda: job.state("capture", "fresh"), "the source to notice the table")
            job.others_flow()
            writer("INSERT INTO fresh VALUES (2); COMMIT")
        job.converges("items", "fresh")

    def test_table_is_published_after_an_open_transaction_wrote_to_it(self):
        job = self.mirror(THREE_ITEMS + FRESH)
        with job.source.session() as writer:
            writer("BEGIN; INSERT INTO fresh VALUES (2)")
            job.capture["tables"].append("fresh")
            job.reload()
            job.others_flow()
            writer("INSERT INTO fresh VALUES (3); COMMIT")
        job.converges("fresh")

    def test_table_is_locked_when_its_snapshot_is_due(self):
        job = self.mirror(THREE_ITEMS)
        job.target("DELETE FROM items")
        with job.source.session() as migration:
            migration("BEGIN; LOCK items")
            job.snapshot("items")
            job.others_flow()
            migration("COMMIT")
        job.converges("items")

    def repair_encoding(self, job):
        complaint = job.holds("items", "UTF|encoding")
        job.source("UPDATE items SET v = 'repaired' WHERE id = 4")
        job.follow_snapshots(complaint)
        job.converges("items")

    def test_changed_row_is_not_utf8(self):
        job = self.mirror(THREE_ITEMS, source_options="ENCODING SQL_ASCII")
        job.source(r"INSERT INTO items VALUES (4, E'caf\xe9')")
        self.repair_encoding(job)

    def test_existing_row_is_not_utf8(self):
        job = self.job(THREE_ITEMS + r"INSERT INTO items VALUES (4, E'caf\xe9')", source_options="ENCODING SQL_ASCII")
        self.repair_encoding(job.start())

    def test_listed_name_is_a_view(self):
        job = self.job(THREE_ITEMS + "CREATE VIEW recent AS TABLE items", ["items", "recent"]).start()
        self.assertTrue(job.complains(r"\bview\b").names("recent"))
        job.converges("items")


class LeastPrivilege(MirrorCase):
    @since(15)
    def test_select_on_the_published_columns_only(self):
        job = self.job(SECRETS + "CREATE PUBLICATION own FOR TABLE other, items (id, v)", publication="own")
        read_as_ordinary_user(job, "SELECT (id, v) ON items")
        job.start().converges("items", without=["secret"])

    def test_select_on_all_but_the_excluded_columns(self):
        job = self.job(SECRETS + ALL_TABLES, publication="own", exclude_columns=["public.items.secret"])
        read_as_ordinary_user(job, "SELECT (id, v) ON items")
        job.start().converges("items", without=["secret"])

    def test_row_security_policy(self):
        job = self.job(THREE_ITEMS + ALL_TABLES + "ALTER TABLE items ENABLE ROW LEVEL SECURITY; CREATE POLICY one ON items USING (id = 1)",
                       publication="own")
        user = read_as_ordinary_user(job)
        job.daemon.deploy_all(job.files())
        self.assertIn("BYPASSRLS", job.daemon.output("doctor"))
        job.start().holds("items", "security", "BYPASSRLS")
        job.source(f"ALTER ROLE {user} BYPASSRLS")
        job.converges("items")

    def outlasts(self, *timeouts):
        job = self.job(ALL_TABLES + """CREATE TABLE items AS SELECT n, repeat('x', 500) AS v FROM generate_series(1, 4000) n;
                       ALTER TABLE items REPLICA IDENTITY FULL""", publication="own", snapshot_chunk_rows=100)
        user = read_as_ordinary_user(job)
        job.source(*(f"ALTER ROLE {user} SET {timeout} = '400ms'" for timeout in timeouts))
        job.capture_options = "rate_limit.records_per_second = 1500\nbatching.max_records = 100"
        job.start().converges("items")
        self.assertLess(job.records(), 4200)

    def test_snapshot_outlasts_the_timeouts_of_the_user(self):
        self.outlasts("statement_timeout", "idle_in_transaction_session_timeout")

    @since(17)
    def test_snapshot_outlasts_the_transaction_timeout(self):
        self.outlasts("transaction_timeout")


class Selection(MirrorCase):
    SALES = "CREATE SCHEMA sales; CREATE TABLE sales.orders (id int PRIMARY KEY, secret text); INSERT INTO sales.orders VALUES (1, 'hunter2');"

    def captured(self, job):
        return sorted(f"{table['schema']}.{table['name']}" for table in job.act("tables")["tables"])

    def assert_no_secret_in_the_log(self, job):
        for topic, end in job.topic_ends().items():
            if end:
                self.assertNotIn("hunter2", job.daemon.request("GET", f"topics/{topic}/records"))

    def test_pattern_takes_the_tables_of_one_schema(self):
        job = self.mirror(THREE_ITEMS + self.SALES + "CREATE VIEW recent AS TABLE items", ["public.*"])
        job.source(FRESH)
        job.converges("fresh")
        self.assertEqual(self.captured(job), ["public.fresh", "public.items", "public.other"])
        self.assertEqual(job.complaints(), [])

    def test_whole_database_without_some_tables(self):
        job = self.mirror(THREE_ITEMS + self.SALES + "CREATE TABLE tmp_keyless AS SELECT 1 AS n", ["*.*"], exclude_tables=["public.tmp_*"])
        job.source("CREATE TABLE tmp_later (id int PRIMARY KEY); INSERT INTO tmp_later VALUES (1); UPDATE tmp_keyless SET n = 2", FRESH)
        job.converges("fresh", "sales.orders")
        self.assertEqual(self.captured(job), ["public.fresh", "public.items", "public.other", "sales.orders"])
        self.assertEqual(job.target("SELECT tablename FROM pg_tables WHERE tablename ~ '^tmp_'"), [])

    def test_table_is_excluded_from_an_existing_publication(self):
        job = self.mirror(THREE_ITEMS + self.SALES + ALL_TABLES, publication="own", exclude_tables=["sales.*"])
        job.source("INSERT INTO sales.orders VALUES (2, 'hunter2')")
        job.others_flow()
        self.assert_no_secret_in_the_log(job)

    def test_excluded_columns_never_reach_the_log(self):
        job = self.job(SECRETS + self.SALES + "ALTER TABLE items REPLICA IDENTITY FULL", ["*.*"], exclude_columns=["*.*.secret"]).start()
        job.converges("items", "sales.orders", without=["secret"])
        job.source("UPDATE items SET v = 'b'; INSERT INTO items VALUES (2, 'c', 'hunter2'); DELETE FROM items WHERE id = 1")
        job.converges("items", without=["secret"])
        self.assert_no_secret_in_the_log(job)

    def test_renamed_excluded_column_stays_excluded(self):
        job = self.job(SECRETS, exclude_columns=["public.items.secret"]).start()
        job.converges("items", without=["secret"])
        job.source("ALTER TABLE items RENAME secret TO token; INSERT INTO items VALUES (2, 'b', 'hunter2')")
        job.arrives("items", without=["token"])
        job.crash()
        job.snapshot("items")
        job.source("INSERT INTO items VALUES (3, 'c', 'hunter2')")
        job.settle()
        job.arrives("items", without=["token"])
        self.assert_no_secret_in_the_log(job)

    def test_excluded_column_of_a_renamed_table_stays_excluded(self):
        job = self.job(SECRETS, ["public.*"], exclude_columns=["public.items.secret"]).start()
        job.converges("items", without=["secret"])
        job.source("ALTER TABLE items RENAME TO goods; INSERT INTO goods VALUES (2, 'b', 'hunter2')")
        job.arrives("goods", without=["secret"])
        self.assert_no_secret_in_the_log(job)

    DRAFT = "CREATE TABLE draft (LIKE items INCLUDING ALL); ALTER TABLE draft RENAME secret TO token;"

    def holds_until_the_new_name_is_excluded(self, job):
        job.holds("items", "lacks a column.*secret", "exclude_columns")
        job.settle()
        with job.down():
            job.source("INSERT INTO items VALUES (3, 'c', 'hunter2')")
        job.holds("items", "lacks a column.*secret", "exclude_columns")
        job.capture["exclude_columns"] = ["public.items.token"]
        job.reload()
        job.converges("items", without=["token"])
        job.source("INSERT INTO items VALUES (4, 'd', 'hunter2')")
        job.arrives("items", without=["token"])
        self.assert_no_secret_in_the_log(job)

    def test_replacement_without_the_excluded_column_is_held(self):
        job = self.job(SECRETS + ALL_TABLES, ["public.*"], publication="own", exclude_columns=["*.*.secret"]).start()
        job.converges("items", without=["secret"])
        swap = "INSERT INTO draft TABLE items; DROP TABLE items; ALTER TABLE draft RENAME TO items"
        job.source("CREATE TABLE draft (LIKE items INCLUDING ALL);" + swap)
        job.converges("items", without=["secret"])
        job.source(self.DRAFT + swap)
        self.holds_until_the_new_name_is_excluded(job)

    def test_entry_without_a_schema_accepts_a_namesake_without_the_column(self):
        job = self.job(SECRETS, ["*.*"], exclude_columns=["items.secret"]).start()
        job.converges("items", without=["secret"])
        job.source("CREATE SCHEMA sales; CREATE TABLE sales.items (id int PRIMARY KEY); INSERT INTO sales.items VALUES (1)")
        job.converges("sales.items")

    def test_entry_without_a_schema_guards_a_vacant_name(self):
        self.guards_a_vacant_name("items.secret")

    def test_captured_table_that_takes_a_vacant_name_without_its_excluded_column_is_held(self):
        self.guards_a_vacant_name("public.items.secret")

    def guards_a_vacant_name(self, entry):
        job = self.job(SECRETS + self.DRAFT, ["public.*"], exclude_columns=[entry]).start()
        job.converges("items", without=["secret"])
        job.source("DROP TABLE items")
        job.wait(lambda: job.state(job.source_key, "items") is None, "the drop to be noticed")
        job.source("ALTER TABLE draft RENAME TO items; INSERT INTO items VALUES (2, 'b', 'hunter2')")
        self.holds_until_the_new_name_is_excluded(job)

    def test_excluded_key_column_holds_the_table(self):
        self.job(SECRETS, exclude_columns=["public.items.id"]).start().holds("items", "key|identity", "exclude_columns")

    def test_mirror_of_a_mirror(self):
        first = self.mirror(THREE_ITEMS)
        second = self.job("SELECT", ["public.*"])
        second.source = first.target
        second.capture["connection"] = first.target.uri()
        second.start().converges("items")
        first.source("ALTER TABLE items ADD priority int DEFAULT 5", "INSERT INTO items VALUES (4, 'd', 1)")
        first.converges("items")
        second.converges("items")
        self.assertEqual(self.captured(second), ["public.items", "public.other"])
        self.assertEqual(first.complaints() + second.complaints(), [])


if __name__ == "__main__":
    main()
