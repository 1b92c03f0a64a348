# SPDX-License-Identifier: Apache-2.0
"""The commands of sluice-plugin-host, for a Python plugin. docs/reference/plugins.md describes their output."""
import contextlib
import faulthandler
import json
import os
import resource
import select
import signal
import sys
import time
import traceback
from pathlib import Path
from typing import Any, NoReturn

from ..connector import Source
from ..errors import ConfigError, SluiceError, classify, describe
from ..exact_json import to_json
from . import instance, wire
from .events import TrialContext
from .plugin import BadPlugin, Plugin, id_of, kind_of
from .server import Server

_RESPONSE_FD = 3
_SYS_PIDFD_OPEN = 434  # on x86-64 and on ARM
_STOP_SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


def _refusal(code: str, message: str) -> dict[str, Any]:
    return {"ok": False, "code": code, "message": message}


def _failure(error: SluiceError) -> dict[str, Any]:
    outcome_class = "transient" if error.scope == "record" else error.outcome_class
    return {"ok": False, "outcome": {"class": outcome_class, "scope": "connector", "code": error.code, "text": str(error.text), "hint": error.hint,
                                     "pointer": error.pointer, "http_status": error.http_status}}


def _try(plugin: Plugin, mode: str, kind: str, wanted: str, number: int, config: Any) -> dict[str, Any]:
    """`number` is the deadline in ms, the number of workers, or the version of the state that `config` holds for `migrate_state`."""
    matches = [each for each in plugin.connectors if kind_of(each) == kind and wanted in ("", id_of(each))]
    if len(matches) != 1:
        return _refusal("plugin.no_such_connector", f"plugin '{plugin.id}' has {len(matches)} {kind}s that match '{wanted}'; set `connector` to one id")
    context = TrialContext("trial")
    report: dict[str, Any] = {"ok": True}
    opened = None
    try:
        if mode == "--validate":
            matches[0].settings_class().parse(config)
            if kind == "source" and number > 1:
                raise ConfigError("", f"workers = {number}, but this source has no splits to read in parallel", hint="set workers = 1")
        elif mode == "migrate_state":
            assert issubclass(matches[0], Source)
            to_json(matches[0].migrate_state(number, instance.read_state(config)))
        else:
            context.deadline = time.monotonic() + number / 1000
            opened = instance.open_connector(matches[0], config, context)
    except BaseException as error:
        report = _failure(classify(error, mode.lstrip("-")))
    report["conditions"] = [condition | {"since_us": time.time_ns() // 1000} for condition in context.conditions.values()]
    if opened is not None:
        with contextlib.suppress(Exception):  # a failure to close says nothing about the back end
            opened.close()
    return report


def _try_upgrade(plugin: Plugin, trial: dict[str, Any]) -> dict[str, Any]:
    if trial["state_version"]:
        return _try(plugin, "migrate_state", "source", trial["connector"], trial["state_version"], bytes.fromhex(trial["state"]))
    return _try(plugin, "--validate", trial["kind"], trial["connector"], trial["workers"], json.loads(trial["config"]))


def _inspect(mode: str, file: Path, arguments: list[str]) -> dict[str, Any]:
    try:
        plugin = Plugin(file)
        if mode == "--probe":
            return {"ok": True, "plugin": plugin.describe()}
    except BadPlugin as error:
        return _refusal("plugin.bad_descriptor", f"{file}: {error}")
    except ModuleNotFoundError as error:
        return _refusal("plugin.missing_library", f"{file} needs the module '{error.name}', which {sys.executable} does not have. {describe(error)}")
    except BaseException as error:
        return _refusal("plugin.refused", f"{file} failed while it was imported: {describe(error)}")
    given = json.load(sys.stdin.buffer)
    if mode == "--upgrade":
        return {"ok": True, "reports": [_try_upgrade(plugin, trial) for trial in given]}
    return _try(plugin, mode, arguments[0], arguments[1], int(arguments[2]), given)


def _pidfd_open(pid: int) -> int:
    """A Python that was built with old kernel headers, such as conda-forge's, has no os.pidfd_open."""
    if hasattr(os, "pidfd_open"):
        return os.pidfd_open(pid)
    import ctypes

    descriptor: int = ctypes.CDLL(None, use_errno=True).syscall(*map(ctypes.c_long, (_SYS_PIDFD_OPEN, pid, 0)))
    if descriptor < 0:
        raise OSError(ctypes.get_errno(), f"pidfd_open: {os.strerror(ctypes.get_errno())}")
    return descriptor


def _end_descendants_with_this_process() -> None:
    """The kernel kills this process with the daemon, but not the processes that the connector starts. A watcher kills their group."""
    this_process = _pidfd_open(os.getpid())
    if os.fork() == 0:
        try:
            os.closerange(0, this_process)
            select.select([this_process], [], [])
            os.killpg(0, signal.SIGKILL)
        finally:
            os._exit(0)
    os.close(this_process)


def _survive_stop_signals() -> None:
    """A service manager may signal every process of the service, but the daemon needs this one until it has drained, and then kills it.

    SIG_IGN would pass to the programs that the connector starts. A handler ends at exec, and a forked child gets the previous one back."""
    previous = {number: signal.signal(number, lambda *_: None) for number in _STOP_SIGNALS}
    for number in _STOP_SIGNALS:
        signal.siginterrupt(number, False)
    _end_descendants_with_this_process()  # here, so that the watcher keeps the handlers

    def unblock() -> None:
        signal.pthread_sigmask(signal.SIG_UNBLOCK, _STOP_SIGNALS)

    def restore() -> None:
        while previous:
            signal.signal(*previous.popitem())
        unblock()

    # Python discards a signal that reaches a child before restore() has run.
    os.register_at_fork(before=lambda: signal.pthread_sigmask(signal.SIG_BLOCK, _STOP_SIGNALS), after_in_parent=unblock, after_in_child=restore)


def _serve(file: Path, memory_bytes_max: int) -> None:
    _survive_stop_signals()
    os.nice(10)  # as for any plugin process
    hard = resource.getrlimit(resource.RLIMIT_DATA)[1]
    limit = memory_bytes_max if hard == resource.RLIM_INFINITY else min(memory_bytes_max, hard)
    resource.setrlimit(resource.RLIMIT_DATA, (limit, limit))
    Server(file).run()


def main(arguments: list[str]) -> NoReturn:
    """Ends the process without waiting for the connector's threads or exit handlers, which may hang."""
    if sys.version_info >= (3, 14):
        faulthandler.enable(c_stack=False)  # the C frames would push Python's out of the end of stderr, which the daemon reports
    else:
        faulthandler.enable()
    version, mode, file, *rest = arguments
    status = 0
    try:
        mismatch = f"the daemon speaks version {version} of the plugin process protocol, and the Python SDK speaks {wire.VERSION}; reinstall Sluice"
        if mode == "--serve":
            if version != wire.VERSION:
                raise RuntimeError(mismatch)
            _serve(Path(file), int(rest[0]))
        else:
            os.set_inheritable(_RESPONSE_FD, False)
            with os.fdopen(_RESPONSE_FD, "wb") as output:
                report = _inspect(mode, Path(file), rest) if version == wire.VERSION else _refusal("plugin.too_old", mismatch)
                output.write(json.dumps(report, ensure_ascii=False).encode(errors="replace") + b"\n")
    except BaseException:
        traceback.print_exc()
        status = 1
    os._exit(status)
