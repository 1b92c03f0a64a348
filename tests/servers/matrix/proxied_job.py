# SPDX-License-Identifier: Apache-2.0
"""A running job of the matrix, one end of which reaches its server through a FaultyProxy."""
import concurrent.futures
import os
import random
import time

from tests.servers.matrix.job import create_job
from tests.support.command_line import BUILD
from tests.support.daemon import Daemon
from tests.support.faulty_proxy import FaultyProxy
from tests.support.waiting import wait_for

PATIENCE = float(os.environ.get("SLUICE_TEST_TIMEOUT", 300))
ROW_BYTES = 64  # random, so no compression makes a row smaller


class ProxiedJob:
    def __init__(self, test, origin, destination, side, seed=0):
        """`side` is "source" or "sink". Call it on the main thread, with which the servers and the daemon end."""
        self.side, self.random, self.sent = side, random.Random(seed), []
        self.proxy = test.enterContext(FaultyProxy())
        self.daemon = test.enterContext(Daemon(BUILD))
        self.origin, self.destination = origin(self.daemon, test.addCleanup), destination(self.daemon, test.addCleanup)
        self.keys = create_job(self.daemon, self.origin, self.destination, self.adjust)
        self.start()

    def start(self):
        self.daemon.start()
        wait_for(lambda: self.daemon.serving(self.keys.values()), "the connectors to run", PATIENCE, 0.2)

    def adjust(self, file):
        if file["plugin"] in ("s3_sink", "iceberg_sink", "delta_sink"):
            file["batching"] = {"flush_interval": "1s"}
        if file["plugin"] == "s3_sink":
            file["plugin_config"]["record_envelope"] = False
        return file | {"plugin_config": self.reroute(file["plugin_config"])} if file["type"] == self.side else file

    def reroute(self, settings):
        return (self.origin if self.side == "source" else self.destination).reroute(self.proxy, settings)

    def send(self, count):
        last = self.sent[-1][0] if self.sent else 0
        rows = [{"id": last + n + 1, "text": "x" + self.random.randbytes(ROW_BYTES).hex()} for n in range(count)]
        self.sent += [(row["id"], row["text"]) for row in rows]
        self.origin.add(rows)

    def stored(self):
        return sorted((int(row["id"]), row["text"]) for row in map(self.origin.row, self.destination.rows()))

    def expect_rows(self, may_repeat=False):
        """Waits until the destination has the rows that were sent, and returns the seconds that this took."""
        start = time.monotonic()
        wait_for(lambda: self.daemon.delivered(self.keys["sink"]) >= len(self.sent) and set(self.stored()) >= set(self.sent),
                 f"{len(self.sent)} rows", PATIENCE, 1)
        seconds, stored = time.monotonic() - start, self.stored()
        assert (sorted(set(stored)) if may_repeat else stored) == self.sent, f"the destination has {len(stored)} rows, not {len(self.sent)}"
        return seconds

    def break_after(self, size, fault):
        """Calls `fault` once the proxy has forwarded `size` more bytes."""
        limit = self.proxy.forwarded + size
        self.proxy.before_forwarding = lambda *_: self.proxy.forwarded >= limit and not self.proxy.broken and fault(self.proxy)

    def wait_for_fault(self):
        wait_for(lambda: self.proxy.broken, "the fault to hit a connection", PATIENCE, 0.2)


def run_together(test, cases):
    """`cases` maps names to (function, job, further arguments...). They mostly wait, so each gets a thread."""
    with concurrent.futures.ThreadPoolExecutor(len(cases)) as pool:
        results = {name: pool.submit(*case) for name, case in cases.items()}
        for name, result in results.items():
            with test.subTest(name):
                if error := result.exception():
                    error.add_note(cases[name][1].daemon.log_tail())
                print(f"{name}: {result.result() or 'ok'}", flush=True)
