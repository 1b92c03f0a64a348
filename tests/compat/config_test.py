# SPDX-License-Identifier: Apache-2.0
"""Checks the frozen configuration files of each released version. Usage: config_test.py BUILD"""
import json
import lzma
import os
import re
import shutil
import subprocess
import tempfile
import tomllib
import types
import unittest
from pathlib import Path

from tests.compat import editions
from tests.support.access import make_certificate
from tests.support.command_line import BUILD, PROGRAM, main

HERE = Path(__file__).parent
# The files of each release set the keys that it added.
RELEASES = ("aeaeaf7", "3522de02", "055c8a1a", "159045b9", "d7eadeb5")


def dotted_keys(value, prefix=""):
    if isinstance(value, dict):
        for name, child in value.items():
            yield prefix + name
            yield from dotted_keys(child, f"{prefix}{name}.")
    elif isinstance(value, list):
        for child in value:
            yield from dotted_keys(child, prefix)


def unmasked(shown, written):
    if isinstance(shown, dict) and isinstance(written, dict):
        return {name: unmasked(value, written.get(name)) for name, value in shown.items()}
    if isinstance(shown, list) and isinstance(written, list) and len(shown) == len(written):
        return list(map(unmasked, shown, written))
    return written if isinstance(shown, str) and "***" in shown else shown


LATER_FORMATS = {"format": ["csv", "json", "jsonl"]}  # release 0.4's s3_sink refused them, so none of its jobs selects that variant


def edition_2_rules(declaration):
    """The parts of a job declaration that decide what a file of edition 2 resolves to."""
    rules = {name: declaration.get(name) for name in ("when", "produces", "topics", "unique_names", "key_setting", "offers", "accepts")}
    rules["offers"] = {name: offer for name, offer in declaration.get("offers", {}).items() if name != "events"}  # wanted from edition 3 on
    rules["defaults"] = [entry for entry in declaration.get("defaults", []) if entry.get("edition", 1) <= 2]
    rules["variants"] = {name: edition_2_rules(variant) for name, variant in declaration.get("variants", {}).items()
                         if variant.get("edition", variant.get("tables_edition", 2)) <= 2 and variant.get("when") != LATER_FORMATS}
    for acceptance in (rules["accepts"] or {}).values():
        if "bson" in acceptance.get("wants", []):  # only such a later variant offers it
            acceptance["wants"].remove("bson")
    return {name: value for name, value in rules.items() if value}


class ReleasedConfiguration(unittest.TestCase):
    maxDiff = None

    def copy(self, release):
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(HERE / release / "config", root, dirs_exist_ok=True)
        make_certificate(types.SimpleNamespace(root=root))
        return root

    def assert_succeeds(self, root, *words):
        done = subprocess.run([PROGRAM, *words], cwd=root, env={**os.environ, "SLUICE__PLUGINS__PATH__0": f"{BUILD}/plugins"},
                              capture_output=True, text=True, timeout=240)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def assert_expands_to_itself(self, root, config):
        """The defaults of the keys that a file omits are pinned in surface.txt."""
        expansion = json.loads(self.assert_succeeds(root, "check", "--config", config, "--expand", "--json"))["expansion"]
        for entry in expansion:
            file = root / entry["file"]
            written = json.loads(json.dumps(tomllib.loads(file.read_text()), default=lambda time: f"{time:%FT%TZ}"))
            if "/" in written["plugin"]:
                written["plugin"] = os.path.normpath(file.parent / written["plugin"])
            if written.get("node") == "*":
                written |= {name: entry["definition"][name] for name in ("key", "node")}
            self.assertEqual(unmasked(entry["definition"], written), written, entry["file"])
        return len(expansion)

    def test_every_key_is_accepted_and_nothing_is_added(self):
        for release in "c36166b", *RELEASES:
            root = self.copy(release)
            for file in sorted(root.glob("*.toml")):
                with self.subTest(release=release, file=file.name):
                    self.assert_expands_to_itself(root, file)

    def test_edition_1_is_what_the_released_init_wrote(self):
        samples = [path for path in HERE.glob("states/055c8a1a/*-init.json.xz") if "iceberg" not in path.name]  # it needs PyIceberg
        self.assertEqual(len(samples), 7)
        for sample in samples:
            with self.subTest(sample.name), tempfile.TemporaryDirectory() as folder:
                root, files = Path(folder), json.loads(lzma.decompress(sample.read_bytes()))["files"]
                self.assert_succeeds(root, "init", "--edition", "1", "--source", files["source"]["plugin"], "--sink", files["sink"]["plugin"],
                                     "--topic", "test/capture", "--dir", root)
                for released in files.values():
                    path = root / f"connectors.d/{released['key']}.toml"
                    text = re.sub(r"sluice_[0-9a-f]{8}", released["plugin_config"].get("slot", ""), path.read_text())
                    self.assertEqual(tomllib.loads(text), released)
                self.assertEqual(self.assert_expands_to_itself(root, "sluice.toml"), 2)

    def test_edition_2_keeps_its_defaults(self):
        """A job file stores no derived setting, so a new default, offer or want changes running jobs. It needs a new edition."""
        for plugin, pinned in tomllib.loads((HERE / "edition-2.toml").read_text()).items():
            with self.subTest(plugin):
                self.assertEqual(edition_2_rules(editions.declaration_of(plugin)), pinned)

    def test_edition_3_keeps_its_defaults(self):
        for plugin, pinned in json.loads((HERE / "d7eadeb5/edition-3.json").read_text()).items():
            with self.subTest(plugin):
                rules = editions.rules(editions.declaration_of(plugin), 3)
                if plugin == "meilisearch_sink":
                    del rules["accepts"]["changes"]  # the release refused such jobs
                self.assertEqual(editions.without_new_schemes(rules, pinned), pinned)

    def test_a_job_file_keeps_its_connectors_and_topics(self):
        """The offsets and states of a running job belong to these names."""
        for root in map(self.copy, ("159045b9", "d7eadeb5")):
            expansion = json.loads(self.assert_succeeds(root, "check", "jobs/every_key.toml", "--expand", "--json"))["expansion"]
            found = {entry["definition"]["key"]: [entry["definition"][name] for name in ("edition", "streams")] for entry in expansion}
            self.assertEqual(found, json.loads((root / "jobs/every_key.json").read_text()))

    def test_a_stored_connect_configuration_is_accepted(self):
        root = self.copy("159045b9")
        (root / "sluice.toml").write_text('data_dir = "data"\nconnectors_dir = "translated.d"\n')
        self.assertEqual(self.assert_expands_to_itself(root, "sluice.toml"), 1)

    def test_transforms_and_formats_give_the_released_output(self):
        for release in RELEASES:
            root = self.copy(release)
            self.assert_succeeds(root, "test", *sorted(root.glob("cases/*.toml")))

    def test_the_files_set_every_pinned_key(self):
        pins = dict(line.split("\t") for line in (HERE / RELEASES[-1] / "surface.txt").read_text().splitlines())
        for kind, pattern in ("daemon", "*.toml"), ("connector", "*.d/*.toml"):
            pinned = {fact for fact in pins[f"configuration: {kind}"].split() if ":" not in fact and "=" not in fact}
            files = [file for release in RELEASES for file in (HERE / release / "config").glob(pattern)]
            written = {key for file in files for key in dotted_keys(tomllib.loads(file.read_text()))}
            self.assertEqual(pinned - written, set())


if __name__ == "__main__":
    main()
