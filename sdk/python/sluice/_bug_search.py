# SPDX-License-Identifier: Apache-2.0
"""Finds the record at which a ChunkedSink's `push` raises an unexpected exception.

The exception may have left a part of the chunk in a buffer or a transaction, so each step needs a new instance. That runs in a new process,
so the search is stored in a lasting condition.
"""
import math
import re
from typing import NamedTuple

from .context import Context
from .errors import LIBRARY_ERROR, TRACEBACK, ConnectorError, FatalError, SluiceError, describe
from .records import Partition

_CODE = "plugin.exception"
_UNBLOCK_HINT = "Fix the plugin and restart the connector, or run `sluice connector unblock JOB` while the daemon runs, to make this record a dead letter"
_PARTS = 16  # a one-off job allows only five new instances in a row


class SearchStep(ConnectorError):
    """Makes the daemon replace the sink."""


class Suspects(NamedTuple):
    """The offsets of the chunk that failed."""

    first: int
    last: int
    chunk_records: int  # with which to push them again
    exception: str  # only its class, because the message may hold a secret


class BugSearch:
    """The search in one partition."""

    def __init__(self, context: Context, partition: Partition) -> None:
        self._context, self._subject = context, f"{partition.stream}/{partition.topic} partition {partition.partition}"
        stored = re.fullmatch(r"(\d+) (\d+) ([1-9]\d*) (\w+)", context.lasting_condition(_CODE, self._subject).detail)
        self._suspects = Suspects(int(stored[1]), int(stored[2]), int(stored[3]), stored[4]) if stored else None

    def suspects_at(self, offset: int) -> Suspects | None:
        return self._suspects if self._suspects and self._suspects.first <= offset <= self._suspects.last else None

    def reach(self, offset: int) -> Suspects | None:
        """The records below `offset` are accepted. If those include the suspects, it ends the search and returns them."""
        if (suspects := self._suspects) is None or offset <= suspects.last:
            return None
        self._end()
        return suspects

    def stop_after(self, suspects: Suspects) -> SluiceError:
        """Otherwise a bug that only large chunks meet would restart the sink for each of them, unnoticed."""
        return FatalError(_CODE, f"push raised {suspects.exception} at the offsets {suspects.first} to {suspects.last} of {self._subject}, "
                          "but accepted the same records in smaller chunks",
                          hint="Fix the plugin and restart the connector; `sluice connector logs` shows the traceback")

    def narrow(self, first: int, last: int, count: int, bug: Exception) -> SluiceError:
        """`count` records with these offsets have failed."""
        size = min(count, earlier.chunk_records) if (earlier := self.suspects_at(first)) else count
        self._suspects = Suspects(first, last, math.ceil(size / _PARTS), re.sub(r"\W", "_", type(bug).__name__[:100], flags=re.ASCII))
        place, hint = f"at one of the offsets {first} to {last} of {self._subject}", "the sink is searching for the record, and will stop at it"
        self._context.raise_condition(_CODE, f"push raised {type(bug).__name__} {place}", subject=self._subject, hint=hint,
                                      detail=" ".join(map(str, self._suspects)))
        self._context.sync_conditions()
        step = SearchStep(LIBRARY_ERROR, f"uncaught exception in write {place}: {describe(bug)}", hint=hint)
        vars(step)[TRACEBACK] = describe(bug)
        return step

    def stop_at(self, offset: int, bug: Exception, hint: str) -> SluiceError:
        if self._suspects:
            self._end()
        return FatalError(_CODE, f"uncaught exception in write at offset {offset} of {self._subject}: {describe(bug)}", hint=f"{_UNBLOCK_HINT}; {hint}")

    def _end(self) -> None:
        self._suspects = None
        self._context.resolve_condition(_CODE, self._subject)
        self._context.sync_conditions()
