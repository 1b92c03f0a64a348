# SPDX-License-Identifier: Apache-2.0
"""Runs the function of a `python` transform. The daemon embeds this file and _sluice_guard.py, and sends them to the user's interpreter.

Messages use the framing of worker/messages.hpp. The worker starts with an empty message.

The first request has two lines: a random mark, and JSON with the script and the step's options. Its reply is empty, or says why the
script cannot be loaded. In all JSON, a string that starts with the mark continues with `b` and base64, or with `n` and a number.
In a request, an object whose only key is the mark holds the placeholder of an unchanged TOAST column.

A later request has two lines per record: {"key", "headers", "timestamp", "topic"}, and the payload or `-` for a tombstone.
Its reply has two lines per output: the changed metadata or `=`, and the payload or `-`. Changed headers are a list of pairs.
"""
from __future__ import annotations

import ast
import binascii
import copy
import decimal
import errno
import faulthandler
import inspect
import json
import linecache
import os
import resource
import signal
import socket
import sys
import threading
import time
import traceback
import types
from importlib import machinery
from typing import Any, Callable, Generator, Iterable, Iterator

from _sluice_guard import GUARD, UnchangedColumn, UsageError

EXIT_MEMORY = 11
LOAD_SECONDS_MIN = 30.0
REPLY_BYTES = 1 << 20
REPLY_SECONDS = 1.0
OUTPUT_BYTES_MAX = 64 << 20
OUTPUTS_MAX = 100_000
DECIMAL_DIGITS = 78  # enough for a 256-bit integer
MESSAGE_CHARACTERS = 600
FRAMES_MAX = 8
TRANSIENT = (ImportError, ConnectionError, TimeoutError, socket.gaierror, socket.timeout)
TRANSIENT_ERRNOS = (errno.ENETDOWN, errno.ENETUNREACH, errno.EHOSTDOWN, errno.EHOSTUNREACH, errno.EADDRNOTAVAIL, errno.EMFILE, errno.ENFILE,
                    errno.ENOSPC)
TRANSIENT_STATUSES = (408, 429, 502, 503, 504)
KEY_CHANGE = 'the script changes keys, so set tombstones = "call" and change their keys too, or set tombstones = "pass"'


class SpelledDecimal(decimal.Decimal):
    """A number that the worker would write differently, such as 1e3. Arithmetic on it gives a plain Decimal."""

    text = ""


def read_decimal(text: str) -> decimal.Decimal:
    number = decimal.Decimal(text)
    if str(number) == text and "E" not in text:
        return number
    spelled = SpelledDecimal(text)
    spelled.text = text
    return spelled


class Codec:
    """Converts between Python values and lines of marked JSON."""

    def __init__(self, mark: str) -> None:
        self.mark = mark
        self.has_unchanged = False  # in the current record
        self._decode = json.JSONDecoder(parse_float=read_decimal).raw_decode
        self._decode_pairs = json.JSONDecoder(parse_float=read_decimal, object_pairs_hook=list).raw_decode
        self._encode = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=self._marked).encode

    def read(self, line: str) -> Any:
        value = self._decode(line)[0]
        return self._unmarked(value) if self.mark in line else value

    def header_pairs(self, line: str) -> list[tuple[str, Any]]:
        return [(name, self._unmarked(value)) for name, value in dict(self._decode_pairs(line)[0]).get("headers") or []]

    def write(self, value: Any) -> bytes:
        try:
            return self._encode(value).encode()
        except UnicodeEncodeError:
            raise UsageError("the result has a string with a lone surrogate, which is not valid Unicode; use bytes for binary data") from None
        except RecursionError:
            raise UsageError("the result is nested too deeply") from None
        except (TypeError, ValueError) as error:
            reason = "it contains NaN or infinity; use None or a string" if "Out of range float" in str(error) else str(error)
            raise UsageError(f"the result cannot be written as JSON: {reason}") from None

    def _marked(self, value: object) -> Any:
        if type(value) is UnchangedColumn:
            return value._placeholder
        if isinstance(value, decimal.Decimal):
            if not value.is_finite():
                raise ValueError("it contains NaN or infinity; use None or a string")
            if isinstance(value, SpelledDecimal) and value.text:
                return f"{self.mark}n{value.text}"
            return f"{self.mark}n{value:f}" if abs(value.adjusted()) < DECIMAL_DIGITS else f"{self.mark}n{value}"
        if isinstance(value, (bytes, bytearray, memoryview)):
            return f"{self.mark}b{binascii.b2a_base64(value, newline=False).decode()}"
        advice = "use its isoformat()" if hasattr(value, "isoformat") else "convert it to a dict, list, str, number or bytes"
        raise TypeError(f"it contains a value of type {type(value).__name__}; {advice}")

    def _unmarked(self, value: Any) -> Any:
        if isinstance(value, dict):
            if self.mark in value:
                return UnchangedColumn(self._unmarked(value[self.mark]))
            return {name: self._unmarked(item) for name, item in value.items()}
        if isinstance(value, list):
            return [self._unmarked(item) for item in value]
        if isinstance(value, str) and value.startswith(self.mark):
            text = value[len(self.mark) + 1:]
            return binascii.a2b_base64(text) if value[len(self.mark)] == "b" else read_decimal(text)
        return value


def metadata_field(name: str) -> property:
    return property(lambda record: record._fields().get(name), lambda record, value: record._fields().__setitem__(name, value))


class Record:
    """What the script's function receives and returns. Metadata is decoded on first use."""

    __slots__ = ("_codec", "_line", "_metadata", "_was_tombstone", "tombstone", "value")

    key = metadata_field("key")
    headers = metadata_field("headers")
    timestamp = metadata_field("timestamp")

    def __init__(self, codec: Codec, metadata_line: str, value: Any, tombstone: bool) -> None:
        self._codec = codec
        self._line = metadata_line
        self._metadata: dict[str, Any] | None = None
        self.value = value
        self.tombstone = self._was_tombstone = tombstone

    @property
    def topic(self) -> Any:
        return self._fields().get("topic")

    def copy(self, **changes: Any) -> Record:
        """Returns an independent record, with the given attributes replaced."""
        tombstone = self.tombstone and changes["value"] is None if "value" in changes else self._is_tombstone()
        value = changes.pop("value") if "value" in changes else copy.deepcopy(self.value)
        other = Record(self._codec, self._line, None if tombstone else value, tombstone)
        other._metadata = copy.deepcopy(self._metadata)
        for name, item in changes.items():
            setattr(other, name, item)
        return other

    def __repr__(self) -> str:
        return f"Record(value={self.value!r}, key={self.key!r}, headers={self.headers!r}, tombstone={self.tombstone})"

    def _is_tombstone(self) -> bool:
        """A tombstone that has been given a value is an ordinary record."""
        return self.tombstone and not (self._was_tombstone and self.value is not None)

    def _fields(self) -> dict[str, Any]:
        if self._metadata is None:
            self._metadata = self._codec.read(self._line)
            self._metadata["headers"] = self._metadata.get("headers") or {}
        return self._metadata

    def _changes(self, may_change_key: bool) -> bytes:
        if self._metadata is None:
            return b"="
        write = self._codec.write
        before = self._codec.read(self._line)
        if self._codec.has_unchanged:
            repr(self._metadata)  # reads any unchanged column, which a sink would not recognize in a key or header
        # Unlike ==, the encoded form tells 1 from True and 1.0.
        changes = {name: self._metadata.get(name) for name in ("key", "timestamp")
                   if write(self._metadata.get(name)) != write(before.get(name))}
        if "key" in changes and not may_change_key:
            raise UsageError(KEY_CHANGE)
        if "timestamp" in changes and type(changes["timestamp"]) is not int:
            raise UsageError("record.timestamp must be an int of microseconds since 1970")
        if self.headers != (before.get("headers") or {}):
            changes["headers"] = self._header_pairs(before.get("headers") or {})
        return write(changes) if changes else b"="

    def _header_pairs(self, before: dict[str, Any]) -> list[tuple[str, Any]]:
        """A repeated header keeps all its values unless the script has changed it."""
        headers = self.headers
        if not isinstance(headers, dict) or not all(isinstance(name, str) for name in headers):
            raise UsageError("record.headers must be a dict with str keys")
        same = {name for name, value in headers.items() if name in before and before[name] == value}
        kept = [(name, before[name] if isinstance(value, list) else value) for name, value in self._codec.header_pairs(self._line) if name in same]
        return kept + [(name, value) for name, value in headers.items() if name not in same]


def summary(error: BaseException) -> str:
    try:
        text = str(error)
    except Exception:
        text = "(its message cannot be shown)"
    if len(text) > MESSAGE_CHARACTERS:
        text = text[:MESSAGE_CHARACTERS].rpartition(" ")[0] + " …"  # a cut inside a secret would defeat the daemon's masking
    return f"{type(error).__name__}: {text}" if text else type(error).__name__


def describe(error: BaseException, script: str) -> bytes:
    """One line with the exception, its traceback and its cause."""
    text = str(error) if isinstance(error, UsageError) else summary(error)
    if isinstance(error, ModuleNotFoundError):
        text += f"; install it for {sys.executable}"
    frames = [frame for frame in reversed(traceback.extract_tb(error.__traceback__)) if not frame.filename.startswith(("<sluice>", "<frozen"))]
    shown = frames[:FRAMES_MAX // 2] + [frame for frame in frames[FRAMES_MAX // 2:] if frame.filename == script][:FRAMES_MAX // 2]
    if shown:
        text += "; traceback, innermost first: " + "; ".join(
            f"{os.path.basename(frame.filename)}:{frame.lineno} in {frame.name}: {frame.line}" for frame in shown)
    if error.__cause__ is not None:
        text += f"; caused by {summary(error.__cause__)}"
    return text.replace("\n", " ").replace("\0", "\\0").encode(errors="backslashreplace")


def is_outage(error: BaseException) -> bool:
    if isinstance(error, TRANSIENT) or (isinstance(error, OSError) and error.errno in TRANSIENT_ERRNOS):
        return True
    # urllib's error has the HTTP status itself; those of requests and httpx have a response.
    members = vars(error)
    status = members.get("code") if isinstance(error, OSError) and "code" in members else getattr(members.get("response"), "status_code", None)
    return status in TRANSIENT_STATUSES


def is_transient(error: BaseException) -> bool:
    """Libraries such as urllib and requests wrap a connection error in their own."""
    link: BaseException | None = error
    for _ in range(FRAMES_MAX):
        if link is None or is_outage(link):
            return link is not None
        link = link.__cause__ or (None if link.__suppress_context__ else link.__context__)
    return False


def assigns_key(source: bytes, function: str) -> bool:
    """Whether the function plainly changes its record's key. Other ways to change it are found when they happen."""
    for definition in ast.parse(source).body:
        if not (isinstance(definition, ast.FunctionDef) and definition.name == function and definition.args.args):
            continue
        record = definition.args.args[0].arg
        for node in ast.walk(definition):
            if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store) and ast.unparse(node) == f"{record}.key":
                return True
            if isinstance(node, ast.Call) and any(word.arg == "key" for word in node.keywords) and ast.unparse(node.func) == f"{record}.copy":
                return True
    return False


def produced(result: object) -> Iterator[object]:
    """The items of a function's result. A generator's return value follows the items that it yields."""
    if isinstance(result, Record):
        yield result
    elif isinstance(result, Generator):
        returned = yield from result
        if returned is not None:
            yield from produced(returned)
    elif isinstance(result, Iterable) and not isinstance(result, (dict, str, bytes)):
        yield from result
    else:
        raise UsageError(f"the function returned {'None' if result is None else 'a ' + type(result).__name__}; "
                         "return the record, a list of records, or [] to drop it")


def signature_of(function: Callable[..., object]) -> inspect.Signature:
    """From Python 3.14 on, an annotation may use a name that only a type checker imports."""
    if sys.version_info >= (3, 14):
        import annotationlib
        return inspect.signature(function, annotation_format=annotationlib.Format.STRING)
    return inspect.signature(function)


def fork_by_default() -> None:
    """Python 3.14 made forkserver the default, whose processes cannot import the script. set_start_method would fail the script's own call."""
    if sys.version_info >= (3, 14):
        import multiprocessing
        multiprocessing.context._default_context._default_context = multiprocessing.get_context("fork")


class UncachedLoader(machinery.SourceFileLoader):
    def get_code(self, fullname: str) -> types.CodeType:
        return compile(self.get_data(self.path), self.path, "exec", dont_inherit=True)


def ignore_byte_code_in(directory: str) -> None:
    """Python would use cached byte code for any source of the same size and mtime. Libraries below `directory` keep their caches."""
    def find(entry: str) -> machinery.FileFinder:
        if not os.path.isdir(entry) or max((root for root in sys.path if f"{entry}/".startswith(f"{root}/")), key=len, default=None) != directory:
            raise ImportError(entry)
        return machinery.FileFinder(entry, (machinery.ExtensionFileLoader, machinery.EXTENSION_SUFFIXES), (UncachedLoader, [".py"]),
                                    (machinery.SourcelessFileLoader, [".pyc"]))

    sys.path_hooks.insert(0, find)
    sys.path_importer_cache.pop(directory, None)


class Script:
    """The user's function, with its limits."""

    def __init__(self, request: bytes) -> None:
        mark, line, _ = request.decode().split("\n")
        self.codec = Codec(mark)
        self.setup = self.codec.read(line)
        self.path = os.fsdecode(self.setup["path"])
        self.timeout = self.setup["timeout_ms"] / 1000
        self.may_change_keys: bool = self.setup["may_change_keys"]
        self.function: Callable[[Record], object] = lambda record: record

    def load(self) -> None:
        hard = resource.getrlimit(resource.RLIMIT_DATA)[1]
        wanted = self.setup["memory_bytes"]
        resource.setrlimit(resource.RLIMIT_DATA, (wanted if hard == resource.RLIM_INFINITY else min(wanted, hard), hard))
        fork_by_default()
        decimal.DefaultContext.prec = decimal.getcontext().prec = DECIMAL_DIGITS
        directory = os.path.dirname(self.path)
        os.chdir(directory)
        sys.path.append(directory)
        ignore_byte_code_in(directory)
        sys.argv = [self.path]
        threading.settrace(GUARD.trace)
        source = self.setup["source"]
        linecache.cache[self.path] = (len(source), None, source.decode("utf-8-sig", "replace").split("\n"), self.path)
        module = sys.modules["sluice_transform"] = types.ModuleType("sluice_transform")
        module.__file__ = self.path
        sys.addaudithook(GUARD.audit)
        exec(compile(source, self.path, "exec", dont_inherit=True), module.__dict__)
        self.function = self._bind(getattr(module, self.setup["function"], None))
        if not self.may_change_keys and assigns_key(source, self.setup["function"]):
            raise UsageError(KEY_CHANGE)

    def _bind(self, function: Any) -> Callable[[Record], object]:
        name = self.setup["function"]
        if not callable(function):
            raise UsageError(f"it has no function {name}; write `def {name}(record):`, or set \"function\"")
        if inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function):
            raise UsageError(f"{name} must not be async")
        signature = signature_of(function)
        has_settings = self.setup["settings"] is not None or "settings" in signature.parameters
        extra = {"settings": self.setup["settings"] or {}} if has_settings else {}
        try:
            signature.bind(None, **extra)
        except TypeError:
            raise UsageError(f"write `def {name}({'record, settings' if has_settings else 'record'}):`") from None
        return (lambda record: function(record, **extra)) if extra else function

    def outputs(self, metadata: str, payload: str) -> bytes:
        self.codec.has_unchanged = f'"{self.codec.mark}":' in payload
        if not self.codec.has_unchanged:
            return self._call(metadata, payload)
        return GUARD.run(lambda: self._call(metadata, payload), self.setup["unchanged_hint"])

    def _call(self, metadata: str, payload: str) -> bytes:
        tombstone = payload == "-"
        result = self.function(Record(self.codec, metadata, None if tombstone else self.codec.read(payload), tombstone))
        if isinstance(result, Record):
            return self._lines(result, metadata)
        lines = bytearray()
        for count, record in enumerate(produced(result)):
            if not isinstance(record, Record):
                raise UsageError(f"the function produced a {type(record).__name__} instead of a record; use record.copy(value=...)")
            lines += self._lines(record, metadata)
            if count == OUTPUTS_MAX or len(lines) > OUTPUT_BYTES_MAX:
                raise UsageError(f"one record became more than {OUTPUTS_MAX} records or {OUTPUT_BYTES_MAX >> 20} MiB")
        return bytes(lines)

    def _lines(self, record: Record, metadata: str) -> bytes:
        if record._line is not metadata:
            raise UsageError("the function returned a record of an earlier call; use record.copy(value=...) on the current one")
        payload = b"-" if record._is_tombstone() else self.codec.write(record.value)
        if len(payload) > OUTPUT_BYTES_MAX:
            raise UsageError(f"the result is larger than {OUTPUT_BYTES_MAX >> 20} MiB")
        return b"%b\n%b\n" % (record._changes(self.may_change_keys), payload)

    def serve(self, request: bytes) -> bytearray:
        reply = bytearray()
        reply_at = time.monotonic() + REPLY_SECONDS
        lines = request.decode().split("\n")
        for index in range(0, len(lines) - 1, 2):
            signal.setitimer(signal.ITIMER_REAL, self.timeout)
            try:
                reply += self.outputs(lines[index], lines[index + 1]) + b"\n"
            except MemoryError:
                raise
            except BaseException as error:
                transient = is_transient(error)
                reply += (b"?" if transient else b"!") + describe(error, self.path) + b"\n\n"
                if transient:
                    break
            if len(reply) >= REPLY_BYTES or time.monotonic() >= reply_at:
                break
        return reply


class Channel:
    """The socket to the daemon. The script gets an empty standard input instead."""

    def __init__(self) -> None:
        self._socket = os.dup(0)
        self._pid = os.getpid()
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)

    def exchange(self, reply: bytes | bytearray) -> bytes:
        """Sends a reply and returns the next request. Exits when the daemon has gone."""
        signal.setitimer(signal.ITIMER_REAL, 0)
        if os.getpid() != self._pid:  # the script has forked
            os._exit(0)
        unsent = memoryview(reply + b"\0")
        while unsent:
            unsent = unsent[os.write(self._socket, unsent):]
        parts: list[bytes] = []
        while not parts or not parts[-1].endswith(b"\0"):
            parts.append(os.read(self._socket, 1 << 18))
            if not parts[-1]:
                os._exit(0)
        return b"".join(parts)[:-1]


def main() -> None:
    channel = Channel()
    if sys.version_info[:2] < (3, 9):
        channel.exchange(f"{sys.executable} is older than Python 3.9".encode())
    # Both handlers print the traceback and then let the signal end the process, even while it runs C code.
    if sys.version_info >= (3, 14):
        faulthandler.enable(all_threads=False, c_stack=False)  # the daemon reports only the last traceback
    else:
        faulthandler.enable(all_threads=False)
    faulthandler.register(signal.SIGALRM, all_threads=False, chain=True)
    # The daemon needs this process while it drains. Unlike SIG_IGN, a handler ends at exec. A forked child gets the default too.
    stops, mask = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP), signal.pthread_sigmask
    for number in stops:
        signal.signal(number, lambda *_: None)
    os.register_at_fork(before=lambda: mask(signal.SIG_BLOCK, stops), after_in_parent=lambda: mask(signal.SIG_UNBLOCK, stops),
                        after_in_child=lambda: ([signal.signal(each, signal.SIG_DFL) for each in stops], mask(signal.SIG_UNBLOCK, stops)))
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    script = Script(channel.exchange(b""))
    signal.setitimer(signal.ITIMER_REAL, max(script.timeout, LOAD_SECONDS_MIN))
    try:
        script.load()
    except MemoryError:
        raise
    except BaseException as error:
        channel.exchange(b"cannot load %b: %b" % (os.fsencode(script.path), describe(error, script.path)))
        return
    request = channel.exchange(b"")
    while True:
        request = channel.exchange(script.serve(request))


if __name__ == "__main__":
    try:
        main()
    except MemoryError:
        os._exit(EXIT_MEMORY)
