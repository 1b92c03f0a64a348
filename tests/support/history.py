# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-defs, no-check-untyped-defs
"""Load for a cluster on the topic s/t, and the check of what the nodes stored. The job `gen` → `drain` runs beside it on s/gen."""
import itertools
import json
import threading

from tests.support.cluster import eventually
from tests.support.daemon import UNAVAILABLE, ApiError

PARTITIONS = 3


class Writer(threading.Thread):
    """Sends unique records through one node, each once, and records the responses."""

    def __init__(self, node, done):
        super().__init__(daemon=True)
        self.node, self.done = node, done
        self.acknowledged, self.refused = [], set()

    def run(self):
        for number in itertools.count():
            if self.done.wait(0.03):
                return
            partition, payloads = number % PARTITIONS, [f"{self.node.name} {number} {i}" for i in range(3)]
            try:
                self.acknowledged.append((partition, self.node.produce("s/t", payloads, partition), payloads))
            except UNAVAILABLE as error:
                if isinstance(error, ApiError) and error.code == "node.no_quorum":
                    self.refused.update(payloads)


def is_final_refusal(error):
    return isinstance(error, ApiError) and 400 <= error.status < 500


def append_numbered(node, topic, partition, number):
    """Sends request `number` of one idempotent producer, whose payload is that number. Returns its offset."""
    query = f"partition={partition}&producer={'1' * 32}&request={number}&origin_timestamp_us=1"
    response = node.request("POST", f"topics/{topic}/records?{query}", json.dumps({"payload": str(number)}))
    return json.loads(response)["partitions"][0]["base_offset"]


class Producer(threading.Thread):
    """A correct idempotent producer on one partition of s/numbered. Each attempt goes to the next node, and none may be refused."""

    def __init__(self, nodes, partition, done):
        super().__init__(daemon=True)
        self.nodes, self.partition, self.done = nodes, partition, done
        self.count, self.violations = 0, []

    def run(self):
        for node in itertools.cycle(self.nodes):
            # The pause lets the other nodes elect a primary before a cut-off one gets a write, which would make it step down.
            if self.done.wait(0.1):
                return
            number = self.count + 1
            try:
                if (offset := append_numbered(node, "s/numbered", self.partition, number)) != self.count:
                    self.violations.append(f"{node.name} stored request {number} at offset {offset}")
                self.count = number
            except UNAVAILABLE as error:
                if is_final_refusal(error):
                    self.violations.append(f"{node.name} refused the correct request {number}: {error}")


class Reader(threading.Thread):
    """Reads the newest acknowledged record of each producer through one node. The node must return it or be unavailable."""

    def __init__(self, node, producers, done):
        super().__init__(daemon=True)
        self.node, self.producers, self.done = node, producers, done
        self.partitions_read, self.violations = [], []

    def run(self):
        for producer in itertools.cycle(self.producers):
            if self.done.wait(0.04):
                return
            if count := producer.count:
                self.check(producer.partition, count)

    def check(self, partition, count):
        what = f"the acknowledged offset {count - 1} of partition {partition}"
        try:
            text = self.node.request("GET", f"topics/s/numbered/records?partition={partition}&offset={count - 1}&limit=1")
        except UNAVAILABLE as error:
            if is_final_refusal(error):
                self.violations.append(f"{self.node.name} refused a read of {what}: {error}")
            return
        if [json.loads(line)["payload"] for line in text.splitlines()] != [str(count)]:
            self.violations.append(f"{self.node.name} returned {text!r} for {what}")
        self.partitions_read.append(partition)


def await_progress(writers, with_job):
    """Waits until each writer has a new write acknowledged in every partition."""
    begun = [len(writer.acknowledged) + 1 for writer in writers]  # one write may be in flight
    for writer, count in zip(writers, begun, strict=True):
        eventually(lambda writer=writer, count=count: len({row[0] for row in writer.acknowledged[count:]}) == PARTITIONS,
                   f"acknowledged writes through {writer.node.name}")
    if with_job:
        node = writers[0].node
        end = eventually(lambda: node.get("topics/s/gen")["partitions"][0].get("next_offset"), "the source")
        eventually(lambda: node.delivered("drain") > end, "progress of the job")


def check_history(cluster, writers):
    first = cluster.nodes[0]
    eventually(lambda: first.get("connectors/gen")["state"] == "paused" or not first.post("connectors/gen/pause"), "the pause")
    eventually(lambda: first.delivered("drain") == first.get("topics/s/gen")["partitions"][0]["next_offset"], "the sink")
    logs = [first.records("s/t", partition) for partition in range(PARTITIONS)]
    generated = cluster.generated(first.delivered("drain"))
    for node in cluster.nodes:
        assert [node.records("s/t", partition) for partition in range(PARTITIONS)] == logs, f"{node.name} has other records"
        assert node.payloads("s/gen") == generated, f"{node.name}: the source lost or repeated records"
    stored = {record["payload"]: (record["partition"], record["offset"]) for log in logs for record in log}
    assert len(stored) == sum(map(len, logs)), "a record is stored twice"
    for writer in writers:
        assert not writer.refused & stored.keys(), "a refused record is stored"
        newest = {}
        for partition, offset, payloads in writer.acknowledged:
            assert [stored.get(payload) for payload in payloads] == [(partition, offset + i) for i in range(3)], f"{payloads} is not at {offset}"
            assert offset > newest.get(partition, -1), f"{payloads} is out of order"
            newest[partition] = offset
    assert first.get("connectors/drain/audit")["consistent"]
    print(f"{3 * sum(len(writer.acknowledged) for writer in writers)} acknowledged and {len(generated)} source records are on every node once")
