# SPDX-License-Identifier: Apache-2.0
"""connect_json and route_outbox on modelled Debezium events, through `sluice test`. tests/servers/debezium_sinks uses real ones."""
import json
import unittest

from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector, toml
from tests.support.daemon import Daemon

OUTBOX = 'transforms = [{ type = "route_outbox" }]'
CONNECT = 'input_format = "connect_json"'
ROW = {"id": 1, "aggregatetype": "order", "aggregateid": "7", "payload": '{"a": 1}'}
DATE = {"type": "int32", "name": "io.debezium.time.Date"}


def struct(name="", /, **fields):
    return {"type": "struct", "name": name, "fields": [schema | {"field": field} for field, schema in fields.items()]}


def event(columns, row, source="postgresql"):
    schema = struct(after=struct(**columns), source=struct(f"io.debezium.connector.{source}.Source"))
    return {"schema": schema, "payload": {"op": "c", "after": row}}


def converted(**row):
    return [json.dumps({"op": "c", "after": row})]


class Debezium(unittest.TestCase):
    def check(self, top, payload, **case):
        with Daemon(BUILD, {"job": connector("job", "random_source", "s/t", top)}) as daemon:
            daemon.write("cases.toml", f'connector = "job"\ncases = {toml([{"name": "case", "input": json.dumps(payload), **case}])}')
            daemon.command("test", daemon.root / "cases.toml")

    def test_an_outbox_row_is_routed_with_or_without_the_format(self):
        wrapped = event({"payload": {"type": "string", "name": "io.debezium.data.Json"}}, ROW)
        for top, payload in ((OUTBOX, wrapped["payload"]), (OUTBOX, wrapped), (f"{OUTBOX}\n{CONNECT}", wrapped)):
            self.check(top, payload, expect=['{"a":1}'], expect_keys=["7"], expect_topics=["outbox.event.order"])

    def test_later_steps_see_the_message(self):
        self.check('transforms = [{ type = "route_outbox" }, { type = "deduplicate", fields = ["$headers.id"] }, { type = "mask", fields = ["a"] }]',
                   {"op": "c", "after": ROW}, headers={"sluice.table": "{}"}, expect=['{"a":"***"}'])

    def test_only_a_binary_column_is_decoded(self):
        for oid, expected in ((25, "\\x41"), (17, "A")):
            self.check(OUTBOX, {"op": "c", "after": ROW | {"payload": "\\x41"}}, headers={"postgres.columns": f'{{"payload":[{oid},-1,0]}}'},
                       expect=[expected])

    def test_the_router_fails_what_is_not_an_outbox_row(self):
        self.check(OUTBOX, {"op": "d", "before": {"id": 1}}, headers={"postgres.columns": '{"id":[23,-1,1]}'}, expect_error="`when`")
        self.check(OUTBOX, {"op": "c", "after": {"aggregatetype": "a"}}, expect_error="no column 'aggregateid'")
        for payload in (ROW, {"op": "m", "message": {}}, [], "text"):
            self.check(OUTBOX, payload, expect_error="not the change of a row")

    def test_the_router_is_refused_in_a_sink_and_with_bad_settings(self):
        for plugin, keys, text in (("null_sink", "", "cannot change the topic"), ("random_source", ', topic = "a b"', "not a topic name"),
                                   ("random_source", ', header_columns = { id = "x" }', "id_column"),
                                   ("random_source", ', envelope_columns = ["x"]', "must map names to columns")):
            with Daemon(BUILD, {"job": connector("job", plugin, "s/t", f'transforms = [{{ type = "route_outbox"{keys} }}]')}) as daemon:
                self.assertIn(text, daemon.cli("check", code=5))

    def test_a_key_is_converted_with_or_without_its_schema(self):
        for key in ({"day": 1}, {"schema": struct(day=DATE), "payload": {"day": 1}}):
            self.check(CONNECT, event({"day": DATE}, {"day": 1}), key=json.dumps(key), expect=converted(day="1970-01-02"),
                       expect_keys=['{"day":"1970-01-02"}'])
        self.check(CONNECT, event({}, {}), key="Struct{id=1}", expect=converted(), expect_keys=["Struct{id=1}"])

    def test_values_that_depend_on_the_database(self):
        columns = {"shape": struct("io.debezium.data.geometry.Geometry", wkb={"type": "bytes"}),
                   "vector": {"type": "array", "name": "io.debezium.data.FloatVector", "items": {"type": "float"}},
                   "day": {"type": "string", "name": "io.debezium.time.IsoDate"}}
        row = {"shape": {"wkb": "AQI=", "srid": 4326}, "vector": [1.0], "day": "2024-03-01Z"}
        self.check(CONNECT, event(columns, row), expect=converted(shape="SRID=4326;0102", vector=[1.0], day="2024-03-01"))
        self.check(CONNECT, event(columns, row, "mysql"), expect=converted(shape="\\xe61000000102", vector="\\x0000803f", day="2024-03-01"))

    def test_copies_of_one_position_fail(self):
        self.check('transforms = [{ type = "jq", program = "., ." }]', {"op": "c", "after": {}}, headers={"sluice.position": "g 1 0"},
                   expect_error="same source position")


if __name__ == "__main__":
    main()
