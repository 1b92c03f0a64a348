# SPDX-License-Identifier: Apache-2.0
"""A source that does what has broken the Python plugins of other products."""
import atexit
import concurrent.futures
import ctypes
import datetime
import multiprocessing
import signal
import subprocess
import threading
from pathlib import Path

import sluice

LIBC = ctypes.CDLL(None)
LIBC.puts(b"a C library's banner")
LIBC.fflush(None)


class ReportedSettings(sluice.Settings):
    case: str
    marker: Path


def shout(text):
    return text.upper()


class Reported(sluice.PagedSource[ReportedSettings]):
    """Runs the method that `case` names."""

    unique_cursors = True

    def fetch(self, cursor):
        return getattr(self, self.settings.case)(cursor)

    def once(self, cursor, make):
        return [sluice.Record(make(), cursor=1)] if cursor is None else []

    def c_output(self, cursor):
        return self.once(cursor, lambda: (LIBC.puts(b"\x80 noise" * 20_000), LIBC.fflush(None), "c_output")[2])

    def child_stdio(self, cursor):
        return self.once(cursor, lambda: (subprocess.run("cat; echo noise", shell=True, check=True), "child_stdio")[1])

    def pools(self, cursor):
        def run(method):
            with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context(method)) as pool:
                return pool.submit(shout, method).result()
        return self.once(cursor, lambda: f"{run('spawn')} {run('forkserver')}")

    def endless_thread(self, cursor):
        if cursor is None:
            threading.Thread(target=threading.Event().wait).start()
            atexit.register(threading.Event().wait)
        return self.once(cursor, lambda: "endless_thread")

    def deaf_call(self, _cursor):
        signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
        self.settings.marker.write_text("blocked")
        return ctypes.PyDLL(None).sleep(3600)

    def datetime_cursor(self, cursor):
        count = 2 if self.settings.marker.exists() else 1
        rows = [(datetime.datetime(2024, 5, 1, 12, 0, 0, n), n) for n in range(count)]
        return [sluice.Record(f"row {row[1]}", cursor=row) for row in rows if cursor is None or row > (datetime.datetime.fromisoformat(cursor[0]), cursor[1])]

    def nan(self, _cursor):
        return [sluice.Record({"ratio": float("nan")}, cursor=1)]

    def null_cursor(self, _cursor):
        return [sluice.Record("a", cursor=[None, 1]), sluice.Record("b", cursor=["2024-05-01", 2])]

    def mail_date(self, _cursor):
        return [sluice.Record("a", cursor="Thu, 19 Jan 2023 23:30:52 +0000")]

    def epoch_ties(self, _cursor):
        return [sluice.Record(name, cursor=1714564800) for name in "ab"]
