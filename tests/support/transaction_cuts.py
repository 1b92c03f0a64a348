# SPDX-License-Identifier: Apache-2.0
"""Cuts a SQL sink's connections inside transactions that span several batches."""
import random

from tests.support.faulty_proxy import FaultyProxy, Link

BATCH_SIZE, BATCH_BYTES = "512KiB", 512 << 10  # the sink's `batching.max_bytes`


class TransactionCuts:
    """A cut follows two to three batches of requests without a COMMIT, so the sink has accepted rows that it then loses.

    A slow server gets shorter transactions, so each one that escapes moves the cut earlier.

    The connections must be without TLS, and the rows so wide that they have about the same size in a request as in a batch.
    """

    def __init__(self, proxy: FaultyProxy, chance: random.Random) -> None:
        self.proxy, self.chance = proxy, chance
        self.planned = self.done = 0
        self.uncommitted: dict[Link, int] = {}  # bytes
        self.limit = self.next_limit()
        proxy.before_forwarding = self.watch

    def next_limit(self) -> int:
        return self.chance.randrange(2 * BATCH_BYTES, 3 * BATCH_BYTES)

    def plan(self, count: int) -> None:
        self.planned = self.done + count

    def watch(self, link: Link, data: bytes) -> None:
        size, commits = self.uncommitted.get(link, 0) + len(data), b"COMMIT" in data
        self.uncommitted[link] = 0 if commits else size
        if self.done == self.planned:
            return
        if size > self.limit:
            self.done, self.limit = self.done + 1, self.next_limit()
            link.reset()
        elif commits and size > BATCH_BYTES // 2:
            self.limit = self.limit * 85 // 100
