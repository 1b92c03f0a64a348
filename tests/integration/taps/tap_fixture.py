# SPDX-License-Identifier: Apache-2.0
"""Connectors that run scripted_tap.py, and what they stored."""
import json
import sys
import unittest
from pathlib import Path

from tests.support.command_line import BUILD
from tests.support.connector_files import connector, toml
from tests.support.daemon import ApiError, Daemon
from tests.support.waiting import wait_for

SCRIPTED_TAP = [sys.executable, "-IS", str(Path(__file__).with_name("scripted_tap.py"))]


def tap_file(key, plugin, top="", **settings):
    return connector(key, plugin, f"{key}/state", top, "\n".join(f"{name} = {toml(value)}" for name, value in settings.items()))


def mirror_file(key, server, top=""):
    """The sink KEY_out, which mirrors the streams of the tap `key` into the schema `key` of a PostgreSQL."""
    text = connector(f"{key}_out", "postgres_sink", f"{key}/*", top, f'connection = "{server.uri("postgres")}"\nmode = "cdc"\ncreate_tables = true\nschema = "{key}"')
    return text.replace("topic =", "topic_pattern =")


class Job:
    """One source connector, whose stream has the connector's key as its name."""

    def __init__(self, daemon, key):
        self.daemon, self.key = daemon, key

    def why(self):
        return self.daemon.get(f"connectors/{self.key}/why")

    def conditions(self):
        return {condition["code"]: condition for condition in self.why()["conditions"]}

    def finished(self):
        wait_for(lambda: "source.run_finished" in self.conditions(), f"a successful run of {self.key}")
        return self

    def delivered(self):
        """Waits until the sink of mirror_file has committed all records, and returns its conditions."""
        def is_done():
            topics = [topic for topic in self.daemon.get("topics")["topics"] if topic["name"].startswith(f"{self.key}/")]
            committed = sum(partition["committed_next"] for partition in self.daemon.status(f"{self.key}_out")["partitions"])
            return committed >= sum(partition["next_offset"] for topic in topics for partition in topic["partitions"])

        wait_for(is_done, f"the sink of {self.key}")
        return Job(self.daemon, f"{self.key}_out").conditions()

    def error(self):
        return wait_for(lambda: self.why()["last_error"], f"an error of {self.key}")

    def records(self, topic):
        out, offset = [], 0
        try:
            while page := self.daemon.request("GET", f"topics/{self.key}/{topic}/records?limit=10000&offset={offset}"):
                out += map(json.loads, page.removesuffix("\n").split("\n"))
                offset = out[-1]["offset"] + 1
        except ApiError as error:
            if error.status != 404:
                raise
        return out

    def ids(self, topic):
        return [json.loads(record["payload"])["id"] for record in self.records(topic)]


class Tap(Job):
    def __init__(self, daemon, key, plugin, discover, runs):
        super().__init__(daemon, key)
        self.plugin, self.directory = plugin, daemon.root / "taps" / key
        self.command = [*SCRIPTED_TAP, str(self.directory)]
        self.directory.mkdir(parents=True)
        for name in ("calls", "pids", "progress"):
            (self.directory / name).touch()
        self.discover = discover
        self.script(*runs)

    def script(self, *runs):
        (self.directory / "script.new").write_text(json.dumps({"discover": self.discover, "runs": runs}))
        (self.directory / "script.new").rename(self.directory / "script.json")

    def configure(self, top="", **settings):
        self.daemon.deploy(self.key, tap_file(self.key, self.plugin, top, **{"command": self.command, **settings}))
        return self

    def lines(self, name):
        return (self.directory / name).read_text().split("\n")[:-1]

    def call(self, number):
        """What run `number` was given, with its files parsed."""
        wait_for(lambda: len(self.lines("calls")) > number, f"run {number} of {self.key}")
        call = json.loads(self.lines("calls")[number])
        return call | {name: json.loads(call[name]) for name in ("config", "catalog", "properties", "state") if name in call}


class TapTest(unittest.TestCase):
    plugin = ""
    discover = ()

    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD))

    def tap(self, key, *runs, discover=None, top="", **settings):
        return Tap(self.daemon, key, self.plugin, self.discover if discover is None else discover, runs).configure(top, **settings)

    def assert_fails(self, tap, code, text=""):
        with self.subTest(tap.key):
            error = tap.error()
            self.assertEqual(error["code"], code, error)
            self.assertIn(text, error["text"])
            self.assertNotIn("source.run_finished", tap.conditions())
