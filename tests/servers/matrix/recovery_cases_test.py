# SPDX-License-Identifier: Apache-2.0
"""What a recovery must not harm, and the recoveries that only one system needs. Usage: BUILD [GROUP...], with sdk/python in PYTHONPATH."""
import os
import re
import socket
import unittest

from tests.servers.matrix import destinations as to
from tests.servers.matrix import origins as of
from tests.servers.matrix.proxied_job import PATIENCE, ProxiedJob, run_together
from tests.servers.mirror_conformance import mysql as mysql_target
from tests.servers.mirror_conformance import postgres as postgres_target
from tests.servers.mirror_conformance.servers import shared
from tests.support.command_line import main
from tests.support.faulty_proxy import FaultyProxy
from tests.support.pgbouncer import PgBouncer
from tests.support.waiting import happens_within, wait_for

LONG_SECONDS = 45  # longer than it takes to detect a stall


def with_settings(end, settings):
    """`settings` maps the end to further settings."""
    return type(end.__name__, (end,), {"addresses": lambda self: end.addresses(self) | settings(self)})


def warm_up(job):
    job.send(20)
    job.expect_rows()


def expect_no_error(job):
    def error():
        return job.daemon.status(job.keys[job.side])["last_error"]

    assert not happens_within(error, LONG_SECONDS, 0.5), error()


def slow_write_survives(job, before, after="SELECT 1", refuses_probes=False):
    warm_up(job)
    job.destination.client.sql(before)
    links = list(job.proxy.links)
    if refuses_probes:
        job.proxy.before_forwarding = lambda link, _: link in links or link.reset()
    job.send(2000)
    expect_no_error(job)
    assert len(job.proxy.links) >= len(links) + 2, "the sink did not ask the server"
    job.destination.client.sql(after)
    job.expect_rows()


def idle_stream_survives(job):
    warm_up(job)
    expect_no_error(job)


def recovers_in_a_transfer(job, fault=FaultyProxy.stall):
    warm_up(job)
    job.break_after(100_000, fault)
    job.send(20_000)
    job.wait_for_fault()
    return f"recovered in {job.expect_rows():.0f} s"


def recovers_from_a_stalled_stream(job):
    def stall_once(link, data):
        if job.sent[-1][1].encode() in data and not job.proxy.broken:
            link.is_live, job.proxy.broken = False, 1

    warm_up(job)
    job.proxy.before_forwarding = stall_once
    job.send(1)
    job.wait_for_fault()
    return f"recovered in {job.expect_rows():.0f} s"


def close_only_the_client(proxy):
    for link in proxy.stall():
        link.ends[0].shutdown(socket.SHUT_RDWR)


def orphan_is_killed(job):
    sessions = f"SELECT id FROM information_schema.processlist WHERE db = '{job.origin.name}' AND id <> CONNECTION_ID()"
    warm_up(job)
    before = set(job.origin.sql(sessions).split())
    assert before
    close_only_the_client(job.proxy)
    warm_up(job)
    wait_for(lambda: before.isdisjoint(job.origin.sql(sessions).split()), "the end of the old sessions", PATIENCE, 1)


class Sessions(unittest.TestCase):
    def sink(self, destination):
        return ProxiedJob(self, of.Csv, destination, "sink")

    def source(self, origin):
        return ProxiedJob(self, origin, to.Postgres, "source")


class Postgres(Sessions):
    def test_sessions(self):
        pooler = self.enterContext(PgBouncer(postgres_target.shared_server(), "session"))
        pooled = with_settings(to.Postgres, lambda end: {"connection": pooler.uri(end.name)})
        of.source_server("postgres").sql("", "ALTER SYSTEM SET wal_sender_timeout = 0; SELECT pg_reload_conf()")
        lock = ("BEGIN; LOCK data", "COMMIT")
        run_together(self, {
            "long statement": (slow_write_survives, self.sink(to.Postgres),
                               f"ALTER TABLE data ADD CHECK (id <> 100 OR pg_sleep({LONG_SECONDS}) IS NOT NULL)"),
            "lock wait": (slow_write_survives, self.sink(to.Postgres), *lock),
            "lock wait without a second connection": (slow_write_survives, self.sink(to.Postgres), *lock, True),
            "lock wait behind a pooler": (slow_write_survives, self.sink(pooled), *lock),
            "stall behind a pooler": (recovers_in_a_transfer, self.sink(pooled)),
            "orphan with row locks": (recovers_in_a_transfer, self.sink(to.Postgres), close_only_the_client),
            "orphan with the slot": (recovers_in_a_transfer, self.source(of.PostgresChanges), close_only_the_client),
            "stall of the stream alone": (recovers_from_a_stalled_stream, self.source(of.PostgresChanges)),
            "idle stream": (idle_stream_survives, self.source(of.PostgresChanges)),
        })


class Mysql(Sessions):
    def test_sessions(self):
        secure = with_settings(to.Mysql, lambda _: {"tls": {"enabled": True, "ca_file": shared(mysql_target.Server).tls.ca}})
        lock = ("LOCK TABLES data READ", "UNLOCK TABLES")
        run_together(self, {
            "long statement": (slow_write_survives, self.sink(secure),
                               f"CREATE TRIGGER slow BEFORE INSERT ON data FOR EACH ROW SET @n = IF(NEW.id = 100, SLEEP({LONG_SECONDS}), 0)"),
            "lock wait": (slow_write_survives, self.sink(to.Mysql), *lock),
            "lock wait without a second connection": (slow_write_survives, self.sink(to.Mysql), *lock, True),
            "stall with TLS": (recovers_in_a_transfer, self.sink(secure)),
            "stall of the stream alone": (recovers_from_a_stalled_stream, self.source(of.MysqlChanges)),
            "orphans of a capture": (orphan_is_killed, self.source(of.MysqlChanges)),
        })


class Clickhouse(Sessions):
    def test_a_block_is_stored_once_after_many_lost_responses(self):
        job, inserting, lost = self.sink(to.Clickhouse), set(), []

        def lose_response(link, data):
            if b"insert_deduplication_token=" in data:
                inserting.add(link)
            elif link in inserting and data.startswith(b"HTTP/") and len(lost) < 6:
                lost.append(link)
                link.reset()

        warm_up(job)
        job.proxy.before_forwarding = lose_response
        warm_up(job)
        self.assertEqual(len(lost), 6)


class S3(Sessions):
    def test_latest_keeps_its_start_when_the_first_scans_fail(self):
        opens = []

        def break_scans(link, data):
            if re.search(rb"max-keys=1\b", data):
                opens.append(link)
            elif b"max-keys=1000" in data and len(opens) < 3:
                link.reset()

        class Job(ProxiedJob):
            def start(self):
                self.proxy.before_forwarding = break_scans
                self.daemon.start()

        job = Job(self, with_settings(of.S3, lambda _: {"start_from": "latest"}), to.Postgres, "source")
        wait_for(lambda: len(opens) >= 2, "the source to be reopened")
        warm_up(job)


if __name__ == "__main__":
    os.environ["SLUICE__HTTP__ADDRESS"] = "127.0.0.1:0"
    main()
