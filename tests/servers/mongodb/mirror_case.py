# SPDX-License-Identifier: Apache-2.0
"""Mirrors a MongoDB database with job files, and reads each target with its own client."""
import importlib
import json
import os
import re
import unittest
from collections import Counter
from typing import Any

from tests.servers.mongodb.documents import Reader, comparable, stored_bson
from tests.support.command_line import BUILD
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.waiting import Timeout, wait_for


class Target:
    """A database of the server `system`, whose tables have the column `doc`."""

    def __init__(self, system: str, daemon: Daemon) -> None:
        self.system, self.name = system, "m" + os.urandom(6).hex()
        self.is_plain = True  # as from edition 4
        self.client = importlib.import_module(f"tests.servers.mirror_conformance.{system}").Adapter(self.name, daemon.root)

    def section(self, table: str = "sink") -> str:
        return job_section(table, self.client.plugin, **self.client.settings(), **({"replace_nul": True} if self.system == "postgres" else {}))

    def documents(self, table: str) -> list[Any]:
        if self.system == "mongodb":
            return stored_bson(self.client.database[table])
        if self.system == "postgres":
            found = [row["doc"] for row in self.client.sql(f'SELECT doc::text FROM "{table}"')]
        elif self.system == "clickhouse":
            found = self.client.query(f"SELECT doc FROM {self.name}.`{table}` FORMAT TSVRaw").split("\n")[:-1]
        else:
            stored = next(name for name in self.client.tables() if re.search(rf"(^|[._]){table}$", str(name)))
            found = [row["doc"] for row in self.client.rows(stored)]
        return list(map(comparable, found))

    def differences(self, collection: Any) -> list[str]:
        """The start of each document that only one side has."""
        wanted: list[Any] = stored_bson(collection)
        if self.system != "mongodb":
            wanted = [comparable(Reader(raw, self.is_plain).document()) for raw in wanted]
        source, target = Counter(wanted), Counter(self.documents(collection.name))
        return [f"{side} {document[:1500]!r}" for side, found in (("missing", source - target), ("extra", target - source)) for document in found]


class MirrorCase(unittest.TestCase):
    """A subclass sets `db` and `source`, the settings that address it."""

    db: Any
    source: dict[str, object]

    def setUp(self) -> None:
        self.daemon = self.enterContext(Daemon(BUILD))

    def job(self, target: Target, name: str = "", edition: int = 3, **settings: object) -> None:
        target.is_plain = edition >= 4
        text = f"edition = {edition}\n" + job_section("source", "mongodb_source", **self.source | settings) + target.section()
        self.daemon.deploy(name or target.system, text)

    def mirror(self, *systems: str, **settings: object) -> list[Target]:
        """Writes a job for each system, under its name."""
        targets = [Target(system, self.daemon) for system in systems]
        for target in targets:
            self.job(target, **settings)  # type: ignore[arg-type]
        return targets

    def drain(self, code: int = 0) -> str:
        return self.daemon.cli("run", "--until-drained", code=code)

    def assert_equal(self, targets: list[Target], *collections: str) -> None:
        for target in targets:
            for name in collections or self.db.list_collection_names():
                self.assertEqual(target.differences(self.db[name])[:4], [], f"{name} in {target.system}")

    def await_equal(self, targets: list[Target], *collections: str) -> None:
        def are_equal() -> bool:
            self.assert_equal(targets, *collections)
            return True

        try:
            wait_for(are_equal, "equal copies", float(os.environ.get("SLUICE_TEST_TIMEOUT", "120")), interval=1, tolerate=(Exception,))
        except Timeout as error:
            error.add_note(self.daemon.output("status") + self.daemon.log_tail())
            raise

    def await_streaming(self, job: str, *tables: str) -> None:
        def states(end: str) -> dict[str, str]:
            return {table["name"]: table["state"] for table in self.daemon.status(f"{job}_{end}")["tables"]}

        wait_for(lambda: all(states(end).get(name) == "streaming" for end in ("source", "sink") for name in tables), f"{tables} to stream", interval=0.2)

    def problems(self, job: str) -> list[str]:
        conditions = [each for end in ("source", "sink") for each in self.daemon.status(f"{job}_{end}")["conditions"]]
        return sorted(each["code"] for each in conditions if each["severity"] != "info")

    def verify(self, job: str, *options: str) -> Any:
        return json.loads(self.daemon.run("mirror", "verify", job, "--json", *options)[1])
