# SPDX-License-Identifier: Apache-2.0
"""What a load of files must do in every SQL database. A test class supplies `url`, `sql()` and `tables()`."""
import contextlib
import json
import os
import random
import signal
import time

from tests.support.seed import choose_seed
from tests.support.waiting import happens_within, wait_for

CHECKED = "CREATE TABLE t (id int PRIMARY KEY, v varchar(3) CHECK (length(v) <= 3)); INSERT INTO t VALUES (1, 'old'), (2, 'old');"
OLD = "1|old\n2|old"
LEDGER = "sluice_load_files"


def avro_file(name, number, text):
    """One record with the fields `id` and `v`."""
    def counted(data):
        size = 2 * len(data)
        return (bytes([size]) if size < 128 else bytes([size % 128 + 128, size // 128])) + data

    schema = json.dumps({"type": "record", "name": name, "fields": [{"name": "id", "type": "int"}, {"name": "v", "type": "string"}]})
    header = b"Obj\1\2" + counted(b"avro.schema") + counted(schema.encode()) + b"\0" + b"s" * 16
    return header + b"\2" + counted(bytes([2 * number]) + counted(text.encode())) + b"s" * 16


class LoadHelpers:
    def load(self, content, *options, name="t.csv"):
        self.write(name, content)
        return self.copy(name, self.url, *options)

    def refused(self, content, *options, name="t.csv"):
        self.write(name, content)
        return self.refusal(name, self.url, *options).partition("error")[2]

    def rows(self):
        return self.sql("SELECT * FROM t ORDER BY 1")

    def bad_rows(self):
        return [json.loads(line) for line in (self.root / "bad.jsonl").read_text().splitlines()]

    def assert_clean(self):
        self.assertEqual(([name for name in self.tables() if name.startswith("sluice_load_") and name != LEDGER], self.work_directories()),
                         ([], []))


class Loads(LoadHelpers):
    TEMPLATE_OPTIONS = ()

    def test_a_failed_load_changes_nothing(self):
        self.sql(CHECKED + "CREATE VIEW seen AS SELECT id, v FROM t")
        self.assertRegex(self.refused("id,v\n3,a\n4,too long\n", "--replace"), r"\bv\b")
        self.assertIn("unchanged", self.refused("id,v,more\n3,a,x\n3,b,y\n", "--replace"))
        self.refused("id,v\n3,a\n1,b\n", "--append")
        self.assertEqual(self.rows(), OLD)
        self.assert_clean()
        self.load("id,v\n3,a\n", "--replace")
        self.assertEqual(self.sql("SELECT * FROM seen"), "3|a")
        self.assert_clean()

    def test_a_corrected_load_writes_each_row_once(self):
        self.refused("id,v\n1,a\n2,b,c\n3,d\n")
        self.assertNotIn("t", self.tables())
        self.load("id,v\n1,a\n")
        self.assertIn("encoding=windows-1252", self.refused(b"id,v\n2,b\n3,caff\xe8\n", "--append"))
        self.copy("t.csv", self.url, "--append", "--source-option", "encoding=windows-1252")
        self.assertEqual(self.rows(), "1|a\n2|b\n3|caff\xe8")

    def test_the_table_decides_names_and_defaults(self):
        self.sql(f"CREATE TABLE t (id {self.SERIAL}, first_name text, zip varchar(9) NOT NULL DEFAULT 'none')")
        self.assertEqual(self.load("First Name,ZIP\nann,1.50\n", name="T.csv")["tables"], {"t": 1})
        self.load('{"first_name": "bob"}\n{"id": 9, "zip": "7", "age": 4}\n', "--append", name="t.jsonl")
        self.assertEqual(self.rows(), "1|ann|1.50|\n2|bob|none|\n9||7|4")

    def test_the_table_decides_types(self):
        self.sql(f"CREATE TABLE t (id int, doc {self.JSON}, data {self.BINARY})")
        self.load('id,doc,data\n1,"{""a"": 1}",\\x00ff\n2,"""text""",abcd\n')
        self.assertEqual(self.sql(f"SELECT doc, lower({self.HEX}) FROM t ORDER BY id").replace(" ", ""), '{"a":1}|00ff\n"text"|61626364')

    def test_the_json_value_null_is_not_sql_null(self):
        self.sql(f"CREATE TABLE t (id int, doc {self.JSON})")
        self.load('id,doc\n1,null\n2,\n3,"""null"""\n')
        self.assertEqual(self.rows(), '1|null\n2|\n3|"null"')

    def test_a_number_column_widens_but_never_becomes_text(self):
        self.load("id,amount\n1,10\n")
        self.sql("CREATE VIEW seen AS SELECT amount FROM t")
        self.load("id,amount\n2,0.25\n", "--append")
        self.assertIn("amount", self.refused("id,amount\n3,N/A\n", "--append"))
        self.assertEqual(float(self.sql("SELECT sum(amount) FROM seen")), 10.25)

    def test_a_corrected_replace_retypes_its_own_table(self):
        self.load("id,n\n1,9\n2,10\n3,none\n")
        self.sql("CREATE VIEW seen AS SELECT n FROM t")
        self.copy("t.csv", self.url, "--replace", "--source-option", 'csv.null_values=["none"]')
        self.assertEqual(self.sql("SELECT max(n) FROM seen"), "10")
        self.copy("t.csv", self.url, "--replace", "--type", "n=text")
        self.assertEqual(self.rows(), "1|9\n2|10\n3|none")

    def test_a_requested_type_judges_each_value(self):
        self.assertIn("code", self.refused("id,code\n1,007\n2,none\n", "--type", "code=bigint"))
        self.load("id,code\n1,007\n", "--type", "code=bigint")
        self.assertEqual(self.rows(), "1|7")

    def test_a_replace_makes_identifiers_text(self):
        for name, content, options, rows in [("t.csv", "id,v\n1,10115\n2,01067\n", [], "1|10115\n2|01067"),
                                             ("t.csv", "id,v\n1,5\n2,none\n3,0012345678\n", ["--bad-rows", "bad.jsonl"], "1|5\n2|none\n3|0012345678"),
                                             ("t.csv", "id,v\n1,+4930123\n", [], "1|+4930123"),
                                             ("t.jsonl", '{"id": 1, "v": "01067"}\n', [], "1|01067")]:
            with self.subTest(content):
                self.sql("DROP TABLE IF EXISTS t")
                self.load("id,v\n1,10115\n", "--key", "v")
                plan = self.load(content, "--replace", *options, name=name)["plan"]
                self.assertRegex(plan["columns"][1]["note"], r'^was .*; text because of "[0+]')
                self.assertEqual(self.rows(), rows)
        self.load("id,v\n2,007\n", "--append")
        self.assertEqual(self.rows(), "1|01067\n2|007")

    def test_a_guessed_type_changes_no_identifier(self):
        self.load("id,v\n1,10115\n", "--key", "id")
        for mode in ("--append", "--upsert"):
            for code in ("+49", "12E3"):
                self.assertIn(f'"{code}" would be changed', self.refused(f"id,v\n2,{code}\n", mode))
        self.assertEqual(self.rows(), "1|10115")
        self.load("id,v\n2,+49\n3,007\n", "--append", "--type", "v=int64")
        self.assertEqual(self.sql("SELECT v FROM t ORDER BY id"), "10115\n49\n7")
        self.assert_clean()

    def test_a_guessed_type_drops_no_leading_zero(self):
        self.load("id,v,amount\n1,10115,250.5\n", "--key", "id")
        before = self.rows()
        for mode in ("--append", "--upsert"):
            self.assertRegex(self.refused("id,v\n2,5\n3,01067\n", mode), '"01067" would be changed.*--type .v=text')
        for name, content in {"t.csv": "id,amount\n2,008.4\n", "t.jsonl": '{"id": 2, "v": "01067"}\n', "t.avro": avro_file("t", 2, "01067")}.items():
            self.assertIn("would be changed", self.refused(content, "--append", name=name))
        self.assertEqual(self.rows(), before)
        self.load("id,v\n2,5\n3,01067\n", "--append", "--bad-rows", "bad.jsonl")
        self.assertEqual(([bad["row"] for bad in self.bad_rows()], self.rows()), ([2], before + "\n2|5|"))
        self.copy("t.avro", self.url, "--replace")
        self.assertEqual(self.rows(), "2|01067|")

    def test_numbers_that_look_like_text_still_fill_a_guessed_type(self):
        self.load("id,n,amount\n1,1,0.5\n")
        for mode in ("--append", "--replace"):
            self.load('id,n,amount\n2,"1,234,567",+2\n3,0,\n4,none,\n', mode, "--bad-rows", "bad.jsonl")
            self.assertEqual([bad["row"] for bad in self.bad_rows()], [3])
        self.load('{"id": 5, "n": "10", "amount": "0.5"}\n', "--append", name="t.jsonl")
        self.assertEqual(self.sql("SELECT n FROM t ORDER BY n").split(), ["0", "10", "1234567"])
        self.assertEqual(float(self.sql("SELECT max(amount) FROM t")), 2)

    def test_the_users_own_type_converts_a_leading_zero_and_says_so(self):
        self.sql("CREATE TABLE t (id int, v int)")
        for name, content in {"t.csv": "id,v\n1,09\n", "t.jsonl": '{"id": 1, "v": "09"}\n'}.items():
            self.assertIn('must convert "09"', self.load(content, "--replace", name=name)["plan"]["columns"][1]["note"])
            self.assertEqual(self.rows(), "1|9")

    def test_nanoseconds_keep_their_original(self):
        times = [f"2026-03-01T10:00:00.12345678{n}Z" for n in (1, 2, 3)]
        self.load(f"id,at\n1,{times[0]}\n", "--key", "id")
        self.load(f"id,at\n2,{times[1]}\n", "--upsert")
        self.load(f"id,at\n3,{times[2]}\n", "--append", "--bad-rows", "bad.jsonl")
        self.assertEqual(self.sql("SELECT _sluice_original_at FROM t ORDER BY id").split(), times)

    def test_an_upsert_keeps_the_last_row_of_a_key(self):
        self.load("id,v,w\n1,a,x\n2,b,x\n1,c,x\n", "--upsert", "--key", "id")
        self.load("id,v\n2,d\n3,e\n3,f\n", "--upsert")
        self.assertIn("id", self.refused("id,v\n4,g\n,h\n", "--upsert"))
        self.assertEqual(self.rows(), "1|c|x\n2|d|x\n3|f|")

    def test_an_upsert_needs_no_index(self):
        self.load("name,n\na,1\nb,2\n")
        self.load("name,n\nb,3\nc,4\n", "--upsert", "--key", "name")
        self.assertEqual(self.rows(), "a|1\nb|3\nc|4")

    def test_an_upsert_changes_only_the_columns_that_a_row_has(self):
        self.sql(f"""CREATE TABLE t (id {self.SERIAL}, code varchar(9) UNIQUE, name text NOT NULL, n int DEFAULT 0);
                     INSERT INTO t (code, name, n) VALUES ('a', 'ann', 1), ('b', 'bob', 2)""")
        upsert = ["--upsert", "--key", "code"]
        rows = [{"code": "a", "name": "amy"}, {"code": "b", "n": None}, {"id": 9, "code": "c", "name": "cy"}, {"code": "c", "n": 3}]
        self.load("".join(json.dumps(row) + "\n" for row in rows), *upsert, name="t.jsonl")
        self.assertEqual(self.rows(), "1|a|amy|1\n2|b|bob|\n9|c|cy|3")
        self.load("code,n\nb,5\nd,6\n", *upsert, "--bad-rows", "bad.jsonl")
        self.assertEqual([bad["row"] for bad in self.bad_rows()], [2])
        self.write("t/1.csv", "code,n\na,7\n")
        self.write("t/2.csv", "code,name\nc,col\n")
        self.copy("t", self.url, *upsert)
        self.assertEqual(self.rows(), "1|a|amy|7\n2|b|bob|5\n9|c|col|3")

    def test_a_similar_name_is_another_table(self):
        self.sql("CREATE TABLE t_11_1 (id int, v text)")
        for name, options, table in (("t_1_11", [], "t_1_11"), ("T 11-1", [], "t_11_1"), ("t", ["--table", "t-11-1"], "t-11-1")):
            self.assertEqual(self.load("id,v\n1,a\n", "--replace", *options, name=f"{name}.csv")["tables"], {table: 1})

    def test_a_replace_takes_no_parent_from_another_table(self):
        self.sql(CHECKED)
        for action in ("CASCADE", "NO ACTION"):
            self.sql(f"CREATE TABLE child (id int, FOREIGN KEY (id) REFERENCES t (id) ON DELETE {action}); INSERT INTO child VALUES (1)")
            self.assertIn("--upsert", self.refused("id,v\n1,a\n", "--replace"))
            self.assertEqual((self.rows(), self.sql("SELECT * FROM child")), (OLD, "1"))
            self.sql("DROP TABLE child")

    def test_an_append_with_the_sinks_own_settings_is_atomic(self):
        self.sql(CHECKED)
        options = ["--append", "--destination-option", "create_tables=false"]
        self.refused("id,v\n3,a\n4,too long\n", *options)
        self.refused("id,v,w\n3,a,x\n", *options)
        self.assertEqual(self.copy("t.csv", self.url, *options, "--dry-run")["plan"]["columns"], [])
        self.assertEqual(self.load("id,v\n", *options)["rows"], 0)
        self.assertEqual(self.rows(), OLD)
        self.load("id,v\n3,a\n", *options)
        self.assertEqual(self.rows(), OLD + "\n3|a")
        self.assert_clean()

    def test_a_load_into_the_tables_of_a_template_is_atomic(self):
        self.sql(CHECKED + "ALTER TABLE t ADD dest text; CREATE TABLE u (id int, v text, dest text)")
        options = ["--table", "any", "--destination-option", "table={field.dest}", *self.TEMPLATE_OPTIONS]
        self.refused("id,v,dest\n3,a,t\n4,b,u\n5,too long,t\n", *options)
        self.assertEqual((self.sql("SELECT id, v FROM t ORDER BY id"), self.sql("SELECT id FROM u")), (OLD, ""))
        self.assertEqual(self.load("id,v,dest\n3,a,t\n4,b,u\n", *options)["rows"], 2)
        self.assertEqual((self.sql("SELECT id, v FROM t ORDER BY id"), self.sql("SELECT id FROM u")), (OLD + "\n3|a", "4"))
        self.load("id,dest\n6,w\n7,x\n", *options[:4])
        self.assertEqual(self.sql("SELECT id FROM w UNION ALL SELECT id FROM x"), "6\n7")
        self.assert_clean()

    def test_bad_rows_are_set_aside(self):
        self.sql(CHECKED)
        summary = self.load("id,v\n3,a\n1,dup\n4,too long\n5,b,c\n6,d\n", "--append", "--bad-rows", "bad.jsonl")
        self.assertEqual((summary["rows"], summary["bad_rows"], summary["warnings"]), (2, 3, []))
        self.assertEqual([(bad["row"], bad.get("values") or bad["text"]) for bad in self.bad_rows()],
                         [(2, {"id": 1, "v": "dup"}), (3, {"id": 4, "v": "too long"}), (4, "5,b,c")])
        self.assertIn("every row", self.refused("id,v\n7,too long\n", "--replace", "--bad-rows", "bad.jsonl"))
        self.load("id,v\n3,new\n6,too long\n", "--upsert", "--bad-rows", "bad.jsonl")
        self.assertRegex(self.bad_rows()[0]["error"], r"\bv\b")
        self.assertEqual(self.rows(), OLD + "\n3|new\n6|d")
        self.assertEqual(self.load('{"id": 1}\n\n{"id":\n{"id": 2}\n', "--bad-rows", "bad.jsonl", name="new.jsonl")["rows"], 2)
        self.refusal("t.csv", self.url, "--bad-rows", "t.csv", code=2)
        self.assertIn("would overwrite new.jsonl", self.refusal("--bad-rows", "new.jsonl", "t.csv", self.url, code=2))
        self.assert_clean()

    def test_a_dry_run_writes_nothing(self):
        self.assertEqual([column["name"] for column in self.load("id,v\n1,a\n", "--dry-run")["plan"]["columns"]], ["id", "v"])
        self.assertEqual((self.tables(), self.work_directories()), ([], []))

    def test_two_loads_at_once(self):
        for name in "ab":
            self.write(f"{name}.csv", f"v,n\n{name},1\n")
        for process in [self.start(f"{name}.csv", self.url, "--table", "t", "--append") for name in "ab"]:
            self.finish(process)
        self.assertEqual(self.rows(), "a|1\nb|1")

    def test_a_load_removes_what_was_abandoned_a_week_ago(self):
        old, recent = (f"sluice_load_{int(time.time()) - days * 86_400:08x}{'0' * 16}" for days in (8, 6))
        self.sql(f"CREATE TABLE {old} (id int); CREATE TABLE {recent} (id int)")
        for name, attempt in {"load": {"run": "copy_load_0", "load": {}}, "follow": {"run": "copy_0"}}.items():
            self.write(f"state/sluice/copy/{name}/attempt.json", json.dumps(attempt))
            os.utime(self.root / "state/sluice/copy" / name, (0, 0))
        self.load("id,v\n1,a\n")
        self.assertEqual({old, recent} & set(self.tables()), {recent})
        self.assertEqual([path.name for path in self.work_directories()], ["follow"])


class ServerLoads(Loads):
    """A test class also supplies `become()`, which changes `url` to a new user with these privileges on the table `t`."""

    def test_a_replace_keeps_the_types_of_a_table_that_the_user_has_changed(self):
        self.load("id,v\n1,10115\n")
        self.sql("ALTER TABLE t ADD mine int")
        self.assertIn("would be changed", self.refused("id,v\n2,01067\n", "--replace"))
        self.copy("t.csv", self.url, "--replace", "--type", "v=text")
        self.assertEqual(self.rows(), "2|01067|")

    def test_a_user_who_may_only_insert(self):
        self.sql(CHECKED)
        self.become("inserter", "INSERT")
        self.assertIn("--append", self.refused("id,v\n3,a\n"))
        self.refused("id,v\n3,a\n1,b\n", "--append")
        self.refused("id,v\n3,a\n", "--replace")
        self.load("id,v\n3,a\n", "--append")
        self.assertEqual((self.rows(), self.tables()), (OLD + "\n3|a", ["t"]))
        self.assert_clean()

    def test_a_second_user_needs_nothing_of_the_first(self):
        self.load("id,v\n1,a\n", "--destination-option", "mode=upsert", "--destination-option", 'key_columns=["id"]')
        self.assertEqual((self.rows(), self.tables()), ("1|a", ["t"]))
        self.sql("CREATE TABLE sluice_offsets (connector text)")
        self.become("second", "ALL")
        self.load("id,v\n2,b\n", "--replace")
        self.assertEqual(self.rows(), "2|b")

    def test_a_sparse_upsert_needs_a_unique_index(self):
        self.load("id,v\n1,a\n")
        self.assertIn("unique index", self.refused('{"id": 1}\n{"id": 2, "v": "b"}\n', "--upsert", "--key", "id", name="t.jsonl"))
        self.assertEqual(self.rows(), "1|a")
        self.assert_clean()

    def test_a_load_into_described_tables_is_atomic(self):
        self.sql(CHECKED + "CREATE TABLE a (id int, v text)")
        command = ["*.avro", self.url, "--table", "any", *self.TEMPLATE_OPTIONS]
        command += ["--destination-option", "follow_description=true", "--destination-option", "table="]
        self.write("a.avro", avro_file("a", 3, "a"))
        self.write("t.avro", avro_file("t", 4, "too long"))
        self.refusal(*command)
        self.assertEqual((self.rows(), self.sql("SELECT id FROM a")), (OLD, ""))
        self.write("t.avro", avro_file("t", 4, "b"))
        self.assertEqual(self.copy(*command)["tables"], {"any": 2})
        self.assertEqual((self.rows(), self.sql("SELECT id FROM a")), (OLD + "\n4|b", "3"))

    def test_no_value_is_rounded(self):
        self.sql("CREATE TABLE t (id int, price decimal(5, 2), day date, moment time)")
        for column, value in {"price": "1.005", "day": "2026-01-01T10:00:00", "moment": "10:00:00.1234567"}.items():
            self.assertIn(column, self.refused(f"id,{column}\n1,{value}\n"))

    def test_a_replace_with_the_sinks_own_settings_is_atomic(self):
        self.sql(CHECKED)
        options = ["--replace", "--destination-option", "ignore_unknown_fields=true"]
        self.refused("id,v,w\n3,a,x\n4,too long,x\n", *options)
        self.assertEqual(self.rows(), OLD)
        self.load("id,v,w\n3,a,x\n", *options)
        self.assertEqual(self.rows(), "3|a")


class Faults(LoadHelpers):
    ROWS = 25_000
    MODES = ([], ["--append"], ["--replace"], ["--upsert", "--key", "id"], ["--append", "--bad-rows", "bad.jsonl"])

    def digest(self):
        return self.sql("SELECT count(*), sum(id), sum(n) FROM t") if "t" in self.tables() else None

    def has_reached(self, member):
        """Whether the attempt has this member. `setting` precedes the first row, `rows` the commit, and `is_published` follows it."""
        with contextlib.suppress(FileNotFoundError):
            return any(member in json.loads((work / "attempt.json").read_text())["load"] for work in self.work_directories())
        return False

    def interrupt(self, generator, options, member):
        """Returns whether the command has reported its success all the same."""
        process = self.start("t.csv", self.url, *options)
        wait_for(lambda: process.poll() is not None or self.has_reached(member), member, interval=0.002)
        longest = {"setting": 0.6, "rows": 0.2, "is_published": 0.005}[member]
        happens_within(lambda: process.poll() is not None, generator.uniform(0, longest), interval=0.002)
        process.send_signal(generator.choice([signal.SIGKILL, signal.SIGKILL, signal.SIGINT]))
        return "Copied" in process.communicate(timeout=240)[0]

    def test_a_killed_or_failed_load_leaves_the_old_rows_or_the_new_ones(self):
        generator = random.Random(choose_seed())
        new = [(number, 1) for number in range(self.ROWS)]
        lines = ["id,n\n", *(f"{number},{n}\n" for number, n in new)]
        for options in self.MODES:
            kept = [(-1, 5), (0, 5)] if "--append" in options else [(-1, 5)] if "--upsert" in options else []
            after = "|".join(map(str, [len(kept + new), *map(sum, zip(*kept, *new, strict=True))]))
            for member in ("setting", "rows", "is_published"):
                with self.subTest(options=options, member=member):
                    self.sql("DROP TABLE IF EXISTS t")
                    if options:
                        self.sql("CREATE TABLE t (id int, n int, CHECK (n + id >= 0)); INSERT INTO t VALUES (-1, 5), (0, 5)")
                    before = self.digest()
                    if member == "setting" and "--bad-rows" not in options:
                        at = generator.randrange(2, len(lines))
                        fault = generator.choice(["-7,0\n", "-7,none\n"]) if options else "-7,none\n"
                        self.refused("".join([*lines[:at], fault, *lines[at:]]), *options, "--type", "n=int")
                        self.assertEqual(self.digest(), before)
                    self.write("t.csv", "".join(lines))
                    if not self.interrupt(generator, options, member):
                        self.assertIn(self.digest(), (before, after))
                        self.assertEqual(self.copy("t.csv", self.url, *options)["rows"], self.ROWS)
                        self.assert_clean()
                    self.assertEqual(self.digest(), after)
