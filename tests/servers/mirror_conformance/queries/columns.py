# SPDX-License-Identifier: Apache-2.0
"""The source table, and the answer that each query has on it."""
import dataclasses
import json
from datetime import UTC, date, datetime, time, timedelta, timezone
from decimal import Decimal
from uuid import UUID

ORDERED = ("equal", "greater", "null", "sort", "max")
# By kind of column. "type" asks that the column is not text, because a date or a UUID sorts as its text does.
OPERATIONS = {
    **dict.fromkeys(("integer", "float", "decimal"), ("type", *ORDERED, "sum")),
    **dict.fromkeys(("date", "time", "timestamp", "timestamptz"), ("type", *ORDERED)),
    **dict.fromkeys(("boolean", "bytes"), ("type", "equal", "null", "sort")),
    "string": ORDERED,
    "uuid": ("type", "equal", "null"),
    "list": ("type", "contains", "null"),
    "json": ("member_equal", "member_greater", "null"),
}


@dataclasses.dataclass
class Column:
    name: str
    kind: str
    values: list  # of the rows 1 to 4; the filters use the third. Row 5 is null.

    def questions(self):
        """Yields each operation with its operand and its answer."""
        cells, pivot = dict(enumerate(self.values, 1)), self.values[2]

        def where(test):
            return [key for key, value in cells.items() if test(value)]

        answers = {
            "type": lambda: (None, "a native type"),
            "equal": lambda: (pivot, where(lambda value: value == pivot)),
            "greater": lambda: (pivot, where(lambda value: value > pivot)),
            "null": lambda: (None, [5]),
            "sort": lambda: (None, sorted(cells, key=cells.get)),
            "max": lambda: (None, max(self.values)),
            "sum": lambda: (None, sum(self.values)),
            "contains": lambda: (pivot[0], where(lambda value: pivot[0] in value)),
            "member_equal": lambda: (pivot["colour"], where(lambda value: value["colour"] == pivot["colour"])),
            "member_greater": lambda: (pivot["box"]["size"], where(lambda value: value["box"]["size"] > pivot["box"]["size"])),
        }
        for operation in OPERATIONS[self.kind]:
            yield operation, *answers[operation]()

    def parse(self, answer):
        """A maximum or a sum, from whatever the client returns."""
        text = str(answer)
        if self.kind in ("date", "timestamp", "timestamptz"):
            moment = utc(datetime.fromisoformat(text))
            return {"date": moment.date(), "timestamp": moment, "timestamptz": moment.replace(tzinfo=UTC)}[self.kind]
        return {"string": str, "time": time.fromisoformat}.get(self.kind, Decimal)(text)


def utc(moment):
    return moment.astimezone(UTC).replace(tzinfo=None) if moment.tzinfo else moment


def json_text(value, default=str):
    """Keeps all digits of a Decimal."""
    if isinstance(value, dict):
        return "{" + ", ".join(f"{json.dumps(name)}: {json_text(item, default)}" for name, item in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(json_text(item, default) for item in value) + "]"
    return str(value) if isinstance(value, Decimal) else json.dumps(value, default=default)


def decimals(text):
    return [Decimal(word) for word in text.split()]


def zoned(hour, offset):
    return datetime(2024, 5, 1, hour, 0, 0, 250_000, timezone(timedelta(hours=offset)))


# Where a type allows it, the values' text has another order than the values. Doubles can hold the sums exactly.
COLUMNS = [
    Column("small", "integer", [9, 100, 20, -3]),
    Column("big", "integer", [9, 100_000_000_000_001, 20_000_000_000, -3]),
    Column("single", "float", [9.5, 100.0, 20.25, -3.0]),
    Column("ratio", "float", [9.5, 100.0, 20.125, -3.0]),
    Column("price", "decimal", decimals("9.50 100.00 20.25 -3.75")),
    Column("wide", "decimal", decimals("9.5 100 20.25 -3.75")),
    Column("amount", "decimal", decimals("9.5 100 20.125 -3")),
    Column("flag", "boolean", [True, False, True, False]),
    Column("title", "string", ["2024-05-01", "minutes of o'neil", "minutes", "9"]),
    Column("born", "date", [date(1969, 12, 31), date(2024, 10, 1), date(2024, 2, 29), date(1999, 1, 1)]),
    Column("opens", "time", [time(9, 30), time(20, 0, 0, 500_000), time(20), time(0)]),
    Column("closes", "time", [time(9, 30), time(20, 0, 1), time(20), time(0)]),
    Column("seen", "timestamp", [datetime(1969, 12, 31, 23, 59, 59, 500_000), datetime(2024, 5, 1, 12, 0, 0, 500_000), datetime(2024, 5, 1, 12),
                                 datetime(1999, 1, 1)]),
    Column("paid", "timestamptz", [zoned(15, 9), zoned(8, -7), zoned(12, 0), zoned(13, 2)]),
    Column("token", "uuid", [UUID(f"{digit * 8}-1234-4abc-8def-0123456789ab") for digit in "9fa0"]),
    Column("body", "bytes", [b"\0\1", b"\xff\xfe", b"\x80'", b"a\\"]),
    Column("tags", "list", [["a", "b c"], ["b", "c", "b cd"], ["b c", 'x,"y"'], ["NULL"]]),
    Column("moods", "list", [["sad", "so so"], ["so"], ["so so", "glad"], ["glad"]]),
    Column("sizes", "list", [[9, 20], [120, 200], [20], [-20]]),
    Column("rates", "list", [decimals("9.5 20.25"), decimals("120.25"), decimals("20.25"), decimals("1")]),
    Column("doc", "json", [{"colour": colour, "box": {"size": size}} for colour, size in (("red", 9), ("dark red", 100), ("red", 20), ("blue", -3))]),
]
HEALTHY_ROWS = [{"id": key} | {column.name: [*column.values, None][key - 1] for column in COLUMNS} for key in range(1, 6)]


@dataclasses.dataclass
class OddValue:
    """Some destinations cannot hold it. It has a row of its own."""

    column: str
    value: object
    mark: str  # occurs in any faithful text of the value, in lower case
    sources: str = "postgres"


LONG, FINE, WIDE = "1234567891" * 8, "0." + "1234567891" * 4, "1234567891234567891234567891.1234567891"
ODD_VALUES = [
    OddValue("ratio", float("nan"), "nan", "postgres parquet"),
    OddValue("single", float("-inf"), "-inf", "postgres parquet"),
    OddValue("price", Decimal("NaN"), "nan"),
    OddValue("amount", Decimal("Infinity"), "inf"),
    OddValue("amount", Decimal(LONG), LONG, "postgres singer"),
    OddValue("amount", Decimal(FINE), FINE, "postgres singer"),
    OddValue("wide", Decimal(WIDE), WIDE, "postgres mysql csv parquet"),
    OddValue("big", 2**63 - 1, str(2**63 - 1), "postgres mysql singer csv parquet"),
    OddValue("born", "infinity", "inf"),
    OddValue("born", date(9999, 12, 31), "9999-12-31", "postgres mysql singer csv parquet"),
    OddValue("paid", "-infinity", "-inf"),
    OddValue("seen", datetime(2024, 5, 1, 1, 2, 3, 123_456), "03.123456", "postgres mysql csv parquet"),
    OddValue("rates", decimals("1 NaN"), "nan"),
    OddValue("rates", decimals(f"1 {LONG}"), LONG, "postgres singer"),
    OddValue("doc", {"colour": "grey", "box": {"size": Decimal(LONG)}}, LONG, "postgres singer"),
    OddValue("doc", {"colour": "grey", "box": {"size": Decimal(FINE)}}, FINE, "postgres singer"),
]
