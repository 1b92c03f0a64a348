# SPDX-License-Identifier: Apache-2.0
"""Job files with a sink of the matrix that takes plain records."""
import random

from tests.servers.matrix.ends import TABLE
from tests.servers.matrix.origins import PostgresPolling
from tests.support.catalogue import ndjson
from tests.support.command_line import BUILD
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.seed import choose_seed
from tests.support.waiting import wait_for

SINK = f"{TABLE}_sink"


class SinkCases:
    maxDiff = None
    destination: type
    wrong_login: dict
    refusal: str  # a part of the error for that login

    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD))
        self.end = self.destination(self.daemon, self.addCleanup)
        self.addresses = self.end.addresses()
        self.input = self.daemon.root / "input.log"
        self.input.touch()

    def job(self, source=None, **settings):
        """A setting of None is left out."""
        settings = {name: value for name, value in (self.addresses | settings).items() if value is not None}
        source = source or job_section("source", "file_source", paths=[self.input])
        self.daemon.deploy(TABLE, "edition = 3\n" + source + job_section("sink", f"{self.end.plugin}_sink", **settings))

    def from_postgres(self, columns):
        """Returns the origin and its section of the job."""
        origin = PostgresPolling(self.daemon, self.addCleanup)
        origin.columns = f"updated_at timestamptz NOT NULL DEFAULT now(), {columns}"
        return origin, origin.section("source")

    def append(self, rows):
        with self.input.open("a", encoding="utf-8") as file:
            file.write(rows if isinstance(rows, str) else ndjson(rows))

    def drain(self, rows=()):
        self.append(rows)
        self.assertEqual(self.daemon.spawn("--until-drained", "--strict").wait(180), 0, self.daemon.log_tail())

    def committed(self):
        return sum(part["in"] - part["pending"] for part in self.daemon.status(SINK)["partitions"])

    def dead_letters(self, rows):
        """Starts the daemon, and returns the text of each dead letter."""
        self.append(rows)
        self.daemon.start()
        wait_for(lambda: self.committed() == len(self.input.read_bytes().splitlines()), "the sink to commit", interval=0.2)
        listed = self.daemon.command("dlq", "list", SINK).splitlines()[1:]
        return [self.daemon.command("dlq", "show", SINK, line.split()[0]).replace("\n", "") for line in listed]

    def test_kills_of_the_daemon_and_the_server_lose_and_repeat_nothing(self):
        chance, sent = random.Random(choose_seed()), []
        self.job(rate_limit={"records_per_second": 200}, batching={"max_records": 20, "flush_interval": "100ms"}, restart={"max_delay": "1s"})
        self.daemon.start()
        for victim in chance.sample(["daemon", "server"], counts=[3, 2], k=5):
            goal = len(sent) + chance.randrange(1, 150)
            sent += [{"id": n, "text": f'Zürich 😀 "{n}"\\'} for n in range(len(sent), len(sent) + 400)]
            self.append(sent[-400:])
            wait_for(lambda goal=goal: self.committed() >= goal, "progress", 180, chance.uniform(0.02, 0.1))
            if victim == "server":
                self.end.server.stop()
                self.end.server.start()
            else:
                self.daemon.kill()
                self.daemon.start()
        wait_for(lambda: self.committed() >= len(sent), "every record", 180, 0.2)
        stored = sorted((row["id"], row["text"]) for row in self.end.rows())
        self.assertTrue(stored == [(row["id"], row["text"]) for row in sent], f"{len(stored)} rows, {len(set(stored))} distinct, of {len(sent)}")

    def test_the_connectivity_check_finds_a_wrong_login(self):
        self.job(**self.wrong_login)
        self.assertRegex(self.daemon.cli("doctor", code=1), f"{SINK} +FAILED.*{self.refusal}")


class AppendingSinkCases(SinkCases):
    def test_check_refuses_change_events(self):
        for plugin, url in ("postgres_cdc_source", "postgres://localhost/shop"), ("mongodb_source", "mongodb://localhost"):
            self.job(job_section("source", plugin, url=url, transforms=[{"type": "add_fields", "fields": {"a": 1}}]))
            self.assertIn("cannot apply deletes", self.daemon.cli("check", code=5))
