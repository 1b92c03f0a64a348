# SPDX-License-Identifier: Apache-2.0
"""A source whose broker redelivers messages until they are acknowledged.

Delivery is at least once: a message is stored twice if the connection or the process ends after the log has it and before the broker has its
acknowledgement. A receipt is any object that identifies the message to the client library. On an empty queue, `fetch` is called about twice a second,
which lets the client send heartbeats.

Set `can_wait = True` if the broker keeps unread messages. The daemon then pauses the source when its topic is full.

Set `drains = True` if the broker sends each message only once, as Redis Pub/Sub does. A crash then loses the messages that are not stored yet.
`fetch` is called once more before a stop or a pause, and must yield every message that the client has received, even beyond `count`. At a shutdown,
messages that are not stored within 29% of `shutdown_deadline` are lost.
"""
import abc
import contextlib
import itertools
import time
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, ClassVar, NamedTuple

from .connector import S, Source
from .context import Context
from .errors import ConfigError, ConnectorError, FatalError, stop_at_record_error
from .records import Record
from .results import SourceWriter
from .retries import check_with_setting

_FIRST_FETCH_COUNT = 16
_DRAINING = 0  # the `wait_until` of the polls before a clean stop


class _Message(NamedTuple):
    record: Record
    receipt: Any


class QueueSource(Source[S]):
    """Keeps fetched messages until the log has them, and only then acknowledges them, on the connection that fetched them.

    If a hook raises, it disconnects, emits the messages that it still holds, reports the error and connects again.
    """

    drains: ClassVar[bool] = False  # True: the broker cannot repeat a message, so one more fetch precedes a pause or a clean stop
    job_declaration: ClassVar[str] = 'test.creates = "a subscription"'  # the console must not open it as a test
    _sluice_calls = (*Source._sluice_calls, "disconnect", "acknowledge")

    def __init__(self, settings: S, context: Context) -> None:
        super().__init__(settings, context)
        # Messages that are not yet in the log. No new connection is made while there are any, so their receipts cannot reach one.
        self.__held: deque[_Message] = deque()
        self.__in_flight: deque[int] = deque()  # sizes of the batches at the front of __held
        self.__error: Exception | None = None
        self.__is_connected = False
        self.__has_drained = False
        self.__fetch_count = _FIRST_FETCH_COUNT

    @abc.abstractmethod
    def connect(self) -> None:
        """Makes one attempt to connect. Turn off the client library's own reconnection if a receipt is valid on only one connection."""

    @abc.abstractmethod
    def disconnect(self) -> None:
        """Closes the connection. It also follows a failed `connect`, and its errors are ignored."""

    @abc.abstractmethod
    def fetch(self, count: int, wait: float) -> Iterable[tuple[Record, Any]]:
        """Yields up to about `count` pairs of a record and its receipt. Waits up to `wait` seconds, which may be 0, for the first."""

    @abc.abstractmethod
    def acknowledge(self, receipts: Sequence[Any]) -> None:
        """Tells the broker that these messages are stored. There is at least one, and they come in the order of fetching, without gaps."""

    def open(self, state: Any) -> None:
        if state is not None:
            raise FatalError("queue.state", "the stored state belongs to another plugin", hint="run `sluice state reset`")
        self.__connect()

    def poll(self, writer: SourceWriter) -> None:
        if not self.__held and self.__error is None:
            self.__refill(writer)
        # The daemon may reopen or stop a source that fails, so an error waits until the log has every held message.
        if not self.__held and self.__error is not None:
            error, self.__error = self.__error, None
            raise error
        emitted = 0
        for message in itertools.islice(self.__held, sum(self.__in_flight), None):
            if not writer.append(message.record):
                self.__fetch_count = max(emitted, 1)  # brokers limit a fetch by count, whereas a poll is also limited by bytes
                break
            emitted += 1
        if emitted:
            self.__in_flight.append(emitted)

    def on_result(self, batch_id: int, stored: bool) -> None:
        count = self.__in_flight.popleft()
        if not stored:
            return  # every later batch is rejected too
        receipts = [self.__held.popleft().receipt for _ in range(count)]
        if self.__is_connected:
            with self.__deferring_errors():
                self.acknowledge(receipts)

    def pause(self) -> None:
        """Disconnects, because nothing would answer the broker's heartbeats. The broker can then give prefetched messages to other consumers."""
        if self.drains and self.__is_connected:
            self.__fetch(self.__fetch_count, 0)
        self.__disconnect()

    def close(self) -> None:
        self.__disconnect()

    def _sluice_check(self) -> None:
        """`open` has done that."""

    def __refill(self, writer: SourceWriter) -> None:
        if self.drains and writer.wait_until == _DRAINING:
            if self.__is_connected and not self.__has_drained:
                self.__has_drained = True
                self.__fetch(writer.max_records, 0)
            return
        if not self.__is_connected:
            try:
                self.__connect()
            except ConfigError as error:  # the same settings have worked before
                raise ConnectorError(error.code, error.text, hint=error.hint) from error
        self.__fetch(min(self.__fetch_count, writer.max_records), max(writer.wait_until - time.monotonic(), 0))
        self.__fetch_count = max(self.__fetch_count, 2 * len(self.__held))

    def __fetch(self, count: int, wait: float) -> None:
        with self.__deferring_errors(), stop_at_record_error('yield Record(..., problem="why") with its receipt to reject the message'):
            for item in self.fetch(count, wait):
                match item:
                    case (Record() as record, receipt):
                        self.__held.append(_Message(record, receipt))
                    case _:
                        raise FatalError("plugin.contract", "fetch must yield pairs of a sluice.Record and its receipt")

    @contextlib.contextmanager
    def __deferring_errors(self) -> Iterator[None]:
        try:
            yield
        except Exception as error:
            self.__error = error
            self.__disconnect()

    def __connect(self) -> None:
        check_with_setting(self.context, self.settings, self.__connect_once)

    def __connect_once(self) -> None:
        self.__is_connected = True  # a failed attempt may leave a socket open
        try:
            self.connect()
        except BaseException:
            self.__disconnect()
            raise

    def __disconnect(self) -> None:
        if self.__is_connected:
            self.__is_connected = False
            try:
                self.disconnect()
            except Exception as error:
                self.context.log.debug("disconnect failed: %r", error)
