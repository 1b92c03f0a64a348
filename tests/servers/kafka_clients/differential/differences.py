# SPDX-License-Identifier: Apache-2.0
"""The deliberate differences from Kafka. docs/reference/kafka-api.md lists the same names."""
import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from tests.servers.kafka_clients.differential.codec import Message

ABSENT = "<absent>"
OUT_OF_ORDER_SEQUENCE_NUMBER, DUPLICATE_SEQUENCE_NUMBER = 45, 46
INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE = 47, 48
TOPIC_SOURCE = 1  # of a config that is set for the topic
OTHER_DEFAULTS = ("flush.messages", "flush.ms", "max.message.bytes", "min.insync.replicas")


@dataclass
class Mismatch:
    """A field in which the responses differ."""

    api: str
    version: int
    request: Message
    path: str  # such as `.Topics[events].Partitions[0].ErrorCode`
    kafka: Any
    sluice: Any
    kafka_parent: Message  # the structures that hold the field
    sluice_parent: Message

    def at(self, pattern: str) -> bool:
        """Matches the API's name followed by the path. `*` stands for any text."""
        return bool(re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), self.api + self.path))


def only_in_probes(_: Mismatch) -> bool:
    return False


def differs_in_configs(m: Mismatch) -> bool:
    if m.at("DescribeConfigs.Results[<broker>].Configs[*"):
        return True
    if m.at("*.Synonyms") and m.sluice == [each for each in m.kafka if not each["Name"].endswith(".hours")]:
        return True
    is_default = m.kafka_parent.get("ConfigSource") != TOPIC_SOURCE
    return any(m.at(f"*.Configs[{name}].*") for name in OTHER_DEFAULTS) and (is_default or m.at("*.Synonyms"))


def differs_in_retries(m: Mismatch) -> bool:
    if m.at("Produce*.LogAppendTimeMs"):
        return m.sluice == -1 and m.request.get("is_retry", False)
    return m.at("Produce*.ErrorCode") and (m.kafka, m.sluice) == (OUT_OF_ORDER_SEQUENCE_NUMBER, DUPLICATE_SEQUENCE_NUMBER)


def differs_in_transactional_batches(m: Mismatch) -> bool:
    if not m.at("Produce*.ErrorCode") or not m.request["TransactionalId"]:
        return False
    return m.kafka in (INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE) and m.sluice in (INVALID_TXN_STATE, DUPLICATE_SEQUENCE_NUMBER)


def differs_in_markers(m: Mismatch) -> bool:
    is_later = m.at("ListOffsets*") and m.kafka_parent.get("is_marker", False) and not 0 <= m.sluice_parent["Offset"] <= m.kafka_parent["Offset"]
    return is_later and not m.at("*ErrorCode")


def differs_in_stable_offset(m: Mismatch) -> bool:
    return (m.at("Fetch*.LastStableOffset") or m.at("ListOffsets*.Offset")) and 0 <= m.kafka < m.sluice == m.kafka_parent["LogStartOffset"]


def differs_in_producers(m: Mismatch) -> bool:
    if m.at("DescribeProducers*.CoordinatorEpoch"):
        return m.sluice == -1
    if m.at("DescribeProducers*.ActiveProducers[*]"):
        return m.sluice == ABSENT and m.kafka["LastSequence"] == -1
    if m.at("DescribeProducers*.ProducerEpoch"):
        return m.sluice > m.kafka and m.sluice_parent["CurrentTxnStartOffset"] == -1
    return m.at("DescribeProducers*.LastSequence") and m.kafka == -1


def differs_in_versions(m: Mismatch) -> bool:
    return m.at("ApiVersions.ApiKeys[*") or m.at("ApiVersions.*Features*")


DIFFERENCES: dict[str, Callable[[Mismatch], bool]] = {
    "Versions": differs_in_versions,
    "Fencing": only_in_probes,
    "Transactional batches": differs_in_transactional_batches,
    "Transactional offsets": only_in_probes,
    "Markers": differs_in_markers,
    "Deleted markers": lambda m: m.at("OffsetFetch*.CommittedOffset") and m.sluice == m.kafka_parent.get("resumed_offset"),
    "Stable offset": differs_in_stable_offset,
    "Active producers": differs_in_producers,
    "Replicas": only_in_probes,
    "Internal topics": lambda m: (m.at("*[*__consumer_offsets]") or m.at("*[*__transaction_state]")) and m.sluice == ABSENT,
    "Configs": differs_in_configs,
    "Timestamps": lambda m: m.at("DescribeProducers*.LastTimestamp") and m.sluice == "<clock>",
    "Producer retries": differs_in_retries,
    "Refused batches": lambda m: m.at("Produce*.LogStartOffset") and m.sluice == -1 and m.sluice_parent["ErrorCode"] != 0,
    "Leader epochs": lambda m: (m.at("OffsetFetch*.CommittedLeaderEpoch") and m.sluice == -1) or (m.at("OffsetForLeaderEpoch*") and m.kafka == -1),
    "Group ids": only_in_probes,
    "Changed members": only_in_probes,
    "Limits": only_in_probes,
}
