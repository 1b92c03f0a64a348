# SPDX-License-Identifier: Apache-2.0
"""Quix Streams rebuilds its state from the changelog after a power loss and after a restore."""
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.support.cluster import eventually
from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.kafka_listener import LISTENER, bootstrap, kcat

PYTHON = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "sluice/quix/bin/python"
KEYS = "abcde"


class QuixState(unittest.TestCase):
    def setUp(self):
        self.assertTrue(PYTHON.exists(), "run tests/servers/quix/install.sh")
        self.daemon = self.enterContext(Daemon(BUILD, settings=LISTENER)).start()
        for topic in "clicks", "counts":
            self.daemon.post("topics", name=f"kafka/{topic}", partitions=2)

    def counts(self):
        counts = {}
        for line in kcat(bootstrap(self.daemon), "-C", "-e", "-t", "counts", "-f", "%k %s\n").splitlines():
            key, count = line.split()
            counts.setdefault(key, []).append(int(count))
        return counts

    def count_a_round(self, total):
        """Adds two clicks of each key, and runs the application without local state until each key has been counted `total` times."""
        kcat(bootstrap(self.daemon), "-P", "-t", "clicks", "-K:", stdin="".join(f"{key}:click\n" for key in KEYS * 2).encode())
        with tempfile.TemporaryDirectory() as state_dir:
            command = [PYTHON, Path(__file__).with_name("counter.py"), bootstrap(self.daemon), state_dir]
            with subprocess.Popen(command) as app:
                try:
                    eventually(lambda: app.poll() is not None or sum(map(len, self.counts().values())) >= total * len(KEYS), "the counts", 180)
                    app.terminate()
                    self.assertEqual(app.wait(120), 0)
                finally:
                    app.kill()
        self.assertEqual(self.counts(), {key: list(range(1, total + 1)) for key in KEYS})

    def await_gap(self, above):
        eventually(lambda: all(it["next_offset"] > above for it in self.daemon.get("topics/kafka/clicks")["partitions"]), "the gaps")

    def test_counts_are_exact_after_a_power_loss_and_a_restore(self):
        daemon = self.daemon
        self.count_a_round(2)
        daemon.kill()
        shutil.rmtree(daemon.root / "run")
        daemon.start()
        self.await_gap(1000)
        self.count_a_round(4)

        daemon.cli("backup", daemon.root / "backup")
        self.count_a_round(6)
        daemon.stop()
        shutil.rmtree(daemon.data)
        daemon.cli("restore", daemon.root / "backup")
        daemon.start()
        self.await_gap(1 << 40)
        self.count_a_round(6)
        self.count_a_round(8)  # the changelog now has records after both gaps


if __name__ == "__main__":
    main()
