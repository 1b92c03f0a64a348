# SPDX-License-Identifier: Apache-2.0
"""Sends a request to Kafka and to Sluice, and compares the responses.

Each server invents its own ids. Requests and normalised responses hold symbols instead, such as `<broker>` or `<orders 2>`.
"""
import collections
import contextlib
import random
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from tests.servers.kafka_clients.differential.batches import decode_batches
from tests.servers.kafka_clients.differential.codec import NO_UUID, Connection, Message, api_name
from tests.servers.kafka_clients.differential.differences import ABSENT, DIFFERENCES, Mismatch

BROKER, CLOCK = "<broker>", "<clock>"
BROKER_FIELDS = {"NodeId", "BrokerId", "ControllerId", "LeaderId", "ReplicaNodes", "IsrNodes"}
TIME_FIELDS = {"Timestamp", "LogAppendTimeMs", "LastTimestamp", "TransactionStartTimeMs"}
TEXT_FIELDS = {"ErrorMessage", "BatchIndexErrorMessage", "Documentation"}
# Only the sign of these, or whether they are empty, is compared.
LOCAL_FIELDS = {"ClusterId", "LogDir", "Port", "PartitionSize", "TotalBytes", "UsableBytes"}
# These identify an element of an array. Kafka promises no order, so an array becomes a dictionary.
KEY_FIELDS = ("ResourceType", "ResourceName", "Name", "Topic", "GroupId", "MemberId", "GroupInstanceId", "PartitionIndex", "Partition", "Index",
              "ApiKey", "ProducerId", "TransactionalId", "User", "BatchIndex")
SET_FIELDS = {"Partitions", "UnknownStateFilters"}  # if they hold plain values
READS = ("Describe", "Fetch", "List", "OffsetFetch", "OffsetForLeaderEpoch", "Heartbeat", "ApiVersions", "FindCoordinator")


class DivergedError(Exception):
    """One server has accepted what the other has refused, so later responses would differ too."""


class Server:
    def __init__(self, port: int) -> None:
        self.port, self.connection = port, Connection(port)
        self.started_ms = time.time() * 1000
        self.broker = self.call("Metadata", 1, {"Topics": []})["Brokers"][0]["NodeId"]
        self.values: dict[str, Any] = {BROKER: self.broker}
        self.symbols: dict[Any, str] = {}
        self.counts: collections.Counter[str] = collections.Counter()
        apis = self.call("ApiVersions", 0, {})["ApiKeys"]
        self.versions = {api_name(api["ApiKey"]): range(api["MinVersion"], api["MaxVersion"] + 1) for api in apis}

    def call(self, api: str, version: int, request: Message) -> Message:
        """Neither resolves nor normalises."""
        self.connection.send_message(api, version, request)
        return self.connection.receive_message(api, version)

    def resolve(self, value: Any) -> Any:
        """Replaces symbols with this server's ids, and calls functions with the server."""
        if isinstance(value, dict):
            return {name: self.resolve(item) for name, item in value.items()}
        if isinstance(value, list):
            return [self.resolve(item) for item in value]
        return value(self) if callable(value) else self.values.get(value, value)

    def symbol(self, value: Any, kind: str) -> str:
        if value not in self.symbols:
            self.counts[kind] += 1
            self.symbols[value] = f"<{kind} {self.counts[kind]}>"
            self.values[self.symbols[value]] = value
        return self.symbols[value]

    def normalise(self, value: Any, name: str = "", owner: Message | None = None) -> Any:
        if isinstance(value, dict):
            if isinstance(value.get("Records"), bytes):  # what a consumer makes of a fetched partition
                records, position = decode_batches(value["Records"], value["AbortedTransactions"] or ())
                value = value | {"Records": records, "Position": position, "AbortedTransactions": value["AbortedTransactions"] and []}
            return {field: self.normalise(item, field, value) for field, item in value.items() if field not in TEXT_FIELDS}
        if isinstance(value, list):
            if name == "Responses" and value and "Topic" in value[0]:  # a Fetch response may list a topic in several parts
                value = [{"Topic": topic, "Partitions": [part for each in value if each["Topic"] == topic for part in each["Partitions"]]}
                         for topic in {each["Topic"] for each in value}]
            if name in SET_FIELDS and not any(isinstance(item, dict) for item in value):
                value = sorted(value)
            items = [self.normalise(item, name) for item in value]
            return by_key(items) if all(isinstance(item, dict) for item in items) and name != "Synonyms" else items
        return value if value is None else self.identity(value, name, owner or {})

    def identity(self, value: Any, name: str, owner: Message) -> Any:
        if name in BROKER_FIELDS and value == self.broker:
            return BROKER
        if name in TIME_FIELDS and self.started_ms - 1000 <= value <= time.time() * 1000 + 1000:
            return CLOCK
        if name in LOCAL_FIELDS and (value >= 0 if isinstance(value, int) else value):
            return f"<{name}>"
        if name in ("MemberId", "Leader") and "-" in value:  # a member id starts with the instance id or the client id
            return self.symbol(value, value.partition("-")[0])
        if name == "SessionId":
            return value != 0
        if name == "TopicId" and value != NO_UUID:
            return self.symbol(value, f"id of {owner['Name']}") if owner.get("Name") else self.symbols.get(value, value)
        return self.symbol(value, "producer") if name == "ProducerId" and value > 0 else value


def by_key(items: list[Message]) -> dict[str, Message]:
    keyed: dict[str, Message] = {}
    for item in items:
        key = "/".join(str(item[field]) for field in KEY_FIELDS if field in item) or str(item.get("Offset", ""))
        if key == "None":  # a topic without a name
            key += f"/{item.get('TopicId')}"
        while f"[{key}]" in keyed:
            key += " again"
        keyed[f"[{key}]"] = item
    return keyed


def differing(kafka: Message, sluice: Message, path: str = "") -> Iterator[tuple[str, Any, Any, Message, Message]]:
    for key in kafka | sluice:
        values, inner = (kafka.get(key, ABSENT), sluice.get(key, ABSENT)), path + "." * (key[0] != "[") + key
        if all(isinstance(value, dict) for value in values):
            yield from differing(*values, inner)
        elif values[0] != values[1]:
            yield inner, *values, kafka, sluice


def error_codes(value: Any) -> Iterator[int]:
    """Yields the codes of the innermost parts that have one, and any error around them."""
    if isinstance(value, dict):
        inner = [code for item in value.values() for code in error_codes(item)]
        yield from inner
        code = value.get("ErrorCode", value.get("PartitionErrorCode"))
        if code is not None and (code or not inner):
            yield code


@dataclass
class Sent:
    """A request whose responses have not been read."""

    api: str
    version: int
    request: Message
    connections: list[Connection]


class Pair:
    def __init__(self, kafka_port: int, sluice_port: int, rng: random.Random) -> None:
        self.servers = self.kafka, self.sluice = Server(kafka_port), Server(sluice_port)
        self.rng = rng
        self.calls = 0
        self.outcomes: collections.defaultdict[str, collections.Counter[int]] = collections.defaultdict(collections.Counter)
        self.excused: collections.Counter[str] = collections.Counter()
        self.mismatches: list[Mismatch] = []
        self.differences = dict(DIFFERENCES)

    def close(self) -> None:
        for server in self.servers:
            server.connection.socket.close()

    @contextlib.contextmanager
    def expecting(self, name: str, *patterns: str) -> Iterator[None]:
        """Within the block, the responses must differ in one of these fields."""
        before = self.excused[name]
        self.differences[name] = lambda mismatch: any(map(mismatch.at, patterns))
        yield
        self.differences[name] = DIFFERENCES[name]
        assert self.excused[name] > before, f"{patterns} no longer differ; update {name!r} in the list of differences"

    def version(self, api: str, lowest: int = 0) -> int:
        lowest = max(lowest, 3 if api == "Produce" else 0)  # both advertise versions from 0 for librdkafka, and refuse them
        return self.rng.choice([each for each in self.sluice.versions[api] if each in self.kafka.versions[api] and each >= lowest])

    def send(self, api: str, version: int, request: Message, client: str = "differential", *, may_block: bool = False) -> Sent:
        connections = [Connection(server.port) if may_block else server.connection for server in self.servers]
        for server, connection in zip(self.servers, connections, strict=True):
            connection.send_message(api, version, server.resolve(request), client)
        return Sent(api, version, request, connections)

    def receive(self, sent: Sent, align: Callable[[Message, Message], None] | None = None) -> Message:
        """Compares the responses, after `align` has removed what depends on batching or timing. Returns Kafka's."""
        responses = []
        for server, connection in zip(self.servers, sent.connections, strict=True):
            try:
                response = connection.receive_message(sent.api, sent.version)
            except OSError as error:
                error.add_note(f"{'Kafka' if server is self.kafka else 'Sluice'} did not answer {sent}")
                raise
            if sent.request.get("validateOnly"):  # Kafka invents ids for the topics that it does not create
                response["Topics"] = [topic | {"TopicId": NO_UUID} for topic in response["Topics"]]
            responses.append(server.normalise(response))
            if connection is not server.connection:
                connection.socket.close()
        if align:
            align(*responses)
        self.compare(sent, *responses)
        return responses[0]

    def call(self, api: str, request: Message, version: int | None = None, align: Callable[[Message, Message], None] | None = None) -> Message:
        return self.receive(self.send(api, self.version(api) if version is None else version, request), align)

    def compare(self, sent: Sent, kafka: Message, sluice: Message) -> None:
        self.calls += 1
        self.outcomes[sent.api].update(list(error_codes(kafka)) or [0])
        diverged = False
        for found in differing(kafka, sluice):
            mismatch = Mismatch(sent.api, sent.version, sent.request, *found)
            if name := next((name for name, covers in self.differences.items() if covers(mismatch)), None):
                self.excused[name] += 1
            else:
                self.mismatches.append(mismatch)
                is_accepted_once = mismatch.at("*ErrorCode") and 0 in (mismatch.kafka, mismatch.sluice) and not sent.api.startswith(READS)
                diverged = diverged or is_accepted_once or any(map(mismatch.at, ("*GroupState", "*.TransactionState", "InitProducerId.ProducerEpoch")))
        if diverged:
            raise DivergedError
