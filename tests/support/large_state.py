# SPDX-License-Identifier: Apache-2.0
"""A Python source with a large state, which it checks at every start. Its key is `bookmarks`, and it writes s/bookmarks."""
import json

from tests.support.cluster import Cluster, Node, eventually

# Each step moves one of many bookmarks. Every tenth step has no record.
PLUGIN = '''
import time

import sluice

STREAMS = 2000


def state_after(steps):
    return {"steps": steps, "bookmarks": {f"stream_{n}": (steps + n * 7 % STREAMS) // STREAMS * 1000 for n in range(STREAMS)}, "again": steps}


class BookmarksSettings(sluice.Settings):
    pass


class Bookmarks(sluice.Source[BookmarksSettings]):
    """Counts."""

    def open(self, state):
        self.stored = self.steps = state["steps"] if state else 0
        assert not state or state == state_after(self.steps), "the state is damaged"

    def poll(self, writer):
        time.sleep(0.01)
        self.steps += 1
        if self.steps % 10:
            writer.append(sluice.Record(str(self.steps), key=str(self.steps)))
        writer.set_state(state_after(self.steps))

    def on_result(self, batch_id, stored):
        self.stored = self.steps = self.steps if stored else self.stored
'''
STATE_BYTES_MIN = 30_000


def deploy(cluster: Cluster, partitions: int) -> str:
    """Returns the connector's file."""
    plugin = cluster.root / "bookmarks.py"
    plugin.write_text(PLUGIN)
    text = f'key = "bookmarks"\ntype = "source"\nplugin = "{plugin}"\n[[streams]]\nstream = "s"\ntopic = "bookmarks"\npartitions = {partitions}\n'
    cluster.deploy("bookmarks", text)
    return text


def await_records(node: Node, count: int) -> float:
    """Waits for `count` more records, and returns the growth of the log per record."""
    def totals() -> list[int]:
        partitions = node.get("topics/s/bookmarks")["partitions"]
        return [sum(partition[field] for partition in partitions) for field in ("records", "size_bytes")]

    before = eventually(totals, "the topic")
    after = eventually(lambda: (now := totals())[0] >= before[0] + count and now, "more records")
    return float((after[1] - before[1]) / (after[0] - before[0]))


def check_every_step_once(node: Node) -> None:
    """Pauses the source, and compares its state with its records."""
    eventually(lambda: node.post("connectors/bookmarks/pause"), "the pause")
    eventually(lambda: node.status("bookmarks")["state"] == "paused", "the paused source")
    state = eventually(lambda: json.loads(node.run("state", "show", "bookmarks", "--json")[1] or "{}").get("state"), "the state")
    assert state["size_bytes"] > STATE_BYTES_MIN, state["size_bytes"]
    expected = [step for step in range(1, json.loads(state["bytes"])["steps"] + 1) if step % 10]

    def steps() -> list[int]:
        partitions = range(len(node.get("topics/s/bookmarks")["partitions"]))
        return sorted(int(payload) for index in partitions for payload in node.payloads("s/bookmarks", index))

    found = eventually(lambda: len(now := steps()) >= len(expected) and now, "the records on this node")
    assert found == expected, f"the records are {found}, and the state is after step {expected[-1]}"
