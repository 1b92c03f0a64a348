# SPDX-License-Identifier: Apache-2.0
"""The SDK's cases, for pytest. sink_test.py passes the settings of a bucket."""
import json
import os
from datetime import UTC, datetime
from decimal import Decimal

import deltalake
import pyarrow
import pytest
from delta_sink import DeltaSink
from sluice import Record
from sluice.table_schema import schema_header
from sluice.testing import SinkConformance, SinkDriver

SETTINGS = json.loads(os.environ["DELTA_SETTINGS"])
OPTIONS = {f"aws_{name}": value for name, value in SETTINGS["s3"].items()} | {"allow_http": "true"}


class TestConformance(SinkConformance):
    connector = DeltaSink
    server_setting = "s3.endpoint"

    def setup_method(self):
        self.table = os.urandom(6).hex()

    def config(self):
        return SETTINGS | {"table": self.table}

    def url(self):
        return f"{SETTINGS['url']}/{self.table}"

    def stored(self):
        if not deltalake.DeltaTable.is_deltatable(self.url(), OPTIONS):
            return []
        return sorted(deltalake.DeltaTable(self.url(), storage_options=OPTIONS).to_pyarrow_table()["n"].to_pylist())

    def test_a_later_description_does_not_type_earlier_rows(self):
        with SinkDriver(DeltaSink, self.config()) as driver:
            driver.write(Record({"n": value}, headers=[schema_header({"n": kind})]) for value, kind in (("007", "string"), (8, "int64")))
            driver.flush()
        assert self.stored() == ["007", "8"]

    def test_a_column_of_another_writer_does_not_cast_waiting_rows(self):
        with SinkDriver(DeltaSink, self.config()) as ours, SinkDriver(DeltaSink, self.config()) as other:
            ours.write([Record({"n": "7"}), Record({"n": "007"})])
            other.write([Record({"n": 7})])
            other.flush()
            with pytest.raises(Exception, match="another writer made the column n"):
                ours.flush()
        assert self.stored() == [7]

    def test_waiting_rows_follow_a_column_that_another_writer_has_widened(self):
        with SinkDriver(DeltaSink, self.config()) as ours, SinkDriver(DeltaSink, self.config()) as other:
            ours.write([Record({"n": 7}), Record({"n": 8})])
            other.write([Record({"n": 1.5})])  # the same offset as 7
            other.flush()
            ours.flush()
        assert self.stored() == [1.5, 8]

    def test_a_widening_keeps_a_row_that_another_writer_adds_meanwhile(self, monkeypatch):
        write = deltalake.write_deltalake
        with SinkDriver(DeltaSink, self.config()) as driver:
            def overtaken(*arguments, **options):
                monkeypatch.undo()
                write(self.url(), pyarrow.table({"n": [99]}), mode="append", storage_options=OPTIONS)
                write(*arguments, **options)

            driver.write([Record({"n": 10})])
            driver.flush()
            driver.write([Record({"n": 19.99})])
            monkeypatch.setattr(deltalake, "write_deltalake", overtaken)
            with pytest.raises(Exception, match="CommitFailed"):
                driver.flush()
            driver.flush()
        assert self.stored() == [10, 19.99, 99]

    def test_a_crash_between_the_rewrite_and_the_append_keeps_the_offsets(self, monkeypatch):
        write = deltalake.write_deltalake

        def crashes(table, *arguments, **options):
            monkeypatch.undo()
            write(table, *arguments, **options)
            table.create_checkpoint()
            raise OSError("killed")

        with SinkDriver(DeltaSink, self.config()) as old, SinkDriver(DeltaSink, self.config()) as new:
            old.write([Record({"n": 10})])
            new.write([Record({"n": 10}), Record({"n": 19.99})])
            old.flush()
            monkeypatch.setattr(deltalake, "write_deltalake", crashes)
            with pytest.raises(Exception, match="killed"):
                new.flush()
            assert self.stored() == [10]
            new.flush()
        assert self.stored() == [10, 19.99]

    @pytest.mark.parametrize("flushes", [False, True])
    @pytest.mark.parametrize(("first", "second", "expected"), [
        ((1, "int16"), (70_000, "int32"), [1, 70_000]),
        ((1, "int32"), ("1.25", "decimal(5,2)"), [1, Decimal("1.25")]),
        (("123.5", "decimal(4,1)"), ("1.25", "decimal(3,2)"), [Decimal("1.25"), Decimal("123.5")]),
        ((0.5, "float"), (1e300, "double"), [0.5, 1e300]),
        ((2**53 + 1, None), (19.99, None), [Decimal("19.99"), 2**53 + 1]),
        ((1, None), (2**70, None), [1, 2**70]),
        (("2026-03-25", None), ("2026-03-25T10:00:00", None), [datetime(2026, 3, 25), datetime(2026, 3, 25, 10)]),
        (("2026-03-25", None), ("2026-03-25T10:00:00Z", None), [datetime(2026, 3, 25, tzinfo=UTC), datetime(2026, 3, 25, 10, tzinfo=UTC)])])
    def test_a_wider_column_keeps_both_values(self, first, second, expected, flushes):
        with SinkDriver(DeltaSink, self.config()) as driver:
            for value, kind in first, second:
                driver.write([Record({"n": value}, headers=[schema_header({"n": kind})] if kind else [])])
                if flushes:
                    driver.flush()
            driver.flush()
        assert self.stored() == expected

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
