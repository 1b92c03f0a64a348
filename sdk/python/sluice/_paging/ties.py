# SPDX-License-Identifier: Apache-2.0
"""The emitted records that share the instant of an oldest-first cursor."""
import hashlib
import itertools
from collections.abc import Callable, Iterable, Sequence
from typing import Any, NamedTuple

from ..exact_json import to_json

_RECENT_MAX = 1000
TIES_MAX = 10_000
_EARLY_MAX = TIES_MAX - _RECENT_MAX


def id_of(cursor: list[Any]) -> bytes:
    return to_json(cursor[1:])


def _digest(cursor: list[Any]) -> str:
    """The result is stored, so it must never change."""
    return hashlib.blake2b(id_of(cursor), digest_size=8).hexdigest()


class Ties(NamedTuple):
    """Remembers the first and the latest of them. The methods take cursors at that instant."""

    recent: Sequence[Any] = ()  # cursors, in the order of emission
    versions: Sequence[str | None] = ()  # their records' fingerprints, which reveal an update; older states have none
    early: Sequence[str] = ()  # digests of the first ids that have left `recent`
    has_gap: bool = False  # further ones have left it, and are forgotten

    @staticmethod
    def from_state(state: dict[str, Any]) -> "Ties":
        recent = state.get("ties", ())
        return Ties(recent, state.get("versions", ()), state.get("early_ties", ()), len(recent) >= _RECENT_MAX and not state.get("all_ties"))

    def to_state(self) -> dict[str, Any]:
        return {"ties": self.recent, "versions": self.versions, "early_ties": self.early, "all_ties": len(self.recent) >= _RECENT_MAX and not self.has_gap}

    def by_id(self) -> dict[bytes, tuple[Any, str | None]]:
        """The recent cursors with their versions."""
        return {id_of(cursor): (cursor, version) for cursor, version in zip(self.recent, itertools.chain(self.versions, itertools.repeat(None)))}

    def added(self, emitted: Iterable[tuple[Any, str]]) -> "Ties":
        """`emitted` holds pairs of a cursor and a version."""
        pairs = list((self.by_id() | {id_of(cursor): (cursor, version) for cursor, version in emitted}).values())
        leaving, recent = pairs[:-_RECENT_MAX], pairs[-_RECENT_MAX:]
        kept = leaving[:max(_EARLY_MAX - len(self.early), 0)]
        return Ties([cursor for cursor, _ in recent], [version for _, version in recent], (*self.early, *(_digest(cursor) for cursor, _ in kept)),
                    self.has_gap or len(kept) < len(leaving))

    def precedes_recent(self) -> Callable[[Any], bool]:
        """Tests whether a cursor was emitted before the recent ones.

        Only the order of ids can show that for a forgotten cursor, and only if the back end lists them in that order. Otherwise it is emitted again.
        """
        early = frozenset(self.early)
        try:
            is_sorted = self.has_gap and all(earlier[1:] < later[1:] for earlier, later in itertools.pairwise(self.recent))
        except TypeError:
            is_sorted = False
        return lambda cursor: (bool(early) and _digest(cursor) in early) or (is_sorted and cursor[1:] < self.recent[0][1:])
