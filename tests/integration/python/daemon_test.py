# SPDX-License-Identifier: Apache-2.0
"""Python plugins in a real daemon: records, commands, and faults that must harm nothing else."""
import ast
import json
import subprocess
import sys
import unittest

from tests.integration.python.job import has_ended, python_connector, python_daemon
from tests.support.command_line import main
from tests.support.connector_files import connector
from tests.support.waiting import wait_for

TOKEN = "s3cr3t-t0ken"


def faulty(key="faulty", top="", **settings):
    return {key: python_connector(key, "source", "unruly", top, **settings)}


DUMP = {"dump": python_connector("dump", "sink", "unruly", path="../dump.txt")}


def dumped(daemon):
    return [ast.literal_eval(line) for line in daemon.read("dump.txt").splitlines()]


class Records(unittest.TestCase):
    def test_records_arrive_unchanged_and_a_rejected_one_can_be_retried(self):
        daemon = self.enterContext(python_daemon(faulty(token=TOKEN) | DUMP)).start()
        wait_for(lambda: daemon.delivered("dump") == 4, "four records")
        records = dumped(daemon)
        self.assertEqual(records[0][:4], (b"k", b'{"big":1180591620717411303424,"exact":0.10000000000000000001}', [("h", b"v"), ("h", b"\xff")], 1234))
        self.assertEqual([record[:2] for record in records[1:]], [(b"", None), (None, b""), (None, "naïve".encode())])
        self.assertIn("dump.rejected", daemon.command("dlq", "list", "dump"))
        daemon.command("dlq", "retry", "dump")
        retried = wait_for(lambda: dumped(daemon)[4:], "the retried record")[0]
        self.assertEqual((retried[1], retried[4]), (b"reject me", records[0][4].removesuffix(":0") + ":3"))
        self.assertIn("a lasting note", daemon.output("connector", "why", "faulty"))
        self.assertIn("fetches_total", daemon.request("GET", "/metrics"))
        for text in ("a stray print ***", "a library's warning"):
            daemon.wait_for_log(text)
        self.assertNotIn(TOKEN, daemon.log())
        self.assertEqual(daemon.stop(), 0)

    def test_an_oversized_record_is_dead_lettered_and_large_ones_are_split_over_polls(self):
        daemon = self.enterContext(python_daemon(faulty(fault="large") | DUMP))
        daemon.run("run", "--until-drained")
        self.assertEqual([record[1] for record in dumped(daemon)], [b"x", 3 << 20, 3 << 20, 3 << 20, b"xx"])
        self.assertIn("record.too_large", daemon.start().command("dlq", "list", "faulty"))

    def test_a_poll_of_several_mebibytes_is_stored(self):
        daemon = self.enterContext(python_daemon(faulty(fault="bulk") | {"drain": connector("drain", "null_sink", "s/t")})).start()
        wait_for(lambda: daemon.delivered("drain") == 9000, "every record")

    def test_empty_pages_that_advance_do_not_end_a_batch_job(self):
        daemon = self.enterContext(python_daemon(faulty(fault="sparse") | DUMP))
        daemon.command("run", "--until-drained")
        self.assertEqual([record[1] for record in dumped(daemon)], [b"last"])


class Faults(unittest.TestCase):
    def test_each_fault_is_named_and_harms_no_other_connector(self):
        expected = {"raise": ["KeyError: 'missing ***'", "in lookup: return {}", "in fetch"], "segfault": ["SIGSEGV", "unruly.py"],
                    "hang": ["poll did not return"], "exit": ["SystemExit: 3"], "refuse": ["nobody listens"], "memory": ["process.memory_max"]}
        files = {"numbers": connector("numbers", "random_source", "other/t", config="count = 50"), "drain": connector("drain", "null_sink", "other/t")}
        for fault in expected:
            files |= faulty(fault, '[process]\ncall_timeout = "3s"' if fault == "hang" else "", fault=fault, token=TOKEN)
        daemon = self.enterContext(python_daemon(files)).start()
        for fault, texts in expected.items():
            wait_for(lambda: all(text in json.dumps(daemon.status(fault)) for text in texts), f"the status of {fault} to have {texts}", interval=0.1)
        self.assertIn("unruly.py:", daemon.output("connector", "why", "raise"))
        wait_for(lambda: daemon.delivered("drain") == 50, "the other job")
        self.assertNotIn(TOKEN, daemon.log())
        self.assertEqual(daemon.stop(), 0)

    def test_a_stop_interrupts_a_blocked_fetch(self):
        daemon = self.enterContext(python_daemon(faulty(fault="hang"), 'shutdown_deadline = "1s"')).start()
        daemon.wait_for_log("a stray print")
        daemon.stop()
        self.assertNotIn("process_hung", daemon.log())

    def test_a_connector_can_start_processes_and_they_end_with_the_daemon(self):
        daemon = self.enterContext(python_daemon(faulty(fault="children") | DUMP)).start()
        wait_for(lambda: daemon.delivered("dump") == 1, "the record")
        pid, payload = dumped(daemon)[0][:2]
        self.assertEqual((payload, has_ended(int(pid))), (b"FORKED", False))
        daemon.kill()
        wait_for(lambda: has_ended(int(pid)), "the connector's child to end")

    def test_reload_applies_new_settings(self):
        daemon = self.enterContext(python_daemon(faulty(fault="refuse") | DUMP)).start()
        daemon.deploy_all(faulty())
        daemon.command("reload")
        wait_for(lambda: daemon.delivered("dump") == 4, "the records of the corrected source")


class Commands(unittest.TestCase):
    def test_check_names_the_faulty_setting(self):
        daemon = self.enterContext(python_daemon(faulty("a", size=11) | faulty("b", size=7) | faulty("c", sise=1)))
        code, out, err = daemon.run("check")
        self.assertNotEqual(code, 0)
        for text in ("a.toml:5", "b.toml:5", "seven is unlucky", "sise"):
            self.assertIn(text, out + err)

    def test_doctor_opens_the_connector(self):
        report = self.enterContext(python_daemon(faulty("up") | faulty("down", fault="refuse") | faulty("leak", fault="leak", token=TOKEN))).output("doctor")
        self.assertIn("token ***", report)
        self.assertIn("nobody listens", report)
        self.assertIn("a lasting note", report)

    def test_the_api_has_the_schema_for_the_console_and_applies_the_allow_list(self):
        daemon = self.enterContext(python_daemon({})).start()
        self.assertIn("Retries of the connectivity check.", daemon.request("GET", "plugins"))
        daemon.write("dump.toml", python_connector("dump", "sink", "unruly", path="/etc/dump.txt"))
        self.assertIn("allowed_paths", daemon.output("connector", "apply", daemon.root / "dump.toml"))

    def test_a_plugin_that_does_not_load_says_why(self):
        daemon = self.enterContext(python_daemon({}))
        cases = {"import no_such_module": "needs the module 'no_such_module'", "def broken(:": "SyntaxError", "x = 1": "defines no subclass",
                 "import sluice\nclass Half(sluice.PagedSource): pass": "Half does not implement fetch"}
        for text, message in cases.items():
            daemon.write("plugins/broken.py", text)
            self.assertIn(message, daemon.output("plugin", "inspect", "broken"))

    def test_a_file_with_a_bom_and_crlf_loads(self):
        daemon = self.enterContext(python_daemon({}))
        (daemon.root / "plugins/saved.py").write_bytes(b"\xef\xbb\xbf" + daemon.read("plugins/ledger.py").replace("\n", "\r\n").encode())
        self.assertIn("Counts up to a limit.", daemon.command("plugin", "inspect", "saved"))

    def test_the_venv_beside_the_plugin_runs_it(self):
        daemon = self.enterContext(python_daemon({}))
        subprocess.run([sys.executable, "-m", "venv", "--without-pip", daemon.root / "plugins/.venv"], check=True)
        daemon.write("plugins/broken.py", "import no_such_module")
        self.assertIn("plugins/.venv/bin/python does not have", daemon.output("plugin", "inspect", "broken"))

    def test_python_is_optional(self):
        daemon = self.enterContext(python_daemon({"drain": connector("drain", "null_sink", "s/t")}))
        without_python = {"PATH": str(daemon.root)}
        self.assertIn("unruly is unavailable without Python", daemon.run("doctor", environment=without_python)[1])
        self.assertEqual(daemon.run("check", environment=without_python)[0], 0)
        daemon.deploy_all(faulty())
        self.assertIn("PATH has no python3", "".join(daemon.run("check", environment=without_python)[1:]))
        daemon.write("sluice.toml", daemon.read("sluice.toml") + f'python = "{sys.executable}"\n')
        self.assertEqual(daemon.run("check", environment=without_python)[0], 0)


if __name__ == "__main__":
    main()
