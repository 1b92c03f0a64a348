# SPDX-License-Identifier: Apache-2.0
"""Targets that their owner manages: late migrations, triggers, constraints, policies and mistakes."""
from tests.servers.postgres.mirror_case import ITEMS, PARTITIONS, THREE_ITEMS, MirrorCase, both_ways
from tests.support.command_line import main

ONE_ROW = "INSERT INTO items VALUES (1, NULL);"
TOUCHED = """CREATE TABLE items (id int PRIMARY KEY, v text);
    CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.v = current_database(); RETURN NEW; END';
    CREATE TRIGGER touch BEFORE INSERT OR UPDATE ON items FOR EACH ROW EXECUTE FUNCTION touch();"""
REFUSAL = "refus|source database"


def write_as_ordinary_user(job):
    user = job.role()
    job.target(f"GRANT ALL ON SCHEMA public TO {user}; GRANT ALL ON ALL TABLES IN SCHEMA public TO {user}")
    job.sink["connection"] = job.target.uri(user)
    return user


def family(action):
    return f"{ITEMS} CREATE TABLE children (id int PRIMARY KEY, item int REFERENCES items ON DELETE {action});"


@both_ways
class LateMigration(MirrorCase):
    def waits_for(self, schema, migration, change, cause):
        job = self.mirror(schema + ONE_ROW, target=schema)
        job.source(migration, change, "DELETE FROM items WHERE id = 1")
        job.holds("items", cause)
        job.target(migration)
        job.converges("items")

    def test_new_partition(self):
        self.waits_for(PARTITIONS, "CREATE TABLE high PARTITION OF items DEFAULT", "INSERT INTO items VALUES (2001, 'a')", "partition")

    def test_new_enum_value(self):
        self.waits_for("CREATE TYPE mood AS ENUM ('ok'); CREATE TABLE items (id int PRIMARY KEY, v mood);", "ALTER TYPE mood ADD VALUE 'sad'",
                       "INSERT INTO items VALUES (2, 'sad')", "enum|mood")

    def test_dropped_not_null_column(self):
        schema = "CREATE TABLE items (id int PRIMARY KEY, legacy text NOT NULL);"
        job = self.mirror(schema + "INSERT INTO items VALUES (1, 'a')", target=schema)
        job.source("ALTER TABLE items DROP legacy", "INSERT INTO items VALUES (2)")
        job.holds("items", "legacy")
        job.target("ALTER TABLE items DROP legacy")
        job.converges("items")

    def test_added_column(self):
        self.waits_for(ITEMS, "ALTER TABLE items ADD priority int DEFAULT 5", "INSERT INTO items VALUES (2, 'a', 1)", "priority")

    def test_renamed_column(self):
        self.waits_for(ITEMS, "ALTER TABLE items RENAME v TO nickname", "INSERT INTO items VALUES (2, 'a')", "nickname")

    def test_widened_numeric_is_not_rounded(self):
        self.waits_for("CREATE TABLE items (id int PRIMARY KEY, price numeric(10, 2));", "ALTER TABLE items ALTER price TYPE numeric(12, 4)",
                       "INSERT INTO items VALUES (2, 0.0049)", "price")

    def test_widened_integer(self):
        self.waits_for("CREATE TABLE items (id int PRIMARY KEY, total int);", "ALTER TABLE items ALTER total TYPE bigint",
                       "INSERT INTO items VALUES (2, 3000000000)", "total")

    def test_changed_key(self):
        schema = "CREATE TABLE items (id int PRIMARY KEY, v text, region int NOT NULL DEFAULT 0);"
        self.waits_for(schema, "ALTER TABLE items DROP CONSTRAINT items_pkey, ADD PRIMARY KEY (id, region)",
                       "INSERT INTO items VALUES (2, 'a', 1), (2, 'b', 2)", "key")

    def test_new_table(self):
        job = self.mirror(THREE_ITEMS, ["public.*"], target=ITEMS)
        job.source("CREATE TABLE fresh (id int PRIMARY KEY); INSERT INTO fresh VALUES (1)")
        job.holds("fresh", "exist|missing")
        job.target("CREATE TABLE fresh (id int PRIMARY KEY)")
        job.converges("fresh")

    def test_migration_reaches_the_target_first(self):
        job = self.mirror(THREE_ITEMS, target=ITEMS)
        job.target("ALTER TABLE items RENAME v TO nickname")
        job.source("INSERT INTO items VALUES (4, 'd')", "ALTER TABLE items RENAME v TO nickname", "INSERT INTO items VALUES (5, 'e')")
        job.converges("items")


@both_ways
class HeldEvents(MirrorCase):
    def rejected(self):
        job = self.mirror(THREE_ITEMS, target=ITEMS + "ALTER TABLE items ADD CONSTRAINT short CHECK (length(v) < 5)")
        job.source("INSERT INTO items VALUES (4, 'too long')", "UPDATE items SET v = 'x' WHERE id IN (1, 4)", "DELETE FROM items WHERE id = 2")
        job.holds("items", "short")
        return job

    def test_keep_their_order_across_a_kill(self):
        job = self.rejected()
        job.crash()
        job.source("UPDATE items SET v = 'y' WHERE id = 4")
        job.holds("items", "short")
        self.assertEqual(job.target("SELECT v FROM items ORDER BY id"), [("a",), ("b",), ("c",)])
        job.target("ALTER TABLE items DROP CONSTRAINT short")
        job.converges("items")
        self.assertEqual(job.target.value("SELECT count(*) FROM sluice_held"), 0)

    def test_are_discarded_by_a_new_snapshot(self):
        job = self.rejected()
        job.snapshot("items")
        job.converges("items")
        self.assertEqual(job.target.value("SELECT count(*) FROM sluice_held"), 0)

    def test_dropped_target_table_is_reported_until_a_snapshot(self):
        job = self.mirror(THREE_ITEMS)
        job.target("DROP TABLE items")
        job.source("INSERT INTO items VALUES (4, 'd')")
        job.holds("items", ".", "sluice connector snapshot capture public.items")
        job.crash()
        job.holds("items", ".", "sluice connector snapshot capture public.items")
        job.snapshot_by_command("public.items")
        job.converges("items")

    def test_row_security_policy_hides_no_row(self):
        job = self.job(THREE_ITEMS, target=ITEMS)
        user = write_as_ordinary_user(job)
        job.start().converges("items")
        job.target("ALTER TABLE items ENABLE ROW LEVEL SECURITY; CREATE POLICY first_only ON items USING (id = 1)")
        job.source("DELETE FROM items WHERE id = 2")
        job.holds("items", "security", "BYPASSRLS|security|policy")
        job.target(f"ALTER ROLE {user} BYPASSRLS")
        job.converges("items")


class TriggersAndForeignKeys(MirrorCase):
    def test_trigger_changes_no_value(self):
        job = self.mirror(TOUCHED + ONE_ROW, target=TOUCHED)
        job.source("UPDATE items SET v = 'b'; INSERT INTO items VALUES (2, 'c')")
        job.converges("items")

    def test_trigger_fires_on_request(self):
        job = self.job(THREE_ITEMS, target=TOUCHED)
        job.sink["fire_triggers"] = True
        job.start().wait(lambda: job.target("SELECT DISTINCT v FROM items") == [(job.target.name,)], "the trigger's values")

    def test_ordinary_user_is_warned_about_a_trigger(self):
        job = self.job(TOUCHED + ONE_ROW, target=TOUCHED)
        write_as_ordinary_user(job)
        self.assertTrue(job.start().complains("trigger", "session_replication_role").names("items"))
        job.others_flow()

    def parent_is_read_again(self, action):
        rows = "INSERT INTO items VALUES (1, 'a'); INSERT INTO children VALUES (7, 1)"
        job = self.mirror(family(action) + rows, ["children", "items"], target=family(action))
        job.target("UPDATE items SET v = 'damaged'")
        job.snapshot("items")
        job.converges("items", "children")
        return job

    def test_snapshot_of_a_parent_does_not_cascade(self):
        job = self.parent_is_read_again("CASCADE")
        job.source("DELETE FROM items")
        job.converges("items", "children")

    def test_snapshot_of_a_parent_does_not_set_null(self):
        self.parent_is_read_again("SET NULL")

    def test_snapshot_of_a_parent_is_not_restricted(self):
        job = self.parent_is_read_again("RESTRICT")
        job.source("TRUNCATE items CASCADE")
        job.converges("items", "children")


@both_ways
class DeferrableConstraints(MirrorCase):
    UNIQUE = "CREATE TABLE items (id int PRIMARY KEY, place int UNIQUE DEFERRABLE);"
    KEY = "CREATE TABLE items (id int PRIMARY KEY DEFERRABLE, place int); ALTER TABLE items REPLICA IDENTITY FULL;"

    def shifts(self, source, target, column, ordinary_user=False):
        job = self.job(source + "INSERT INTO items SELECT n, n FROM generate_series(1, 5) n", target=target)
        if ordinary_user:
            write_as_ordinary_user(job)
        job.start().converges("items")
        job.source(f"UPDATE items SET {column} = {column} + 1")
        job.converges("items")

    def test_unique_constraint(self):
        self.shifts(self.UNIQUE, self.UNIQUE, "place")

    def test_unique_constraint_as_an_ordinary_user(self):
        self.shifts(self.UNIQUE, self.UNIQUE, "place", ordinary_user=True)

    def test_key(self):
        self.shifts(self.KEY, self.KEY, "id")

    def test_key_at_the_target_only(self):
        self.shifts("CREATE TABLE items (id int PRIMARY KEY, place int);", self.KEY, "place")


class DroppedTarget(MirrorCase):
    def test_a_quiet_table_is_noticed(self):
        job = self.mirror(THREE_ITEMS)
        job.target("DROP TABLE items")
        job.follow_snapshots(job.holds("items", "dropped", "sluice connector snapshot"))
        job.converges("items")

    def test_a_quiet_table_is_noticed_after_a_restart(self):
        job = self.mirror(THREE_ITEMS)
        with job.down():
            job.target("DROP TABLE items")
        job.holds("items", "dropped", "sluice connector snapshot")


@both_ways
class SharedTargetName(MirrorCase):
    def test_second_table_is_held_until_truncates_are_off(self):
        job = self.job(THREE_ITEMS + "CREATE SCHEMA sales", ["public.items", "sales.*"])
        job.sink["schema"] = "public"
        job.start().converges("items")
        job.source("CREATE TABLE sales.items (id int PRIMARY KEY, v text); INSERT INTO sales.items VALUES (4, 'd')")
        complaint = job.complains(r"sales\W+items", "apply_truncates")
        job.others_flow()
        self.assertEqual(job.differences("items"), "")
        job.sink["apply_truncates"] = False
        job.reload()
        job.follow_snapshots(complaint)
        job.wait(lambda: job.target("SELECT id FROM items ORDER BY id") == [(1,), (2,), (3,), (4,)], "the rows of both tables")
        job.no_dead_letters()


@both_ways
class SinkPointedAtTheSource(MirrorCase):
    KEYLESS = "CREATE TABLE items (id int, v text); ALTER TABLE items REPLICA IDENTITY FULL;"

    def is_refused(self, schema, sink=None, **capture):
        job = self.job(schema, **capture)
        job.sink.update(sink or {}, connection=job.source.uri())
        job.start().wait(lambda: job.state("capture", "items") == "streaming", "the source to stream")
        job.source("INSERT INTO items VALUES (1, 'a')")
        written = job.source("SELECT xmin::text, * FROM items")
        job.complains(REFUSAL)
        self.assertEqual(len(written), 1)
        self.assertEqual(job.source("SELECT xmin::text, * FROM items"), written)
        return job

    def test_first_event_is_a_snapshot(self):
        job = self.is_refused(ITEMS)
        job.sink["connection"] = job.target.uri()
        job.reload()
        job.snapshot("items")
        job.converges("items")

    def test_first_event_is_an_insert(self):
        self.is_refused(self.KEYLESS, snapshot=False)

    def test_source_sends_no_truncates(self):
        self.is_refused(self.KEYLESS, truncate_events=False)

    def test_sink_applies_no_truncates(self):
        self.is_refused(self.KEYLESS, {"apply_truncates": False})

    def test_another_schema_of_the_same_database_is_allowed(self):
        job = self.job(THREE_ITEMS)
        job.sink.update(connection=job.source.uri(), schema="copies")
        job.target = job.source
        job.start().converges("items", target_table="copies.items")


if __name__ == "__main__":
    main()
