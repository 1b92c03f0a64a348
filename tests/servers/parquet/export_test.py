# SPDX-License-Identifier: Apache-2.0
"""One Parquet file gets the columns that its late rows need. Usage: export_test.py BUILD_DIR [unittest arguments]"""
from datetime import UTC, datetime

import pyarrow.parquet as pq

from tests.servers.parquet.lake import LakeTest, settings
from tests.support.command_line import main
from tests.support.connector_files import connector

GROUP_ROWS = 180  # with their padding, they exceed a row group
PADDING = "x" * 100_000


class Export(LakeTest):
    def deploy(self, topic):
        self.daemon.deploy("out", connector("out", "file_sink", topic, config=settings(path="../t.parquet", export="parquet")))

    def export(self, *rows):
        """Fills a row group with each row. Returns the file's distinct rows, and the inexact columns."""
        self.add_lines(row | {"n": GROUP_ROWS * index + n, "pad": PADDING} for index, row in enumerate(rows) for n in range(GROUP_ROWS))
        self.source()
        self.deploy("s/t")
        self.drain()
        self.deploy("s/empty")  # an export cannot resume
        self.daemon.start()
        self.wait(lambda: self.daemon.serving(["out"]), "the sink")
        inexact = self.daemon.post("connectors/out/actions/finish_export")["inexact"]
        self.assertEqual(self.daemon.post("connectors/out/actions/finish_export")["inexact"], inexact)
        file = self.root / "t.parquet"
        self.assertGreaterEqual(pq.ParquetFile(file).num_row_groups, len(rows))
        self.assertEqual(self.db.execute(f"SELECT n FROM '{file}' WHERE pad = ?", [PADDING]).fetchall(), [(n,) for n in range(GROUP_ROWS * len(rows))])
        stored = pq.read_table(file).drop_columns(["n", "pad"]).to_pylist()
        self.assertEqual(stored, [row for row in stored[::GROUP_ROWS] for _ in range(GROUP_ROWS)])
        return stored[::GROUP_ROWS], inexact

    def test_scalars_widen_and_misfits_keep_their_originals(self):
        rows, inexact = self.export({"price": 10, "at": "2024-03-01", "late": None, "count": 1},
                                    {"price": 19.99, "at": "2024-03-01T08:00:00Z", "late": True, "count": 2},
                                    {"price": 3, "new": "01067", "count": "many"})
        empty = dict.fromkeys(("at", "late", "new", "count", "_sluice_original_count"))
        self.assertEqual(rows, [empty | {"price": 10.0, "at": datetime(2024, 3, 1, tzinfo=UTC), "count": 1},
                                empty | {"price": 19.99, "at": datetime(2024, 3, 1, 8, tzinfo=UTC), "late": True, "count": 2},
                                empty | {"price": 3.0, "new": "01067", "_sluice_original_count": "many"}])
        self.assertEqual(inexact, ["count"])

    def test_nested_values_widen(self):
        first = {"items": [{"price": 1}, None], "tags": [None], "none": [], "options": {}, "user": {"id": 7, "home": None}}
        second = {"items": [{"price": 1.5, "note": "é"}], "tags": [3], "none": [{"a": 1}], "options": {"on": True}, "user": {"id": 8, "home": {"zip": [1]}}}
        rows, inexact = self.export(first, second)
        self.assertEqual(rows, [first | {"items": [{"price": 1.0, "note": None}, None], "options": {"on": None}}, second])
        self.assertEqual(inexact, [])


if __name__ == "__main__":
    main()
