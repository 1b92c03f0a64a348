# SPDX-License-Identifier: Apache-2.0
"""Records with Connect's schemas, as JsonConverter writes them."""
import base64
import json

DATA = "org.apache.kafka.connect.data."


def field(name, kind, logical=None, optional=True, **more):
    return {"type": kind, "optional": optional, **({"name": logical, "version": 1} if logical else {}), **more, "field": name}


def decimal(name, digits, scale):
    return field(name, "bytes", DATA + "Decimal", parameters={"scale": str(scale), "connect.decimal.precision": str(digits)})


def unscaled(number):
    return base64.b64encode(number.to_bytes(number.bit_length() // 8 + 1, "big", signed=True)).decode()


def struct(fields, payload, **more):
    return json.dumps({"schema": {"type": "struct", "fields": fields, "optional": False, **more}, "payload": payload}).encode()


ID = field("id", "int32", optional=False)
NESTED = struct([ID, decimal("price", 20, 2), field("day", "int32", DATA + "Date"), field("at", "int64", DATA + "Timestamp"),
                 field("micros", "int64", "io.debezium.time.MicroTimestamp"), field("raw", "bytes"), field("tags", "array", items={"type": "string"}),
                 field("place", "struct", fields=[field("city", "string")]), field("note", "string", default="none")],
                {"id": 1, "price": unscaled(-123456789012345678), "day": 19756, "at": 1706922123004, "micros": 1706922123000007, "raw": "aGk=",
                 "tags": ["a"], "place": {"city": "Oslo"}})
