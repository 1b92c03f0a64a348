# SPDX-License-Identifier: Apache-2.0
"""Upserts of rows with the header sluice.whole_row, checked with each SQL database's own queries.

Usage: BUILD [postgres|mysql|sqlite], with sdk/python in PYTHONPATH.
"""
import json
import unittest
from typing import Any

from tests.servers.matrix import destinations, origins
from tests.support.catalogue import ndjson
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector_file, job_section
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

Row = dict[str, Any]
WHOLE = [{"name": "sluice.schema", "value": "key(id) struct<id: auto>"}, {"name": "sluice.whole_row", "value": "true"}]


class Cases:
    class Base(unittest.TestCase):
        destination: Any
        maxDiff = None

        def setUp(self) -> None:
            self.daemon = self.enterContext(Daemon(BUILD))
            self.api, self.end = origins.Http(self.daemon, self.addCleanup), self.destination(self.daemon, self.addCleanup)
            self.source, self.settings = self.api.section("source"), self.end.addresses() | {"table": "items"}
            self.plugin = f"{self.end.plugin}_sink"

        def select(self, query: str) -> list[tuple[Any, ...]]:
            return [tuple(row.values()) for row in self.end.client.sql(query)]

        def deploy(self, rows: list[Row], edition: int = 4, steps: str = "") -> None:
            self.api.items[:] = rows
            self.daemon.deploy("job", f"edition = {edition}\n{steps}\n{self.source}{job_section('sink', self.plugin, **self.settings)}")

        def drain(self, rows: list[Row], edition: int = 4, steps: str = "") -> None:
            self.deploy(rows, edition, steps)
            self.assertEqual(self.daemon.spawn("--until-drained").wait(120), 0, self.daemon.log_tail())

        def produce(self, records: list[Row], **settings: object) -> None:
            """The records form one batch."""
            self.daemon.start().command("topic", "create", "db/items")
            self.daemon.command("produce", "db/items", stdin=ndjson(record | {"payload": record["payload"] and json.dumps(record["payload"])} for record in records))
            self.assertEqual(self.daemon.stop(), 0)
            self.daemon.deploy("sink", connector_file("sink", self.plugin, 'topic = "items"', "edition = 4", mode="upsert", **self.settings, **settings))
            self.daemon.start()

        def test_a_removed_field_becomes_null_with_its_original(self) -> None:
            self.drain([{"id": 1, "n": 1, "note": "a"}, {"id": 2, "n": "many", "note": "b"}])
            self.assertEqual(self.select("SELECT id FROM items WHERE _sluice_original_n = 'many'"), [(2,)])
            self.drain([{"id": 1, "n": 1}, {"id": 2, "note": "b"}])
            self.assertEqual(self.select("SELECT id, n, note, _sluice_original_n FROM items ORDER BY id"), [(1, 1, None, None), (2, None, "b", None)])
            self.assertIn("does not send deletes", self.daemon.cli("check"))

        def test_edition_3_keeps_the_field_and_says_so(self) -> None:
            for row in {"id": 1, "note": "a"}, {"id": 1}:
                self.drain([row], edition=3)
            self.assertEqual(self.select("SELECT note FROM items"), [("a",)])
            self.assertIn("does not send removed fields", self.daemon.cli("check"))

        def test_columns_that_no_field_fills_stay(self) -> None:
            self.end.client.sql("CREATE TABLE items (id integer PRIMARY KEY, note text, state varchar(9) DEFAULT 'new', memo varchar(9) DEFAULT '', "
                                "seen integer NOT NULL DEFAULT 0, twice integer GENERATED ALWAYS AS (id * 2) STORED, _sluice_own text)")
            self.drain([{"id": 1, "note": "a"}])
            self.end.client.sql("UPDATE items SET state = 'read', memo = 'm', seen = 1, _sluice_own = 'o'")
            self.drain([{"id": 1}, {"id": 2}])
            self.assertEqual(self.select("SELECT * FROM items ORDER BY id"), [(1, None, "read", "m", 1, 2, "o"), (2, None, "new", "", 0, 4, None)])

        def test_columns_outside_keep_fields_stay(self) -> None:
            self.drain([{"id": 1, "note": "a", "score": 5}])
            self.drain([{"id": 1, "score": 6}], steps='transforms = [{ type = "keep_fields", fields = ["id", "note"] }]')
            self.assertEqual(self.select("SELECT note, score FROM items"), [(None, 5)])

        def test_versions_and_tombstones_of_one_batch(self) -> None:
            versions = [{"id": n, **fields} for fields in ({"a": 1, "b": 1}, {"b": 2}) for n in range(300)]
            records = [{"payload": row, "key": str(row["id"]), "headers": WHOLE} for row in versions]
            self.produce([*records, {"payload": {"id": 0, "a": 3}}, {"payload": None, "key": "7", "headers": WHOLE}])
            wait_for(lambda: self.daemon.delivered("sink") == 602, "the batch")
            self.assertEqual(self.select("SELECT count(*) AS n, count(a) AS a, min(b) AS lowest, count(b) AS b FROM items"), [(299, 1, 2, 299)])
            self.assertEqual(self.select("SELECT id FROM items WHERE id = 7"), [])

        def test_a_tombstone_with_the_key_of_another_column_is_rejected(self) -> None:
            self.produce([{"payload": {"id": 1, "code": 2}, "key": "1", "headers": WHOLE}, {"payload": None, "key": "2", "headers": WHOLE}],
                         key_columns=["code"])
            wait_for(lambda: "the tombstone has the key" in self.daemon.output("dlq", "show", "sink", "0"), "the dead letter")
            self.assertEqual(self.select("SELECT id FROM items"), [(1,)])

        def test_a_table_whose_rows_lack_the_key_gets_a_hint(self) -> None:
            self.end.client.sql("CREATE TABLE items (note text)")
            self.end.client.sql("INSERT INTO items VALUES ('a')")
            self.deploy([{"id": 1, "note": "a"}])
            self.daemon.start()
            wait_for(lambda: "under an earlier `edition`" in str(self.daemon.status("job_sink")), "the hint")


globals().update({end.plugin: type(end.plugin, (Cases.Base,), {"destination": end}) for end in (destinations.Postgres, destinations.Mysql, destinations.Sqlite)})

if __name__ == "__main__":
    main()
