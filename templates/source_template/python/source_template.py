# SPDX-License-Identifier: Apache-2.0
from datetime import timedelta
from typing import Any

import sluice

__version__ = "0.1.0"


class SourceTemplateSettings(sluice.PagedApiSettings):
    """The base class declares `url`, the logins, TLS, the request limit, `page_size` and `poll_interval`."""

    connect: sluice.RetryPolicy = sluice.setting("Retries of the connectivity check.", default=sluice.RetryPolicy(max_attempts=3))


class SourceTemplate(sluice.PagedSource[SourceTemplateSettings]):
    """Reads the items of a paged JSON API."""

    # TODO(connector-author): name the key and the time. A row replaces the earlier one with its key; events that only add up are sluice.Objects.
    records = sluice.Rows(key="id", time="updated")
    cursor_lookback = timedelta(minutes=1)  # how late an item may appear behind newer ones
    job_declaration = 'start.plugin_config.url = "http://127.0.0.1:8091"'  # what `sluice init` writes into a new job

    def connect(self) -> None:
        # The SDK runs this and the first `fetch` as the connectivity check, with the RetryPolicy above.
        self.api = sluice.HttpApi(self.settings, self.context)

    def fetch(self, cursor: list[Any] | None) -> list[sluice.Record]:
        # TODO(connector-author): ask your API for the items that changed at or after the cursor's time, oldest first.
        page = self.api.get_json("/items", {"since": cursor[0] if cursor else None, "limit": self.page_request.limit})
        return [self.record(item) for item in sluice.require_array(page, "items")]

    def record(self, item: dict[str, Any]) -> sluice.Record:
        # TODO(connector-author): say which items are bad or unwanted. They stay in the page, so that the cursor passes them.
        problem = "it is marked as invalid" if item.get("invalid") else None
        return sluice.Record(item, cursor=[item["updated"], item.get("id")], problem=problem, skip=bool(item.get("draft")))
