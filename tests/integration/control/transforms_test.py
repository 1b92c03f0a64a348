# SPDX-License-Identifier: Apache-2.0
"""Transforms in the daemon, and the commands `preview`, `test` and `run --until-drained`."""
import json
import shutil
import unittest
from pathlib import Path

from tests.support.command_line import main
from tests.support.demo import DemoDaemon
from tests.support.waiting import wait_for

FILTER = '{type = "filter", drop = {field = "drop", equals = true}}'
SPLIT = '{type = "split", field = "items"}'
BOTH = f"transforms = [{FILTER}, {SPLIT}]\n"
STRICT = 'input_format = "json"\n'


class Transforms(unittest.TestCase):
    def setUp(self):
        self.daemon = DemoDaemon({})
        self.addCleanup(self.daemon.remove)
        self.root = Path(self.daemon.root)
        (self.root / "out").mkdir()

    def configure(self, source="", sink=""):
        self.daemon.write("connectors.d/in.toml", f"""{source}
key = "in"
type = "source"
plugin = "file_source"
streams = [{{stream = "s", topic = "t"}}]
plugin_config.paths = ["../in.log"]
""")
        self.daemon.write("connectors.d/out.toml", f"""{sink}
key = "out"
type = "sink"
plugin = "file_sink"
streams = [{{stream = "s", topic_pattern = "t*"}}]
plugin_config = {{path = "../out/out.ndjson", format = "ndjson"}}
""")

    def drain(self, *lines, code=0):
        with (self.root / "in.log").open("a") as file:
            file.writelines(line + "\n" for line in lines)
        status, out, err = self.daemon.run("run", "--until-drained", "--idle-seconds", "0.4")
        self.assertEqual(status, code, out + err)
        return out + err

    def output(self, field="payload"):
        return [json.loads(line)[field] for line in (self.root / "out/out.ndjson").read_text().splitlines()]

    def check_failure_policy(self, key):
        self.drain('{"items": [1, 2]}', '{"drop": true}', '{"items":  7}', '{"items": [9007199254740993]}')
        self.assertEqual(self.output(), ["1", "2", "9007199254740993"])
        self.assertEqual(len(set(self.output("id"))), 3)
        self.daemon.start()
        letter = json.loads(self.daemon.run("consume", f"dlq/dlq.{key}")[1])
        self.assertEqual(letter["payload"], '{"items":  7}')
        self.assertIn("transforms[1] (split)", str(letter["headers"]))
        audit = self.daemon.get(f"/api/v1/connectors/{key}/audit")
        self.assertTrue(audit["consistent"])
        self.assertEqual([audit["partitions"][0]["committed"][name] for name in ("delivered", "filtered", "dead_lettered")], [2, 1, 1])

    def test_source_filters_splits_and_keeps_the_original_of_a_failure(self):
        self.configure(source=BOTH)
        self.check_failure_policy("in")

    def test_sink_dead_letter_is_retried_through_the_reloaded_transforms(self):
        self.configure(sink=BOTH + 'isolation = "process"')
        self.check_failure_policy("out")
        self.assertIn("output: 2\n", self.daemon.run("preview", "out", "--topic", "s/t")[1])
        self.configure(sink='transforms = [{type = "jq", program = ".items, .items + 1"}]')
        self.assertEqual(self.daemon.run("reload")[0], 0)
        wait_for(lambda: self.daemon.get("/api/v1/connectors/out")["state"] == "running", "restart", 60)
        self.assertEqual(self.daemon.run("dlq", "retry", "out")[0], 0)
        wait_for(lambda: self.output()[3:] == ["7", "8"], "retried dead letter", 60)

    def test_stop_delivers_the_records_before_the_failure_and_skip_passes_it(self):
        self.configure(sink=STRICT + 'failure.record = "stop"')
        self.assertIn("input_format", self.drain("1", "{", "2", "{", code=1))
        self.assertEqual(self.output(), ["1"])
        self.configure(sink=STRICT + 'failure.record = "skip"')
        self.drain()
        self.drain("3")
        self.assertEqual(self.output(), ["1", "2", "3"])

    def test_filtered_tail_is_not_data_loss_but_a_restored_destination_is(self):
        self.configure(sink=BOTH)
        self.drain('{"items": [1]}', *['{"drop": true}'] * 5)
        shutil.copytree(self.root / "out", self.root / "old")
        self.drain('{"items": [2]}', '{"drop": true}')
        self.configure()
        self.drain()
        self.assertEqual(self.output(), ["1", "2"])
        shutil.copytree(self.root / "old", self.root / "out", dirs_exist_ok=True)
        self.assertIn("lost delivered records", self.drain(code=1))

    def test_route_dead_letters_an_invalid_topic(self):
        self.configure(source='transforms = [{type = "route", topic = "t_{to}"}]')
        self.assertIn("3 read, 2 delivered, 1 dead letters", self.drain('{"to":"a"}', '{"to":"not valid"}', '{"to":"b"}'))
        self.assertEqual(sorted(self.output("topic")), ["t_a", "t_b"])

    def check_large_output(self, side):
        self.configure(**{side: f'transforms = [{{type = "add_fields", fields = {{pad = "{"x" * 100_000}"}}}}]'})
        self.drain(*(json.dumps({"n": n}) for n in range(350)))
        self.assertEqual([json.loads(payload)["n"] for payload in self.output()], list(range(350)))

    def test_output_too_large_for_one_poll_arrives_once(self):
        self.check_large_output("source")

    def test_output_too_large_for_one_read_arrives_once(self):
        self.check_large_output("sink")

    def check_deduplication(self, side):
        """The output is too large for one batch, so records pass the step twice. The first copy of record 0 fails after the step."""
        self.configure(**{side: f"""transforms = [{{type = "deduplicate", fields = ["n"]}}, {{type = "cast", fields = {{v = "integer"}}}},
            {{type = "add_fields", fields = {{pad = "{"x" * 100_000}"}}}}]"""})
        self.drain('{"n": 0, "v": "x"}', *(json.dumps({"n": n // 2}) for n in range(700)))
        self.assertEqual([json.loads(payload)["n"] for payload in self.output()], list(range(350)))

    def test_a_nacked_poll_is_not_its_own_duplicate(self):
        self.check_deduplication("source")

    def test_a_repeated_read_is_not_its_own_duplicate(self):
        self.check_deduplication("sink")

    def test_a_sink_that_skips_failures_cannot_deduplicate(self):
        self.configure(sink='failure.record = "skip"\ntransforms = [{type = "deduplicate", fields = ["n"]}]')
        self.assertIn("cannot deduplicate", "".join(self.daemon.run("check")[1:]))

    def test_lookup_follows_its_file_and_waits_while_it_is_broken(self):
        self.daemon.write("connectors.d/names.csv", "id,name\n1,old\n")
        self.configure(source="""transforms = [{type = "deduplicate", fields = ["n"]},
            {type = "lookup", file = "names.csv", field = "id", key_column = "id", value_column = "name", target = "name"}]""")
        log, output = self.root / "in.log", self.root / "out/out.ndjson"
        log.write_text('{"id": 1, "n": 0}\n')
        self.daemon.start()
        wait_for(lambda: output.exists() and output.read_text().endswith("\n"), "first record", 60)
        self.daemon.write("connectors.d/names.csv", "id,name\n1,a\n1,b\n")
        sent = [0]

        def send_until_the_error_shows():
            sent.append(len(sent))
            with log.open("a") as file:
                file.write(json.dumps({"id": 1, "n": sent[-1]}) + "\n")
            return "line 3 repeats the key" in str(self.daemon.get("/api/v1/connectors/in"))

        wait_for(send_until_the_error_shows, "the file's error", 60)
        self.daemon.write("connectors.d/names.csv", "id,name\n1,new\n")
        wait_for(lambda: output.read_text().count("\n") == len(sent), "every record", 60)
        records = [json.loads(payload) for payload in self.output()]
        self.assertEqual([record["n"] for record in records], sent)
        self.assertEqual([records[0]["name"], records[-1]["name"]], ["old", "new"])

    def test_check_gives_positions_and_masks_secrets(self):
        self.configure('transforms = [{type = "hash", fields = ["a"], secret = "correct-horse-battery"},\n{type = "correct-horse-battery"}]',
                       'transforms = [{type = "route", topic = "x"}]')
        code, out, _ = self.daemon.run("check")
        self.assertEqual(code, 5)
        self.assertIn("in.toml:2:9: error: `transforms[1].type`", out)
        self.assertIn("cannot change the topic", out)
        self.assertNotIn("horse", out)

    def test_preview_shows_each_step_and_writes_nothing(self):
        self.configure(source=BOTH)
        shown = self.daemon.run_json("preview", "in", "--input", "-", "--limit", "1", stdin=b'\xef\xbb\xbf{"items": [1, 2]}\r\n{\r\n')
        self.assertEqual([len(step["records"]) for step in shown["steps"] if step["step"].startswith("transforms")], [1, 2])
        self.assertEqual([record["payload"] for record in shown["outputs"]], ["1", "2"])
        self.assertFalse(Path(self.daemon.data).exists())

    def test_change_events_cannot_share_a_position(self):
        self.configure(source='transforms = [{type = "jq", program = "., ."}]')
        record = {"payload": '{"source": {"commit_lsn": 1}}', "headers": [{"name": "postgres.generation", "value": "1"}]}
        code, out, _ = self.daemon.run("preview", "in", "--input", "-", "--records", stdin=json.dumps(record).encode())
        self.assertEqual(code, 1)
        self.assertIn("same source position", out)

    def test_cases_ignore_field_order_but_not_digits(self):
        self.configure(source=BOTH)
        self.daemon.write("cases.toml", """connector = "in"
cases = [{name = "order", input = '{"items": [{"a": 1, "b": 2}]}', expect = ['{"b": 2, "a": 1}'], expect_topics = ["t"]},
         {name = "filtered", input = '{"drop": true}', expect = []},
         {name = "error", input = '{"items": 1}', expect_error = "split"},
         {name = "digits", input = '{"items": [9007199254740993]}', expect = ["9007199254740992"]}]
""")
        code, out, _ = self.daemon.run("test", str(self.root / "cases.toml"))
        self.assertEqual(code, 1)
        self.assertRegex(out, r"cases.toml:5:10: FAILED digits: .*\n3 passed, 1 failed")


if __name__ == "__main__":
    main()
