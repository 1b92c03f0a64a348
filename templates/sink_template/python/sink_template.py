# SPDX-License-Identifier: Apache-2.0
import urllib.request
from collections.abc import Sequence

import sluice

__version__ = "0.1.0"


class SinkTemplateSettings(sluice.Settings):
    url: str = sluice.setting("Base URL of the API.")
    token: sluice.Secret = sluice.setting("Bearer token for every request.")
    connect: sluice.RetryPolicy = sluice.setting("Retries of the connectivity check.")

    def validate(self) -> None:
        if not self.url.startswith(("http://", "https://")):
            raise sluice.ConfigError("/url", "url must start with http:// or https://")


class SinkTemplate(sluice.ChunkedSink[SinkTemplateSettings]):
    """Posts records to a JSON API."""

    # TODO(connector-author): remove this unless your API ignores an id that it has already stored.
    replay_idempotent = True
    # After a 4xx in `push`, the SDK finds the rejected record. README.md lists the statuses that are retried instead.
    http_errors_reject_records = True
    # Tells `sluice init` that the sink needs JSON payloads, and what to write into a new job.
    job_declaration = """
        start.plugin_config.url = "http://127.0.0.1:8000"
        accepts.objects.wants = ["columns"]
        accepts.changes.wants = ["no_tombstones"]
        # Lets `sluice copy orders.csv sink_template://HOST:PORT --append` reach the sink.
        # url.schemes.sink_template.settings = { url = "http://{address}", token = "{password}" }
    """

    def open(self) -> None:
        sluice.check_connectivity(self.context, self.settings.connect, lambda: self.post([]))

    def push(self, batch: sluice.Batch, records: Sequence[sluice.SinkRecord]) -> None:
        # TODO(connector-author): send the records to your API. Return only when it has stored them all.
        # json() keeps 19.90 exact, as a Decimal. If a client library writes the JSON, give it record.plain_json(), which has floats.
        self.post([{"id": batch.dedup_uuid(record), "data": record.json()} for record in records])

    def post(self, events: Sequence[object]) -> None:
        headers = {"Authorization": f"Bearer {self.settings.token.reveal()}", "Content-Type": "application/json"}
        request = urllib.request.Request(f"{self.settings.url}/events", sluice.to_json(events), headers)
        sluice.urlopen(request, timeout=20).close()
