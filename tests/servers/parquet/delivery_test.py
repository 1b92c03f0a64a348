# SPDX-License-Identifier: Apache-2.0
"""Parquet through kills and through MinIO. Usage: delivery_test.py BUILD_DIR [unittest arguments]"""
import json
import random
import tempfile

import pyarrow as pa
import pyarrow.parquet as pq

from tests.servers.parquet.lake import LakeTest, settings
from tests.support.command_line import main
from tests.support.connector_files import connector
from tests.support.minio_server import SECRET, USER, Minio, isolate_from_aws
from tests.support.seed import choose_seed
from tests.support.waiting import wait_for

KILLS = 8
ROWS_PER_KILL = 600


class Delivery(LakeTest):
    @classmethod
    def setUpClass(cls):
        isolate_from_aws()
        cls.server = Minio(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="sluice-parquet-")))
        cls.addClassCleanup(cls.server.kill)
        cls.addClassCleanup(cls.server.s3.close)
        cls.server.start()

    def bucket(self, name):
        self.server.s3.create_bucket(Bucket=name)
        return {"url": self.server.endpoint, "bucket": name, "aws": {"access_key_id": USER, "secret_access_key": SECRET}}

    def keys(self, bucket):
        pages = self.server.s3.get_paginator("list_objects_v2").paginate(Bucket=bucket, Prefix="t/")
        return [entry["Key"] for page in pages for entry in page.get("Contents", [])]

    def write_through_kills(self, count_files, **config):
        """Each kill follows a new file, when the others of its upload are usually still missing."""
        seed = choose_seed()
        rng = random.Random(seed)
        self.source()
        self.sink(flush="0s", path_template="t/g={field.g}", parquet={"row_group_size": "1KiB"}, **config)
        for kill in range(KILLS):
            self.add_lines({"id": kill * ROWS_PER_KILL + n, "g": rng.randrange(12), f"new{kill}": n} for n in range(ROWS_PER_KILL))
            wanted = count_files() + rng.randrange(1, 8)
            self.daemon.spawn()
            wait_for(lambda wanted=wanted: count_files() >= wanted, "new files", interval=0.001)
            self.daemon.kill()
        self.drain()

    def assert_each_row_once(self):
        total = KILLS * ROWS_PER_KILL
        self.assertEqual(self.query(f"SELECT count(*), count(DISTINCT id), count(new{KILLS - 1}) FROM lake"), [(total, total, ROWS_PER_KILL)])

    def test_no_duplicates_in_a_local_directory(self):
        self.write_through_kills(lambda: len(self.files()))
        self.assert_each_row_once()
        self.assertEqual(list((self.root / "lake").rglob("*.tmp")), [])

    def test_no_duplicates_in_a_bucket(self):
        self.write_through_kills(lambda: len(self.keys("kills")), directory=None, **self.bucket("kills"))
        (self.root / "lake").mkdir()
        for number, key in enumerate(self.keys("kills")):
            (self.root / f"lake/{number}.parquet").write_bytes(self.server.s3.get_object(Bucket="kills", Key=key)["Body"].read())
        self.assert_each_row_once()

    def test_s3_source_resumes_and_names_a_truncated_object(self):
        total = 24_000
        self.daemon.deploy("in", connector("in", "s3_source", "s/t", "batching.max_records = 300", settings(**self.bucket("reads"))))
        self.daemon.deploy("out", connector("out", "file_sink", "s/t", config='path = "../rows"\nformat = "raw"'))
        # The first row group is too large to be fetched in one piece.
        table = pa.table({"id": range(total), "pad": [f"{n:01000}" for n in range(total)]})
        pq.write_table(table, self.root / "big", row_group_size=19_000, compression="none")
        whole = (self.root / "big").read_bytes()
        self.server.s3.put_object(Bucket="reads", Key="a-truncated", Body=whole[:100_000])
        self.server.s3.put_object(Bucket="reads", Key="b-whole", Body=whole)
        for share in (0.1, 0.8):
            self.daemon.start()
            self.wait(lambda share=share: self.daemon.delivered("out") > total * share, "progress")
            self.daemon.kill()
        self.daemon.start()
        self.wait(lambda: self.daemon.delivered("out") >= total, "all rows")
        problem = self.wait(lambda: [each for each in self.daemon.status("in")["conditions"] if each["code"] == "s3.unreadable"], "a condition")
        self.assertEqual([(each["subject"], "truncated, still" in each["text"]) for each in problem], [("a-truncated", True)])
        self.assertEqual(self.daemon.stop(), 0)
        self.assertTrue([json.loads(line) for line in (self.root / "rows").read_text().splitlines()] == table.to_pylist())


if __name__ == "__main__":
    main()
