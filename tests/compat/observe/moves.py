# SPDX-License-Identifier: Apache-2.0
"""The moves of `sluice copy --with-schema`, and the routes that list a job's tables. Starts PostgreSQL."""
import signal
import subprocess

from tests.support.command_line import PROGRAM
from tests.support.demo import DemoDaemon
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for

from .observer import SECONDS, Observer

SHOP = "postgres://127.0.0.1/shop"
SCHEMA = "CREATE TABLE items (id serial PRIMARY KEY, name text UNIQUE); INSERT INTO items (name) VALUES ('tea'); ANALYZE items"


class Moves(Observer):
    def one_off(self):
        for options in "--dry-run", "--with-schema":
            self.cli(f"copy {SHOP} postgres://127.0.0.1/moved {options}")
        self.cli(f"copy {SHOP} items.csv --table items")

    def followed(self):
        command, log = f"copy {SHOP} postgres://127.0.0.1/followed --with-schema --follow", self.daemon.root / "follow.log"
        with log.open("w") as errors, subprocess.Popen([PROGRAM, *command.split(), "--json"], cwd=self.daemon.root, env=self.environment,
                                                       stdout=subprocess.PIPE, stderr=errors, text=True) as process:
            try:
                wait_for(lambda: process.poll() is not None or "Ready to finish" in log.read_text(), "a move that is ready", SECONDS)
                self.exit_code("the same copy is running", *command.split())
                process.send_signal(signal.SIGINT)
                output = process.communicate(timeout=SECONDS)[0]
            finally:
                process.kill()
        self.facts.note_json(f"sluice {command} --json", f"exit={process.returncode}", output)
        self.cli(f"{command} --finish")

    def tables(self, server):
        source = {"plugin": "postgres_cdc_source", "connection": server.uri("shop"), "password": server.env["PGPASSWORD"]}
        job = {"name": "shop", "source": source, "sink": {"plugin": "null_sink"}}
        self.daemon.start()
        self.http("POST", "/api/v1/jobs/tables", {"job": job})
        self.http("POST", "/api/v1/jobs/rows", {"job": job, "schema": "public", "table": "items"})


def observe(facts):
    with Postgres() as server, DemoDaemon({}, 'runtime_dir = "run"') as daemon:
        server.sql("postgres", "CREATE DATABASE shop; CREATE DATABASE moved; CREATE DATABASE followed")
        server.sql("shop", SCHEMA)
        scenario = Moves(facts, daemon, server.env | {"XDG_STATE_HOME": str(daemon.root / "state"), "RUNTIME_DIRECTORY": str(daemon.root)})
        scenario.one_off()
        scenario.followed()
        scenario.tables(server)
