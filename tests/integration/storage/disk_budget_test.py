# SPDX-License-Identifier: Apache-2.0
"""Jobs share a small volume: a stalled one is paused and named, and the others continue. Run it as root under `unshare --mount`."""
import base64
import contextlib
import json
import os
import re
import socket
import sqlite3
import subprocess
import tempfile
import threading
import unittest
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from tests.integration.jobs.stranded_test import post
from tests.integration.storage.full_disk_test import free, mount_small_disk, occupy
from tests.integration.storage.storage_fixture import MIB, metric
from tests.servers.redis import adapter as redis
from tests.support.catalogue import PASSWORD
from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector, job_section
from tests.support.daemon import Daemon
from tests.support.kafka_listener import LISTENER
from tests.support.metrics import parse_metrics
from tests.support.ports import reserve_port
from tests.support.postgres_server import Postgres
from tests.support.quiet_server import QuietHandler, QuietServer

VOLUME = 48 * MIB
LINE_BYTES = 50_000
LINES = 60 * MIB // LINE_BYTES  # more than the volume
CODE = "pipeline.disk_budget"
REJECTED = "the file system of the data directory has"  # begins each refusal of records
DISCARD = job_section("sink", "null_sink")
STALLED = job_section("sink", "null_sink", enabled=False)
# The log and its compaction go by the last sample of the free space, and an unlimited source writes the whole volume between two samples.
PACED = "rate_limit.records_per_second = 200\n"


def noise() -> str:
    return base64.b64encode(os.urandom(LINE_BYTES * 3 // 4)).decode()


def job(source: str, sink: str, top: str = "") -> str:
    # A batch must be small beside so small a volume.
    return f'edition = 4\ntopic.compression = "none"\n{top}\n{source}batching.max_bytes = "1MiB"\n{sink}'


def generator(lines: int = LINES) -> str:
    return job_section("source", "random_source", count=lines, rate=0, payload_min=f"{LINE_BYTES}B", payload_max=f"{LINE_BYTES}B")


def budget_condition(daemon: Daemon, key: str = "big_source") -> Any:
    return next((found for found in daemon.status(key)["conditions"] if found["code"] == CODE), None)


def partition(daemon: Daemon, topic: str = "big/big") -> Any:
    return daemon.get(f"topics/{topic}")["partitions"][0]


def mount_plugin_copies(daemon: Daemon) -> None:
    """Keeps the daemon's copies of plugins off the volume, because their size depends on the build."""
    (daemon.data / "plugins").mkdir(exist_ok=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=700", "tmpfs", daemon.data / "plugins"], check=True)


class SmallVolume(unittest.TestCase):
    def create(self, settings: str = "") -> Daemon:
        """The job `payments` is a healthy webhook."""
        self.port = reserve_port()
        payments = job(job_section("source", "webhook_source", port=self.port), DISCARD)
        self.daemon = self.enterContext(Daemon(BUILD, settings=settings))
        mount_small_disk(self, self.daemon, VOLUME)
        self.addCleanup(self.daemon.kill)
        mount_plugin_copies(self.daemon.start())
        self.daemon.deploy("payments", payments)
        return self.daemon

    def start(self, source: str, sink: str, top: str = "") -> None:
        self.daemon.deploy("big", job(source, sink, top))
        self.daemon.cli("reload")
        eventually(lambda: self.daemon.serving(["payments_source", "big_source"]), "the sources")

    def assert_is_paused(self, key: str = "big_source", name: str = "job 'big'") -> str:
        """Returns the hint."""
        daemon = self.daemon
        condition = eventually(lambda: daemon.status(key)["state"] == "stalled" and budget_condition(daemon, key), "a paused source", 45)
        self.assertEqual(re.findall(r"(\w+ '\w+') holds \d+ MiB", daemon.cli("status", code=1)), [name])
        series = [sample for sample in parse_metrics(daemon.request("GET", "/metrics")) if CODE in sample]
        self.assertEqual([re.findall(r'connector="(\w+)"', sample) for sample in series], [[key]])
        self.assert_payments_continue()
        return str(condition["hint"])

    def assert_payments_continue(self) -> None:
        # They are more than the disk has left, which works only if their delivered records are freed.
        for count in range(1, 16):
            self.assertEqual(post(self.port, json.dumps({"text": "x" * (MIB - 100)})), 200, self.daemon.log_tail())
            eventually(lambda count=count: self.daemon.delivered("payments_sink") == count, "a delivery")  # type: ignore[misc]
        self.assertNotRegex(self.daemon.log(), REJECTED)
        self.assertNotIn("node.records_deleted", self.daemon.log())


class StalledSources(SmallVolume):
    def stall(self, source: str, send: Callable[[], object] | None = None, topic: str = "big/big", records: int = LINES) -> None:
        """Fills the volume behind a sink that is off, then turns it on and expects every record."""
        self.start(source, STALLED)
        with self.sending(send):
            self.assertIn(f"Sink 'big_sink' is behind in topic {topic}.", self.assert_is_paused())
            self.assertEqual(partition(self.daemon, topic)["first_offset"], 0)
            self.assertLess(partition(self.daemon, topic)["next_offset"], LINES)
            self.daemon.deploy("big", job(source, DISCARD))
            self.daemon.cli("reload")
            eventually(lambda: self.daemon.delivered("big_sink") >= records, "every record", 180)
        self.assertEqual(self.daemon.delivered("big_sink"), records)
        eventually(lambda: self.daemon.run("status")[0] == 0, "a healthy daemon")

    @contextlib.contextmanager
    def sending(self, send: Callable[[], object] | None) -> Iterator[None]:
        """Calls `send` on a thread until it has succeeded for each line."""
        stop = threading.Event()

        def run() -> None:
            for _ in range(LINES):
                while send and not stop.is_set() and not send():
                    stop.wait(0.1)

        thread = threading.Thread(target=run, daemon=True)
        thread.start()
        try:
            yield
        finally:
            stop.set()

    def test_a_file(self) -> None:
        self.create().write("big.log", "".join(noise() + "\n" for _ in range(LINES)))
        self.stall(job_section("source", "file_source", paths=["../big.log"]))

    def test_a_database_that_can_wait(self) -> None:
        with contextlib.closing(sqlite3.connect(self.create().root / "big.db")) as database, database:
            database.execute("CREATE TABLE big (id INTEGER PRIMARY KEY, text TEXT)")
            database.executemany("INSERT INTO big (text) VALUES (?)", ((noise(),) for _ in range(LINES)))
        self.stall(job_section("source", "sqlite_source", path="../big.db", table="big"))

    def test_change_capture(self) -> None:
        server = self.enterContext(Postgres())
        server.sql("postgres", "CREATE TABLE big (id serial PRIMARY KEY, text text)")
        self.create()
        sent: list[str] = []

        def send() -> bool:
            if not sent and server.sql("postgres", "SELECT active FROM pg_replication_slots") == "t":
                sent.append(server.psql("postgres", "".join(f"INSERT INTO big (text) VALUES ('{noise()}');\n" for _ in range(LINES))))
            return bool(sent)

        # The table's first record is a marker.
        self.stall(job_section("source", "postgres_cdc_source", connection=server.uri("postgres")), send, "big/public.big", LINES + 1)

    def test_a_broker(self) -> None:
        server = redis.Server(Path(self.enterContext(tempfile.TemporaryDirectory())))
        server.prepare()
        server.start()
        self.addCleanup(server.stop)
        server.cli("--pipe", stdin=redis.encode(("XADD", "big", "*", "text", noise()) for _ in range(LINES)))
        self.create()
        self.stall(job_section("source", "redis_source", address=f"127.0.0.1:{server.port}", password=PASSWORD, key="big"))
        eventually(lambda: server.call("XPENDING", "big", "sluice_big")[0] == 0, "every acknowledgement")

    def test_a_polled_api(self) -> None:
        class Handler(QuietHandler):
            def do_GET(self) -> None:
                page = int(self.path.partition("page=")[2] or 1)
                ids = range(LINES)[(page - 1) * 10:page * 10]
                self.reply(200, json.dumps([{"id": key, "text": noise()} for key in ids]))

        server = QuietServer(Handler)
        self.addCleanup(server.stop)
        self.create()
        self.stall(job_section("source", "http_source", url=server.url, poll_interval="1h", paging={"type": "page", "parameter": "page", "first": 1}))

    def test_a_webhook(self) -> None:
        self.create()
        port = reserve_port()
        self.stall(job_section("source", "webhook_source", port=port), lambda: post(port, json.dumps({"text": noise()})) == 200)

    def test_a_tcp_stream(self) -> None:
        self.create()
        port = reserve_port()
        sender = self.enterContext(socket.socket())
        connected: list[bool] = []

        def send() -> bool:
            if not connected:
                sender.connect(("127.0.0.1", port))
                connected.append(True)
            sender.sendall(noise().encode() + b"\n")
            return True

        self.stall(job_section("source", "syslog_source", port=port), send)

    def test_a_source_from_a_connector_file(self) -> None:
        daemon = self.create()
        settings = f'rate = 0\npayload_min = "{LINE_BYTES}B"\npayload_max = "{LINE_BYTES}B"'
        daemon.deploy("fill", connector("fill", "random_source", "s/t", 'batching.max_bytes = "1MiB"', settings))
        daemon.cli("reload")
        eventually(lambda: daemon.serving(["payments_source"]), "the webhook")
        self.assertIn("sluice topic retention s/t", self.assert_is_paused("fill", "source 'fill'"))
        self.assertEqual(partition(daemon, "s/t")["first_offset"], 0)


class WhatCounts(SmallVolume):
    def test_a_healthy_job_delivers_more_than_the_volume(self) -> None:
        self.create()
        self.start(generator(3 * LINES) + PACED, DISCARD)
        eventually(lambda: self.daemon.delivered("big_sink") == 3 * LINES, "every record", 180)
        self.assertNotRegex(self.daemon.log(), REJECTED)
        self.assertNotIn("node.records_deleted", self.daemon.log())

    def test_the_slower_of_two_sinks_keeps_its_records_and_is_named(self) -> None:
        self.create()
        closed = f"http://127.0.0.1:{reserve_port()}/"
        self.start(generator(), job_section("sinks.fast", "null_sink") + job_section("sinks.slow", "http_sink", url=closed))
        self.assertRegex(self.assert_is_paused(), r"Sink '\w*slow\w*' is behind in topic big/big")
        self.assertEqual(partition(self.daemon)["first_offset"], 0)

    def test_dead_letters_count_until_they_are_purged(self) -> None:
        self.create()
        rejecting = job_section("sink", "null_sink", transforms=[{"type": "cast", "fields": {"text": "integer"}}],
                                failure={"dead_letter": {"max_ratio": 1.0}})
        self.daemon.write("big.log", "".join(json.dumps({"text": noise()}) + "\n" for _ in range(LINES)))
        self.start(job_section("source", "file_source", paths=["../big.log"], rate_limit={"records_per_second": 100}), rejecting)
        self.assertIn("sluice dlq purge big_sink", self.assert_is_paused())
        self.daemon.cli("dlq", "purge", "big_sink", "--yes")
        eventually(lambda: partition(self.daemon)["next_offset"] == LINES, "the rest of the file")

    def test_a_compacted_topic_keeps_its_delivered_records(self) -> None:
        self.create()
        self.start(generator() + PACED, DISCARD, 'topic.cleanup = "compact"')
        self.assert_is_paused()
        self.assertEqual(partition(self.daemon)["first_offset"], 0)

    def test_an_unlimited_topic_keeps_its_delivered_records(self) -> None:
        self.create()
        self.start(generator(1), DISCARD)
        self.daemon.cli("topic", "retention", "big/big", "--bytes", "unlimited", "--age", "unlimited")
        self.daemon.deploy("big", job(generator(), DISCARD))
        self.daemon.cli("reload")
        self.assert_is_paused()
        eventually(lambda: "sluice topic retention big/big" in budget_condition(self.daemon)["hint"], "the hint")
        self.assertEqual(partition(self.daemon)["first_offset"], 0)

    def test_a_limit_beyond_the_volume_loses_the_oldest_delivered_records_with_a_warning(self) -> None:
        for segment_bytes, kept_min in ("1MiB", LINES // 4), ("1GiB", 0):
            with self.subTest(segment_bytes):
                self.create()
                top = f'topic.retention.bytes = "1GiB"\ntopic.segment_bytes = "{segment_bytes}"'
                self.start(generator(2 * LINES) + PACED, DISCARD, top)
                eventually(lambda: self.daemon.delivered("big_sink") == 2 * LINES, "every record", 180)
                self.assertGreaterEqual(2 * LINES - partition(self.daemon)["first_offset"], kept_min)
                self.assertEqual(self.daemon.log().count("job 'big' deletes its oldest delivered records"), 1)
                self.assert_payments_continue()
                eventually(lambda: self.daemon.run("status")[0] == 0, "a healthy daemon")

    def test_a_consumer_group_keeps_the_records_that_it_has_not_committed(self) -> None:
        self.create(LISTENER)
        self.start(generator(20), DISCARD)
        eventually(lambda: self.daemon.delivered("big_sink") == 20, "the first records")
        self.daemon.cli("group", "reset", "a reader", "--topic", "big/big", "--offset", "10", "--yes")
        self.daemon.deploy("big", job(generator(), DISCARD))
        self.daemon.cli("reload")
        self.assert_is_paused()
        self.assertLessEqual(partition(self.daemon)["first_offset"], 10)
        self.daemon.cli("group", "delete", "a reader", "--yes")
        eventually(lambda: self.daemon.delivered("big_sink") == LINES, "every record")

    def test_no_job_is_blamed_for_the_files_of_another_program(self) -> None:
        self.create()
        self.start(generator(40), STALLED)
        eventually(lambda: partition(self.daemon)["next_offset"] == 40, "the records")
        occupy(self.daemon, leave=2 * MIB)
        eventually(lambda: metric(self.daemon, "sluice_storage_low") == 1, "a low disk")
        self.daemon.cli("reload")  # makes the budget look at once
        self.assertRegex(self.daemon.cli("status", code=1), "The disk of this node is full")
        self.assertNotIn(CODE, self.daemon.log())

    def test_ample_space_keeps_delivered_records(self) -> None:
        self.create()
        self.start(generator(LINES // 4), DISCARD)
        eventually(lambda: self.daemon.delivered("big_sink") == LINES // 4, "every record")
        self.assertEqual(partition(self.daemon)["first_offset"], 0)
        occupy(self.daemon, leave=10 * MIB)
        eventually(lambda: partition(self.daemon)["first_offset"] == LINES // 4 and free(self.daemon) > 20 * MIB, "free space")


class Members(ClusterTest):
    def form(self, sizes: tuple[int, ...], source: str, sink: str) -> None:
        for node, size in zip(self.nodes, sizes, strict=True):
            mount_small_disk(self, node, size)
        self.cluster.form()
        for node in self.nodes:
            mount_plugin_copies(node)
        self.cluster.deploy("big", job(source + 'node = "n1"\n', sink, "topic.partitions = 3"))
        self.nodes[0].cli("reload")

    def test_a_stalled_job_is_paused_and_then_delivers_everything(self) -> None:
        # A member knows the free space of its peers only from their heartbeats.
        source = generator(2 * LINES) + "rate_limit.records_per_second = 100\n"
        self.form((2 * VOLUME,) * 3, source, STALLED)
        first = self.nodes[0]
        eventually(lambda: budget_condition(first), "a paused source")
        self.assertIn("job 'big' holds", self.nodes[2].cli("status", code=1))
        self.cluster.deploy("big", job(source + 'node = "n1"\n', DISCARD, "topic.partitions = 3"))
        first.cli("reload")
        eventually(lambda: first.delivered("big_sink") == 2 * LINES, "every record", 180)
        for node in self.nodes:
            eventually(lambda node=node: free(node) > VOLUME // 2, f"free space on {node.name}")  # type: ignore[misc]
            self.assertNotIn("node.records_deleted", node.log())

    def test_a_source_on_every_node_is_paused(self) -> None:
        for node in self.nodes:
            mount_small_disk(self, node, 2 * VOLUME)
        self.cluster.form()
        for node in self.nodes:
            mount_plugin_copies(node)
        top = 'node = "*"\nbatching.max_bytes = "1MiB"'
        settings = f'rate = 30\npayload_min = "{LINE_BYTES}B"\npayload_max = "{LINE_BYTES}B"'
        self.cluster.deploy("fill", connector("fill", "random_source", "s/t", top, settings))
        self.nodes[0].cli("reload")
        eventually(lambda: all(budget_condition(node, f"fill_{node.name}") for node in self.nodes), "the paused sources", 120)

    def test_one_short_member_does_not_pause_a_job(self) -> None:
        lines = 40 * MIB // LINE_BYTES
        self.form((VOLUME, 4 * VOLUME, 4 * VOLUME), generator(lines), STALLED)
        eventually(lambda: self.nodes[0].serving(["big_source"]), "the source")
        eventually(lambda: self.nodes[0].status("big_source")["source"]["appended"] == lines, "every record")
        self.assertNotIn(CODE, self.nodes[0].log())


if __name__ == "__main__":
    main()
