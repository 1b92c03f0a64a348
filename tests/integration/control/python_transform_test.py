# SPDX-License-Identifier: Apache-2.0
"""The python transform in the daemon and its commands."""
import json
import os
import sys
import unittest
from pathlib import Path

from tests.support.command_line import BUILD, main
from tests.support.daemon import ApiError, Daemon
from tests.support.waiting import wait_for

TOTAL = """from rates import RATE
def transform(record, settings):
    print("token", settings["token"])
    record.value = record.value["net"] * RATE
    return record
"""


def is_alive(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False


class PythonTransform(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD, {}))
        self.root = self.daemon.root
        (self.root / "connectors.d").mkdir(exist_ok=True)
        self.daemon.write("total.py", TOTAL)
        self.daemon.write("rates.py", "RATE = 2\n")

    def configure(self, policy="dead_letter"):
        self.daemon.write("connectors.d/in.toml", """key = "in"
type = "source"
plugin = "file_source"
streams = [{stream = "s", topic = "t"}]
plugin_config.paths = ["../in.log"]
""")
        self.daemon.write("connectors.d/out.toml", f"""key = "out"
type = "sink"
plugin = "file_sink"
streams = [{{stream = "s", topic = "t"}}]
plugin_config = {{path = "../out.txt", format = "raw"}}
failure.record = "{policy}"
transforms = [{{type = "python", script = "../total.py", timeout = "10m", settings.token = "correct-horse-battery"}}]
""")

    def send(self, *lines):
        with (self.root / "in.log").open("a") as file:
            file.writelines(line + "\n" for line in lines)

    def await_output(self, *lines):
        wait_for(lambda: (self.root / "out.txt").exists() and self.daemon.read("out.txt").split() == list(lines), f"the output {lines}", 60)

    def test_dead_letter_has_the_traceback_and_reload_reads_edited_code(self):
        self.configure()
        self.send('{"net": 1.10}', '{"gross": 5}', '{"net": 9007199254740993}')
        self.daemon.start()
        self.await_output("2.20", "18014398509481986")
        letter = wait_for(lambda: self.daemon.run("consume", "dlq/dlq.out")[1], "the dead letter", 60)
        self.assertIn("KeyError: 'net'; traceback, innermost first: total.py:4 in transform", letter)
        self.assertIn("total.py: token ***", self.daemon.log())
        self.assertNotIn("horse", self.daemon.log())
        for name, text in (("rates.py", "RATE = 3\n"), ("total.py", TOTAL.replace('"net"', '"gross"'))):
            self.daemon.write(name, text)
            self.assertRegex(self.daemon.command("reload"), "out +changed")
            wait_for(lambda: self.daemon.status("out")["state"] == "running", "the restart", 60)
        self.daemon.command("dlq", "retry", "out")
        self.await_output("2.20", "18014398509481986", "15")

    def test_why_shows_the_traceback_of_a_stopped_connector(self):
        self.configure("stop")
        self.send("{}")
        self.daemon.start()
        wait_for(lambda: "total.py:4 in transform" in self.daemon.run("connector", "why", "out")[1], "the traceback", 60)

    def test_a_module_that_is_missing_at_run_time_fails_no_record(self):
        self.daemon.write("total.py", "def transform(record, settings):\n    import late\n    return record\n")
        self.configure()
        self.send("1", "2")
        self.daemon.start()
        wait_for(lambda: "No module named 'late'" in self.daemon.run("connector", "why", "out")[1], "the error", 60)
        self.daemon.write("late.py", "")
        self.await_output("1", "2")

    def test_a_busy_script_and_its_children_die_with_the_daemon(self):
        self.daemon.write("total.py", """import os, re, subprocess
def transform(record, settings):
    print("pids", os.getpid(), subprocess.Popen(["sleep", "600"]).pid, "end")
    re.match("(a+)+b", "a" * 99)
""")
        self.configure()
        self.send("1")
        self.daemon.start()
        wait_for(lambda: " end" in self.daemon.log().partition("total.py: pids")[2], "the script's output", 60)
        pids = self.daemon.log().partition("total.py: pids")[2].split()[:2]
        self.assertTrue(all(map(is_alive, pids)))
        self.daemon.process.kill()
        wait_for(lambda: not any(map(is_alive, pids)), "the processes to end", 30)

    def test_check_and_test_run_the_script(self):
        self.configure()
        self.daemon.write("cases.toml", """connector = "out"
cases = [{name = "doubles", input = '{"net": 0.10}', expect = ["0.20"]}, {name = "needs net", input = "{}", expect_error = "KeyError"}]
""")
        self.assertIn("2 passed, 0 failed", self.daemon.command("test", self.root / "cases.toml"))
        (self.root / "rates.py").unlink()
        code, out, _ = self.daemon.run("check")
        self.assertEqual(code, 5)
        self.assertRegex(out, r"out.toml:7:\d+: error: `transforms\[0\].script`: .*No module named 'rates'")

    def test_a_sink_cannot_replace_a_module_of_an_allowed_script(self):
        for directory in ("rules", "data"):
            (self.root / directory).mkdir()
        self.daemon.write("rules/eu.py", "")
        self.daemon.write("total.py", "from rules import eu\n")
        commands = json.dumps([[sys.executable, str(self.root / "total.py")]])
        for directory, overlaps in (("rules", True), ("data", False)):
            node = self.enterContext(Daemon(BUILD, {}, f'[definitions]\nallowed_commands = {commands}\nallowed_paths = ["{self.root / directory}"]'))
            code, out, err = node.run("check")
            self.assertEqual((code != 0, "eu.py` overlaps" in out + err), (overlaps, overlaps), out + err)

    def test_the_api_runs_only_allowed_scripts(self):
        allowed, other, ran = self.root / "total.py", self.root / "other.py", self.root / "ran"
        other.write_text(f"open({str(ran)!r}, 'w')\n")
        node = self.enterContext(Daemon(BUILD, {}, f"[definitions]\nallowed_commands = {json.dumps([[sys.executable, str(allowed)]])}")).start()
        step = {"type": "python", "script": str(allowed), "interpreter": sys.executable, "settings": {"token": "none"}}
        results = node.post("preview", definition={"transforms": [step]}, records=[{"payload": '{"net": 2}'}])["results"]
        self.assertEqual(results[0]["outputs"][0]["payload"], "4")
        sink = {"key": "out", "type": "sink", "plugin": "null_sink", "streams": [{"stream": "s", "topic": "t"}]}
        for change in ({"script": str(other)}, {"script": os.path.relpath(other)}, {"interpreter": "/bin/true"}):
            steps = {"transforms": [step | change]}
            with self.assertRaisesRegex(ApiError, "allowed_commands"):
                node.post("preview", definition=steps, records=[{"payload": "1"}])
            with self.assertRaisesRegex(ApiError, "allowed_commands"):
                node.post("definitions", definition=sink | steps)
        self.assertFalse(ran.exists())
        node.post("definitions", definition=sink | {"transforms": [step]})
        allowed.write_text(TOTAL + "# edited\n")
        self.assertRegex(node.command("reload"), "out +changed")


if __name__ == "__main__":
    main()
