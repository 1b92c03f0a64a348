# SPDX-License-Identifier: Apache-2.0
from datetime import timedelta
from typing import Any

import sluice

__version__ = "0.1.0"


class SourceTemplateSettings(sluice.HttpApiSettings):
    """The base class declares `url`, the logins, TLS, the proxy and the request limit."""

    page_size: int = sluice.setting("Maximum items per request.", default=500, min=2, max=10_000)
    poll_interval: timedelta = sluice.setting("Wait after an empty page.", default=timedelta(seconds=5))
    connect: sluice.RetryPolicy = sluice.setting("Retries of the connectivity check.", default=sluice.RetryPolicy(max_attempts=3))


class SourceTemplate(sluice.PagedSource[SourceTemplateSettings]):
    """Reads the items of a paged JSON API."""

    job_declaration = 'start.plugin_config.url = "http://127.0.0.1:8000"'  # what `sluice init` writes into a new job

    def connect(self) -> None:
        # The SDK runs this and the first `fetch` as the connectivity check, with the RetryPolicy above.
        self.api = sluice.HttpApi(self.settings, self.context)

    def fetch(self, cursor: int | None) -> list[sluice.Record]:
        # TODO(connector-author): ask your API for the items after `cursor`, oldest first.
        page = self.api.get_json("/items", {"after": cursor or 0, "limit": self.settings.page_size})
        return [self.record(item) for item in sluice.require_array(page, "items")]

    def record(self, item: dict[str, Any]) -> sluice.Record:
        # TODO(connector-author): say which items are bad or unwanted. They stay in the page, so that the cursor passes them.
        problem = "it is marked as invalid" if item.get("invalid") else None
        return sluice.Record(item, key=item["id"], cursor=item["id"], problem=problem, skip=bool(item.get("draft")))
