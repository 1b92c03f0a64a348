# SPDX-License-Identifier: Apache-2.0
"""A source that counts, and a sink that stores its offsets in the same SQLite transaction as the records."""
import os
import sqlite3
from datetime import timedelta
from pathlib import Path

import sluice


class CountSettings(sluice.Settings):
    limit_file: Path = sluice.setting("Holds the number of records that exist.")
    poll_interval: timedelta = sluice.setting("Wait when there is nothing new.", default=timedelta(milliseconds=20))


class Count(sluice.PagedSource[CountSettings]):
    """Counts up to a limit."""

    def connect(self):
        self.settings.limit_file.with_name("source.pid").write_text(str(os.getpid()))

    def fetch(self, cursor):
        first = 0 if cursor is None else cursor + 1
        last = min(first + 137, int(self.settings.limit_file.read_text()))
        return [sluice.Record({"n": n}, key=n, cursor=n) for n in range(first, last)]


class LedgerSettings(sluice.Settings):
    database: Path = sluice.setting("SQLite file.")


class Ledger(sluice.Sink[LedgerSettings]):
    """Appends to a SQLite table."""

    own_positions = True

    def open(self):
        self.settings.database.with_name("sink.pid").write_text(str(os.getpid()))
        self.db = sqlite3.connect(self.settings.database, timeout=60)
        self.db.executescript("pragma journal_mode = wal; create table if not exists rows (n); create table if not exists offsets (part primary key, next)")

    def assign(self, assignments):
        stored = dict(self.db.execute("select part, next from offsets"))
        return {each: stored[repr(each.partition)] for each in assignments if repr(each.partition) in stored}

    def write(self, batch, result):
        with self.db:
            self.db.executemany("insert into rows values (?)", [(record.json()["n"],) for record in batch])
            self.db.execute("replace into offsets values (?, ?)", (repr(batch.partition), batch.records[-1].offset + 1))
        result.deliver_all()

    def close(self):
        self.db.close()
