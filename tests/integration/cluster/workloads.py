# SPDX-License-Identifier: Apache-2.0
"""The clients of the cluster fault loop. A new workload subclasses Workload and is added to WORKLOADS in fault_loop.py."""
import abc

from tests.support.cluster import eventually
from tests.support.connector_files import connector
from tests.support.history import PARTITIONS, Producer, Reader, Writer, await_progress, check_history


class Workload(abc.ABC):
    """Load on a cluster, and the check of its history. The constructor runs before the nodes are configured and started.

    `done` is an event that tells the clients to stop. `node.namespace` is the command prefix for a node's network.
    """

    def __init__(self, cluster, done):
        self.cluster, self.done = cluster, done

    def configure(self):  # noqa: B027
        """May add to the nodes' configuration before they start."""

    @abc.abstractmethod
    def start(self):
        """Starts the clients on a healthy cluster."""

    @abc.abstractmethod
    def await_progress(self, expected):
        """Waits until the clients have got what a fault's `Expected` promises."""

    @abc.abstractmethod
    def violations(self):
        """Describes the first wrong responses of each client."""

    @abc.abstractmethod
    def check(self):
        """Joins the clients after `done` is set, and compares their history with what the nodes store."""


class HttpWorkload(Workload):
    """Plain writers, idempotent producers and readers on the HTTP API, and a job of two connectors."""

    def __init__(self, cluster, done):
        super().__init__(cluster, done)
        cluster.deploy("gen", connector("gen", "random_source", "s/gen", config="rate = 30"))
        cluster.deploy("drain", connector("drain", "null_sink", "s/gen"))
        self.writers = {node: Writer(node, done) for node in cluster.nodes}
        self.producers = [Producer(cluster.nodes, partition, done) for partition in range(PARTITIONS)]
        self.readers = {node: Reader(node, self.producers, done) for node in cluster.nodes}
        self.clients = [*self.writers.values(), *self.producers, *self.readers.values()]

    def start(self):
        for topic in "s/t", "s/numbered":
            self.cluster.nodes[0].create_topic(topic, partitions=PARTITIONS)
        for client in self.clients:
            client.start()

    def await_progress(self, expected):
        begun = {self.readers[node]: len(self.readers[node].partitions_read) + 1 for node in expected.nodes}
        await_progress([self.writers[node] for node in expected.nodes], with_job=expected.connectors)
        for reader, count in begun.items():
            eventually(lambda reader=reader, count=count: len(set(reader.partitions_read[count:])) == PARTITIONS or self.violations(),
                       f"reads through {reader.node.name}")

    def violations(self):
        return [line for client in (*self.producers, *self.readers.values()) for line in client.violations[:2]]

    def check(self):
        for client in self.clients:
            client.join()
        check_history(self.cluster, list(self.writers.values()))
        for producer in self.producers:
            for node in self.cluster.nodes:
                stored = node.payloads("s/numbered", producer.partition)
                assert stored == [str(number + 1) for number in range(len(stored))], f"{node.name} has requests twice or out of order"
                assert len(stored) - producer.count in (0, 1), f"{node.name} has {len(stored)} of {producer.count} acknowledged requests"
        reads = sum(len(reader.partitions_read) for reader in self.readers.values())
        print(f"{sum(producer.count for producer in self.producers)} idempotent requests and {reads} reads got correct responses")
