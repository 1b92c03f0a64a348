# SPDX-License-Identifier: Apache-2.0
"""What the daemon stores for its connectors: secret state, encrypted definitions and lasting conditions."""
import base64
import hashlib
import json
import sys
from urllib.parse import parse_qs

from tests.compat.states.sample import Sample, pack
from tests.integration.taps import singer_test as singer
from tests.integration.taps.tap_fixture import Tap
from tests.support.connector_files import connector, toml
from tests.support.quiet_server import QuietHandler, QuietServer

LOGIN_PLUGIN = """
import sluice

class Feed(sluice.PagedSource[sluice.HttpApiSettings]):
    def connect(self):
        self.api = sluice.HttpApi(self.settings, self.context)

    def fetch(self, cursor):
        self.api.get_json("items")
        return []
"""
CONDITIONS_PLUGIN = """
import sluice

class Settings(sluice.Settings):
    raises: bool = sluice.setting("Whether to report losses.")

def report(context, settings):
    if settings.raises:
        for subject, severity in ("items", "warning"), ("items", "warning"), ("notes", "error"), ("resolved", "warning"):
            context.raise_condition("gaps.lost", "rows of Zürich are missing", subject=subject, severity=severity, hint="Copy them.", detail="41")
        context.resolve_condition("gaps.lost", "resolved")
    context.raise_condition("gaps.past", "an old loss", found_us=1_000_000)
    context.sync_conditions()
    status = context.lasting_condition("gaps.lost", "items")
    context.gauge("count").set(status.count)
    context.gauge("detail").set(int(status.detail or 0))

class GapSource(sluice.PagedSource[Settings]):
    def connect(self):
        report(self.context, self.settings)

    def fetch(self, cursor):
        return []

class GapSink(sluice.Sink[Settings]):
    def open(self):
        report(self.context, self.settings)

    def write(self, batch, result):
        result.deliver_all()
"""


class Stored(Sample):
    """The sample is a whole data directory."""

    @property
    def archive(self):
        return self.file.replace(".json", ".tar.xz")

    def deploy(self, key, kind, plugin, **settings):
        self.daemon.deploy(key, f'key = "{key}"\ntype = "{kind}"\nplugin = "{plugin}"\nstreams = [{{stream = "test", topic = "{key}"}}]\n'
                                f"plugin_config = {toml(settings)}\n")

    def save(self, **facts):
        self.stop_daemon()
        pack(self.release / self.archive, self.daemon.root)
        self.freeze(**facts)


class Tokens(Stored):
    """The refresh tokens that http_source, the Python SDK's HTTP client and a tap have rotated. The configured tokens are spent."""

    file = "secret-state.json"

    def setUp(self):
        super().setUp()
        self.daemon.write("sluice.toml", self.daemon.read("sluice.toml") + f"python = {toml(sys.executable)}\n")  # has httpx

    def serve(self):
        """Returns a URL, the first refresh token that each client sends, and the clients that have used a new access token."""
        sent, served = {}, set()

        class Handler(QuietHandler):
            def reply(self, document):
                body = json.dumps(document).encode()
                self.send_response(200)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def do_POST(self):
                form = {name: value for name, [value] in parse_qs(self.read_body().decode()).items()}
                client = form["client_id"]
                sent.setdefault(client, form["refresh_token"])
                self.reply({"access_token": f"access-{client}", "token_type": "Bearer", "expires_in": 3600, "refresh_token": f"rotated-{client}"})

            def do_GET(self):
                client = self.headers["Authorization"].removeprefix("Bearer access-")
                if client not in sent:
                    return self.answer(401)
                served.add(client)
                return self.reply([])

        server = QuietServer(Handler)
        self.addCleanup(server.stop)
        return server.url, sent, served

    def log_in(self):
        """Starts the connectors, and returns the refresh token that each one used."""
        url, sent, served = self.serve()
        self.daemon.write("feed.py", LOGIN_PLUGIN)
        for key, plugin in (self.name, "http_source"), ("python", "../feed.py"):
            self.deploy(key, "source", plugin, url=url, oauth2={"token_url": url, "client_id": key, "client_secret": "test-only-secret",
                                                                "credentials_in_body": True, "refresh_token": "configured"})
        run = [["rewrite", '{"refresh_token": "rotated-tap"}'], singer.record(1)]
        tap = Tap(self.daemon, "tap", "singer_source", singer.catalog(singer.entry("a")), [run]).configure(config='{"refresh_token": "configured"}')
        self.start_daemon()
        self.wait(lambda: len(served) == 2, "both logins")
        return sent | {"tap": tap.finished().call(0)["config"]["refresh_token"]}

    def record(self):
        used = self.log_in()
        self.assertEqual(set(used.values()), {"configured"})
        definition = connector("hook", "http_sink", "test/hook", "enabled = false", 'url = "http://user:test-only-password@127.0.0.1:1/"')
        self.daemon.post("definitions", definition=definition)
        self.save(tokens={key: f"rotated-{key}" for key in used}, definition=self.daemon.get("definitions/hook")["definition"])

    def test_the_connectors_use_the_rotated_tokens(self):
        frozen = self.thaw()
        self.unpack(self.archive)
        self.assertEqual(self.log_in(), frozen["tokens"])
        self.assertEqual(self.daemon.get("definitions/hook")["definition"], frozen["definition"])


class EncryptedTokens(Tokens):
    file = "secret-state-encrypted.json"

    def setUp(self):
        super().setUp()
        (self.daemon.root / "secrets.key").touch(0o600)
        self.daemon.write("secrets.key", base64.b64encode(hashlib.sha256(b"test only").digest()).decode())
        self.daemon.write("sluice.toml", self.daemon.read("sluice.toml") + '[secrets]\nkey_file = "secrets.key"\n')


class Conditions(Stored):
    """A source and a sink each have two open conditions, a resolved one, and an acknowledged one that they find again at every start."""

    file, kinds = "lasting-conditions.json", {Sample.name: "source", "sink": "sink"}

    def start(self, raises):
        self.daemon.write("gaps.py", CONDITIONS_PLUGIN)
        for key, kind in self.kinds.items():
            self.deploy(key, kind, "../gaps.py", raises=raises)
        self.start_daemon()
        for key in self.kinds:
            self.wait(lambda: self.daemon.status(key)["plugin_metrics"].items() >= {("count", 2), ("detail", 41)}, f"the count and the detail in {key}")

    def record(self):
        self.start(raises=True)
        for key in self.kinds:
            self.daemon.command("connector", "acknowledge", key, "gaps.past")
            self.wait(lambda: len(self.warnings(key)) == 2, "two conditions")
        self.save(conditions={key: self.warnings(key) for key in self.kinds})

    def test_the_open_conditions_last_until_they_are_acknowledged(self):
        self.unpack(self.archive)
        self.start(raises=False)
        for key, frozen in self.thaw()["conditions"].items():
            self.assertCountEqual([{name: found[name] for name in frozen[0]} for found in self.warnings(key)], frozen)
            self.daemon.command("connector", "acknowledge", key, "gaps.lost")
            self.wait(lambda: not self.warnings(key), "the end of the conditions")
