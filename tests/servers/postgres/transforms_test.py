# SPDX-License-Identifier: Apache-2.0
"""A mirror with transforms: unchanged TOAST columns, and change events that a step fails."""
from tests.servers.postgres.mirror_case import THREE_ITEMS, MirrorCase
from tests.support.command_line import main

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
