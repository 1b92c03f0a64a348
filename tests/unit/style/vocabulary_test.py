# SPDX-License-Identifier: Apache-2.0
"""The bundled connectors use the keys of docs/reference/connector-settings.md. Usage: vocabulary_test.py BUILD_DIR"""
import json
import re
import subprocess
import tempfile
import tomllib
import unittest
from pathlib import Path

from tests.support.command_line import BUILD, main

ROOT = Path(__file__).resolve().parents[3]
# Every other connector is a network client, so a new connector gets the checks by default.
LOCAL = {"airbyte_source", "file_sink", "file_source", "null_sink", "random_source", "singer_source", "sqlite_sink", "sqlite_source", "stdout_sink"}
LISTENERS = {"beats_source", "forward_source", "lines_source", "otlp_source", "syslog_source", "webhook_source"}
OLD_KEYS = {
    "ca_file": "tls.ca_file", "cert_file": "tls.cert_file", "key_file": "tls.key_file", "key_password": "tls.key_password",
    "user": "username", "sasl.username": "username", "sasl.password": "password", "bearer_token": "token",
    "access_key_id": "aws.access_key_id", "secret_access_key": "aws.secret_access_key", "session_token": "aws.session_token",
    "region": "aws.region", "uri": "url", "endpoint": "url", "gzip": "compression", "start": "start_from", "start_at": "start_from",
    "text_field": "payload_field",
}


def sluice(*words):
    return subprocess.run([Path(BUILD) / "bin/sluice", *words], capture_output=True, text=True, check=False)


def all_keys(schema, prefix=""):
    """The schema of each key, by dotted name."""
    keys = {}
    for name, rules in schema.get("properties", {}).items():
        keys |= {prefix + name: rules} | all_keys(rules, f"{prefix}{name}.")
    return keys


def current_values(rules):
    return set(rules.get("enum", [])) - set(rules.get("x-sluice-deprecated-values", []))


def old_spellings(keys):
    current = {name: rules for name, rules in keys.items() if not rules.get("deprecated")}
    found = [f"{name}: use {OLD_KEYS[name]}" for name in current if name in OLD_KEYS]
    if current.get("headers", {}).get("type") in ("boolean", "array"):
        found.append("headers: use forward_headers or keep_headers")
    if current_values(current.get("start_from", {})) & {"beginning", "end"}:
        found.append("start_from: use earliest and latest")
    return found


def deprecated_settings(table, keys, prefix=""):
    found = []
    for name, value in table.items():
        rules = keys.get(prefix + name, {})
        if rules.get("deprecated") or value in rules.get("x-sluice-deprecated-values", []):
            found.append(prefix + name)
        elif isinstance(value, dict):
            found += deprecated_settings(value, keys, f"{prefix}{name}.")
    return found


class Vocabulary(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folders = {folder.name: folder for kind in ("sources", "sinks") for folder in (ROOT / "connectors" / kind).glob("*/")}
        cls.keys = {}
        for name in cls.folders:
            for plugin in Path(BUILD).glob(f"plugins/{name}.*"):
                description = json.loads(sluice("plugin", "inspect", plugin, "--json").stdout)
                cls.keys[name] = all_keys(description["connectors"][0]["config_schema"])

    def test_the_checks_find_old_keys_and_values(self):
        self.assertLessEqual(LOCAL, set(self.keys))
        keys = all_keys({"properties": {"uri": {}, "user": {"deprecated": True}, "headers": {"type": "boolean"},
                                        "sasl": {"properties": {"username": {"deprecated": True}, "password": {}}},
                                        "start_from": {"enum": ["beginning", "end"], "x-sluice-deprecated-values": ["end"]}}})
        self.assertEqual([text.partition(":")[0] for text in old_spellings(keys)], ["uri", "sasl.password", "headers", "start_from"])
        self.assertEqual(deprecated_settings({"uri": "", "user": "", "sasl": {"username": ""}, "start_from": "end"}, keys),
                         ["user", "sasl.username", "start_from"])

    def test_no_current_key_has_an_old_spelling(self):
        for name, keys in self.keys.items():
            with self.subTest(name):
                self.assertEqual(old_spellings(keys), [])

    def test_network_connectors_have_a_timeout_and_tls(self):
        for name in self.keys.keys() - LOCAL:
            required = {"tls.cert_file", "tls.key_file"} | ({"tls.client_ca_file"} if name in LISTENERS else {"tls.ca_file", "timeout"})
            if name == "delta_sink":  # delta-rs has no client certificates
                required -= {"tls.cert_file", "tls.key_file"}
            with self.subTest(name):
                self.assertEqual(required - {key for key, rules in self.keys[name].items() if not rules.get("deprecated")}, set())

    def test_examples_use_no_deprecated_key(self):
        for name, keys in self.keys.items():
            with self.subTest(name):
                example = tomllib.loads((self.folders[name] / "config.example.toml").read_text(encoding="utf-8"))
                settings = example.get(name.rpartition("_")[2]) or example.get("plugin_config", {})  # of a job file or a connector file
                self.assertEqual(deprecated_settings(settings, keys), [])

    def test_init_writes_and_offers_no_deprecated_key(self):
        for name, keys in self.keys.items():
            source, sink = (name, "null_sink") if name.endswith("_source") else ("file_source", name)
            with self.subTest(name), tempfile.TemporaryDirectory() as directory:
                done = sluice("init", "--source", source, "--sink", sink, "--full", "--dir", directory, "--plugin-path", Path(BUILD) / "plugins")
                self.assertNotIn("same setting", done.stdout + done.stderr)
                text = (Path(directory) / f"connectors.d/{name}.toml").read_text(encoding="utf-8")
                self.assertEqual(deprecated_settings(tomllib.loads(text).get("plugin_config", {}), keys), [])
                offered = re.findall(r"^#([\w.]+) = ", text.partition("[plugin_config]")[2], re.MULTILINE)
                self.assertEqual([key for key in offered if keys.get(key, {}).get("deprecated")], [])

    def test_network_connectors_say_what_they_were_tested_with(self):
        for name in self.folders.keys() - LOCAL:
            with self.subTest(name):
                page = (self.folders[name] / "README.md").read_text(encoding="utf-8")
                self.assertTrue(re.search(r"^## Tested with\n+[^#\n]", page, re.MULTILINE), 'README.md needs a section "Tested with"')


if __name__ == "__main__":
    main()
