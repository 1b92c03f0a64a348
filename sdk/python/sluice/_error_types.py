# SPDX-License-Identifier: Apache-2.0
"""The classes that errors.py exports. They stand alone because errors.py needs http_errors.py, which also creates them."""
from typing import ClassVar

RETRY_AFTER_LIMIT = 86_400.0  # seconds


class SluiceError(Exception):
    """Base of the errors that the daemon understands. `code` is stable, such as "acme.login"; `retry_after` is in seconds."""

    outcome_class: ClassVar[str] = "fatal"
    scope: ClassVar[str] = "connector"
    pointer = ""

    def __init__(self, code: str, text: str, *, hint: str = "", http_status: int = 0, retry_after: float | None = None) -> None:
        super().__init__(text)
        self.code, self.text, self.hint, self.http_status, self.retry_after = code, text, hint, http_status, retry_after


class ConnectorError(SluiceError):
    """The back end is unreachable or refuses the connector, and no record is at fault. The daemon retries without limit."""

    outcome_class = "transient"


class TransientError(SluiceError):
    """This record may succeed later."""

    outcome_class, scope = "transient", "record"


class AmbiguousError(SluiceError):
    """A request that is not idempotent got no response. The daemon retries it and counts a possible duplicate."""

    outcome_class, scope = "ambiguous", "record"


class RecordError(SluiceError):
    """This record can never succeed. By default it becomes a dead letter."""

    outcome_class, scope = "permanent", "record"


class FatalError(SluiceError):
    """The connector cannot continue. The daemon stops it."""


class ConfigError(SluiceError):
    """A setting must change. `pointer` is its JSON pointer, such as "/url"."""

    outcome_class = "invalid_config"

    def __init__(self, pointer: str, text: str, *, hint: str = "") -> None:
        super().__init__("config.invalid", text, hint=hint)
        self.pointer = pointer


class CancelledError(BaseException):
    """The connector must stop. Like KeyboardInterrupt, it passes `except Exception`."""
