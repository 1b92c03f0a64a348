# SPDX-License-Identifier: Apache-2.0
"""Reads a newest-first feed and the comments of its items. The settings choose the login and the request limit."""
from datetime import timedelta

import sluice


class FeedSource(sluice.PagedSource[sluice.PagedApiSettings]):
    """Reads items and their comments."""

    newest_first = True
    cursor_lookback = timedelta(minutes=5)  # for items that commit late

    def connect(self) -> None:
        self.api = sluice.HttpApi(self.settings, self.context)

    def fetch(self, cursor: object) -> sluice.Page:
        body = self.api.get_json("items", {"limit": self.page_request.limit, "page_token": self.page_request.page_token})
        records = [sluice.Record(row, key=row["id"], cursor=[row["updated"], row["id"]], children={"comments": row["id"]})
                   for row in body["items"]]
        return sluice.Page(records, next_token=body["next"])

    def fetch_children(self, request: sluice.ChildRequest) -> sluice.Page:
        body = self.api.get_json(f"items/{request.parent}/comments", {"limit": request.limit, "page_token": request.page_token})
        return sluice.Page([sluice.Record(row, key=row["id"], topic="comments") for row in body["items"]], next_token=body["next"])
