# SPDX-License-Identifier: Apache-2.0
"""Changes that hide from the catalog or the stream, data that only the target has, and queues of held events."""
from tests.servers.postgres.mirror_case import ITEMS, PARTITIONS, THREE_ITEMS, MirrorCase
from tests.support.command_line import main

USERS = "CREATE TABLE items (id int PRIMARY KEY, secret text)"


class HiddenChanges(MirrorCase):
    def test_transaction_is_open_when_its_table_is_published(self):
        job = self.mirror(THREE_ITEMS + "CREATE TABLE late (id int PRIMARY KEY)")
        with job.source.session() as writer:
            writer("BEGIN; INSERT INTO late VALUES (1)")
            job.capture["tables"].append("late")
            job.reload()
            job.complains("late.*waits for the transaction")
            job.others_flow()
            writer("COMMIT")
        job.converges("late")

    def partitions_outlive(self, *migration, **options):
        """The server's cache for a partition is not cleared when its root changes."""
        job = self.mirror(PARTITIONS + "CREATE SCHEMA away;" + options.pop("setup", ""), **options)
        job.source(*migration)
        for number in (2, 1002, 3):
            job.converges("items")
            job.source(f"INSERT INTO items VALUES ({number}, 'later')")
        job.converges("items")

    def test_partitioned_table_is_written_under_another_name(self):
        self.partitions_outlive("INSERT INTO items VALUES (1001, 'a')",
                                "ALTER TABLE items RENAME TO work; INSERT INTO work VALUES (1, 'a'); ALTER TABLE work RENAME TO items")

    def test_partitioned_table_is_written_outside_its_published_schema(self):
        self.partitions_outlive("ALTER TABLE items SET SCHEMA away; INSERT INTO away.items VALUES (1, 'a'); ALTER TABLE away.items SET SCHEMA public",
                                setup="CREATE PUBLICATION own FOR TABLES IN SCHEMA public WITH (publish_via_partition_root)", publication="own")

    def test_default_is_followed_by_a_vacuum(self):
        job = self.mirror(THREE_ITEMS, idle_interval="1h")
        job.source("ALTER TABLE items ADD n int DEFAULT 5", "VACUUM FULL items", "INSERT INTO items VALUES (4, 'd', 1)")
        job.converges("items")

    def test_enum_label_is_added_used_and_renamed(self):
        job = self.job("CREATE TYPE mood AS ENUM ('ok'); CREATE TABLE items (id int PRIMARY KEY, one mood); CREATE TABLE lists (id int PRIMARY KEY, "
                       "one mood[])", ["items", "lists"]).start()
        job.converges("items", "lists", as_text=["one"])
        with job.down():
            job.source("ALTER TYPE mood ADD VALUE 'x'", "INSERT INTO items VALUES (1, 'x'); INSERT INTO lists VALUES (1, '{x}')",
                       "ALTER TYPE mood RENAME VALUE 'x' TO 'y'")
        job.converges("items", "lists", as_text=["one"])

    def test_character_without_an_equivalent_holds_only_its_table(self):
        job = self.mirror(THREE_ITEMS, source_options="ENCODING WIN1252")
        job.source(r"INSERT INTO items VALUES (4, convert_from('\x81', 'WIN1252'))")
        job.holds("items", "WIN1252")
        job.source("DELETE FROM items WHERE id = 4")
        job.converges("items")

    def test_failing_read_of_a_table_without_a_key_is_reported(self):
        job = self.job(r"""CREATE TABLE items (v text); ALTER TABLE items REPLICA IDENTITY FULL; INSERT INTO items SELECT generate_series(1, 2000);
                           INSERT INTO items VALUES (convert_from('\x81', 'WIN1252'))""", source_options="ENCODING WIN1252", snapshot_chunk_rows=100)
        job.start().holds("items", "WIN1252")

    def test_schema_without_usage_holds_only_its_table(self):
        job = self.job("CREATE SCHEMA closed; CREATE TABLE closed.items (id int PRIMARY KEY); CREATE PUBLICATION own FOR ALL TABLES",
                       publication="own")
        user = job.role("REPLICATION")
        job.source(f"GRANT SELECT ON other, closed.items TO {user}")
        job.capture.update(connection=job.source.uri(user), tables=["public.other", "closed.items"])
        job.follow(job.start().holds("closed.items", "may not read", "GRANT USAGE"))
        job.converges("closed.items")


class ExcludedColumns(MirrorCase):
    def test_inheritance_child(self):
        job = self.job(USERS + "; CREATE TABLE child (PRIMARY KEY (id)) INHERITS (items); INSERT INTO child VALUES (1, 's')",
                       exclude_columns=["public.items.secret"]).start()
        job.converges("child", without=["secret"])

    def test_detached_partition(self):
        job = self.job(USERS + " PARTITION BY RANGE (id); CREATE TABLE low PARTITION OF items DEFAULT; INSERT INTO items VALUES (1, 's')",
                       ["public.*"], exclude_columns=["public.items.secret"]).start()
        job.converges("items", without=["secret"])
        job.source("ALTER TABLE items DETACH PARTITION low")
        job.converges("items", "low", without=["secret"])


class TargetsOwnData(MirrorCase):
    def test_reload_keeps_a_column_that_only_the_target_has(self):
        job = self.mirror(THREE_ITEMS)
        job.target("ALTER TABLE items ADD note text; UPDATE items SET note = 'mine'")
        job.source("ALTER TABLE items ADD n int DEFAULT 7")
        job.wait(lambda: "n" in job.target.columns("items") and job.target("SELECT FROM items WHERE n = 7"), "the reload")
        self.assertEqual(job.target("SELECT DISTINCT note, n FROM items"), [("mine", 7)])

    def test_dropped_column_returns_without_its_values(self):
        job = self.mirror(THREE_ITEMS, target=ITEMS)
        job.source("ALTER TABLE items DROP v")
        # A start checks the catalog. A source that sees both migrations in one check takes a snapshot itself.
        job.crash()
        job.settle()
        job.source("ALTER TABLE items ADD v text")
        job.follow_snapshots(job.holds("items", "old values", "snapshot"))
        job.converges("items")

    def test_rounding_can_be_allowed(self):
        job = self.job("CREATE TABLE items (id int PRIMARY KEY, v numeric); INSERT INTO items VALUES (1, 0.126)",
                       target="CREATE TABLE items (id int PRIMARY KEY, v numeric(9, 2))")
        job.start().holds("items", "allow_rounding")
        job.sink["allow_rounding"] = True
        job.reload()
        job.wait(lambda: job.target("SELECT FROM items WHERE v = 0.13"), "the rounded value")

    def test_view(self):
        job = self.mirror(THREE_ITEMS, target="CREATE TABLE stored (id int PRIMARY KEY, v text); CREATE VIEW items AS TABLE stored")
        job.source("UPDATE items SET v = 'z'")
        job.converges("items")


class HeldQueue(MirrorCase):
    def test_migrations_are_applied_one_hint_at_a_time(self):
        job = self.mirror(THREE_ITEMS, target=ITEMS)
        for change in ("ADD x int; UPDATE items SET x = 1", "RENAME x TO y; UPDATE items SET y = 2 WHERE id = 1"):
            job.source("ALTER TABLE items " + change)
            job.settle()
        job.holds("items", "no column", 'ADD "x"')
        job.target("ALTER TABLE items ADD x int")
        job.holds("items", "renamed", 'RENAME "x" TO "y"')
        job.target("ALTER TABLE items RENAME x TO y")
        job.converges("items")

    def test_tables_that_wait_for_each_other(self):
        schema = ITEMS + "CREATE TABLE children (id int PRIMARY KEY, item int REFERENCES items);"
        job = self.job(schema + "INSERT INTO items VALUES (1); INSERT INTO children VALUES (1, 1)", ["items", "children"], target=schema)
        job.sink["fire_triggers"] = True
        job.start().converges("items", "children")
        with job.down():
            job.source("INSERT INTO items VALUES (2); INSERT INTO children VALUES (2, 2); DELETE FROM children WHERE id = 1; "
                       "DELETE FROM items WHERE id = 1")
        job.converges("items", "children")

    def test_dropped_table_keeps_its_queued_changes(self):
        job = self.mirror(THREE_ITEMS, target=ITEMS + "ALTER TABLE items ADD CONSTRAINT small CHECK (id < 9)")
        job.source("INSERT INTO items VALUES (9, 'last')")
        job.holds("items", "small")
        job.source("DROP TABLE items")
        job.settle()
        job.target("ALTER TABLE items DROP CONSTRAINT small")
        job.wait(lambda: job.target("SELECT FROM items WHERE id = 9"), "the queued row")

    def test_split_event_that_a_transform_rejects(self):
        job = self.job(THREE_ITEMS, large_events="split")
        job.capture_options = 'max_record_bytes = "64KiB"'
        job.sink_options = 'transforms = [{type = "filter", drop = {tombstone = true}}]'
        job.start().converges("items")
        job.source("INSERT INTO items VALUES (4, repeat('x', 200000))")
        job.complains("items.*parts", "snapshot")


class SlowSink(MirrorCase):
    whole_transactions = True

    def stalls(self, schema):
        job = self.job(schema + "; INSERT INTO items SELECT n, (SELECT string_agg(md5(n || '-' || m), '') FROM generate_series(1, 30) m) "
                       "FROM generate_series(1, 8000) n", snapshot_chunk_rows=200)
        job.capture_options = "batching.max_records = 200"
        job.capture_topic += '\nretention.hard_bytes = "2MiB"\nsegment_bytes = "1MiB"'
        job.target("CREATE TABLE items (id int PRIMARY KEY, v text)")
        job.sink_options = "rate_limit.records_per_second = 100"
        job.start().complains("sink_behind")
        job.sink_options = ""
        job.reload()
        job.converges("items")
        self.assertEqual(job.daemon.log().count('reading the snapshot of "public"."items"\n'), 1)

    def test_source_waits_and_resumes_its_snapshot(self):
        self.stalls(ITEMS)

    def test_source_waits_without_restarting_a_table_without_a_key(self):
        self.stalls("CREATE TABLE items (id int, v text); ALTER TABLE items REPLICA IDENTITY FULL")


if __name__ == "__main__":
    main()
