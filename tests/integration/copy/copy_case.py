# SPDX-License-Identifier: Apache-2.0
"""Runs `sluice copy` in a scratch directory, beside a PostgreSQL server with the empty databases `shop` and `warehouse`."""
import json
import os
import shlex
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.support.command_line import PROGRAM, SOURCE
from tests.support.postgres_server import Postgres

SHOP, WAREHOUSE = "postgres://localhost/shop", "postgres://localhost/warehouse"


def documented_commands(page):
    """The arguments of each `sluice copy` command that starts a line of the page."""
    lines = (SOURCE / page).read_text(encoding="utf-8").splitlines()
    return [shlex.split(line, comments=True)[2:] for line in lines if line.startswith("sluice copy ")]


class CommandCase(unittest.TestCase):
    maxDiff = None

    server_variables = os.environ

    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="sluice-copy-")))
        self.env = {name: value for name, value in self.server_variables.items() if not name.startswith(("AWS_", "MYSQL_"))}
        self.env.update(XDG_STATE_HOME=str(self.root / "state"), RUNTIME_DIRECTORY=str(self.root), AWS_EC2_METADATA_DISABLED="true",
                        AWS_SHARED_CREDENTIALS_FILE=os.devnull)

    def write(self, name, content):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content.encode() if isinstance(content, str) else content)

    def start(self, *arguments, stderr=subprocess.PIPE):
        process = subprocess.Popen([PROGRAM, "copy", *arguments], cwd=self.root, env=self.env, stdin=subprocess.DEVNULL,
                                   stdout=subprocess.PIPE, stderr=stderr, text=True)
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def finish(self, process, code=0):
        out, err = process.communicate(timeout=240)
        self.assertEqual(process.returncode, code, f"{out}{err}")
        return out, err

    def copy(self, *arguments):
        """Returns the JSON summary of a copy that succeeds."""
        out, err = self.finish(self.start(*arguments, "--json"))
        self.assertEqual(err, "")
        return json.loads(out)

    def refusal(self, *arguments, code=1):
        out, err = self.finish(self.start(*arguments), code)
        self.assertEqual(out, "")
        return err

    def work_directories(self):
        return list(self.root.glob("state/sluice/copy/*"))


class CopyCase(CommandCase):
    @classmethod
    def setUpClass(cls):
        # An automatic ANALYZE is a write transaction, which makes an interrupted copy start over.
        cls.postgres = cls.enterClassContext(Postgres(autovacuum="off"))

    def setUp(self):
        self.server_variables = self.postgres.env
        super().setUp()
        for database in ("shop", "warehouse"):
            self.postgres.sql("postgres", f"DROP DATABASE IF EXISTS {database} WITH (FORCE); CREATE DATABASE {database}")

    def sql(self, script, database="shop"):
        return self.postgres.sql(database, script)
