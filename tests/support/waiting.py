# SPDX-License-Identifier: Apache-2.0
"""The wait loop of all tests and benchmarks."""
import time
from collections.abc import Callable
from typing import TypeVar

T = TypeVar("T")


class Timeout(AssertionError):
    pass


def wait_for(condition: Callable[[], T | None], what: str, seconds: float = 120, interval: float = 0.02,
             tolerate: tuple[type[Exception], ...] = ()) -> T:
    """Returns the condition's first true result, or raises Timeout. An exception in `tolerate` counts as a false result."""
    deadline = time.monotonic() + seconds
    while True:
        last: object
        try:
            if result := condition():
                return result
            last = result
        except tolerate as error:
            last = error
        if time.monotonic() > deadline:
            raise Timeout(f"timed out after {seconds:g} s waiting for {what}; last result: {last!r}")
        time.sleep(interval)


def happens_within(condition: Callable[[], object], seconds: float, interval: float = 0.02) -> bool:
    """For an event that need not happen, and for callers that report a timeout themselves."""
    try:
        wait_for(condition, "an event", seconds, interval)
    except Timeout:
        return False
    return True
