# SPDX-License-Identifier: Apache-2.0
"""Sends JSON logs over the Forward protocol to Sluice, and to fluent-bit if it is installed. Run it with /usr/bin/python3."""
import json

from tests.bench import receivers
from tests.bench.parse_jobs import FIRST_SECOND, JSON_LOG
from tests.servers.listeners import clients
from tests.support.connector_files import job_section

BATCH = 2000


def send(port: int, entries: bytes, times: int) -> None:
    with clients.connect(port) as connection:
        for _ in range(times):
            clients.forward(connection, "bench", entries, size=BATCH)


def load() -> receivers.Load:
    events = [json.loads(line) for line in JSON_LOG.sample()[0][:receivers.CONNECTIONS * BATCH]]
    entries = [[clients.event_time(FIRST_SECOND, n), event] for n, event in enumerate(events)]
    requests = [clients.pack(*entries[first:first + BATCH]) for first in range(0, len(entries), BATCH)]
    return receivers.Load("Forward to a file", lambda port: job_section("source", "forward_source", port=port), "forward", requests, send,
                          {"Sluice": events, "Fluent Bit": events})


if __name__ == "__main__":
    receivers.main(__doc__, load(), 1_000_000)
