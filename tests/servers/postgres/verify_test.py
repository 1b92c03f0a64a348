# SPDX-License-Identifier: Apache-2.0
"""`sluice mirror verify` and `sluice mirror sequences` between two PostgreSQL databases."""
import json
import random
import re

from tests.servers.postgres.database import TOASTED, repeating
from tests.servers.postgres.mirror_case import ALL_TABLES, ITEMS, THREE_ITEMS, MirrorCase, since
from tests.support.command_line import main
from tests.support.daemon import ApiError
from tests.support.postgres_server import Postgres, Standby

# More rows than one chunk has.
MANY = 12_000


def started(job, *tables):
    job.start()
    job.wait(lambda: all(job.state(job.sink_key, table) == "streaming" for table in ("other", *tables)), "the tables to arrive")
    job.settle()
    return job


class VerifyCase(MirrorCase):
    def verify(self, job, *words, code):
        """Returns the reports by table name, without the schema public."""
        found, out, err = job.daemon.run("mirror", "verify", job.source_key, job.sink_key, *words, "--json")
        self.assertEqual(found, code, out + err)
        return {report["table"].removeprefix("public."): report for report in json.loads(out)["tables"]}

    def assert_finds(self, job, *words, **expected):
        """`expected` has the differences of each table that is not equal, such as "extra 1,a"."""
        reports = self.verify(job, *words, code=1 if expected else 0)
        found = {name: [f"{row['kind']} {','.join(map(str, row['key'].values()))}" + (f" x{row['count']}" if row["count"] > 1 else "")
                        for row in report["differences"]] for name, report in reports.items() if report["result"] != "equal"}
        self.assertEqual(found, expected, reports)

    def assert_repairs(self, job, **copied):
        reports = self.verify(job, "--repair", code=0)
        self.assertEqual({name: report["repair"]["copied"] for name, report in reports.items() if "repair" in report}, copied)


class Differences(VerifyCase):
    def test_names_and_repairs_a_changed_a_missing_and_an_extra_row(self):
        job = self.mirror(f"{ITEMS} INSERT INTO items SELECT n, 'v' FROM generate_series(1, {MANY}) n")
        self.assertEqual(job.daemon.command("mirror", "verify", "capture", "mirror", "items"),
                         f"public.items: equal, {MANY} rows\n1 table: 1 equal\n")
        job.target(f"UPDATE items SET v = 'V' WHERE id = 10000; DELETE FROM items WHERE id = 10001; INSERT INTO items VALUES ({MANY + 1})")
        code, out, _ = job.daemon.run("mirror", "verify", "capture", "mirror")
        self.assertEqual(code, 1)
        self.assertEqual(out, f"""\
public.items: differs: 1 changed, 1 missing, 1 extra in {MANY} rows
  changed   id=10000
  missing   id=10001
  extra     id={MANY + 1}
public.other: equal, 0 rows
2 tables: 1 equal, 1 different
""")
        self.assert_repairs(job, items="keys")
        job.converges("items")
        job.target("UPDATE items SET v = NULL")
        report = self.verify(job, "items", code=1)["items"]
        self.assertEqual((report["result"], report["complete"], report["changed"]), ("differs", False, 1000))
        self.assert_repairs(job, items="table")

    def test_finds_differences_that_weak_checksums_cancel(self):
        """From reports about pt-table-checksum, pt-table-sync, ghostferry, spirit and DBDiff."""
        job = self.mirror("""CREATE TABLE items (id int PRIMARY KEY, a text, b text, at timestamp);
            INSERT INTO items VALUES (1, 'x0', 'y'), (2, NULL, ''), (3, NULL, 'b'), (4, 'a', NULL), (5, 'p', ''), (6, 'q', ''), (7, 'a ', '');
            INSERT INTO items (id, at) VALUES (8, '2011-10-19 09:41'), (9, '2011-10-19 09:41');
            INSERT INTO items (id, a) VALUES (10, repeat('x', 5000) || 'a'), (11, repeat('x', 64));
            CREATE TABLE ids (id int PRIMARY KEY); INSERT INTO ids VALUES (21), (23), (25), (27), (29)""", ("items", "ids"))
        job.target("""UPDATE items SET a = 'x', b = '0y' WHERE id = 1; UPDATE items SET a = '' WHERE id = 2;
            UPDATE items SET a = 'NULL' WHERE id = 3; UPDATE items SET a = b, b = a WHERE id = 4;
            UPDATE items SET a = translate(a, 'pq', 'qp') WHERE id IN (5, 6); UPDATE items SET a = 'a' WHERE id = 7;
            UPDATE items SET at = at + '7 hours'; UPDATE items SET a = repeat('x', 5000) || 'b' WHERE id = 10;
            UPDATE items SET a = encode(sha256(a::bytea), 'hex') WHERE id = 11; UPDATE ids SET id = id - 1 WHERE id > 21""")
        self.assert_finds(job, items=[f"changed {n}" for n in range(1, 12)],
                          ids=[f"missing {n}" for n in (23, 25, 27, 29)] + [f"extra {n}" for n in (22, 24, 26, 28)])

    def test_keys_of_many_types(self):
        """data-diff fails on text keys with punctuation, and on keys that only partly look like UUIDs."""
        uuid = "00000000-0000-0000-0000-00000000000"
        odd = '"a""; --"'
        job = started(self.job(rf"""CREATE TABLE {odd} ("k'1" text, "$2" int, v text, PRIMARY KEY ("$2", "k'1"));
            INSERT INTO {odd} VALUES ('zZsNL-xxt2o-REN', 1), ('{uuid}1', 1), ($$'); DROP TABLE other; --\$$, 2), ('', 2), ('é😀', 2);
            CREATE TABLE uuids (id uuid PRIMARY KEY, v text); INSERT INTO uuids VALUES ('{uuid}1'), ('{uuid}2');
            CREATE TABLE numbers (id numeric PRIMARY KEY, v text); INSERT INTO numbers VALUES (-0.190), (1e20), ('NaN');
            CREATE TABLE mixed (at timestamptz, raw bytea, code char(4), ok bool, v text, PRIMARY KEY (at, raw, code, ok));
            INSERT INTO mixed VALUES ('2024-01-01 00:00:00Z', '\x00ff', 'ab', true), ('infinity', '', '', false)""", ("public.*",)),
                      'a"; --', "uuids", "numbers", "mixed")
        self.assert_finds(job)
        job.target(f"""UPDATE {odd} SET v = 'x' WHERE "$2" = 2; UPDATE uuids SET id = '{uuid}3' WHERE id = '{uuid}2';
                       UPDATE numbers SET v = 'x'; UPDATE mixed SET ok = NOT ok""")
        self.assert_finds(job, **{'a"; --': ["changed ,2", "changed '); DROP TABLE other; --\\,2", "changed é😀,2"]},
                          uuids=[f"missing {uuid}2", f"extra {uuid}3"], numbers=[f"changed {10**20}", "changed -0.19", "changed NaN"],
                          mixed=[r"missing 2024-01-01,\x00ff,ab,1", r"missing infinity,\x,,0", r"extra 2024-01-01,\x00ff,ab,0",
                                 r"extra infinity,\x,,1"])
        self.assert_repairs(job, **{'a"; --': "keys"}, uuids="keys", numbers="keys", mixed="keys")

    @since(15)  # the build of version 13 has no ICU
    def test_sides_that_sort_differently(self):
        """data-diff, DMS and sync-diff-inspector report equal rows as different if the collations differ."""
        job = self.mirror(f"""CREATE TABLE items (id text PRIMARY KEY, v text);
                              INSERT INTO items SELECT translate(md5(n::text), '0123', 'AB-_') FROM generate_series(1, {MANY}) n;
                              INSERT INTO items VALUES ('a-b'), ('A-b')""",
                          target='CREATE TABLE items (id text COLLATE "en-x-icu" PRIMARY KEY, v text)')
        self.assert_finds(job)
        job.target("UPDATE items SET v = 'x' WHERE id = 'a-b'; UPDATE items SET id = 'A-B' WHERE id = 'A-b'")
        self.assert_finds(job, items=["changed a-b", "missing A-b", "extra A-B"])
        self.assert_repairs(job, items="keys")

    def test_duplicates_count_in_a_table_without_a_key(self):
        job = self.mirror("""CREATE TABLE items (n int, v text) PARTITION BY RANGE (n); ALTER TABLE items REPLICA IDENTITY FULL;
            CREATE TABLE low PARTITION OF items FOR VALUES FROM (0) TO (10); ALTER TABLE low REPLICA IDENTITY FULL;
            CREATE TABLE high PARTITION OF items DEFAULT; ALTER TABLE high REPLICA IDENTITY FULL;
            INSERT INTO items VALUES (1, 'twin'), (1, 'twin'), (2, NULL); INSERT INTO items SELECT n FROM generate_series(10, 5000) n""")
        self.assert_finds(job)
        job.target("DELETE FROM items WHERE n = 1; INSERT INTO items VALUES (2, NULL), (2, NULL); UPDATE items SET v = '' WHERE n = 5000")
        self.assert_finds(job, items=["missing 1,twin x2", "missing 5000,None", "extra 2,None x2", "extra 5000,"])
        self.assert_repairs(job, items="table")
        job.converges("items")

    def test_wider_types_and_user_types_that_became_text(self):
        """data-diff reports differences in the scale of numbers and the rounding of floats."""
        job = started(self.job("""CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy'); CREATE TYPE pair AS (a int, b text);
            CREATE DOMAIN flag AS bool; CREATE DOMAIN moment AS timestamptz;
            CREATE TABLE moods (id mood PRIMARY KEY, p pair, f flag, m moment, all_of mood[]);
            INSERT INTO moods VALUES ('sad', '(,)', true, '2024-01-01 00:00:00.5Z', '{ok}'), ('happy', NULL, NULL, NULL, NULL);
            CREATE TABLE items (id int PRIMARY KEY, n numeric(5, 2), r real, d float8, s varchar(5), at timestamp(0), list int[], ip inet);
            INSERT INTO items VALUES (1, -0.19, 0.1, 0.36640625, 'a', '2024-01-01', '{1,NULL}', '10.0.0.1'), (2, 0, 'NaN', '-0', '', NULL, '{}', NULL)""",
                               ("items", "moods"), target="""CREATE TABLE moods (id text PRIMARY KEY, p text, f text, m text, all_of text);
            CREATE TABLE items (id bigint PRIMARY KEY, n numeric(12, 4), r float8, d float8, s text, at timestamp, list bigint[], ip text, own int)"""),
                      "items", "moods")
        self.assert_finds(job)
        job.target("""UPDATE items SET n = n + 0.0001 WHERE id = 1; UPDATE items SET d = 5e-324 WHERE id = 2; INSERT INTO items VALUES (1e10);
                      UPDATE moods SET p = NULL; INSERT INTO moods VALUES ('angry')""")
        self.assert_finds(job, items=["changed 1", "changed 2", "extra 10000000000"], moods=["changed sad", "extra angry"])
        self.verify(job, "--repair", code=0)

    def test_partitions_inheritance_and_excluded_columns(self):
        job = started(self.job("""CREATE TABLE items (id int PRIMARY KEY, v text, secret text) PARTITION BY HASH (id);
            CREATE TABLE even PARTITION OF items FOR VALUES WITH (MODULUS 2, REMAINDER 0);
            CREATE TABLE odd PARTITION OF items FOR VALUES WITH (MODULUS 2, REMAINDER 1);
            INSERT INTO items SELECT n, 'v', 's' FROM generate_series(1, 1000) n;
            CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE child (PRIMARY KEY (id)) INHERITS (parent);
            INSERT INTO parent VALUES (1); INSERT INTO child VALUES (1), (2); CREATE TABLE private (id int PRIMARY KEY)""",
                               ("items", "parent"), exclude_columns=["public.items.secret"]), "items", "parent", "child")
        job.target("ALTER TABLE child INHERIT parent; DELETE FROM items WHERE id = 500")
        self.assert_finds(job, items=["missing 500"])
        for table, column in (("items", "secret"), ("private", "id")):
            with self.assertRaisesRegex(ApiError, "400.*(secret|private)"):
                job.daemon.post("connectors/capture/actions/compare_scan", schema="public", name=table, output="rows",
                                columns=[{"name": column, "form": "text"}])

    @since(15)
    def test_row_filter_and_column_list_with_column_privileges(self):
        job = self.job("""CREATE TABLE items (id int PRIMARY KEY, v text, secret text);
            INSERT INTO items SELECT n, 'v', 's' FROM generate_series(1, 1000) n;
            CREATE PUBLICATION own FOR TABLE other, items (id, v) WHERE (id % 400 = 0)""", publication="own")
        user = job.role("REPLICATION")
        job.source(f"GRANT SELECT ON other TO {user}; GRANT SELECT (id, v) ON items TO {user}")
        job.capture["connection"] = job.source.uri(user)
        started(job, "items")
        self.assertEqual(self.verify(job, code=0)["items"]["rows"], 2)
        job.target("UPDATE items SET id = 401 WHERE id = 400")
        self.assert_finds(job, items=["missing 400", "extra 401"])
        self.assert_repairs(job, items="keys")


class WhileWriting(VerifyCase):
    whole_transactions = True

    def test_rows_in_flight_are_not_reported(self):
        seed = random.randrange(10**6)
        print(f"seed {seed}")
        chance = random.Random(seed)
        job = self.mirror("""CREATE TABLE items (id int PRIMARY KEY, n int); INSERT INTO items SELECT n, 0 FROM generate_series(1, 2000) n;
                             CREATE TABLE history (n int); ALTER TABLE history REPLICA IDENTITY FULL""", ("items", "history"))

        def transaction():
            return f"""UPDATE items SET n = n + 1 WHERE id IN (1, {chance.randrange(100, 2000)});
                       WITH gone AS (DELETE FROM items WHERE id = 2 RETURNING 1) INSERT INTO items SELECT 2, 0 WHERE NOT EXISTS (TABLE gone);
                       INSERT INTO history SELECT n FROM items WHERE id = 1"""

        job.target("DELETE FROM items WHERE id = 50")
        with repeating(job.source, transaction):
            self.assert_finds(job, items=["missing 50"])
            self.assert_repairs(job, items="keys")

    def test_a_damaged_row_that_always_changes_is_not_equal(self):
        job = self.mirror(f"CREATE TABLE items (id int PRIMARY KEY, n int, big text); INSERT INTO items VALUES (1, 0, {TOASTED})")
        job.target("UPDATE items SET big = 'damaged'")
        with repeating(job.source, lambda: "UPDATE items SET n = n + 1", interval=0.002):
            report = self.verify(job, "items", "--repair", code=0)["items"]["repair"]["before"]
        # The difference is provable if the writer happens to pause.
        self.assertIn([(row["kind"], row["key"]) for row in report["differences"]], ([("undecided", {"id": "1"})], [("changed", {"id": "1"})]))

    def test_a_missing_row_without_a_key_that_always_changes_is_not_equal(self):
        job = self.mirror("CREATE TABLE items (n int); ALTER TABLE items REPLICA IDENTITY FULL; INSERT INTO items VALUES (0)")
        job.target("DELETE FROM items")
        with repeating(job.source, lambda: "UPDATE items SET n = n + 1"):
            self.assertEqual(self.verify(job, "items", code=1)["items"]["result"], "not_compared")


class NotCompared(VerifyCase):
    def assert_problem(self, job, pattern, *words):
        report = self.verify(job, "items", *words, code=1)["items"]
        self.assertEqual(report["result"], "not_compared")
        self.assertRegex(json.dumps([report["problem"], report["skipped_columns"]]), pattern)

    def test_says_why(self):
        job = self.mirror(THREE_ITEMS, target=ITEMS)
        job.target("ALTER TABLE items RENAME v TO w")
        self.assert_problem(job, '"v".*no such column')
        job.target("ALTER TABLE items ADD v int")
        self.assert_problem(job, "text at the source cannot be compared with integer")
        job.target("ALTER TABLE items RENAME TO moved")
        self.assert_problem(job, "no table public.items")
        job.target("ALTER TABLE moved RENAME TO items; ALTER TABLE items DROP v; ALTER TABLE items RENAME w TO v")

        job.daemon.command("connector", "pause", "mirror")
        job.source("INSERT INTO items VALUES (4, 'd')")
        self.assert_problem(job, "mirror is in state paused")
        job.daemon.command("connector", "resume", "mirror")
        self.assert_finds(job)

        job.target("ALTER TABLE items ADD CHECK (id < 5)")
        job.source("INSERT INTO items VALUES (5, 'e')")
        self.assert_problem(job, "is held.*check constraint", "--repair")
        self.assertEqual(self.verify(job, code=1)["other"]["result"], "equal")

        for words, error in ((("capture", "mirror", "public.itmes"), "did you mean `public.items`"), (("mirror", "capture"), "not the source"),
                             (("capture", "nothing"), "nothing")):
            self.assertIn(error, job.daemon.cli("mirror", "verify", *words, code=1))

    def test_a_table_in_its_snapshot(self):
        job = self.job(f"{ITEMS} INSERT INTO items SELECT generate_series(1, {MANY})", snapshot_chunk_rows=100)
        job.capture_options = "rate_limit.records_per_second = 100\nbatching.max_records = 10"
        job.start().wait(lambda: job.state("capture", "items") == "snapshot", "the snapshot")
        self.assert_problem(job, "snapshot has not finished")

    def test_a_table_whose_snapshot_has_just_been_read(self):
        job = self.job(f"{ITEMS} INSERT INTO items SELECT generate_series(1, {MANY})")
        job.sink_options = "rate_limit.records_per_second = 3000"  # the comparison starts before the last row arrives
        job.start().wait(lambda: job.state("capture", "items") == "streaming" and job.daemon.serving(["mirror"]), "the end of the snapshot")
        self.assert_finds(job, "items")

    def test_does_not_repair_a_shared_target(self):
        job = self.job(THREE_ITEMS)
        job.sink["apply_truncates"] = False
        started(job, "items").target("INSERT INTO items VALUES (9, 'from another table')")
        self.assertIn("apply_truncates", self.verify(job, "--repair", code=1)["items"]["repair"]["problem"]["hint"])
        self.assertEqual(job.target.value("SELECT count(*) FROM items"), 4)


class Catalogs(VerifyCase):
    def skipped(self, job, table):
        return {column["name"]: column["problem"] for column in self.verify(job, table, code=1)[table]["skipped_columns"]}

    def test_columns_that_the_log_does_not_carry_and_stale_twins(self):
        job = self.job("""CREATE TABLE items (id int PRIMARY KEY, "firstName" text, secret text, twice int GENERATED ALWAYS AS (id * 2) STORED,
                          private int GENERATED ALWAYS AS (id * 3) STORED); INSERT INTO items VALUES (1, 'a', 's');
                          CREATE PUBLICATION own FOR TABLE items, other""",
                       target='CREATE TABLE items (id int PRIMARY KEY, "firstName" text)', publication="own",
                       exclude_columns=["public.items.secret", "public.items.private"])
        started(job, "items").source("ALTER TABLE items RENAME secret TO hidden")
        self.assertRegex(json.dumps(self.skipped(job, "items")), '^{"twice": "[^"]*no such column[^"]*"}$')
        job.target("ALTER TABLE items ADD twice int GENERATED ALWAYS AS (id * 5) STORED")
        self.assert_finds(job, items=["changed 1"])
        job.target("ALTER TABLE items DROP twice, ADD twice int GENERATED ALWAYS AS (id * 2) STORED")
        self.assert_finds(job)
        job.target("ALTER TABLE items ADD firstname text")
        self.assertRegex(self.skipped(job, "items")["firstname"], "stale.*firstName")

    def test_a_table_that_the_user_may_no_longer_read(self):
        job = self.job(THREE_ITEMS + ALL_TABLES, publication="own")
        user = job.role("REPLICATION")
        job.source(f"GRANT SELECT ON other, items TO {user}")
        job.capture["connection"] = job.source.uri(user)
        started(job, "items").source(f"REVOKE SELECT ON items FROM {user}")
        self.assertIn("GRANT SELECT", self.verify(job, code=1)["items"]["problem"]["hint"])

    @since(16)
    def test_a_standby_that_lags_or_has_stopped(self):
        primary = self.enterContext(Postgres())
        job = self.job(THREE_ITEMS + ALL_TABLES, source_server=primary, publication="own")
        standby = self.enterContext(Standby(primary))
        job.capture["connection"] = standby.uri(job.name)
        with repeating(job.source, lambda: "SELECT pg_log_standby_snapshot()", interval=0.1):
            started(job, "items")
        self.assert_finds(job)

        def reports(text):
            job.wait(lambda: re.search(text, job.daemon.output("mirror", "verify", "capture", "mirror", "--timeout", "1")), text)
            self.verify(job, "--timeout", "1", code=1)

        standby.sql("postgres", "ALTER SYSTEM SET recovery_min_apply_delay = '1h'; SELECT pg_reload_conf()")
        with repeating(job.source, lambda: "UPDATE items SET v = md5(v)"):
            reports(r"may be incomplete: .* replica that is \d+ s behind")
        standby.sql("postgres", "SELECT pg_wal_replay_pause()")
        reports("replay is paused")
        standby.sql("postgres", "ALTER SYSTEM RESET recovery_min_apply_delay; SELECT pg_reload_conf(); SELECT pg_wal_replay_resume()")
        primary.stop(crash=True)
        reports("does not stream from its primary")


class Sequences(VerifyCase):
    def test_advances_but_never_goes_back(self):
        schema = """CREATE SEQUENCE "do'wn" INCREMENT -1; CREATE TABLE items (id serial PRIMARY KEY, ahead int GENERATED BY DEFAULT AS IDENTITY,
                    down int DEFAULT nextval('"do''wn"'), unused bigserial, plain int);"""
        job = self.mirror(schema + "INSERT INTO items (unused) SELECT generate_series(1, 7)", target=schema)
        job.target("ALTER TABLE items ALTER ahead RESTART WITH 100")

        def results(code):
            found, out, err = job.daemon.run("mirror", "sequences", "capture", "mirror", "--json")
            self.assertEqual(found, code, out + err)
            return {row["column"]: (row["result"], row["after"]) for row in json.loads(out)["sequences"]}

        self.assertEqual(results(0), {"id": ("set", 7), "ahead": ("kept", 100), "down": ("set", -7), "unused": ("kept", 1)})
        self.assertEqual(job.target("INSERT INTO items DEFAULT VALUES RETURNING id, ahead, down, unused"), [(8, 100, -8, 1)])
        job.target("DROP SEQUENCE items_unused_seq CASCADE")
        self.assertEqual(results(0), {"id": ("kept", 8), "ahead": ("kept", 100), "down": ("kept", -8), "unused": ("kept", 1)})
        job.target("DROP SEQUENCE items_unused_seq CASCADE; ALTER TABLE items ALTER unused SET DEFAULT 5")
        self.assertEqual(results(1)["unused"], ("failed", None))
        self.assertIn("no sequence at the target", job.daemon.cli("mirror", "sequences", "capture", "mirror", code=1))


if __name__ == "__main__":
    main()
