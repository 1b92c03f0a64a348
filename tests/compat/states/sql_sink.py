# SPDX-License-Identifier: Apache-2.0
"""What the samples of the SQL sinks share. A sample is a dump of the target database, including its offsets table."""
from tests.compat.states.sample import SinkSample


class SqlSink(SinkSample):
    def create(self, script):
        """Creates the database `self.target`, runs the script in it, and returns the sink's settings."""
        raise NotImplementedError

    def dump(self):
        """The lines of a script that recreates the database."""
        raise NotImplementedError

    def select(self, table, columns):
        """The table's rows as lists, with `price` as text and `raw` in hex."""
        raise NotImplementedError

    def load(self):
        return self.create("\n".join(self.thaw()["dump"]))


class Inserts(SqlSink):
    schema: str

    def record(self):
        self.deliver(self.create(self.schema), early=True)
        self.freeze(dump=self.dump())

    def test_resumes_at_the_offsets_in_the_table(self):
        self.deliver(self.load())
        self.assertCountEqual(self.select("data", ["id", "text"]), [[row["id"], row["text"]] for row in self.ALL])


class Mirror(SqlSink):
    schema: str
    options: dict

    def record(self):
        self.deliver(self.create(self.schema) | self.options, self.CHANGES, early=True)
        self.freeze(dump=self.dump())

    def check(self, restore):
        # A sink that ignores what it stored starts over at the snapshot's truncate event, which removes this row.
        settings = self.create("\n".join([*self.thaw()["dump"], "INSERT INTO notes VALUES ('local', 0);"]))
        self.deliver(settings | self.options, self.CHANGES, restore=restore)
        self.assertIn(["local", 0], self.select("notes", ["body", "weight"]))
        self.assert_mirrored(lambda table, columns: [row for row in self.select(table, columns) if row != ["local", 0]])

    def test_applies_undelivered_events_and_skips_repeated_ones(self):
        self.check(restore=False)

    def test_skips_applied_events_after_a_restore(self):
        self.check(restore=True)
