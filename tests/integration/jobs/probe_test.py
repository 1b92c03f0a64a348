# SPDX-License-Identifier: Apache-2.0
"""A refused connectivity check fails `sluice doctor`, but withholds no request and costs no record."""
import json
import unittest

from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.quiet_server import QuietHandler, QuietServer
from tests.support.waiting import wait_for

WRONG_SCHEME = "Client sent an HTTP request to an HTTPS server."
# The settings, the refusal, and the response to an accepted write.
SINKS = {
    "http": ({}, 401, (200, "")),
    "loki": ({}, 400, (204, "")),
    "influxdb": ({"database": "plant"}, 400, (204, "")),
    "elasticsearch": ({"index": "logs", "infer_types": False}, 403, (200, '{"items":[{"index":{"status":201}}]}')),
}


class Probe(unittest.TestCase):
    def setUp(self) -> None:
        self.daemon = self.enterContext(Daemon(BUILD))
        self.accepts_writes = False
        self.daemon.write("app.log", "")
        for name, (settings, refusal, accepted) in SINKS.items():
            source = job_section("source", "file_source", paths=["../app.log"])
            self.daemon.deploy(name, f"edition = 4\n{source}{job_section('sink', f'{name}_sink', url=self.serve(refusal, accepted), **settings)}")

    def serve(self, refusal: int, accepted: tuple[int, str]) -> str:
        case = self

        class Handler(QuietHandler):
            def do_HEAD(self) -> None:
                self.answer(refusal)

            def do_GET(self) -> None:
                self.reply(refusal, WRONG_SCHEME)

            def do_POST(self) -> None:
                is_accepted = b"started" in self.read_body() and case.accepts_writes
                self.reply(*(accepted if is_accepted else (refusal, WRONG_SCHEME)))

        server = QuietServer(Handler)
        self.addCleanup(server.stop)
        return server.url

    def failed_checks(self) -> set[str]:
        code, out, _ = self.daemon.run("doctor", "--json")
        failed = {row["check"] for row in json.loads(out)["checks"] if row["result"] == "failed"}
        self.assertEqual(code, 1 if failed else 0)
        return failed

    def severities(self, name: str) -> list[str]:
        return [condition["severity"] for condition in self.daemon.status(f"{name}_sink")["conditions"] if "probe" in condition["code"]]

    def test_doctor_fails_until_a_write_succeeds_and_an_idle_job_has_no_warning(self) -> None:
        sinks = {f"connector {name}_sink" for name in SINKS}
        self.assertEqual(self.failed_checks(), sinks)
        self.accepts_writes = True
        self.daemon.start()
        wait_for(lambda: all(self.severities(name) == ["info"] for name in SINKS), "the notices")
        self.assertEqual(self.failed_checks(), sinks)
        self.daemon.write("app.log", "started\n")
        wait_for(lambda: all(self.daemon.delivered(f"{name}_sink") == 1 and not self.severities(name) for name in SINKS), "the delivery")
        self.assertEqual(self.failed_checks(), set())

    def test_a_server_that_refuses_every_request_causes_no_dead_letter(self) -> None:
        self.daemon.write("app.log", "started\n")
        self.daemon.start()
        for name, (_, refusal, _) in SINKS.items():
            error = wait_for(lambda name=name: self.daemon.status(f"{name}_sink")["last_error"], f"the error of {name}")
            self.assertEqual((error["scope"], error["http_status"]), ("connector", refusal), name)
        self.accepts_writes = True
        for name in SINKS:
            self.daemon.cli("connector", "restart", f"{name}_sink")
        wait_for(lambda: all(self.daemon.delivered(f"{name}_sink") == 1 for name in SINKS), "the delivery")


if __name__ == "__main__":
    main()
