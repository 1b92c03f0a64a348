# SPDX-License-Identifier: Apache-2.0
"""Runs Debezium with its default encodings, and with every kind of record that it can add."""
import json

from tests.servers.debezium.engine import Engine

EXTRA_RECORDS = {"heartbeat.interval.ms": "1000", "provide.transaction.metadata": "true", "skipped.operations": "none",
                 "include.schema.changes": "true"}


def capture(origin, changes):
    """Returns the records of a snapshot and of the changes, in the form of `sluice produce` plus their topics."""
    with Engine({"shop": origin.properties() | EXTRA_RECORDS}) as engine:
        engine.wait_for("shop", origin.topic("times"), 1)
        origin.sql(changes)
        engine.wait_for("shop", origin.topic("done"), 1)
        # Engine.records would parse the events, and the sinks should get their exact text.
        records = [json.loads(line) for line in (engine.root / "shop.records").read_bytes().split(b"\n")[:-1]]
    for record in records:
        words = record["headers"]
        record["headers"] = [{"name": name, "value": value or ""} for name, value in zip(words[::2], words[1::2], strict=True)]
    return records
