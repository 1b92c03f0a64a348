# SPDX-License-Identifier: Apache-2.0
"""Copies and moves between each pair of hosted databases. Needs sdk/python in PYTHONPATH."""
from tests.servers.copy import move_test
from tests.servers.copy.pair_case import for_each_pair
from tests.support.command_line import main
from tests.support.postgres_server import HostedPostgres


class Copies:
    def succeeds(self, *options):
        self.assertEqual(self.summary(*options)["warnings"], [])

    def test_a_copy_and_its_replacement(self):
        for options in ([], ["--replace"]):
            self.succeeds(*options)
            self.assert_copied()
            self.change_source()

    def test_a_move(self):
        self.succeeds("--with-schema")
        self.assert_moved()
        self.assert_nothing_is_left()

    def follow_and_finish(self, *options):
        process = self.start_following(*options)
        self.wait_for_rows(process)
        self.change_source()
        if "--with-schema" in options:
            self.wait_until_ready(process)
        self.wait_for_rows(process)
        self.assertEqual([table for table in self.target.wrongly_granted() if table.startswith("sluice_")], [])
        self.assertNotRegex(self.printed(), "warning|error")
        self.stop(process)
        self.change_source()
        self.succeeds("--follow", "--finish", *options)
        self.assert_nothing_is_left()

    def test_a_followed_copy(self):
        self.follow_and_finish()
        self.assert_copied()

    def test_a_followed_move(self):
        self.follow_and_finish("--with-schema")
        self.assert_moved()

    def test_a_table_travels_through_sqlite_and_a_file(self):
        self.tables = self.tables[:1]
        for number, options in enumerate((["--key", "id"], ["--replace"], ["--upsert"])):
            self.change_source()
            self.copy(self.source.url, f"{number}.db", "--table", "items_0")
            self.copy(f"{number}.db", f"{number}.csv", "--table", "items_0")
            self.copy(f"{number}.csv", self.target.url, "--table", "items_0", "--type", "total=decimal(8,2)", *options)
            self.assert_copied()


class HostedMoves:
    """The moves between PostgreSQL databases, with TLS and with default privileges at both ends."""

    @classmethod
    def setUpClass(cls):
        cls.postgres = cls.enterClassContext(HostedPostgres())
        cls.postgres.sql("template1", f"CREATE ROLE reader; {HostedPostgres.DEFAULT_PRIVILEGES}")


class OneOff(HostedMoves, move_test.OneOff):
    pass


class Followed(HostedMoves, move_test.Followed):
    pass


globals().update(for_each_pair(Copies))

if __name__ == "__main__":
    main()
