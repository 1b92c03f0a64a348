# SPDX-License-Identifier: Apache-2.0
"""The SDK's hiredis example has no reconnection code, and loses nothing through outages. redis-cli checks what Redis has."""
import json
import shutil
import signal
import tempfile
import unittest
from pathlib import Path

from tests.support.catalogue import run
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import Daemon
from tests.support.plugin_releases import add_plugin_directory
from tests.support.server import Server
from tests.support.waiting import wait_for

HASH = "events %s"


class Redis(Server):
    def command(self):
        return ["redis-server", "--bind", "127.0.0.1", "--port", self.port, "--save", "", "--appendonly", "yes", "--appendfsync", "always"]

    def probe(self):
        self.cli("DBSIZE")

    def cli(self, *words):
        return run("redis-cli", "-h", "127.0.0.1", "-p", self.port, "-e", *words)


class Outages(unittest.TestCase):
    def setUp(self):
        self.redis = Redis(Path(self.enterContext(tempfile.TemporaryDirectory())))
        self.addCleanup(self.redis.stop)
        sink = connector("out", "hiredis_sink", "s/t", config=f'port = {self.redis.port}\nhash = "{HASH}"')
        self.daemon = self.enterContext(Daemon(BUILD, {"out": sink}))
        add_plugin_directory(self.daemon)
        shutil.copy(BUILD / "tests/servers/hiredis_example/hiredis_sink.so", self.daemon.root / "own-plugins")
        self.sent = []

    def start_daemon(self):
        self.daemon.start()
        wait_for(lambda: self.daemon.run("topic", "describe", "s/t")[0] == 0, "the topic")

    def start_both(self):
        self.redis.start()
        self.start_daemon()
        self.send()
        self.expect_all()

    def send(self, count=100):
        payloads = [f"record {len(self.sent) + n} %s\r\nFLUSHALL" for n in range(count)]
        self.daemon.command("produce", "s/t", stdin="".join(json.dumps({"payload": payload}) + "\n" for payload in payloads))
        self.sent += payloads

    def count(self):
        return int(self.redis.cli("HLEN", HASH))

    def block_inside_a_batch(self):
        """Lets the sink store some records, and leaves its next command waiting in Redis."""
        before = len(self.sent)
        self.send(500)
        wait_for(lambda: self.count() > before, "the first new record")
        self.redis.cli("CLIENT", "PAUSE", 600_000, "WRITE")
        self.send()
        wait_for(lambda: "blocked_clients:1" in self.redis.cli("INFO", "clients"), "a blocked command")

    def wait_for_connection_error(self):
        wait_for(lambda: "Connection refused" in self.daemon.run("why", "out")[1], "the error in `sluice why`")

    def expect_all(self):
        wait_for(lambda: self.count() >= len(self.sent), "every record", interval=0.2)
        self.assertCountEqual(json.loads(self.redis.cli("--json", "HVALS", HASH)), self.sent)
        wait_for(lambda: self.daemon.status("out")["state"] == "running", "the state running")

    def test_start_with_the_server_down(self):
        self.start_daemon()
        self.send()
        self.wait_for_connection_error()
        self.redis.start()
        self.expect_all()

    def test_idle_timeout(self):
        self.start_both()
        for _ in range(2):
            self.redis.cli("CONFIG", "SET", "timeout", 1)
            wait_for(lambda: len(self.redis.cli("CLIENT", "LIST").strip().splitlines()) == 1, "Redis to drop the sink", interval=0.2)
            self.send()
            self.expect_all()

    def test_server_restart_while_idle(self):
        self.start_both()
        self.redis.stop(signal.SIGTERM)
        self.redis.start()
        self.send()
        self.expect_all()

    def test_server_stop_and_kill_during_a_write(self):
        self.start_both()
        for how in (signal.SIGKILL, signal.SIGTERM, signal.SIGKILL):
            self.block_inside_a_batch()
            self.redis.stop(how)
            self.wait_for_connection_error()
            self.redis.start()
            self.expect_all()

    def test_daemon_kill_during_a_write(self):
        self.start_both()
        for _ in range(2):
            self.block_inside_a_batch()
            self.daemon.kill()
            self.redis.cli("CLIENT", "KILL", "TYPE", "normal")
            self.redis.cli("CLIENT", "UNPAUSE")
            self.daemon.start()
            self.expect_all()


if __name__ == "__main__":
    main()
