# SPDX-License-Identifier: Apache-2.0
"""Checks the Python SDK, scaffolds and process protocol of the releases against this build. Usage: python_sdk_test.py BUILD"""
import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from tests.compat import sample
from tests.compat.observe.facts import Facts
from tests.compat.observe.python_sdk import signature_facts
from tests.support.cluster import eventually
from tests.support.command_line import BUILD, SOURCE, main
from tests.support.connector_files import toml
from tests.support.daemon import Daemon

HERE = Path(__file__).parent
RELEASES = (HERE / "3522de02", HERE / "055c8a1a", HERE / "159045b9", HERE / "d7eadeb5")


class CurrentSdk(unittest.TestCase):
    def python(self, folder, *words):
        done = subprocess.run([sys.executable, "-B", "-m", *words], cwd=folder, env={**os.environ, "PYTHONPATH": f"{BUILD}/share/sluice/python"},
                              capture_output=True, text=True, timeout=300)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def test_no_name_or_signature_was_removed(self):
        current = Facts.parse(self.python(SOURCE, "tests.compat.observe.python_sdk").splitlines())
        for release in RELEASES:
            self.assertEqual(current.missing((release / "python-surface.txt").read_text().splitlines()), [], release.name)

    def test_only_an_incompatible_signature_is_reported(self):
        released = set(signature_facts(lambda a, b=1: None))
        for function, missing in [(lambda a=0, b=1, c=2: None, set()), (lambda a, b=2: None, {"b:default=1"}),
                                  (lambda a, *, b=1: None, {"b:position=1"}), (lambda a, b=1, *, c: None, {"required<=1"})]:
            self.assertEqual(released - set(signature_facts(function)), missing)

    def test_the_released_scaffolds_pass_their_own_tests(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for release in RELEASES:
            sample.extract(release / "python-scaffolds.tar.xz", folder)
            for kind in "sink", "source":
                self.python(folder / f"r{release.name}_{kind}", "pytest", "--quiet")


class SdkOf3522de02(unittest.TestCase):
    release, version = RELEASES[0], "0.2.0"
    cursors = dict.fromkeys(("id", "time", "token", "page"), "paged_plugin")  # the plugin that has each kind of cursor

    def setUp(self):
        """The daemon takes the SDK from its own prefix, so the programs get a prefix with the released SDK."""
        prefix = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in "bin", "plugins", "share/sluice":
            (prefix / folder).mkdir(0o755, parents=True)
        for program in "sluice", "sluice-plugin-host":
            shutil.copy(BUILD / "bin" / program, prefix / "bin")
        sample.extract(self.release / "python-sdk.tar.xz", prefix / "share/sluice")
        self.plugins = prefix / "plugins"
        for plugin in (path for release in RELEASES[:RELEASES.index(self.release) + 1] for path in release.glob("*_plugin.py")):
            shutil.copyfile(plugin, self.plugins / plugin.name)
        self.daemon = self.enterContext(Daemon(prefix))
        self.daemon.write("sluice.toml", self.daemon.read("sluice.toml") + f'python = {toml(sys.executable)}\nprobe_timeout = "1m"\n')

    def deploy(self, key, kind, plugin, topic, **settings):
        self.daemon.deploy(key, f'key = "{key}"\ntype = "{kind}"\nplugin = "{plugin}"\nstreams = [{{ stream = "s", topic = "{topic}" }}]\n'
                                f"plugin_config = {toml(settings)}\n")

    def payloads(self, topic):
        return [json.loads(line)["payload"] for line in self.daemon.request("GET", f"topics/s/{topic}/records?offset=earliest").splitlines()]

    def lines(self):
        return [json.loads(line) for line in self.daemon.read("out.ndjson").split("\n")[:-1]]

    def await_delivery(self, count):
        """Every third record becomes a dead letter, and is delivered by its retry."""
        letter = eventually(lambda: self.daemon.get(f"connectors/lines/dead-letters/{count // 3 - 1}"), "the dead letter")
        self.assertEqual((letter["source"]["offset"], letter["reason"]["code"]), (count - 1, "lines.text"))
        self.daemon.post("connectors/lines/dead-letters/retry", offset=count // 3 - 1)
        eventually(lambda: len(self.lines()) >= count and len(self.payloads("routed")) >= count, "the delivery")
        self.assertEqual(sorted(self.lines()), [["t", n, str(n), [f'{{"n":{n}}}', None, "refused"][n % 3], "v", 1000 + n] for n in range(count)])
        self.assertEqual(self.payloads("routed"), [str(n) for n in range(count)])

    def assert_reports(self):
        eventually(lambda: self.daemon.status("numbers")["plugin_metrics"] == {"stored_total": 3, "half": 1.5}, "the metrics")
        eventually(lambda: self.daemon.status("numbers")["retries"] == 1, "the retry, which is the last event of open")
        status = self.daemon.status("numbers")
        self.assertEqual([[row[name] for name in ("code", "subject", "severity", "text", "hint")] for row in status["conditions"]],
                         [["numbers.note", "kept", "info", "a text", "a hint"]])
        self.assertEqual([[row[name] for name in ("name", "state", "rows_done", "rows_total", "lag_ms")] for row in status["tables"]],
                         [["kept", "snapshot", 1, 2, 3]])

    def test_it_serves_this_daemon(self):
        daemon, plugin = self.daemon, self.plugins / "protocol_plugin.py"
        self.assertEqual(daemon.run_json("plugin", "inspect", plugin.stem)["sdk_version"], self.version)
        self.deploy("lines", "sink", plugin.stem, "t", file="../out.txt")
        self.assertIn("file must end in .ndjson", daemon.cli("check", code=5))
        self.deploy("lines", "sink", plugin.stem, "t", file="../out.ndjson")
        self.deploy("numbers", "source", plugin.stem, "t")
        daemon.start()
        self.await_delivery(3)
        self.assert_reports()
        for call in "pause", "resume":
            daemon.post(f"connectors/numbers/{call}")
            daemon.wait_for_log(f"called {call}")
        self.assertEqual(daemon.stop(), 0)
        self.assertRegex(daemon.log(), "(?s)called revoke.*called close")

        plugin.write_text(plugin.read_text().replace("state_version = 1", "state_version = 2"))
        daemon.start()
        daemon.wait_for_log("called assign for s/t at 3")
        self.await_delivery(6)
        eventually(lambda: json.loads(daemon.get("connectors/numbers/state")["state"]["bytes"]) == {"next": 6, "from_version": 1}, "the migrated state")
        self.assertEqual(daemon.stop(), 0)

    def test_the_current_sdk_resumes_from_its_cursors(self):
        for build, count in (self.daemon.build, 3), (BUILD, 5):
            self.daemon.build = build
            for cursor, plugin in self.cursors.items():
                self.deploy(cursor, "source", plugin, cursor, cursor=cursor, count=count)
            self.daemon.start()
            for cursor in self.cursors:
                eventually(lambda: str(count) in self.payloads(cursor), f"the last record of {cursor}")
                self.assertEqual(self.payloads(cursor), [str(n + 1) for n in range(count)], cursor)
            self.assertEqual(self.daemon.stop(), 0)


class SdkOf055c8a1a(SdkOf3522de02):
    release, version = RELEASES[1], "0.3.0"
    cursors = SdkOf3522de02.cursors | dict.fromkeys(("next_token", "numbered", "newest_first", "lookback"), "listing_plugin")


class SdkOf159045b9(SdkOf055c8a1a):
    release, version = RELEASES[2], "0.4.0"

    def test_its_sink_takes_row_blocks(self):
        """The SDK parses them with this build's library."""
        shutil.copytree(BUILD / "lib/sluice", self.daemon.build / "lib/sluice")
        shutil.copy(BUILD / "plugins/file_source.so", self.plugins)
        self.daemon.write("in.csv", "id,name\n" + "".join(f"{n},Zürich {n}\n" for n in range(100)))
        self.deploy("rows", "source", "file_source", "t", paths=["../in.csv"], format="csv")
        self.deploy("blocks", "sink", "blocks_plugin", "t", file=str(self.daemon.root / "out.ndjson"))
        self.daemon.command("run", "--until-drained", "--strict")
        self.assertEqual(self.lines(), [[0, 100, ["id", "name"], {"id": "0", "name": "Zürich 0"}]])


class SdkOfD7eadeb5(SdkOf159045b9):
    release, version = RELEASES[3], "0.5.0"


if __name__ == "__main__":
    main()
