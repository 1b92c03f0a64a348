# SPDX-License-Identifier: Apache-2.0
"""The values that clickhouse_sink writes to `id_column`."""
import json

from tests.compat.states.sample import SinkSample
from tests.support.catalogue import ndjson
from tests.support.catalogue_http import login

USES_ADAPTER = True


class Rows(SinkSample):
    plugin, file = "clickhouse_sink", "clickhouse_sink.json"

    def create(self):
        self.server.query(f"CREATE TABLE {self.target} (id Int32, text String, record_id String) ENGINE = ReplacingMergeTree ORDER BY record_id")
        return login(f"http://127.0.0.1:{self.server.port}") | {"table": self.target, "id_column": "record_id"}

    def select(self, columns):
        return [json.loads(line) for line in self.server.query(f"SELECT {columns} FROM {self.target} FINAL FORMAT JSONEachRow").splitlines()]

    def record(self):
        self.deliver(self.create(), early=True)
        self.freeze(rows=self.select("*"))

    def test_repeated_rows_replace_the_frozen_ones(self):
        settings = self.create()
        self.server.query(f"INSERT INTO {self.target} FORMAT JSONEachRow", ndjson(self.thaw()["rows"]))
        self.deliver(settings)
        self.assertCountEqual(self.select("id, text"), self.ALL)
