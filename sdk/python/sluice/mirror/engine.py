# SPDX-License-Identifier: Apache-2.0
"""Drives the engine on behalf of a sink."""
import struct
import threading
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ..blocks import BlockBatch, BlockResult
from ..connector import Action
from ..context import Context
from ..errors import CancelledError, SluiceError, describe
from ..exact_json import to_json
from ..records import Assignment, Batch, Partition
from ..results import WriteResult
from ._library import Library, error_of
from ._requests import Requests
from .target import Atomicity, TableTarget

VERIFY_ACTIONS = (Action("compare_describe", "Describes a table for `sluice mirror verify`", changes_data=True),
                  Action("compare_scan", "Computes the checksums of one chunk of a table", changes_data=True),
                  Action("compare_find", "Computes the checksums of the rows with given keys", changes_data=True))

_U32 = struct.Struct("<I").pack
_ABSENT = b"\xff" * 4
_TIME_AND_OFFSET = (_U32(20) + b"%020d") * 2
_IDLE_SHARE = 5  # failing retries take at most a sixth of the time


@dataclass(frozen=True)
class MirrorOptions:
    record_error: str = "record.invalid_payload"  # the code of a record that is not a change event
    apply_truncates: bool = True  # truncate events and snapshots remove rows
    create_tables: bool = True  # create tables, add columns and change their types
    follow_migrations: bool = True  # also rename and drop columns, and replace a table that cannot be altered
    rename_tables: bool = True
    exclusive_targets: bool = False  # refuse two source tables for one target, even if `apply_truncates` is off
    applies_late_retries: bool = False  # apply a retried dead letter, with a warning, although its row may have changed since
    native_types: bool = False  # sets Table.native_types for new tables
    keep_existing_rows: bool = False  # refuse a new table whose target has rows that the sink has not written


def _partition(partition: Partition, **more: int) -> dict[str, object]:
    return {"cluster_id_high": int(partition.cluster_id[:16], 16), "cluster_id_low": int(partition.cluster_id[16:], 16), "stream": partition.stream,
            "topic": partition.topic, "partition": partition.partition, "incarnation": partition.incarnation, **more}


def _assignments(assignments: Sequence[Assignment]) -> list[dict[str, object]]:
    return [_partition(each.partition, epoch=each.epoch, committed_next=each.committed_next) for each in assignments]


def _key(partition: Partition) -> tuple[str, str, int]:
    return partition.stream, partition.topic, partition.partition


def _pack(batch: Batch) -> bytes:
    """The format of the engine's pack_record."""
    parts: list[bytes] = []
    headers: Sequence[tuple[str, bytes]] = ()
    packed_headers = _U32(0)
    for record in batch:
        if record.headers != headers:  # the events of one table mostly have the same
            headers = record.headers
            fields = (field for name, value in headers for field in (name.encode(errors="surrogateescape"), value))
            packed_headers = _U32(len(headers)) + b"".join(_U32(len(field)) + field for field in fields)
        key, payload = record.key, record.payload
        parts += (_TIME_AND_OFFSET % (record.origin_timestamp_us, record.offset), _ABSENT if key is None else _U32(len(key)), key or b"",
                  _ABSENT if payload is None else _U32(len(payload)), payload or b"", packed_headers)
    return b"".join(parts)


def _open(requests: Requests, target: TableTarget, context: Context, options: MirrorOptions) -> Library:
    library = Library(requests.answer)
    library.call("open", connector_key=context.connector_key, atomicity=int(target.atomicity), decodes=target.decodes_values, options=options)
    return library


class Mirror:
    """Mirrors change events into a TableTarget. A sink forwards its calls of the same names.

    From the first `assign` to `close`, a thread retries the held tables and updates the status. Hold `lock` to use the target meanwhile.
    """

    def __init__(self, target: TableTarget, context: Context, options: MirrorOptions | None = None) -> None:
        self.lock = threading.RLock()
        self._target, self._context = target, context
        self._requests = Requests(target, context)
        self._library = _open(self._requests, target, context, options or MirrorOptions())
        self._closing = threading.Event()
        self._thread = threading.Thread(target=self._maintain, name="mirror", daemon=True)

    @property
    def tracks_tables(self) -> bool:
        """Whether the status has listed a table. The events of Debezium do not describe their tables' states."""
        return bool(self._requests.table_states)

    def assign(self, assignments: Sequence[Assignment]) -> None:
        with self.lock:
            self._requests.assignments.update({_key(each.partition): each for each in assignments})
            self._library.call("assign", assignments=_assignments(assignments))
        if self._thread.ident is None:
            self._thread.start()

    def revoke(self, assignments: Sequence[Assignment]) -> None:
        with self.lock:
            self._library.call("revoke", assignments=_assignments(assignments))
            for each in assignments:
                self._requests.assignments.pop(_key(each.partition), None)

    def write(self, batch: Batch, result: WriteResult) -> None:
        """With Atomicity.PER_TABLE, the records are durable only after `flush`."""
        origins = [_partition(record.redriven_from[0], offset=record.redriven_from[1], record=index)
                   for index, record in enumerate(batch) if record.redriven_from]
        with self.lock:
            accepted = self._library.call("accept", _pack(batch), origins=origins, **_partition(batch.partition, epoch=batch.epoch, begin=result.accepted))
        if self._target.atomicity == Atomicity.PER_TABLE:
            result.accept_until(accepted["end"])
        elif accepted["end"] > result.accepted:
            result.deliver_until(accepted["end"])
        if accepted["rejection"]:
            result.fail(accepted["end"], error_of(accepted["rejection"]))

    def write_blocks(self, batch: BlockBatch, result: BlockResult) -> None:
        """Offers a snapshot's rows to TableTarget.write_columns. They are durable only after `flush`."""
        with self.lock:
            result.accept_until(self._library.call("accept_blocks", b"".join(rows._block for rows in batch),
                                                   blocks=[rows._range | {"size": len(rows._block)} for rows in batch],
                                                   **_partition(batch.partition, epoch=batch.epoch)))

    def flush(self) -> None:
        with self.lock:
            self._library.call("checkpoint")

    def close(self) -> None:
        self._closing.set()
        if self._thread.ident is not None:
            self._thread.join()
        self._library.call("close")

    def _maintain(self) -> None:
        pause = 0.0
        while not self._closing.wait(pause):
            has_more = False
            with self.lock:
                start = time.monotonic()
                try:
                    has_more = self._library.call("maintain")
                except CancelledError:
                    return
                except Exception as error:
                    self._context.log.warning("cannot retry the held tables: %s", error if isinstance(error, SluiceError) else describe(error))
            pause = 0.005 if has_more else max(1.0, (time.monotonic() - start) * _IDLE_SHARE)


def verify_action(target: TableTarget, context: Context, name: str, arguments: Mapping[str, Any], shared: bool = False) -> Mapping[str, Any]:
    """Serves one of VERIFY_ACTIONS, and changes nothing. `read` must spell values as change events do, and its cursor must work in another process.

    `shared`: the table may hold rows of other source tables, so --repair is refused.
    """
    library = _open(Requests(target, context, is_verifying=True), target, context, MirrorOptions())
    try:
        result: dict[str, Any] = library.call("verify", to_json(arguments), name=name, shared=shared)
        return result
    finally:
        library.call("close")
