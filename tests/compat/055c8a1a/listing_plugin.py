# SPDX-License-Identifier: Apache-2.0
"""A paged source with the kinds of position that release 055c8a1a added."""
from datetime import timedelta
from typing import Literal

import sluice


class ListingSettings(sluice.Settings):
    cursor: Literal["next_token", "numbered", "newest_first", "lookback"] = sluice.setting("The kind of position.")
    count: int = sluice.setting("The number of items that exist.")


class Listing(sluice.PagedSource[ListingSettings]):
    """Counts from 1."""

    @property
    def newest_first(self):
        return self.settings.cursor == "newest_first"

    @property
    def cursor_lookback(self):
        return timedelta(minutes=5) if self.settings.cursor == "lookback" else None

    def fetch(self, cursor):
        kind, request, numbers = self.settings.cursor, self.page_request, range(1, self.settings.count + 1)

        def page(number):
            return [sluice.Record(str(n), key=n) for n in numbers[2 * number - 2:2 * number]]

        if kind == "numbered":
            return sluice.fetch_numbered(request.page_token, page)
        if kind == "next_token":
            number = int(request.page_token or 1)
            return sluice.Page(page(number), next_token=str(number + 1) if page(number + 1) else None)
        if kind == "lookback":
            return [sluice.Record(str(n), key=n, cursor=n) for n in numbers if n > (cursor or 0)]
        return sluice.Page([sluice.Record(str(n), key=n, cursor=n) for n in reversed(numbers)], caught_up=True)
