# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-defs, no-check-untyped-defs
"""Load for a cluster on the topic s/t, and the check of what the nodes stored. The job `gen` → `drain` runs beside it on s/gen."""
import itertools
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


def await_progress(writers, with_job):
    counts = [len(writer.acknowledged) + PARTITIONS for writer in writers]
    eventually(lambda: all(len(writer.acknowledged) > count for writer, count in zip(writers, counts, strict=True)), "acknowledged writes")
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
