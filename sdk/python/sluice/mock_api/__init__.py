# SPDX-License-Identifier: Apache-2.0
"""A web API on loopback, for the tests of connectors in any language.

`PYTHONPATH=PREFIX/share/sluice/python python3 -m sluice.mock_api` serves it, and `--help` lists the options. MockApi takes `paging`, `newest_first`
and `requests_per_second` like the command. To imitate your own API, subclass MockApi and override `route`.

GET /items and GET /items/ID/comments return {"items": [{"id": 1, ...}]}. `limit` is at most 100, and `after=ID` selects later items. With tokens,
send `next` as `page_token`; numbered pages take `page`. A POST to either path adds a JSON object, and needs no login. GET /health returns {}.

With the paging `since`, which the source templates use, each item has `updated`, the microseconds since 1970 of its last change. GET /items lists
them in that order, and `since=TIME` selects those with `updated >= TIME`. A POST to /items/ID changes the given fields of an item.

POST /events stores {"id", "data"} objects or records as JSON, sent as an array or one per line. A repeated id is stored once, and GET /events lists
the stored events. An event with the data {"reject": 400, "reason": "too long"} fails the request with that status, and none of its events is stored.
An event with null data fails with 422.

The bearer token is `example-token`. With `oauth=OauthServer()`, POST /oauth/token accepts the client `example-client` with `example-secret`, and the
first refresh token is `example-refresh-token`.

To make the next requests fail, put one failure for each in the list `failures`, or POST a JSON array to /mock/failures without a login. To make every
request fail, set `outage` to one failure. Neither affects /oauth/token or the routes without a login. A failure is an HTTP status, a Response or a
name. `maintenance_page`, `error_object` and `truncated_json` give 200 with a wrong body. `redirect`, `expired_login`, `forbidden` and `not_found`
give 302, 401, 403 and 404. `rate_limit`, `server_error` and `bad_gateway` give 429, 500 and 502. `disconnect` closes the connection without a
response.
"""
from .api import TOKEN, MockApi
from .listing import Paging
from .messages import FAULTS, Request, Response
from .oauth import OauthServer

__all__ = ["FAULTS", "TOKEN", "MockApi", "OauthServer", "Paging", "Request", "Response"]
