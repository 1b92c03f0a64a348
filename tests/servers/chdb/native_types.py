# SPDX-License-Identifier: Apache-2.0
"""The tests of clickhouse_sink in edition 2. adapter.py has their helpers."""
import json
import random
import urllib.error
import urllib.request
from urllib.parse import unquote_plus

from tests.integration.taps.tap_fixture import Tap
from tests.servers.tracked_mirror import UNCHANGED, event, reload
from tests.support.postgres_server import Postgres
from tests.support.quiet_server import QuietHandler, QuietServer
from tests.support.seed import choose_seed

EDITION = "edition = 2"
MIRROR = "_version UInt64, _deleted UInt8) ENGINE = ReplacingMergeTree(_version, _deleted) ORDER BY"
UUIDS = ["0190000a-0000-7000-b000-00000000000f", "0190000b-0000-7000-8000-00000000000e"]


def described(schema, **row):
    return {"payload": json.dumps(row), "headers": [{"name": "sluice.schema", "value": schema}]}


def with_columns(record, **columns):
    return record | {"headers": [h | {"value": json.dumps(columns)} if h["name"] == "postgres.columns" else h for h in record["headers"]]}


class NativeTypeTests:
    def capture(self, script, table="{plain_name}", options="request_snapshots = true", **settings):
        postgres = self.enterContext(Postgres())
        postgres.sql("postgres", script)
        self.daemon.define("capture", "postgres_cdc_source",
                           {"connection": postgres.uri("postgres"), "tables": ["public.*"], "mirror_protocol": 3}, EDITION)
        self.daemon.define(self.name, self.plugin, self.settings(table) | {"mode": "cdc"} | settings, f"{EDITION}\n{options}",
                           topics='topic_pattern = "public.*"')
        self.wait_until_verified()

        def change(statements, wait=self.wait_until_verified):
            postgres.sql("postgres", statements)
            wait()

        return change

    def types(self, table="t"):
        lines = self.server.query(f"SELECT name, type FROM system.columns WHERE database = '{self.name}' AND table = '{table}' FORMAT TSVRaw")
        return dict(line.split("\t") for line in lines.splitlines() if not line.startswith("_"))

    def subjects(self, code):
        return {found["subject"] for found in self.status()["conditions"] if found["code"] == code}

    def front(self, rewrite=lambda body: body):
        """The URL of a proxy, and the list of its requests."""
        seen, url, opener = [], self.server.url, urllib.request.build_opener(urllib.request.ProxyHandler({}))

        class Handler(QuietHandler):
            def do_POST(self):
                body = self.read_body().decode()
                seen.append(unquote_plus(self.path) + body)
                try:
                    response = opener.open(urllib.request.Request(url + self.path, rewrite(body).encode(),
                                                                  {"Authorization": self.headers["Authorization"]}))
                except urllib.error.HTTPError as error:
                    response = error
                with response:
                    content = response.read()
                self.send_response(response.status)
                self.send_header("Content-Length", len(content))
                self.end_headers()
                self.wfile.write(content)

        proxy = QuietServer(Handler)
        self.addCleanup(proxy.stop)
        return proxy.url.removesuffix("/records"), seen

    def test_native_inserts_keep_their_types_and_each_original(self):
        schema = "key(b, a) struct<a: int32, b: string, n: decimal, raw: binary, at: timestamptz, doc: json, m: map<list<binary>>, s: struct<{}>{}>"
        first, second = schema.format("x: int32", ""), schema.format('"y`": binary, x: int64', ", tags: list<string>")
        self.connect(self.settings() | {"id_column": "_id"}, EDITION)
        self.deliver([described(first, a=1, b=None, n=n, raw="/wA=", at="2024-01-02T03:04:05+01:00", doc="'\\", m={"k": ["/w=="]}, s={"x": 1})
                      for n in (1, 9.5)])
        self.deliver([described(second, a=2, b="b", n="NaN", raw="!", at="infinity", doc={"k": 1}, s={"y`": "/g==", "x": 2**40}, tags=[]),
                      described(second, a="word", b="b")])
        self.assertEqual(self.select("a, b, n, hex(raw), toString(at), doc, hex(m['k'][1]), s.1, hex(s.2), tags", "t FINAL ORDER BY a"),
                         [[1, None, 9.5, "FF00", "2024-01-02 02:04:05.000000", json.dumps("'\\"), "FF", 1, None, []],
                          [2, "b", None, None, "9999-12-31 23:59:59.999999", '{"k":1}', None, 2**40, "FE", []]])
        self.assertEqual(self.select(", ".join(f"_sluice_original_{name}" for name in ("n", "raw", "at", "m", "tags")), "t FINAL ORDER BY a"),
                         [[None, None, None, None, "null"], ["NaN", "!", "infinity", "null", None]])
        self.assertIn("ORDER BY (b, a)", self.server.query(f"SHOW CREATE {self.name}.t"))
        self.assertEqual((self.subjects("value.replaced"), self.dead_lettered()), ({"t.n", "t.raw", "t.at"}, 1))

    def test_native_inserts_relax_columns_and_keep_the_topics_name(self):
        def send(count, **row):
            header = {"name": "postgres.columns", "value": json.dumps({name: [23, -1, 0, 23, -1, 1, 0] for name in "abc"})}
            self.daemon.command("produce", "test/page-views", stdin=json.dumps({"payload": json.dumps(row), "headers": [header]}))
            self.wait(lambda: self.progress() == count, "the row")

        self.daemon.command("topic", "create", "test/page-views")
        self.daemon.define(self.name, self.plugin, self.settings("{plain_name}"), EDITION, topics='topic = "page-views"')
        send(1, a=1, b=1, c=1)
        self.assertEqual(set(self.types("page_views").values()), {"Int32"})
        send(2, a=2, b=None, d="new")
        self.assertEqual(self.types("page_views")["a"], "Int32")
        self.assertEqual((self.select("a, b, c, d", "`page-views` ORDER BY a"), self.conditions()), ([[1, 1, 1, None], [2, None, None, "new"]], {}))

    def test_native_inserts_keep_the_text_of_a_redeclared_number(self):
        self.connect(self.settings(), EDITION)
        self.deliver([described("struct<n: int64>", n=1), *(described("struct<n: string>", n=n) for n in ("2", "007", "1e3", "x"))])
        self.assertEqual(self.select("toString(n), _sluice_original_n", "t ORDER BY n"), [["1", None], ["2", None], ["7", "007"], ["1000", "1e3"], [None, "x"]])

    def test_native_inserts_store_uuids_as_lower_case_text(self):
        self.connect(self.settings(), EDITION)
        self.deliver([described("key(id) struct<id: uuid, ids: list<uuid>>", id=text, ids=[text]) for text in (*UUIDS, UUIDS[1].upper())])
        self.assertEqual(self.select("id, ids", "t FINAL ORDER BY ids, id"), [[text, [text]] for text in UUIDS])
        self.assertEqual((self.types(), self.conditions()), ({"id": "String", "ids": "Array(Nullable(String))"}, {}))

    def test_native_mirror_keeps_existing_uuid_columns(self):
        change = self.capture(f"CREATE TABLE t (id uuid PRIMARY KEY, v uuid); INSERT INTO t VALUES ('{UUIDS[0]}', '{UUIDS[1]}')",
                              options="request_snapshots = false")
        self.server.query(f"ALTER TABLE {self.name}.t MODIFY COLUMN v Nullable(UUID)")
        self.table(f"(id UUID, v Nullable(UUID), {MIRROR} id", "owned")
        self.restart_daemon()
        change("INSERT INTO t SELECT v, id FROM t; CREATE TABLE owned (LIKE t INCLUDING ALL); INSERT INTO owned TABLE t")
        for table, key_type in ("t", "String"), ("owned", "UUID"):
            self.wait(lambda table=table: sorted(self.select("id, v", f"{table} FINAL")) == [UUIDS, UUIDS[::-1]], "the rows")
            self.assertEqual(self.types(table), {"id": key_type, "v": "Nullable(UUID)"})
        self.wait_for_conditions()

    def test_native_mirror_holds_an_enum_key_without_free_numbers_until_a_snapshot(self):
        def insertion(n):
            return f"ALTER TYPE step ADD VALUE 'new {n}' AFTER '0'; INSERT INTO t VALUES ('new {n}')"

        def has_labels(count):
            return self.select("k", "t FINAL ORDER BY k") == [["0"], *([f"new {n}"] for n in reversed(range(count))), ["1"]]

        # These labels are 1057 numbers apart, and each insertion halves the gap.
        change = self.capture(f"CREATE TYPE step AS ENUM {tuple(map(str, range(31)))}; CREATE TABLE t (k step PRIMARY KEY);"
                              "INSERT INTO t VALUES ('0'), ('1')", options="request_snapshots = false")
        for n in range(10):
            change(insertion(n), lambda n=n: self.wait(lambda: has_labels(n + 1), "the label"))
        self.wait_for_conditions()
        change(insertion(10), lambda: self.wait_for_warning("the labels of column k need new numbers"))
        self.assertIn("snapshot", self.conditions()["mirror.held"]["hint"])
        self.assertTrue(has_labels(10))
        self.daemon.command("connector", "snapshot", "capture", "public.t")
        self.wait_for_conditions()
        change(insertion(11))
        self.assertEqual((has_labels(12), self.dead_lettered()), (True, 0))

    def test_native_inserts_leave_an_older_table_its_types(self):
        self.connect(self.settings() | {"create_tables": True})
        self.deliver([described("struct<n: decimal, raw: binary>", n=1.5, raw="/w==")])
        self.server.query(f"ALTER TABLE {self.name}.t ADD COLUMN mine Array(UInt8)")
        self.connect(self.settings(), EDITION)
        schema = "struct<n: decimal, raw: binary, tags: list<int32>, mine: list<int32>>"
        self.daemon.produce([described(schema, n=2.5, raw="/w==", tags=[1], mine=mine) for mine in ("{256}", "{7}")])
        self.wait(lambda: len(self.select("n")) == 2, "the row")
        self.assertEqual(self.select("n, raw, tags, mine", "t ORDER BY n"), [["1.5", "/w==", None, []], ["2.5", "/w==", "[1]", [7]]])

    def test_native_inserts_store_prices_that_an_unquoted_literal_finds(self):
        choose = random.Random(choose_seed())
        prices = [choose.randrange(10**digits) / 100 for digits in range(3, 12) for _ in range(10)]
        self.connect(self.settings(), EDITION)
        self.deliver([described("struct<n: decimal, csv: decimal(38,2)>", n=price, csv=price, free=price) for price in [-1, *prices]])
        for column in "n", "csv", "free":
            found = self.select(", ".join(f"countIf({column} = {price})" for price in prices))
            self.assertEqual(found, [[prices.count(price) for price in prices]], column)
        self.deliver_rows({"free": 0.1 + 0.2})
        self.assertEqual(self.select("free, _sluice_original_free", "t WHERE n IS NULL"), [[0.3, "0.30000000000000004"]])
        self.assertEqual(self.subjects("value.rounded"), {"t.free"})

    def test_native_inserts_become_text_only_for_a_database(self):
        text = "struct<n: string, price: string, day: string, tags: list<string>>"
        self.connect(self.settings(), EDITION)
        self.deliver([described("struct<n: int64, price: decimal(38,2), day: date, tags: list<int64>>", n=1, price=1.5, day="2024-01-01", tags=[1])])
        types = self.types()
        self.deliver([described(text, n="2", price="n/a", day="2024-01-02", tags=["2"]), described(text, n="n/a", price="3.25", day="n/a", tags=[]),
                      described("struct<n: date>", n="2024-01-03")])
        self.assertCountEqual(self.select("n, price, day, tags, _sluice_original_n"),
                              [[1, 1.5, "2024-01-01", [1], None], [2, None, "2024-01-02", [2], None], [None, 3.25, None, [], "n/a"],
                               [None, None, None, [], "2024-01-03"]])
        self.assertEqual((self.types(), self.subjects("value.replaced")), (types, {"t.n", "t.price", "t.day"}))
        self.deliver([{"payload": '{"n": "x"}', "headers": [{"name": "postgres.columns", "value": '{"n": [25, -1, 0]}'}]}])
        self.assertEqual(self.types()["n"], "Nullable(String)")

    def test_topics_with_one_plain_name_never_merge_silently(self):
        def send(*topics):
            for topic in topics:
                self.daemon.command("produce", f"test/{topic}", stdin=json.dumps({"payload": json.dumps({"topic": topic})}))

        def expect(table, *topics):
            self.wait(lambda: self.types(table) and self.select("topic", f"`{table}` ORDER BY topic") == [[topic] for topic in topics], table)

        for topic in "x-a", "x.a", "x_a", "x-b", "x_b", "x-c", "x_c":
            self.daemon.command("topic", "create", f"test/{topic}")
        self.table("(topic String) ENGINE = MergeTree ORDER BY topic", "x_c")
        self.daemon.define(self.name, self.plugin, self.settings("{plain_name}"), EDITION, topics='topic_pattern = "x*"')
        send("x-a", "x_b")
        self.wait(lambda: self.progress() == 2, "the rows")
        self.daemon.command("connector", "restart", self.name)
        send("x.a", "x-b")
        for topic in "x.a", "x-b", "x-a", "x_b":
            expect(topic, topic)
        self.assertEqual(self.conditions(), {})
        send("x_a", "x-a")
        self.wait(lambda: "has the rows of the topic x-a" in str(self.status()), "the error")
        expect("x_a", "x-a", "x-a")
        self.daemon.stop()
        self.server.query(f"DROP VIEW {self.name}.`x-a`; RENAME TABLE {self.name}.x_a TO {self.name}.`x-a`")
        self.daemon.start()
        send("x-a", "x-c", "x_c")
        expect("x_a", "x_a")
        expect("x-a", "x-a", "x-a", "x-a")
        self.wait_for_warning("several topics: x-c, x_c")

    def test_native_mirror_stores_null_for_a_dropped_column_in_a_partial_update(self):
        change = self.capture("CREATE TABLE t (id int PRIMARY KEY, big text NOT NULL, gone int NOT NULL, n int);"
                              "ALTER TABLE t ALTER big SET STORAGE EXTERNAL; INSERT INTO t VALUES (1, repeat('a', 4000), 7)", follow_migrations=False)
        change("ALTER TABLE t DROP gone; UPDATE t SET n = 1")
        self.assertEqual((self.select("length(big), gone, n", "t FINAL"), self.types()["big"]), ([[4000, None, 1]], "String"))

    def check_odd_values(self, key):
        change = self.capture(rf"""
            CREATE TABLE items (id int NOT NULL, raw bytea NOT NULL, price numeric(12, 2) NOT NULL, n numeric, at timestamp, day date, list int[],
                                reals float8[], raws bytea[], big bytea, code varchar(20), closes time DEFAULT '24:00');
            ALTER TABLE items ALTER big SET STORAGE EXTERNAL, {key};
            INSERT INTO items VALUES (1, '\xff00', 37.37, 9.5, '1800-01-01', '2024-02-29', '{{1,NULL}}', '{{NaN,-Infinity,0.1}}',
                                      ARRAY['\xfe'::bytea, NULL], decode(repeat('fd', 4000), 'hex'), '202401127');
            INSERT INTO items (id, raw, price) SELECT n, int4send(n), 73.73 FROM generate_series(10, 1500) n""")
        self.assertLessEqual({"id": "Int32", "price": "Decimal(12, 2)", "n": "Nullable(Decimal(76, 9))", "list": "Array(Nullable(Int32))"}.items(),
                             self.types("items").items())
        change("""INSERT INTO items VALUES (2, '', 'NaN', 1e-30, 'infinity', '0044-03-15 BC', '{{1},{2}}'),
                                           (3, '', 1, 1e70, '20000-01-01', '-infinity', '[0:0]={5}');
                  UPDATE items SET n = 100 WHERE id = 1; UPDATE items SET id = id + 3 WHERE id < 4; DELETE FROM items WHERE id = 10""")
        self.assertEqual(self.select("price, n, toString(day), list, _sluice_original_list", "items FINAL WHERE id < 11 ORDER BY id"),
                         [[37.37, 100, "2024-02-29", [1, None], None], [None, 0, "0001-01-01", [], "{{1},{2}}"],
                          [1, None, "0001-01-01", [5], "[0:0]={5}"]])
        self.assertEqual(self.select("hex(raw), hex(raws[1]), length(big), code", "items FINAL WHERE id = 4"), [["FF00", "FE", 4000, "202401127"]])
        self.assertEqual(self.subjects("value.replaced"), {f"items.{name}" for name in ("price", "n", "at", "day", "list")})
        change("ALTER TABLE items ADD tags text[]; ALTER TABLE items RENAME list TO numbers; UPDATE items SET tags = '{}' WHERE id = 4")
        self.assertEqual(self.select("_sluice_original_tags", "items FINAL WHERE id < 6 ORDER BY id"), [[None], ["null"]])
        change("ALTER TABLE items ALTER numbers TYPE bigint[]; UPDATE items SET numbers = '{5000000000}' WHERE id = 4")
        change("ALTER TABLE items ALTER n TYPE text, ALTER big TYPE text; UPDATE items SET n = 'x' WHERE id = 4")
        self.assertEqual({found["code"] for found in self.status()["conditions"]}, {"value.rounded", "value.replaced"})

    def test_native_mirror_keeps_odd_values(self):
        self.check_odd_values("ADD PRIMARY KEY (raw, id)")
        self.assertIn("ORDER BY (raw, id)", self.server.query(f"SHOW CREATE {self.name}.items"))

    def test_native_mirror_keeps_odd_values_without_a_key(self):
        self.check_odd_values("REPLICA IDENTITY FULL")

    def test_native_mirror_takes_a_null_in_a_composite_key(self):
        def change(commit, op, key, n, big="a"):
            record = with_columns(event(commit, op, key, n=n, big=big), id=[20, -1, 1], n=[20, -1, 1], big=[25, -1, 0])
            return record | {"key": json.dumps({"id": key, "n": n})}

        self.connect(self.settings() | {"mode": "cdc"}, EDITION)
        self.deliver([change(1, "c", 1, None), change(2, "c", 1, 0), change(3, "c", 2, None), change(4, "c", None, 1)])
        self.deliver([change(5, "u", 1, None, UNCHANGED), change(6, "d", 2, None), change(7, "u", None, 1, "b")])
        self.assertEqual((self.select("id, n, big", "t FINAL ORDER BY id, n"), self.conditions()), ([[1, 0, "a"], [1, None, "a"], [None, 1, "b"]], {}))

    def test_native_mirror_takes_a_null_in_a_required_part_of_a_taps_key(self):
        schema = {"properties": {name: {"type": "integer"} for name in "ab"}, "required": ["a", "b"]}
        run = [{"type": "SCHEMA", "stream": "t", "key_properties": ["a", "b"], "schema": schema},
               *({"type": "RECORD", "stream": "t", "record": {"a": 1, "b": b}} for b in (0, None))]
        tap = Tap(self.daemon, "tap", "singer_source", [], [run])
        self.daemon.define("tap", tap.plugin, {"command": tap.command, "catalog_flag": "none", "records": "changes"}, EDITION)
        self.daemon.define(self.name, self.plugin, self.settings() | {"mode": "cdc"}, EDITION, topics='topic_pattern = "t*"')
        self.wait(lambda: (self.types() and len(self.select("a", "t FINAL")) == 2) or "mirror.held" in self.conditions(), "the rows")
        self.assertEqual(self.select("a, b", "t FINAL ORDER BY b"), [[1, 0], [1, None]])

    def test_native_mirror_moves_rows_in_a_longer_sorting_key(self):
        choose, rows, commits = random.Random(choose_seed()), {}, iter(range(1, 1000))

        def change():
            key, n, commit = choose.randint(1, 8), choose.randrange(3), next(commits)
            if key not in rows:
                rows[key] = n, str(commit)
                return event(commit, "c", key, n=n, big=str(commit))
            if choose.random() < 0.3:
                del rows[key]
                return event(commit, "d", key)
            rows[key] = n, rows[key][1]
            return event(commit, "u", key, n=n, big=UNCHANGED)

        settings = self.table(f"(id Int64, n Int64, big String, twice MATERIALIZED 2 * n, {MIRROR} (twice, length(big), id) PARTITION BY n")
        self.connect(settings | {"mode": "cdc", "max_request_size": "1KiB"}, EDITION)
        for _ in range(4):
            self.deliver([change() for _ in range(25)])
            self.assertCountEqual(self.select("id, n, big", "t FINAL"), [[key, *row] for key, row in rows.items()])
        # An interrupted move leaves a row twice.
        self.server.query(f"INSERT INTO {self.name}.t VALUES (9, 2, 'old', 1, 0), (9, 1, 'new', 2, 0)")
        self.deliver([event(1000, "u", 9, n=0, big=UNCHANGED)])
        self.assertEqual(self.select("n, big", "t FINAL WHERE id = 9"), [[0, "new"]])
        self.deliver(reload(1001, {9: (1, "last")}))
        self.assertEqual((self.select("id, n, big", "t FINAL"), self.conditions()), ([[9, 1, "last"]], {}))

    def test_native_mirror_uses_the_owners_table_under_the_topics_name(self):
        self.table(f"(id Int32, tenant Nullable(Int32), tags Array(String), {MIRROR} (tenant, id) SETTINGS allow_nullable_key = 1", "public.items")
        change = self.capture("CREATE TABLE items (id int PRIMARY KEY, tenant int, tags text[]);"
                              "INSERT INTO items SELECT n, nullif(n % 2, 0), ARRAY['a', 'b c'] FROM generate_series(1, 6000) n")
        change("UPDATE items SET tenant = 7 WHERE id < 3; DELETE FROM items WHERE id = 3; UPDATE items SET id = 0 WHERE id = 2")
        self.assertEqual(self.select("id, tenant, tags[2]", "`public.items` FINAL WHERE id < 4 ORDER BY id"), [[0, 7, "b c"], [1, 7, "b c"]])
        self.assertEqual((self.types("items"), self.conditions()), ({}, {}))

    def test_native_mirror_keeps_the_view_and_the_owners_additions_through_migrations(self):
        change = self.capture("CREATE TABLE items (id int PRIMARY KEY, day date NOT NULL, n int, gone int);"
                              "INSERT INTO items VALUES (1, '2100-01-01', 1), (2, '2100-01-01', 2)")
        self.server.query(f"SYSTEM STOP MERGES {self.name}.items")
        change("ALTER TABLE items ADD note text; UPDATE items SET note = 'x'; DELETE FROM items WHERE id = 2")
        for final in "", "FINAL":
            self.assertEqual(self.select("id, note", f"`public.items` {final}"), [[1, "x"]])
        self.server.query(f"SYSTEM START MERGES {self.name}.items")
        self.server.query(f"ALTER TABLE {self.name}.items ADD COLUMN mine String DEFAULT ',)', ADD COLUMN bare Nullable(Int32), "
                          "ADD INDEX by_n n TYPE minmax, ADD INDEX by_gone gone TYPE minmax, MODIFY COLUMN n CODEC(ZSTD(3)), MODIFY TTL toDate(day)")
        self.restart_daemon()
        change("ALTER TABLE items DROP CONSTRAINT items_pkey, ALTER id TYPE bigint, ADD PRIMARY KEY (id, day), DROP gone; UPDATE items SET id = 2^40")
        definition = self.server.query(f"SHOW CREATE {self.name}.items")
        for kept in "INDEX by_n", "ZSTD(3)", "TTL toDate(day)", "`bare`":
            self.assertIn(kept, definition)
        self.assertNotIn("gone", definition)
        self.assertIn("additions: ADD INDEX by_gone", str(self.conditions()["clickhouse.definition_lost"]))
        self.assertEqual(self.select("id, mine", "`public.items` FINAL"), [[2**40, ",)"]])
        change("ALTER TABLE items RENAME TO goods; UPDATE goods SET n = 5")
        self.assertEqual(self.server.query(f"SHOW TABLES FROM {self.name}").split(), ["goods", "public.goods", "sluice_checkpoints"])

    def test_native_mirror_writes_its_state_once_for_all_tables(self):
        url, seen = self.front()
        names = [f"t{n}" for n in range(5)]
        for name in names:
            self.daemon.command("topic", "create", f"test/public.{name}")
        settings = self.settings("{plain_name}") | {"url": url, "mode": "cdc", "insert_interval": "1m", "insert_rows": len(names)}
        for commit in 1, 2:
            for name in names:
                record = event(commit, "c", commit, {"id": name, "name": name}, n=1, big="a")
                self.daemon.command("produce", f"test/public.{name}", stdin=json.dumps(record))
            seen.clear()
            if commit == 1:
                self.daemon.define(self.name, self.plugin, settings, EDITION, topics='topic_pattern = "public.*"')
            else:
                self.daemon.command("connector", "resume", self.name)
            self.wait(lambda commit=commit: self.progress() == commit * len(names), "the rows")
            self.daemon.command("connector", "pause", self.name)
        inserts = [request for request in seen if "INSERT INTO" in request]
        self.assertEqual(["sluice_checkpoints" in request for request in inserts], [False] * len(names) + [True])

    def test_native_mirror_replicates_its_tables_in_a_replicated_database(self):
        """The embedded engine has no Keeper, so this checks only the requests."""
        url, seen = self.front(lambda body: body.replace("= Replicated", "= ").replace("SELECT engine FROM", "SELECT 'Replicated' engine FROM"))
        self.connect(self.settings() | {"url": url, "mode": "cdc"}, EDITION)
        self.deliver([event(1, "c", 1, n=1, big="a")])
        self.assertEqual(["ENGINE = ReplicatedReplacingMergeTree" in request for request in seen if "CREATE TABLE" in request], [True, True])
        for setting in "select_sequential_consistency=1", "insert_quorum=auto", "insert_quorum_parallel=0":
            self.assertIn(setting, seen[-1])
