# SPDX-License-Identifier: Apache-2.0
"""A daemon in a directory of its own, with what surrounds it in the crash tests: a writer of lines and an HTTP receiver."""
import collections
import os
import random
import threading

from tests.support.daemon import UNAVAILABLE, ApiError, Daemon
from tests.support.quiet_server import QuietHandler, QuietServer


class CrashDaemon(Daemon):
    """Has the default runtime directory. start() waits only for the log's recovery, because a full disk keeps the daemon unready."""

    def __init__(self, build, root, settings=""):
        super().__init__(build, settings=settings, root=root, runtime_dir=None)

    def is_ready(self):
        try:
            return bool(self.get("/ready"))
        except ApiError as refusal:
            return "recovery" not in refusal.problem
        except UNAVAILABLE:
            return False


class LineWriter(threading.Thread):
    """Appends numbered lines to `names` and rotates the files by rename. Line: <name>.<generation>:<sequence>:<filler>."""

    def __init__(self, directory, names, seed, lines_per_second, rotate_after):
        super().__init__(name="line-writer")
        self.directory, self.names, self.random = directory, names, random.Random(seed)
        self.pause = 1.0 / lines_per_second
        self.rotate_after = rotate_after
        self.generation = dict.fromkeys(names, 0)
        self.written = collections.Counter()  # (name, generation) -> whole lines written
        self.stopping = threading.Event()
        self.hold = lambda: False  # true while enough is in flight: the load stays ahead of the sinks, but not without bound
        self.files = {name: self._open(name) for name in names}

    def _open(self, name):
        path = os.path.join(self.directory, name + ".log")
        os.makedirs(os.path.dirname(path), exist_ok=True)
        return open(path, "ab", buffering=0)

    def total(self):
        return sum(self.written.values())

    def run(self):
        while not self.stopping.is_set():
            if self.hold():
                self.stopping.wait(0.005)
                continue
            name = self.random.choice(self.names)
            for _ in range(self.random.randint(1, 40)):
                self._line(name)
            if self.written[(name, self.generation[name])] >= self.rotate_after:
                self._rotate(name)
            self.stopping.wait(self.pause * self.random.randint(1, 40))

    def _line(self, name):
        key = (name, self.generation[name])
        filler = "x" * self.random.randint(0, 120) + self.random.randbytes(self.random.randint(0, 150)).hex()  # compressible, but fills segments
        line = f"{name}.{key[1]}:{self.written[key]}:{filler}\n".encode()
        cut = self.random.randint(1, len(line) - 1) if self.random.random() < 0.1 else len(line)
        self.files[name].write(line[:cut])  # now and then in two parts: the reader must wait for the newline
        if cut < len(line):
            self.files[name].write(line[cut:])
        self.written[key] += 1

    def _rotate(self, name):
        path = os.path.join(self.directory, name + ".log")
        os.rename(path, f"{path}.{self.generation[name]}")
        self.files[name].close()
        self.generation[name] += 1
        self.files[name] = self._open(name)

    def stop(self):
        self.stopping.set()
        self.join()
        for file in self.files.values():
            file.close()


class Receiver:
    """An HTTP server that takes records one by one and remembers key, payload and the era (number of kills so far) of each."""

    def __init__(self):
        self.lock = threading.Lock()
        self.era = 0
        self.seen = {}  # idempotency key -> payload
        self.duplicates = collections.Counter()  # (era, partition) -> count
        self.faults = []
        receiver = self

        class Handler(QuietHandler):
            wbufsize = -1

            def do_POST(self):
                body = self.read_body()
                receiver.take(self.headers.get("Idempotency-Key"), body)
                self.answer(200)

        self.server = QuietServer(Handler)
        self.url = self.server.url

    def take(self, key, body):
        with self.lock:
            if key is None:
                self.faults.append("a request without Idempotency-Key")
            elif key not in self.seen:
                self.seen[key] = body
            elif self.seen[key] != body:
                self.faults.append(f"key {key} came with two different bodies")
            else:
                self.duplicates[(self.era, key.split(":")[3])] += 1

    def next_era(self):
        with self.lock:
            self.era += 1

    def stop(self):
        self.server.stop()
