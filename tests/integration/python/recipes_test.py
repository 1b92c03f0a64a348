# SPDX-License-Identifier: Apache-2.0
"""Runs the recipes of sdk-paging.md against the mock API. It needs httpx, and sdk/python on PYTHONPATH."""
import re
import textwrap
import unittest
from datetime import UTC, datetime, timedelta

import sluice
from sluice.mock_api import TOKEN, MockApi, Response
from sluice.testing import SourceDriver

from tests.support.command_line import SOURCE, main

SOURCE_HEAD = """
class Recipe(sluice.PagedSource[sluice.PagedApiSettings]):
    def connect(self):
        self.api = sluice.HttpApi(self.settings, self.context)
"""
APIS = {"Cursors": {}, "Tokens": {"paging": "token"}, "Feeds": {}, "Links": {"paging": "link"}, "Numbered pages": {"paging": "number"},
        "Newest first": {"paging": "token", "newest_first": True}, "Children": {"paging": "token"}}


def changed_at(item):
    return datetime(2026, 3, 1, tzinfo=UTC) + item["id"] // 3 * timedelta(milliseconds=250)


class Api(MockApi):
    def route(self, request):
        if request.path == "/changes":
            since = datetime.fromisoformat(request.query.get("since", "2026-01-01T00:00:00Z"))
            rows = sorted((item for item in self.items if changed_at(item) >= since), key=lambda item: (changed_at(item), -item["id"]))
            return Response(body={"items": [row | {"changed_at": changed_at(row).isoformat().replace("+00:00", "Z")} for row in rows[:100]]})
        if request.path == "/feed":
            start = int(request.query.get("token", "0.").partition(".")[0])
            end = min(start + 100, len(self.items))
            return Response(body={"items": self.items[start:end], "next": f"{end}.{len(self.history)}", "has_more": end < len(self.items)})
        return super().route(request)


class Recipes(unittest.TestCase):
    def test_each_recipe_reads_every_item_once(self):
        sections = re.split(r"(?m)^## ", (SOURCE / "docs/reference/sdk-paging.md").read_text())
        recipes = {section.partition("\n")[0]: code for section in sections for code in re.findall(r"(?s)```python\n(.*?)```", section)}
        self.assertEqual(recipes.keys(), APIS.keys())
        for title, code in recipes.items():
            names = {"sluice": sluice}
            exec(SOURCE_HEAD + textwrap.indent(code, "    "), names)
            with self.subTest(title), Api(**APIS[title]) as api:
                self.check(api, names["Recipe"], 120 if title == "Children" else 0)

    def check(self, api, source, comments):
        for _ in range(130):
            api.add()
        for _ in range(comments):
            api.add_comment(1)
        with SourceDriver(source, {"url": api.url, "token": TOKEN}) as driver:
            driver.poll(max_records=50)
            driver.restart()
            driver.drain()
            api.add()
            driver.restart()
            driver.drain()
        self.assertEqual(sorted((record.topic, sluice.from_json(record.payload)["id"]) for record in driver.records),
                         [("", n + 1) for n in range(131)] + [("comments", n + 1) for n in range(comments)])
        self.assertEqual((driver.context.conditions, driver.context.finished), ({}, True))
        self.assertLess(len(api.history), 40 + 2 * comments)


if __name__ == "__main__":
    main()
