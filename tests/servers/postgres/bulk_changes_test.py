# SPDX-License-Identifier: Apache-2.0
"""Migrations that need no snapshot with `mirror_protocol = 3` or Debezium's envelope, and similar ones that still do."""
import re

from tests.servers.postgres.debezium_test import DebeziumCase
from tests.servers.postgres.mirror_case import PARTITIONS, THREE_ITEMS, MirrorCase, both_ways, since
from tests.support.command_line import main

FILLED = PARTITIONS + "INSERT INTO items VALUES (0, 'a'), (999, 'b'), (1000, 'c'), (1999, 'd');"
REGIONS = """CREATE TABLE items (region text, day date, n int) PARTITION BY LIST (region);
    CREATE TABLE north PARTITION OF items FOR VALUES IN ('n', 'it''s, (odd)', NULL);
    CREATE TABLE south PARTITION OF items FOR VALUES IN ('s') PARTITION BY RANGE (day);
    CREATE TABLE past PARTITION OF south FOR VALUES FROM (MINVALUE) TO ('2024-01-01');
    CREATE TABLE future PARTITION OF south FOR VALUES FROM ('2024-01-01') TO (MAXVALUE);
    CREATE TABLE rest PARTITION OF items DEFAULT;
    ALTER TABLE items REPLICA IDENTITY FULL; ALTER TABLE north REPLICA IDENTITY FULL; ALTER TABLE past REPLICA IDENTITY FULL;
    ALTER TABLE future REPLICA IDENTITY FULL; ALTER TABLE rest REPLICA IDENTITY FULL;
    INSERT INTO items SELECT region, day::date, 1 FROM unnest(ARRAY['n', 'N', 'it''s, (odd)', NULL, 's', '']) region,
                                                       unnest(ARRAY['2023-12-31', '2024-01-01']) day;"""


class BulkCase(MirrorCase):
    def job(self, source, tables=("items",), **options):
        return super().job(source, tables, mirror_protocol=3, **options)

    def snapshots(self, job):
        return job.daemon.log().count('reading the snapshot of "public"."items"')

    def follows(self, job, *transactions, down=False, copies=False, **options):
        before = self.snapshots(job)
        if down:
            with job.down():
                job.source(*transactions)
        else:
            job.source(*transactions)
        job.converges("items", **options)
        self.assertGreater(before, 0)
        self.assertEqual(self.snapshots(job) > before, copies, job.report())


@both_ways
class Defaults(BulkCase):
    def test_constant_defaults_precede_the_rows_that_have_their_columns(self):
        job = self.mirror(THREE_ITEMS)
        self.follows(job, "ALTER TABLE items ADD a bool NOT NULL DEFAULT true; ALTER TABLE items ALTER a DROP DEFAULT",
                     "COMMENT ON TABLE items IS 'x'; COMMENT ON COLUMN items.a IS 'y'")
        self.follows(job, """INSERT INTO items VALUES (4, 'd', false); ALTER TABLE items ADD b int DEFAULT 1; ALTER TABLE items ALTER b SET DEFAULT 2;
                             INSERT INTO items (id, a) VALUES (5, true); UPDATE items SET b = NULL WHERE id = 1""",
                     """ALTER TABLE items ADD c text[] DEFAULT '{"it''s", NULL}', ADD d timestamptz DEFAULT now(), ADD e text DEFAULT '', ADD f int""",
                     "UPDATE items SET id = 6, c = NULL WHERE id = 2", "ALTER TABLE items ADD g jsonb DEFAULT 'null'", down=True)
        job.source("ALTER TABLE items ADD h numeric DEFAULT 1.50", "UPDATE items SET h = 2 WHERE id = 1")
        job.arrives("items")
        self.follows(job, "UPDATE items SET v = 'after a crash'", down=True)

    def test_defaults_that_cannot_be_placed_or_read_are_copied(self):
        job = self.mirror(THREE_ITEMS)
        self.follows(job, "DELETE FROM items WHERE id = 3; ALTER TABLE items ADD a int DEFAULT 1; UPDATE items SET id = 7, a = 2 WHERE id = 1",
                     copies=True)
        self.follows(job, "ALTER TABLE items ADD b text DEFAULT repeat('x', 50000)", copies=True)
        self.follows(job, "ALTER TABLE items ADD c int DEFAULT 1", "UPDATE items SET c = 2 WHERE id = 2", "VACUUM FULL items", down=True, copies=True)


class HiddenDefaults(BulkCase):
    def test_the_default_of_an_excluded_column_is_not_sent(self):
        job = self.mirror(THREE_ITEMS, exclude_columns=["*.*.secret"])
        self.follows(job, "ALTER TABLE items ADD secret text DEFAULT 'hunter2', ADD a int DEFAULT 1", without=["secret"])
        self.assertNotIn("hunter2", job.daemon.request("GET", "topics/db/public.items/records"))

    def test_the_default_of_an_attached_table_is_not_that_of_its_root(self):
        job = self.mirror(FILLED)
        self.follows(job, "ALTER TABLE items ADD a int DEFAULT 1; CREATE TABLE high PARTITION OF items FOR VALUES FROM (2000) TO (3000)")
        self.follows(job, """CREATE TABLE top (LIKE items INCLUDING INDEXES); ALTER TABLE top ADD b int DEFAULT 7; ALTER TABLE items ADD b int;
                             ALTER TABLE items ATTACH PARTITION top FOR VALUES FROM (3000) TO (4000)""", copies=True)


@both_ways
class Partitions(BulkCase):
    def test_a_range_is_removed_before_its_successor_has_rows(self):
        job = self.mirror(FILLED)
        self.follows(job, "CREATE TABLE high PARTITION OF items FOR VALUES FROM (2000) TO (3000)", "INSERT INTO items VALUES (2000, 'e')",
                     "DROP TABLE low", down=True)
        self.follows(job, """UPDATE items SET v = 'f' WHERE id = 2000; ALTER TABLE items DETACH PARTITION middle;
                             CREATE TABLE again PARTITION OF items FOR VALUES FROM (500) TO (2000); INSERT INTO items VALUES (1999, 'new'), (1500, 'g')""")

    def test_lists_and_levels_of_a_table_without_a_key(self):
        job = self.mirror(REGIONS)
        self.follows(job, "DROP TABLE past")
        self.follows(job, "DROP TABLE north", "INSERT INTO items VALUES ('n', '2024-01-01', 2)", down=True)
        self.follows(job, "ALTER TABLE items RENAME region TO area; ALTER TABLE items DETACH PARTITION south")
        self.follows(job, "DROP TABLE rest", copies=True)


class UnplacedPartitions(BulkCase):
    @since(15)
    def test_the_last_rows_of_a_partition_precede_its_removal(self):
        job = self.mirror(FILLED)
        self.follows(job, "CREATE TABLE high PARTITION OF items FOR VALUES FROM (2000) TO (3000)", "INSERT INTO items VALUES (2000, 'e'), (5, 'f')",
                     "ALTER TABLE items DETACH PARTITION low", "INSERT INTO low VALUES (2500, 'detached')", down=True)

    def test_rows_of_an_unnamed_partition_within_the_bounds_are_copied(self):
        job = self.mirror(FILLED + "CREATE TABLE rest PARTITION OF items DEFAULT")
        self.follows(job, "INSERT INTO items VALUES (5000, 'e'); DROP TABLE low; INSERT INTO items VALUES (5001, 'f'), (1, 'g')", copies=True)

    def test_a_partitioned_default_partition_and_a_hash_partition_are_copied(self):
        job = self.mirror(FILLED + """CREATE TABLE rest PARTITION OF items DEFAULT PARTITION BY HASH (id);
                                      CREATE TABLE whole PARTITION OF rest FOR VALUES WITH (MODULUS 1, REMAINDER 0)""")
        self.follows(job, "INSERT INTO items VALUES (5000, 'e')", "DROP TABLE low", "INSERT INTO items VALUES (1, 'f')", copies=True)
        self.follows(job, "DROP TABLE whole", copies=True)


class Throttled(BulkCase):
    def versions(self, job):
        """The positions at which the snapshots of `items` have begun."""
        return set(re.findall(r'version\\*":(\d+)', job.daemon.request("GET", "topics/db/public.items/records?limit=1000")))

    def test_changes_flow_while_a_snapshot_waits(self):
        job = self.job("CREATE TABLE items (id int PRIMARY KEY); INSERT INTO items SELECT generate_series(1, 5000)", snapshot_rows_per_second=10)
        job.start().wait(lambda: job.tables("capture").get("public.items", {}).get("rows_done", 0) >= 20, "two chunks")
        job.others_flow()
        self.assertEqual(job.state("capture", "items"), "snapshot")
        job.capture["snapshot_rows_per_second"] = 0
        job.reload()
        job.converges("items")

    def test_a_snapshot_goes_on_when_the_table_loses_a_partition(self):
        job = self.job(PARTITIONS + """CREATE TABLE high PARTITION OF items FOR VALUES FROM (2000) TO (3000);
                                       INSERT INTO items SELECT generate_series(0, 2999, 25)""", snapshot_rows_per_second=10).start()
        for migration in ("DROP TABLE low; CREATE TABLE again PARTITION OF items FOR VALUES FROM (0) TO (1000); INSERT INTO items VALUES (1)",
                          "DROP TABLE middle"):
            job.wait(lambda: job.tables("capture").get("public.items", {}).get("rows_done", 0) >= 10, "a chunk")
            versions = self.versions(job)
            self.assertTrue(versions)
            job.source(migration)
            job.converges("items")
            self.assertEqual(self.versions(job), versions)
            job.snapshot("items")
            job.wait(lambda: job.state("capture", "items") == "snapshot", "the reload")


class Debezium(DebeziumCase):
    def test_consumers_get_no_rows_and_a_sluice_sink_warns(self):
        job = self.mirror(FILLED)
        before = job.records()
        job.source("ALTER TABLE items ADD a int DEFAULT 1", "UPDATE items SET a = 2 WHERE id = 1000")
        job.complains("no_events.*default")
        job.source("DROP TABLE low")
        job.complains("no_events.*partition", "skipped_operations")
        job.crash()
        job.settle()
        self.assertLessEqual(job.records(), before + 2)  # the crash may repeat the update
        self.assertEqual([complaint for complaint in job.complaints() if complaint.connector == "capture"], [])
        job.capture["debezium.skipped_operations"] = "none"
        job.reload()
        job.snapshot("items")
        job.converges("items")


if __name__ == "__main__":
    main()
