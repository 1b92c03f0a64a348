# SPDX-License-Identifier: Apache-2.0
"""The source table, and the answer that each query has on it."""
import dataclasses
import json
from datetime import UTC, date, datetime, time, timedelta, timezone
from decimal import Decimal
from ipaddress import ip_address
from uuid import UUID

ORDERED = ("equal", "greater", "null", "sort", "max")
# By kind of column. "type" asks that the column is not text, because a date or a UUID sorts as its text does.
OPERATIONS = {
    **dict.fromkeys(("integer", "float", "decimal"), ("type", *ORDERED, "sum")),
    **dict.fromkeys(("date", "time", "timestamp", "timestamptz"), ("type", *ORDERED)),
    **dict.fromkeys(("boolean", "bytes"), ("type", "equal", "null", "sort")),
    **dict.fromkeys(("interval", "money", "elapsed", "bits"), ("type", *ORDERED, "sum")),
    **dict.fromkeys(("timetz", "lsn", "counter", "address"), ("type", *ORDERED)),
    **dict.fromkeys(("string", "enum", "choice", "set", "swapped"), ORDERED),
    **dict.fromkeys(("code", "compound"), ("equal", "greater", "null", "sort")),
    "opaque": ("equal", "null"),
    "shape": ("null",),
    "uuid": ("type", "equal", "greater", "null", "sort"),
    "list": ("type", "contains", "null"),
    "json": ("member_equal", "member_greater", "null"),
}


class Noted(Decimal):
    """The number that stands for a database's text. After "~", the number does not give that text back."""

    def __new__(cls, text, number):
        self = super().__new__(cls, number)
        self.text, self.keeps_original = text.removeprefix("~"), text.startswith("~")
        return self


def noted(numbers):
    return [Noted(text, number) for text, number in numbers.items()]


@dataclasses.dataclass
class Column:
    name: str
    kind: str
    values: list  # of the rows 1 to 4; the filters use the third. Row 5 is null.

    def questions(self):
        """Yields each operation with its operand and its answer. A source database gives its own answers instead."""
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
        return {"string": str, "enum": str, "choice": str, "set": str, "swapped": UUID, "address": ip_address,
                "time": time.fromisoformat}.get(self.kind, Decimal)(text)


def utc(moment):
    return moment.astimezone(UTC).replace(tzinfo=None) if moment.tzinfo else moment


def json_text(value, default=str):
    """Keeps all digits of a Decimal."""
    if isinstance(value, dict):
        return "{" + ", ".join(f"{json.dumps(name)}: {json_text(item, default)}" for name, item in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(json_text(item, default) for item in value) + "]"
    if isinstance(value, Noted):
        return json.dumps(value.text)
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
    Column("seen", "timestamp", [datetime(1969, 12, 31, 23, 59, 59, 500_000), datetime(2024, 5, 1, 12, 0, 0, 500_000), datetime(2024, 5, 1, 12),
                                 datetime(1999, 1, 1)]),
    Column("paid", "timestamptz", [zoned(15, 9), zoned(8, -7), zoned(12, 0), zoned(13, 2)]),
    Column("token", "uuid", [UUID(f"{digit * 8}-1234-4abc-8def-0123456789a{number}") for number, digit in enumerate("9fa0")]),
    Column("guid", "swapped", [UUID(f"{digit * 8}-1234-1abc-8def-0123456789a{number}") for number, digit in enumerate("9fa0")]),
    Column("host", "address", ["9.0.0.200", "200.0.0.1", "20.0.0.0", "100.0.0.9"]),
    Column("peer", "address", ["9::ff", "f000::2:3:4:5:6:7", "20::", "::ffff:1.2.3.4"]),
    Column("shift", "timetz", noted({"11:00:00-01": "43200.0000000036", "12:30:00+00": 45_000, "12:00:00+00": 43_200, "13:00:00+01": "43199.9999999964"})),
    Column("body", "bytes", [b"\0\1", b"\xff\xfe", b"\x80'", b"a\\"]),
    Column("tags", "list", [["a", "b c"], ["b", "c", "b cd"], ["b c", 'x,"y"'], ["NULL"]]),
    Column("moods", "list", [["sad", "so so"], ["so"], ["so so", "glad"], ["glad"]]),
    Column("sizes", "list", [[9, 20], [120, 200], [20], [-20]]),
    Column("rates", "list", [decimals("9.5 20.25"), decimals("120.25"), decimals("20.25"), decimals("1")]),
    Column("doc", "json", [{"colour": colour, "box": {"size": size}} for colour, size in (("red", 9), ("dark red", 100), ("red", 20), ("blue", -3))]),
    Column("span", "interval", noted({"9 days 00:00:00.5": "777600.5", "~1 mon": 2_592_000, "30 days": 2_592_000, "-1 days -01:00:00": -90_000})),
    Column("term", "interval", noted({"9 days": 777_600, "100 days": 8_640_000, "~480:00:00": 1_728_000, "~-1 days +01:00:00": -82_800})),
    Column("spans", "list", [noted({"1 day": 86_400, "00:01:00": 60}), noted({"00:10:00": 600}), noted({"00:01:00": 60}), noted({"2 days": 172_800})]),
    Column("fee", "money", noted({"$9.50": "9.5", "$1,000.00": 1000, "$20.25": "20.25", "-$3.75": "-3.75"})),
    Column("fees", "list", [noted({"$1,000.00": 1000}), noted({"$2.00": 2}), noted({"$1,000.00": 1000, "$0.50": "0.5"}), noted({"-$1.00": -1})]),
    Column("starts", "timetz", noted({"~15:00:00+09": 21_600, "~08:00:00-07:30": 55_800, "12:00:00+00": 43_200, "~01:00:00+02": -3600})),
    Column("wal", "lsn", noted({"0/9": 9, "10/0": 16 << 32, "2/A": (2 << 32) + 10, "0/10": 16})),
    Column("ref", "counter", [9, 4_000_000_000, 20, 100]),
    Column("refs", "list", [noted({str(number): number for number in numbers}) for numbers in ([9, 20], [120], [20], [2])]),
    Column("tx", "counter", [9, 40_000_000_000, 20, 100]),
    Column("mood", "enum", ["so", "glad", "so so", "sad"]),
    Column("temper", "enum", ["it's", "glad", "so", "sad"]),
    Column("closes", "elapsed", noted({"99:30:00.00": 358_200, "100:00:00.50": "360000.5", "20:00:00.00": 72_000, "-01:00:00.00": -3600})),
    Column("mask", "bits", noted({f"{number:010b}": number for number in (9, 100, 20, 0)})),
    Column("masks", "bits", noted({f"{number:064b}": number for number in (9, 1 << 40, 20, 0)})),
    Column("vintage", "integer", [1999, 2155, 2024, 1901]),
    Column("grade", "choice", ["it's", "high", "low", "none"]),
    Column("extras", "set", ["b", "a", "b,a", "c"]),
]
# The remaining types of each database, which are text or bytes elsewhere: their kind and two values. A "code" sorts as its text does.
REMAINING = {"postgres": {
    "bit(3)": ("code", "011", "100"), "varbit": ("code", "011", "1"), "name": ("code", "a", "b"), '"char"': ("code", "a", "b"), "char(2)": ("code", "ab", "cd"),
    "macaddr": ("code", "08:00:2b:01:02:03", "a0:00:2b:01:02:03"), "macaddr8": ("code", "08:00:2b:01:02:03:04:05", "a0:00:2b:01:02:03:04:05"),
    "inet": ("compound", "9.0.0.1/8", "10.0.0.1"), "cidr": ("compound", "9.0.0.0/8", "10.0.0.0/8"), "int4range": ("compound", "[9,11)", "[10,11)"),
    "int4multirange": ("compound", "{[9,11)}", "{[10,11)}"), "tid": ("compound", "(9,1)", "(10,1)"), "oidvector": ("compound", "9 1", "10 1"),
    "xid": ("opaque", 9, 10), "cid": ("opaque", 9, 10), "bit(1)": ("opaque", 0, 1), "tsvector": ("opaque", "'a'", "'b':1"), "tsquery": ("opaque", "'a'", "!'b'"),
    "regtype": ("shape", "text", "date"), "xml": ("shape", "<a/>", "b"), "jsonpath": ("shape", "$", "$[1]"), "pg_snapshot": ("shape", "9:9:", "9:10:"),
    "point": ("shape", "(1,2)", "(3,4)"), "circle": ("shape", "<(1,2),3>", "<(1,2),4>"), "box[]": ("shape", "{(1,1),(0,0)}", "{(1,1),(0,0);(2,2),(0,0)}"),
    "pair": ("shape", "(1,a)", "(2,)"), "pair[]": ("shape", '{"(1,a)"}', '{"(2,)"}'), "inet[]": ("shape", "{::1}", "{10.0.0.1}"),
}, "mysql": {
    "bigint unsigned": ("integer", 9, 10), "tinyint": ("integer", 9, 10),
}}
REMAINING_TYPES = {source: {f"{source}_{number}": name for number, name in enumerate(types)} for source, types in REMAINING.items()}
COLUMNS += [Column(f"{source}_{number}", kind, values * 2) for source, types in REMAINING.items() for number, (kind, *values) in enumerate(types.values())]
KINDS = {column.name: column.kind for column in COLUMNS}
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
    OddValue("span", "-2147483647 days -00:00:00.000001", "000001"),
    OddValue("fee", "92233720368547758.07", "758.07"),
    OddValue("born", "infinity", "inf"),
    OddValue("born", date(9999, 12, 31), "9999-12-31", "postgres mysql singer csv parquet"),
    OddValue("paid", "-infinity", "-inf"),
    OddValue("seen", datetime(2024, 5, 1, 1, 2, 3, 123_456), "03.123456", "postgres mysql csv parquet"),
    OddValue("rates", decimals("1 NaN"), "nan"),
    OddValue("rates", decimals(f"1 {LONG}"), LONG, "postgres singer"),
    OddValue("doc", {"colour": "grey", "box": {"size": Decimal(LONG)}}, LONG, "postgres singer"),
    OddValue("doc", {"colour": "grey", "box": {"size": Decimal(FINE)}}, FINE, "postgres singer"),
]
