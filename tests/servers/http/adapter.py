# SPDX-License-Identifier: Apache-2.0
"""http_source against nginx, which serves a growing feed from static files."""
import json

from tests.support import catalogue
from tests.support.catalogue import PASSWORD, run, timed
from tests.support.catalogue_http import Nginx, login

PAGE_ROWS = 1000


class Server(Nginx):
    locations = """
        root www; gzip_types *; access_log access.log;
        location = /linked/0 { gzip on; add_header Link '</linked/0>; rel="first"'; add_header Link '<1>; rel="next"'; }"""

    def publish(self, path, document):
        target = self.directory / "www" / path
        target.parent.mkdir(parents=True, exist_ok=True)
        (self.directory / "staged").write_text(json.dumps(document, ensure_ascii=False))
        (self.directory / "staged").replace(target)


class Source(catalogue.SourceCase):
    plugin, bulk_client, bench_rows = "http_source", "`curl` piped to `jq -c`", 400_000
    duplicates = False

    def url(self, path):
        return f"http://127.0.0.1:{self.server.port}/{path}"

    def create(self):
        self.rows = []
        self.send([])
        return login(self.url(f"{self.name}/0")) | {"poll_interval": "50ms", "records_field": "items",
                                                    "paging": {"type": "url", "field": "next", "tail": True}}

    def send(self, rows):
        first = len(self.rows) // PAGE_ROWS
        self.rows += rows
        last = len(self.rows) // PAGE_ROWS
        for page in range(last, first - 1, -1):
            items = self.rows[page * PAGE_ROWS:(page + 1) * PAGE_ROWS]
            self.server.publish(f"{self.name}/{page}", {"items": items, "next": str(page + 1) if page < last else None})

    def with_tls(self, settings, ca):
        return settings | self.server.tls_settings(ca, f"/{self.name}/0")

    def bulk(self, rows):
        self.send(rows)
        pages = self.url(f"{self.name}/[0-{len(rows) // PAGE_ROWS}]")
        script = 'set -o pipefail; curl -sSf --noproxy "*" -u "$1" "$2" | jq -c ".items[]" > "$3"'
        return timed(lambda: run("bash", "-c", script, "-", f"sluice:{PASSWORD}", pages, self.server.directory / "download"))

    def test_etag_link_and_gzip(self):
        rows = [{"id": n, "text": "row"} for n in range(4)]
        self.connect(self.create())
        self.send(rows[:1])
        self.wait(lambda: f'{self.name}/0 HTTP/1.1" 304' in (self.server.directory / "access.log").read_text(), "a conditional request")
        self.send(rows[1:2])
        self.expect(rows[:2])
        self.server.publish("linked/0", rows[2:3])
        self.server.publish("linked/1", rows[3:])
        self.connect(login(self.url("linked/0")) | {"paging": {"type": "link"}})
        self.expect(rows)
