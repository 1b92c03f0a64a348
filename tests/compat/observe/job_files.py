# SPDX-License-Identifier: Apache-2.0
"""Job files: their commands, routes and derived names. Also `sluice plugin install`."""
import os

from tests.support.demo import DemoDaemon

from .observer import Observer

JOB = '[source]\nplugin = "random_source"\ncount = 5\n[sink]\nplugin = "null_sink"\n'
LINES = """edition = 3
source = { plugin = "file_source", paths = ["app.log"] }
sinks.event = { plugin = "file_sink", path = "event.json", format = "ndjson" }
sinks.record = { plugin = "file_sink", path = "record.json", format = "ndjson", record_envelope = true }
"""
POSTED = {"name": "posted", "source": {"plugin": "random_source", "count": 5}, "sink": {"plugin": "null_sink"}}


class JobFiles(Observer):
    def commands(self):
        root = self.daemon.root
        self.cli("init --source file --sink sqlite --job orders --dir new")
        self.facts["init: job file"] |= {path.name for path in root.glob("new/*.toml")}
        self.daemon.write("numbers.toml", JOB)
        self.cli("check numbers.toml --expand")
        self.exit_code("one-off job file", "run", "numbers.toml", "--until-drained", "--strict")
        self.facts["job file: data directories"] |= {str(path.parent.relative_to(root)) for path in root.glob("*/*/format")}
        self.exit_code("command for a stopped job", "status", "--config", "numbers.toml")

    def routes(self):
        self.daemon.start()
        self.http("POST", "/api/v1/jobs/plan", {"job": POSTED})
        self.http("POST", "/api/v1/jobs/test", {"job": POSTED, "end": "sink"})
        self.http("POST", "/api/v1/jobs", {"job": POSTED})
        for key in "posted_sink", "filed_sink":
            self.await_count(key, "delivered", 5)
        self.http("POST", "/api/v1/connectors/filed_sink/flush", {})
        self.facts["job file: connectors"] |= {row["key"] for row in self.daemon.get("connectors")["connectors"]}
        self.facts["job file: topics"] |= {row["name"] for row in self.daemon.get("topics")["topics"] if not row["name"].startswith(("_", "dlq/"))}
        for action, state in ("pause", "paused"), ("resume", "running"):
            self.cli(f"connector {action} filed")
            self.await_state("filed_sink", state)
        self.daemon.stop()

    def events(self):
        """Runs a directory of two jobs. One writes a log line as an event, and as a whole record."""
        self.cli("init lines --source file --sink file --dir started")
        (self.daemon.root / "several").mkdir()
        for name, text in ("lines.toml", LINES), ("counts.toml", JOB), ("app.log", "a line\n"):
            self.daemon.write(f"several/{name}", text)
        self.exit_code("one-off directory of jobs", "run", "several", "--until-drained", "--strict")
        self.facts["directory of jobs: data directories"] |= {path.parent.name for path in self.daemon.root.glob("several/sluice-data/*/format")}
        for name in "event", "record":
            self.facts.note_json(f"edition 3: a line as {name}", "lines", self.daemon.read(f"several/{name}.json"))

    def install(self):
        self.run("new", "sink", "script", "--lang", "python")
        self.cli("plugin install script --plugin-path installed")


def observe(facts):
    with DemoDaemon({"filed": JOB}, 'runtime_dir = "run"') as daemon:
        variables = {"XDG_STATE_HOME": str(daemon.root / "state"), "RUNTIME_DIRECTORY": str(daemon.root), "SLUICE__HTTP__ADDRESS": "127.0.0.1:0"}
        scenario = JobFiles(facts, daemon, os.environ | variables)
        scenario.commands()
        scenario.routes()
        scenario.events()
        scenario.install()
