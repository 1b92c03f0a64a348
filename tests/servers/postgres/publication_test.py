# SPDX-License-Identifier: Apache-2.0
"""What the source leaves out, and what it does to a publication when a table is left out."""
from tests.servers.postgres.mirror_case import ALL_TABLES, THREE_ITEMS, MirrorCase
from tests.support.command_line import main

SECRETS = "CREATE TABLE secrets (id int PRIMARY KEY, v text); INSERT INTO secrets VALUES (1, 'hunter2');"
LOSE_KEY = "ALTER TABLE items DROP CONSTRAINT items_pkey"


def published(job):
    return sorted(name for name, in job.source("SELECT tablename FROM pg_publication_tables"))


class Unpublishing(MirrorCase):
    def exclude_items(self, job):
        """A running source could notice the lost key first, and would then report an unfinished snapshot."""
        with job.down():
            job.source(LOSE_KEY)
            job.capture["exclude_tables"] = ["items"]

    def test_an_excluded_table_leaves_the_publication_once_no_other_slot_may_read_it(self):
        job = self.mirror(THREE_ITEMS)
        job.source(f"SELECT pg_create_logical_replication_slot('{job.name}_2', 'pgoutput')")
        self.exclude_items(job)
        job.complains("items.*replica identity", "DROP TABLE")
        job.settle()
        self.assertEqual(published(job), ["items", "other"])
        job.source(f"SELECT pg_drop_replication_slot('{job.name}_2')")
        job.wait(lambda: published(job) == ["other"], "the table to be unpublished")
        job.source("UPDATE items SET v = 'z'")
        job.no_complaints()

    def test_a_publication_named_after_its_slot_minds_only_the_jobs_that_share_it(self):
        first, second = self.job(THREE_ITEMS + SECRETS, ["items", "secrets"]), self.job("SELECT")
        first.capture["publication"] = first.name
        first.source(f"SELECT pg_create_logical_replication_slot('{first.name}_2', 'pgoutput')")
        first.start().converges("items")
        first.capture["tables"].remove("secrets")
        first.reload()
        first.wait(lambda: published(first) == ["items", "other"], "the table to be unpublished")
        second.source = first.source
        second.capture |= {"connection": first.source.uri(), "publication": first.name}
        second.start().converges("items")
        first.capture["exclude_tables"] = ["items"]
        first.reload()
        first.wait(lambda: first.state("capture", "items") is None, "the table to be released")
        self.assertEqual(published(first), ["items", "other"])

    def test_a_users_publication_is_kept_and_doctor_finds_it(self):
        job = self.job(THREE_ITEMS + "CREATE PUBLICATION sluice_capture FOR TABLE items, other")
        job.capture["connection"] = job.source.uri(job.role("REPLICATION BYPASSRLS"))
        job.source("GRANT SELECT ON items, other TO public")
        job.daemon.deploy_all(job.files())
        self.assertRegex(job.daemon.output("doctor"), "capture.*opened successfully")
        job.capture["connection"] = job.source.uri()
        job.start().converges("items")
        self.exclude_items(job)
        job.complains("items.*replica identity", "ALTER PUBLICATION")
        job.settle()
        self.assertEqual(published(job), ["items", "other"])


class Exclusions(MirrorCase):
    def no_secret_has_left(self, job):
        job.settle()
        job.others_flow()
        for topic, end in job.topic_ends().items():
            if end:
                self.assertNotIn("hunter2", job.daemon.request("GET", f"topics/{topic}/records"))

    def test_excluded_tables_stay_excluded_under_any_name(self):
        job = self.mirror(THREE_ITEMS + SECRETS + ALL_TABLES + """CREATE TABLE tmp_a (LIKE secrets INCLUDING ALL) PARTITION BY RANGE (id);
                          CREATE TABLE part PARTITION OF tmp_a DEFAULT; INSERT INTO tmp_a TABLE secrets;""",
                          ["public.*"], publication="own", exclude_tables=["secrets", "tmp_*"])
        with job.down():
            job.source("CREATE TABLE tmp_b (id int PRIMARY KEY, v text); INSERT INTO tmp_b TABLE secrets; ALTER TABLE tmp_b RENAME TO unseen",
                       "ALTER TABLE secrets RENAME TO renamed; INSERT INTO renamed VALUES (2, 'hunter2'); INSERT INTO unseen VALUES (2, 'hunter2')",
                       "ALTER TABLE tmp_a DETACH PARTITION part; INSERT INTO part VALUES (2, 'hunter2')")
        self.no_secret_has_left(job)
        job.no_complaints()
        job.daemon.command("mirror", "verify", job.source_key, job.sink_key)
        with job.down():
            job.source("INSERT INTO unseen VALUES (3, 'hunter2')", "DROP TABLE unseen, items; ALTER TABLE renamed RENAME TO items")
        job.complains("items.*`secrets`", "exclude_tables")
        self.no_secret_has_left(job)
        job.capture["exclude_tables"] = ["tmp_*"]
        job.reload()
        job.converges("items")

    def test_a_working_table_is_captured_once_it_replaces_a_table_whose_views_stay(self):
        job = self.mirror(THREE_ITEMS, ["public.*"], exclude_tables=["*_new"])
        job.target("CREATE VIEW report AS SELECT id FROM items")
        job.source("CREATE TABLE items_new (LIKE items INCLUDING ALL); INSERT INTO items_new VALUES (9, 'z')")
        job.settle()
        job.source("ALTER TABLE items RENAME TO items_old; ALTER TABLE items_new RENAME TO items")
        job.converges("items", "items_old")
        self.assertEqual(job.target("TABLE report"), [(9,)])

    def test_a_column_that_had_an_excluded_name_only_in_the_backlog_stays_excluded(self):
        job = self.mirror(THREE_ITEMS, exclude_columns=["*.*.secret"])
        with job.down():
            job.source("ALTER TABLE items ADD secret text; UPDATE items SET secret = 'hunter2'", "ALTER TABLE items RENAME secret TO token",
                       "INSERT INTO items VALUES (4, 'd', 'hunter2')")
        job.converges("items", without=["token"])
        self.no_secret_has_left(job)


class GeneratedColumns(MirrorCase):
    def test_the_copy_has_the_values_or_the_status_names_the_column(self):
        job = self.job("CREATE TABLE items (id int PRIMARY KEY, n int, twice int GENERATED ALWAYS AS (n * 2) STORED); INSERT INTO items VALUES (1, 1)")
        job.start().arrives("items")
        if "twice" not in job.target.columns("items"):
            job.complains("items.*twice", "generated")
            job.target("ALTER TABLE items ADD twice int GENERATED ALWAYS AS (n * 2) STORED")
        job.source("UPDATE items SET n = 2")
        job.converges("items")
        self.assertEqual(job.target("SELECT twice FROM items"), [(4,)])
        job.source("ALTER TABLE items ALTER twice DROP EXPRESSION; UPDATE items SET twice = 99")
        job.converges("items")


if __name__ == "__main__":
    main()
