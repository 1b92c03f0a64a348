# SPDX-License-Identifier: Apache-2.0
"""What the target's owner has built survives the source's migrations, or the hint has the SQL that the owner needs."""
import re

from tests.servers.postgres.mirror_case import ITEMS, PARTITIONS, THREE_ITEMS, MirrorCase
from tests.support.command_line import main
from tests.support.waiting import wait_for

PEOPLE = "CREATE TABLE items (id int PRIMARY KEY, v varchar(10), code text, spare int); INSERT INTO items VALUES (1, 'a', '7', 0);"
ATTACHED = """
    ALTER TABLE items ALTER v SET DEFAULT 'x', ALTER v SET NOT NULL, ALTER v SET STORAGE EXTERNAL, ALTER v SET STATISTICS 7,
      ALTER code SET DEFAULT '0';
    CREATE INDEX by_v ON items (lower(v)); COMMENT ON COLUMN items.v IS 'column'; GRANT SELECT (v) ON items TO {reader};
    CREATE VIEW "first view" WITH (security_barrier) AS SELECT id, v FROM items WHERE id > 0 WITH CHECK OPTION;
    CREATE VIEW second AS SELECT f.id, i.v FROM "first view" f JOIN items i USING (id);
    ALTER VIEW second OWNER TO {owner}; GRANT SELECT ON items, "first view" TO {owner};
    GRANT SELECT ON "first view" TO {reader} WITH GRANT OPTION; GRANT UPDATE (v) ON "first view" TO PUBLIC;
    COMMENT ON VIEW second IS 'it''s a view'; COMMENT ON COLUMN second.v IS 'of a view'; ALTER VIEW second ALTER id SET DEFAULT 5;
    CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
    CREATE TRIGGER skip INSTEAD OF INSERT ON second FOR EACH ROW EXECUTE FUNCTION skip();
    CREATE RULE keep AS ON DELETE TO second DO INSTEAD NOTHING;
    ALTER DEFAULT PRIVILEGES GRANT DELETE ON TABLES TO {reader}"""
PRIVILEGES = "SELECT table_name::text, grantee::text, privilege_type::text, is_grantable::text FROM information_schema.table_privileges " \
             "WHERE table_schema = 'public' AND table_name !~ '^sluice_' ORDER BY 1, 2, 3"


def definitions(job):
    dump = job.target.server.run("pg_dump", "--schema-only", "--exclude-table=*.sluice_*", job.target.name)
    return sorted(line for line in dump.splitlines() if not line.startswith("\\"))


class Owner(MirrorCase):
    def prepared(self, schema, rows, tables=("items",), ordinary_user=False):
        """A started job whose target has the source's schema, and whose sink may alter it."""
        job = self.job(schema + rows, tables)
        user = job.role() if ordinary_user else "postgres"
        job.target(f"ALTER DATABASE {job.target.name} OWNER TO {user}")
        job.target.server.sql(job.target.uri(user), schema)
        job.sink["connection"] = job.target.uri(user)
        return job.start()

    def test_views_and_attributes_survive_migrations_and_reloads(self):
        job = self.mirror(PEOPLE)
        job.target(ATTACHED.format(reader=job.role(), owner=job.role()))
        before, privileges = definitions(job), job.target(PRIVILEGES)
        job.source("ALTER TABLE items ALTER v TYPE varchar(20)", "INSERT INTO items VALUES (2, 'longer than ten', '8')")
        job.converges("items")
        job.snapshot("items")
        job.converges("items")
        self.assertEqual(definitions(job), sorted(line.replace("varying(10)", "varying(20)") for line in before))
        self.assertEqual(job.target(PRIVILEGES), privileges)

        job.source("ALTER TABLE items ALTER code TYPE int USING code::int")
        job.converges("items")
        self.assertEqual(job.target("BEGIN; INSERT INTO items (id) VALUES (9) RETURNING code"), [(0,)])
        job.target("ROLLBACK")

        job.target("CREATE MATERIALIZED VIEW totals AS SELECT v, count(*) FROM second GROUP BY v")
        job.source("ALTER TABLE items ALTER v TYPE varchar(30)", "INSERT INTO items VALUES (3, 'c', 9)")
        job.holds("items", "totals", "ALTER TABLE.*pg_dump")  # the whole script is too long for a hint
        job.target("""DROP VIEW second CASCADE; CREATE MATERIALIZED VIEW totals AS SELECT v, count(*) FROM items GROUP BY v;
                      CREATE INDEX by_total ON totals (v)""")
        before = definitions(job)
        hint = job.holds("items", "totals", "BEGIN").hint
        job.target(re.search("BEGIN;.*COMMIT;", hint, re.S)[0])
        job.converges("items")
        self.assertEqual(definitions(job), sorted(line.replace("varying(20)", "varying(30)") for line in before))

        job.target("CREATE VIEW spares AS SELECT spare FROM items")
        job.source("ALTER TABLE items DROP spare", "INSERT INTO items VALUES (4, 'd', 1)")
        job.follow(job.holds("items", "spare.*spares", "DROP VIEW"))
        job.converges("items")

    def test_hint_relaxes_each_constraint(self):
        job = self.prepared(PARTITIONS + """CREATE TYPE mood AS ENUM ('ok'); CREATE DOMAIN small AS int CONSTRAINT low CHECK (VALUE < 9);
            ALTER TABLE items ALTER v SET NOT NULL, ADD CONSTRAINT short CHECK (length(v) < 5), ADD m mood, ADD s small;
            CREATE TABLE codes (id int PRIMARY KEY, a int UNIQUE, b int); CREATE UNIQUE INDEX by_b ON codes (b);""",
                            "INSERT INTO items VALUES (1, 'a'); INSERT INTO codes VALUES (1, 1, 1)", ["items", "codes"])
        job.converges("items", "codes")
        for table, migration, row, cure in [
                ("items", "ALTER TABLE items ALTER v DROP NOT NULL", "2, NULL", "DROP NOT NULL"),
                ("items", "ALTER TABLE items DROP CONSTRAINT short", "3, 'too long'", "DROP CONSTRAINT"),
                ("items", "CREATE TABLE high PARTITION OF items FOR VALUES FROM (2000) TO (3000)", "2000, 'a'", "PARTITION OF"),
                ("items", "ALTER TYPE mood ADD VALUE 'it''s'", "4, 'a', 'it''s'", "ADD VALUE"),
                ("items", "ALTER DOMAIN small DROP CONSTRAINT low", "5, 'a', 'ok', 10", "ALTER DOMAIN"),
                ("codes", "ALTER TABLE codes DROP CONSTRAINT codes_a_key", "2, 1, 2", "codes_a_key"),
                ("codes", "DROP INDEX by_b", "3, 3, 1", "by_b")]:
            job.source(migration, f"INSERT INTO {table} VALUES ({row})")
            job.target(re.search("[Rr]un (.*?) on the target", job.complains(table, cure).hint)[1])
            job.converges(table)

    def test_generated_columns(self):
        job = self.mirror(THREE_ITEMS)
        job.source("ALTER TABLE items ADD twice int GENERATED ALWAYS AS (id * 2) STORED", "INSERT INTO items VALUES (4, 'd')")
        job.wait(lambda: "twice" in job.target.columns("items") or job.complaints(), "the column or a warning")
        if "twice" not in job.target.columns("items"):
            job.complains("mirror.generated.*twice")
            job.target("ALTER TABLE items ADD twice int GENERATED ALWAYS AS (id * 2) STORED")
            job.source("INSERT INTO items VALUES (5, 'e')")
        job.converges("items")
        job.source("ALTER TABLE items ALTER twice DROP EXPRESSION", "UPDATE items SET twice = 99 WHERE id = 1")
        job.converges("items")

    def test_long_report_holds_only_its_table(self):
        job = self.mirror(THREE_ITEMS)
        with job.target.session() as report:
            report("BEGIN; SELECT * FROM items")
            job.source("ALTER TABLE items ADD w int", "INSERT INTO items VALUES (4, 'd', 1)")
            job.holds("items", "lock", "End the transaction")
        job.converges("items")

    def test_foreign_key_does_not_spread_a_hold(self):
        job = self.prepared(ITEMS + """ALTER TABLE items ALTER v SET NOT NULL;
            CREATE TABLE children (id int PRIMARY KEY, item int CONSTRAINT parent REFERENCES items);
            COMMENT ON CONSTRAINT parent ON children IS 'mine';""", "", ["items", "children"], ordinary_user=True)
        job.arrives("items", "children", "other")
        job.source("ALTER TABLE items ALTER v DROP NOT NULL", "INSERT INTO items VALUES (1, NULL)")
        held = job.complains("items.*not-null", "DROP NOT NULL")
        job.source("INSERT INTO children VALUES (1, 1)")
        job.arrives("children")
        job.follow(held)
        job.converges("items", "children")


class WithoutAKey(MirrorCase):
    def test_bulk_changes_are_linear(self):
        rows = 4000
        job = self.mirror(f"""CREATE TABLE items (n int, hash text, j json, z numeric); ALTER TABLE items REPLICA IDENTITY FULL;
            INSERT INTO items SELECT n % 3000, nullif(n % 2, 0), '[]', 1.0 FROM generate_series(1, {rows}) n;
            CREATE TABLE tickets (id int GENERATED ALWAYS AS IDENTITY, n int); ALTER TABLE tickets REPLICA IDENTITY FULL;
            INSERT INTO tickets (n) SELECT generate_series(1, 200)""", ["items", "tickets"])
        job.target("ALTER TABLE tickets ALTER id SET NOT NULL, ALTER id ADD GENERATED ALWAYS AS IDENTITY")
        for change in ("UPDATE items SET n = n + 1; UPDATE tickets SET n = -n", "UPDATE items SET z = 1.00 WHERE n > 1000",
                       "DELETE FROM items WHERE n % 2 = 0"):
            job.source(change)
            job.converges("items", "tickets")
        job.daemon.kill()
        # A session reports its counters when it ends. One scan for each change would read 15 million rows.
        others = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND application_name LIKE 'sluice%'"
        wait_for(lambda: job.target.value(others) == 0, "the sink's session to end")
        self.assertLess(job.target.value("SELECT seq_tup_read FROM pg_stat_user_tables WHERE relname = 'items'"), rows * rows // 4)


if __name__ == "__main__":
    main()
