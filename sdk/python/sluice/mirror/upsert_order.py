# SPDX-License-Identifier: Apache-2.0
"""The ordering rules for keyed upserts. <sluice/mirror/upsert_order.hpp> describes them."""
import ctypes
import enum
import functools
import weakref

from ._library import load_library


class Decision(enum.Enum):
    WRITE = 0
    SKIP = 1  # the table has a newer row
    UNORDERED_RETRY = 2  # write it, and warn that a retried dead letter may have replaced a newer row


@functools.cache
def _calls() -> ctypes.CDLL:
    library, handle, text = load_library(), ctypes.c_void_p, ctypes.c_char_p
    event = (handle, text, text, ctypes.c_uint32, ctypes.c_uint64)
    library.sluice_upsert_open.argtypes, library.sluice_upsert_open.restype = (text,), handle
    library.sluice_upsert_close.argtypes, library.sluice_upsert_close.restype = (handle,), None
    library.sluice_upsert_admit.argtypes = (*event, ctypes.c_bool)
    library.sluice_upsert_reject.argtypes, library.sluice_upsert_reject.restype = event, None
    library.sluice_upsert_encode.argtypes, library.sluice_upsert_encode.restype = (handle,), text
    library.sluice_upsert_xxh3.argtypes, library.sluice_upsert_xxh3.restype = (text, ctypes.c_size_t), ctypes.c_uint64
    return library


def xxh3(key: bytes) -> int:
    """The hash by which a topic's default partitioner places a record's key."""
    return int(_calls().sluice_upsert_xxh3(key, len(key)))


class UpsertOrder:
    """Serves one table. Keys are compared by their repr(), and `log` identifies the cluster and the topic's incarnation."""

    def __init__(self, stored: str = "") -> None:
        self._order = _calls().sluice_upsert_open(stored.encode(errors="replace"))
        weakref.finalize(self, _calls().sluice_upsert_close, self._order)

    def admit(self, key: object, log: str, partition: int, offset: int, *, is_retried: bool) -> Decision:
        """Call it when the record can no longer be rejected. A retried dead letter passes its original's log, partition and offset."""
        return Decision(_calls().sluice_upsert_admit(self._order, ascii(key).encode(), log.encode(), partition, offset, is_retried))

    def reject(self, key: object, log: str, partition: int, offset: int) -> None:
        """Call it for a record that becomes a dead letter, unless it is a retried one."""
        _calls().sluice_upsert_reject(self._order, ascii(key).encode(), log.encode(), partition, offset)

    def encode(self) -> str:
        """Store it before or with the admitted rows."""
        return str(_calls().sluice_upsert_encode(self._order), "ascii")
