# SPDX-License-Identifier: Apache-2.0
from collections.abc import Sequence

import sluice

__version__ = "0.1.0"


class SinkTemplateSettings(sluice.HttpApiSettings):
    """The base class declares `url`, the logins, TLS, the proxy and the request limit."""

    connect: sluice.RetryPolicy = sluice.setting("Retries of the connectivity check.", default=sluice.RetryPolicy(max_attempts=3))


class SinkTemplate(sluice.ChunkedSink[SinkTemplateSettings]):
    """Posts records to a JSON API."""

    # TODO(connector-author): remove this unless your API ignores an id that it has already stored.
    replay_idempotent = True
    # Tells `sluice init` that the sink needs JSON payloads, and what to write into a new job.
    job_declaration = """
        start.plugin_config.url = "http://127.0.0.1:8091"
        accepts.objects.wants = ["columns"]
        accepts.changes.wants = ["no_tombstones"]
        # Lets `sluice copy orders.csv sink_template://HOST:PORT --append` reach the sink.
        # url.schemes.sink_template.settings = { url = "http://{address}", token = "{password}" }
    """

    def connect(self) -> None:
        # The SDK runs this as the connectivity check, with the RetryPolicy above.
        self.api = sluice.HttpApi(self.settings, self.context)
        self.api.post("/events", [])

    def push(self, batch: sluice.Batch, records: Sequence[sluice.SinkRecord]) -> None:
        # TODO(connector-author): send the records to your API. Return only when it has stored them all.
        # row() keeps 19.90 exact, as a Decimal. If a client library writes the JSON, give it record.plain_row(), which has floats.
        # To replace and delete rows instead, use record.key_id() as the id. The manual's reference/python.md has a recipe.
        # The event's time keeps a backlog on its own day.
        self.api.post("/events", [{"id": batch.dedup_uuid(record), "time_us": record.event_time_us, "data": record.row()} for record in records])
