# SPDX-License-Identifier: Apache-2.0
"""A daemon that runs the job of `sluice init`."""
import contextlib
import dataclasses
import fcntl
import http.client
import json
import subprocess
import time
import tomllib
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from .destination import Destination
from .processes import Process, SuiteError, run
from .sources import Source

Json = dict[str, Any]
_FLUSH_SECONDS = 1.0


@dataclasses.dataclass
class Product:
    program: str
    plugin_paths: Sequence[Path]


@dataclasses.dataclass
class Status:
    """Tables are named without their schema."""

    source_states: dict[str, str]
    sink_states: dict[str, str]
    complaints: list[str]  # warnings, errors and dead letters


def _toml(value: object) -> str:
    if isinstance(value, Mapping):
        return "{ " + ", ".join(f"{_toml(name)} = {_toml(item)}" for name, item in value.items()) + " }"
    if isinstance(value, list | tuple):
        return "[" + ", ".join(map(_toml, value)) + "]"
    return json.dumps(str(value) if isinstance(value, Path) else value, ensure_ascii=False)


def _merged(base: Mapping[str, Any], changes: Mapping[str, Any]) -> Json:
    result = dict(base)
    for name, value in changes.items():
        result[name] = _merged(base.get(name, {}), value) if isinstance(value, Mapping) else value
    return {name: value for name, value in result.items() if value is not None}


def _edit(path: Path, changes: Mapping[str, Any]) -> Json:
    document = _merged(tomllib.loads(path.read_text(encoding="utf-8")), changes)
    path.chmod(0o600)
    path.write_text("".join(f"{name} = {_toml(value)}\n" for name, value in document.items()), encoding="utf-8")
    return document


class Job:
    def __init__(self, product: Product, directory: Path, source: Source, database: str, destination: Destination) -> None:
        self.program, self.directory = product.program, directory
        self.process: Process | None = None
        self.next_flush = 0.0
        self.misfit_columns = destination.misfit_columns
        run([self.program, "init", "--source", source.plugin, "--sink", destination.plugin, "--dir", directory,
             *(f"--plugin-path={path}" for path in product.plugin_paths)])
        own: Json = {"plugins": {"path": list(product.plugin_paths)}} if product.plugin_paths else {}
        _edit(directory / "sluice.toml", _merged(own | {"http": {"address": "127.0.0.1:0"}}, destination.daemon_options))
        self.files = {tomllib.loads(path.read_text(encoding="utf-8"))["type"]: path for path in directory.glob("connectors.d/*.toml")}
        self.source_key = _edit(self.files["source"], {"plugin_config": source.settings(database)})["key"]
        self.sink_key = self.point_at(destination)

    def point_at(self, destination: Destination) -> str:
        return str(_edit(self.files["sink"], {**destination.connector_options, "plugin_config": destination.settings()})["key"])

    def start(self) -> None:
        (self.directory / "data/http.port").unlink(missing_ok=True)
        self.process = Process([self.program, "run"], self.directory)
        self.process.wait_until(self.status)

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            with contextlib.suppress(FileNotFoundError), (self.directory / "data/LOCK").open("rb") as lock:
                fcntl.flock(lock, fcntl.LOCK_EX)  # a child of the daemon may outlive it for a moment

    def log_tail(self) -> str:
        return self.process.log_tail() if self.process else ""

    def command(self, *words: str) -> "subprocess.CompletedProcess[str]":
        return subprocess.run([self.program, *words], cwd=self.directory, capture_output=True, encoding="utf-8", check=False)

    def flush(self) -> None:
        """A sink may buffer rows for minutes. Call this while waiting for them."""
        if time.monotonic() >= self.next_flush:
            with contextlib.suppress(SuiteError):  # an older daemon lacks the route
                self.request("POST", f"connectors/{self.sink_key}/flush", "{}")
            self.next_flush = time.monotonic() + _FLUSH_SECONDS

    def get(self, path: str) -> Json:
        return self.request("GET", path)

    def request(self, method: str, path: str, body: str | None = None) -> Json:
        if self.process:
            self.process.require_running()
        port = (self.directory / "data/http.port").read_text().strip()
        connection = http.client.HTTPConnection("127.0.0.1", int(port or 0), timeout=120)
        try:
            connection.request(method, f"/api/v1/{path}", body, {"Content-Type": "application/json", "X-Sluice-Request": "conformance"})
            response = connection.getresponse()
            if response.status != 200:
                raise SuiteError(f"{method} {path}: {response.status} {response.read()!r}")
            return dict(json.load(response))
        finally:
            connection.close()

    def status(self) -> Status:
        states, complaints = [], []
        for key in (self.source_key, self.sink_key):
            status = self.get(f"connectors/{key}")
            states.append({table["name"].split(".")[-1]: table["state"] for table in status.get("tables") or []})
            complaints += [f"{key}: {found['code']} {found.get('subject') or ''}: {found['text']}"
                           for found in status["conditions"] if found["severity"] != "info"
                           and not (found["code"] == "value.replaced" and found["subject"].endswith(self.misfit_columns))]
            if status["state"] != "running":
                complaints.append(f"{key} is {status['state']}: {status.get('last_error') or ''}")
        complaints += [f"{topic['name']} has dead letters" for topic in self.get("topics")["topics"]
                       if topic["name"].startswith("dlq/dlq.") and any(partition["records"] for partition in topic["partitions"])]
        return Status(states[0], states[1], complaints)
