# SPDX-License-Identifier: Apache-2.0
"""Loads a plugin file and describes its connectors."""
import contextlib
import importlib.util
import inspect
import json
import re
import sys
import tomllib
from pathlib import Path
from typing import Any

from .. import __version__
from .._hooks import calls_itself, is_hook
from ..chunking import ChunkedSink
from ..codes import Code, CodeKind
from ..connector import Connector, Sink, Source
from ..paging import PagedSource
from ..queues import QueueSource
from ..record_shape import RecordShape, Rows, declared_shape
from .imports import PluginFinder

ConnectorClass = type[Connector[Any]]
_ID = re.compile(r"[a-z][a-z0-9_]*")


class BadPlugin(Exception):
    """The file loads, but does not declare connectors correctly."""


def id_of(connector: ConnectorClass) -> str:
    return connector.id or re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "_", connector.__name__).lower()


def kind_of(connector: ConnectorClass) -> str:
    return "sink" if issubclass(connector, Sink) else "source"


def _job_declaration(connector: ConnectorClass) -> str:
    """A QueueSource acknowledges even if it replaces the inherited declaration, unless its broker cannot repeat a message."""
    text = connector.job_declaration
    if shape := declared_shape(connector):
        text = f'produces = "{shape.kind}"\n{text}'
    if isinstance(shape, Rows) and shape.deletes:
        text = f"sends_deletes = true\n{text}"
    if issubclass(connector, QueueSource) and not connector.drains and not re.search(r"^\s*acknowledges\s*=", text, re.MULTILINE):
        return f"acknowledges = true\n{text}"
    return text


def _refuse_unreachable_methods(connector: ConnectorClass) -> None:
    """Without these methods, the job would look healthy although its records are not stored or not acknowledged."""
    name = connector.__name__
    if issubclass(connector, ChunkedSink) and inspect.isfunction(connector.flush) and not is_hook(connector, "flush") and not calls_itself(connector, "flush"):
        raise BadPlugin(f"{name}.flush would never run, because it needs arguments; declare it as flush(self)")
    if issubclass(connector, PagedSource) and inspect.isfunction(getattr(connector, "acknowledge", None)) and not calls_itself(connector, "acknowledge"):
        raise BadPlugin(f"{name}.acknowledge would never run, because a PagedSource stores a cursor instead; derive from sluice.QueueSource, or delete the method")


def _refuse_misplaced_records(connector: ConnectorClass) -> None:
    name, declared = connector.__name__, inspect.getattr_static(connector, "records", None)
    if isinstance(declared, type) and issubclass(declared, RecordShape):
        raise BadPlugin(f"{name}.records is a class; write records = sluice.{declared.__name__}()")
    if declared_shape(connector) is None:
        return
    if issubclass(connector, Sink):
        raise BadPlugin(f"{name} is a sink, and only a source declares `records`; a sink has `accepts` in its job_declaration")
    with contextlib.suppress(tomllib.TOMLDecodeError):  # the daemon reports it
        if "produces" in tomllib.loads(connector.job_declaration):
            raise BadPlugin(f"{name} declares `records`, so remove `produces` from its job_declaration")


def _describe_codes(codes: object) -> list[dict[str, str]]:
    """Checks only the types. The daemon validates the values, as it does for a C++ plugin."""
    if not isinstance(codes, list | tuple):
        raise BadPlugin("SLUICE_CODES must be a list of sluice.Code")
    for number, code in enumerate(codes):
        if not (isinstance(code, Code) and isinstance(code.name, str) and isinstance(code.kind, CodeKind) and isinstance(code.explanation, str)):
            raise BadPlugin(f"SLUICE_CODES[{number}] must be a sluice.Code of a name, a sluice.CodeKind and an explanation")
    return [{"code": code.name, "kind": code.kind.value, "explanation": code.explanation} for code in codes]


def _project_version(file: Path) -> str:
    """The version in the pyproject.toml beside the file. A plugin directory may be shared, so a copied project must name this plugin."""
    path = file.resolve().with_name("pyproject.toml")
    if not path.is_file():
        return "0"
    try:
        document = tomllib.loads(path.read_text(encoding="utf-8-sig"))
    except (OSError, ValueError) as error:
        raise BadPlugin(f"it sets no __version__, and {path} cannot be read: {error}") from error
    project = document.get("project", {})
    names = [re.sub(r"[-.]", "_", str(project.get("name", ""))).lower(), *document.get("tool", {}).get("setuptools", {}).get("py-modules", [])]
    is_installed = path.parent.parent.name == ".releases"
    return str(project.get("version", "0")) if file.stem in names or is_installed else "0"


class Plugin:
    """The connectors of a file are those in its list `CONNECTORS`, or else the public source and sink classes that it defines."""

    def __init__(self, file: Path) -> None:
        self.id = file.stem
        finder = PluginFinder(file)
        finder.install()
        name = finder.module_name()
        spec = finder.plugin_spec(name)
        if spec is None or spec.loader is None:
            raise BadPlugin("it is not a Python file")
        module = sys.modules[name] = importlib.util.module_from_spec(spec)
        spec.loader.exec_module(module)
        self.version = str(module.__version__) if hasattr(module, "__version__") else _project_version(file)
        self._codes = _describe_codes(getattr(module, "SLUICE_CODES", []))
        defined = [value for value in vars(module).values()
                   if isinstance(value, type) and issubclass(value, Source | Sink) and value.__module__ == name and not value.__name__.startswith("_")]
        self.connectors: list[ConnectorClass] = list(getattr(module, "CONNECTORS", [value for value in defined if not inspect.isabstract(value)] or defined))
        if not self.connectors:
            raise BadPlugin("it defines no subclass of sluice.Source or sluice.Sink; start the name of a helper module with an underscore")
        ids = [id_of(connector) for connector in self.connectors]
        for connector, each in zip(self.connectors, ids):
            if inspect.isabstract(connector):
                raise BadPlugin(f"{connector.__name__} does not implement {', '.join(sorted(connector.__abstractmethods__))}")
            _refuse_unreachable_methods(connector)
            _refuse_misplaced_records(connector)
            if not _ID.fullmatch(each) or ids.count(each) > 1:
                raise BadPlugin(f"the connector id '{each}' is repeated or is not [a-z][a-z0-9_]*")

    def describe(self) -> dict[str, Any]:
        return {"id": self.id, "version": self.version, "sdk_version": __version__, "build_id": f"python-{sys.version_info[0]}.{sys.version_info[1]}",
                "abi_minor": 1, "connectors": [self._describe(connector) for connector in self.connectors], "codes": self._codes}

    def _describe(self, connector: ConnectorClass) -> dict[str, Any]:
        flags = ("replay_idempotent", "ordered", "own_positions", "parallel", "node_local", "bulk", "can_wait", "writes_objects")
        in_flight, state_version = getattr(connector, "max_batches_in_flight", 1), getattr(connector, "state_version", 0)
        if not 1 <= in_flight <= 1024 or (issubclass(connector, Source) and state_version < 1):
            raise BadPlugin(f"{connector.__name__} needs a max_batches_in_flight from 1 to 1024 and a state_version of at least 1")
        actions = [{"name": each.name, "summary": each.summary, "detached": True, "changes_data": each.changes_data} for each in connector.detached_actions]
        if not all(_ID.fullmatch(each.name) for each in connector.detached_actions):
            raise BadPlugin(f"{connector.__name__} has an action whose name is not [a-z][a-z0-9_]*")
        schema = {"$schema": "http://json-schema.org/draft-07/schema#"} | connector.settings_class().schema()
        if declaration := _job_declaration(connector):
            schema["x-sluice-job"] = declaration
        return {"id": id_of(connector), "kind": kind_of(connector), "summary": (connector.__doc__ or "").strip().partition("\n")[0][:256],
                "version": self.version, "drains": issubclass(connector, Source) and getattr(connector, "drains", False) is True,
                "actions": actions, "batches_in_flight_max": in_flight, "state_version": state_version,
                "required_extensions": [], "refusal": "", "config_schema": json.dumps(schema),
                **{flag: bool(getattr(connector, flag, False)) for flag in flags}}
