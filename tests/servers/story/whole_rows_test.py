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
from tests.support.connector_files import connector_file, job_section, toml
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

Row = dict[str, Any]
WHOLE = [{"name": "sluice.schema", "value": "key(id) struct<id: auto>"}, {"name": "sluice.whole_row", "value": "true"}]
DECLARED_SOURCE = """
import json, urllib.request
import sluice

class Items(sluice.PagedSource[sluice.PagedApiSettings]):
    records = sluice.Rows(key="id")

    def fetch(self, cursor):
        items = json.load(urllib.request.urlopen(self.settings.url))
        return [sluice.Record(item, cursor=[1, item["id"]]) for item in items]
"""
DELETE_NOTE = 'transforms = [{ type = "delete_fields", fields = ["note"] }]\n'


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

        def run_job(self, text: str) -> str:
            """Returns the output of `check`."""
            self.daemon.deploy("job", f"edition = 4\n{text}")
            self.assertEqual(self.daemon.spawn("--until-drained").wait(120), 0, self.daemon.log_tail())
            return self.daemon.cli("check")

        def sink(self, table: str = "sink", **settings: object) -> str:
            return job_section(table, self.plugin, **self.settings | settings)

        def api_source(self, table: str, rows: list[Row], is_declared: bool = False) -> str:
            api = origins.Http(self.daemon, self.addCleanup)
            url = api.addresses()["url"]
            api.items[:] = rows
            self.daemon.write("items.py", DECLARED_SOURCE)
            return job_section(table, str(self.daemon.root / "items.py") if is_declared else "http_source", url=url)

        def create_edited_row(self) -> None:
            self.end.client.sql("CREATE TABLE items (id integer PRIMARY KEY, n integer, note text)")
            self.end.client.sql("INSERT INTO items VALUES (1, 0, 'mine')")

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

        def test_a_step_that_can_remove_fields_clears_nothing(self) -> None:
            self.create_edited_row()
            keep = {"type": "keep_fields", "fields": ["id", "n", "note"]}
            chains = [[{"type": "delete_fields", "fields": ["note"]}], [{"type": "jq", "program": "{id, n}"}],
                      [keep, {"type": "rename_fields", "fields": {"note": "remark"}}], [{"type": "keep_fields", "fields": ["id", "n"]}, keep],
                      [keep, {"type": "flatten"}], [{"type": "add_fields", "copy": {".": "inner"}}]]
            for n, steps in enumerate(chains, 1):
                with self.subTest(steps=steps):
                    self.api.items[:] = [{"id": 1, "n": n, "note": {"a": 1}, "inner": {"id": 1, "n": n}}]
                    report = self.run_job(f"transforms = {toml(steps)}\n{self.source}{self.sink()}")
                    self.assertEqual(self.select("SELECT n, note FROM items"), [(n, "mine")])
                    self.assertIn("does not send removed fields", report)

        def test_steps_of_the_sink_clear_nothing(self) -> None:
            self.create_edited_row()
            connect = {"input_format": {"type": "JsonConverter", "schemas.enable": False}, "transforms": [{"type": "ReplaceField$Value", "exclude": "note"}]}
            for n, settings in enumerate([{"transforms": [{"type": "delete_fields", "fields": ["note"]}]}, connect], 1):
                self.api.items[:] = [{"id": 1, "n": n, "note": "theirs"}]
                self.assertIn("does not send removed fields", self.run_job(self.source + self.sink(**settings)))
                self.assertEqual(self.select("SELECT n, note FROM items"), [(n, "mine")])

        def test_a_further_sink_does_not_mark_an_edited_row_as_whole(self) -> None:
            self.create_edited_row()
            self.api.items[:] = [{"id": 1, "n": 1, "note": "theirs"}]
            self.run_job(DELETE_NOTE + self.source + job_section("sink", "null_sink") + self.sink("sinks.table"))
            self.assertEqual(self.select("SELECT n, note FROM items"), [(1, "mine")])

        def test_a_step_on_declared_rows_clears_nothing(self) -> None:
            self.create_edited_row()
            source = self.api_source("source", [{"id": 1, "n": 1, "note": "theirs"}], is_declared=True)
            self.assertIn("does not send removed fields", self.run_job(DELETE_NOTE + source + self.sink()))
            self.assertEqual(self.select("SELECT n, note FROM items"), [(1, "mine")])

        def test_steps_that_keep_every_field_still_clear(self) -> None:
            self.create_edited_row()
            self.drain([{"id": 1, "n": "2"}], steps='transforms = [{ type = "filter", keep = { field = "id", equals = 1 } }, '
                                                    '{ type = "cast", fields = { n = "integer" } }]')
            self.assertEqual(self.select("SELECT n, note FROM items"), [(2, None)])
            self.assertIn("does not send deletes", self.daemon.cli("check"))

        def test_sources_that_share_a_table_keep_each_others_columns(self) -> None:
            self.end.client.sql("CREATE TABLE items (id integer PRIMARY KEY, price integer, stock integer, note text)")
            self.end.client.sql("INSERT INTO items (id, note) VALUES (1, 'mine')")
            sources = self.api_source("sources.prices", [{"id": 1, "price": 5}]) + self.api_source("sources.stock", [{"id": 1, "stock": 7}], is_declared=True)
            self.assertNotIn("does not send deletes", report := self.run_job(sources + self.sink()))
            self.assertIn("does not send removed fields", report)
            self.assertEqual(self.select("SELECT price, stock, note FROM items"), [(5, 7, "mine")])

        def test_sources_with_their_own_tables_still_clear(self) -> None:
            self.create_edited_row()
            del self.settings["table"]
            sources = self.api_source("sources.items", [{"id": 1, "n": 1}]) + self.api_source("sources.other", [{"id": 1}])
            self.assertNotIn("removed fields", self.run_job(sources + self.sink()))
            self.assertEqual(self.select("SELECT n, note FROM items"), [(1, None)])

        def test_a_default_added_while_the_sink_runs_protects_its_column(self) -> None:
            if self.destination is destinations.Sqlite:
                alter = ["ALTER TABLE items DROP COLUMN state", "ALTER TABLE items ADD COLUMN state varchar(9) DEFAULT 'new'"]
            else:
                alter = ["ALTER TABLE items ALTER COLUMN state SET DEFAULT 'new'"]
            self.end.client.sql("CREATE TABLE items (id integer PRIMARY KEY, n integer, state varchar(9))")
            self.produce([{"payload": {"id": 1, "n": 1}, "headers": WHOLE}])
            wait_for(lambda: self.daemon.delivered("sink") == 1, "the first version")
            for statement in [*alter, "UPDATE items SET state = 'read'"]:
                self.end.client.sql(statement)
            self.daemon.command("produce", "db/items", stdin=ndjson([{"payload": '{"id":1}', "headers": WHOLE}]))
            wait_for(lambda: self.daemon.delivered("sink") == 2, "the second version")
            self.assertEqual(self.select("SELECT n, state FROM items"), [(None, "read")])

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


class postgres(Cases.Base):
    destination = destinations.Postgres


class mysql(Cases.Base):
    destination = destinations.Mysql


class sqlite(Cases.Base):
    destination = destinations.Sqlite

    def test_an_earlier_edition_and_a_connector_file_add_the_key_column(self) -> None:
        for table in "items", "others":
            self.end.client.sql(f"CREATE TABLE {table} (note text)")
            self.end.client.sql(f"INSERT INTO {table} VALUES ('a')")
        self.drain([{"id": 1, "note": "b"}], edition=3)
        self.settings["table"] = "others"
        self.produce([{"payload": {"id": 1, "note": "b"}, "headers": WHOLE}])
        wait_for(lambda: self.daemon.delivered("sink") == 1, "the row")
        for table in "items", "others":
            self.assertEqual(self.select(f"SELECT id, note FROM {table} ORDER BY note"), [(None, "a"), (1, "b")])


if __name__ == "__main__":
    main()
