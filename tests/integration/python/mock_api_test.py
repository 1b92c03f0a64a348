# SPDX-License-Identifier: Apache-2.0
"""The mock API behaves as its package's docstring says. It needs sdk/python on PYTHONPATH."""
import contextlib
import http.client
import json
import re
import subprocess
import sys
import unittest
import urllib.parse

from sluice.mock_api import TOKEN, MockApi, OauthServer

from tests.support.command_line import main


def call(url, body=None, token=TOKEN):
    parts = urllib.parse.urlsplit(url)
    with contextlib.closing(http.client.HTTPConnection(parts.netloc, timeout=60)) as connection:
        connection.request("GET" if body is None else "POST", f"{parts.path}?{parts.query}", body, {"Authorization": f"Bearer {token}"})
        response = connection.getresponse()
        return response.status, json.loads(response.read() or "null"), response.headers


def ids(body):
    return [item["id"] for item in body["items"]]


class Listing(unittest.TestCase):
    def api(self, **options):
        api = self.enterContext(MockApi(**options))
        for _ in range(5):
            api.add()
        return api

    def test_a_cursor_selects_later_items(self):
        self.assertEqual(ids(call(self.api().url + "/items?after=2&limit=2")[1]), [3, 4])

    def test_a_deletion_shifts_page_numbers_but_not_tokens(self):
        numbered, tokens = self.api(paging="number", newest_first=True), self.api(paging="token", newest_first=True)
        token = call(tokens.url + "/items?limit=2")[1]["next"]
        numbered.delete(5)
        tokens.delete(5)
        self.assertEqual(ids(call(numbered.url + "/items?limit=2&page=2")[1]), [2, 1])
        self.assertEqual(ids(call(f"{tokens.url}/items?limit=2&page_token={token}")[1]), [3, 2])

    def test_the_last_page_has_no_link(self):
        link = call(self.api(paging="link").url + "/items?limit=3")[2]["Link"]
        _, body, headers = call(re.fullmatch(r'<(.*)>; rel="next"', link)[1])
        self.assertEqual((ids(body), headers["Link"]), ([4, 5], None))

    def test_a_comment_moves_its_item_to_the_top(self):
        api = self.api(paging="token", newest_first=True)
        api.add_comment(2, text="hello")
        self.assertEqual(ids(call(api.url + "/items?limit=1")[1]), [2])
        self.assertEqual(call(api.url + "/items/2/comments")[1], {"items": [{"id": 1, "item": 2, "text": "hello"}], "next": None})
        self.assertEqual(call(api.url + "/items/9/comments")[0], 404)

    def test_failures_can_be_injected_over_http(self):
        api = self.api()
        self.assertEqual(call(api.url + "/mock/failures", '[503, "rate_limit"]')[0], 204)
        self.assertEqual(call(api.url + "/mock/failures", '["no such fault"]')[0], 400)
        self.assertEqual([call(api.url + "/items")[0] for _ in range(3)], [503, 429, 200])

    def test_the_command_serves_its_items(self):
        with subprocess.Popen([sys.executable, "-m", "sluice.mock_api", "--items", "2", "--newest-first"], stdout=subprocess.PIPE, text=True) as process:
            try:
                self.assertEqual(ids(call(process.stdout.readline().split()[-1] + "/items")[1]), [2, 1])
            finally:
                process.kill()


class Rotation(unittest.TestCase):
    def start(self, **options):
        self.api = self.enterContext(MockApi(oauth=OauthServer(**options)))
        return self.api.oauth.first_refresh_token

    def refresh(self, token):
        return call(self.api.url + "/oauth/token", f"grant_type=refresh_token&refresh_token={token}&client_id=example-client&client_secret=example-secret")[1]

    def test_a_refresh_token_is_spent_when_its_successor_is_used(self):
        first = self.start()
        self.refresh(first)
        granted = self.refresh(first)
        self.assertEqual(call(self.api.url + "/items", token=granted["access_token"])[0], 200)
        self.assertEqual(self.refresh(first)["error"], "invalid_grant")
        self.assertEqual(self.refresh(granted["refresh_token"])["error"], "invalid_grant")
        self.assertEqual(call(self.api.url + "/items", token=granted["access_token"])[0], 401)

    def test_a_single_use_token_works_once(self):
        first = self.start(single_use=True)
        self.assertIn("access_token", self.refresh(first))
        self.assertEqual(self.refresh(first)["error"], "invalid_grant")


if __name__ == "__main__":
    main()
