# SPDX-License-Identifier: Apache-2.0
"""Connectors that misbehave on request."""
import ctypes
import logging
import multiprocessing
import os
import subprocess
import sys
import time
from decimal import Decimal
from pathlib import Path
from typing import Literal

import sluice

print("printed at import")


class FaultSettings(sluice.Settings):
    fault: Literal["none", "raise", "segfault", "hang", "exit", "refuse", "large", "memory", "children", "bulk", "sparse", "leak"] = sluice.setting("What to do.", default="none")
    token: sluice.Secret = sluice.setting("A secret.", default=sluice.Secret())
    size: int = sluice.setting("A number.", default=5, min=1, max=10)
    connect: sluice.RetryPolicy = sluice.setting("Retries of the connectivity check.", default=sluice.RetryPolicy())

    def validate(self):
        if self.size == 7:
            raise sluice.ConfigError("/size", "seven is unlucky")


def lookup(token):
    return {}[f"missing {token}"]


class Faulty(sluice.PagedSource[FaultSettings]):
    """Emits untidy records, or fails."""

    unique_cursors = True

    def connect(self):
        sluice.check_connectivity(self.context, self.settings.connect, self.probe)
        self.context.set_condition("faulty.note", "a lasting note")

    def probe(self):
        if self.settings.fault == "leak":
            print("token", self.settings.token.reveal())
            os._exit(1)
        if self.settings.fault == "refuse":
            raise ConnectionRefusedError("nobody listens")

    def fetch(self, cursor):
        print("a stray print", self.settings.token.reveal())
        os.write(1, b"\xff\x00 not text\n")
        logging.getLogger("library").warning("a library's warning")
        self.context.counter("fetches_total").add()
        match self.settings.fault:
            case "raise":
                lookup(self.settings.token.reveal())
            case "segfault":
                ctypes.string_at(0)
            case "hang":
                time.sleep(3600)
            case "exit":
                sys.exit(3)
            case "children" if cursor is None:
                subprocess.run(["echo", "a child's output"], check=True)
                with multiprocessing.Pool(1) as pool:
                    return [sluice.Record(pool.apply(str.upper, ("forked",)), key=subprocess.Popen(["sleep", "600"]).pid, cursor=1)]
            case "bulk" if cursor is None:
                return [sluice.Record(b"x" * 500, cursor=n) for n in range(9000)]
            case "sparse" if (cursor or 0) < 40:
                time.sleep(0.1)
                return sluice.Page([sluice.Record("last")] if cursor == 39 else [], cursor=(cursor or 0) + 1)
            case "memory":
                bytearray(2 << 30)
        if cursor is not None:
            return []
        if self.settings.fault == "large":
            return sluice.Page([sluice.Record(b"x" * size) for size in (1, 9 << 20, 3 << 20, 3 << 20, 3 << 20, 2)], cursor="end")
        return sluice.Page([sluice.Record({"big": 2**70, "exact": Decimal("0.10000000000000000001")}, key="k", headers=[("h", "v"), ("h", b"\xff")],
                                          event_time_us=1234), sluice.Record(None, key=b""), sluice.Record(b""), sluice.Record("reject me"),
                            sluice.Record("naïve")], cursor="end")


class DumpSettings(sluice.Settings):
    path: Path


class Dump(sluice.ChunkedSink[DumpSettings]):
    """Writes the fields of each record as a line."""

    def push(self, batch, records):
        if any(record.payload == b"reject me" and record.redriven_from is None for record in records):
            raise sluice.RecordError("dump.rejected", "this record is refused")
        with self.settings.path.open("a", encoding="utf-8") as file:
            for record in records:
                payload = len(record.payload) if len(record.payload or b"") > 100 else record.payload
                print(repr((record.key, payload, list(record.headers), record.origin_timestamp_us, batch.dedup_key(record).split(":", 1)[1])), file=file)
