# SPDX-License-Identifier: Apache-2.0
"""The conformance cases that break the connection, for sources and sinks."""
import contextlib
import threading
from collections.abc import Iterator
from typing import Any, Protocol

from ._address import proxied
from ._jobs import Job
from .proxy import Direction, FaultProxy

_OUTAGE_CALLS = 4  # enough for a reopen that fails
_OUTAGE_SECONDS_MAX = 5  # some clients block until the server returns


class Suite(Protocol):
    server_setting: str

    def config(self) -> dict[str, Any]: ...

    def _job(self, config: dict[str, Any]) -> Job[Any]: ...


@contextlib.contextmanager
def _proxied_job(suite: Suite) -> Iterator[tuple[FaultProxy, Job[Any]]]:
    with proxied(suite.config(), suite.server_setting) as (proxy, config), contextlib.closing(suite._job(config)) as job:
        yield proxy, job
        assert proxy.connections, (f'the connector never connected to the address in "{suite.server_setting}"; '
                                   "check server_setting, and keep no connection in a global or a cache")


def _transfer(job: Job[Any]) -> None:
    job.add_records()
    job.finish()


def _transfer_through_outage(proxy: FaultProxy, job: Job[Any]) -> None:
    proxy.refuse()
    job.add_records()
    timer = threading.Timer(_OUTAGE_SECONDS_MAX, proxy.restore)
    timer.start()
    try:
        for _ in range(_OUTAGE_CALLS):
            job.step()
    finally:
        timer.cancel()
        timer.join()
    proxy.restore()
    job.finish()


def test_connection_dropped_when_idle_loses_nothing(self: Suite) -> None:
    with _proxied_job(self) as (proxy, job):
        _transfer(job)
        for drop, verb in (proxy.reset, "reset"), (proxy.hang_up, "closed"):
            job.situation = f"after an idle connection was {verb}"
            drop()
            _transfer(job)
            job.situation = f"after the connection was {verb} between two calls"
            job.add_records()
            job.step()  # leaves records unflushed, or a page half emitted
            drop()
            job.finish()
            _transfer(job)


def test_connection_dropped_during_a_call_loses_nothing(self: Suite) -> None:
    directions: tuple[Direction, ...] = ("request", "response")
    with _proxied_job(self) as (proxy, job):
        _transfer(job)
        for direction in directions:
            job.situation = f"after the connection was reset during a {direction}"
            for after in range(3):  # a call may take several round trips
                proxy.drop_next(direction, after=after)
                _transfer(job)
                proxy.restore()
                _transfer(job)


def test_server_down_at_the_start_or_later_loses_nothing(self: Suite) -> None:
    with _proxied_job(self) as (proxy, job):
        for situation in "after a start with the server down", "after the server went down":
            job.situation = situation
            _transfer_through_outage(proxy, job)


CASES = (test_connection_dropped_when_idle_loses_nothing, test_connection_dropped_during_a_call_loses_nothing,
         test_server_down_at_the_start_or_later_loses_nothing)
