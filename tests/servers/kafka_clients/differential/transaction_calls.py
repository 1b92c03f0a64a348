# SPDX-License-Identifier: Apache-2.0
"""Random requests of transactional producers.

Kafka writes a transaction's markers after it has responded, so each step waits for them and then compares the transaction's description.
"""
from collections.abc import Callable
from dataclasses import dataclass, field

from tests.servers.kafka_clients.differential.batches import TRANSACTIONAL, Record, encode_batch
from tests.servers.kafka_clients.differential.codec import Message
from tests.servers.kafka_clients.differential.group_calls import GROUPS, GroupCalls
from tests.servers.kafka_clients.differential.pair import Server
from tests.servers.kafka_clients.differential.record_calls import MEBIBYTE, RecordCalls
from tests.servers.kafka_clients.differential.topic_calls import DAY_MS
from tests.servers.kafka_clients.differential.world import TIMEOUT_MS, Partition, World
from tests.support.waiting import wait_for

TRANSACTION_TIMEOUT_MAX_MS = 7 * DAY_MS
CONCURRENT_TRANSACTIONS = 51
EMPTY, ONGOING, ABORTED, COMMITTED = "Empty", "Ongoing", "CompleteAbort", "CompleteCommit"
STATES = (EMPTY, ONGOING, ABORTED, COMMITTED, "PrepareCommit", "PrepareEpochFence", "Dead", "ongoing", "Other")


@dataclass
class Producer:
    name: str
    id: str | int = 1 << 50  # a symbol once it is initialised
    epoch: int = 0
    state: str = ""
    timeout_ms: int = DAY_MS
    last_batches: dict[tuple[str, int, int], tuple[int, int]] = field(default_factory=dict)  # sequence and count, by topic id, partition and epoch
    # Of the open transaction:
    partitions: set[Partition] = field(default_factory=set)
    offsets: dict[Partition, list[int]] = field(default_factory=dict)  # of its records
    groups: set[str] = field(default_factory=set)

    def identity(self) -> Message:
        return {"TransactionalId": self.name, "ProducerId": self.id, "ProducerEpoch": self.epoch}


class TransactionCalls:
    def __init__(self, world: World, records: RecordCalls, groups: GroupCalls) -> None:
        self.world, self.pair, self.rng = world, world.pair, world.rng
        self.records, self.groups = records, groups
        # No request deletes a transactional id, so each episode takes new ones.
        self.producers = [Producer(f"{name} {next(world.marks)}") for name in ("payments", "refunds", "größe")]

    def steps(self) -> dict[Callable[[], None], float]:
        return {self.init: 3 if all(each.state for each in self.producers) else 30, self.add_partitions: 12, self.produce: 22, self.add_offsets: 5,
                self.commit_offsets: 9, self.end: 7, self.end_while_fetching: 2, self.time_out: 0.3, self.describe: 1, self.list_transactions: 2}

    def producer(self, is_suitable: Callable[[Producer], object] = bool) -> Producer:
        """Usually a suitable one."""
        return self.rng.choice(self.world.mostly(list(filter(is_suitable, self.producers)) or self.producers, self.producers, probability=0.12))

    def stranger(self) -> int:
        return 1 << 51 | self.rng.getrandbits(50)

    def defect(self, producer: Producer) -> Message:
        return self.world.mostly({}, {"ProducerEpoch": producer.epoch - 1}, {"ProducerEpoch": producer.epoch + 1}, {"ProducerId": self.stranger()},
                                 {"TransactionalId": "unknown"}, {"TransactionalId": ""}, probability=0.15)

    @staticmethod
    def await_state(server: Server, producer: Producer, is_awaited: Callable[[str], bool] = lambda state: not state.startswith("Prepare")) -> None:
        request = {"TransactionalIds": [producer.name]}
        wait_for(lambda: is_awaited(server.call("DescribeTransactions", 0, request)["TransactionStates"][0]["TransactionState"]),
                 f"the markers of {producer}", interval=0.002)

    def observe(self, producer: Producer) -> None:
        self.await_state(self.pair.kafka, producer)
        (described,) = self.pair.call("DescribeTransactions", {"TransactionalIds": [producer.name]})["TransactionStates"].values()
        if described["ErrorCode"]:
            return
        producer.id, producer.epoch, producer.state = described["ProducerId"], described["ProducerEpoch"], described["TransactionState"]
        producer.timeout_ms = described["TransactionTimeoutMs"]
        if producer.state == ONGOING:
            producer.partitions = {(topic["Topic"], index) for topic in described["Topics"].values() for index in topic["Partitions"]
                                   if topic["Topic"] in self.world.topics}
            return
        for name, index in producer.partitions:
            if topic := self.world.topics.get(name):
                topic.add_marker(index)
                if producer.state != COMMITTED:
                    topic.aborted.update((index, offset) for offset in producer.offsets.get((name, index), ()))
        if producer.groups:
            self.world.commit_marker(self.pair.kafka)
        self.world.pending = {key: pending for key, pending in self.world.pending.items() if pending.transactional_id != producer.name}
        producer.partitions, producer.offsets, producer.groups = set(), {}, set()

    def send_init(self, producer: Producer, request: Message) -> None:
        request = {"TransactionalId": producer.name, "TransactionTimeoutMs": producer.timeout_ms} | request
        version = self.pair.version("InitProducerId", 3 if "ProducerId" in request else 0)
        aborts = request.get("ProducerId", producer.id) == producer.id and 0 < request["TransactionTimeoutMs"] <= TRANSACTION_TIMEOUT_MAX_MS
        if producer.state == ONGOING and aborts:  # Kafka's clients must ask again
            kafka = self.pair.kafka
            assert kafka.call("InitProducerId", version, kafka.resolve(request))["ErrorCode"] == CONCURRENT_TRANSACTIONS
            self.await_state(kafka, producer)
        self.pair.call("InitProducerId", request, version)
        self.observe(producer)

    def init(self) -> None:
        """A new producer fences the last one, or a running producer asks for a new epoch."""
        producer = self.producer(lambda each: not each.state)
        timeout = self.world.mostly(self.rng.choice((DAY_MS, TRANSACTION_TIMEOUT_MAX_MS)), 0, -1, TRANSACTION_TIMEOUT_MAX_MS + 1)
        requests = [{"TransactionTimeoutMs": timeout}] * 2 + [{"ProducerId": self.stranger(), "ProducerEpoch": 0}]
        if producer.state:
            requests += [producer.identity()] * 2
        if producer.state == EMPTY:  # probes.py has an old epoch during a transaction
            requests += [producer.identity() | {"ProducerEpoch": producer.epoch + step} for step in (-2, -1, -1, 1)]
        self.send_init(producer, self.rng.choice(requests))

    @staticmethod
    def addition(identity: Message, partitions: dict[str, list[int]]) -> Message:
        request = identity | {"Topics": [{"Name": name, "Partitions": indexes} for name, indexes in partitions.items()]}
        return {f"V3AndBelow{name}": value for name, value in request.items()}

    def send_partitions(self, producer: Producer, partitions: dict[str, list[int]], defect: Message) -> None:
        self.pair.call("AddPartitionsToTxn", self.addition(producer.identity() | defect, partitions))
        self.observe(producer)

    def add_partitions(self) -> None:
        producer = self.producer()
        self.send_partitions(producer, self.world.mostly(self.world.partitions(), {}, probability=0.02), self.defect(producer))

    def send_batch(self, producer: Producer, partition: Partition, sequence: tuple[int, int, int], attributes: int = TRANSACTIONAL,
                   **fields: object) -> None:
        """`sequence` is the epoch, the first sequence number and the record count."""
        (name, index), (epoch, first, count) = partition, sequence
        records = [Record(self.records.timestamp(), b"key %d" % next(self.records.keys), producer.name.encode()) for _ in range(count)]

        def encode(server: Server) -> bytes:
            return encode_batch(records, attributes, (server.resolve(producer.id), epoch, first))
        response = self.records.send_batches({name: {index: (encode, count)}}, -1, **{"TransactionalId": producer.name} | fields)
        result = response["Responses"][f"[{name}]"]["PartitionResponses"][f"[{index}]"]
        if not result["ErrorCode"]:
            producer.last_batches[self.world.topics[name].id, index, epoch] = first, count
            producer.offsets.setdefault(partition, []).extend(range(result["BaseOffset"], result["BaseOffset"] + count))

    def produce(self) -> None:
        """Usually the next batch for a partition of the transaction."""
        producer = self.producer(lambda each: each.partitions)
        existing = [(name, index) for name, topic in sorted(self.world.topics.items()) for index in range(topic.partitions)]
        if not producer.state or not existing:
            return
        partition = name, index = self.rng.choice(self.world.mostly(sorted(producer.partitions) or existing, existing))
        last = producer.last_batches.get((self.world.topics[name].id, index, producer.epoch))
        following = producer.epoch, sum(last or ()), self.rng.randint(1, 3)
        unusual: list[Message] = [{"TransactionalId": None}]
        if producer.epoch:
            unusual.append({"sequence": (producer.epoch - 1, 0, 4)})
        if last:
            unusual.append({"sequence": (producer.epoch, sum(last) + 1, 1)})
        if last and partition in producer.offsets:  # probes.py has these cases without an earlier batch in the transaction
            unusual += [{"sequence": (producer.epoch, *last), "is_retry": True}, {"attributes": 0}]
        self.send_batch(producer, partition, **{"sequence": following} | self.world.mostly({}, *unusual, probability=0.2))

    def send_group(self, producer: Producer, group: str, defect: Message) -> None:
        if not self.pair.call("AddOffsetsToTxn", producer.identity() | defect | {"GroupId": group})["ErrorCode"]:
            producer.groups.add(group)
        self.observe(producer)

    def add_offsets(self) -> None:
        producer = self.producer()
        self.send_group(producer, self.rng.choice(GROUPS), self.defect(producer))

    def send_offsets(self, producer: Producer, request: Message) -> None:
        response = self.pair.call("TxnOffsetCommit", producer.identity() | request)
        self.world.commit_marker(self.pair.kafka)
        self.world.note_commit(request["GroupId"], response, producer.name)

    def commit_offsets(self) -> None:
        producer = self.producer(lambda each: each.groups)
        # Kafka only checks that the transaction has the group's partition of __consumer_offsets, which all groups share here.
        group = self.rng.choice([group for group in self.groups.groups if group.name in producer.groups] or self.groups.groups)
        member = self.groups.identity(group) if self.world.chance(0.6) else {"GroupId": group.name}
        defect = self.defect(producer)
        if "TransactionalId" in defect and producer.groups:  # Kafka checks the id only with the first offsets
            defect = {}

        def is_free(name: str, index: int) -> bool:  # probes.py has two transactions with the same offset
            pending = self.world.pending.get((group.name, name, index))
            return not pending or pending.transactional_id == producer.name
        topics = self.groups.offsets({name: free for name, indexes in self.world.partitions().items()
                                      if (free := [index for index in indexes if is_free(name, index)])})
        self.send_offsets(producer, member | defect | {"Topics": topics})

    def send_end(self, producer: Producer, defect: Message, *, commits: bool) -> None:
        self.pair.call("EndTxn", producer.identity() | defect | {"Committed": commits})
        self.observe(producer)

    def end(self) -> None:
        producer = self.producer(lambda each: each.offsets or each.groups)
        for _ in range(self.world.mostly(1, 2, probability=0.3)):
            self.send_end(producer, self.defect(producer), commits=self.world.chance(0.6))

    def end_while_fetching(self) -> None:
        """A read_committed Fetch waits at the only open transaction of a partition, and returns when that ends."""
        producer = self.producer(lambda each: each.offsets)
        blocked = [(name, index, offsets[0]) for (name, index), offsets in sorted(producer.offsets.items())
                   if not self.world.topics[name].is_trimmed and sum((name, index) in each.offsets for each in self.producers) == 1]
        if not blocked:
            return
        name, index, offset = self.rng.choice(blocked)
        wanted = [{"Topic": name, "Partitions": [{"Partition": index, "FetchOffset": offset, "PartitionMaxBytes": MEBIBYTE}]}]
        request = {"MaxWaitMs": TIMEOUT_MS, "MinBytes": 1, "IsolationLevel": 1, "Topics": wanted}
        waiting = self.pair.send("Fetch", self.pair.version("Fetch"), request, may_block=True)
        self.send_end(producer, {}, commits=self.world.chance(0.5))

        def align(kafka: Message, _: Message) -> None:
            """Kafka can take its watermarks just before the marker arrives, and then read the records."""
            part, end = kafka["Responses"][f"[{name}]"]["Partitions"][f"[{index}]"], self.world.topics[name].ends[index]
            part.update({field: end for field, before in (("HighWatermark", end - 1), ("LastStableOffset", offset)) if part[field] == before})
        self.pair.receive(waiting, align)

    def time_out(self) -> None:
        """The producer of an expired transaction cannot end it, but can ask for a new epoch."""
        if not self.world.topics:
            return
        producer, name = self.producer(), min(self.world.topics)
        self.send_init(producer, {"TransactionTimeoutMs": 1})
        expired = producer.identity()
        for server in self.pair.servers:  # the response depends on whether the timeout comes first
            server.call("AddPartitionsToTxn", 3, server.resolve(self.addition(expired, {name: [0]})))
            self.await_state(server, producer, ABORTED.__eq__)
        producer.partitions = {(name, 0)}
        self.send_end(producer, expired, commits=self.world.chance(0.5))
        self.send_init(producer, expired | {"TransactionTimeoutMs": DAY_MS})

    def end_after_deletions(self) -> None:
        """Ends the transactions that have a deleted topic. Kafka would write their markers into a new topic of that name."""
        for producer in self.producers:
            names = {name for name, _ in producer.partitions}
            names |= {name for (_, name, _), pending in self.world.pending.items() if pending.transactional_id == producer.name}
            if names - self.world.topics.keys():
                self.send_end(producer, {}, commits=self.world.chance(0.5))

    def end_all(self) -> None:
        for producer in self.producers:
            self.send_end(producer, {}, commits=False)

    def describe(self) -> None:
        self.pair.call("DescribeTransactions", {"TransactionalIds": self.world.some([*(each.name for each in self.producers), "unknown", ""], 4)})

    def list_transactions(self) -> None:
        self.pair.call("ListTransactions", {
            "StateFilters": self.world.mostly([], self.world.some(STATES, 3), probability=0.6),
            "ProducerIdFilters": self.world.mostly([], self.world.some([*(each.id for each in self.producers), -1]), probability=0.4),
            "DurationFilter": self.world.mostly(-1, DAY_MS, -7, probability=0.3),
            "TransactionalIdPattern": self.world.mostly(None, "", "payments", r"payments \d+", "gr.ße.*|refunds.*", "(", probability=0.7)})
