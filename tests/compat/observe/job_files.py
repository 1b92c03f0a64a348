# SPDX-License-Identifier: Apache-2.0
"""Job files: their commands, routes and derived names. Also `sluice plugin install`."""
import os

from tests.support.demo import DemoDaemon

from .observer import Observer

JOB = '[source]\nplugin = "random_source"\ncount = 5\n[sink]\nplugin = "null_sink"\n'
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
        self.daemon.stop()

    def install(self):
        self.run("new", "sink", "script", "--lang", "python")
        self.cli("plugin install script --plugin-path installed")


def observe(facts):
    with DemoDaemon({"filed": JOB}, 'runtime_dir = "run"') as daemon:
        scenario = JobFiles(facts, daemon, os.environ | {"RUNTIME_DIRECTORY": str(daemon.root), "SLUICE__HTTP__ADDRESS": "127.0.0.1:0"})
        scenario.commands()
        scenario.routes()
        scenario.install()
