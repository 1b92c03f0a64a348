# SPDX-License-Identifier: Apache-2.0
"""meilisearch_sink, read through the REST API. Each destination has a server, because the sink's state has a fixed index."""
import atexit
from decimal import Decimal
from pathlib import Path

from sluice.mirror_conformance import Destination, Row
from tests.servers.meilisearch.server import Meilisearch
from tests.support.catalogue import PASSWORD

BLOCKED = "blocked"


class Adapter(Destination):
    plugin = "meilisearch_sink"

    def __init__(self, name: str, directory: Path) -> None:
        super().__init__(name, directory)
        self.server = Meilisearch(directory)
        atexit.register(self.server.stop)
        self.server.start()

    def settings(self) -> dict[str, object]:
        return {"url": self.server.url, "token": PASSWORD}

    def tables(self) -> list[str]:
        return self.server.created_indexes()

    def rows(self, table: str) -> list[Row]:
        documents = self.server.call("GET", f"indexes/{table}/documents?limit=100000", parse_float=Decimal)["results"]
        return [{name: value for name, value in document.items() if name != "_sluice_id"} for document in documents]

    def drop(self, table: str) -> None:
        self.server.run_task("DELETE", f"indexes/{table}")

    def delete_row(self, table: str, key: int) -> None:
        self.server.run_task("DELETE", f"indexes/{table}/documents/{key}")

    def block(self, table: str) -> None:
        """Swaps in a copy whose primary key is not the table's."""
        self.server.run_task("POST", "indexes", {"uid": BLOCKED, "primaryKey": "n"})
        self.server.run_task("POST", f"indexes/{BLOCKED}/documents", self.rows(table))
        self.unblock(table)

    def unblock(self, table: str) -> None:
        self.server.run_task("POST", "swap-indexes", [{"indexes": [table, BLOCKED]}])
