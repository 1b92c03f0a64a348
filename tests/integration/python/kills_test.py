# SPDX-License-Identifier: Apache-2.0
"""A Python source and sink deliver each record once, in order, through kill -9 of the daemon and of the interpreters. SLUICE_TEST_SEED repeats a run."""
import contextlib
import os
import random
import signal
import sqlite3
import unittest

from tests.integration.python.job import has_ended, python_connector, python_daemon
from tests.support.command_line import main
from tests.support.seed import choose_seed
from tests.support.waiting import wait_for

RESTART = '[restart]\nbase_delay = "10ms"\nmax_delay = "50ms"'
KILLS = int(os.environ.get("SLUICE_KILLS", "9"))


class Kills(unittest.TestCase):
    def query(self, sql):
        with contextlib.closing(sqlite3.connect(self.daemon.root / "ledger.db", timeout=60)) as db:
            return [row[0] for row in db.execute(sql)]

    def wait_for_rows(self, count):
        wait_for(lambda: self.query("select count(*) from rows")[0] >= count, f"{count} rows", interval=0.005, tolerate=(sqlite3.OperationalError,))

    def test_every_record_arrives_once(self):
        seed = choose_seed()
        rng = random.Random(seed)
        self.daemon = daemon = self.enterContext(python_daemon({
            "count": python_connector("count", "source", "ledger", RESTART, limit_file="../limit"),
            "ledger": python_connector("ledger", "sink", "ledger", RESTART, database="../ledger.db")}))
        daemon.write("limit", "0")
        daemon.start()
        total = 0
        for kill in range(KILLS):
            self.wait_for_rows(total)
            daemon.write("limit.new", str(total + 6000))
            (daemon.root / "limit.new").replace(daemon.root / "limit")
            self.wait_for_rows(total + rng.randrange(1, 1000))
            total += 6000
            pids = [int(daemon.read(name)) for name in ("source.pid", "sink.pid")]
            if kill % 3 == 2:
                daemon.kill()
                wait_for(lambda: all(map(has_ended, pids)), "the interpreters to end with the daemon")
                daemon.start()
            else:
                os.kill(pids[kill % 3], signal.SIGKILL)
        self.wait_for_rows(total)
        self.assertEqual(daemon.stop(), 0)
        self.assertEqual(self.query("select n from rows order by rowid"), list(range(total)))


if __name__ == "__main__":
    main()
