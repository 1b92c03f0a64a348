# SPDX-License-Identifier: Apache-2.0
"""What the status and `preview` say about steps that do not find their fields, or that ignore failures."""
import json
import unittest

from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

MASK = 'transforms = [{type = "mask", fields = ["email"]}]'


class StepStatus(unittest.TestCase):
    def daemon(self, top, plugin="null_sink", config=""):
        text = connector("c", plugin, "s/t", top, config).replace("[plugin_config]", "partitions = 2\n[plugin_config]")
        return self.enterContext(Daemon(BUILD, {"c": text}))

    def send(self, daemon, partition, payload):
        before = wait_for(lambda: daemon.serving(["c"]) and [daemon.delivered("c")], "the sink")[0]
        daemon.command("produce", "s/t", "--partition", str(partition), stdin=json.dumps({"payload": payload}) + "\n")
        wait_for(lambda: daemon.delivered("c") > before, "the record")
        return daemon.status("c")["conditions"]

    def test_field_that_one_worker_finds_is_not_reported_for_the_other(self):
        daemon = self.daemon(MASK + "\nworkers = 2").start()
        self.send(daemon, 0, '{"Email": "a"}')
        [condition] = self.send(daemon, 1, '{"id": 1}')
        self.assertEqual((condition["code"], condition["severity"]), ("pipeline.field_never_found", "warning"))
        self.assertIn("transforms[0] (mask) has not found the field 'email' in 2 records", condition["text"])
        self.assertIn("Did you mean 'Email'?", daemon.command("connector", "why", "c"))
        self.assertEqual(self.send(daemon, 1, '{"email": "a"}'), [])
        self.assertEqual(self.send(daemon, 0, '{"id": 2}'), [])
        self.assertEqual(daemon.log().count("pipeline.field_never_found"), 1)

    def test_source_reports_its_steps(self):
        daemon = self.daemon(MASK, "file_source", 'paths = ["../in.csv"]\nformat = "csv"')
        daemon.write("in.csv", "id,Email\n1,a\n")
        daemon.start()
        self.assertIn("'Email'", wait_for(lambda: daemon.status("c")["conditions"], "the warning")[0]["hint"])

    def test_ignored_failures_are_counted(self):
        daemon = self.daemon('transforms = [{type = "parse_json", on_error = "pass"}]').start()
        self.send(daemon, 0, "x")
        [condition] = self.send(daemon, 1, "y")
        self.assertEqual(condition["severity"], "info")
        self.assertIn("passed 2 records on which it failed; last error: invalid JSON", condition["text"])

    def test_preview_warns_only_if_no_record_has_the_field(self):
        daemon = self.daemon(MASK)
        code, _, warnings = daemon.run("preview", "c", "--input", "-", stdin='{"Email": "a"}\n')
        self.assertEqual(code, 0)
        self.assertIn("Did you mean 'Email'?", warnings)
        self.assertEqual(daemon.run("preview", "c", "--input", "-", stdin='{}\n{"email": "a"}\n')[2], "")

    def test_toml_floats_and_times_keep_their_meaning(self):
        daemon = self.daemon('transforms = [{type = "add_fields", fields = {a = [19.99, 100.0, -0.00001, 1e30]}, '
                             'when = {field = "t", greater_than = 2024-03-01T13:00:00.25+01:00}}]')
        shown = daemon.run_json("preview", "c", "--input", "-", stdin='{"t":"2024-03-01T12:00:00.5Z"}\n')
        self.assertIn('"a":[19.99,100.0,-0.00001,1e+30]', shown["outputs"][0]["payload"])


if __name__ == "__main__":
    main()
