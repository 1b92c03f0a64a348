# SPDX-License-Identifier: Apache-2.0
"""Encodes and decodes any Kafka message, at any version, from the JSON definitions in Kafka's client library."""
import functools
import io
import json
import re
import select
import struct
import zipfile
from typing import Any

from tests.support.kafka_broker import JARS
from tests.support.kafka_wire import Wire, sized, string

Message = dict[str, Any]
LAYOUTS = {"bool": ">?", "int8": ">b", "int16": ">h", "uint16": ">H", "int32": ">i", "int64": ">q", "float64": ">d", "uuid": "16s"}
NO_UUID = bytes(16)


@functools.cache
def definitions() -> dict[str, Message]:
    with zipfile.ZipFile(next(JARS.glob("kafka-clients-*.jar"))) as jar:
        texts = [jar.read(name).decode() for name in jar.namelist() if re.fullmatch(r"common/message/\w+(Request|Response)\.json", name)]
    return {each["name"]: each for each in (json.loads(re.sub(r"^\s*//.*$", "", text, flags=re.MULTILINE)) for text in texts)}


def api_name(key: int) -> str:
    return next(name.removesuffix("Request") for name, each in definitions().items() if each["type"] == "request" and each["apiKey"] == key)


def within(version: int, versions: str) -> bool:
    if versions == "none":
        return False
    first, _, last = versions.rstrip("+").partition("-")
    return int(first) <= version and (versions.endswith("+") or version <= int(last or first))


def unsigned(value: int) -> bytes:
    return bytes([value]) if value < 0x80 else bytes([value & 0x7F | 0x80]) + unsigned(value >> 7)


def read_unsigned(source: io.BytesIO) -> int:
    byte = source.read(1)[0]
    return byte if byte < 0x80 else byte & 0x7F | read_unsigned(source) << 7


def default(field: Message) -> Any:
    kind, text = field["type"], str(field.get("default", ""))
    if text == "null":
        return None
    if "int" in kind and not kind.startswith("[]"):
        return int(text or "0", 0)
    return [] if kind.startswith("[]") else {"bool": text == "true", "string": text, "bytes": b"", "uuid": NO_UUID}.get(kind)


class Codec:
    """One message type at one version. Encoding fills in defaults, and leaves out tagged fields and those of other versions."""

    def __init__(self, name: str, version: int) -> None:
        self.definition, self.version = definitions()[name], version
        self.flexible = within(version, self.definition["flexibleVersions"])
        self.shared = {each["name"]: each for each in self.definition.get("commonStructs", [])}

    def fields(self, owner: Message) -> list[Message]:
        owner = owner if "fields" in owner else self.shared[owner["type"].removeprefix("[]")]
        return [field for field in owner["fields"] if within(self.version, field["versions"])]

    def encode(self, value: Message, owner: Message | None = None) -> bytes:
        fields = [field for field in self.fields(owner or self.definition) if "tag" not in field]
        return b"".join(self.write(field, field["type"], value.get(field["name"], default(field))) for field in fields) + bytes(self.flexible)

    def write(self, field: Message, kind: str, value: Any) -> bytes:
        if kind in LAYOUTS:
            return struct.pack(LAYOUTS[kind], value)
        if kind[0].isupper():
            marker = (b"\xff" if value is None else b"\x01") if "nullableVersions" in field and kind == field["type"] else b""
            return marker + (b"" if value is None else self.encode(value, field))
        value = value.encode() if isinstance(value, str) else value
        size = -1 if value is None else len(value)
        head = unsigned(size + 1) if self.flexible else struct.pack(">h" if kind == "string" else ">i", size)
        return head + (b"".join(self.write(field, kind[2:], item) for item in value or ()) if kind.startswith("[]") else value or b"")

    def decode(self, source: io.BytesIO, owner: Message | None = None) -> Message:
        fields = self.fields(owner or self.definition)
        message = {field["name"]: self.read(field, field["type"], source) for field in fields if "tag" not in field}
        for _ in range(read_unsigned(source) if self.flexible else 0):
            tag = read_unsigned(source)
            field = next(field for field in fields if field.get("tag") == tag)
            message[field["name"]] = self.read(field, field["type"], io.BytesIO(source.read(read_unsigned(source))))
        return message

    def read(self, field: Message, kind: str, source: io.BytesIO) -> Any:
        if kind in LAYOUTS:
            return struct.unpack(LAYOUTS[kind], source.read(struct.calcsize(LAYOUTS[kind])))[0]
        if kind[0].isupper():
            is_null = "nullableVersions" in field and kind == field["type"] and source.read(1) == b"\xff"
            return None if is_null else self.decode(source, field)
        size = read_unsigned(source) - 1 if self.flexible else self.read(field, "int16" if kind == "string" else "int32", source)
        if size < 0:
            assert within(self.version, field.get("nullableVersions", "none")), f"{field['name']} is null at version {self.version}"
            return None
        if kind.startswith("[]"):
            return [self.read(field, kind[2:], source) for _ in range(size)]
        return source.read(size).decode() if kind == "string" else source.read(size)


class Connection(Wire):
    def send_message(self, api: str, version: int, request: Message, client: str = "differential") -> None:
        codec = Codec(f"{api}Request", version)
        self.sent += 1
        header = struct.pack(">hhi", codec.definition["apiKey"], version, self.sent) + string(client) + bytes(codec.flexible)
        self.socket.sendall(sized(header + codec.encode(request)))

    def receive_message(self, api: str, version: int) -> Message:
        codec, source = Codec(f"{api}Response", version), io.BytesIO(self.receive().rest)
        if codec.flexible and api != "ApiVersions":
            assert source.read(1) == b"\0", "the response header has tagged fields"
        response = codec.decode(source)
        assert not source.read(), f"bytes follow the {api} response"
        return response

    def has_response(self) -> bool:
        return bool(select.select([self.socket], [], [], 0)[0])
