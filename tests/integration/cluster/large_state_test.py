# SPDX-License-Identifier: Apache-2.0
"""A large source state is stored as patches, and stays in step with its records through failovers and a restore."""
import json

from tests.support.cluster import ClusterTest, Node, eventually
from tests.support.command_line import BUILD, main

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


class LargeState(ClusterTest):
    def deploy(self, partitions):
        plugin = self.cluster.root / "bookmarks.py"
        plugin.write_text(PLUGIN)
        text = f'key = "in"\ntype = "source"\nplugin = "{plugin}"\n[[streams]]\nstream = "s"\ntopic = "t"\npartitions = {partitions}\n'
        self.cluster.deploy("in", text)
        return text

    def await_steps(self, node, count):
        def partitions():
            return node.get("topics/s/t")["partitions"]

        wanted = eventually(lambda: sum(partition["next_offset"] for partition in partitions()) + count, "the topic")
        eventually(lambda: sum(partition["next_offset"] for partition in partitions()) >= wanted, "more records")

    def assert_every_step_once(self, node, partitions):
        eventually(lambda: node.post("connectors/in/pause"), "the pause")
        eventually(lambda: node.status("in")["state"] == "paused", "the paused source")
        state = eventually(lambda: json.loads(node.run("state", "show", "in", "--json")[1] or "null"), "the state")["state"]
        self.assertGreater(state["size_bytes"], STATE_BYTES_MIN)
        expected = [step for step in range(1, json.loads(state["bytes"])["steps"] + 1) if step % 10]

        def steps():
            return sorted(int(payload) for index in range(partitions) for payload in node.payloads("s/t", index))

        eventually(lambda: len(steps()) >= len(expected), "the records on this node")
        self.assertEqual(steps(), expected)

    def test_failovers_with_several_partitions(self):
        self.deploy(partitions=3)
        self.cluster.form()
        self.await_steps(self.nodes[0], 60)
        stored = sum(partition["size_bytes"] for partition in self.nodes[0].get("topics/s/t")["partitions"])
        self.assertLess(stored, 40 * STATE_BYTES_MIN)

        owner = self.cluster.owner("in")
        owner.kill()
        self.await_steps(self.cluster.others(owner)[0], 20)
        self.cluster.kill_all()
        self.cluster.start()
        self.await_steps(owner, 20)
        self.assert_every_step_once(owner, partitions=3)

    def test_a_restored_source_continues_after_its_last_record(self):
        text = self.deploy(partitions=1)
        self.cluster.form()
        self.await_steps(self.nodes[0], 20)
        backup = self.cluster.root / "backup"
        self.nodes[1].cli("backup", backup)
        self.cluster.stop()

        node = Node(BUILD, self.cluster.root / "restored", "")
        node.cli("restore", backup)
        node.deploy("in", text)
        node.start()
        self.addCleanup(node.kill)
        self.await_steps(node, 10)
        self.assert_every_step_once(node, partitions=1)


if __name__ == "__main__":
    main()
