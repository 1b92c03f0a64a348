# SPDX-License-Identifier: Apache-2.0
"""The changes of the story, and the questions that follow each of them."""
import collections
import time
from collections.abc import Iterable, Mapping
from datetime import datetime, timedelta, timezone
from decimal import Decimal
from typing import Any, NamedTuple

from ..record_shape import time_to_us

TIME = "sold_at"


class Change(NamedTuple):
    id: int
    item: dict[str, Any] | None  # None deletes it
    seconds: int  # after the start of the story
    is_from_database: bool = False

    def time(self, start: datetime) -> datetime:
        return start + timedelta(seconds=self.seconds)


class Scene(NamedTuple):
    what: str
    changes: list[Change]  # the connector catches up after each
    source_remedy: str
    sink_remedy: str


def start_time() -> datetime:
    """The offset makes a time that is stored as text compare wrongly."""
    return datetime.fromtimestamp(int(time.time()) - 300, timezone(timedelta(hours=2)))


def _put(item_id: int, seconds: int, zip_code: str, price: int | Decimal = 10, **further: str) -> Change:
    return Change(item_id, {"id": item_id, "zip": zip_code, "price": price, **further}, seconds)


# The ids ascend, and all values before `decimal` look like integers, so that each fault shows first in its own scene.
SCENES = {
    "old_time": Scene("a time from last week", [_put(1, -6 * 86400, "60311", note="last week")],
                      "read from the beginning when there is no cursor, and name the time field in `records`, as in time=\"updated\"",
                      "store the row's own time, or record.event_time_us, instead of the time of the write"),
    "insert": Scene("new items", [_put(2, 0, "10115", note="gift"), _put(3, 10, "80331", note="cancelled"), _put(4, 20, "20095", note="fragile")],
                    "emit one record for each new item, with its fields and its time unchanged",
                    "store each record once, with its fields and its time unchanged"),
    "decimal": Scene("a price of 19.99 after prices of 10", [_put(5, 30, "70173", Decimal("19.99"))],
                     "keep the fraction of a number",
                     "widen a column of integers when a fraction arrives"),
    "leading_zero": Scene("the text 01067", [_put(6, 35, "01067")],
                          "do not convert a text of digits to a number",
                          "store a text of digits as text"),
    "tie": Scene("two items with one time", [_put(7, 40, "90402"), _put(8, 40, "50667")],
                 "ask for `time >= cursor` instead of `time > cursor`, with the cursor [time, id]; the SDK drops the repeats",
                 "identify a row by its key, because rows can share a time"),
    "update": Scene("an update", [_put(2, 50, "28195", note="gift")],
                    "declare sluice.Rows with a key, and list the items by the time of their last change with the cursor [time, id]; "
                    "an id alone finds only new items",
                    "replace the row that has the record's key"),
    "removed_field": Scene("an update that removes a field", [_put(4, 55, "20095")],
                           "emit the whole item, and name its key in `records`, as in sluice.Rows(key=\"id\")",
                           "replace the whole row instead of merging fields, if the record has the header sluice.whole_row"),
    "late": Scene("an item that appears behind a newer one", [_put(9, 60, "30159"), _put(10, 57, "45127")],
                  "set `cursor_lookback` to the longest time that an item can take to appear, such as timedelta(minutes=1)",
                  "accept a row that is older than the newest one"),
    "delete": Scene("a delete", [Change(3, None, 70)],
                    "emit sluice.Record(None, key=...) for a deleted item",
                    "delete the row that has the record's key when the payload is None"),
}
SINK_SCENES = SCENES | {
    "database_row": Scene("a row from a database, which sends its decimals as text", [_put(11, 80, "04109", Decimal("24.50"))._replace(is_from_database=True)],
                          "", "read the payload with record.row() instead of record.json(), and the key with record.key_id()"),
}


def _sum(prices: Iterable[Any]) -> str:
    try:
        return f"{sum((Decimal(str(price)) for price in prices), Decimal(0)):.4f}"
    except ArithmeticError:
        return "no number"


def answers(items: Iterable[Mapping[str, Any]], names: Mapping[str, str], start: datetime | None) -> dict[str, Any]:
    """`names` renames the story's fields. Without `start`, no question concerns the time."""
    rows = [{name: item.get(names.get(name, name)) for name in ("id", "zip", "price", "note", TIME)} for item in items]

    def ids(chosen: Iterable[Mapping[str, Any]]) -> list[str]:
        return sorted(str(row["id"]) for row in chosen)

    found: dict[str, Any] = {
        "the count by key": dict(collections.Counter(ids(rows))),
        "the sum of the prices": _sum(row["price"] for row in rows),
        "the look-up by zip code": {code: ids(row for row in rows if str(row["zip"]) == code) for code in sorted({str(row["zip"]) for row in rows})},
        "the list of items with a note": ids(row for row in rows if row["note"] is not None),
    }
    if start is not None:
        for label, first, last in ("last week", timedelta(days=-7), timedelta(days=-5)), ("the last hour", timedelta(hours=-1), timedelta(hours=1)):
            low, high = ((start + each).timestamp() * 1e6 for each in (first, last))
            found[f"the list of items of {label}"] = ids(row for row in rows if low <= (time_to_us(row[TIME]) or 0) <= high)
    return found
