# SPDX-License-Identifier: Apache-2.0
"""Checks the history of idle tables, before another engine's expiry removes it."""
import contextlib
import threading
from collections.abc import Mapping

from pyiceberg.table.update import SetPropertiesUpdate

from .checkpoint import read_checkpoint
from .target import Target

_ROUND_SECONDS = 15
_PAUSE_SECONDS_MIN = 1  # between two tables, however many there are


def _check_idle(target: Target) -> None:
    """Leaves the target's own view of its table as it is. A dropped table is reported at its next commit."""
    if not target.exists() or target.buffered_logs:
        return
    table = target.session.lake.load(target.name)
    if not table or table.metadata.table_uuid != target.table.metadata.table_uuid:
        return
    if not (stored := read_checkpoint(table.metadata, target.property_name, target.label)):
        return
    if found := target.history.find_interference(table, stored):
        target.report_once(found[0], f"table {target.label} {found[1]}")
        target.session.registry.save()
        target.history.mark_checked(table, stored)  # otherwise each later expiry would undo an acknowledgement
    if mark := target.history.unsaved(table, stored):
        target.session.lake.commit(table, [], [SetPropertiesUpdate(updates=mark)])


class Watcher:
    """Uses the targets only while it holds `lock`."""

    def __init__(self, targets: Mapping[str, Target], lock: contextlib.AbstractContextManager[object]) -> None:
        self._targets, self._lock = targets, lock
        self._closing = threading.Event()
        threading.Thread(target=self._run, name="watcher", daemon=True).start()

    def close(self) -> None:
        self._closing.set()

    def _run(self) -> None:
        turn = 0
        while not self._closing.wait(max(_ROUND_SECONDS / max(len(self._targets), 1), _PAUSE_SECONDS_MIN)):
            with self._lock:
                if self._closing.is_set() or not self._targets:
                    continue
                turn += 1
                target = list(self._targets.values())[turn % len(self._targets)]
                try:
                    _check_idle(target)
                except Exception as error:  # the table's next commit reports a lasting failure
                    target.session.context.log.debug("cannot check the idle table %s: %s", target.label, error)
