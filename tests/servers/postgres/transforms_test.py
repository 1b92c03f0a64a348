# SPDX-License-Identifier: Apache-2.0
"""A mirror with transforms: unchanged TOAST columns, hidden columns, and change events that a step fails."""
import json
from collections import Counter

from tests.servers.postgres.mirror_case import THREE_ITEMS, MirrorCase
from tests.support.command_line import main
from tests.support.connector_files import job_section
from tests.support.waiting import wait_for

HASH_ID = {"type": "hash", "secret": "0123456789abcdef", "fields": ["after.id"]}
TOASTED = """CREATE TABLE items (id int PRIMARY KEY, n int, bio text, note text);
    ALTER TABLE items ALTER bio SET STORAGE EXTERNAL, ALTER note SET STORAGE EXTERNAL;
    INSERT INTO items VALUES (1, 1, repeat('x', 9000), repeat('y', 9000))"""
FAILS_ON_BAD = """transforms = [{{type = "jq", program = 'if .after.v == "bad" then error else . end', on_error = "{}"}}]"""
HARMLESS = 'transforms = [{type = "jq", program = "."}]'


class Transforms(MirrorCase):
    def test_edited_and_renamed_columns_keep_their_values(self):
        job = self.job(TOASTED, target="CREATE TABLE items (id int PRIMARY KEY, n int, about text, note text)")
        job.sink_options = """transforms = [
            {type = "rename_fields", fields = {"after.bio" = "after.about"}},
            {type = "mask", fields = ["after.about"], keep_last = 2},
            {type = "jq", program = ".after.note |= ascii_upcase", when = {field = "after.note", exists = true}}]"""
        job.start()
        for n in (2, 3):
            job.wait(lambda: job.target("SELECT n FROM items") == job.source("SELECT n FROM items"), "the row")
            job.source(f"UPDATE items SET n = {n}")
        job.settle()
        self.assertEqual(job.target("SELECT n::text, about, left(note, 3) FROM items"), [("3", "***xx", "YYY")])
        job.no_dead_letters()

    def test_masked_and_hashed_database_types_become_text(self):
        job = self.job("""CREATE TYPE mood AS ENUM ('ok'); CREATE TABLE items (id int PRIMARY KEY, kept mood, v mood, span interval, fee money);
                          INSERT INTO items VALUES (1, 'ok', 'ok', '1 day', 5)""", full_schema=True)
        job.sink["native_types"] = True
        job.sink_options = """transforms = [{type = "mask", fields = ["after.v", "after.span"]}, {type = "hash", secret = "0123456789abcdef", fields = ["after.fee"]}]"""
        job.start().settle()
        job.source("INSERT INTO items SELECT 2, kept, v, span, fee FROM items")
        job.settle()
        self.assertEqual(job.target.columns("items"), {"id": "integer", "kept": "mood", "v": "text", "span": "text", "fee": "text"})
        self.assertEqual(job.target("SELECT v, span, length(fee) > 9 FROM items"), [("***", "***", True)] * 2)
        job.no_dead_letters()

    def test_hidden_columns_reach_no_file_in_any_envelope(self):
        job = self.job("""CREATE TABLE items (email text PRIMARY KEY, phone text, profile jsonb, note text, n int); ALTER TABLE items REPLICA IDENTITY FULL;
                          INSERT INTO items SELECT 'ann@' || n, 'ann@', '{"card": "ann@"}', 'ann@', n FROM generate_series(1, 200) n""")
        steps = [{"type": "hash", "secret": "0123456789abcdef", "fields": ["after.email"], "when": {"field": "source.table", "equals": "items"}},
                 {"type": "mask", "fields": ["after.profile.card", "phone"]}, {"type": "delete_fields", "fields": ["after.note"]}]
        names = [(envelope, side) for envelope in ("sluice", "debezium") for side in ("source", "sink")]
        for envelope, side in names:
            name = f"{envelope}_{side}"
            source = {"connection": job.source.uri(), "tables": ["items"], "slot": f"{job.name}_{name}", "envelope": envelope}
            ends = {"source": source | ({"topic_prefix": name} if envelope == "debezium" else {}),
                    "sink": {"path": job.daemon.root / f"{name}.json", "record_envelope": True}}
            ends[side]["transforms"] = steps
            job.daemon.deploy(name, "edition = 3\n" + job_section("source", "postgres_cdc_source", **ends["source"]) + job_section("sink", "file_sink", **ends["sink"]))
        job.daemon.cli("run", "--until-drained")
        job.source("UPDATE items SET n = -1 WHERE n = 1", "UPDATE items SET email = 'ann@new' WHERE n = 2", "DELETE FROM items WHERE n = 3")
        job.daemon.cli("run", "--until-drained")
        for envelope, side in names:
            lines = job.daemon.read(f"{envelope}_{side}.json").splitlines()
            self.assertEqual([line for line in lines if "ann@" in line][:1], [], (envelope, side))
            self.assertEqual([sum(f'"op":"{op}"' in line for line in lines) for op in "rucd"], [200, 1, 1, 2], (envelope, side))

    def test_rows_are_found_by_their_hidden_columns(self):
        job = self.job("""CREATE TABLE items (email text PRIMARY KEY, n int); INSERT INTO items VALUES ('a@', 1), ('b@', 2), ('c@', 3);
                          CREATE TABLE keyless AS TABLE items; ALTER TABLE keyless REPLICA IDENTITY FULL""", ("items", "keyless"))
        job.capture_options = """transforms = [{type = "hash", secret = "0123456789abcdef", fields = ["after.email"]}]"""
        job.start().settle()
        for table in "items", "keyless":
            job.source(f"UPDATE {table} SET n = 4 WHERE n = 1; UPDATE {table} SET email = 'd@' WHERE n = 2; DELETE FROM {table} WHERE n = 3")
            job.settle()
            self.assertEqual(job.target(f"SELECT n, length(email) FROM {table} ORDER BY n"), [(2, 64), (4, 64)])
        job.no_dead_letters()

    def test_a_masked_key_merges_no_rows(self):
        table = "CREATE TABLE items (email text PRIMARY KEY)"
        job = self.job(f"{table}; INSERT INTO items VALUES ('a@'), ('b@')", target=table)
        job.sink_options = """transforms = [{type = "mask", fields = ["after.email"]}]"""
        job.start().complains("masked a column of the key")
        job.others_flow()
        self.assertEqual(job.target("TABLE items"), [])

    def test_only_an_upsert_by_a_masked_key_rejects_polled_rows(self):
        job = self.job("CREATE TABLE items (email text PRIMARY KEY, n int NOT NULL UNIQUE); INSERT INTO items VALUES ('a@', 1), ('b@', 2)")
        source = job_section("source", "postgres_source", connection=job.source.uri(), table="items", cursor_columns=["n"],
                             transforms=[{"type": "mask", "fields": ["email"]}])

        def run(name, **settings):
            job.daemon.deploy(name, "edition = 3\n" + source + job_section("sink", "postgres_sink", connection=job.target.uri(), **settings))
            return job.daemon.cli("run", "--until-drained")

        for name, settings in ("appended", {"mode": "insert"}), ("numbered", {"key_columns": ["n"]}):
            self.assertNotIn("hidden a field", run(name, **settings))
            self.assertEqual(job.target(f"TABLE {name} ORDER BY n"), [("***", 1), ("***", 2)])
        job.target("CREATE TABLE existing (email text PRIMARY KEY, n int)")
        for name in "created", "existing":
            self.assertRegex(run(name), f"{name}_sink.*hidden a field of the key")
        self.assertEqual(job.target("TABLE existing"), [])

    def test_a_tombstone_gets_the_key_of_its_delete(self):
        job = self.job("""CREATE TABLE items (id text PRIMARY KEY, c text); ALTER TABLE items REPLICA IDENTITY FULL;
                          INSERT INTO items VALUES ('ann', 'EU'), ('bob', 'US')""")
        when = {"all": [{"field": "after.c", "equals": "EU"}, {"field": "source.db", "exists": True}]}
        source = job_section("source", "postgres_cdc_source", connection=job.source.uri(), tables=["items"], slot=job.name + "_f",
                             transforms=[HASH_ID | {"when": when}])
        job.daemon.deploy("log", "edition = 3\n" + source + job_section("sink", "file_sink", path=job.daemon.root / "out", record_envelope=True))
        job.daemon.cli("run", "--until-drained")
        job.source("DELETE FROM items")
        job.daemon.cli("run", "--until-drained")
        keys = Counter(str(record["key"]) for record in map(json.loads, job.daemon.read("out").splitlines()) if record.get("key"))
        self.assertEqual(sorted(("bob" in key, "ann" in key, count) for key, count in keys.items()), [(False, False, 3), (True, False, 3)])

    def test_changed_keys_ask_for_a_reload_until_it_is_acknowledged(self):
        job = self.job("CREATE TABLE items (id text PRIMARY KEY, n serial UNIQUE); INSERT INTO items VALUES ('a')")
        daemon = job.daemon

        def deploy(name, side=None):
            ends = {"source": {"connection": job.source.uri(), "table": "items", "cursor_columns": ["n"]}, "sink": {"connection": job.target.uri()}}
            ends.get(side, {})["transforms"] = [HASH_ID | {"fields": ["id"]}]
            daemon.deploy(name, "edition = 3\n" + "".join(job_section(end, f"postgres_{end}", **settings) for end, settings in ends.items()))

        def warned_after(row):
            job.source(f"INSERT INTO items VALUES ('{row}')")
            daemon.cli("run", "--until-drained")
            daemon.start()
            keys = [f"{name}_{side}" for name in ("a", "b", "c", "d") for side in ("source", "sink")]
            wait_for(lambda: daemon.serving(keys), "the jobs")
            return [key for key in keys if any(each["code"] == "pipeline.keys_changed" for each in daemon.status(key)["conditions"])]

        # A connector without the step stores the same as one of release 0.5.
        for name in "a", "b":
            deploy(name)
        daemon.cli("run", "--until-drained")
        for name, side in ("a", "source"), ("b", "sink"), ("c", "source"), ("d", "sink"):
            deploy(name, side)
        daemon.cli("run", "--until-drained")
        self.assertEqual(warned_after("b"), ["a_source", "b_sink"])
        daemon.command("connector", "acknowledge", "a_source", "pipeline.keys_changed")
        daemon.stop()
        self.assertEqual(warned_after("c"), ["b_sink"])

    def check_failed_change(self, side, key, rule):
        job = self.job(THREE_ITEMS)
        setattr(job, side, FAILS_ON_BAD.format(rule))
        job.start().converges("items")
        job.source("UPDATE items SET v = 'bad' WHERE id = 1")
        self.assertEqual(job.complains("public.items.*lacks", "snapshot").connector, key)
        job.source("UPDATE items SET v = 'good' WHERE id = 2")
        job.settle()
        setattr(job, side, HARMLESS)
        job.crash()
        job.follow_snapshots(job.complains("public.items.*lacks", "snapshot"))
        job.arrives("items")
        job.wait(lambda: not job.complaints(), "the warning to end")
        job.crash()
        job.settle()
        self.assertEqual(job.complaints(), [])

    def test_change_that_the_source_dead_letters(self):
        self.check_failed_change("capture_options", "capture", "fail")

    def test_change_that_the_sink_dead_letters(self):
        self.check_failed_change("sink_options", "mirror", "fail")

    def test_change_that_a_failure_rule_drops(self):
        self.check_failed_change("sink_options", "mirror", "drop")


if __name__ == "__main__":
    main()
