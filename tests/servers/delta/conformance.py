# SPDX-License-Identifier: Apache-2.0
"""The SDK's cases, for pytest. sink_test.py passes the settings of a bucket."""
import json
import os

import deltalake
import pytest
from delta_sink import DeltaSink
from sluice import Record
from sluice.table_schema import schema_header
from sluice.testing import SinkConformance, SinkDriver

SETTINGS = json.loads(os.environ["DELTA_SETTINGS"])


class TestConformance(SinkConformance):
    connector = DeltaSink
    server_setting = "s3.endpoint"

    def setup_method(self):
        self.table = os.urandom(6).hex()

    def config(self):
        return SETTINGS | {"table": self.table}

    def stored(self):
        url, options = f"{SETTINGS['url']}/{self.table}", {f"aws_{name}": value for name, value in SETTINGS["s3"].items()} | {"allow_http": "true"}
        if not deltalake.DeltaTable.is_deltatable(url, options):
            return []
        return sorted(deltalake.DeltaTable(url, storage_options=options).to_pyarrow_table()["n"].to_pylist())

    def test_a_later_description_does_not_type_earlier_rows(self):
        with SinkDriver(DeltaSink, self.config()) as driver:
            driver.write(Record({"n": value}, headers=[schema_header({"n": kind})]) for value, kind in (("007", "string"), (8, "int64")))
            driver.flush()
        assert self.stored() == ["007", "8"]

    def test_a_column_of_another_writer_does_not_cast_waiting_rows(self):
        with SinkDriver(DeltaSink, self.config()) as ours, SinkDriver(DeltaSink, self.config()) as other:
            ours.write([Record({"n": 7}), Record({"n": 1.5})])
            other.write([Record({"n": 7})])
            other.flush()
            with pytest.raises(Exception, match="another writer made the column n"):
                ours.flush()
        assert self.stored() == [7]

    def test_a_commit_of_an_earlier_owner_is_not_repeated(self, monkeypatch):
        write = deltalake.write_deltalake
        with SinkDriver(DeltaSink, self.config()) as old, SinkDriver(DeltaSink, self.config()) as new:
            def overtaken(*arguments, **options):
                monkeypatch.undo()
                old.flush()
                write(*arguments, **options)

            old.write(map(self.record, range(3)))
            new.write(map(self.record, range(5)))
            monkeypatch.setattr(deltalake, "write_deltalake", overtaken)
            with pytest.raises(Exception, match="CommitFailed"):
                new.flush()
            new.flush()
        assert self.stored() == list(range(5))
