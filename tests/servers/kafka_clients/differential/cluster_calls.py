# SPDX-License-Identifier: Apache-2.0
"""Random read-only requests about the cluster, as UIs and exporters send them."""
import functools
from collections.abc import Callable

from tests.servers.kafka_clients.differential.codec import Message
from tests.servers.kafka_clients.differential.group_calls import GROUPS
from tests.servers.kafka_clients.differential.world import TIMEOUT_MS, TOPIC_RESOURCE, TOPICS, World

ANY = 1


class ClusterCalls:
    def __init__(self, world: World) -> None:
        self.world, self.pair, self.rng = world, world.pair, world.rng
        self.requests: dict[str, Callable[[], Message]] = {
            "ApiVersions": lambda: {"ClientSoftwareName": world.mostly("differential", "no spaces", probability=0.5), "ClientSoftwareVersion": "1.0"},
            "ConsumerGroupDescribe": lambda: {"GroupIds": world.some(GROUPS)},
            "DescribeAcls": lambda: {"ResourceTypeFilter": ANY, "ResourceNameFilter": None, "PatternTypeFilter": ANY, "PrincipalFilter": None,
                                     "HostFilter": None, "Operation": ANY, "PermissionType": ANY},
            "DescribeClientQuotas": lambda: {"Components": world.mostly([], [{"EntityType": "user", "MatchType": 2, "Match": None}],
                                                                        [{"EntityType": "planet", "MatchType": 2, "Match": None}], probability=0.6)},
            "DescribeCluster": lambda: {"IncludeClusterAuthorizedOperations": world.chance(0.5), "EndpointType": world.mostly(1, 2, 9, probability=0.4),
                                        "IncludeFencedBrokers": world.chance(0.5)},
            "DescribeDelegationToken": lambda: {"Owners": None},
            "DescribeLogDirs": lambda: {"Topics": world.mostly(self.partitions("Topic", "Partitions"), None, probability=0.3)},
            "DescribeProducers": lambda: {"Topics": self.partitions("Name", "PartitionIndexes")},
            "DescribeTopicPartitions": self.topic_page,
            "DescribeUserScramCredentials": lambda: {"Users": self.rng.choice((None, [], [{"Name": "nobody"}], [{"Name": "nobody"}] * 2))},
            "ListConfigResources": lambda: {"ResourceTypes": [world.mostly(TOPIC_RESOURCE, 16, 99, probability=0.5)]},
            "ListPartitionReassignments": lambda: {"TimeoutMs": TIMEOUT_MS, "Topics": world.mostly(self.partitions("Name", "PartitionIndexes"), None)},
        }

    def steps(self) -> dict[Callable[[], None], float]:
        return {functools.partial(self.call, api): 3 if api == "DescribeProducers" else 0.8 for api in self.requests if api in self.pair.sluice.versions}

    def call(self, api: str) -> None:
        self.pair.call(api, self.requests[api]())

    def partitions(self, topic_field: str, partitions_field: str) -> list[Message]:
        return [{topic_field: name, partitions_field: indexes} for name, indexes in self.world.partitions().items()]

    def topic_page(self) -> Message:
        names = self.world.some(TOPICS)  # Kafka fails with an internal error on an invalid name
        cursor = self.world.mostly(None, {"TopicName": self.rng.choice(names), "PartitionIndex": self.rng.randint(-1, 2)}, probability=0.3)
        return {"Topics": [{"Name": name} for name in names], "ResponsePartitionLimit": self.rng.choice((1, 2, 2000)), "Cursor": cursor}
