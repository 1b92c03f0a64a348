# SPDX-License-Identifier: Apache-2.0
"""The base classes of sources and sinks.

A plugin offers every concrete connector class in its file whose name does not start with an underscore. To choose the classes yourself, write
`CONNECTORS = [Shop]`.
"""
import abc
import contextlib
import dataclasses
import inspect
import typing
from collections.abc import Mapping, Sequence
from typing import Any, ClassVar, Generic, TypeVar

from ._hooks import always_calls, calls_itself, is_hook
from .blocks import BlockBatch, BlockResult
from .context import Context
from .errors import FatalError
from .records import Assignment, Batch
from .results import SourceWriter, WriteResult
from .retries import BUGS, check_with_setting
from .settings import Settings

S = TypeVar("S", bound=Settings)


@dataclasses.dataclass(frozen=True)
class Action:
    """A request that an operator can send to a connector through the API."""

    name: str  # [a-z][a-z0-9_]*
    summary: str
    changes_data: bool = False  # requires the admin role


class Connector(abc.ABC, Generic[S]):
    """Each restart gets a new object. Calls come one at a time. The first line of the docstring is the connector's summary.

    Any connector may define `connect(self)`, which makes one attempt to connect and log in. It runs after `open`, and is retried as the setting
    `connect` says if that is a RetryPolicy, and otherwise with the default policy. A class that defines `open` and calls `self.connect` itself
    keeps control of it. Unless the class defines `close`, a method `disconnect(self)` runs in its place.
    """

    id: ClassVar[str] = ""  # defaults to the class name in snake case
    node_local: ClassVar[bool] = False
    bulk: ClassVar[bool] = False
    detached_actions: ClassVar[Sequence[Action]] = ()
    job_declaration: ClassVar[str] = ""  # TOML that tells `sluice init` what the connector produces or accepts
    _sluice_calls: ClassVar[Sequence[str]] = ("open", "close", "connect", "fetch", "fetch_children", "poll", "on_result", "pause", "resume", "assign",
                                              "revoke", "write", "write_blocks", "push", "flush")

    def __init_subclass__(cls) -> None:
        """Refuses a method whose call would return at once without running, because its records would count as delivered."""
        super().__init_subclass__()
        for name in cls._sluice_calls:
            method = getattr(cls, name, None)
            if inspect.iscoroutinefunction(method) or inspect.isasyncgenfunction(method) or (not name.startswith("fetch") and inspect.isgeneratorfunction(method)):
                raise TypeError(f"{cls.__name__}.{name} must be an ordinary function, without async or yield; use asyncio.run inside it")

    def __init__(self, settings: S, context: Context) -> None:
        self.settings, self.context = settings, context

    @classmethod
    def settings_class(cls) -> type[Settings]:
        """Returns the type argument of the base class, as in `class Acme(sluice.Sink[AcmeSettings])`."""
        bases = (base for parent in cls.__mro__ for base in parent.__dict__.get("__orig_bases__", ()))
        arguments = (argument for base in bases for argument in typing.get_args(base))
        return next((argument for argument in arguments if isinstance(argument, type) and issubclass(argument, Settings)), Settings)

    @classmethod
    def act_detached(cls, settings: S, context: Context, name: str, arguments: Mapping[str, Any]) -> Mapping[str, Any]:
        """Runs one of `detached_actions` in a process of its own, also while the connector is stopped. RecordError means invalid arguments."""
        raise FatalError("plugin.contract", f"{cls.__name__} declares the action {name}, but has no act_detached")

    def close(self) -> None:
        """Releases what `open` took. It is also called after a failed `open` and before a reconnection, and its errors are then ignored."""
        if type(self).close is Connector.close and is_hook(type(self), "disconnect") and not calls_itself(type(self), "disconnect"):
            getattr(self, "disconnect")()  # noqa: B009

    def _sluice_check(self) -> None:
        """Follows an `open` that made no connectivity check. The base classes declare no `connect`, because it would hide a mixin's."""
        if not is_hook(type(self), "connect"):
            return
        connect = getattr(self, "connect")  # noqa: B009

        def connect_early() -> None:
            with contextlib.suppress(*BUGS):  # a helper that connects on demand may need what a later call sets
                connect()

        if not calls_itself(type(self), "connect"):
            check_with_setting(self.context, self.settings, connect)
        elif getattr(type(self), "open", None) is Sink.open and not any(always_calls(type(self), each, "connect") for each in ("__init__", "assign", "write", "push")):
            check_with_setting(self.context, self.settings, connect_early)


class Source(Connector[S]):
    """A source with any kind of position. Most sources derive from PagedSource instead.

    The class attribute `records` says what the records are: Rows, Objects, Changes or Bytes.
    """

    max_batches_in_flight: ClassVar[int] = 1
    state_version: ClassVar[int] = 1
    can_wait: ClassVar[bool] = False

    @classmethod
    def migrate_state(cls, from_version: int, state: Any) -> Any:
        """Converts a state that an earlier `state_version` stored."""
        raise FatalError("source.state_version", f"the stored state has version {from_version}, and {cls.__name__} has no migrate_state")

    @abc.abstractmethod
    def open(self, state: Any) -> None:
        """Resumes at the state of the last stored poll. It is None at the first start."""

    @abc.abstractmethod
    def poll(self, writer: SourceWriter) -> None:
        """Emits the available records. If it raises an error, the daemon discards them, and the next poll must emit them again."""

    @abc.abstractmethod
    def on_result(self, batch_id: int, stored: bool) -> None:
        """Follows each poll that had records or a state, in order. If they were not stored, the next poll must emit them again."""

    def pause(self) -> None:
        """No poll follows until `resume`."""

    def resume(self) -> None:
        """Polls follow again."""


class Sink(Connector[S]):
    """A sink that buffers, has transactions or stores the offsets. Most other sinks derive from ChunkedSink."""

    replay_idempotent: ClassVar[bool] = False
    ordered: ClassVar[bool] = True
    own_positions: ClassVar[bool] = False
    parallel: ClassVar[bool] = False
    writes_objects: ClassVar[bool] = False

    def open(self) -> None:
        """Prepares what needs no connection. `connect` follows."""

    def assign(self, assignments: Sequence[Assignment]) -> Mapping[Assignment, int] | None:
        """The sink now also owns these partitions. With `own_positions`, map each assignment with a stored offset to the first offset that the back end lacks."""
        return None

    @abc.abstractmethod
    def write(self, batch: Batch, result: WriteResult) -> None:
        """Makes one attempt. A raised record error applies to the first record that is not accepted yet."""

    def takes_blocks(self) -> bool:
        """Asked after `open`. If it is true, the rows that the log holds as blocks go to `write_blocks` first. By default, a sink that defines it takes them."""
        return type(self).write_blocks is not Sink.write_blocks and not calls_itself(type(self), "write_blocks")

    def write_blocks(self, batch: BlockBatch, result: BlockResult) -> None:
        """The rows that it does not accept come to `write` as records, also after a raised record error."""

    def flush(self) -> None:
        """Makes every accepted record durable. A sink that calls `accept_until` or `accept_all` must override it."""

    def revoke(self, assignments: Sequence[Assignment]) -> None:
        """The sink no longer owns these partitions, and must forget their buffered records."""
