# SPDX-License-Identifier: Apache-2.0
"""Random requests that write, read, search and delete records."""
import itertools
from collections.abc import Callable

from tests.servers.kafka_clients.differential.batches import CONTROL, NONE, ZSTD, Record, encode_batch
from tests.servers.kafka_clients.differential.codec import Message
from tests.servers.kafka_clients.differential.pair import Server
from tests.servers.kafka_clients.differential.topic_calls import DAY_MS
from tests.servers.kafka_clients.differential.world import TIMEOUT_MS, World

LATEST, EARLIEST, HIGHEST_TIME, EARLIEST_LOCAL, LATEST_TIERED = -1, -2, -3, -4, -5
MEBIBYTE = 1 << 20
Sequence = tuple[str, int, int]  # a producer's symbol, its epoch and the first sequence number
Offsets = dict[str, dict[int, int]]  # by topic and partition


class RecordCalls:
    def __init__(self, world: World) -> None:
        self.world, self.pair, self.rng = world, world.pair, world.rng
        # Before the run, so that a record's own timestamp is never mistaken for a server's clock.
        self.past = int(self.pair.kafka.started_ms) - 600_000
        self.keys = itertools.count()  # a repeated key would let compaction run
        self.producers: list[str] = []
        self.written: dict[tuple[str, str, int], list[tuple[Sequence, int]]] = {}  # by producer, topic id and partition, with record counts

    def steps(self) -> dict[Callable[[], None], float]:
        return {self.produce: 20, self.produce_idempotently: 10, self.init_producer: 1, self.fetch: 20, self.list_offsets: 10,
                self.delete_records: 2, self.find_epoch_end: 1.5, self.fetch_until_produced: 1}

    def timestamp(self) -> int:
        return self.past + self.rng.randrange(20) * 1000

    def record(self) -> Record:
        def data() -> bytes | None:
            return self.world.mostly(self.rng.randbytes(self.rng.randint(1, 20)), None, b"", probability=0.2)
        headers = [(self.rng.choice((b"trace", b"", "größe".encode())), data()) for _ in range(self.rng.choice((0, 0, 1, 3)))]
        timestamp = self.world.mostly(self.timestamp(), self.past - 2 * DAY_MS, self.past + 3 * DAY_MS, probability=0.03)
        return Record(timestamp, self.world.mostly(b"key %d" % next(self.keys), None), data(), headers)

    def batch(self) -> tuple[bytes | None, int]:
        """Returns a batch with at most one defect, and its record count."""
        records, codec = [self.record() for _ in range(self.rng.randint(1, 4))], self.rng.choice((NONE, NONE, *range(ZSTD + 1)))
        if codec != ZSTD and self.world.chance(0.05):
            records[0] = records[0]._replace(value=self.rng.randbytes(2500))
        good = encode_batch(records, codec)
        if not self.world.chance(0.12):
            return good, len(records)
        plain = [Record(self.timestamp(), b"key %d" % next(self.keys), b"value")]
        good = encode_batch(plain)
        return self.rng.choice((good[:-1] + b"\x01", good[:-3], good[:10], good + good, b"", encode_batch(plain, CONTROL), encode_batch(plain, miscount=1),
                                encode_batch(plain, miscount=-1), good[:16] + b"\x01" + good[17:])), 1

    def send_batches(self, batches: dict[str, dict[int, tuple[object, int]]], acks: int, **fields: object) -> Message:
        topics = [{"Name": name, "PartitionData": [{"Index": index, "Records": data} for index, (data, _) in partitions.items()]}
                  for name, partitions in batches.items()]
        response = self.pair.call("Produce", {"TransactionalId": None, "Acks": acks, "TimeoutMs": TIMEOUT_MS, "TopicData": topics} | fields)
        for topic in response["Responses"].values():
            for result in topic["PartitionResponses"].values():
                if not result["ErrorCode"]:
                    ends, index = self.world.topics[topic["Name"]].ends, result["Index"]
                    ends[index] = max(ends.get(index, 0), result["BaseOffset"] + batches[topic["Name"]][index][1])
        return response

    def produce(self) -> None:
        if self.world.topics and self.world.chance(0.03):
            self.send_batches({min(self.world.topics): {0: (encode_batch([self.record()]), 1)}}, acks=self.rng.choice((2, -2)))
        batches = {name: {index: self.batch() for index in indexes} for name, indexes in self.world.partitions().items()}
        self.send_batches(batches, acks=self.rng.choice((1, -1)), TransactionalId=self.world.mostly(None, "unused"))

    def init_producer(self) -> None:
        request = {"TransactionalId": self.world.mostly(None, "", probability=0.2), "TransactionTimeoutMs": TIMEOUT_MS}
        if self.producers and self.world.chance(0.4):
            request |= {"ProducerId": self.rng.choice(self.producers), "ProducerEpoch": self.rng.choice((0, -1))}
        response = self.pair.call("InitProducerId", request)
        if not response["ErrorCode"]:
            self.producers = [*self.producers[-1:], response["ProducerId"]]

    def next_sequence(self, producer: str, history: list[tuple[Sequence, int]]) -> tuple[Sequence, int]:
        """Usually the next batch. Otherwise a retry, a gap or another epoch."""
        count = self.rng.randint(1, 3)
        if not history:
            return (producer, 0, 0), count
        (_, epoch, first), last_count = history[-1]
        following = first + last_count
        unusual = [((producer, *rest), count) for rest in ((epoch, following + 1), (epoch + 1, 0), (epoch + 1, 3), (max(epoch - 1, 0), following))]
        return self.world.mostly(((producer, epoch, following), count), history[-1], self.rng.choice(history), history[0], *unusual, probability=0.35)

    def produce_idempotently(self) -> None:
        if not self.producers or not self.world.topics:
            return self.init_producer()
        producer, name = self.rng.choice(self.producers), self.rng.choice(sorted(self.world.topics)[:2])
        history = self.written.setdefault((producer, self.world.topics[name].id, 0), [])
        sequence, count = self.next_sequence(producer, history)
        records = [Record(self.timestamp(), b"key %d" % next(self.keys), b"once") for _ in range(count)]

        def encode(server: Server) -> bytes:
            return encode_batch(records, producer=(server.resolve(producer), *sequence[1:]))
        is_retry = (sequence, count) in history
        response = self.send_batches({name: {0: (encode, count)}}, acks=-1, is_retry=is_retry)
        if not is_retry and not response["Responses"][f"[{name}]"]["PartitionResponses"]["[0]"]["ErrorCode"]:
            history.append((sequence, count))
        return None

    def leader_epoch(self) -> int:
        return self.world.mostly(self.rng.choice((-1, 0)), 7)

    def some_offsets(self) -> Offsets:
        return {name: {index: self.world.offset(name, index) for index in indexes} for name, indexes in self.world.partitions().items()}

    def fetch(self) -> None:
        self.send_fetch(self.some_offsets())

    def send_fetch(self, wanted: Offsets) -> None:
        """Where Sluice skips deleted markers and aborted records, it must respond as Kafka does at the log start offset."""
        def fetch_offset(name: str, index: int) -> int | Callable[[Server], int]:
            offset = wanted[name][index]
            resumed = self.world.resumed_offset(name, index, offset)
            return offset if resumed == offset else lambda server: resumed if server is self.pair.kafka else offset
        limit = self.rng.choice((MEBIBYTE, 1, 200)) if sum(map(len, wanted.values())) == 1 else MEBIBYTE
        limits = self.rng.sample((limit, 4 * MEBIBYTE), 2)
        topics = [{"Topic": name, "Partitions": [{"Partition": index, "FetchOffset": fetch_offset(name, index), "CurrentLeaderEpoch": self.leader_epoch(),
                                                  "PartitionMaxBytes": limits[0]} for index in offsets]} for name, offsets in wanted.items()]
        session = self.world.mostly({}, {"SessionId": self.rng.choice((-1, 0, 12345)), "SessionEpoch": self.rng.choice((-2, -1, 0, 1))}, probability=0.2)

        def align(*responses: Message) -> None:
            """Kafka sends whole batches. A consumer skips the records before its position, and fetches again after a size limit."""
            for name, offsets in wanted.items():
                for index, requested in offsets.items():
                    offset = self.world.resumed_offset(name, index, requested)
                    parts = [each["Responses"].get(f"[{name}]", {}).get("Partitions", {}).get(f"[{index}]", {}) for each in responses]
                    lists = [[item for item in (part.get("Records") or {}).items() if item[1]["Offset"] >= offset] for part in parts]
                    # Within the limit, Kafka may send only a marker or an aborted batch.
                    count = max(min(map(len, lists)), bool(lists[0])) if limit < MEBIBYTE else None
                    for part, records in zip(parts, lists, strict=True):
                        if "Position" in part and limit < MEBIBYTE:
                            part["Position"] = part["Position"] > max(offset, 0)
                        elif "Position" in part and offset != requested:  # Sluice may send an empty batch that ends at `offset`
                            part["Position"] = part["Position"] or offset
                        if part.get("Records"):
                            part["Records"] = dict(records[:count])
        self.pair.call("Fetch", {"MaxWaitMs": self.rng.choice((0, 0, 5)), "MinBytes": self.rng.choice((0, 1)), "IsolationLevel": self.rng.randint(0, 1),
                                 "MaxBytes": limits[1], "Topics": topics, **session}, align=align)

    def fetch_until_produced(self) -> None:
        """A Fetch waits at the end of a partition for a batch, which may come without an acknowledgement."""
        if not self.world.topics:
            return
        name = self.rng.choice(sorted(self.world.topics))
        end = self.world.topics[name].ends.get(0, 0)
        wanted = [{"Topic": name, "Partitions": [{"FetchOffset": end, "PartitionMaxBytes": MEBIBYTE}]}]
        waiting = self.pair.send("Fetch", self.pair.version("Fetch"), {"MaxWaitMs": TIMEOUT_MS, "MinBytes": 1, "Topics": wanted}, may_block=True)
        batch = encode_batch([Record(self.timestamp(), b"key %d" % next(self.keys), b"awaited")])
        if self.world.chance(0.5):
            self.send_batches({name: {0: (batch, 1)}}, acks=1)
        else:
            request = {"TransactionalId": None, "Acks": 0, "TopicData": [{"Name": name, "PartitionData": [{"Records": batch}]}]}
            for connection in self.pair.send("Produce", self.pair.version("Produce"), request).connections:
                connection.received += 1
            self.world.topics[name].ends[0] = end + 1

        def align(*responses: Message) -> None:
            """Kafka can take its watermarks just before the batch arrives, and then read the batch."""
            kafka, sluice = (each["Responses"][f"[{name}]"]["Partitions"]["[0]"] for each in responses)
            kafka.update({field: end + 1 for field in ("HighWatermark", "LastStableOffset") if (kafka[field], sluice[field]) == (end, end + 1)})
        self.pair.receive(waiting, align)

    def search_time(self, name: str) -> int:
        times = [LATEST, EARLIEST, LATEST, EARLIEST, EARLIEST_LOCAL, LATEST_TIERED, self.timestamp(), self.timestamp() + 1, 0, self.past + 10 * DAY_MS]
        # With the servers' clocks, the highest timestamp depends on their speed, and markers have such times.
        # And Kafka finds it among deleted records until their segment goes.
        topic = self.world.topics.get(name)
        return self.rng.choice(times + [HIGHEST_TIME] * (not topic or not (topic.has_clock_times or topic.is_trimmed or topic.markers)) + self.world.mostly([], [-9]))

    def list_offsets(self) -> None:
        topics = [{"Name": name, "Partitions": [{"PartitionIndex": index, "CurrentLeaderEpoch": self.leader_epoch(), "Timestamp": self.search_time(name)}
                                                for index in indexes + self.world.mostly([], indexes[:1], probability=0.03)]}
                  for name, indexes in self.world.partitions().items()]

        def annotate(kafka: Message, sluice: Message) -> None:
            """Adds what the list of differences needs to know about each offset."""
            for key, topic in kafka["Topics"].items():
                for index, found in topic["Partitions"].items():
                    if known := self.world.topics.get(topic["Name"]):
                        facts = {"is_marker": found["Timestamp"] != -1 and (found["PartitionIndex"], found["Offset"]) in known.markers,
                                 "LogStartOffset": known.starts.get(found["PartitionIndex"], 0)}
                        found.update(facts)
                        sluice["Topics"][key]["Partitions"][index].update(facts)
        self.pair.call("ListOffsets", {"ReplicaId": -1, "IsolationLevel": self.rng.randint(0, 1), "Topics": topics, "TimeoutMs": TIMEOUT_MS},
                       align=annotate)

    def delete_records(self) -> None:
        self.send_deletion(self.some_offsets())

    def send_deletion(self, starts: Offsets) -> None:
        topics = [{"Name": name, "Partitions": [{"PartitionIndex": index, "Offset": offset} for index, offset in offsets.items()]}
                  for name, offsets in starts.items()]
        for topic in self.pair.call("DeleteRecords", {"Topics": topics, "TimeoutMs": TIMEOUT_MS})["Topics"].values():
            for partition in topic["Partitions"].values():
                if partition["LowWatermark"] > 0:
                    self.world.topics[topic["Name"]].starts[partition["PartitionIndex"]] = partition["LowWatermark"]

    def find_epoch_end(self) -> None:
        topics = [{"Topic": name, "Partitions": [{"Partition": index, "CurrentLeaderEpoch": self.leader_epoch(), "LeaderEpoch": self.world.mostly(0, -1, 7)}
                                                 for index in indexes]} for name, indexes in self.world.partitions().items()]
        self.pair.call("OffsetForLeaderEpoch", {"ReplicaId": -1, "Topics": topics})
