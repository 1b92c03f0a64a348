# SPDX-License-Identifier: Apache-2.0
"""What the generators of requests share: random choices, the topics that exist, and the waits for Kafka's asynchronous work."""
import itertools
import random
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import TypeVar

from tests.servers.kafka_clients.differential.codec import Message
from tests.servers.kafka_clients.differential.pair import Pair, Server
from tests.support.kafka_broker import USER
from tests.support.waiting import wait_for

T = TypeVar("T")
Partition = tuple[str, int]
TOPICS = ("events", "shop.orders", "shop.orders.v2", "_schemas", "Audit-log", "x" * 249)
BAD_TOPICS = ("", "..", "no spaces", "x" * 250)
MARKER = "marker"  # a topic and a group that only the waits use
TOPIC_RESOURCE, BROKER_RESOURCE = 2, 4
TIMEOUT_MS = 60_000
TRANSACTIONAL_ID_NOT_FOUND = 105
TIMESTAMP_TYPE = "message.timestamp.type"


@dataclass
class Topic:
    id: str
    partitions: int = 0
    configs: dict[str, str] = field(default_factory=dict)
    ends: dict[int, int] = field(default_factory=dict)
    markers: set[tuple[int, int]] = field(default_factory=set)  # partitions and offsets
    aborted: set[tuple[int, int]] = field(default_factory=set)  # likewise, of the aborted records
    starts: dict[int, int] = field(default_factory=dict)  # of the trimmed partitions

    @property
    def has_clock_times(self) -> bool:
        return self.configs[TIMESTAMP_TYPE] == "LogAppendTime"

    @property
    def is_trimmed(self) -> bool:
        return bool(self.starts)

    def add_marker(self, partition: int) -> None:
        self.markers.add((partition, self.ends.get(partition, 0)))
        self.ends[partition] = self.ends.get(partition, 0) + 1


@dataclass
class PendingOffset:
    transactional_id: str
    is_overridden: bool = False  # by a plain commit


class World:
    def __init__(self, pair: Pair, rng: random.Random) -> None:
        self.pair, self.rng = pair, rng
        self.topics: dict[str, Topic] = {}
        self.pending: dict[tuple[str, str, int], PendingOffset] = {}  # by group, topic and partition
        self.marks = itertools.count(10**10 + rng.getrandbits(40))
        for server in pair.servers:
            server.call("CreateTopics", 2, {"Topics": [{"Name": MARKER, "NumPartitions": 1, "ReplicationFactor": 1}], "timeoutMs": TIMEOUT_MS})
            wait_for(lambda server=server: not server.call("FindCoordinator", 0, {"Key": MARKER})["ErrorCode"], "a group coordinator")
            wait_for(lambda server=server: self.commit_marker(server), "the first commit")
            wait_for(lambda server=server: not server.call("InitProducerId", 0, {"TransactionalId": None})["ErrorCode"], "producer id 0")
        # Kafka creates its transaction coordinator on demand, and the test broker has a SCRAM user.
        wait_for(lambda: pair.kafka.call("FindCoordinator", 1, {"Key": MARKER, "KeyType": 1})["NodeId"] >= 0, "a transaction coordinator")
        wait_for(lambda: pair.kafka.call("DescribeTransactions", 0, {"TransactionalIds": [MARKER]})["TransactionStates"][0]["ErrorCode"]
                 == TRANSACTIONAL_ID_NOT_FOUND, "the transaction coordinator to load")
        pair.kafka.call("AlterUserScramCredentials", 0, {"Deletions": [{"Name": USER, "Mechanism": 1}]})

    def chance(self, probability: float) -> bool:
        return self.rng.random() < probability

    def mostly(self, usual: T, *rare: T, probability: float = 0.08) -> T:
        return self.rng.choice(rare) if self.chance(probability) else usual

    def some(self, items: Sequence[T], most: int = 2) -> list[T]:
        return self.rng.sample(items, self.rng.randint(1, min(most, len(items))))

    def topic_name(self) -> str:
        """Usually a topic that exists."""
        return self.rng.choice(self.mostly(sorted(self.topics) or TOPICS, TOPICS, TOPICS, BAD_TOPICS, probability=0.15))

    def topic_names(self) -> list[str]:
        return list(dict.fromkeys(self.topic_name() for _ in range(self.rng.randint(1, 2))))

    def partitions(self) -> dict[str, list[int]]:
        """Some partitions by topic. Most exist."""
        counts = {name: self.topics[name].partitions if name in self.topics else 1 for name in self.topic_names()}
        return {name: self.some(range(count)) + self.mostly([], [count], [-1]) for name, count in counts.items()}

    def offset(self, name: str, partition: int) -> int:
        end = self.topics[name].ends.get(partition, 0) if name in self.topics else 0
        return self.mostly(self.rng.randint(0, end), end, end + 1, end + 1000, -1, -2, probability=0.25)

    def resumed_offset(self, name: str, partition: int, offset: int) -> int:
        """The log start offset if a consumer at `offset` has missed only markers and aborted records. Otherwise `offset`."""
        if not (topic := self.topics.get(name)):
            return offset
        start, hidden = topic.starts.get(partition, 0), topic.markers | topic.aborted
        return max(offset, start) if all((partition, missed) in hidden for missed in range(offset, start)) else offset

    def note_commit(self, group: str, response: Message, transactional_id: str | None = None) -> None:
        for topic in response["Topics"].values():
            for key in ((group, topic["Name"], each["PartitionIndex"]) for each in topic["Partitions"].values() if not each["ErrorCode"]):
                if transactional_id:
                    self.pending[key] = PendingOffset(transactional_id)
                elif key in self.pending:
                    self.pending[key].is_overridden = True

    @staticmethod
    def commit_marker(server: Server) -> bool:
        """Kafka answers some group requests before their records are visible. All groups share a partition, so a later commit flushes them."""
        request = {"GroupId": MARKER, "Topics": [{"Name": MARKER, "Partitions": [{"CommittedMetadata": ""}]}]}
        return not server.call("OffsetCommit", 2, request)["Topics"][0]["Partitions"][0]["ErrorCode"]

    def await_metadata(self) -> None:
        """Kafka's broker applies changes in order, but shows each before it has finished. So the second mark proves that it has."""
        kafka, resource = self.pair.kafka, {"ResourceType": TOPIC_RESOURCE, "ResourceName": MARKER, "ConfigurationKeys": ["retention.ms"]}
        for mark in map(str, itertools.islice(self.marks, 2)):
            kafka.call("AlterConfigs", 0, {"Resources": [resource | {"Configs": [{"Name": "retention.ms", "Value": mark}]}]})
            wait_for(lambda mark=mark: kafka.call("DescribeConfigs", 1, {"Resources": [resource]})["Results"][0]["Configs"][0]["Value"] == mark,
                     "Kafka to apply its metadata", interval=0.002)
        self.commit_marker(kafka)

    def await_leaders(self, server: Server) -> None:
        def all_serve() -> bool:
            topics = [{"Name": topic["Name"], "Partitions": [each | {"Timestamp": -1} for each in topic["Partitions"]]}
                      for topic in server.call("Metadata", 1, {"Topics": None})["Topics"]]
            response = server.call("ListOffsets", 1, {"ReplicaId": -1, "Topics": topics})
            return not any(partition["ErrorCode"] for topic in response["Topics"] for partition in topic["Partitions"])
        wait_for(all_serve, "every partition to have a leader", interval=0.002)

    def observe_topics(self) -> None:
        """Compares all topics and their configs after a change, and remembers them."""
        self.await_metadata()
        for server in self.pair.servers:
            self.await_leaders(server)
        listed = self.pair.call("Metadata", {"Topics": None}, self.pair.version("Metadata", 10))["Topics"].values()
        before, self.topics = {topic.id: topic for topic in self.topics.values()}, {}
        for each in sorted((each for each in listed if each["Name"] in TOPICS), key=lambda each: each["Name"]):
            self.topics[each["Name"]] = before.get(each["TopicId"], Topic(each["TopicId"]))
            self.topics[each["Name"]].partitions = len(each["Partitions"])
        resources = [{"ResourceType": TOPIC_RESOURCE, "ResourceName": name, "ConfigurationKeys": None} for name in self.topics]
        for result in self.pair.call("DescribeConfigs", {"Resources": resources})["Results"].values():
            self.topics[result["ResourceName"]].configs = {config["Name"]: config["Value"] for config in result["Configs"].values()}

    def clear(self) -> None:
        """Deletes all groups and topics, without comparing."""
        for server in self.pair.servers:
            names = [group["GroupId"] for group in server.call("ListGroups", 0, {})["Groups"] if group["GroupId"] != MARKER]
            for group in server.call("DescribeGroups", 0, {"Groups": names})["Groups"]:
                members: list[Message] = [{"MemberId": member["MemberId"]} for member in group["Members"]]
                server.call("LeaveGroup", 3, {"GroupId": group["GroupId"], "Members": members})
            server.call("DeleteGroups", 0, {"GroupsNames": names})
            server.call("DeleteTopics", 1, {"TopicNames": list(TOPICS), "TimeoutMs": TIMEOUT_MS})
            server.counts.update({kind: max(other.counts[kind] for other in self.pair.servers) - server.counts[kind]
                                  for other in self.pair.servers for kind in other.counts})
        self.topics, self.pending = {}, {}
        self.await_metadata()
