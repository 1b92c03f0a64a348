# SPDX-License-Identifier: Apache-2.0
"""A snapshot requests several chunks at once."""
from tests.servers.mysql_cdc.job import CaptureCase
from tests.servers.postgres.chunks_test import CHUNK_ROWS, ROWS, UNEVEN_KEYS, ChunkCases, items
from tests.servers.postgres.snapshot_only_test import run_once
from tests.support.command_line import main


class Chunks(ChunkCases, CaptureCase):
    chunk_query = b"`items` FORCE INDEX"

    def test_a_one_time_read_shares_requests(self):
        job = self.job(items(range(ROWS)) + "ANALYZE TABLE items", snapshot_chunk_rows=CHUNK_ROWS, snapshot_only=True)
        requests = self.count_queries(job)
        run_once(job)
        self.assertEqual(job.differences("items"), "")
        self.assertGreaterEqual(sum(requests), ROWS / CHUNK_ROWS)
        self.assertLess(len(requests), ROWS / CHUNK_ROWS / 4)

    def test_a_one_time_read_of_uneven_keys(self):
        for keys, key_type in ((UNEVEN_KEYS, "bigint"), (range(256), "tinyint unsigned"), (range(2**63 - 99, 2**63 + 99), "bigint unsigned")):
            with self.subTest(key_type):
                job = self.job(items(keys, key_type) + "ANALYZE TABLE items", snapshot_chunk_rows=7, snapshot_only=True)
                self.assertIn(f"`items` is complete: {len(keys)} rows", run_once(job))
                self.assertEqual(job.differences("items"), "")


if __name__ == "__main__":
    main()
