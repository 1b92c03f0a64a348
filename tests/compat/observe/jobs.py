# SPDX-License-Identifier: Apache-2.0
"""The files and connector keys of `sluice init`, the exit code of a strict one-off job, and health."""
import tomllib

from tests.support.connector_files import connector
from tests.support.demo import DemoDaemon
from tests.support.waiting import wait_for

from .observer import SECONDS, Observer

PAIRS = [("file", "postgres"), ("postgres_cdc", "clickhouse")]
WARNING_PLUGIN = """
import sluice

class Gaps(sluice.Sink[sluice.Settings]):
    "Reports a loss when it opens."

    def open(self):
        self.context.raise_condition("gaps.lost", "rows are missing", subject="items", severity="warning")

    def write(self, batch, result):
        result.deliver_all()
"""


def job_facts(folder):
    for path in folder.rglob("*"):
        yield str(path.relative_to(folder))
        if path.match("connectors.d/*.toml"):
            yield f"key={tomllib.loads(path.read_text())['key']}"


class Jobs(Observer):
    def init(self):
        for source, sink in PAIRS:
            self.cli(f"init --source {source} --sink {sink} --dir {source}-{sink}")
            self.facts[f"init: {source} to {sink}"].update(job_facts(self.daemon.root / f"{source}-{sink}"))
        self.cli("new sink example --mirror")

    def health(self):
        self.daemon.start()
        for key, health in ("drain", "healthy"), ("gaps", "warning"):
            wait_for(lambda: self.status(key)["health"] == health, f"the health {health} of {key}", SECONDS)
            self.await_count(key, "delivered", 5)
        self.cli("status", subject="status (with a warning)")
        self.cli("connector status gaps")
        self.facts.note_metrics(self.metrics(), ("sluice_connector_health", "sluice_connector_conditions"))
        self.cli("connector acknowledge gaps gaps.lost")
        wait_for(lambda: self.status("gaps")["health"] == "healthy", "the end of the warning", SECONDS)
        self.daemon.stop()

    def one_off(self):
        self.exit_code("strict one-off job with a warning", "run", "--until-drained", "--strict")


def observe(facts):
    files = {"numbers": connector("numbers", "random_source", "s/t", config="count = 5"), "drain": connector("drain", "null_sink", "s/t"),
             "gaps": 'key = "gaps"\ntype = "sink"\nplugin = "../gaps.py"\nstreams = [{ stream = "s", topic = "t" }]\n'}
    with DemoDaemon(files, 'runtime_dir = "run"') as daemon:
        daemon.write("gaps.py", WARNING_PLUGIN)
        scenario = Jobs(facts, daemon)
        scenario.init()
        scenario.health()
        scenario.one_off()
