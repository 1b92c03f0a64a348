# SPDX-License-Identifier: Apache-2.0
"""Scripted taps with records = "changes" load PostgreSQL. Each tap has a sink and a schema of its own."""
import contextlib
import json
import sqlite3

from tests.integration.taps import airbyte_test as airbyte
from tests.integration.taps import singer_test as singer
from tests.integration.taps.tap_fixture import Tap, TapTest, mirror_file
from tests.support.command_line import main
from tests.support.connector_files import connector
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for

FULL = ["full_refresh"]
TEXT = {"type": ["string", "null"]}
MOMENT = TEXT | {"format": "date-time"}


def schema(stream="a", key=("id",), **properties):
    return {"type": "SCHEMA", "stream": stream, "key_properties": key, "schema": {"properties": {"id": {"type": "integer"}, **properties}}}


def row(stream="a", **fields):
    return singer.record(0, stream, record=fields)


def rows(*numbers, stream="a", **more):
    return [singer.record(number, stream, **more) for number in numbers]


def source_rows(*numbers, stream="a"):
    return [airbyte.record(stream, number) for number in numbers]


class Warehouse(TapTest):
    plugin = "singer_source"

    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(Postgres())

    def load(self, key, plugin, discover, runs, **settings):
        self.daemon.deploy(f"{key}_out", mirror_file(key, self.server))
        return Tap(self.daemon, key, plugin, discover, runs).configure(**{"records": "changes", "max_failed_runs": 1} | settings)

    def singer(self, key, *runs, entries=None, **settings):
        return self.load(key, "singer_source", singer.catalog(*entries or [singer.entry("a")]), runs, **settings)

    def airbyte(self, key, streams, *runs, **settings):
        return self.load(key, "airbyte_source", airbyte.catalog(*streams), runs, **settings)

    def sql(self, query):
        return self.server.sql("postgres", query).split("\n")

    def ids(self, table):
        return self.sql(f"SELECT string_agg(id::text, ' ' ORDER BY id) FROM {table}")[0]

    def types(self, table):
        return self.sql(f"SELECT format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = '{table}'::regclass AND attnum > 0 "
                        "AND NOT attisdropped ORDER BY attnum")

    def settle(self, *taps):
        """Waits for the end of the runs, and until the sinks have applied them. Returns the warnings."""
        warnings = {}
        for tap in taps:
            wait_for(lambda tap=tap: tap.why()["state"] == "error" or "source.run_finished" in tap.conditions(), f"the run of {tap.key}")
            warnings[tap.key] = [code for code, condition in (tap.delivered() | tap.conditions()).items() if condition["severity"] != "info"]
        return {key: codes for key, codes in warnings.items() if codes}

    def run_once(self, *taps):
        self.daemon.start()
        warnings = self.settle(*taps)
        self.daemon.kill()
        return warnings

    def test_an_omitted_large_value_warns_unless_the_sink_is_known_to_keep_it(self):
        first = [schema(), row(id=1, text="x", n=1)]
        large = self.singer("large", first, [row(id=1, n=2)], sync_modes={"a": "LOG_BASED"})
        small = self.singer("small", first, [row(id=1, text=None)], sync_modes={"a": "LOG_BASED"})
        self.assertEqual(self.run_once(large, small), {})
        self.assertEqual(self.run_once(large, small), {"large": ["tap.field_omitted"]})

    def test_values_keep_their_types_or_widen_the_column(self):
        described = schema(at=MOMENT, day=TEXT | {"format": "date"}, price={"type": "number", "multipleOf": 0.01}, ratio={"type": "number"},
                           data=TEXT | {"contentEncoding": "base64"}, tags={"type": "array", "items": TEXT}, n={"type": ["integer", "null"]}, text=TEXT)
        typed = self.singer("typed", [described, row(id=1, at="1969-12-31 23:00:00.50-06:00", day="2024-02-29T00:00:00Z", price=1e2, ratio=1e-07,
                                                     data="AP8=", tags=["a", "\ud83d"], n=None, text="007"),
                                      row(id=2, at="2021-03-12T00:00", price="19.99", ratio=float("nan"), n=5.0, text="\ud83d", extra={"a": 1})])
        columns = schema(at=MOMENT, n={"type": "integer"}, day=TEXT | {"format": "date"})
        good, bad = row(id=1, at="2024-01-01T00:00:00Z", n=1, day="2024-01-01"), row(id=2, at="0000-12-30T00:00:00Z", n=10**20, day="2024-01-01T10:00:00Z")
        marks = singer.state({"bookmarks": {"a": 1}})
        reloaded = self.singer("reloaded", [columns, good], [columns, good, row(id=3, late=True), bad])
        streamed = self.singer("streamed", [columns, good, marks], [columns, bad], cursor_fields={"a": "id"})
        rekeyed = self.singer("rekeyed", [schema(), *rows(1), marks], [schema(key=["id", "n"]), row(id=1, n=1), row(id=1, n=2)], cursor_fields={"a": "id"})
        # The run that repeats `a` must not add the rows of `b` again, although this tap sends them.
        both = [schema(), schema("b", key=[]), *rows(1), *rows(1, stream="b")]
        grown = self.singer("grown", both, [*both, row(id=2, late=1)], entries=[singer.entry("a"), singer.entry("b", key_properties=[])])
        edits = [schema(), row(id=1, a="x", b="y")], [row(id=1, a=None)]
        log, api = self.singer("log", *edits, sync_modes={"a": "LOG_BASED"}, partial_rows=True), self.singer("api", *edits, cursor_fields={"a": "id"})
        for _ in range(2):
            self.assertEqual(self.run_once(typed, reloaded, streamed, rekeyed, grown, log, api), {})
        self.assertEqual((len(grown.lines("calls")), self.ids("grown.a"), self.ids("grown.b")), (3, "1 2", "1"))
        self.assertEqual(self.sql("SELECT * FROM log.a; SELECT * FROM api.a"), ["1||y", "1||"])
        self.assertEqual(self.types("typed.a"), ["bigint", "timestamp with time zone", "date", "numeric(38,2)", "numeric", "bytea", "jsonb", "bigint",
                                                 "text", "jsonb"])
        self.assertEqual(self.sql("SET timezone = UTC; SELECT * FROM typed.a ORDER BY id"),
                         [r'1|1970-01-01 05:00:00.5+00|2024-02-29|100.00|0.0000001|\x00ff|["a", "\\ud83d"]||007|',
                          r'2|2021-03-12 00:00:00+00||19.99|NaN|||5|\ud83d|{"a": 1}'])
        for table in ("reloaded.a", "streamed.a"):
            self.assertEqual(self.types(table)[:4], ["bigint", "text", "numeric", "timestamp with time zone"])
            self.assertEqual(self.sql(f"SELECT at, n FROM {table} WHERE id = 2"), [f"0000-12-30T00:00:00Z|{10**20}"])
        self.assertEqual([self.ids(f"{key}.a") for key in ("reloaded", "streamed", "rekeyed")], ["1 2 3", "1 2", "1 1"])
        self.assertEqual((len(streamed.lines("calls")), rekeyed.call(2).get("state")), (2, {"bookmarks": {}}))

    def test_a_complete_refresh_deletes_and_no_other_does(self):
        keyed, keyless = [airbyte.stream("a", FULL)], [airbyte.stream("a", FULL, source_defined_primary_key=[])]
        first, done, page = source_rows(1, 2, 3), airbyte.status("a", "COMPLETE"), airbyte.state(airbyte.per_stream("a", {"page": 2}))
        interrupted = [*source_rows(1), page, ["exit", 1]]
        cases = {  # the rows after the second run, and after the third
            self.airbyte("refresh", keyed, first, source_rows(3, 1, 3), [done]): ("1 3", ""),
            self.airbyte("keyless", keyless, source_rows(1, 1, 2), interrupted, source_rows(1, 1)): ("1 1 2", "1 1"),
            self.airbyte("resumed", keyed, first, interrupted, source_rows(3)): ("1 2 3", "1 3"),
            self.airbyte("restarted", keyed, first, [*source_rows(1), airbyte.error(), done], source_rows(3)): ("1 2 3", "3"),
            self.airbyte("kept", keyed, first, source_rows(4), ignore_deletes=True): ("1 2 3 4", "1 2 3 4"),
            self.singer("whole", [schema(), *rows(1, 2), singer.state({"last": 2})], [schema(), *rows(2)], [schema()]): ("2", ""),
            self.singer("failed", [schema(), *rows(1, 2)], [schema(), *rows(2), ["exit", 1]], []): ("1 2", "1 2"),
            self.singer("versions", [schema(), *rows(1, 2, version=1), singer.activate(1)], [singer.activate(1), *rows(3, version=1), *rows(4, version=2)],
                        [*rows(2, version=2), singer.activate(2)], cursor_fields={"a": "id"}): ("1 2 3", "2 4"),
            self.singer("sdc", [schema(), *rows(1, 2)], [row(id=1, _sdc_deleted_at="2018-11-22T12:51:30+00:00+00:00"), row(id=9, _sdc_deleted_at="x")],
                        [row(id=1, _sdc_deleted_at=None)], sync_modes={"a": "LOG_BASED"}): ("2", "1 2"),
            self.airbyte("cdc", [airbyte.stream("a")], first, [airbyte.record("a", 0, data={"id": 2, "_ab_cdc_deleted_at": "2024-01-01"})]): ("1 3", "1 3")}
        self.assertEqual(self.run_once(*cases), {})
        for run in range(2):
            warnings = self.run_once(*cases)
            self.assertEqual({tap.key: self.ids(f"{tap.key}.a") for tap in cases}, {tap.key: ids[run] for tap, ids in cases.items()})
        self.assertEqual(warnings, {})
        calls = {tap.key: tap.call(2).get("state") for tap in cases}
        self.assertEqual([calls["keyless"], calls["whole"], calls["resumed"]], [None, None, [page["state"]]])

    def test_a_stream_that_may_be_a_child_keeps_its_rows(self):
        def tap(key, child, has_versions=False, bookmark=None, later=(2,), **settings):
            def children(version, *ids):
                if not has_versions:
                    return [schema("b"), *rows(*ids, stream="b")]
                return [singer.activate(version) | {"stream": "b"}, *rows(*ids, stream="b", version=version)]

            marks = singer.state({"bookmarks": {"a": 1, "b": bookmark}})
            return self.singer(key, [*rows(1), *children(1, 1, 2), marks], [*rows(2), *children(2, *later)], entries=[singer.entry("a"), *filter(None, [child])],
                               cursor_fields={"a": "id"}, **settings)

        taps = [tap("named", singer.entry("b", metadata=[{"breadcrumb": [], "metadata": {"parent-tap-stream-id": "db-a"}}])),
                tap("unnamed", singer.entry("b")), tap("declared", singer.entry("b"), sync_modes={"b": "FULL_TABLE"}),
                tap("versioned", singer.entry("b"), has_versions=True)]
        parents = {"partitions": [{"context": {"a_id": 1}}]}
        kept = [tap("marked", singer.entry("b"), bookmark=parents), tap("positioned", singer.entry("b"), bookmark={"page": 3}),
                tap("complete", singer.entry("b"), bookmark=parents, later=(1, 2)), tap("unlisted", None, bookmark={"version": 7}),
                tap("incremental", None, bookmark={"updated": 5})]
        self.assertEqual(self.run_once(*taps, *kept), {})
        self.assertEqual(self.run_once(*taps, *kept), {key: ["tap.deletes_not_copied"] for key in ("unnamed", "versioned", "marked", "positioned", "unlisted")})
        self.assertEqual({self.ids(f"{tap.key}.b") for tap in kept}, {"1 2"})
        self.assertEqual([(self.ids(f"{tap.key}.a"), self.ids(f"{tap.key}.b")) for tap in taps], [("1 2", "1 2"), ("1 2", "1 2"), ("1 2", "2"), ("1 2", "1 2")])

    def test_nanoseconds_and_long_numbers_keep_their_digits(self):
        clock = TEXT | {"airbyte_type": "time_without_timezone"}
        number = {"type": ["number", "null"]}
        described = schema(at=MOMENT, padded=MOMENT, clock=clock, short=number, printed=number, long=number, tiny=number)
        first = '{"id": 1, "at": "2024-01-01T00:00:00.123456789Z", "padded": "2024-01-01T00:00:00.123456000Z", "clock": "01:02:03.0000001", ' \
                '"short": "19.990", "printed": "0.10000000000000001", "long": 9007199254740993, "tiny": "1e-400"}'
        tap = self.singer("exact", [described, row(**json.loads(first)), row(id=2, short=float("inf"), printed=1e300)], number_type="double")
        self.assertEqual(self.run_once(tap), {})
        self.assertEqual(self.types("exact.a"), ["bigint", "text", "timestamp with time zone", "text", "double precision", "double precision", "numeric", "numeric"])
        self.assertEqual(self.sql("SET timezone = UTC; SELECT at, padded, clock, short, printed, long, tiny = 1e-400 FROM exact.a ORDER BY id"),
                         ["2024-01-01T00:00:00.123456789Z|2024-01-01 00:00:00.123456+00|01:02:03.0000001|19.99|0.1|9007199254740993|t", "|||Infinity|1e+300||"])

    def test_full_schema_widens_only_keys_undeclared_fields_and_changed_schemas(self):
        integer = {"type": "integer"}
        settings = {"records": "changes", "cursor_fields": {"a": "id"}, "full_schema": True}
        keyed = self.singer("keyed", [schema(), row(id=1, free=1), row(id=1.2, free="x")], **settings)
        moved = self.singer("moved", [schema(n=integer, secret=integer), row(id=1, n=1, secret="x")], [schema(n=TEXT, secret=integer), row(id=2, n="two")],
                            entries=[singer.entry("a", schema=schema(secret=integer)["schema"])], **settings)
        numbers = {"type": "array", "items": integer}
        older = self.singer("older", [schema(old=numbers), row(id=1, old=[1])], [schema(old=numbers, new=numbers), row(id=1, old=[1], new=[1, 2.5])])
        self.assertEqual(self.run_once(keyed, moved, older), {"moved": ["value.replaced"]})
        moved.configure(exclude_fields={"a": "secret"}, **settings)
        older.configure(records="changes", full_schema=True)
        self.run_once(moved, older)
        self.assertEqual(self.sql("SELECT * FROM keyed.a ORDER BY id"), ["1|1", "1.2|x"])
        self.assertEqual(self.sql("SELECT * FROM moved.a ORDER BY id"), ["1|1", "2|two"])
        self.assertEqual(self.sql("SELECT * FROM older.a"), ["1|[1]|{1,3}|[1,2.5]"])

    def test_full_schema_stores_new_time_columns_in_utc(self):
        clock = TEXT | {"format": "time"}
        texts = ("09:30:00", "09:30:00.5Z", "09:30:00+00:00", "01:00:00+02:00", "23:00:00-05:30")
        tap = self.singer("clocks", [schema(old=clock), row(id=1, old=texts[3])],
                          [schema(old=clock, new=clock), *(row(id=key, old=text, new=text) for key, text in enumerate(texts))])
        self.run_once(tap)
        tap.configure(records="changes", full_schema=True)
        self.run_once(tap)
        self.assertEqual(self.sql("SELECT old FROM clocks.a ORDER BY id"), list(texts))
        self.assertEqual(self.sql("SELECT new + interval '0', _sluice_original_new FROM clocks.a ORDER BY id"),
                         ["09:30:00|", "09:30:00.5|", "09:30:00|", f"23:00:00|{texts[3]}", f"04:30:00|{texts[4]}"])

    def test_a_transform_hides_the_original_of_its_column(self):
        day = TEXT | {"format": "date"}
        tap = self.singer("hidden", [schema(born=day, seen=day), row(id=1, born="31 May", seen="1 June")])
        self.daemon.write("hide.py", "def transform(record, settings):\n    (record.value['after'] or {})['born'] = None\n    return record\n")
        tap.configure(f'transforms = [{{ type = "python", script = "{self.daemon.root}/hide.py" }}]', records="changes", full_schema=True)
        self.assertEqual(self.run_once(tap), {"hidden": ["value.replaced"]})
        self.assertEqual(self.sql("SELECT born, _sluice_original_born, seen, _sluice_original_seen FROM hidden.a"), ["|||1 June"])

    def test_full_schema_describes_required_fields_and_the_order_of_the_key(self):
        described = schema(key=["k", "id"], k=TEXT, n={"type": "integer"}, t=TEXT)
        described["schema"]["required"] = ["id", "k", "n", "t"]
        taps = [self.tap(records, [described, row(id=1, k="x", n=1)], catalog_flag="none", records=records, full_schema=True) for records in ("rows", "changes")]
        self.daemon.start()
        rows, changes = ({each["name"]: each["value"] for each in tap.finished().records("a")[0]["headers"]} for tap in taps)
        self.assertEqual(rows["sluice.schema"], 'table "a" key("k","id") struct<"id":int64,"k":string,"n"\t:int64,"t":string>')
        self.assertEqual(changes["postgres.columns"], '{"id":[20,-1,1,20,-1,0,2],"k":[25,-1,1,25,-1,0,1],"n":[20,-1,0,20,-1,1,0],"t":[25,-1,0,25,-1,0,0]}')

    def test_a_stream_that_never_settles_fails_the_run(self):
        tap = self.singer("flapping", [schema(), *rows(1), schema(key=["n"]), row(n=1)])
        self.daemon.start()
        self.assert_fails(tap, "tap.run_failed", "two runs in a row")

    def test_a_snapshot_with_ignore_deletes_keeps_the_other_rows(self):
        def read_again(*run):
            tap.script(run)
            runs = len(tap.lines("calls"))
            self.daemon.cli("connector", "snapshot", "history", "a")
            tap.call(runs)

        def arrives(ids):
            def check():
                self.assertEqual((self.ids("history.a"), self.settle(tap)), (ids, {}))
                return True

            wait_for(check, f"the rows {ids}", tolerate=(RuntimeError, AssertionError))

        tap = self.singer("history", [schema(old=TEXT), row(id=1, old="x"), row(id=2, old="y")], ignore_deletes=True)
        self.daemon.deploy("history_out", mirror_file("history", self.server, "request_snapshots = true"))
        self.daemon.start()
        arrives("1 2")
        read_again(schema(), row(id=2), row(id=3))
        arrives("1 2 3")
        read_again(schema(), row(id=4), row(id="wide"))
        arrives("1 2 3 4 wide")
        # The sink asks for the values of a column that it has lost.
        self.sql("ALTER TABLE history.a RENAME old TO saved; ALTER TABLE history.a ADD n int; ALTER TABLE history.a DROP saved")
        tap.script([schema(), row(id=5)])
        self.daemon.cli("connector", "restart", "history")
        arrives("1 2 3 4 5 wide")
        # The old rows lack the new key.
        read_again(schema(key=["id", "part"]), row(id=6, part=1))
        wait_for(lambda: "mirror.held" in tap.delivered(), "the table to be held")
        self.assertEqual(self.ids("history.a"), "1 2 3 4 5 wide")
        self.sql("ALTER TABLE history.a ADD part bigint DEFAULT 0")
        arrives("1 2 3 4 5 6 wide")
        self.sql("DROP TABLE history.a")
        arrives("6")

    def test_a_sink_that_cannot_change_the_key_waits_rather_than_lose_rows(self):
        def ids():
            with contextlib.closing(sqlite3.connect(path)) as database:
                return [number for number, in database.execute("SELECT id FROM a ORDER BY id")]

        path = self.daemon.root / "kept.db"
        tap = self.singer("kept", [schema(), row(id=1)], [schema(), row(id=2)], [schema(key=["id", "part"]), row(id=3, part=1)], ignore_deletes=True)
        self.daemon.deploy("kept_out", connector("kept_out", "sqlite_sink", "kept/a", config=f'path = "{path}"\nmode = "cdc"\ntable = "a"'))
        self.daemon.start()
        self.settle(tap)
        for run in (1, 2, 3):
            self.daemon.cli("connector", "snapshot", "kept", "a")
            tap.call(run)
            self.settle(tap)
        held = wait_for(lambda: tap.delivered().get("mirror.held"), "the table to be held")
        self.assertEqual((ids(), "and drop it" in held["hint"]), ([1, 2], True))
        with contextlib.closing(sqlite3.connect(path)) as database:
            database.executescript("DROP TABLE a")
        wait_for(lambda: ids() == [3], "the new table", tolerate=(sqlite3.Error,))

    def test_snapshots_replace_a_table_and_a_switch_reads_everything(self):
        marks = singer.state({"bookmarks": {"a": 1}})
        tap = self.singer("again", [schema(), *rows(7), marks], [schema(at=TEXT), *rows(1, 2), marks], [schema(at=TEXT), *rows(2), marks],
                          cursor_fields={"a": "id"}, records="rows")
        self.daemon.deploy("again_out", mirror_file("again", self.server).replace('"cdc"', '"upsert"'))
        self.assertEqual((self.run_once(tap), self.ids("again.a")), ({}, "7"))
        self.daemon.deploy("again_out", mirror_file("again", self.server, "request_snapshots = true"))
        tap.configure(cursor_fields={"a": "id"}, records="changes")
        self.daemon.start()
        self.assertEqual((self.settle(tap), self.ids("again.a"), tap.call(1)["state"]), ({}, "1 2", {"bookmarks": {}}))
        self.daemon.cli("connector", "snapshot", "again", "a")
        wait_for(lambda: self.ids("again.a") == "2", "the requested snapshot")
        self.sql("DROP TABLE again.a")
        wait_for(lambda: self.ids("again.a") == "2", "the daemon's snapshot of the missing table", tolerate=(RuntimeError,))
        self.daemon.stop()
        tap.configure(cursor_fields={"a": "id"}, records="changes", exclude_fields={"a": "at"})
        self.assertEqual((self.run_once(tap), self.types("again.a")), ({}, ["bigint"]))


if __name__ == "__main__":
    main()
