# SPDX-License-Identifier: Apache-2.0
"""The life cycle of one connector object, as the daemon and the test kit drive it."""
import contextlib
from collections.abc import Mapping, Sequence
from typing import Any, TypeVar

from ..blocks import BlockBatch, BlockResult
from ..connector import Connector, Sink, Source
from ..context import Context
from ..errors import FatalError, SluiceError
from ..exact_json import from_json
from ..records import Assignment, Batch
from ..results import WriteResult
from ..retries import own_checks

C = TypeVar("C", bound=Connector[Any])


def read_state(state: bytes | None) -> Any:
    try:
        return None if state is None else from_json(state)
    except ValueError as error:
        raise FatalError("source.corrupt_state", f"the stored state is not JSON: {error}",
                         hint="import a valid state, or run `sluice state reset` to read everything again") from None


def open_connector(connector_class: type[C], config: Mapping[str, Any], context: Context, state: bytes | None = None) -> C:
    context.conditions.clear()
    connector = connector_class(connector_class.settings_class().parse(config), context)
    try:
        with own_checks() as checks:
            if isinstance(connector, Source):
                connector.open(read_state(state))
            elif isinstance(connector, Sink):
                connector.open()
        if not checks:
            connector._sluice_check()
    except BaseException:
        with contextlib.suppress(Exception):
            connector.close()
        raise
    return connector


def assign(sink: Sink[Any], assignments: Sequence[Assignment]) -> list[int]:
    """Calls `assign`, and returns the offset at which each partition resumes."""
    stored = sink.assign(assignments)
    if sink.own_positions and stored is None:
        raise FatalError("plugin.contract", "the sink declares own_positions, but assign returned no offsets",
                         hint="return a dict from assignments to stored offsets; it is empty at the first start")
    stored = stored or {}
    if unknown := [key for key in stored if key not in assignments]:
        raise FatalError("plugin.contract", f"assign returned an offset for {unknown[0]!r}, which is not one of its assignments")
    return [stored.get(each, each.committed_next) for each in assignments]


def write(sink: Sink[Any], batch: Batch, result: WriteResult) -> None:
    """Calls `write`, and attributes a raised record error to its record."""
    try:
        sink.write(batch, result)
    except SluiceError as error:
        if error.scope != "record":
            raise
        if result.accepted == len(batch) or (result.failures and result.failures[-1][0] >= result.accepted):
            raise FatalError(error.code, f"write raised a record error, but no record is left to which it applies: {error.text}") from error
        result.fail(result.accepted, error)
    if not result.accepted and not result.failures:
        raise FatalError("plugin.contract", "write reported no progress and no error", hint="call result.deliver_all() once the records are durable")
    failed = {index for index, _ in result.failures}
    last_taken = next((index for index in reversed(range(result.accepted)) if index not in failed), None)
    # Earlier parts of the offset at `accepted_next` are offered again, so they do not count.
    is_buffered = last_taken is not None and result.durable_next <= batch.records[last_taken].offset < result.accepted_next
    if is_buffered and not result.durable_elsewhere and type(sink).flush is Sink.flush:
        raise FatalError("plugin.contract", "write accepted records, but the sink has no flush that makes them durable",
                         hint="override flush, or call result.deliver_all() once the records are durable")


def write_blocks(sink: Sink[Any], batch: BlockBatch, result: BlockResult) -> None:
    """Calls `write_blocks`. A raised record error declines the remaining rows."""
    try:
        sink.write_blocks(batch, result)
    except SluiceError as error:
        if error.scope != "record":
            raise
    if result.accepted_next > max(result.durable_next, batch.blocks[0].offset) and type(sink).flush is Sink.flush:
        raise FatalError("plugin.contract", "write_blocks accepted rows, but the sink has no flush that makes them durable",
                         hint="override flush, or call result.deliver_until() once the rows are durable")
