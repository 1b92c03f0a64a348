# SPDX-License-Identifier: Apache-2.0
"""s3_sink writes Parquet, and DuckDB and pyarrow read it. Usage: write_test.py BUILD_DIR [unittest arguments]"""
import json
import random
from datetime import UTC, date, datetime, time
from decimal import Decimal

import pyarrow as pa
import pyarrow.parquet as pq

from tests.servers.parquet.lake import LakeTest, settings
from tests.support.command_line import main
from tests.support.connector_files import connector, connector_file
from tests.support.postgres_server import Postgres
from tests.support.seed import choose_seed


def without_nulls(value):
    if isinstance(value, dict):
        return {name: without_nulls(item) for name, item in value.items() if item is not None}
    return [without_nulls(item) for item in value] if isinstance(value, list) else value


class SharedDirectory(LakeTest):
    """The sinks `out` and `other` can read the topics s/a and s/b."""

    def start(self, sinks, **config):
        if self.daemon.running():
            self.assertEqual(self.daemon.stop(), 0)
        for key, (topics, columns) in sinks.items():
            streams = ", ".join(f'{{ stream = "s", topic = "{topic}" }}' for topic in topics)
            text = settings(directory="../lake", format="parquet", parquet={"columns": columns}, **config)
            self.daemon.deploy(key, f'key = "{key}"\ntype = "sink"\nplugin = "s3_sink"\nstreams = [{streams}]\n'
                                    f'batching.flush_interval = "0s"\n[plugin_config]\n{text}')
        self.daemon.start()
        self.wait(lambda: {"s/a", "s/b"} <= {topic["name"] for topic in self.daemon.get("topics")["topics"]}, "the sinks to create their topics")

    def write(self, topic, row, types=None, header="sluice.types"):
        before = len(self.files())
        record = {"payload": json.dumps(row), "headers": [{"name": header, "value": types}] if types else []}
        self.daemon.command("produce", f"s/{topic}", stdin=json.dumps(record) + "\n")
        self.wait(lambda: len(self.files()) > before, "a file")

    def warns(self, ending, key="out"):
        self.wait(lambda: any(text.endswith(ending) for text in self.conflicts(key)), f"a warning that ends with {ending}")

    def test_topics_with_conflicting_types_warn_until_each_has_its_own_directory(self):
        sinks = {"out": ("ab", {})}
        self.start(sinks, path_template="t/{date}/site={field.site}")
        self.write("a", {"site": "x", "id": 2**53 + 1, "n": 1, "tags": {"a": 1}}, "struct<n: int32, tags: map<int32>>")
        self.write("b", {"site": "y", "id": 0.5, "n": 2})
        self.warns(": id (double, int64)")
        self.start(sinks, path_template="t/{date}/site={field.site}")
        self.warns(": id (double, int64)")
        self.start(sinks, path_template="{topic}/{date}")
        self.write("a", {"id": "text"}, "struct<id: string>")
        self.write("b", {"id": 0.5})
        self.assertEqual(self.conflicts(), [])

    def test_a_directory_keeps_the_kind_of_types_that_it_began_with(self):
        row, described = {"day": "2024-01-02"}, ("struct<day: date>", "sluice.schema")
        self.start({"out": ("ab", {})}, path_template="old")
        self.write("a", row)
        self.write("b", row, *described)
        self.start({"out": ("ab", {})}, path_template="old")
        self.write("a", row, *described)
        self.start({"out": ("ab", {}), "other": ("ab", {})}, path_template="old")
        self.wait(lambda: self.daemon.delivered("other") == 3, "the second sink's files")
        self.assertEqual(({str(pq.read_schema(file).field("day").type) for file in self.files()}, self.conflicts()), ({"string"}, []))

    def test_a_described_directory_stays_described(self):
        described = ("struct<day: date>", "sluice.schema")
        self.start({"out": ("ab", {})}, path_template="new")
        self.write("a", {"day": "2024-01-02"}, *described)
        self.write("a", {"n": 1})
        self.start({"out": ("ab", {})}, path_template="new")
        self.write("a", {"day": "2024-01-03"}, *described)
        self.assertEqual((self.types()["day"], self.conflicts()), ("DATE", []))

    def test_sinks_with_conflicting_declarations_warn_until_the_state_is_deleted(self):
        sinks = {"out": ("a", {"price": "double"}), "other": ("b", {"price": "decimal(9,2)"})}
        self.start(sinks, path_template="t")
        self.write("b", {"price": 1})
        self.write("a", {"price": 1})
        self.warns(": price (decimal with scale 2, double)")
        hint = self.daemon.status("out")["conditions"][0]["hint"]
        (self.root / "lake" / hint.partition("state object ")[2].split()[0]).unlink()
        self.start(sinks, path_template="t")
        self.write("a", {"price": 2})
        self.assertEqual(self.conflicts(), [])

    def test_described_tables_in_their_own_directories_may_differ(self):
        self.start({"out": ("ab", {})}, path_template="{field.table}/{date}")
        self.write("a", {"table": "x", "id": 1}, "struct<id: int64>")
        self.write("a", {"table": "y", "id": "one"}, "struct<id: string>")
        self.assertEqual(self.conflicts(), [])
        self.write("b", {"table": "y", "id": 1}, "struct<id: int32>")
        self.warns(": id (int32, string)")


class Types(LakeTest):
    def test_only_columns_with_repeats_get_a_dictionary(self):
        rows = [{"id": n, "run": n // 4, "cycle": n % 700, "user": {"mail": f"u{n}@example.org", "plan": f"p{n % 3}"}} for n in range(3000)]
        self.assertEqual(self.convert(rows), {})
        self.assertEqual([row for file in self.files() for row in pq.read_table(file).to_pylist()], rows)
        group = max((pq.read_metadata(file).row_group(0) for file in self.files()), key=lambda group: group.num_rows)
        columns = [group.column(i) for i in range(group.num_columns)]
        self.assertEqual([column.path_in_schema for column in columns if column.has_dictionary_page], ["run", "cycle", "user.plan"])

    def test_workers_that_infer_conflicting_types_warn_until_the_column_is_declared(self):
        conflicts = self.conflicts

        def write(partition, row):
            before = len(self.files())
            self.daemon.command("produce", "--lines", "--partition", str(partition), "s/t", stdin=json.dumps(row) + "\n")
            self.wait(lambda: len(self.files()) > before, "a file")

        def restart(**config):
            self.assertEqual(self.daemon.stop(), 0)
            self.sink("workers = 2", flush="0s", **config)
            self.daemon.start()

        self.daemon.start()
        self.daemon.command("topic", "create", "s/t", "--partitions", "2")
        restart()
        write(0, {"wide": 2**53 + 1, "small": 1.5})
        write(1, {"wide": 0.5, "small": 0.5})
        self.assertTrue(self.wait(conflicts, "the warning")[0].endswith(": wide (double, int64)"), conflicts())
        restart()
        self.wait(conflicts, "the warning after a restart")
        restart(parquet={"columns": {"wide": "decimal(38,1)"}})
        write(0, {"wide": 1})
        write(1, {"wide": 1})
        self.assertEqual(conflicts(), [])

    def test_declared_and_inferred_values_are_exact(self):
        columns = {"price": "decimal(38,10)", "at": "timestamptz", "local": "timestamp(ms)", "day": "date", "clock": "time", "raw": "binary",
                   "doc": "json", "labels": "map<int32>", "user": "struct<seen: timestamptz>", "ratio": "float"}
        rejected = self.convert([
            '\ufeff{"id":9223372036854775807,"price":1234567890123456789012345678.0123456789,"at":"2024-03-01T09:30:00.123456+05:30",'
            '"local":1700000000123,"day":"0001-01-01","clock":"23:59:59.5","raw":"AP8=","doc":{"a":[1.10,"x"]},"labels":{"a":1,"b":null},'
            '"user":{"name":"Zoë 😀","seen":"1969-12-31 23:59:59.999999Z","tags":["a",null]},"grid":[[1,2],[],null],"ok":true,"ratio":0.1}\r',
            '{"id":-9223372036854775808,"price":"-0.5","at":null,"user":null,"grid":[],"ok":false,"never":null}',
            "{}"], parquet={"columns": columns})
        self.assertEqual(rejected, {})
        self.assertEqual(self.types('id, price, "at", "local", doc, labels, grid, ratio'), {
            "id": "BIGINT", "price": "DECIMAL(38,10)", "at": "TIMESTAMP WITH TIME ZONE", "local": "TIMESTAMP", "doc": "JSON",
            "labels": "MAP(VARCHAR, INTEGER)", "grid": "BIGINT[][]", "ratio": "FLOAT"})
        self.assertEqual(self.query('SELECT id, price, "at", "local", day, clock, raw, doc, labels, "user", grid, ok, never FROM lake'), [
            (2**63 - 1, Decimal("1234567890123456789012345678.0123456789"), datetime(2024, 3, 1, 4, 0, 0, 123456, UTC),
             datetime(2023, 11, 14, 22, 13, 20, 123000), date(1, 1, 1), time(23, 59, 59, 500000), b"\0\xff", '{"a":[1.10,"x"]}',
             {"a": 1, "b": None}, {"seen": datetime(1969, 12, 31, 23, 59, 59, 999999, UTC), "name": "Zoë 😀", "tags": ["a", None]},
             [[1, 2], [], None], True, None),
            (-2**63, Decimal("-0.5"), *[None] * 8, [], False, None),
            (None,) * 13])

    def test_a_value_that_does_not_fit_is_dead_lettered_and_changes_nothing(self):
        good = '{"n":9007199254740993,"real":0.5,"price":1.25,"at":"2024-01-01T00:00:00Z","name":"a"}'
        bad = {'{"leak":1,"price":1.255}': "decimal(5,2)", '{"price":1000}': "price", '{"n":1.5}': "column n", '{"n":"1"}': "string",
               '{"n":9223372036854775808}': "column n", '{"real":0.12345678901234567890}': "real", '{"real":9007199254740993}': "real",
               '{"real":1e999}': "real", '{"at":"2024-01-01T00:00:00.0000001Z"}': "column at", '{"at":"2024-01-01T00:00:00"}': "column at",
               '{"at":"2023-02-29T00:00:00Z"}': "column at", '{"at":1700000000}': "column at", '{"name":{"a":1}}': "object",
               '{"list":[1,"a"]}': "list[]", '{"name":"a","name":"b"}': "twice", "[1]": "not_an_object", "plain text": "invalid_json",
               '{"a":' * 30 + "1" + "}" * 30: "nested", json.dumps({f"k{n}": n for n in range(2000)}): "max_columns", '{"\\u0000":1}': "NUL"}
        rejected = self.convert([good, *bad, good], parquet={"columns": {"price": "decimal(5,2)", "at": "timestamptz"}})
        self.assertEqual(sorted(rejected), list(range(1, len(bad) + 1)))
        for offset, expected in enumerate(bad.values(), 1):
            self.assertIn(expected, rejected[offset])
        self.assertEqual(sorted(self.types()), ["at", "n", "name", "price", "real"])
        self.assertEqual(self.query("SELECT n, price FROM lake"), [(2**53 + 1, Decimal("1.25"))] * 2)

    def test_a_new_field_starts_a_new_file_once_a_row_group_is_written(self):
        lines = [{"id": n, "amount": n} for n in range(200)] + [{"id": 200, "amount": 0.5, "late": "x"}, {"id": 201, "later": [True]}]
        self.assertEqual(self.convert(lines, parquet={"row_group_size": "1KiB"}), {})
        first, second = (pq.ParquetFile(file) for file in self.files())
        self.assertGreater(first.num_row_groups, 1)
        self.assertEqual((first.schema_arrow.names, second.schema_arrow.names), (["id", "amount"], ["id", "amount", "late", "later"]))
        self.assertEqual(self.query("SELECT count(*), sum(amount), max(late), max(later) FROM lake"), [(202, 19900.5, "x", [True])])

    def test_inferred_types_survive_a_restart(self):
        self.convert([{"amount": 0.5, 'odd "name": <x>': "a"}])
        self.assertEqual(list(self.convert([{"amount": 2}, {"amount": "many"}])), [2])
        self.assertEqual(len({pq.read_schema(file).to_string() for file in self.files()}), 1)
        self.assertEqual(self.query("SELECT amount FROM lake ORDER BY 1"), [(0.5,), (2.0,)])

    def test_the_later_of_two_stored_types_wins(self):
        self.convert([{"id": 1}])
        [state] = (self.root / "lake/_sluice").rglob("t-0-*.json")
        state.write_text(json.dumps(json.loads(state.read_text()) | {"columns": "struct<id:auto_int,id:int64>"}))
        self.assertEqual(list(self.convert([{"id": 1.5}])), [1])

    def test_a_removed_declaration_ends(self):
        self.convert([{"code": "abcd"}], parquet={"columns": {"code": "binary"}})
        self.convert([{"code": "abcd"}])
        self.assertEqual([pq.read_table(file)["code"].to_pylist() for file in self.files()], [[b"i\xb7\x1d"], ["abcd"]])

    def test_empty_objects_and_lists_differ_from_null(self):
        self.assertEqual(self.convert([{"o": {}, "l": [], "n": [None]}, {"o": None, "l": None}]), {})
        self.assertEqual(self.query("SELECT o IS NULL, l, n FROM lake"), [(False, [], [None]), (True, None, None)])

    def test_unusual_field_names(self):
        row = {"": 1, "a.b": 2, "a": {"b": 3}, "Id": 4, "id": 5, "with space,=": 6, "é😀": 7, "list": [{"element": 8}]}
        self.assertEqual(self.convert([row]), {})
        self.assertEqual(pq.ParquetFile(self.files()[0]).read().to_pylist(), [row])
        self.assertEqual(self.query("FROM lake"), [tuple(row.values())])

    def test_a_dead_letter_is_written_after_its_column_is_declared(self):
        self.assertEqual(list(self.convert([{"v": 1}, {"v": "n/a"}])), [1])
        self.sink(flush="0s", parquet={"columns": {"v": "string"}})
        self.daemon.start().cli("dlq", "retry", "out")
        self.wait(lambda: self.query("SELECT v::text FROM lake ORDER BY 1") == [("1",), ("n/a",)], "the retried record")

    def test_random_documents_read_back_equal(self):
        seed = choose_seed()
        rng = random.Random(seed)
        scalars = [lambda: rng.randrange(-2**63, 2**63), rng.random, lambda: rng.random() < 0.5, lambda: "é\"\n" * rng.randrange(4),
                   lambda: rng.choice([1, 2, 3, 2.5])]

        def shape(depth):
            kind = "struct" if depth == 0 else rng.choice(["scalar", "list", "struct"] if depth < 4 else ["scalar"])
            if kind == "scalar":
                make = rng.choice(scalars)
            elif kind == "list":
                item = shape(depth + 1)
                def make():
                    return [item() for _ in range(rng.randrange(3))]
            else:
                members = {f"f{n}": shape(depth + 1) for n in range(12 if depth == 0 else 3)}
                def make():
                    return {name: members[name]() for name in rng.sample(sorted(members), rng.randrange(len(members) + 1))}
            return lambda: None if depth and rng.random() < 0.3 else make()

        make_row = shape(0)
        rows = [make_row() for _ in range(600)]
        self.assertEqual(self.convert(rows, parquet={"row_group_size": "32KiB", "codec": rng.choice(["none", "gzip", "zstd"])}), {})
        self.assertEqual(without_nulls([row for file in self.files() for row in pq.read_table(file).to_pylist()]), without_nulls(rows))
        self.assertEqual(sum(self.db.execute("SELECT count(t) FROM read_parquet(?) t", [str(file)]).fetchone()[0] for file in self.files()), 600)


class Directories(LakeTest):
    def test_values_are_escaped_and_null_has_its_own_directory(self):
        values = ["a/b", "../up", "x=y", "50%", "Zürich", "a b+c", "", "NULL", "__HIVE_DEFAULT_PARTITION__", None]
        lines = [{"id": n, "k": {"v": value}} for n, value in enumerate(values)] + [{"id": len(values)}]
        self.assertEqual(list(self.convert([*lines, {"k": {"v": "x" * 300}}], path_template="t/v={field.k.v}/dt={date}")), [len(lines)])
        self.assertEqual(self.query("SELECT v, k.v FROM lake ORDER BY id", ", hive_partitioning = true"), [(v, v) for v in [*values, None]])
        self.assertEqual({len(file.relative_to(self.root / "lake").parts) for file in self.files()}, {4})

    def test_the_parts_of_a_split_record_share_its_fate(self):
        lines = [{"items": [{"k": 1, "n": 1}, {"k": 2, "n": 2.5}]}, {"items": [{"k": 1, "n": 3}, {"k": 2, "n": "bad"}]}]
        rejected = self.convert(lines, 'transforms = [{ type = "split", field = "items" }]', path_template="part={field.k}")
        self.assertEqual(list(rejected), [1])
        self.assertEqual(self.query("SELECT k, n FROM lake ORDER BY k"), [(1, 1.0), (2, 2.5)])


class Files(LakeTest):
    def copy(self):
        self.source()
        self.sink(flush="0s")
        self.daemon.start()
        self.wait(self.files, "a file")
        return pq.read_table(self.files()[0])

    def test_parquet_keeps_its_types(self):
        at = datetime(2024, 3, 1, 9, 30, 0, 1000, UTC)
        columns = {"total": (pa.decimal128(9, 2), Decimal("19.90")), "day": (pa.date32(), date(2024, 1, 2)), "ratio": (pa.float32(), 10),
                   "at": (pa.timestamp("ms", "UTC"), at), "exact": (pa.timestamp("ns"), 1), "clock": (pa.time64("us"), time(1, 2)),
                   "raw": (pa.binary(), b"\0\xff"), "none": (pa.int32(), None), "sums": (pa.map_(pa.string(), pa.int64()), [("a", 1)]),
                   "items": (pa.list_(pa.struct([("day", pa.date32())])), [{"day": date(2024, 1, 2)}, None])}
        pq.write_table(pa.table({name: pa.array([value], kind) for name, (kind, value) in columns.items()}), self.root / "in/a.parquet")
        self.assertEqual(self.copy(), pq.read_table(self.root / "in/a.parquet"))

    def test_avro_keeps_its_types(self):
        def sized(data):
            return bytes([len(data) * 2 & 0x7F | 0x80, len(data) >> 6]) + data

        schema = {"type": "record", "name": "r", "fields": [{"name": "day", "type": {"type": "int", "logicalType": "date"}}]}
        sync = b"s" * 16
        header = b"Obj\1\2" + sized(b"avro.schema") + sized(json.dumps(schema).encode()) + b"\0" + sync
        (self.root / "in/a.avro").write_bytes(header + b"\2" + sized(b"\2") + sync)
        self.assertEqual(self.copy().to_pylist(), [{"day": date(1970, 1, 2)}])


class Schemas(LakeTest):
    def decode(self, lines, format_settings):
        """Encodes the lines in the source, and decodes them in the sink."""
        self.assertEqual(self.convert(lines, f"input_format = {{ {format_settings}, column_types = true }}",
                                      f"output_format = {{ {format_settings} }}"), {})

    def test_avro(self):
        fields = {"id": "int", "name": ["null", "string"], "price": {"type": "bytes", "logicalType": "decimal", "precision": 20, "scale": 2},
                  "at": {"type": "long", "logicalType": "timestamp-micros"}, "day": ["null", {"type": "int", "logicalType": "date"}],
                  "counts": {"type": "map", "values": "long"}, "items": {"type": "array", "items": ["null", "float"]},
                  "either": ["null", "long", "string"], "parent": ["null", "Order"]}
        schema = {"type": "record", "name": "Order", "fields": [{"name": name, "type": kind} for name, kind in fields.items()]}
        self.daemon.write("order.avsc", json.dumps(schema))
        self.decode(['{"id":1,"price":123456789012345678.90,"at":"2024-03-01T09:30:00.000001Z","day":"2024-02-29","counts":{"a":1},'
                     '"items":[0.5,null],"either":"x"}'], 'type = "avro", schema = "../order.avsc"')
        self.assertEqual(list(self.types().items()), [
            ("id", "INTEGER"), ("name", "VARCHAR"), ("price", "DECIMAL(20,2)"), ("at", "TIMESTAMP WITH TIME ZONE"), ("day", "DATE"),
            ("counts", "MAP(VARCHAR, BIGINT)"), ("items", "FLOAT[]"), ("either", "JSON"), ("parent", "JSON")])
        self.assertEqual(self.query("FROM lake"), [(1, None, Decimal("123456789012345678.90"), datetime(2024, 3, 1, 9, 30, 0, 1, UTC),
                                                    date(2024, 2, 29), {"a": 1}, [0.5, None], '"x"', None)])

    def test_a_schema_applies_by_default_and_follows_transforms(self):
        self.daemon.write("row.proto", 'syntax = "proto3"; message Row { float ratio = 1; int32 n = 2; }')
        encoding = '{ type = "protobuf", schema = "../row.proto", message = "Row" }'
        steps = 'transforms = [{ type = "rename_fields", fields = { ratio = "share" } }, { type = "mask", fields = ["n"] }]'
        self.assertEqual(self.convert([{"ratio": 10, "n": 1}], f"input_format = {encoding}\n{steps}", f"output_format = {encoding}"), {})
        self.assertEqual(self.types(), {"share": "FLOAT", "n": "VARCHAR"})

    def test_protobuf(self):
        self.daemon.write("event.proto", """syntax = "proto3"; import "google/protobuf/timestamp.proto"; message Empty {}
            message Event { uint64 id = 1; google.protobuf.Timestamp at = 2; bytes raw = 3; map<int32, string> names = 4;
                            repeated Event children = 5; Empty marker = 6; double real = 7; }""")
        self.decode(['{"id":18446744073709551615,"at":"2024-03-01T09:30:00.123456789Z","raw":"AP8=","names":{"1":"a"},"marker":{},'
                     '"real":0.30000000000000004}'], 'type = "protobuf", schema = "../event.proto", message = "Event"')
        self.assertEqual(self.query("SELECT id, raw, names, children, marker IS NULL, real FROM lake"),
                         [(Decimal(2**64 - 1), b"\0\xff", {"1": "a"}, [], False, 0.1 + 0.2)])
        self.assertEqual(pq.read_table(self.files()[0])["at"][0].value, 1709285400123456789)

    def test_debezium(self):
        row = {"type": "struct", "fields": [
            {"field": "id", "type": "int32"}, {"field": "day", "type": "int32", "name": "io.debezium.time.Date"},
            {"field": "at", "type": "int64", "name": "org.apache.kafka.connect.data.Timestamp"},
            {"field": "price", "type": "bytes", "name": "org.apache.kafka.connect.data.Decimal",
             "parameters": {"scale": "2", "connect.decimal.precision": "10"}}]}
        schema = {"type": "struct", "fields": [row | {"field": "before"}, row | {"field": "after"}, {"field": "op", "type": "string"},
                                               {"field": "source", "type": "struct", "fields": [{"field": "table", "type": "string"}]}]}
        payload = {"before": None, "after": {"id": 1, "day": 19783, "at": 1500, "price": "B8Y="}, "source": {"table": "t"}, "op": "c"}
        self.assertEqual(self.convert([{"schema": schema, "payload": payload}], 'input_format = "connect_json"'), {})
        self.assertEqual(self.types("after.*"), {"id": "INTEGER", "day": "DATE", "at": "TIMESTAMP", "price": "DECIMAL(10,2)"})
        self.assertEqual(self.query("SELECT after.* FROM lake"), [(1, date(2024, 3, 1), datetime(1970, 1, 1, 0, 0, 1, 500000), Decimal("19.90"))])

    def test_an_unwrapped_delete_is_dead_lettered(self):
        steps = ('transforms = [{ type = "set_key", field = "before.id" }, '
                 '{ type = "add_fields", fields = { "$headers.postgres.generation" = "1" } }, { type = "unwrap_envelope" }]')
        rejected = self.convert([{"op": "d", "before": {"id": 1}, "after": None}], steps)
        self.assertIn("a delete arrived as a tombstone", rejected[0])

    def test_postgres_changes(self):
        server = self.enterContext(Postgres())
        server.sql("postgres", r"""
            CREATE TABLE orders (id bigint PRIMARY KEY, price numeric(30,4), free numeric, placed timestamptz, tags text[], raw bytea, doc jsonb,
                                 ok boolean[], ratio real);
            ALTER TABLE orders ALTER tags SET STORAGE EXTERNAL, ALTER doc SET STORAGE EXTERNAL;
            INSERT INTO orders VALUES (9223372036854775807, 12345678901234567890123456.7891, 1e-50, '2024-03-01 10:00:00.000001+02',
                                       ARRAY['a "b"', NULL, 'NULL', ''], '\x00ff', '{"a": 1.10}', '{t,f}', 'NaN');
            INSERT INTO orders (id, placed, tags, doc) VALUES (2, 'infinity', ARRAY[repeat('x', 9000)], to_jsonb(repeat('x', 9000)))""")
        self.daemon.deploy("in", connector_file("in", "postgres_cdc_source", 'topic = "capture"', connection=server.uri("postgres"),
                                                tables=["orders"]))
        self.sink(flush="0s", topic="db/public.orders")
        self.daemon.deploy("rows", connector("rows", "s3_sink", "db/public.orders", 'transforms = [{ type = "unwrap_envelope", when = { field = "op", '
                                             'equals = "u" } }]', settings(directory="../rows", format="parquet", path_template="op={field.op}")))
        self.daemon.start()
        self.wait(lambda: self.files() and self.query("SELECT count(*) FROM lake WHERE op = 'r'") == [(2,)], "the snapshot")
        server.sql("postgres", "UPDATE orders SET price = 1 WHERE id = 2; ALTER TABLE orders ADD note date")
        server.sql("postgres", "INSERT INTO orders (id, placed, note) VALUES (3, '0044-03-15 12:00Z BC', '2024-01-02'); DELETE FROM orders WHERE id = 3")
        self.wait(lambda: self.query("SELECT before.id FROM lake WHERE op = 'd'") == [(3,)], "the delete")
        self.wait(lambda: self.daemon.status("rows")["partitions"][0]["in"] >= self.daemon.delivered("out"), "the second sink")
        self.assertEqual(self.finish(), {})
        self.assertEqual(self.db.execute(f"SELECT price, doc, __absent FROM '{self.root}/rows/op=__*/*.parquet'").fetchall(), [(1, None, ["tags", "doc"])])
        self.assertEqual(self.query("SELECT after.id, after.price, after.free, after.placed, after.tags, after.raw, after.doc, after.ok, "
                                    "isnan(after.ratio) FROM lake WHERE after.id > 3"),
                         [(2**63 - 1, Decimal("12345678901234567890123456.7891"), f"0.{'0' * 49}1", datetime(2024, 3, 1, 8, 0, 0, 1, UTC),
                           ['a "b"', None, "NULL", ""], b"\0\xff", '{"a": 1.10}', [True, False], True)])
        self.assertEqual(self.query("SELECT after.placed::text, after.tags, list_sort(unchanged) FROM lake WHERE op = 'u'"),
                         [("infinity", None, ["doc", "tags"])])
        self.assertEqual(self.query("SELECT after.placed::timestamp::text, after.note FROM lake WHERE op = 'c'"),
                         [("0044-03-15 (BC) 12:00:00", date(2024, 1, 2))])


if __name__ == "__main__":
    main()
