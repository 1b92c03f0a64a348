# SPDX-License-Identifier: Apache-2.0
"""An API of numbered items, and a job that reads it with a cursor."""
import json
from pathlib import Path
from typing import Self
from urllib.parse import parse_qsl, urlsplit

from tests.support.connector_files import job_section
from tests.support.quiet_server import QuietHandler, QuietServer


class ItemApi(QuietServer):
    """Serves NAME1 to NAME<count>, two per page. `after` is both the cursor and the page token."""

    def __init__(self, name: str, count: int) -> None:
        self.count = count
        api = self

        class Handler(QuietHandler):
            def do_GET(self) -> None:
                after = int(dict(parse_qsl(urlsplit(self.path).query)).get("after", 0))
                items = [{"id": n, "name": f"{name}{n}"} for n in range(after + 1, api.count + 1)][:2]
                body = json.dumps({"items": items, "next": str(after + 2) if after + 2 < api.count else None}).encode()
                self.send_response(200)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        super().__init__(Handler)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()


def item_source(url: str, **position: object) -> str:
    return job_section("source", "http_source", url=url, records_field="items", poll_interval="50ms",
                       **(position or {"cursor": {"field": "id", "parameter": "after"}}))


def item_job(source: str, out: Path, edition: int = 3, **sink: object) -> str:
    return f"edition = {edition}\n{source}" + job_section("sink", "file_sink", path=str(out), format="raw", **sink)


def item_names(out: Path) -> str:
    return " ".join(json.loads(line)["name"] for line in out.read_text().split("\n")[:-1]) if out.exists() else ""
