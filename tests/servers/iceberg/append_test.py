# SPDX-License-Identifier: Apache-2.0
"""iceberg_sink in append mode: values, commits, and what other writers do to its tables."""
import json
import shutil
import signal
import subprocess
from datetime import UTC, datetime

from tests.servers.iceberg.job import QUICK, SinkCase
from tests.servers.iceberg.servers import PYTHON, CommitProxy, LakeTable, shared_catalog
from tests.support.command_line import BUILD, SOURCE, main
from tests.support.connector_files import connector_file
from tests.support.ports import reserve_port
from tests.support.seed import choose_seed

SLOW = 'batching.flush_interval = "1h"'


class Values(SinkCase):
    def test_infers_and_adds_columns(self):
        self.start()
        self.write('\ufeff{"id": 9223372036854775807, "price": 10, "later": null}', '{"id": 2, "price": 10.5, "ok": true}')
        self.write('{"id": 3, "later": "x", "tags": [1.10, {"a": "ü"}], "huge": 18446744073709551615, "a.b c": "odd"}')
        self.assertEqual(self.table.columns(), {"id": "long", "price": "double", "ok": "boolean", "later": "string", "tags": "string",
                                                "huge": "decimal(38, 0)", "a.b c": "string"})
        rows = {row.pop("id"): {name: value for name, value in row.items() if value is not None} for row in self.table.rows()}
        self.assertEqual(rows, {9223372036854775807: {"price": 10}, 2: {"price": 10.5, "ok": True},
                                3: {"later": "x", "tags": '[1.10,{"a":"ü"}]', "huge": "18446744073709551615", "a.b c": "odd"}})
        self.assertEqual(json.loads(self.table.engine("find", "a.b c=odd"))[0]["id"], 3)

    def test_a_value_fits_exactly_or_is_dead_lettered(self):
        kinds = {"i": "int", "f": "float", "d": "double", "m": "decimal(38, 2)", "day": "date", "t": "time", "ts": "timestamp", "tz": "timestamptz",
                 "b": "binary", "u": "uuid", "ok": "boolean", "s": "string"}
        good = [("i", "-2147483648", -2147483648), ("i", "1.0e2", 100), ("f", "0.1", 0.1), ("d", "0.10000000000000001", 0.1), ("d", '"NaN"', "NaN"),
                ("d", "5e-324", 5e-324), ("m", "9" * 36 + ".990", "9" * 36 + ".99"), ("m", '"-0.5"', "-0.50"), ("day", '"0001-01-01"', "0001-01-01"),
                ("t", '"23:59:59.999999000"', "23:59:59.999999"), ("ts", '"1969-12-31 23:59:59.5"', "1969-12-31T23:59:59.500"),
                ("tz", '"2024-03-01T00:30:01-0530"', "2024-03-01T06:00:01Z"), ("b", '"AP8="', "\\x00ff"), ("s", "1.50", "1.50"),
                ("d", "596046447.7539063", 596046447.75390625), ("d", "12345678901234567000", 1.2345678901234567e19),
                ("u", '"F0000000000040008000000000000001"', "f0000000-0000-4000-8000-000000000001"),
                ("u", '"f0000000-0000-4000-8000-000000000001"', "f0000000-0000-4000-8000-000000000001")]
        bad = [("i", "2147483648"), ("i", "1.5"), ("i", "true"), ("i", "1e999999999"), ("i", "9" * 5000), ("f", "16777217"), ("f", "1e39"),
               ("d", "9007199254740993"), ("d", "90071992547409.93"), ("i", '"01234"'), ("i", '"1e3"'),
               ("d", "1e400"), ("d", "1e-400"), ("d", "0.1234567890123456789012"), ("m", "0.001"), ("m", "1e36"),
               ("m", '"NaN"'), ("day", '"2023-02-29"'), ("day", '"2024-01-01T10:00:00"'), ("t", '"24:00:00"'), ("ts", '"2024-01-01T00:00:00+01:00"'),
               ("tz", '"2024-01-01T00:00:00"'), ("tz", '"2024-01-01T00:00:00.1234567Z"'), ("tz", "1700000000"), ("b", '"!"'), ("u", '"x"'),
               ("ok", "1"), ("s", '"\\ud800"'), ("S", '"case"'), ("", "1"), ("n", "1"), ("s", "[" * 5000 + "]" * 5000), ("d", "NaN")]
        self.start(QUICK, **{f"columns__{name}": kind for name, kind in kinds.items()})
        self.write(*(f'{{"n": {n}, "{name}": {text}}}' for n, (name, text, *_) in enumerate(good + bad)), "[1]", '{"n": 1')
        rows = sorted(self.table.rows(), key=lambda row: row["n"])
        self.assertEqual([row["n"] for row in rows], list(range(len(good))))
        self.assertEqual([row[name] for row, (name, *_) in zip(rows, good, strict=True)], [expected for *_, expected in good])
        self.assertEqual(self.dead_letters(), len(bad) + 2)

    def test_mutated_records_are_converted_or_rejected(self):
        seed = str(choose_seed())
        done = subprocess.run([PYTHON, "-m", "tests.servers.iceberg.random_inputs", seed], capture_output=True, text=True, cwd=SOURCE,
                              env={"PATH": f"{BUILD}/bin", "PYTHONPATH": f"{SOURCE}/sdk/python:{SOURCE}/connectors/sinks/iceberg_sink"})
        self.assertEqual(done.returncode, 0, f"seed {seed}\n{done.stderr}")
        self.assertGreater(int(done.stdout), 1000)

    def test_fills_an_existing_table_with_nested_and_required_columns(self):
        point = {"type": "struct", "fields": [{"id": 5, "name": "at", "type": "timestamptz", "required": False}]}
        self.table.create([{"id": 1, "name": "id", "type": "long", "required": True},
                           {"id": 2, "name": "points", "required": False, "type": {"type": "list", "element-id": 4, "element": point, "element-required": False}},
                           {"id": 3, "name": "sums", "required": False,
                            "type": {"type": "map", "key-id": 6, "key": "string", "value-id": 7, "value": "decimal(5, 2)", "value-required": True}}])
        self.start(create_tables=False)
        row = {"id": 1, "points": [{"at": "2024-01-01T10:11:12Z"}, None], "sums": {"a": "1.50"}}
        self.write(row, {"points": []}, {"id": 2, "points": [{"other": 1}]}, {"id": 3, "sums": {"a": None}}, {"id": 4, "new": 1})
        self.assertEqual((self.table.rows(), self.dead_letters()), ([row], 4))

    def test_routes_by_field_into_partitioned_tables(self):
        self.start(table="of_{field.kind}", partition_by=["day(at)", "bucket(4, n)"], columns__at="timestamptz", max_tables=2)
        self.write(*({"kind": kind, "n": n, "at": f"2024-01-0{1 + n % 2}T10:00:00Z"} for n, kind in enumerate(["a", "a", "../b", "a", "c"])), {"n": 9})
        self.assertEqual([LakeTable(self.namespace, name).values("n") for name in ("of_a", "of____b")], [[0, 1, 3], [2]])
        self.assertEqual([field["transform"] for field in LakeTable(self.namespace, "of_a").metadata()["partition-specs"][0]["fields"]], ["day", "bucket[4]"])
        self.assertEqual(self.dead_letters(), 2)

    def test_a_missing_source_column_is_named(self):
        self.start()
        record = {"payload": '{"id": 1}', "headers": [{"name": "postgres.columns", "value": '{"id": [23, -1, 1], "body": [25, -1, 0]}'}]}
        self.daemon.command("produce", "db/events", stdin=json.dumps(record) + "\n")
        self.settle()
        self.assertEqual(self.table.rows(), [{"id": 1, "__absent": '["body"]'}])

    def write_described(self, header, description, *rows):
        lines = (json.dumps({"payload": json.dumps(row), "headers": [{"name": header, "value": description}]}) + "\n" for row in rows)
        self.daemon.command("produce", "db/events", stdin="".join(lines))
        self.settle()

    def test_a_description_types_new_columns_and_changes_old_ones_only_to_take_a_value(self):
        self.table.create([{"id": 1, "name": "id", "type": "int", "required": False}, {"id": 2, "name": "at", "type": "string", "required": False}])
        self.start()
        description = "struct<id: int64, at: date, n: int16, ratio: decimal, total: decimal(9,2), exact: timestamp(ns), users: list<struct<day: date>>>"
        row = {"id": 1, "at": "2024-01-02", "n": None, "ratio": 10, "total": "1.50", "exact": "2024-01-02T00:00:00.000000001", "users": [{"day": "2024-01-02"}]}
        self.write_described("sluice.schema", description, row)
        kinds = self.table.columns()
        self.assertEqual((kinds.pop("users")["element"]["fields"][0]["type"], kinds),
                         ("date", {"id": "int", "at": "string", "n": "int", "ratio": "double", "total": "decimal(9, 2)", "exact": "string"}))
        self.write_described("sluice.schema", description,
                             {"id": 2, "users": []}, {"id": 1 << 40, "users": [{"new": True}]}, {"id": 3, "users": [{"day": 1, "x": 1}]})
        self.assertEqual(({row["id"]: row["users"] for row in self.table.rows()}, self.dead_letters()),
                         ({1: [{"day": "2024-01-02", "new": None}], 2: [], 1 << 40: [{"day": None, "new": True}]}, 1))

    def test_database_arrays_become_lists(self):
        self.start()
        self.write_described("postgres.columns", '{"tags": [1009, -1, 0], "flags": [1000, -1, 0], "clock": [1083, -1, 0], "n": [1700, 329730, 0]}',
                             {"tags": r'{a,"b \"c",NULL,"NULL"}', "flags": "{t,f}", "clock": "01:02:03", "n": "1200"},
                             {"tags": "{{a},{b}}", "flags": None, "clock": None, "n": None})
        self.assertEqual((self.table.rows(), self.dead_letters()),
                         ([{"tags": ["a", 'b "c', None, "NULL"], "flags": [True, False], "clock": "01:02:03", "n": "1200"}], 1))
        self.assertEqual([self.table.columns()[name] for name in ("clock", "n")], ["time", "decimal(7, 0)"])

    def test_a_retried_dead_letter_arrives_once(self):
        self.start(columns__n="int")
        self.write({"n": 1}, {"n": 1 << 40}, {"n": 2})
        self.start(columns__n="long")
        self.wait(lambda: self.daemon.run("dlq", "retry", "lake")[0] == 0, "the retry to start")
        self.wait(lambda: self.table.values("n") == [1, 2, 1 << 40], "the widened column to take the record")
        self.assertEqual(self.conditions(), {})


class Partitions(SinkCase):
    def check(self, partition_by, kinds, rows):
        """Java's library must compute the same partition for each row."""
        self.start(partition_by=partition_by, **{f'columns."{name}"': kind for name, kind in kinds.items()})
        self.write(*(row | {"n": n} for n, row in enumerate(rows)))
        self.assertEqual((self.table.values("n"), self.table.engine("misplaced"), self.conditions()), (list(range(len(rows))), "[]", {}))

    def test_unusual_names_and_values(self):
        texts = ["a#b?c", "50%", "../x", "", "null", "é😀" * 300]
        self.check(["1 a.b#😀", "d"], {"1 a.b#😀": "string", "d": "double"},
                   [{"1 a.b#😀": text} for text in texts] + [{"d": value} for value in ("NaN", "NaN", 0.0, -0.0, None)])
        self.assertEqual([row["1 a.b#😀"] for row in sorted(self.table.rows(), key=lambda row: row["n"])][:len(texts)], texts)

    def test_every_transform(self):
        cases = {"u": ("uuid", ["f0000000-0000-4000-8000-000000000001"], ["u", "bucket(4, u)"]),
                 "at": ("timestamptz", ["1969-12-31T23:59:59.5Z", "9999-12-31T23:59:59Z"], ["hour(at)", "bucket(9, at)"]),
                 "day": ("date", ["0001-01-01", "1969-12-31"], ["month(day)"]), "ts": ("timestamp", ["1969-12-31T23:59:59"], ["year(ts)", "ts"]),
                 "m": ("decimal(9, 2)", ["-1.05", "1.28", "-1.28", "0"], ["truncate(10, m)", "bucket(9, m)"]), "t": ("time", ["01:02:03"], ["bucket(9, t)"]),
                 "b": ("binary", ["AP8="], ["truncate(1, b)"]), "i": ("long", [-1 << 63, -1], ["truncate(10, i)"]),
                 "s": ("string", ["é😀x"], ["truncate(2, s)", "bucket(9, s)"])}
        self.check([field for *_, fields in cases.values() for field in fields], {name: kind for name, (kind, *_) in cases.items()},
                   [{name: value} for name, (_, values, _) in cases.items() for value in values])

    def test_a_member_of_a_struct(self):
        place = {"type": "struct", "fields": [{"id": 3, "name": "land", "type": "string", "required": False}]}
        self.table.create([{"id": 1, "name": "n", "type": "long", "required": False}, {"id": 2, "name": "place", "type": place, "required": False}])
        self.table.engine("partition", "place.land")
        self.check([], {}, [{"place": {"land": "de"}}, {"place": {"land": "fr"}}, {"place": {}}])


class Commits(SinkCase):
    def test_commits_by_size_and_merges_manifests(self):
        self.start(SLOW + "\nbatching.max_records = 1", buffer_size="64KiB")
        self.produce(*({"n": n, "text": "x" * 70_000} for n in range(41)))
        self.wait(lambda: self.table.snapshot()["summary"]["total-records"] == "40", "40 commits")
        self.assertEqual(self.daemon.stop(), 0)
        self.assertEqual(self.table.values("n"), list(range(41)))

    def test_a_commit_with_an_unknown_outcome_is_applied_once(self):
        proxy, late = self.enterContext(CommitProxy()), []

        def overtaken(forward):
            self.assertEqual(late.pop()()[0], 200)
            return forward()

        self.start(url=proxy.url)
        cases = {"lost response": [lambda forward: forward() and None], "lost request": [lambda _: None],
                 "gateway timeout": [lambda forward: forward() and (504, b"")], "repeated by a proxy": [lambda forward: forward() and forward()],
                 "late request": [late.append, overtaken], "refused": [lambda _: (403, b"{}"), lambda _: (503, b"busy")]}
        for number, (name, faults) in enumerate(cases.items()):
            with self.subTest(name):
                proxy.faults = faults
                self.write_numbers(number, number + 1)
                self.assertEqual((self.table.values("n"), proxy.faults), (list(range(number + 1)), []))
        self.assertEqual(self.table.data_objects(), len(cases))

    def test_the_commit_of_a_killed_daemon_cannot_arrive_late(self):
        proxy, late = self.enterContext(CommitProxy()), []
        self.start(url=proxy.url)
        proxy.faults = [lambda forward: late.append(forward)] * 100
        self.produce({"n": 0})
        self.wait(lambda: late, "a commit")
        self.daemon.kill()
        claim = self.table.snapshot()
        self.start(SLOW)
        self.wait(lambda: self.table.snapshot() != claim, "the new instance to claim the table")
        self.assertEqual(late[-1]()[0], 409)
        self.assertEqual(self.daemon.stop(), 0)
        self.assertEqual(self.table.values("n"), [0])

    def test_a_stale_writer_is_fenced(self):
        self.start(SLOW)
        self.daemon.post("connectors/lake/pause")
        self.wait(lambda: self.status()["state"] == "paused", "the pause")
        self.produce({"n": 0}, {"n": 1})
        self.daemon.post("connectors/lake/resume")
        self.wait(self.table.snapshot, "the first instance to claim the table")
        stale, self.daemon = self.daemon, self.new_daemon()
        shutil.copytree(stale.data, self.daemon.data, ignore=shutil.ignore_patterns("*.sock"))
        self.start()
        self.start()
        self.write_numbers(2, 3)
        current, self.daemon = self.daemon, stale
        stale.post("connectors/lake/pause")  # flushes
        self.stops_with("iceberg.fenced")
        self.daemon = current
        self.write_numbers(3, 4)
        self.assertEqual(self.table.values("n"), [0, 1, 2, 3])

    def test_offsets_survive_compaction_and_expiry(self):
        proxy = self.enterContext(CommitProxy())
        self.start(url=proxy.url)
        self.write_numbers(0, 2)
        self.assertEqual(list(json.loads(self.table.snapshot()["summary"]["sluice.checkpoint.lake"])["offsets"].values()), [2])
        proxy.faults = [lambda forward: self.table.engine("compact") and forward()]
        self.write_numbers(2, 4)
        for operation in ("compact", "compact", "expire"):
            self.table.engine(operation)
        self.assertEqual(len(self.table.metadata()["snapshots"]), 1)
        self.daemon.seek("lake", "--offset", "earliest")
        self.write_numbers(4, 5)
        self.table.engine("remove_property", "sluice.checkpoint.lake")
        self.daemon.seek("lake", "--offset", "earliest")
        self.write_numbers(5, 6)
        self.assertEqual((self.table.values("n"), sorted(self.conditions())), (list(range(6)), ["iceberg.seek_ignored"]))

    def test_a_backward_seek_is_shown_until_it_is_acknowledged(self):
        self.start()
        self.write_numbers(0, 3)
        self.daemon.seek("lake", "--offset", "3")
        self.write_numbers(3, 4)
        self.assertEqual(self.conditions(), {})
        self.daemon.seek("lake", "--offset", "1")
        self.write_numbers(4, 5)
        self.start()
        self.assertIn("set `table` to a new name", self.conditions()["iceberg.seek_ignored"]["hint"])
        self.acknowledge("iceberg.seek_ignored")
        self.start()
        self.assertEqual((self.table.values("n"), self.conditions()), (list(range(5)), {}))

    def test_a_problem_outlasts_the_data_directory(self):
        self.start()
        self.write_numbers(0, 3)
        self.daemon.seek("lake", "--offset", "1")
        self.write_numbers(3, 4)
        self.assertEqual(self.daemon.stop(), 0)
        self.daemon = self.new_daemon()
        self.start()
        self.write_numbers(4, 5)
        self.acknowledge("iceberg.seek_ignored")
        self.start()
        self.assertEqual(self.conditions(), {})

    def test_a_seek_right_after_a_kill_is_shown(self):
        self.start()
        self.write_numbers(0, 3)
        self.daemon.kill()
        self.deploy(url=f"http://127.0.0.1:{reserve_port()}")  # the sink must not see the offset before the seek
        self.daemon.start()
        self.daemon.seek("lake", "--offset", "earliest")
        self.start()
        self.write_numbers(3, 4)
        self.assertEqual((self.table.values("n"), list(self.conditions())), ([0, 1, 2, 3], ["iceberg.seek_ignored"]))

    def test_a_kill_that_leaves_the_table_ahead_is_not_taken_for_a_seek(self):
        self.start(SLOW + "\nbatching.max_records = 1", buffer_size="64KiB")
        self.produce(*({"n": n, "text": "x" * 70_000} for n in range(3)))
        self.wait(lambda: self.table.values("n") == [0, 1], "two commits")
        self.assertEqual(self.status()["partitions"][0]["committed_next"], 0)
        self.daemon.kill()
        self.start()
        self.settle()
        self.assertEqual((self.table.values("n"), self.conditions()), ([0, 1, 2], {}))

    def test_stays_healthy_through_clean_restarts_of_the_servers_and_the_daemon(self):
        def restart_servers():
            catalog = shared_catalog()
            catalog.stop(signal.SIGTERM)
            catalog.minio.process.terminate()
            catalog.minio.process.wait()
            catalog.minio.start()
            catalog.start()

        for number, restart in enumerate((self.start, restart_servers, self.start)):
            restart()
            self.write_numbers(number, number + 1)
            self.wait(lambda: self.status()["health"] != "waiting", "the sink to recover")
            self.assertEqual((self.status()["health"], self.conditions()), ("healthy", {}))
        self.assertEqual(self.table.values("n"), [0, 1, 2])

    def test_a_new_log_is_not_skipped(self):
        self.start()
        self.write_numbers(0, 5)
        self.assertEqual(self.daemon.stop(), 0)
        self.daemon = self.new_daemon()
        self.start()
        self.write_numbers(5, 7)
        self.assertEqual(self.table.values("n"), list(range(7)))

    def test_a_rollback_is_shown_until_it_is_acknowledged(self):
        self.start()
        self.write_numbers(0, 1)
        first = self.table.snapshot()["snapshot-id"]
        self.write_numbers(1, 2)
        self.table.engine("roll_back", first)
        self.write_numbers(2, 3)
        self.start()
        self.assertIn("rolled back", self.conditions()["iceberg.table_changed"]["text"])
        self.start(acknowledge_gaps_before=datetime.now(UTC).isoformat())
        self.assertEqual(self.conditions(), {})
        self.daemon.command("connector", "pause", "lake")
        self.deploy(table="again")
        self.daemon.command("reload")
        self.daemon.seek("lake", "--offset", "earliest")
        self.daemon.command("connector", "resume", "lake")
        self.wait(lambda: LakeTable(self.namespace, "again").values("n") == [0, 1, 2], "a new table to get every record")

    def test_a_rollback_is_shown_after_its_history_has_expired(self):
        self.start()
        self.write_numbers(0, 1)
        first = self.table.snapshot()["snapshot-id"]
        self.write_numbers(1, 2)
        self.assertEqual(self.daemon.stop(), 0)
        self.table.engine("roll_back", first)
        for operation in ("append_copy", "expire"):
            self.table.engine(operation)
        self.start()
        self.assertIn("rolled back", self.conditions()["iceberg.table_changed"]["text"])
        self.acknowledge("iceberg.table_changed")
        self.assertEqual(self.daemon.stop(), 0)
        self.table.forget_metadata()
        self.start()
        self.assertEqual(self.table.values("n"), [0, 0])
        self.assertIn("a rollback", self.conditions()["iceberg.history_expired"]["text"])
        self.acknowledge("iceberg.history_expired")
        self.start()  # finds the same history again
        self.write_numbers(2, 3)
        self.assertEqual(self.conditions(), {})

    def test_a_dropped_table_stops_the_sink_and_stays_visible(self):
        self.start()
        self.write_numbers(0, 1)
        self.table.drop()
        self.produce({"n": 1})
        self.stops_with("iceberg.table_dropped")
        self.start()
        self.settle()
        self.start()
        self.assertEqual((self.table.values("n"), list(self.conditions())), ([1], ["iceberg.table_dropped"]))
        self.acknowledge("iceberg.table_dropped")
        self.assertEqual(self.daemon.stop(), 0)
        self.table.drop()
        LakeTable(self.namespace, "sluice_registry").drop()
        self.start()
        self.assertEqual(list(self.conditions()), ["iceberg.late_start"])


class Redeclared(SinkCase):
    def test_a_number_column_keeps_the_text(self):
        self.start(native_types=True)
        records = ({"payload": json.dumps({"n": n}), "headers": [{"name": "sluice.schema", "value": f"struct<n: {'int64' if n == 1 else 'string'}>"}]}
                   for n in (1, "2", "007", "1e3", "x"))
        self.daemon.command("produce", "db/events", stdin="\n".join(map(json.dumps, records)))
        self.settle()
        self.assertEqual({row["n"]: row["_sluice_original_n"] for row in self.table.rows()}, {1: None, 2: None, 7: "007", 1000: "1e3", None: "x"})


class Upserts(SinkCase):
    def test_growing_keys_still_replace_their_repeats(self):
        self.start(QUICK + '\ntransforms = [{ type = "add_fields", fields = { "$headers.sluice.schema" = "key(id) struct<id: auto>" } }]', mode="upsert")
        for n, ids in enumerate([(2, 1), (2, 3), (4, 5, 4), (6, 6)]):
            self.write(*({"id": key, "n": n} for key in ids))
        self.assertEqual(sorted((row["id"], row["n"]) for row in self.table.rows()), [(1, 0), (2, 1), (3, 1), (4, 2), (5, 2), (6, 3)])

    def test_a_row_replaces_the_one_with_its_key(self):
        def start(key, **settings):
            described = f'transforms = [{{ type = "add_fields", fields = {{ "$headers.sluice.schema" = "{key} struct<id: auto, part: auto>" }} }}]'
            self.start(f"{QUICK}\n{described}", mode="upsert", **settings)

        def rows():
            found = sorted((row["id"], row["part"], row.get("n")) for row in self.table.rows())
            self.assertEqual(len(json.loads(self.table.engine("read"))), len(found))
            return found

        start("key(id, part)")
        self.write(*({"id": n, "part": "a"} for n in range(10)), {"id": 0, "part": "b"}, {"id": 0, "part": "b", "n": 1}, {"id": None, "part": "a"}, {"id": 1})
        self.write({"id": 3, "part": "a", "n": 2})
        expected = [(0, "a", None), (0, "b", 1), *((n, "a", 2 if n == 3 else None) for n in range(1, 10))]
        self.assertEqual((rows(), self.dead_letters()), (expected, 2))
        self.daemon.kill()
        start("key(id, part)", columns__id="decimal(20, 1)")
        self.write({"id": 3.0, "part": "a"}, {"id": 9, "part": "a", "n": 3})
        self.assertEqual([row[1:] for row in rows()], [("a", None), ("b", 1), *[("a", None)] * 8, ("a", 3)])
        start("", columns__id="decimal(20, 1)")
        self.write({"id": 9, "part": "a", "n": 3})
        self.assertEqual((len(rows()), {code: found["severity"] for code, found in self.conditions().items()}), (12, {"iceberg.no_key": "warning"}))
        start("key(id, part)", columns__id="decimal(20, 1)")
        self.write({"id": 4, "part": "a"})
        self.assertIn("1 repeat a key, and 0 lack it", self.conditions()["iceberg.stale_rows"]["text"])
        self.acknowledge("iceberg.stale_rows")
        start("key(id, part)", columns__id="string")
        self.write({"id": 4, "part": "a"})
        self.assertIn("from decimal(20, 1) to string", self.conditions()["iceberg.stale_rows"]["text"])

    def test_a_retried_dead_letter_replaces_only_an_older_row(self):
        options = f'{QUICK}\ntransforms = [{{ type = "add_fields", fields = {{ "$headers.sluice.schema" = "key(id) struct<id: auto>" }} }}]'
        self.start(options, mode="upsert", columns__n="int")
        self.write({"id": 1, "n": 1}, {"id": 2, "n": 2}, {"id": 1, "n": 1 << 40}, {"id": 1, "n": 3})
        self.write({"id": 2, "n": 1 << 41})
        self.start(options, mode="upsert", columns__n="long")
        self.wait(lambda: self.daemon.run("dlq", "retry", "lake")[0] == 0, "the retry to start")
        self.wait(lambda: 1 << 41 in self.table.values("n"), "the retried records")
        self.assertEqual((self.table.values("n"), self.conditions()), ([3, 1 << 41], {}))

    def test_a_retried_dead_letter_knows_its_key_in_another_spelling(self):
        options = f'{QUICK}\ntransforms = [{{ type = "add_fields", fields = {{ "$headers.sluice.schema" = "key(id, at) struct<id: auto, at: auto>" }} }}]'
        noon, same = {"id": 1, "at": "2026-03-01T12:00:00Z"}, {"id": "1.0", "at": "2026-03-01T14:00:00+02:00"}
        self.start(options, mode="upsert", columns__n="int", columns__at="timestamptz")
        self.write(noon | {"n": 1}, noon | {"n": 1 << 40}, same | {"n": 3}, noon | {"id": 2, "n": 1 << 41})
        self.start(options, mode="upsert", columns__n="long", columns__at="timestamptz")
        self.wait(lambda: self.daemon.run("dlq", "retry", "lake")[0] == 0, "the retry to start")
        self.wait(lambda: 1 << 41 in self.table.values("n"), "the retried records")
        self.assertEqual((self.table.values("n"), self.conditions()), ([3, 1 << 41], {}))

    def test_the_newest_row_wins_in_any_order_of_partitions(self):
        seed = str(choose_seed())
        done = subprocess.run([PYTHON, "-m", "tests.servers.iceberg.key_log_inputs", seed], capture_output=True, text=True, cwd=SOURCE,
                              env={"PATH": f"{BUILD}/bin", "PYTHONPATH": f"{SOURCE}/sdk/python:{SOURCE}/connectors/sinks/iceberg_sink"})
        self.assertEqual(done.returncode, 0, f"seed {seed}\n{done.stderr}")

    def start_paused(self, partition, kind="int", offset="earliest", options=QUICK):
        """Starts a sink that reads the records of this partition for the first time."""
        self.start(f'{options}\ntransforms = [{{ type = "add_fields", fields = {{ "$headers.sluice.schema" = "key(id) struct<id: auto>" }} }}]',
                   mode="upsert", columns__n=kind)
        self.daemon.command("connector", "pause", "lake")
        if partition is not None:
            self.daemon.seek("lake", "--partition", str(partition), "--offset", offset)

    def resume(self, records):
        self.daemon.command("connector", "resume", "lake")
        self.wait(lambda: sum(each["committed_next"] for each in self.status()["partitions"]) == records, "the sink to commit")

    def remove_key_files(self):
        s3 = shared_catalog().minio.s3
        for entry in s3.list_objects_v2(Bucket="lake", Prefix=f"{self.namespace}/events/metadata/sluice-keys-")["Contents"]:
            s3.delete_object(Bucket="lake", Key=entry["Key"])

    def test_a_rare_key_that_moved_is_ordered_after_a_restart(self):
        self.daemon.start()
        self.daemon.http_post("/api/v1/topics", '{"name": "db/events", "partitions": 3}')
        self.start_paused(None)
        for partition, rows in (2, {9: 1}), (1, {7: 1, -1: 1, 8: 1 << 40, -2: 1}), (0, dict.fromkeys(range(2000), 2)):
            self.daemon.command("produce", "--lines", "--partition", str(partition), "db/events",
                                stdin="".join(f'{{"id": {key}, "n": {n}}}\n' for key, n in rows.items()))
            if partition:
                self.daemon.seek("lake", "--partition", str(partition), "--offset", "latest")
        self.resume(2005)
        self.start_paused(1)
        self.resume(2005)
        self.assertEqual((self.table.values("n"), self.conditions(), list(self.table.columns())), ([1] * 2 + [2] * 2000, {}, ["id", "n"]))
        self.start_paused(None, "long")
        self.resume(2005)
        self.wait(lambda: self.daemon.run("dlq", "retry", "lake")[0] == 0, "the retry to start")
        self.wait(lambda: 1 << 40 in self.table.values("n"), "the retried record")
        self.acknowledge("iceberg.key_order")
        self.remove_key_files()
        self.start_paused(2, "long")
        self.resume(2005)
        self.assertIn("another partition", self.conditions()["iceberg.key_order"]["text"])

    def test_a_later_rejection_does_not_hide_an_outdated_one(self):
        self.daemon.start()
        self.daemon.http_post("/api/v1/topics", '{"name": "db/events", "partitions": 2}')
        self.start_paused(None)
        for partition, key, n in (1, 7, 1 << 40), (0, 7, 1), (1, 7, "never"), (1, 8, 1):
            self.daemon.command("produce", "--lines", "--partition", str(partition), "db/events", stdin=json.dumps({"id": key, "n": n}) + "\n")
        self.daemon.seek("lake", "--partition", "1", "--offset", "latest")
        self.resume(4)
        self.start_paused(1, options='batching.flush_interval = "2s"')
        self.resume(4)
        self.start_paused(None, "long")
        self.resume(4)
        self.wait(lambda: self.daemon.run("dlq", "retry", "lake")[0] == 0, "the retry to start")
        self.wait(lambda: 1 << 40 in self.table.values("n"), "the retried record")
        self.assertIn("retried dead letter", self.conditions()["iceberg.key_order"]["text"])

    def check_late_updates_need_no_key_files(self, partitioner, record_key):
        def produce(n, keys):
            records = ({"key": record_key % key, "payload": json.dumps({"id": key, "n": n})} for key in keys)
            self.daemon.command("produce", "db/events", stdin="\n".join(map(json.dumps, records)))

        self.daemon.start()
        self.daemon.http_post("/api/v1/topics", json.dumps({"name": "db/events", "partitions": 3, "partitioner": partitioner}))
        self.start_paused(None)
        produce(1, range(200))
        self.resume(200)
        self.daemon.command("connector", "pause", "lake")
        [offset] = (each["committed_next"] for each in self.status()["partitions"] if each["partition"] == 1)
        produce(2, range(100))
        produce(2, range(100, 200))
        self.daemon.seek("lake", "--partition", "1", "--offset", "latest")
        self.resume(400)
        self.assertIn(1, self.table.values("n"))
        self.remove_key_files()
        self.start_paused(1, offset=str(offset))
        self.resume(400)
        self.assertEqual((self.table.values("n"), self.conditions()), ([2] * 200, {}))

    def test_keys_that_sluice_placed_give_no_warning(self):
        self.check_late_updates_need_no_key_files("xxh3", '{"id":%d}')

    def test_keys_that_kafka_placed_give_no_warning(self):
        self.check_late_updates_need_no_key_files("murmur2", "order-%d")

    def test_partitions_are_ordered_by_time_and_a_second_topic_is_reported(self):
        settings = shared_catalog().settings(self.namespace) | {"mode": "upsert"}
        options = f'{QUICK}\ntransforms = [{{ type = "add_fields", fields = {{ "$headers.sluice.schema" = "key(id) struct<id: auto>" }} }}]'
        topics = 'topic = "events"\n[[streams]]\nstream = "other"\ntopic = "events"'
        self.daemon.deploy("lake", connector_file("lake", "iceberg_sink", topics, options, **settings))
        self.daemon.start()
        for topic in ("db/events", "other/events"):
            self.daemon.http_post("/api/v1/topics", json.dumps({"name": topic, "partitions": 2}))
        self.daemon.command("connector", "pause", "lake")
        for n, key in (1, 0), (1, 1), (0, 0), (0, 1):
            self.daemon.command("produce", "--lines", "--partition", str((n + key) % 2), "db/events", stdin=f'{{"id": {key}, "n": {n}}}\n')
        self.daemon.command("connector", "resume", "lake")
        self.wait(lambda: sum(partition["committed_next"] for partition in self.status()["partitions"]) == 4, "the sink to commit")
        self.assertEqual((self.table.values("n"), self.conditions()), ([0, 0], {}))
        self.daemon.command("produce", "--lines", "other/events", stdin='{"id": 0, "n": 1}\n')
        self.stops_with("iceberg.shared_table")
        self.assertEqual(self.table.values("n"), [0, 0])


if __name__ == "__main__":
    main()
