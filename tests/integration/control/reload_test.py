# SPDX-License-Identifier: Apache-2.0
"""Live reload on a real daemon. SLUICE_TEST_SEED repeats the random test."""
import json
import random
import signal
import threading
import unittest
from pathlib import Path

from tests.support.command_line import main
from tests.support.demo import DemoDaemon
from tests.support.seed import choose_seed
from tests.support.waiting import wait_for

CONFIG_INVALID = 5


def definition(key, kind, settings, batch):
    return f"""key = "{key}"
type = "{kind}"
plugin = "file_{kind}"
[batching]
max_records = {batch}
[[streams]]
stream = "logs"
topic = "lines"
[plugin_config]
{settings}
"""


class Reload(unittest.TestCase):
    def prepare(self, extra=""):
        self.daemon = DemoDaemon({}, extra)
        self.addCleanup(self.daemon.remove)
        self.root = Path(self.daemon.root)
        self.directory = self.root / "connectors.d"
        self.lines = []
        self.append(10)

    def start(self, *keys):
        self.prepare()
        for key in keys:
            self.define(key)
        self.daemon.start()

    def text(self, key, batch=100):
        if key == "reader":
            return definition(key, "source", f'paths = ["{self.root}/input.log"]', batch)
        return definition(key, "sink", f'path = "{self.root}/{key}.out"\nformat = "raw"', batch)

    def file(self, key):
        """Not named after the key, which therefore cannot be guessed from a broken file."""
        return self.directory / f"10-{key}.toml"

    def define(self, key, batch=100):
        self.file(key).write_text(self.text(key, batch))

    def append(self, count):
        lines = [f"line {len(self.lines) + i}" for i in range(count)]
        with (self.root / "input.log").open("a") as file:
            file.write("\n".join(lines) + "\n")
        self.lines += lines

    def expect_output(self, key, lines):
        output = self.root / f"{key}.out"
        wait_for(lambda: output.exists() and output.read_text().count("\n") >= len(lines), f"complete output of {key}", 60)
        self.assertTrue(output.read_text().splitlines() == lines, f"{key} lost, repeated or reordered lines")

    def reload(self):
        status, _, text = self.daemon.http_post("/api/v1/reload")
        self.assertEqual(status, 200, text)
        return {row["key"]: row["action"] for row in json.loads(text)["connectors"] if row["action"] != "unchanged"}

    def status(self, key):
        return self.daemon.get(f"/api/v1/connectors/{key}")

    def keys(self):
        return [row["key"] for row in self.daemon.get("/api/v1/connectors")["connectors"]]

    def edit_at_random(self, rng, running, batch):
        """Edits one file and returns the changes that a reload must report."""
        key = rng.choice(["reader", "first", "second"])
        edit = rng.choice(["changed", "changed", "broken", "removed"]) if key in running else "added"
        if edit == "broken":
            self.file(key).write_text(rng.choice(["[[", self.text(key) + "unknown = 1\n"]))
            return {}
        if edit == "removed":
            self.file(key).unlink()
            running.remove(key)
        else:
            self.define(key, batch)
            running.add(key)
        return {key: edit}

    def test_fifty_reloads_under_load_lose_and_repeat_nothing(self):
        seed = choose_seed()
        rng = random.Random(seed)
        running = {"reader", "first", "untouched"}
        self.start(*running)
        done = threading.Event()

        def load():
            while not done.wait(0.005):
                self.append(10)

        writer = threading.Thread(target=load)
        writer.start()
        try:
            for turn in range(50):
                expected = self.edit_at_random(rng, running, 200 + turn)
                self.assertEqual(self.reload(), expected)
                self.assertEqual(set(self.keys()), running)
                if rng.random() < 0.7:  # otherwise the next reload may catch a connector that is still starting
                    wait_for(lambda: all(self.status(key)["state"] == "running" for key in running), "running connectors", 60)
        finally:
            done.set()
            writer.join()
        for key in ("reader", "first", "second"):
            self.define(key)
        self.reload()
        for key in ("first", "second", "untouched"):
            self.expect_output(key, self.lines)
        self.assertEqual(self.status("untouched")["partitions"][0]["epoch"], 1)
        self.assertEqual(self.daemon.stop(), 0)

    def test_a_dry_run_changes_nothing_and_sighup_applies(self):
        self.start("reader")
        self.define("first")
        code, out, err = self.daemon.run("reload", "--dry-run")
        self.assertEqual(code, 0, err)
        self.assertRegex(out, r"first +added\nreader +unchanged")
        self.assertEqual(self.keys(), ["reader"])
        self.daemon.process.send_signal(signal.SIGHUP)
        self.expect_output("first", self.lines)

    def test_an_invalid_edit_keeps_the_old_version_and_names_its_position(self):
        self.start("reader", "first")
        self.file("first").write_text('key = "first"\ntype = = "sink"\n')
        (self.directory / "new.toml").write_text("[[")
        code, out, _ = self.daemon.run("reload")
        self.assertEqual(code, CONFIG_INVALID)
        self.assertIn("10-first.toml:2:8", out)
        self.assertIn("10-first.toml:2:8", self.status("first")["config_rejected"])
        self.assertEqual(self.status("new")["state"], "error")
        self.append(5)
        self.expect_output("first", self.lines)
        self.file("first").write_text("# a comment moves every line\n" + self.text("first"))
        (self.directory / "new.toml").unlink()
        self.assertEqual(self.reload(), {})
        self.assertIsNone(self.status("first")["config_rejected"])
        self.assertEqual(self.keys(), ["first", "reader"])

    def test_only_a_purged_source_reads_its_input_again(self):
        self.start("reader", "first")
        self.expect_output("first", self.lines)
        self.assertIn("pipeline.still_defined", self.daemon.run("connector", "purge", "reader", "--yes")[2])
        self.file("reader").unlink()
        self.reload()
        self.assertIn("Nothing was deleted", self.daemon.run("connector", "purge", "reader")[1])
        purged = self.daemon.run_json("connector", "purge", "reader", "--yes")
        self.assertEqual([row["topic"] for row in purged["partitions"]], ["logs/lines"])
        self.assertIn("no offsets or source states", self.daemon.run("connector", "purge", "reader")[2])
        self.define("reader")
        self.reload()
        self.expect_output("first", self.lines * 2)

    def test_a_missing_directory_stops_nothing(self):
        self.start("reader", "first")
        self.directory.rename(self.root / "away")
        self.assertEqual(self.reload(), {})
        self.assertIn("missing", self.status("reader")["config_rejected"])

    def test_secret_files_and_defaults_are_read_again(self):
        self.start("reader")
        secret = self.root / "secret"
        secret.write_text("raw")
        self.file("first").write_text(self.text("first").replace('"raw"', f'"${{file:{secret}}}"'))
        self.assertEqual(self.reload(), {"first": "added"})
        secret.write_text("ndjson")
        self.assertEqual(self.reload(), {"first": "changed"})
        self.daemon.write("sluice.toml", self.daemon.read("sluice.toml") + "[defaults.restart]\nenabled = false\n")
        self.assertEqual(self.reload(), {"first": "changed", "reader": "changed"})
        self.daemon.write("sluice.toml", "[[")
        self.assertEqual(self.reload(), {})

    def test_watching_follows_a_configmap_symlink_swap(self):
        self.prepare('[reload]\nwatch = true\ninterval = "100ms"')
        for version in ("first", "second"):
            (self.directory / f"..{version}").mkdir()
            (self.directory / f"..{version}/sink.toml").write_text(self.text(version))
        (self.directory / "..data").symlink_to("..first")
        (self.directory / "sink.toml").symlink_to("..data/sink.toml")
        self.daemon.start()
        self.define("reader")
        self.expect_output("first", self.lines)
        (self.directory / "..data_tmp").symlink_to("..second")
        (self.directory / "..data_tmp").rename(self.directory / "..data")
        self.expect_output("second", self.lines)
        self.assertEqual(self.keys(), ["reader", "second"])


if __name__ == "__main__":
    main()
