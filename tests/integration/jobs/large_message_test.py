# SPDX-License-Identifier: Apache-2.0
"""A queue's message that fits neither the log nor a dead letter stays at its broker."""
import subprocess
import unittest

from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.ports import reserve_port
from tests.support.waiting import wait_for

LARGE = "x" * (9 << 20)
SPOOL = """import pathlib
import sluice

class Spool(sluice.QueueSource):
    job_declaration = 'produces = "bytes"'

    def connect(self): pass
    def disconnect(self): pass

    def fetch(self, count, wait):
        return [(sluice.Record(path.read_bytes()), path) for path in pathlib.Path(%r).glob("message")]

    def acknowledge(self, receipts):
        receipts[0].unlink()
"""


class LargeMessage(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD)).start()

    def deploy(self, source, edition=3):
        self.daemon.deploy("queue", f"edition = {edition}\n{source}" + job_section("sink", "null_sink"))
        self.daemon.cli("reload")

    def check(self, source, send, is_acknowledged):
        send()
        self.deploy(source)
        wait_for(lambda: self.daemon.status("queue_source")["state"] == "error", "the stop")
        self.assertIn("pipeline.message_too_large", self.daemon.log())
        self.assertFalse(is_acknowledged())
        self.deploy(source + 'failure.record = "skip"\n')
        wait_for(is_acknowledged, "the skip")
        self.deploy(source, edition=2)
        send()
        wait_for(lambda: "record.too_large" in self.daemon.output("dlq", "list", "queue_source") and is_acknowledged(), "the older policy")

    def test_python(self):
        root = self.daemon.root
        self.daemon.write("spool.py", SPOOL % str(root))

        def send():
            self.daemon.write("draft", LARGE)
            (root / "draft").rename(root / "message")

        self.check(job_section("source", str(root / "spool.py")), send, lambda: not (root / "message").exists())

    def test_cpp(self):
        port = str(reserve_port())
        server = self.enterContext(subprocess.Popen(["redis-server", "--bind", "127.0.0.1", "--port", port, "--save", ""],
                                                    cwd=self.daemon.root, stdout=subprocess.DEVNULL))
        self.addCleanup(server.kill)

        def redis(*words, stdin=""):
            return subprocess.run(["redis-cli", "-p", port, *words], input=stdin, capture_output=True, text=True, check=False).stdout

        wait_for(lambda: "PONG" in redis("PING"), "Redis")
        self.check(job_section("source", "redis_source", address=f"127.0.0.1:{port}", key="s", group="g"),
                   lambda: redis("-x", "XADD", "s", "*", "text", stdin=LARGE), lambda: redis("XPENDING", "s", "g").startswith("0"))


if __name__ == "__main__":
    main()
