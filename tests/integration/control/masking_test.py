# SPDX-License-Identifier: Apache-2.0
"""Messages hide credentials, and keep the numbers and words that only look like a header's value or a short secret."""
import json
import os
import unittest
from unittest import mock

from tests.integration.python.job import python_daemon
from tests.support.command_line import main
from tests.support.connector_files import job_section
from tests.support.quiet_server import QuietHandler, QuietServer

PLAIN = {"max_filter_ratio": "0", "timeout": "1000", "format": "json", "strict_mode": "true", "Surreal-DB": "shop", "Accept": "application/json"}
CREDENTIALS = {"X-Api-Key": "alpha", "Ocp-Apim-Subscription-Key": "bravo", "X-Auth": "charlie", "Cookie": "delta", "X-Pin": "4711",
               "X-Honeycomb-Team": "hc0Team", "X-Vendor": "swordfish", "X-Account": "20260104"}
REASON = "row 10 of shop has 0 columns after 1000 ms: application/json is true json"
ECHO = '''import sluice

class Echo(sluice.ChunkedSink[sluice.HttpApiSettings]):
    """Rejects each record, and quotes its headers."""

    def push(self, batch, records):
        raise sluice.RecordError("echo.bad", "%s; " + " ".join(value.reveal() for name, value in self.settings.headers.items() if name not in %r))
''' % (REASON, list(PLAIN))


class Handler(QuietHandler):
    def do_POST(self):
        self.read_body()
        self.reply(400, f"{REASON}; " + " ".join(self.headers[name] for name in [*CREDENTIALS, "Tenant"] if name in self.headers))


class Masking(unittest.TestCase):
    def job(self, plugin, lines=1, **settings):
        source = job_section("source", "file_source", paths=["../in.log"])
        daemon = self.enterContext(python_daemon({"job": source + job_section("sink", plugin, **settings)}))
        daemon.write("plugins/echo.py", ECHO)
        daemon.write("in.log", '{"id":1}\n' * lines)
        return daemon

    def serve(self, handler):
        server = QuietServer(handler)
        self.addCleanup(server.stop)
        return server.url

    def test_only_references_and_credentials_among_the_headers_are_masked(self):
        self.enterContext(mock.patch.dict(os.environ, TENANT="acme"))
        for plugin in ("http_sink", "echo"):
            with self.subTest(plugin):
                daemon = self.job(plugin, url=self.serve(Handler), headers=PLAIN | CREDENTIALS | {"Tenant": "${env:TENANT}"})
                said = [daemon.cli("run", "--until-drained"), daemon.command("dlq", "list", "job_sink", "--json")]
                for text in said:
                    self.assertIn(f"{REASON}; " + " ".join(["***"] * 9), text)
                said += [daemon.cli("check", "--expand"), daemon.start().cli("connector", "show", "job_sink"), json.dumps(daemon.status("job_sink"))]
                self.assertNotRegex("".join(said), rf"\b({'|'.join(CREDENTIALS.values())}|acme)\b")

    def test_a_short_secret_leaves_counts_and_reasons_alone(self):
        for password in ("0", "10", "col", "read"):
            with self.subTest(password):
                said = self.job("http_sink", url=self.serve(Handler), username="ann", password=password).cli("run", "--until-drained")
                self.assertIn("drained: 1 read, 0 delivered, 1 dead letters", said)
                self.assertIn(REASON, said)

    def test_plain_headers_raise_no_warning_about_secrets(self):
        for headers, is_warned in ((PLAIN, False), ({"X-Honeycomb-Team": "hc0Team"}, True)):
            daemon = self.job("http_sink", url="http://127.0.0.1:1/", headers=headers)
            (daemon.root / "connectors.d/job.toml").chmod(0o644)
            self.assertEqual("world-readable" in daemon.cli("check"), is_warned)


if __name__ == "__main__":
    main()
