# SPDX-License-Identifier: Apache-2.0
"""Plays the story through jobs of edition 4. Each answer is the source's, or the job says why it is not.

Each group of cells is a class, and has a CTest entry. Usage: BUILD [GROUP...] [-k CELL], with sdk/python in PYTHONPATH.
"""
import json
import os
import re
import unittest
from datetime import timedelta

from tests.servers.matrix.ends import PARQUET_LIBRARIES, TABLE
from tests.servers.story import judges as to
from tests.servers.story import players as of
from tests.servers.story import results
from tests.servers.story.story import ACTS, BACKLOG, EDITS, QUESTIONS
from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

PATIENCE = float(os.environ.get("SLUICE_TEST_TIMEOUT", 240))
# The texts of `check`, by their names in results.tsv.
REMARKS = {"does not send deletes or rows that are written at or before its cursor": "no_deletes_or_late_rows",
           "does not send deletes": "no_deletes", "does not send updates or deletes": "no_edits", "writes a log, not a table": "log_of_rows",
           "produces change events, but": "refused"}
# The answers that each remark or condition explains.
EXPLAINED = {"no_deletes": {"delete"}, "no_deletes_or_late_rows": {"delete"}, "no_edits": EDITS,
             "log_of_rows": set(QUESTIONS), "value.rounded": {"text"}}


def sink(destination):
    return [(of.PostgresChanges, destination), (of.Log, destination)]


def source(origin, *own_kind):
    return [(origin, destination) for destination in (to.Postgres, *own_kind)]


GROUPS = {
    "postgres": [*sink(to.Postgres), *source(of.PostgresPolling), *source(of.Csv), *source(of.Singer), *source(of.Airbyte)],
    "mysql": [*sink(to.Mysql), *source(of.MysqlChanges, to.Mysql), *source(of.MysqlPolling, to.Mysql)],
    "sqlite": [*sink(to.Sqlite), *source(of.Sqlite, to.Sqlite)],
    "clickhouse": sink(to.Clickhouse),
    "mongodb": [*sink(to.Mongodb), *source(of.Mongodb, to.Mongodb)],
    "opensearch": [*sink(to.Elasticsearch), *source(of.Elasticsearch), (of.MappedElasticsearch, to.Elasticsearch)],
    "iceberg": sink(to.Iceberg),
    "parquet": sink(to.Parquet),
    "s3": [*sink(to.S3), *source(of.S3, to.S3)],
    "kafka": [*sink(to.Kafka), *source(of.Kafka, to.Kafka)],
    "http": [*sink(to.Http), *source(of.Http, to.Http), *source(of.Webhook, to.Http)],
    "influxdb": [*sink(to.InfluxdbWithTime), *source(of.Influxdb, to.Influxdb)],
    "queues": [*sink(to.Mqtt), *sink(to.Nats), *sink(to.Redis), *source(of.Mqtt, to.Mqtt), *source(of.Nats, to.Nats), *source(of.Redis, to.Redis),
               *source(of.Syslog)],
    "nats": [*sink(to.CoreNats), *source(of.CoreNats, to.CoreNats)],
    "amqp": [*sink(to.Amqp), *source(of.Amqp, to.Amqp)],
    "listeners": [*source(of.Beats), *source(of.Forward), *source(of.Lines)],
    "local": [*sink(to.File), *sink(to.Stdout)],
    "loki": sink(to.Loki),
    "otlp": [*sink(to.Otlp), *source(of.OtlpSdk, to.Otlp)],
    "delta": sink(to.Delta),
    "meilisearch": sink(to.Meilisearch),
}


class Cell(unittest.TestCase):
    maxDiff = None

    def drain(self):
        if self.daemon.spawn("--until-drained", "--strict", "--idle-seconds", "2").wait(PATIENCE) != 0:
            self.said.add("strict_fails")
        self.said.update(re.findall(r"^\S+ \w+ +\[\w+\] (\w+\.\w+): ", self.daemon.latest_log(), re.MULTILINE))

    def stream(self, act):
        daemon = self.daemon.start()
        wait_for(lambda: all(daemon.status(key)["state"] == "running" for key in self.keys), "the job to run")
        self.origin.play(act)
        self.sent += len(act.inserts)
        wait_for(lambda: daemon.delivered(self.keys[1]) >= self.sent, "the sink to commit the items")
        conditions = [found for key in self.keys for found in daemon.status(key)["conditions"]]
        self.said.update(found["code"] for found in conditions if found["severity"] != "info" or found["lasting"])
        self.assertEqual(daemon.stop(), 0, daemon.log_tail())

    def create_job(self):
        name = self.origin.name if self.origin.routes else TABLE
        self.keys, self.sent = [f"{name}_source", f"{name}_sink"], 0
        self.daemon.deploy(name, "edition = 4\n" + self.origin.section("source") + self.destination.section("sink"))
        report = json.loads(self.daemon.run("check", "--json")[1])
        messages = [remark["message"] for remark in (*report["findings"], *report["notes"])]
        self.said = {next((name for text, name in REMARKS.items() if text in message), message) for message in messages}
        return report["ok"]

    def play(self):
        for act in ACTS:
            if not self.origin.finishes:
                self.stream(act)
                continue
            self.origin.play(act)
            if act is ACTS[-1] or not self.origin.reads_once:
                self.drain()
                delivered = re.search(r"drained: \d+ read, (\d+) delivered", self.daemon.latest_log())
                self.assertGreaterEqual(int(delivered[1]) if delivered else 0, len(act.inserts), self.daemon.log_tail())

    def answers(self):
        judge, answers = self.destination.judge(self.origin), {}
        explained = set().union(*(EXPLAINED.get(remark, ()) for remark in self.said))
        for question, (ask, expected) in QUESTIONS.items():
            if question in self.origin.lacks:
                continue
            found = ask(judge)
            if question not in explained:
                self.assertEqual(found, expected, f"{question} is silently wrong:\n{self.daemon.log_tail()}")
            answers[question] = "explained" if found != expected else "replayed" if getattr(judge, "has_changes", False) else "equal"
        return answers

    def check(self, origin, destination):
        self.daemon = self.enterContext(Daemon(BUILD))
        self.origin, self.destination = origin(self.daemon, self.addCleanup), destination(self.daemon, self.addCleanup)
        answers = {}
        if self.create_job():
            self.play()
            answers = self.answers()
        result = {"player": origin.__name__, "judge": destination.__name__, "source": f"{origin.plugin}_source", "sink": f"{destination.plugin}_sink",
                  **{question: answers.get(question, "-") for question in QUESTIONS}, "said": " ".join(sorted(self.said)) or "-"}
        if "SLUICE_UPDATE_STORY" in os.environ:
            results.store(result)
        self.assertEqual(result, results.read().get(results.cell_of(result)), self.daemon.log_tail())

    def check_backlog(self, destination):
        """An old event keeps its time and its origin, and the job has nothing to say."""
        self.daemon = self.enterContext(Daemon(BUILD))
        logs, end = of.AccessLogs(self.daemon, self.addCleanup), destination(self.daemon, self.addCleanup)
        self.daemon.deploy(TABLE, "edition = 4\n" + logs.steps + logs.section("source") + end.section("sink"))
        logs.write_backlog()
        self.said = set()
        self.drain()
        self.assertEqual(self.said, set(), self.daemon.log_tail())
        moments = [at + timedelta(seconds=shift) for at in BACKLOG.values() for shift in (-1, 1)]
        self.assertEqual([sorted(map(int, end.later(logs, moment))) for moment in moments], [[1, 2], [2], [2], []])
        self.assertEqual([list(map(int, end.from_file(logs, logs.path(key)))) for key in BACKLOG], [[1], [2]])


class Coverage(unittest.TestCase):
    def test_each_result_has_a_cell(self):
        cells = {(origin.__name__, destination.__name__) for group in GROUPS.values() for origin, destination in group}
        self.assertEqual(set(results.read()), cells)


def group_class(name, cells):
    def test_of(origin, destination):
        return lambda self: self.check(origin, destination)

    def backlog_test_of(destination):
        return lambda self: self.check_backlog(destination)

    tests = {f"test_{origin.__name__}_to_{destination.__name__}": test_of(origin, destination) for origin, destination in cells}
    # The backlog needs no settings for its time.
    sinks = [to.Influxdb if destination is to.InfluxdbWithTime else destination for origin, destination in cells if origin is of.Log]
    return type(name, (Cell,), tests | {f"test_backlog_to_{destination.__name__}": backlog_test_of(destination) for destination in sinks})


globals().update({name: group_class(name, cells) for name, cells in GROUPS.items()})

if __name__ == "__main__":
    os.environ |= {"LD_LIBRARY_PATH": str(PARQUET_LIBRARIES)}
    main()
