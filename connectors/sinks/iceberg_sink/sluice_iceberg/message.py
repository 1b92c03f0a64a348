# SPDX-License-Identifier: Apache-2.0
"""A record and its place in the log."""
import dataclasses
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from sluice import Partition, SinkRecord
from sluice.mirror.plain import Misfit

_EPOCH_COUNTER_BITS = 24  # the higher bits change when the connector moves to another node


@dataclasses.dataclass(frozen=True)
class Log:
    """A partition. Its offsets are valid only for one cluster id and one incarnation of the topic."""

    name: str  # STREAM/TOPIC/PARTITION
    cluster: str
    incarnation: int
    epoch: int  # grows with each new owner

    @classmethod
    def of(cls, partition: Partition, epoch: int) -> "Log":
        return cls(f"{partition.stream}/{partition.topic}/{partition.partition}", partition.cluster_id, partition.incarnation, epoch)

    @property
    def id(self) -> str:
        return f"{self.name}@{self.cluster}.{self.incarnation}"

    def has_skipped_epoch(self, previous: int) -> bool:
        return (self.epoch - previous) % (1 << _EPOCH_COUNTER_BITS) > 1


@dataclasses.dataclass(slots=True)
class Message:
    log: Log
    offset: int
    origin: Partition  # of the original, if this is a retried dead letter
    record: SinkRecord
    payload: bytes | None
    headers: dict[str, bytes]
    table: str = ""  # these two are set once it is routed
    fields: dict[str, Any] = dataclasses.field(default_factory=dict)
    decoded: tuple[object, bytes, Sequence[Misfit]] = (None, b"", ())  # a RowFormat, and its result


# Yields the table's records among this many that follow in the batch. None asks for as many as are worth decoding in advance.
Later = Callable[[int | None], Iterable[Message]]
