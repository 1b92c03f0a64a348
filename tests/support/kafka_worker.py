# SPDX-License-Identifier: Apache-2.0
"""A throw-away daemon on the Kafka back end."""
import contextlib
import http.client
import json
from typing import Any

from tests.support.postgres_mirror import Sluice


class Worker(Sluice):
    def use_kafka(self, address: str, name: str, node: str = "a", settings: str = "") -> None:
        """Workers with the same `name` share their work. Their topics start with `<name>.`."""
        embedded = self.config.read_text().split("[backend]")[0]
        self.config.write_text(f'{embedded}[backend]\ntype = "kafka"\nbrokers = ["{address}"]\nname = "{name}"\nnode = "{node}"\n'
                               f'topic_prefix = "{name}."\n{settings}\n')

    def api(self, path: str, body: object = None, method: str = "POST") -> dict[str, Any]:
        """Sends a GET unless there is a body. Returns {} while the daemon is not listening."""
        try:
            port = int((self.directory / "data/http.port").read_text())
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
                if body is None:
                    connection.request("GET", f"/api/v1/{path}")
                else:
                    connection.request(method, f"/api/v1/{path}", json.dumps(body),
                                       {"X-Sluice-Request": "1", "Content-Type": "application/json"})
                return dict(json.load(connection.getresponse()))
        except OSError:
            return {}

    def stop(self) -> int:
        assert self.process
        self.process.terminate()
        return self.process.wait(timeout=60)
