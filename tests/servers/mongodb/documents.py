# SPDX-License-Identifier: Apache-2.0
"""Documents with every BSON type, and the JSON that a mirror must have for them. Nothing here uses Sluice's encoders."""
import base64
import json
import math
import struct
import uuid
from collections.abc import Callable
from datetime import date, datetime
from decimal import Decimal
from typing import Any

import bson
from bson.raw_bson import RawBSONDocument

OID = bson.ObjectId("0123456789abcdef01234567")


def raw_document(elements: bytes) -> RawBSONDocument:
    return RawBSONDocument(struct.pack("<i", len(elements) + 5) + elements + b"\0")


# Each kind gives ids that no other gives, although several have the same text.
ID_KINDS: list[Callable[[int], object]] = [
    int, str, lambda n: f'"{n}"', lambda n: n + 0.5, lambda n: bson.Int64(2**53 + n), lambda n: bson.Decimal128(f"{n}.1"), lambda n: n + 0.1,
    lambda n: bson.ObjectId(f"{n:024}"), lambda n: f"{n:024}", lambda n: f"é😀 {n} ", lambda n: f"a\0{n}", lambda n: {"n": n, "of": [OID, "x"]},
    lambda n: f'{{"n":{n}}}', lambda n: {"n": n}, lambda n: datetime.fromordinal(700_000 + n), lambda n: bson.Binary(n.to_bytes(16), 4),
    lambda n: bson.Binary(n.to_bytes(16), 0x80), lambda n: bson.Timestamp(n + 1, 1), lambda n: bson.DBRef("other", n)]
SINGLE_IDS = [None, "null", True, "true", "", math.nan, math.inf, bson.MinKey(), bson.MaxKey(), 1e300]
VALUES: dict[str, object] = {
    "double": [0.1, -0.0, 1e7, 5e-324, 1.7976931348623157e308], "special": [math.nan, math.inf, -math.inf], "int": -2**31, "long": bson.Int64(2**63 - 1),
    "decimal": [bson.Decimal128(text) for text in ("19.90", "1E+400", "NaN", "-0")], "text": "Zürich 😀 \"\\\n\0'; DROP TABLE t", "bool": True,
    "null": None, "oid": OID, "binary": [b"", b"\xff\x00", bson.Binary(b"0123456789abcdef", 4), bson.Binary(b"old", 2)],
    "date": [datetime(1, 1, 1), datetime(1969, 12, 31, 23, 59, 59, 999000), datetime(2025, 3, 1, 10, 0, 0, 120000)], "time": bson.Timestamp(2**32 - 1, 2),
    "regex": bson.Regex('^a/"b', "im"), "code": [bson.Code("f()"), bson.Code("g()", {"x": 1})], "limits": [bson.MinKey(), bson.MaxKey()],
    "names": RawBSONDocument(bson.encode({"": 1, "a.b": 2, "$numberLong": "3", "é": [[], {}]})),
    # PyMongo cannot write undefined, a symbol, a DBPointer, a date after the year 9999, or text that is not UTF-8.
    "old": raw_document(b"\x06u\0\x0es\0\2\0\0\0a\0\x0cp\0\4\0\0\0a.b\0" + OID.binary + b"\x09far\0" + struct.pack("<q", 253402300800000) +
                        b"\x02bad\0\3\0\0\0a\xff\0")}


class Reader:
    """Decodes BSON into the format `simplified`, with or without `plain_values`."""

    def __init__(self, data: bytes, is_plain: bool = False) -> None:
        self.data, self.at, self.is_plain = data, 0, is_plain

    def take(self, size: int) -> bytes:
        self.at += size
        return self.data[self.at - size:self.at]

    def number(self, form: str) -> Any:
        return struct.unpack(f"<{form}", self.take(struct.calcsize(f"<{form}")))[0]

    def name(self) -> str:
        return self.take(self.data.index(0, self.at) + 1 - self.at)[:-1].decode()

    def text(self) -> str:
        return self.take(self.number("i"))[:-1].decode(errors="replace")

    def document(self) -> dict[str, Any]:
        self.take(4)
        members = {}
        while kind := self.number("B"):
            name = self.name()
            members[name] = self.value(kind)
        return members

    def double(self) -> object:
        value = self.number("d")
        if math.isfinite(value):
            return value
        return json.dumps(value) if self.is_plain else {"$numberDouble": json.dumps(value)}

    def binary(self) -> str:
        size, subtype = self.number("i"), self.number("B")
        if self.is_plain and (size, subtype) == (16, 4):
            return str(uuid.UUID(bytes=self.take(size)))
        return base64.b64encode(self.take(size)[4 if subtype == 2 else 0:]).decode()

    def instant(self) -> str:
        days, ms = divmod(self.number("q"), 86_400_000)
        day = "+10000-01-01" if days == 2_932_897 else date.fromordinal(days + 719_163).isoformat()
        return f"{day}T{ms // 3_600_000:02}:{ms // 60_000 % 60:02}:{ms // 1000 % 60:02}" + f".{ms % 1000:03}".rstrip("0").rstrip(".") + "Z"

    def code_with_scope(self) -> object:
        self.take(4)
        return {"$code": self.text(), "$scope": self.document()}

    def value(self, kind: int) -> Any:
        readers: dict[int, Callable[[], object]] = {
            1: self.double, 2: self.text, 3: self.document, 4: lambda: list(self.document().values()), 5: self.binary, 6: lambda: {"$undefined": True},
            7: lambda: self.take(12).hex(), 8: lambda: self.number("?"), 9: self.instant, 10: lambda: None,
            11: lambda: {"$regularExpression": {"pattern": self.name(), "options": self.name()}},
            12: lambda: {"$ref": self.text(), "$id": self.take(12).hex()}, 13: lambda: {"$code": self.text()}, 14: self.text, 15: self.code_with_scope,
            16: lambda: self.number("i"), 17: lambda: {"$timestamp": {"i": self.number("I"), "t": self.number("I")}}, 18: lambda: self.number("q"),
            19: lambda: str(bson.Decimal128.from_bid(self.take(16))), 127: lambda: {"$maxKey": 1}, 255: lambda: {"$minKey": 1}}
        return readers[kind]()


def stored_bson(collection: Any) -> list[bytes]:
    return [document.raw for document in collection.with_options(bson.CodecOptions(RawBSONDocument)).find()]


def comparable(document: object) -> str:
    """Takes JSON text or its value. It ignores the order of members, the spelling of numbers, and PostgreSQL's replacement for NUL."""
    def number(text: str) -> object:
        value = Decimal(text)
        return int(value) if abs(value) <= 2**63 and value == int(value) else float(value)

    text = document if isinstance(document, str) else json.dumps(document, default=float)
    return json.dumps(json.loads(text, parse_int=number, parse_float=number), sort_keys=True).replace("\\u2400", "\\u0000")
