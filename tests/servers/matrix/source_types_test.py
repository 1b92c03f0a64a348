# SPDX-License-Identifier: Apache-2.0
"""Padded characters and unsigned integers in jobs of edition 3. Usage: BUILD [-k CASE], with sdk/python in PYTHONPATH."""
import json
import os
import unittest

from tests.servers.matrix import destinations as to
from tests.servers.matrix import origins as of
from tests.servers.matrix.ends import TABLE
from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

PADDED = "id char(4) PRIMARY KEY, text char(6), updated_at timestamptz NOT NULL DEFAULT now()"
UNSIGNED = "id bigint unsigned PRIMARY KEY, clicks bigint unsigned, views int unsigned, updated_at timestamp NOT NULL DEFAULT now()"


class SourceTypes(unittest.TestCase):
    def create(self, source, columns, *destinations, settings=""):
        self.daemon = self.enterContext(Daemon(BUILD))
        self.origin = source(self.daemon, self.addCleanup)
        self.origin.columns = columns
        self.job = self.origin.name if self.origin.routes else TABLE
        self.sinks = [destination(self.daemon, self.addCleanup) for destination in destinations]
        self.text = self.origin.section("source") + settings + "".join(sink.section(f"sinks.s{n}") for n, sink in enumerate(self.sinks))

    def drain(self, edition, script):
        self.origin.sql(script)
        self.daemon.deploy(self.job, f"edition = {edition}\n{self.text}")
        self.assertEqual(self.daemon.spawn("--until-drained", "--strict", "--idle-seconds", "1").wait(240), 0, self.daemon.log_tail())

    def expect(self, trimmed, *rows):
        """PostgreSQL pads the values again."""
        for sink in self.sinks:
            pads = not trimmed or type(sink) is to.Postgres
            self.assertCountEqual([(row["id"], row["text"]) for row in sink.rows()],
                                  [(key.ljust(4), text.ljust(6)) if pads else (key, text) for key, text in rows], type(sink).__name__)

    def start(self):
        self.daemon.start()
        keys = [f"{self.job}_source", *(f"{self.job}_s{number}" for number in range(len(self.sinks)))]
        wait_for(lambda: all(self.daemon.status(key)["state"] == "running" for key in keys), "the connectors")
        return self.daemon

    def differences(self, number):
        output = self.daemon.run("mirror", "verify", f"{self.job}_source", f"{self.job}_s{number}", "--json")[1]
        return [(row["kind"], row["key"]["id"]) for table in json.loads(output)["tables"] for row in table["differences"]]

    def check_mirrors(self, first_edition):
        self.create(of.PostgresChanges, PADDED, to.Postgres, to.Mysql, to.Sqlite, to.Clickhouse)
        self.drain(first_edition, f"INSERT INTO {TABLE} VALUES ('é', ' a'), ('FR', ''), ('FULL', 'x'), ('IT', 'y')")
        self.drain(3, f"UPDATE {TABLE} SET text = 'b c' WHERE id = 'é'; UPDATE {TABLE} SET id = 'UK' WHERE id = 'FR';"
                      f"DELETE FROM {TABLE} WHERE id = 'IT'; ALTER TABLE {TABLE} ADD more char(3) DEFAULT 'z'")
        self.expect(first_edition == 3, ("é", "b c"), ("UK", ""), ("FULL", "x"))
        self.assertEqual({row["more"] for row in self.sinks[2].rows()}, {"z" if first_edition == 3 else "z  "})
        self.start()
        for number in range(len(self.sinks)):
            self.daemon.cli("mirror", "verify", f"{self.job}_source", f"{self.job}_s{number}")
        self.sinks[1].client.sql(f"UPDATE {TABLE} SET text = 'other' WHERE id LIKE 'é%'")
        self.sinks[3].client.query(f"ALTER TABLE {self.sinks[3].name}.{self.sinks[3].client.storing_table(TABLE)} "
                                   "UPDATE text = 'other' WHERE id LIKE 'é%' SETTINGS mutations_sync = 1")
        self.assertEqual([self.differences(number) for number in (1, 3)], [[("changed", "é")]] * 2)

    def test_a_mirror_has_no_padding(self):
        self.check_mirrors(first_edition=3)

    def test_a_mirror_of_edition_2_keeps_its_keys(self):
        self.check_mirrors(first_edition=2)

    def test_a_table_without_a_key_finds_its_old_rows(self):
        self.create(of.PostgresChanges, PADDED.replace(" PRIMARY KEY", ""), to.Postgres, to.Mysql, to.Sqlite, to.Clickhouse)
        self.drain(3, f"ALTER TABLE {TABLE} REPLICA IDENTITY FULL; INSERT INTO {TABLE} VALUES ('DE', 'a'), ('FR', 'b')")
        self.drain(3, f"UPDATE {TABLE} SET text = 'c' WHERE id = 'DE'; DELETE FROM {TABLE} WHERE id = 'FR'")
        self.expect(True, ("DE", "c"))

    def test_a_text_key_in_postgres_is_compared_with_or_without_padding(self):
        self.create(of.PostgresChanges, PADDED, to.Postgres)
        self.sinks[0].client.sql(f"CREATE TABLE {TABLE} (id text PRIMARY KEY, text text, updated_at timestamptz)")
        self.drain(3, f"INSERT INTO {TABLE} VALUES ('DE', 'a'), ('FR', 'a'), ('IT', 'a')")
        self.sinks[0].client.sql(f"UPDATE {TABLE} SET id = 'FR  ', text = 'other' WHERE id = 'FR'; UPDATE {TABLE} SET id = 'IT  ' WHERE id = 'IT'")
        self.start()
        self.assertEqual(self.differences(0), [("changed", "FR")])

    def test_polled_rows_keep_the_keys_of_their_first_edition(self):
        for first_edition in 2, 3:
            self.create(of.PostgresPolling, PADDED, to.Sqlite, to.Clickhouse)
            self.drain(first_edition, f"INSERT INTO {TABLE} VALUES ('DE', 'a')")
            self.drain(3, f"UPDATE {TABLE} SET text = 'b', updated_at = now()")
            self.expect(first_edition == 3, ("DE", "b"))

    def test_a_one_time_read_has_no_padding(self):
        self.create(of.PostgresChanges, PADDED, to.Sqlite, settings="snapshot_only = true\n")
        self.drain(3, f"INSERT INTO {TABLE} SELECT n, 'a' FROM generate_series(1, 300) n")
        self.expect(True, *((str(n), "a") for n in range(1, 301)))

    def clickhouse(self, columns):
        return self.sinks[0].client.query(f"SELECT {columns} FROM {self.sinks[0].name}.{TABLE} FINAL FORMAT TSVRaw").strip().split("\t")

    def test_an_unsigned_bigint_is_an_integer_in_clickhouse(self):
        insert = f"INSERT INTO {TABLE} (id, clicks, views) VALUES ({2**64 - 1}, 1, 4)"
        for source, edition, expected in ((of.MysqlChanges, 2, "Decimal(20, 0)"), (of.MysqlPolling, 3, "UInt64"), (of.MysqlChanges, 3, "UInt64")):
            self.create(source, UNSIGNED, to.Clickhouse)
            self.drain(edition, insert)
            self.assertEqual(self.clickhouse("toTypeName(id), id"), [expected, str(2**64 - 1)])
        self.assertEqual(self.clickhouse("sum(clicks) / sum(views)"), ["0.25"])
        self.drain(3, f"ALTER TABLE {TABLE} MODIFY views bigint unsigned; UPDATE {TABLE} SET views = id")
        self.assertEqual(self.clickhouse("toTypeName(views), views"), ["Nullable(UInt64)", str(2**64 - 1)])
        self.drain(3, f"ALTER TABLE {TABLE} MODIFY clicks bigint; UPDATE {TABLE} SET clicks = -1")
        self.assertEqual(self.clickhouse("clicks"), ["-1"])
        self.start().cli("mirror", "verify", f"{self.job}_source", f"{self.job}_s0")


if __name__ == "__main__":
    os.environ["SLUICE__HTTP__ADDRESS"] = "127.0.0.1:0"
    main()
