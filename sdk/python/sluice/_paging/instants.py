# SPDX-License-Identifier: Apache-2.0
"""Orders textual times by the instant that they name. As text, 10:00:00Z would follow 10:00:00.250Z."""
import datetime
import functools
import operator
import re
from collections.abc import Callable
from typing import Any

# Java appends the zone's name in brackets, and Go after a space.
_ISO = re.compile(r"(\d{4}-\d\d-\d\d)(?:[Tt ](\d\d):(\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?(?:[Zz]|UTC|([+-])(\d\d)(?::?(\d\d))?)?(?:\[.+\]| [A-Z]+)?)?", re.ASCII)
_MAIL = re.compile(r"(\w{3}, )?\d\d? \w{3} \d{4} \d\d:\d\d(:\d\d)?( \S+)?", re.ASCII)
_EPOCH_DAY = datetime.date(1970, 1, 1).toordinal()


@functools.lru_cache(maxsize=4096)
def _parse(text: str) -> tuple[int, str] | None:
    """Returns the seconds since 1970 and the digits of the fraction, which may be finer than a datetime's. A time without an offset is in UTC."""
    try:
        if match := _ISO.fullmatch(text):
            date, hours, minutes, seconds, fraction, sign, offset_hours, offset_minutes = match.groups("0")
            offset = (int(offset_hours) * 60 + int(offset_minutes)) * (-1 if sign == "-" else 1)
            days = datetime.date.fromisoformat(date).toordinal() - _EPOCH_DAY
            return ((days * 24 + int(hours)) * 60 + int(minutes) - offset) * 60 + int(seconds), fraction.rstrip("0")
        if _MAIL.fullmatch(text):
            from email.utils import mktime_tz, parsedate_tz

            return (int(mktime_tz(parts)), "") if (parts := parsedate_tz(text)) else None
    except (ValueError, OverflowError):
        pass
    return None


def _by_instant(compare: Callable[[Any, Any], Any]) -> Callable[[str, object], bool]:
    def method(self: str, other: object) -> Any:
        if not isinstance(other, str):
            return NotImplemented
        instant = _parse(str(other))
        return compare(str(self), str(other)) if instant is None else compare(_parse(str(self)), instant)

    return method


class _Instant(str):
    """It remains the back end's text, so that the state and `fetch` get that spelling."""

    __slots__ = ()
    __eq__, __ne__ = _by_instant(operator.eq), _by_instant(operator.ne)
    __lt__, __le__ = _by_instant(operator.lt), _by_instant(operator.le)
    __gt__, __ge__ = _by_instant(operator.gt), _by_instant(operator.ge)

    def __hash__(self) -> int:
        return hash(_parse(str(self)))


def seconds_of(value: Any) -> int | None:
    """Returns the whole seconds since 1970 of a textual time, and None for any other value."""
    return instant[0] if isinstance(value, str) and (instant := _parse(str(value))) else None


def comparable(value: Any) -> Any:
    """Returns a time in the format of ISO 8601, mail or HTTP as a text that compares by its instant, and any other value unchanged."""
    return _Instant(value) if type(value) is str and _parse(value) else value
