# SPDX-License-Identifier: Apache-2.0
"""How the three SQL sinks order the retried dead letters of plain rows."""
import contextlib
import json
import sqlite3
import tempfile

from tests.servers.debezium_sinks.databases import empty_targets
from tests.servers.debezium_sinks.guards_test import Job, record
from tests.servers.debezium_sinks.sinks_test import dead_letters, sink_file
from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

LAST = 99
DESCRIPTION = 'table "t" key("id") struct<"id":int32,"v":int32>'
TABLE = "CREATE TABLE t (id int PRIMARY KEY, v int, CONSTRAINT positive CHECK (v > 0))"


class SqliteDatabase:
    sink, name = "sqlite_sink", "file"

    def __init__(self, directory):
        self.path = f"{directory}/shop.db"

    def login(self):
        return {"path": self.path}

    def connect(self):
        return contextlib.closing(sqlite3.connect(self.path, timeout=60))

    def sql(self, script):
        """SQLite cannot drop a constraint."""
        copy = "ALTER TABLE t RENAME TO old; CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t SELECT * FROM old; DROP TABLE old"
        with self.connect() as connection:
            connection.executescript(f"BEGIN IMMEDIATE; {copy if 'DROP CONSTRAINT' in script else script}; COMMIT")

    def rows(self, table):
        with self.connect() as connection:
            connection.row_factory = sqlite3.Row
            return [dict(found) for found in connection.execute(f"SELECT * FROM {table}")]


def row(key, value, **fields):
    """The target rejects a negative value until the retry."""
    return record({"id": key, "v": value} | fields, {"id": key}, schema=DESCRIPTION)


def tombstone(key):
    return record(None, key, schema=DESCRIPTION) | {"payload": None}


class Rows(Job):
    def targets(self, rows="", **settings):
        targets = empty_targets()
        if "follow_description" not in settings:
            targets.append(SqliteDatabase(self.enterContext(tempfile.TemporaryDirectory())))
            settings["table"] = "t"
        for self.target in targets:
            self.target.sql(TABLE + rows)
            top = "" if self.target.sink == "sqlite_sink" else "workers = 2\n"
            file = sink_file(self.target, top, **{"mode": "upsert", "create_tables": False} | settings)
            self.daemon = self.enterContext(Daemon(BUILD, {self.target.name: file})).start()
            yield self.target
            self.daemon.kill()

    def retry(self, repair=""):
        """Returns the rows afterwards. One more dead letter shows when the retry is over."""
        self.deliver(row(LAST, -1))
        self.target.sql("ALTER TABLE t DROP CONSTRAINT positive")
        if repair:
            self.target.sql(repair)
        self.daemon.command("dlq", "retry", self.target.name)

        def values():
            return {found["id"]: found["v"] for found in self.target.rows("t")}

        wait_for(lambda: values().get(LAST) == -1, "the retry", interval=0.1)
        return {key: value for key, value in values().items() if key != LAST}

    def refusals(self):
        return sum("would undo a later change" in json.dumps(letter) for letter in dead_letters(self.daemon, self.target.name))

    def hints(self):
        return {found["code"]: found["hint"] for found in self.daemon.status(self.target.name)["conditions"] if found["code"].startswith("sql.")}

    def test_a_retry_replaces_no_later_upsert_or_tombstone(self):
        for _ in self.targets():
            self.deliver(*(row(key, -1) for key in range(1, 7)), row(1, 2))
            self.restart()
            self.deliver(tombstone({"id": 2}), row(4, -2), row(5, 2), row(5, -3), tombstone(6), row(7, 1))
            self.assertEqual(self.retry(), {1: 2, 3: -1, 4: -2, 5: -3, 7: 1}, self.target.sink)
            self.assertEqual((self.refusals(), self.hints()), (0, {}))

    def test_a_retry_is_refused_if_the_later_row_lacks_one_of_its_fields(self):
        for target in self.targets():
            self.deliver(row(1, 1, note=1), row(2, 1, note=1), row(1, 2))
            self.assertEqual(self.retry("ALTER TABLE t ADD note int"), {1: 2, 2: 1}, target.sink)
            self.assertEqual((self.refusals(), self.hints()), (1, {}))

    def test_an_unknown_row_is_written_with_a_lasting_warning(self):
        for target in self.targets():
            self.deliver(row(1, 1) | {"payload": "{"}, row(1, 2))
            self.daemon.command("dlq", "edit", target.name, "0", "--payload", row(1, 1)["payload"])
            self.assertEqual(self.retry(), {1: 1})
            self.restart()
            self.acknowledge("sql.retry_order")

    def test_a_described_update_replaces_no_later_one(self):
        for _ in self.targets(f"; INSERT INTO t VALUES (1, 1), (2, 1), ({LAST}, 1)", mode="update", follow_description=True):
            self.deliver(row(1, -1), row(2, -1), row(1, 2))
            self.assertEqual((self.retry(), self.hints()), ({1: 2, 2: -1}, {}))

    def test_a_described_insert_does_not_outlive_its_tombstone(self):
        for _ in self.targets(mode="insert", follow_description=True):
            self.deliver(row(1, -1), row(2, -1), tombstone({"id": 1}))
            self.assertEqual((self.retry(), self.hints()), ({2: -1}, {}))

    def test_a_rejected_tombstone_deletes_no_later_row(self):
        child = "; INSERT INTO t VALUES (1, 1), (2, 1); CREATE TABLE child (id int, FOREIGN KEY (id) REFERENCES t (id)); INSERT INTO child VALUES (1), (2)"
        for _ in self.targets(child, follow_description=True):
            self.deliver(tombstone({"id": 1}), tombstone({"id": 2}), row(1, 2))
            self.assertEqual((self.retry("DROP TABLE child"), self.hints()), ({1: 2}, {}))

    def test_a_sink_without_offsets_warns(self):
        for _ in self.targets(follow_description=True, store_offsets="never"):
            self.deliver(row(1, -1), row(1, 2))
            self.assertEqual((self.retry(), list(self.hints())), ({1: -1}, ["sql.retry_order"]))


if __name__ == "__main__":
    main()
