# SPDX-License-Identifier: Apache-2.0
"""The template of the setting `table`.

In the value of a placeholder, every character but letters and digits becomes an underscore.
"""
import re
from typing import Any

from sluice import ConfigError, RecordError
from sluice.mirror.plain import plain_name

REGISTRY_TABLE = "sluice_registry"
_NAME_BYTES_MAX = 255
_PLACEHOLDER = re.compile(r"\{([^{}]*)\}")
_STABLE = ("plain_name", "stream", "topic", "field.source.db", "field.source.schema", "field.source.table")


def _plain_source(db: str, schema: str, table: str) -> str:
    return plain_name("" if schema == db else schema, table)


class TableTemplate:
    def __init__(self, pattern: str, mirrors: bool) -> None:
        self._parts = _PLACEHOLDER.split(pattern)
        self._mirrors = mirrors
        if not re.fullmatch(r"[\w-]*", "".join(self._parts[::2])) or pattern == REGISTRY_TABLE:
            raise ConfigError("/table", f"{pattern!r} is not a valid table name",
                              hint="Use letters, digits, _ and -. The namespace is a setting of its own.")
        for name in self._parts[1::2]:
            if name not in _STABLE and (mirrors or not name.startswith("field.")):
                allowed = _STABLE if mirrors else ("plain_name", "stream", "topic", "field.NAME")
                raise ConfigError("/table", f"the placeholder {{{name}}} is not available in this mode",
                                  hint="Use " + ", ".join(f"{{{other}}}" for other in allowed) + ".")

    def reads_fields(self) -> bool:
        return any(name.startswith("field.") for name in self._parts[1::2])

    def expand(self, stream: str, topic: str, payload: dict[str, Any]) -> str:
        parts = list(self._parts)
        for at in range(1, len(parts), 2):
            value: Any = {"stream": stream, "topic": topic, "field": payload}
            if parts[at] == "plain_name":
                value["plain_name"] = _plain_source(**payload["source"]) if self._mirrors else plain_name("", topic)
            for step in parts[at].split("."):
                value = value.get(step) if isinstance(value, dict) else None
            if isinstance(value, bool):
                value = str(value).lower()
            if not isinstance(value, str) or not value:
                raise RecordError("record.invalid_name", f"the record has no value for {{{parts[at]}}} in `table`")
            parts[at] = re.sub(r"\W", "_", value)
        name = "".join(parts)
        if name == REGISTRY_TABLE or len(name.encode()) > _NAME_BYTES_MAX:
            raise RecordError("record.invalid_name", f"the table name {name[:60]!r} is reserved, or longer than {_NAME_BYTES_MAX} bytes")
        return name
