# SPDX-License-Identifier: Apache-2.0
"""Shows the differences after which the servers no longer hold the same data. The random steps avoid these requests."""
from tests.servers.kafka_clients.differential.batches import Record, encode_batch
from tests.servers.kafka_clients.differential.codec import Message
from tests.servers.kafka_clients.differential.group_calls import ASSIGNORS, GROUPS, SESSION_MS, GroupCalls, subscription
from tests.servers.kafka_clients.differential.record_calls import RecordCalls
from tests.servers.kafka_clients.differential.transaction_calls import TransactionCalls
from tests.servers.kafka_clients.differential.world import TIMEOUT_MS, TIMESTAMP_TYPE, TOPIC_RESOURCE, TOPICS, World
from tests.support.waiting import wait_for

TOPIC, OTHER_TOPIC = TOPICS[:2]


def create(world: World, replicas: int = 1, configs: list[Message] | None = None) -> None:
    topics = [{"Name": name, "NumPartitions": 1, "ReplicationFactor": replicas, "Configs": configs or []} for name in (TOPIC, OTHER_TOPIC)]
    world.pair.call("CreateTopics", {"Topics": topics, "timeoutMs": TIMEOUT_MS}, 4)


def produce(world: World, batch: bytes) -> None:
    topics = [{"Name": TOPIC, "PartitionData": [{"Records": batch}]}]
    world.pair.call("Produce", {"TransactionalId": None, "Acks": -1, "TimeoutMs": TIMEOUT_MS, "TopicData": topics}, 4)


def fetch(world: World, offset: int = 0) -> None:
    world.pair.call("Fetch", {"Topics": [{"Topic": TOPIC, "Partitions": [{"FetchOffset": offset, "PartitionMaxBytes": 1 << 20}]}]})


def commit_of(offset: int) -> Message:
    return {"GroupId": GROUPS[0], "Topics": [{"Name": TOPIC, "Partitions": [{"CommittedOffset": offset, "CommittedMetadata": ""}]}]}


def replication_factor(world: World) -> None:
    with world.pair.expecting("Replicas", "CreateTopics.Topics[*].ErrorCode"):
        create(world, replicas=3)


def open_transactions(world: World) -> TransactionCalls:
    """Each producer is in its second epoch, and has added TOPIC and the first group."""
    create(world)
    world.observe_topics()
    calls = TransactionCalls(world, RecordCalls(world), GroupCalls(world))
    for producer in calls.producers:
        calls.send_init(producer, {})
        calls.send_init(producer, {})
        calls.send_partitions(producer, {TOPIC: [0]}, {})
        calls.send_group(producer, GROUPS[0], {})
    return calls


def end_everywhere(calls: TransactionCalls) -> None:
    """Leaves each id without a transaction, whatever the servers made of the probe."""
    for server in calls.pair.servers:
        for producer in calls.producers:
            request = {"TransactionalId": producer.name, "TransactionTimeoutMs": TIMEOUT_MS}
            wait_for(lambda server=server, request=request: not server.call("InitProducerId", 0, request)["ErrorCode"], "a new epoch")


def fencing(world: World) -> None:
    calls = open_transactions(world)
    first, second = calls.producers[:2]
    with world.pair.expecting("Fencing", "InitProducerId.*"):
        world.pair.call("InitProducerId", {"TransactionalId": first.name, "TransactionTimeoutMs": TIMEOUT_MS})
    with world.pair.expecting("Fencing", "InitProducerId.ErrorCode"):
        world.pair.call("InitProducerId", second.identity() | {"ProducerEpoch": 0, "TransactionTimeoutMs": TIMEOUT_MS}, 4)
    with world.pair.expecting("Fencing", "DescribeTransactions*"):
        calls.observe(second)
    end_everywhere(calls)


def transactional_batches(world: World) -> None:
    calls = open_transactions(world)
    first, second, third = calls.producers
    calls.send_batch(first, (TOPIC, 0), (1, 0, 1))
    calls.send_end(first, {}, commits=True)
    for producer, fields in (first, {}), (second, {"TransactionalId": "unknown"}), (third, {"attributes": 0}):
        with world.pair.expecting("Transactional batches", "Produce*"):
            calls.send_batch(producer, (TOPIC, 0), (1, 0, 1), **fields)
    end_everywhere(calls)


def transactional_offsets(world: World) -> None:
    calls = open_transactions(world)
    first, second, third = calls.producers
    stable = {"GroupId": GROUPS[0], "Topics": [{"Name": TOPIC, "PartitionIndexes": [0]}], "RequireStable": True}

    calls.send_offsets(first, commit_of(1))
    world.pair.call("OffsetCommit", commit_of(2))
    with world.pair.expecting("Transactional offsets", "OffsetFetch*"):
        world.pair.call("OffsetFetch", stable, 7)
    calls.send_end(first, {}, commits=True)
    world.pair.call("OffsetFetch", stable, 7)

    calls.send_offsets(second, commit_of(3))
    calls.send_offsets(third, commit_of(4))
    for producer in third, second:
        calls.send_end(producer, {}, commits=True)
    with world.pair.expecting("Transactional offsets", "OffsetFetch*.CommittedOffset"):
        world.pair.call("OffsetFetch", stable, 7)


def deleted_markers(world: World) -> None:
    """Offset 0 is a committed record, 1 and 2 are aborted records, and 3 to 5 are markers. All are deleted."""
    calls = open_transactions(world)
    first, second = calls.producers[:2]
    calls.send_batch(first, (TOPIC, 0), (1, 0, 1))
    calls.send_batch(second, (TOPIC, 0), (1, 0, 2))
    for producer in calls.producers:
        calls.send_end(producer, {}, commits=producer is not second)
    calls.records.send_deletion({TOPIC: {0: 6}})
    committed = {"GroupId": GROUPS[0], "Topics": [{"Name": TOPIC, "PartitionIndexes": [0]}]}

    for offset in range(7):
        world.pair.call("OffsetCommit", commit_of(offset))
        calls.groups.send_offset_fetch(committed)
        calls.records.send_fetch({TOPIC: {0: offset}})
    produce(world, encode_batch([Record(calls.records.timestamp(), None, b"")]))
    for offset in range(7):
        calls.records.send_fetch({TOPIC: {0: offset}})

    world.pair.call("OffsetCommit", commit_of(1))
    with world.pair.expecting("Deleted markers", "OffsetFetch*.CommittedOffset"):
        world.pair.call("OffsetFetch", committed)
    with world.pair.expecting("Deleted markers", "Fetch*.Partitions[0].*"):
        fetch(world, 1)


def empty_group_id(world: World) -> None:
    with world.pair.expecting("Group ids", "OffsetFetch*.ErrorCode"):
        world.pair.call("OffsetFetch", {"GroupId": "", "Topics": [{"Name": TOPIC, "PartitionIndexes": [0]}]})


def refused_configs(world: World) -> None:
    create(world, configs=[{"Name": "flush.messages", "Value": "5"}])
    world.observe_topics()
    for name, value in (("cleanup.policy", ""), ("flush.messages", "1")):
        resource = {"ResourceType": TOPIC_RESOURCE, "ResourceName": TOPIC, "Configs": [{"Name": name, "Value": value}]}
        with world.pair.expecting("Configs", "IncrementalAlterConfigs*.ErrorCode"):
            world.pair.call("IncrementalAlterConfigs", {"Resources": [resource], "ValidateOnly": True})


def limits(world: World) -> None:
    create(world)
    world.observe_topics()
    with world.pair.expecting("Limits", "Produce*.ErrorCode", "Produce*.BaseOffset"):
        produce(world, encode_batch([Record(1, None, b"", [(b"one of too many", b"")] * 1025)]))


def timestamps(world: World) -> None:
    create(world)
    world.observe_topics()
    produce(world, encode_batch([Record(-1, None, b"")]))
    with world.pair.expecting("Timestamps", "Fetch*.Timestamp"):
        fetch(world)
    resource = {"ResourceType": TOPIC_RESOURCE, "ResourceName": TOPIC, "Configs": [{"Name": TIMESTAMP_TYPE, "Value": "LogAppendTime"}]}
    world.pair.call("IncrementalAlterConfigs", {"Resources": [resource]})
    world.observe_topics()
    with world.pair.expecting("Timestamps", "Fetch*.Timestamp", "Fetch*.LogAppendTime"):
        fetch(world)


def first_sequence(world: World) -> None:
    create(world)
    world.observe_topics()
    with world.pair.expecting("Producer retries", "Produce*.ErrorCode", "Produce*.BaseOffset"):
        produce(world, encode_batch([Record(1, None, b"")], producer=(1 << 40, 0, 5)))


def static_join(group: str, instance: str, topic: str) -> Message:
    return {"GroupId": group, "SessionTimeoutMs": SESSION_MS, "RebalanceTimeoutMs": SESSION_MS, "MemberId": "", "GroupInstanceId": instance,
            "ProtocolType": "consumer", "Protocols": [{"Name": ASSIGNORS[0], "Metadata": subscription([topic])}]}


def changed_members(world: World) -> None:
    create(world)
    world.observe_topics()
    calls, pair = GroupCalls(world), world.pair
    first, second = calls.groups[:2]
    for group in (first, second):
        calls.send_join(group, static_join(group.name, "left", TOPIC), "before")
    for _ in (first, second):
        calls.advance()
    calls.send_join(second, static_join(second.name, "right", OTHER_TOPIC), "right")
    with pair.expecting("Changed members", "OffsetDelete*.ErrorCode"):
        pair.call("OffsetDelete", {"GroupId": second.name, "Topics": [{"Name": OTHER_TOPIC, "Partitions": [{}]}]})
    with pair.expecting("Changed members", "DescribeGroups*.ClientId"):
        calls.send_join(first, static_join(first.name, "left", TOPIC), "after")
    with pair.expecting("Changed members", "JoinGroup.GenerationId", "JoinGroup.SkipAssignment"):
        pair.call("JoinGroup", static_join(first.name, "left", OTHER_TOPIC), 9)
    calls.close()


PROBES = (replication_factor, fencing, transactional_batches, transactional_offsets, deleted_markers, empty_group_id, refused_configs, timestamps,
          first_sequence, changed_members, limits)
