# SPDX-License-Identifier: Apache-2.0
"""Sends commands and requests to one daemon and records the shape of the responses."""
import json
import subprocess

from tests.support.command_line import PROGRAM
from tests.support.waiting import wait_for

SECONDS = 120


class Observer:
    def __init__(self, facts, daemon, environment=None):
        self.facts = facts
        self.daemon = daemon
        self.environment = environment

    def run(self, *words, stdin=""):
        return subprocess.run([PROGRAM, *words], cwd=self.daemon.root, env=self.environment, input=stdin, capture_output=True, text=True, timeout=SECONDS)

    def cli(self, command, stdin="", subject=None):
        """`subject` names a command whose arguments differ between runs."""
        done = self.run(*command.split(), "--json", stdin=stdin)
        self.facts.note_json(f"sluice {subject or command} --json", f"exit={done.returncode}", done.stdout or done.stderr)
        return done.stdout

    def exit_code(self, situation, *words):
        self.facts[f"exit code: {situation}"].add(str(self.run(*words).returncode))

    def http(self, method, path, body=None):
        """A body that is not a string is sent as JSON."""
        payload = body if body is None or isinstance(body, str) else json.dumps(body)
        status, headers, text = self.daemon.http(method, path, payload, {"Content-Type": "application/json", "X-Sluice-Request": "test"})
        self.facts.note_json(f"{method} {path}", f"status={status}", text)
        self.facts[f"{method} {path}"] |= {name for name in headers if name.startswith("Sluice-")}
        return text

    def metrics(self):
        return self.daemon.http("GET", "/metrics")[2]

    def status(self, key):
        return self.daemon.get(f"/api/v1/connectors/{key}")

    def await_state(self, key, state):
        wait_for(lambda: self.status(key)["state"] == state, f"{state} connector {key}", SECONDS)

    def await_count(self, key, outcome, count):
        wait_for(lambda: sum(p["accounting"][outcome] for p in self.status(key)["partitions"]) == count, f"{count} {outcome} by {key}", SECONDS)
