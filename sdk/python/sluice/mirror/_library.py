# SPDX-License-Identifier: Apache-2.0
"""Loads libsluice_mirror.so and exchanges messages with it. sdk/src/mirror_library/sluice_mirror.h describes them."""
import ctypes
import dataclasses
import functools
import json
import shutil
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

from ..errors import AmbiguousError, CancelledError, ConfigError, ConnectorError, FatalError, RecordError, SluiceError, TransientError, classify

Handler = Callable[[dict[str, Any], bytes], object]

_LIBRARY = "lib/sluice/libsluice_mirror.so"
_CLASSES = ("", "transient", "permanent", "ambiguous", "invalid_config", "cancelled", "fatal")


class _Text(ctypes.Structure):
    _fields_ = (("ptr", ctypes.c_void_p), ("len", ctypes.c_uint64))

    def point_at(self, data: bytes) -> "_Text":
        """The caller keeps `data` alive."""
        self.ptr, self.len = ctypes.cast(ctypes.c_char_p(data), ctypes.c_void_p).value, len(data)
        return self

    def read(self) -> bytes:
        return ctypes.string_at(self.ptr, self.len) if self.ptr else b""


_TEXT = ctypes.POINTER(_Text)
_CALLBACK = ctypes.CFUNCTYPE(None, _TEXT, _TEXT, _TEXT)


@functools.cache
def load_library() -> ctypes.CDLL:
    """The daemon starts PREFIX/share/sluice/python/launcher.py. A test of a plugin finds the installation through PATH."""
    launcher, program = Path(sys.argv[0]), shutil.which("sluice")
    prefixes = [launcher.parents[3]] if launcher.match("*/share/sluice/python/launcher.py") else [Path(program).resolve().parents[1]] if program else []
    if not prefixes:
        raise FatalError("plugin.missing_library", f"cannot find {_LIBRARY}, because PATH has no `sluice`")
    try:
        return ctypes.CDLL(str(prefixes[0] / _LIBRARY))
    except OSError as error:
        raise FatalError("plugin.missing_library", f"cannot load the mirror engine: {error}",
                         hint="Reinstall Sluice. In a build tree, build the target sluice_mirror.") from None


@functools.cache
def _entry() -> Callable[..., None]:
    entry = load_library().sluice_mirror_call
    entry.argtypes, entry.restype = (ctypes.POINTER(ctypes.c_void_p), _CALLBACK, _TEXT, _TEXT), None
    return entry


def _plain(value: Any) -> object:
    return vars(value) if dataclasses.is_dataclass(value) else dict(value)


def _encode(message: object) -> bytes:
    return json.dumps(message, ensure_ascii=False, default=_plain).encode(errors="replace")


def error_of(outcome: dict[str, Any]) -> SluiceError:
    name = _CLASSES[outcome["class"]]
    if name == "invalid_config":
        return ConfigError(outcome["pointer"], outcome["text"], hint=outcome["hint"])
    kinds = {"transient": TransientError if outcome["of_record"] else ConnectorError, "permanent": RecordError, "ambiguous": AmbiguousError}
    return kinds.get(name, FatalError)(outcome["code"], outcome["text"], hint=outcome["hint"])


class Library:
    """One instance of the engine. `handler` answers its messages. One call at a time."""

    def __init__(self, handler: Handler) -> None:
        self._handler = handler
        self._instance = ctypes.c_void_p()
        self._callback = _CALLBACK(self._receive)
        self._response = b""
        self._returned: dict[str, Any] = {}
        self._raised: tuple[dict[str, Any], BaseException] | None = None  # the handler's last error, and its outcome

    def call(self, call: str, data: bytes = b"", /, **arguments: object) -> Any:
        message = _encode({"call": call, **arguments})
        self._returned = {}
        _entry()(self._instance, self._callback, _Text().point_at(message), _Text().point_at(data))
        raised, self._raised = self._raised, None
        if "result" in self._returned:
            return self._returned["result"]
        outcome = self._returned.get("error")
        if outcome is None or _CLASSES[outcome["class"]] == "cancelled":  # a cancellation can interrupt the last callback
            raise CancelledError
        raise raised[1] if raised and raised[0] == outcome else error_of(outcome)

    def _receive(self, message: Any, data: Any, response: Any) -> None:
        """An exception must not leave a callback, because ctypes would only print it."""
        try:
            request = json.loads(message.contents.read().decode(errors="replace"))
            if request["call"] == "return":
                self._returned = request["response"]
                return
            self._response = _encode({"result": self._handler(request, data.contents.read())})
        except BaseException as raised:
            error = classify(raised, "the mirror's target")
            outcome = {"class": _CLASSES.index(error.outcome_class), "of_record": error.scope == "record", "code": error.code, "text": str(error.text),
                       "hint": error.hint, "pointer": error.pointer}
            self._raised = outcome, raised
            self._response = _encode({"error": outcome})
        response.contents.point_at(self._response)
