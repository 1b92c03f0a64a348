# SPDX-License-Identifier: Apache-2.0
"""Declared settings. One class gives the parser and the JSON Schema, from which the daemon makes its checks and the console its form.

A key can be a bool, int, float, str, Literal of strings, Secret or Path, which is relative to the job file. A timedelta is written as "30s", and a
Size as "64MiB". A datetime, date or time is written as 2026-03-01T12:30:00Z, 2026-03-01 or 12:30:00, with or without quotes, and a datetime without
an offset is in UTC. A list of str, int or Path is an array. A Settings class is a table, and so is a dict from str to str, Secret or such a class. `T
| None` with the default None is an optional key.
"""
import dataclasses
import difflib
import re
import types
import typing
from collections.abc import Callable, Mapping
from datetime import UTC, date, datetime, time, timedelta
from pathlib import Path
from typing import Any, Literal, Self, dataclass_transform

from .errors import ConfigError

_DURATION = re.compile(r"^(0|([0-9]+(ms|s|m|h|d))+)$")
_SIZE = re.compile(r"^(0|[0-9]+(B|KB|MB|GB|TB|KiB|MiB|GiB|TiB))$")
_MILLISECONDS = {"d": 86_400_000, "h": 3_600_000, "m": 60_000, "s": 1000, "ms": 1}
_BYTES = {"TiB": 1 << 40, "GiB": 1 << 30, "MiB": 1 << 20, "KiB": 1 << 10, "B": 1, "KB": 10**3, "MB": 10**6, "GB": 10**9, "TB": 10**12}
_TIME_EXAMPLES = {datetime: 'a date and time, such as "2026-03-01T12:30:00Z"', date: 'a date, such as "2026-03-01"', time: 'a time of day, such as "12:30:00"'}


class Secret:
    """A setting that the daemon masks in logs, errors and API responses."""

    def __init__(self, text: str = "") -> None:
        self._text = text

    def reveal(self) -> str:
        return self._text

    def __bool__(self) -> bool:
        return bool(self._text)

    def __repr__(self) -> str:
        return "***"

    def __str__(self) -> str:
        raise TypeError("a Secret is not text; call reveal()")


class Size(int):
    """A number of bytes, written as "64MiB"."""


def setting(description: str, *, default: Any = dataclasses.MISSING, default_factory: Callable[[], Any] | None = None, min: Any = None,
            max: Any = None) -> Any:
    """Declares a key with a description. Without a default it is required. `min` and `max` limit a number, duration, size, date or time."""
    if isinstance(default, list | dict):
        default, default_factory = dataclasses.MISSING, default.copy
    metadata = {"description": description, "min": min, "max": max}
    if default_factory is not None:
        return dataclasses.field(default_factory=default_factory, metadata=metadata)
    return dataclasses.field(default=default, metadata=metadata)


@dataclass_transform(kw_only_default=True, field_specifiers=(setting,))
class Settings:
    """Base of a connector's `[plugin_config]`. Each subclass becomes a frozen dataclass."""

    def __init_subclass__(cls) -> None:
        dataclasses.dataclass(frozen=True, kw_only=True)(cls)

    def validate(self) -> None:
        """Override it with checks that need no I/O, and raise ConfigError. It runs before `open` and in `sluice check`."""

    @classmethod
    def parse(cls, config: Mapping[str, Any], defaults: Any = None) -> Self:
        """Reads the keys as a connector file gives them. Missing keys take their values from `defaults`, if given. Raises ConfigError."""
        fields = _fields(cls)
        for name in config:
            if name not in fields:
                near = difflib.get_close_matches(name, fields, 1)
                raise ConfigError(f"/{name}", f"unknown key `{name}`", hint=f"did you mean `{near[0]}`?" if near else "")
        values = {}
        for name, (field, kind) in fields.items():
            try:
                values[name] = getattr(defaults, name) if isinstance(defaults, cls) else _default(field)
                if name in config or (_is_section(kind) and values[name] is dataclasses.MISSING):
                    values[name] = _read_field(field, kind, config.get(name, {}), values[name])
                elif values[name] is dataclasses.MISSING:
                    raise ValueError("is required")
            except (ValueError, OverflowError) as error:
                raise ConfigError(f"/{name}", f"`{name}` {error}") from None
            except ConfigError as error:
                error.pointer = f"/{name}{error.pointer}"
                raise
        settings = cls(**values)
        settings.validate()
        return settings

    @classmethod
    def schema(cls) -> dict[str, Any]:
        """Returns the JSON Schema. Raises TypeError for a key of an unsupported type."""
        fields = _fields(cls)
        properties = {name: _field_schema(field, kind) for name, (field, kind) in fields.items()}
        required = [name for name, (field, kind) in fields.items()
                    if _default(field) is dataclasses.MISSING and (not _is_section(kind) or "required" in properties[name])]
        return {"type": "object", "additionalProperties": False, "properties": properties} | ({"required": required} if required else {})


def _fields(cls: Any) -> dict[str, tuple["dataclasses.Field[Any]", Any]]:
    hints = typing.get_type_hints(cls)
    return {field.name: (field, _without_none(hints[field.name])) for field in (dataclasses.fields(cls) if cls is not Settings else ())}


def _without_none(kind: Any) -> Any:
    others = [member for member in typing.get_args(kind) if member is not type(None)]
    return others[0] if typing.get_origin(kind) in (types.UnionType, typing.Union) and len(others) == 1 else kind


def _is_section(kind: Any) -> bool:
    return typing.get_origin(kind) is None and isinstance(kind, type) and issubclass(kind, Settings)


def _default(field: "dataclasses.Field[Any]") -> Any:
    return _with_zone(field.default if field.default_factory is dataclasses.MISSING else field.default_factory())


def _with_zone(value: Any) -> Any:
    """A datetime without an offset is in UTC, so that it means the same on every node."""
    return value.replace(tzinfo=UTC) if isinstance(value, datetime) and value.tzinfo is None else value


def _written(kind: Any, value: Any) -> Any:
    """Returns a value as a connector file would write it."""
    if kind is timedelta or kind is Size:
        amount, units = (value // timedelta(milliseconds=1), _MILLISECONDS) if kind is timedelta else (value, _BYTES)
        return next(f"{amount // scale}{unit}" for unit, scale in units.items() if amount % scale == 0) if amount else "0"
    if isinstance(value, date | time):
        return value.isoformat()
    if isinstance(value, list):
        return [_written(typing.get_args(kind)[0], item) for item in value]
    return str(value) if isinstance(value, Path) else value


_SCHEMAS: dict[Any, dict[str, Any]] = {
    bool: {"type": "boolean"},
    int: {"type": "integer"},
    float: {"type": "number"},
    str: {"type": "string"},
    Secret: {"type": "string", "writeOnly": True},
    Path: {"type": "string", "format": "sluice-path", "minLength": 1},
    timedelta: {"type": "string", "format": "sluice-duration", "pattern": _DURATION.pattern},
    Size: {"type": "string", "format": "sluice-size", "pattern": _SIZE.pattern},
    datetime: {"type": "string", "format": "sluice-datetime"},
    date: {"type": "string", "format": "sluice-date"},
    time: {"type": "string", "format": "sluice-time"},
}


def _type_schema(kind: Any) -> dict[str, Any]:
    origin, arguments = typing.get_origin(kind), typing.get_args(kind)
    if kind in _SCHEMAS:
        return dict(_SCHEMAS[kind])
    if _is_section(kind):
        return dict(kind.schema())
    if origin is Literal and all(isinstance(choice, str) for choice in arguments):
        return {"type": "string", "enum": list(arguments)}
    if origin is list and arguments[0] in (str, int, Path):
        return {"type": "array", "items": _type_schema(arguments[0])}
    if origin is dict and arguments[0] is str and (arguments[1] in (str, Secret) or _is_section(arguments[1])):
        return {"type": "object", "additionalProperties": _type_schema(arguments[1])}
    raise TypeError(f"a setting cannot have the type {kind}")


def _field_schema(field: "dataclasses.Field[Any]", kind: Any) -> dict[str, Any]:
    schema = _type_schema(kind) | {"description": field.metadata.get("description", "")}
    for limit, name in (("min", "minimum"), ("max", "maximum")):
        if field.metadata.get(limit) is not None:
            schema[name if kind in (int, float) else f"x-sluice-{name}"] = _written(kind, field.metadata[limit])
    default = _default(field)
    if default is not None and default is not dataclasses.MISSING and not _is_section(kind) and Secret not in (kind, *typing.get_args(kind)):
        if kind is timedelta and not isinstance(default, timedelta):
            raise TypeError(f"the default of `{field.name}` must be a timedelta")
        schema["default"] = _written(kind, default)
    return schema


def _read_field(field: "dataclasses.Field[Any]", kind: Any, raw: Any, default: Any) -> Any:
    if _is_section(kind) and isinstance(raw, dict):
        return kind.parse(raw, default)
    value = _read(kind, raw)
    low, high = _with_zone(field.metadata.get("min")), _with_zone(field.metadata.get("max"))
    if low is not None and value < low:
        raise ValueError(f"must be at least {_written(kind, low)}")
    if high is not None and value > high:
        raise ValueError(f"must be at most {_written(kind, high)}")
    return value


def _read_entry(section: Any, name: str, raw: Any) -> Any:
    if not isinstance(raw, dict):
        raise ValueError(f"must have a table for `{name}`")
    try:
        return section.parse(raw)
    except ConfigError as error:
        error.pointer = f"/{name.replace('~', '~0').replace('/', '~1')}{error.pointer}"
        raise


def _read_time(kind: Any, text: str) -> Any:
    try:
        value = kind.fromisoformat(text)
    except ValueError:
        raise ValueError(f"must be {_TIME_EXAMPLES[kind]}") from None
    if kind is time and value.tzinfo is not None:
        raise ValueError("must be a time of day without an offset")
    return _with_zone(value)


def _read(kind: Any, raw: Any) -> Any:
    schema, arguments = _type_schema(kind), typing.get_args(kind)
    expected = {"boolean": (bool,), "integer": (int,), "number": (int, float), "string": (str,), "array": (list,), "object": (dict,)}[schema["type"]]
    if type(raw) not in expected:
        raise ValueError(f"must be of type {schema['type']}")
    if "enum" in schema:
        if raw not in arguments:
            raise ValueError(f"must be one of {', '.join(arguments)}")
        return raw
    if kind is timedelta or kind is Size:
        if not re.fullmatch(schema["pattern"], raw):
            raise ValueError('must be a duration, such as "30s"' if kind is timedelta else 'must be a size, such as "64MiB"')
        amount = sum(int(number) * (_MILLISECONDS | _BYTES)[unit] for number, unit in re.findall(r"([0-9]+)([a-zA-Z]+)", raw))
        return timedelta(milliseconds=amount) if kind is timedelta else Size(amount)
    if kind in _TIME_EXAMPLES:
        return _read_time(kind, raw)
    if isinstance(raw, list):
        return [_read(arguments[0], item) for item in raw]
    if isinstance(raw, dict) and _is_section(arguments[1]):
        return {name: _read_entry(arguments[1], name, item) for name, item in raw.items()}
    if isinstance(raw, dict):
        return {name: _read(arguments[1], item) for name, item in raw.items()}
    return kind(raw)
