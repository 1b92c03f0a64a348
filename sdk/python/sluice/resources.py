# SPDX-License-Identifier: Apache-2.0
"""A periodic check of what a connector depends on, such as a subscription or a quota.

Put CHECK_RESOURCES into `detached_actions`, and return `ResourceReport.result()` from `act_detached`. The daemon runs it every 5 minutes while the
connector is running. It runs it every 20 seconds in any other state, and while it reports a condition. A check must change nothing, and is cancelled
after 15 seconds. An error keeps the last report, and does not stop the connector.
"""
from typing import Any

from .connector import Action
from .context import Severity

CHECK_RESOURCES = Action("check_resources", "Checks the resources that the connector uses")


class ResourceReport:
    """The daemon shows a report's conditions and gauges until the next report."""

    def __init__(self) -> None:
        self._conditions: list[dict[str, str]] = []
        self._gauges: dict[str, float] = {}

    def add_condition(self, code: str, text: str, *, subject: str = "", severity: Severity = "warning", hint: str = "") -> None:
        self._conditions.append({"code": code, "subject": subject, "severity": severity, "text": text, "hint": hint})

    def set_gauge(self, name: str, value: float) -> None:
        """The instance's gauge of the same name takes precedence while the connector is running."""
        self._gauges[name] = value

    def result(self) -> dict[str, Any]:
        return {"conditions": self._conditions, "gauges": self._gauges}
