# SPDX-License-Identifier: Apache-2.0
"""A source of keyed rows and tombstones."""
import sluice

RECORDS = [("1", {"id": 1, "v": "a"}), ("2", {"id": 2, "v": "b"}), ("2", {"id": 2, "v": "c"}), ("3", {"id": 3}), ("1", None), ('{"id":3}', None)]


class Rows(sluice.PagedSource[sluice.Settings]):
    """Emits a fixed list."""

    def fetch(self, cursor):
        return [sluice.Record(row, key=key, cursor=n) for n, (key, row) in enumerate(RECORDS, 1)][cursor or 0:]
