# SPDX-License-Identifier: Apache-2.0
"""Runs the mock API until it is interrupted, and prints its URL and the events that it stores."""
import argparse
import contextlib
import threading
import typing

from ..exact_json import to_json
from . import MockApi, OauthServer, Paging


class _PrintingApi(MockApi):
    def on_event(self, data: object) -> None:
        print("stored", to_json(data).decode(), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(prog="python3 -m sluice.mock_api", description=__doc__)
    parser.add_argument("--port", type=int, default=0, help="default: a free one")
    parser.add_argument("--paging", choices=typing.get_args(Paging), default="token", help="default: %(default)s")
    parser.add_argument("--newest-first", action="store_true", help="list the most recently updated item first")
    parser.add_argument("--oauth2", type=int, metavar="SECONDS", help="require OAuth2 access tokens with this lifetime")
    parser.add_argument("--requests-per-second", type=int, default=0, metavar="N", help="answer further requests with 429")
    parser.add_argument("--items", type=int, default=0, metavar="N", help="start with this many items")
    parser.add_argument("--comments", type=int, default=0, metavar="N", help="give each of them this many comments")
    arguments = parser.parse_args()
    try:
        api = _PrintingApi(arguments.port, paging=arguments.paging, newest_first=arguments.newest_first, requests_per_second=arguments.requests_per_second,
                           oauth=OauthServer(lifetime=arguments.oauth2) if arguments.oauth2 else None)
    except (ValueError, OSError, OverflowError) as error:
        parser.error(str(error))
    for number in range(arguments.items):
        item = api.add(name=f"item {number + 1}")
        for comment in range(arguments.comments):
            api.add_comment(item["id"], text=f"comment {comment + 1}")
    with api, contextlib.suppress(KeyboardInterrupt):
        print(f"listening on {api.url}", flush=True)
        threading.Event().wait()


if __name__ == "__main__":
    main()
