# SPDX-License-Identifier: Apache-2.0
"""What other roles see during a move between PostgreSQL databases, and who owns the objects after it."""
from tests.integration.copy.copy_case import SHOP, WAREHOUSE
from tests.servers.copy.move_case import APPLICATION, NEW, SCHEMA, MoveCase
from tests.support.command_line import main
from tests.support.waiting import wait_for

OPEN = "ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO reader;"


def protected(table, *, forced=False):
    return f"""CREATE TABLE {table} (id int PRIMARY KEY, parent int REFERENCES plain); INSERT INTO {table} VALUES (1, 1), (2, 2);
        ALTER TABLE {table} ENABLE ROW LEVEL SECURITY {", FORCE ROW LEVEL SECURITY" * forced}; CREATE POLICY one ON {table} USING (id = 1);"""


TABLES = f"""CREATE TABLE plain (id int PRIMARY KEY); INSERT INTO plain VALUES (1), (2); {protected("secret")} {protected("forced", forced=True)}
    CREATE TABLE empty (id int PRIMARY KEY REFERENCES forced); ALTER TABLE empty ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;"""


class RowSecurity(MoveCase):
    """The source's user bypasses the policies. The target's user is an ordinary one."""

    def setUp(self):
        super().setUp()
        self.new(OPEN)
        self.old(OPEN + TABLES)

    def visible(self, *tables):
        return [int(self.sql(f"SET ROLE reader; SELECT count(*) FROM {table}", "warehouse")) for table in tables]

    def assert_finishes(self):
        result = self.finish_copy(SHOP)
        self.assertEqual((result["not_carried_over"], result["warnings"]), ([], []))
        self.assert_moved("TABLE forced")
        self.assertEqual(self.visible("plain", "secret", "forced"), [2, 1, 1])

    def test_protected_rows_are_hidden_until_their_policies_exist(self):
        process = self.follow(SHOP, "--with-schema")
        self.assertNotRegex(self.printed, "warning|error")
        self.assertEqual(self.visible("plain", "secret", "forced"), [2, 0, 0])
        self.assertEqual(self.new("SELECT bool_or(has_table_privilege('reader', oid, 'SELECT')) FROM pg_class WHERE relname ~ '^sluice_' AND relkind = 'r'"), "f")
        self.sql("UPDATE forced SET parent = 1; INSERT INTO secret VALUES (3, 1)")
        self.stop(process)
        self.assertEqual(self.visible("secret", "forced"), [0, 0])
        self.assert_finishes()

    def test_a_move_without_follow_forces_row_security_at_its_end(self):
        self.assertEqual(self.copy(SHOP, NEW, "--with-schema")["not_carried_over"], [])
        self.assert_moved("TABLE forced")

    def test_row_security_follows_migrations(self):
        self.old(protected("opened"))
        process = self.follow(SHOP, "--with-schema")
        self.old(f"""BEGIN; {protected("late")} CREATE TABLE late_plain (id int PRIMARY KEY); INSERT INTO late_plain VALUES (1); COMMIT;
            ALTER TABLE opened DISABLE ROW LEVEL SECURITY""")
        wait_for(lambda: self.new("SELECT count(*) FROM late, late_plain") == "2", "the new tables", tolerate=(RuntimeError,))
        self.assertEqual(self.visible("late"), [0])
        self.stop(process)
        self.assert_finishes()
        self.assertEqual(self.visible("late", "late_plain", "opened"), [1, 1, 2])

    def stopped_move_of_release_0_4(self):
        self.stop(self.follow(SHOP, "--with-schema"))
        self.new("""ALTER TABLE secret DISABLE ROW LEVEL SECURITY; ALTER TABLE forced DISABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
            ALTER TABLE empty DISABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
            DELETE FROM sluice_move WHERE name LIKE 'ROW SECURITY %' OR kind = 'sink';
            COMMENT ON TABLE sluice_move IS NULL; GRANT ALL ON sluice_move TO reader""")

    def test_a_move_of_an_earlier_release_hides_the_rows_when_it_resumes(self):
        self.stopped_move_of_release_0_4()
        self.stop(self.follow(SHOP, "--with-schema"))
        self.assertEqual(self.visible("secret", "forced"), [0, 0])
        self.assertEqual(self.new("SELECT has_table_privilege('reader', 'sluice_move', 'SELECT, UPDATE')"), "f")
        self.assert_finishes()

    def test_a_move_of_an_earlier_release_finishes(self):
        self.stopped_move_of_release_0_4()
        self.assert_finishes()


class Owners(MoveCase):
    def assert_owned_by_the_user(self, result):
        self.assertEqual([note for note in result["not_carried_over"] if not note["object"].startswith(("OWNER of ", "DEFAULT ACL "))], [])
        self.assertIn("OWNER of TABLE public.users", [note["object"] for note in result["not_carried_over"]])
        self.assertEqual(self.new("SELECT DISTINCT relowner::regrole FROM pg_class WHERE oid >= 16384 AND relkind IN ('r', 'p', 'S', 'v')"), "app")
        self.assertEqual(self.new(APPLICATION), self.sql(APPLICATION))

    def test_an_ordinary_user_takes_the_objects_of_another_owner(self):
        self.sql(SCHEMA)
        self.assert_owned_by_the_user(self.copy(SHOP, NEW, "--with-schema"))

    def test_the_summary_counts_the_objects_that_change_their_owner(self):
        self.sql("CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY); GRANT SELECT ON a, b TO app")
        printed = "".join(self.finish(self.start(SHOP, NEW, "--with-schema")))
        self.assertIn("the owner of 2 objects", printed)
        self.assertNotIn("OWNER of", printed)

    def test_an_ordinary_user_takes_them_in_a_followed_move(self):
        self.sql(SCHEMA)
        self.stop(self.follow(SHOP, "--with-schema"))
        self.assert_owned_by_the_user(self.finish_copy(SHOP))

    def test_a_superuser_gives_each_sequence_its_owner_in_a_followed_move(self):
        self.old("CREATE TABLE t (id serial PRIMARY KEY); INSERT INTO t VALUES (DEFAULT); CREATE SEQUENCE free")
        self.stop(self.follow(SHOP, "--with-schema", target=WAREHOUSE))
        self.assertEqual(self.finish_copy(SHOP, WAREHOUSE)["not_carried_over"], [])
        self.assert_moved("INSERT INTO t VALUES (DEFAULT) RETURNING id")


if __name__ == "__main__":
    main()
