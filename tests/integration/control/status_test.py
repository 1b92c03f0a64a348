# SPDX-License-Identifier: Apache-2.0
"""`sluice status`, a connector's health in the commands, and `connector acknowledge`."""
import json
import re
import unittest

from tests.integration.python.job import python_connector, python_daemon
from tests.support.access import ADMIN, VIEWER, WRITER, add_http, add_limited_keys, make_keys, plain, send
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import ApiError, Daemon
from tests.support.ports import reserve_port
from tests.support.waiting import wait_for

PLUGIN = '''
import sluice

class Gaps(sluice.Source[sluice.Settings]):
    def open(self, state):
        self.context.raise_condition("gaps.lost", "rows are missing \\x1b[31m", severity="error", hint="Load them again.", found_us=1)
        self.context.raise_condition("gaps.late", "rows came late", found_us=1)
        self.context.set_condition("gaps.note", "just a note", severity="info")

    def poll(self, writer):
        pass

    def on_result(self, batch_id, stored):
        pass
'''


class Acknowledge(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(python_daemon({"in": python_connector("in", "source", "gaps")}))
        self.daemon.write("plugins/gaps.py", PLUGIN)
        self.daemon.api_socket = self.daemon.root / "api.sock"
        add_http(self.daemon, 'socket = "api.sock"\n' + make_keys(self.daemon))
        add_limited_keys(self.daemon)
        self.daemon.start()
        wait_for(lambda: self.daemon.serving(["in"]) and len(self.daemon.status("in")["conditions"]) == 3, "the conditions")

    def test_every_command_shows_the_health_until_the_conditions_are_acknowledged(self):
        daemon = self.daemon
        status = daemon.status("in")
        self.assertEqual((status["state"], status["health"], status["health_cause"]["code"]), ("running", "failing", "gaps.lost"))
        self.assertEqual({row["code"]: row["lasting"] for row in status["conditions"]}, {"gaps.lost": True, "gaps.late": True, "gaps.note": False})
        for command in ("connector list", "top --interval 0.1"):
            self.assertRegex(daemon.cli(*command.split()), r"(?m)^in .* running .* failing +rows are missing")
        for command in ("status", "why"):
            self.assertRegex(daemon.cli("connector", command, "in"), r"(?m)^health +failing$")
        screen = daemon.cli("status", code=1)
        self.assertRegex(screen, r"in \(failing\): rows are missing .*\[gaps.lost\]\n  Load them again. .*`sluice connector acknowledge in gaps.lost`")
        self.assertNotIn("\x1b", screen)

        for code, error in (("gaps.other", "has no condition"), ("gaps.note", "ends only when its cause is fixed"), ("", "the code is empty")):
            self.assertIn(error, daemon.cli("connector", "acknowledge", "in", code, code=1))
        self.assertIn("in: acknowledged gaps.lost: rows are missing", daemon.cli("connector", "acknowledge", "in", "gaps.lost"))
        self.assertIn("in (warning): rows came late", daemon.cli("status", code=1))
        self.assertEqual([row["code"] for row in daemon.run_json("connector", "acknowledge", "in")["acknowledged"]], ["gaps.late"])
        self.assertEqual(daemon.cli("connector", "acknowledge", "in"), "in has no lasting conditions\n")
        status = daemon.status("in")
        self.assertEqual((status["health"], status["health_cause"], status["restarts"]), ("healthy", None, 0))
        self.assertRegex(daemon.cli("status"), r"(?s)^standalone daemon: ok\n.*connectors +1 \(1 healthy\)\n$")
        with self.assertRaisesRegex(ApiError, "^404"):
            daemon.post("connectors/absent/acknowledge")

    def test_only_an_admin_may_acknowledge_and_the_audit_log_has_the_code(self):
        with plain(self.daemon) as api:
            for key, expected in ((None, 401), (VIEWER, 403), (WRITER, 403), (ADMIN, 200)):
                self.assertEqual(self.daemon.status("in")["health"], "failing")
                self.assertEqual(send(api, "POST /api/v1/connectors/in/acknowledge", key, '{"code": "gaps.lost"}').status, expected)
            self.assertEqual(send(api, "GET /api/v1/nodes", VIEWER).status, 200)
        self.assertRegex(self.daemon.log(), r"POST /api/v1/connectors/in/acknowledge .*'ops'.*code=gaps.lost")


class Status(unittest.TestCase):
    def test_a_pause_is_no_problem_but_a_rejected_file_is(self):
        daemon = self.enterContext(Daemon(BUILD, {"out": connector("out", "null_sink", "s/t")})).start()
        wait_for(lambda: daemon.serving(["out"]), "the sink")
        daemon.cli("connector", "pause", "out")
        wait_for(lambda: daemon.run_json("status")["connectors"]["inactive"] == 1, "the pause")
        daemon.cwd, server = daemon.root, f"--server=http://127.0.0.1:{daemon.port()}"  # a command cannot read an invalid sluice.toml
        for file in ("connectors.d/out.toml", "sluice.toml"):
            valid = daemon.read(file)
            daemon.write(file, "misspelt = 1\n" + valid)
            daemon.post("reload")
            self.assertIn("was rejected", daemon.cli("status", server, code=1))
            daemon.write(file, valid)
            daemon.cli("reload")
            self.assertTrue(daemon.run_json("status")["ok"])

    def test_a_connector_that_is_still_retrying_is_named_with_its_error(self):
        sink = connector("out", "http_sink", "s/t", 'stall_after = "10m"', f'url = "http://127.0.0.1:{reserve_port()}"')
        daemon = self.enterContext(Daemon(BUILD, {"out": sink})).start()
        wait_for(lambda: "s/t" in daemon.cli("topic", "list"), "the topic, which the sink creates")
        daemon.command("produce", "s/t", stdin="{}")
        wait_for(lambda: re.search(r"out \(waiting\): .*\[http\.", daemon.cli("status")), "the sink's error")

    def test_hundreds_of_problems_fit_one_screen_and_json_has_them_all(self):
        files = {f"bad{number}": connector(f"bad{number}", "null_sink", "s/t", f"misspelt{number} = 1") for number in range(300)}
        daemon = self.enterContext(Daemon(BUILD, files)).start()
        screen = daemon.cli("status", code=1)
        self.assertLessEqual(len(screen.splitlines()), 24, screen)
        self.assertRegex(screen, r"(?s)connectors +300 \(300 failing\).*and 296 more")
        report = json.loads(daemon.run("status", "--json")[1])
        self.assertEqual((report["ok"], {row["key"] for row in report["connectors"]["need_attention"]}), (False, set(files)))


if __name__ == "__main__":
    main()
