# SPDX-License-Identifier: Apache-2.0
"""Random requests that create, change, describe and delete topics."""
from collections.abc import Callable
from typing import TypeVar

from tests.servers.kafka_clients.differential.codec import Message
from tests.servers.kafka_clients.differential.pair import BROKER
from tests.servers.kafka_clients.differential.world import BAD_TOPICS, BROKER_RESOURCE, TIMEOUT_MS, TIMESTAMP_TYPE, TOPIC_RESOURCE, TOPICS, Topic, World
from tests.support.waiting import wait_for

T = TypeVar("T")
DAY_MS, LONG_MAX = 86_400_000, str(2**63 - 1)
SET, DELETE, APPEND, SUBTRACT = range(4)
# No valid value lets retention, compaction or a new segment change what a Fetch returns during a run.
CONFIGS = {
    "cleanup.policy": ("delete", "compact", "compact,delete"),
    "compression.type": ("producer", "gzip", "uncompressed"),
    "delete.retention.ms": (str(DAY_MS), str(2 * DAY_MS)),
    "file.delete.delay.ms": ("1000",),
    "flush.messages": ("5", "1000"),
    "flush.ms": ("1000", LONG_MAX),
    "index.interval.bytes": ("8192",),
    "max.compaction.lag.ms": (str(30 * DAY_MS), LONG_MAX),
    "max.message.bytes": ("2000", "1048588", "2000000"),
    "message.timestamp.after.max.ms": ("60000", str(DAY_MS)),
    "message.timestamp.before.max.ms": (str(DAY_MS), LONG_MAX),
    TIMESTAMP_TYPE: ("CreateTime", "LogAppendTime"),
    "min.cleanable.dirty.ratio": ("0.1", "0.5"),
    "min.compaction.lag.ms": ("0", str(DAY_MS)),
    "min.insync.replicas": ("1",),
    "preallocate": ("false",),
    "remote.log.delete.on.disable": ("false", "true"),
    "retention.bytes": ("-1", str(2**31)),
    "retention.ms": ("-1", str(7 * DAY_MS), str(30 * DAY_MS)),
    "segment.bytes": (str(2**24), str(2**30)),
    "segment.ms": (str(7 * DAY_MS), str(30 * DAY_MS)),
    "unclean.leader.election.enable": ("false", "true"),
}
BAD_VALUES = ("-7", "often", "1e99x", None)
UNKNOWN_ID = bytes(range(1, 17))


class TopicCalls:
    def __init__(self, world: World) -> None:
        self.world, self.pair, self.rng = world, world.pair, world.rng

    def steps(self) -> dict[Callable[[], None], float]:
        """The weight of each step."""
        return {self.create: 4 if len(self.world.topics) > 1 else 40, self.delete: 1.2, self.add_partitions: 2, self.alter: 1.5,
                self.alter_incrementally: 3, self.describe_configs: 2, self.metadata: 3}

    def repeat_rarely(self, items: list[T]) -> list[T]:
        return items + self.world.mostly([], items[:1], probability=0.05)

    def configs(self, most: int, *, may_be_wrong: bool) -> list[Message]:
        names = self.rng.sample(sorted(CONFIGS), self.rng.randint(0, most))
        names += [name for name in ("cleanup.policy", TIMESTAMP_TYPE, "max.message.bytes") if name not in names and self.world.chance(0.15)]
        configs = [{"Name": name, "Value": self.rng.choice(CONFIGS[name])} for name in names]
        if configs and may_be_wrong and self.world.chance(0.15):
            self.rng.choice(configs).update(self.world.mostly({"Value": self.rng.choice(BAD_VALUES)}, {"Name": "no.such.config"}, probability=0.3))
        return configs

    def new_topic(self, name: str) -> Message:
        topic = {"Name": name, "NumPartitions": self.rng.choice((1, 2, 3, -1)), "ReplicationFactor": self.rng.choice((1, -1))}
        assigned = {"NumPartitions": -1, "ReplicationFactor": -1, "Assignments": [{"PartitionIndex": i, "BrokerIds": [BROKER]} for i in range(2)]}
        unusual = [{"NumPartitions": 0}, {"NumPartitions": -2}, {"ReplicationFactor": 0}, {"ReplicationFactor": -2}, assigned,
                   assigned | {"NumPartitions": 2}, assigned | {"ReplicationFactor": 1},
                   assigned | {"Assignments": assigned["Assignments"][1:]}, assigned | {"Assignments": assigned["Assignments"][:1] * 2}]
        change = self.world.mostly({}, *unusual, probability=0.2)
        return topic | change | {"Configs": self.configs(3, may_be_wrong=not change)}

    def create(self) -> None:
        names = self.repeat_rarely(self.world.some(TOPICS) + self.world.mostly([], [self.rng.choice(BAD_TOPICS)]))
        self.pair.call("CreateTopics", {"Topics": [self.new_topic(name) for name in names], "timeoutMs": TIMEOUT_MS,
                                        "validateOnly": self.world.chance(0.2)})
        self.world.observe_topics()

    def topic_id(self, name: str) -> str | bytes:
        return self.world.topics[name].id if name in self.world.topics else UNKNOWN_ID

    def delete(self) -> None:
        names = self.world.topic_names()
        topics = [self.world.mostly({"Name": name}, {"Name": None, "TopicId": self.topic_id(name)}, {"Name": None, "TopicId": self.topic_id(name)},
                                    {"Name": name, "TopicId": self.topic_id(name)}, {"Name": None}, probability=0.5) for name in names]
        version = self.world.mostly(self.pair.version("DeleteTopics"), 6, probability=0.4)
        self.pair.call("DeleteTopics", {"TopicNames": self.repeat_rarely(names), "Topics": self.repeat_rarely(topics), "TimeoutMs": TIMEOUT_MS}, version)
        self.world.observe_topics()

    def add_partitions(self) -> None:
        topics = []
        for name in self.repeat_rarely(self.world.topic_names()):
            added = self.rng.choice((1, 1, 2, 0, -1))
            assignments = self.world.mostly(None, [{"BrokerIds": [BROKER]}], probability=0.3)
            topics.append({"Name": name, "Count": added + (self.world.topics[name].partitions if name in self.world.topics else 1), "Assignments": assignments})
        self.pair.call("CreatePartitions", {"Topics": topics, "TimeoutMs": TIMEOUT_MS, "ValidateOnly": self.world.chance(0.2)})
        self.world.observe_topics()

    def change_configs(self, api: str, configs: Callable[[Topic | None], list[Message]]) -> None:
        names = self.world.topic_names()
        if api != "AlterConfigs":  # Kafka never answers that one if it repeats a topic
            names = self.repeat_rarely(names)
        resources = [{"ResourceType": TOPIC_RESOURCE, "ResourceName": name, "Configs": self.repeat_rarely(configs(self.world.topics.get(name)))} for name in names]
        for resource in resources:  # a topic with records keeps its timestamp type; probes.py has the other case
            if (topic := self.world.topics.get(resource["ResourceName"])) and topic.ends:
                resource["Configs"] = [config for config in resource["Configs"] if config["Name"] != TIMESTAMP_TYPE]
                resource["Configs"] += [{"Name": TIMESTAMP_TYPE, "Value": "LogAppendTime"}] * topic.has_clock_times
        self.pair.call(api, {"Resources": resources, "ValidateOnly": self.world.chance(0.2)})
        self.world.observe_topics()

    def alter(self) -> None:
        self.change_configs("AlterConfigs", lambda topic: self.configs(3, may_be_wrong=topic is not None))

    def alter_incrementally(self) -> None:
        def operation(topic: Topic, config: Message) -> int:
            if config["Name"] != "cleanup.policy":
                return self.world.mostly(SET, DELETE, DELETE, DELETE, APPEND, probability=0.3)
            keeps_one = set(topic.configs["cleanup.policy"].split(",")) - set((config["Value"] or "").split(","))  # probes.py has the other case
            return self.rng.choice((SET, DELETE, APPEND, SUBTRACT if keeps_one else APPEND))

        def changes(topic: Topic | None) -> list[Message]:
            configs = self.configs(2, may_be_wrong=topic is not None)
            return [config | {"ConfigOperation": operation(topic, config) if topic else SET} for config in configs]
        self.change_configs("IncrementalAlterConfigs", changes)

    def describe_configs(self) -> None:
        keys = self.world.mostly([*self.world.some(sorted(CONFIGS), 4), "no.such.config"], None, [], probability=0.3)
        resources = [{"ResourceType": TOPIC_RESOURCE, "ResourceName": name, "ConfigurationKeys": keys} for name in self.world.topic_names()]
        if self.world.chance(0.2):
            resources.append({"ResourceType": BROKER_RESOURCE, "ResourceName": lambda server: str(server.broker), "ConfigurationKeys": None})

        def name_broker(*responses: Message) -> None:
            for server, response in zip(self.pair.servers, responses, strict=True):
                if result := response["Results"].pop(f"[{BROKER_RESOURCE}/{server.broker}]", None):
                    response["Results"][f"[{BROKER}]"] = result | {"ResourceName": BROKER}
        self.pair.call("DescribeConfigs", {"Resources": resources, "IncludeSynonyms": self.world.chance(0.3), "IncludeDocumentation": self.world.chance(0.3)},
                       align=name_broker)

    def metadata(self) -> None:
        version, names = self.pair.version("Metadata"), self.world.topic_names()
        by_id = version >= 12 and self.world.chance(0.5)
        topics = [{"Name": None, "TopicId": self.topic_id(name)} if by_id else {"Name": name} for name in self.repeat_rarely(names)]
        request = {"Topics": self.world.mostly(topics, [], None if version else []), "AllowAutoTopicCreation": version < 4 or self.world.chance(0.3),
                   "IncludeClusterAuthorizedOperations": self.world.chance(0.3), "IncludeTopicAuthorizedOperations": self.world.chance(0.3)}
        missing = {topic["Name"] for topic in request["Topics"] or ()} & set(TOPICS) - set(self.world.topics)
        if missing and request["AllowAutoTopicCreation"]:
            # Kafka creates the topics after it has responded, and clients ask again.
            for server in self.pair.servers:
                server.call("Metadata", version, request)
                wait_for(lambda server=server: missing <= {topic["Name"] for topic in server.call("Metadata", 1, {"Topics": None})["Topics"]},
                         "the automatic creation of topics", interval=0.002)
            self.world.observe_topics()
        self.pair.call("Metadata", request, version)
