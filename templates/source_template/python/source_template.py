# SPDX-License-Identifier: Apache-2.0
import urllib.parse
import urllib.request
from datetime import timedelta
from typing import Any

import sluice

__version__ = "0.1.0"


class SourceTemplateSettings(sluice.Settings):
    url: str = sluice.setting("Base URL of the API.")
    token: sluice.Secret = sluice.setting("Bearer token for every request.")
    page_size: int = sluice.setting("Maximum items per request.", default=500, min=2, max=10_000)
    poll_interval: timedelta = sluice.setting("Wait after an empty page.", default=timedelta(seconds=5))
    connect: sluice.RetryPolicy = sluice.setting("Retries of the connectivity check.")

    def validate(self) -> None:
        if not self.url.startswith(("http://", "https://")):
            raise sluice.ConfigError("/url", "url must start with http:// or https://")


class SourceTemplate(sluice.PagedSource[SourceTemplateSettings]):
    """Reads the items of a paged JSON API."""

    job_declaration = 'start.plugin_config.url = "http://127.0.0.1:8000"'  # what `sluice init` writes into a new job

    def connect(self) -> None:
        sluice.check_connectivity(self.context, self.settings.connect, lambda: self.get(limit=1))

    def fetch(self, cursor: int | None) -> list[sluice.Record]:
        # TODO(connector-author): ask your API for the items after `cursor`, oldest first.
        page = self.get(after=cursor or 0, limit=self.settings.page_size)
        return [self.record(item) for item in sluice.require_array(page, "items")]

    def record(self, item: dict[str, Any]) -> sluice.Record:
        # TODO(connector-author): say which items are bad or unwanted. They stay in the page, so that the cursor passes them.
        problem = "it is marked as invalid" if item.get("invalid") else None
        return sluice.Record(item, key=item["id"], cursor=item["id"], problem=problem, skip=bool(item.get("draft")))

    def get(self, **query: object) -> Any:
        request = urllib.request.Request(f"{self.settings.url}/items?{urllib.parse.urlencode(query)}")
        request.add_header("Authorization", f"Bearer {self.settings.token.reveal()}")
        with sluice.urlopen(request, timeout=20) as response:
            return sluice.read_json(response)
