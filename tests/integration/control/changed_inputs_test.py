# SPDX-License-Identifier: Apache-2.0
"""Without a reload, a connector takes a rotated secret when it needs it, and does not keep a connection for ever."""
import json
import tomllib
import unittest

from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector, job_section
from tests.support.daemon import Daemon
from tests.support.quiet_server import QuietHandler, QuietServer
from tests.support.waiting import happens_within, wait_for


class ChangedInputs(unittest.TestCase):
    def setUp(self) -> None:
        self.accepted = {"first-token-111"}
        self.requests: list[tuple[str, int]] = []  # the token and the client's port
        test = self

        class Receiver(QuietHandler):
            def do_HEAD(self) -> None:
                self.answer(200)

            def do_POST(self) -> None:
                self.read_body()
                token = self.headers["Authorization"].removeprefix("Bearer ")
                test.requests.append((token, self.client_address[1]))
                self.answer(200 if token in test.accepted or self.path.endswith("/lenient") else 401)

        server = QuietServer(Receiver)
        self.addCleanup(server.stop)
        self.daemon = self.enterContext(Daemon(BUILD))
        self.daemon.write("sluice.toml", self.daemon.read("sluice.toml") + f'[reload]\ninterval = "100ms"\n[definitions]\nallowed_paths = ["{self.daemon.root}/secrets"]\n')
        (self.daemon.root / "secrets").mkdir()
        self.daemon.write("secrets/token", "first-token-111")
        self.text = connector("out", "http_sink", "s/t", config=f'url = "{server.url}"\ntoken = "${{file:{self.daemon.root}/secrets/token}}"')
        self.url = server.url
        self.sent = 0

    def start(self) -> None:
        self.daemon.deploy("out", self.text)
        self.daemon.start()
        wait_for(lambda: self.daemon.serving(["out"]), "the sink")
        self.deliver()

    def produce(self) -> None:
        self.sent += 1
        self.daemon.post("topics/s/t/records", payload="{}")

    def deliver(self) -> str:
        """Returns the token of the last request."""
        self.produce()
        wait_for(lambda: self.daemon.delivered("out") == self.sent, "the delivery")
        return self.requests[-1][0]

    def rotate(self, token: str) -> None:
        self.accepted = {token}
        self.daemon.write("secrets/token", token)

    def test_a_failing_connector_takes_each_new_secret(self) -> None:
        self.start()
        for token in "second-token-222", "third-token-333":
            self.rotate(token)
            self.assertEqual(self.deliver(), token)
            self.assertNotIn(token, self.daemon.log())

    def test_a_stored_definition_takes_it_too(self) -> None:
        self.daemon.start()
        self.daemon.request("PUT", "definitions/out", json.dumps({"definition": tomllib.loads(self.text)}))
        wait_for(lambda: self.daemon.serving(["out"]), "the sink")
        self.deliver()
        self.rotate("second-token-222")
        self.assertEqual(self.deliver(), "second-token-222")

    def test_a_working_connector_takes_it_only_at_a_restart(self) -> None:
        self.start()
        self.accepted.add("second-token-222")
        self.daemon.write("secrets/token", "second-token-222")
        self.assertFalse(happens_within(lambda: "connector out changed" in self.daemon.log(), 1))
        self.assertEqual(self.deliver(), "first-token-111")
        self.daemon.cli("connector", "restart", "out")
        self.assertEqual(self.deliver(), "second-token-222")

    def test_a_working_connector_of_the_same_job_is_left_alone(self) -> None:
        token = f"${{file:{self.daemon.root}/secrets/token}}"
        sinks = [job_section(f"sinks.{name}", "http_sink", url=f"{self.url}/{name}", token=token) for name in ("strict", "lenient")]
        self.daemon.deploy("job", job_section("source", "random_source", rate=5) + "".join(sinks))
        self.daemon.start()
        wait_for(lambda: self.requests, "a request")
        self.rotate("second-token-222")
        wait_for(lambda: any(sent == "second-token-222" for sent, _ in self.requests), "the new secret")
        self.daemon.wait_for_log("strict changed")
        self.assertNotIn("lenient changed", self.daemon.log())

    def test_an_edit_of_the_job_waits_for_a_reload(self) -> None:
        self.start()
        self.daemon.deploy("out", "enabled = false\n" + self.text)
        self.rotate("second-token-222")
        self.produce()
        self.daemon.wait_for_log("but so has the job or its plugin; run `sluice reload`")
        self.assertTrue(self.daemon.status("out")["enabled"])

    def test_a_busy_http_connection_is_replaced(self) -> None:
        self.start()
        self.deliver()
        self.assertEqual(self.requests[0], self.requests[1])
        wait_for(lambda: self.deliver() and self.requests[-1] != self.requests[0], "a new connection", interval=1)
        self.assertEqual((len(self.requests), self.daemon.status("out")["retries"]), (self.sent, 0))


if __name__ == "__main__":
    main()
