# SPDX-License-Identifier: Apache-2.0
"""A throw-away daemon on the Kafka back end."""
from typing import Any

from tests.support.daemon import ApiError, Daemon


class Worker(Daemon):
    def use_kafka(self, address: str, name: str, node: str = "a", settings: str = "") -> None:
        """Workers with the same `name` share their work. Their topics start with `<name>.`."""
        embedded = self.config.read_text().split("[backend]")[0]
        self.config.write_text(f'{embedded}[backend]\ntype = "kafka"\nbrokers = ["{address}"]\nname = "{name}"\nnode = "{node}"\n'
                               f'topic_prefix = "{name}."\n{settings}\n')

    def api(self, path: str, body: dict[str, object] | None = None) -> dict[str, Any]:
        """Sends a GET unless there is a body. Returns an error response too, and {} while the daemon is not listening."""
        try:
            return dict(self.get(path) if body is None else self.post(path, **body))
        except ApiError as error:
            return error.problem
        except OSError:
            return {}
