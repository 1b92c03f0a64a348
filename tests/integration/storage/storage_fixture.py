# SPDX-License-Identifier: Apache-2.0
"""Helpers for the topic s/t."""
import json

from tests.support.cluster import eventually
from tests.support.metrics import parse_metrics

DAY = 86400
MIB = 1 << 20
PARTITION = '{topic="s/t",partition="0"}'


def append(daemon, payload="x", **fields):
    return daemon.request("POST", "topics/s/t/records", json.dumps({"payload": payload, **fields}))


def first_offset(daemon):
    return daemon.get("topics/s/t")["partitions"][0]["first_offset"]


def metric(daemon, sample):
    return parse_metrics(daemon.request("GET", "/metrics")).get(sample)


def pause(daemon, key):
    eventually(lambda: daemon.serving([key]) and daemon.status(key)["partitions"], f"{key} to run")
    daemon.cli("connector", "pause", key)
    eventually(lambda: daemon.status(key)["state"] == "paused", f"{key} to pause")


def problems(node):
    return "\n".join(node.get("cluster")["problems"])
