# SPDX-License-Identifier: Apache-2.0
"""A stand-in for Loki's documented push API, because neither Debian nor conda-forge has the server. Usage: PORT MAX_AGE_HOURS"""
import http.server
import json
import re
import sqlite3
import sys
import threading
import time
from contextlib import closing
from pathlib import Path

from tests.support.quiet_server import QuietHandler
from tests.support.server import Server

HOUR = 3600 * 10**9
LINE_LIMITS = {"strict": 8 << 10, "lenient": 1 << 20}  # of a tenant whose name ends in -strict or -lenient


class Push(QuietHandler):
    """Like Loki, it stores the valid entries of a rejected request, and shows only one of several equal entries."""

    lock = threading.Lock()

    def do_POST(self):
        streams, tenant = json.loads(self.read_body())["streams"], self.headers["X-Scope-OrgID"]
        if self.path != "/loki/api/v1/push":
            return self.reply(404, "404 page not found")
        if not tenant:
            return self.reply(401, "no org id")
        if not streams:
            return self.reply(422, "error at least one valid stream is required for ingestion")
        with self.lock, closing(sqlite3.connect("loki.db")) as database, database:
            problems = [problem for stream in streams for at, line in stream["values"]
                        if (problem := store(database, tenant, stream["stream"], int(at, 10), line))]
        return self.reply(400, problems[0]) if problems else self.answer(204)


def store(database, tenant, labels, at, line):
    stream = json.dumps(labels, sort_keys=True)
    [(newest,)] = database.execute("SELECT max(at) FROM entries WHERE tenant = ? AND stream = ?", (tenant, stream))
    if not 0 < len(labels) <= 15 or not all(re.fullmatch(r"[a-zA-Z_]\w*", name) for name in labels):
        return "error parsing labels"
    if any(len(value) > 2048 for value in labels.values()):
        return "label value too long"
    if len(line.encode()) > (limit := LINE_LIMITS.get(tenant.rpartition("-")[2], 256 << 10)):
        return f"Max entry size '{limit}' bytes exceeded"
    if not -int(sys.argv[2]) * HOUR < at - time.time_ns() < HOUR // 6:
        return "timestamp too old or too new"
    if at < (newest or 0) - HOUR:
        return "entry too far behind"
    database.execute("INSERT OR IGNORE INTO entries VALUES (?, ?, ?, ?)", (tenant, stream, at, line))
    database.execute("INSERT INTO arrivals VALUES (?, ?)", (tenant, line))
    return None


class Loki(Server):
    max_age_hours = 168  # Loki's reject_old_samples_max_age

    def sql(self, *query):
        with closing(sqlite3.connect(self.directory / "loki.db", timeout=60)) as database, database:
            return database.execute(*query).fetchall()

    def prepare(self):
        self.sql("CREATE TABLE entries (tenant, stream, at, line, PRIMARY KEY (tenant, stream, at, line))")
        self.sql("CREATE TABLE arrivals (tenant, line)")

    def command(self):
        return ["env", f"PYTHONPATH={Path(__file__).resolve().parents[3]}", sys.executable, "-m", __name__, self.port, self.max_age_hours]

    def entries(self, tenant):
        """The labels and the line of each entry, by time."""
        return [(json.loads(stream), line) for stream, line in self.sql("SELECT stream, line FROM entries WHERE tenant = ? ORDER BY at", (tenant,))]

    def arrivals(self, tenant):
        """The lines with their repeats, as a query shows them if Loki has sharded their stream."""
        return [line for line, in self.sql("SELECT line FROM arrivals WHERE tenant = ? ORDER BY rowid", (tenant,))]


if __name__ == "__main__":
    http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Push).serve_forever()
