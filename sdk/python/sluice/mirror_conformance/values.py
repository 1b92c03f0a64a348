# SPDX-License-Identifier: Apache-2.0
"""Compares rows by their values, however a client spells them."""
import base64
import collections
import dataclasses
import json
import uuid
from collections.abc import Callable, Iterable, Mapping
from datetime import UTC, datetime
from decimal import Decimal

from .destination import Row

Canonical = tuple[tuple[str, str], ...]
_ORIGINAL = "_sluice_original_"


def _number(value: object) -> str:
    text = f"{Decimal(int(value) if isinstance(value, bool) else str(value)):f}"
    return text.rstrip("0").rstrip(".") if "." in text else text


def _boolean(value: object) -> str:
    return {"true": "true", "t": "true", "1": "true", "false": "false", "f": "false", "0": "false"}[str(value).lower()]


def _bytes(value: object) -> str:
    if isinstance(value, str):
        value = bytes.fromhex(value[2:]) if value.startswith("\\x") else base64.b64decode(value, validate=True)
    if not isinstance(value, bytes | bytearray | memoryview):
        raise TypeError
    return "\\x" + value.hex()


def _moment(value: object) -> str:
    moment = datetime.fromisoformat(str(value))
    return (moment.astimezone(UTC).replace(tzinfo=None) if moment.tzinfo else moment).isoformat()


def _json(value: object) -> str:
    return json.dumps(json.loads(value) if isinstance(value, str) else value, sort_keys=True, default=float)


def _text(value: object) -> str:
    if not isinstance(value, str):
        raise TypeError
    return value


_SPELLINGS: dict[str, Callable[[object], str]] = {
    **dict.fromkeys(("tinyint", "smallint", "int", "integer", "bigint", "numeric", "decimal"), _number),
    **dict.fromkeys(("date", "datetime", "timestamp"), _moment),
    **dict.fromkeys(("bytea", "blob", "varbinary"), _bytes),
    **dict.fromkeys(("json", "jsonb"), _json),
    "double": lambda value: repr(float(str(value))),
    "boolean": _boolean,
    "uuid": lambda value: str(uuid.UUID(value.hex() if isinstance(value, bytes) else str(value))),
}


@dataclasses.dataclass
class SourceTable:
    types: Mapping[str, str]  # by column; the first word of the type's name in information_schema
    rows: list[Row]

    def difference(self, found: Iterable[Row]) -> str:
        """Empty if the rows are equal."""
        wanted, present = (collections.Counter(map(self._canonical, rows)) for rows in (self.rows, found))
        missing, extra = sorted((wanted - present).elements()), sorted((present - wanted).elements())
        if not missing and not extra:
            return ""
        counts = f"of {len(self.rows)} rows, {len(missing)} missing and {len(extra)} extra"
        if not missing or not extra:
            return f"{counts}, such as {_show_row((missing or extra)[0])}"
        row = dict(missing[0])
        nearest = dict(min(extra, key=lambda other: len(set(other) ^ set(missing[0]))))
        return f"{counts}; " + ", ".join(f"{name} is {_show(nearest.get(name))} instead of {_show(row.get(name))}"
                                         for name in sorted(row.keys() | nearest.keys()) if row.get(name) != nearest.get(name))

    def _canonical(self, row: Row) -> Canonical:
        values = {name: value for name, value in row.items() if value is not None}
        for name in [name for name in values if name.startswith(_ORIGINAL)]:
            values[name.removeprefix(_ORIGINAL)] = values.pop(name)
        return tuple(sorted((name, self._spell(name, value)) for name, value in values.items()))

    def _spell(self, column: str, value: object) -> str:
        try:
            return _SPELLINGS.get(self.types.get(column, ""), _text)(value)
        except (ArithmeticError, LookupError, TypeError, ValueError):
            return f"<{type(value).__name__} {value!r}>"


def _show(text: str | None) -> str:
    return "null" if text is None else repr(text[:48]) + (f" ({len(text)} characters)" if len(text) > 48 else "")


def _show_row(row: Canonical) -> str:
    return "{" + ", ".join(f"{name}: {_show(text)}" for name, text in row) + "}"
