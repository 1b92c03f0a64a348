# SPDX-License-Identifier: Apache-2.0
"""Each connector with a server recovers, with its default timeouts, after a proxy resets or stalls its connections.

Each group of rows is a class, and has a CTest entry. trips_test.py uses the same rows.
Usage: BUILD [GROUP...], with sdk/python in PYTHONPATH.
"""
import itertools
import os
import unittest
from typing import NamedTuple

from tests.servers.matrix import destinations as to
from tests.servers.matrix import origins as of
from tests.servers.matrix.ends import KafkaServer
from tests.servers.matrix.proxied_job import PATIENCE, ROW_BYTES, ProxiedJob, run_together
from tests.servers.mirror_conformance.servers import shared
from tests.servers.otlp.ends import Otlp, OtlpAgent, PostgresLogs
from tests.support.command_line import SOURCE, main
from tests.support.faulty_proxy import FaultyProxy
from tests.support.ports import reserve_port
from tests.support.seed import choose_seed
from tests.support.waiting import wait_for

LOAD_ROWS, LATER_ROWS = 2000, 500
WITHOUT_SERVER = {"airbyte_source", "file_source", "random_source", "singer_source", "sqlite_sink", "sqlite_source", "syslog_source", "webhook_source",
                  "beats_source", "forward_source", "lines_source", "file_sink", "null_sink", "stdout_sink"}


class Row(NamedTuple):
    plugin: str
    origin: type
    destination: type
    may_repeat: bool
    loss_code: str = ""  # of the condition that must report the rows that a protocol without acknowledgements loses


def source(origin, may_repeat=False, loss_code=""):
    return Row(f"{origin.plugin}_source", origin, to.Postgres, may_repeat, loss_code)


def sink(destination, origin=of.Csv, may_repeat=False):
    return Row(f"{destination.plugin}_sink", origin, destination, may_repeat)


def sink_and_mirror(destination, changes=of.PostgresChanges):
    return [sink(destination), sink(destination, changes)]


GROUPS = {
    "postgres": [source(of.PostgresPolling), source(of.PostgresChanges), *sink_and_mirror(to.Postgres, of.MysqlChanges)],
    "mysql": [source(of.MysqlPolling), source(of.MysqlChanges), *sink_and_mirror(to.Mysql)],
    "clickhouse": sink_and_mirror(to.Clickhouse),
    "mongodb": [source(of.Mongodb, may_repeat=True), source(of.MongodbTables), *sink_and_mirror(to.Mongodb)],
    "opensearch": [source(of.Elasticsearch), *sink_and_mirror(to.Elasticsearch)],
    "iceberg": sink_and_mirror(to.Iceberg),
    "s3": [source(of.S3), sink(to.S3)],
    "kafka": [source(of.Kafka), sink(to.Kafka, may_repeat=True)],
    "http": [source(of.Http), source(of.Influxdb, may_repeat=True), sink(to.Http, may_repeat=True), sink(to.Influxdb)],
    "queues": [*(source(origin, may_repeat=True) for origin in (of.Mqtt, of.Nats, of.Redis)),
               sink(to.Mqtt, may_repeat=True), sink(to.Nats), sink(to.Redis, may_repeat=True)],
    "nats": [source(of.CoreNats, loss_code="nats.subscription_lost"), sink(to.CoreNats)],
    "amqp": [source(of.Amqp, may_repeat=True), sink(to.Amqp, may_repeat=True)],
    "delta": [sink(to.Delta)],
    "loki": [sink(to.Loki)],
    "otlp": [Row("otlp_source", OtlpAgent, PostgresLogs, may_repeat=True), sink(Otlp, may_repeat=True)],
    "meilisearch": [sink(to.Meilisearch)],
}


def idle(job, fault):
    fault(job.proxy)


def under_load(job, fault):
    job.break_after(job.random.randrange(LOAD_ROWS // 4, LOAD_ROWS * 3 // 4) * ROW_BYTES, fault)
    job.send(LOAD_ROWS)


FAULTS = list(itertools.product((FaultyProxy.reset, FaultyProxy.stall), (idle, under_load)))


def accept_reported_loss(job, code):
    """Sends rows until one arrives, and then no longer expects the earlier ones that are missing."""
    last = job.sent[-1][0]
    wait_for(lambda: job.send(1) or job.stored()[-1][0] > last, "a row after the fault", PATIENCE, 1)
    assert code in [condition["code"] for condition in job.daemon.status(job.keys[job.side])["conditions"]], "the loss was not reported"
    stored = set(job.stored())
    newest = max(stored)
    job.sent = [row for row in job.sent if row in stored or row > newest]


def recover(job, row, fault, moment):
    job.send(20)
    job.expect_rows(row.may_repeat)
    moment(job, fault)
    job.wait_for_fault()
    if row.loss_code:
        accept_reported_loss(job, row.loss_code)
    before = job.proxy.forwarded
    job.send(LATER_ROWS)
    seconds = job.expect_rows(row.may_repeat)
    assert job.proxy.forwarded - before >= LATER_ROWS * ROW_BYTES, "the rows have bypassed the proxy"
    wait_for(lambda: job.daemon.status(job.keys[job.side])["state"] == "running", "the connector to report its recovery", PATIENCE, 0.5)
    job.proxy.stall()
    assert job.daemon.stop() == 0, "the daemon did not stop cleanly with stalled connections"
    return f"recovered in {seconds:.0f} s"


class KafkaJob(ProxiedJob):
    """Takes a listener of its own, which advertises the proxy's port."""

    ports = {f"PROXIED{n}": reserve_port() for n in range(len(GROUPS["kafka"]) * len(FAULTS))}
    KafkaServer.options = {"listeners": dict.fromkeys(ports, "PLAINTEXT"), "advertised_ports": dict(ports)}

    def reroute(self, settings):
        listener, port = self.ports.popitem()
        return settings | {"brokers": [f"127.0.0.1:{self.proxy.route(shared(KafkaServer).broker.ports[listener], port)}"]}


def group_class(group, rows):
    def test_recovers(self):
        seed, cases = choose_seed(), {}
        for row, (fault, moment) in itertools.product(rows, FAULTS):
            name = f"{row.plugin}, {row.origin.__name__}, {fault.__name__}, {moment.__name__}"
            job = (KafkaJob if group == "kafka" else ProxiedJob)(self, row.origin, row.destination, row.plugin.rpartition("_")[2], f"{seed} {name}")
            cases[name] = (recover, job, row, fault, moment)
        run_together(self, cases)

    return type(group, (unittest.TestCase,), {"test_recovers": test_recovers})


class Coverage(unittest.TestCase):
    def test_every_connector_with_a_server_has_a_row(self):
        covered = {row.plugin for rows in GROUPS.values() for row in rows}
        self.assertEqual({path.parent.name for path in SOURCE.glob("connectors/s*/*/README.md")} - covered, WITHOUT_SERVER)


globals().update({name: group_class(name, rows) for name, rows in GROUPS.items()})

if __name__ == "__main__":
    os.environ["SLUICE__HTTP__ADDRESS"] = "127.0.0.1:0"
    main()
