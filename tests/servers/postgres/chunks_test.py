# SPDX-License-Identifier: Apache-2.0
"""A snapshot requests several chunks at once. SLUICE_TEST_SEED selects the places of the cuts, and the changes during a read."""
import random

from tests.servers.postgres.mirror_case import MirrorCase
from tests.support.command_line import main
from tests.support.faulty_proxy import FaultyProxy
from tests.support.seed import choose_seed

SEED = choose_seed()
ROWS, CHUNK_ROWS = 20_000, 100
PADDING = "x" * 80
# The integer keys are dense, sparse, negative and at both limits.
UNEVEN_KEYS = [-2**63, *range(-150, 150), *range(1000, 9000, 37), *range(2**40, 2**40 + 300), *range(2**63 - 200, 2**63)]


def items(keys, key_type="bigint"):
    return (f"CREATE TABLE items (id {key_type} PRIMARY KEY, v text); INSERT INTO items VALUES "
            + ", ".join(f"('{key}', '{PADDING}')" for key in keys) + ";")


class ChunkCases:
    """For both change sources. A subclass has `chunk_query`, a part of each chunk's statement."""

    def delay_source(self, job, on_data):
        proxy = self.enterContext(FaultyProxy(round_trip_ms=20, chunk_bytes=65536))
        job.capture = proxy.reroute(job.capture)
        proxy.before_forwarding = on_data
        return proxy

    def count_queries(self, job):
        """Returns a list that gets the number of chunks in each request."""
        requests = []
        self.delay_source(job, lambda _link, data: self.chunk_query in data and requests.append(data.count(self.chunk_query)))
        return requests

    def test_chunks_share_a_request(self):
        job = self.job(items(range(ROWS)), snapshot_chunk_rows=CHUNK_ROWS)
        requests = self.count_queries(job)
        job.start().converges("items")
        self.assertGreaterEqual(sum(requests), ROWS / CHUNK_ROWS)
        self.assertLess(len(requests), ROWS / CHUNK_ROWS / 4)
        self.assertLess(job.records(), ROWS + CHUNK_ROWS)

    def test_a_rate_limit_reads_one_chunk_at_a_time(self):
        job = self.job(items(range(1000)), snapshot_chunk_rows=CHUNK_ROWS, snapshot_rows_per_second=100_000)
        requests = self.count_queries(job)
        job.start().converges("items")
        self.assertEqual(set(requests), {1})

    def test_uneven_keys_are_read_once(self):
        for key_type in ("bigint", "varchar(30)"):
            with self.subTest(key_type):
                job = self.job(items(UNEVEN_KEYS, key_type), snapshot_chunk_rows=7).start()
                job.converges("items")
                self.assertLess(job.records(), len(UNEVEN_KEYS) + 7)

    def test_rows_that_outgrow_a_request(self):
        job = self.job(items(range(4000)) + "UPDATE items SET v = repeat(md5(concat(id)), 1000) WHERE id BETWEEN 2000 AND 2700",
                       snapshot_chunk_rows=CHUNK_ROWS).start()
        job.converges("items")
        self.assertLess(job.records(), 4000 + CHUNK_ROWS)

    def test_cuts_and_changes_during_the_read(self):
        chance = random.Random(SEED)
        job = self.job(items(range(ROWS)), snapshot_chunk_rows=CHUNK_ROWS)
        places = sorted(chance.sample(range(ROWS // 10, ROWS * 9 // 10), 4))
        rows, readers = 0, set()

        def cut(link, data):
            nonlocal rows
            if self.chunk_query in data:
                readers.add(link)
            rows += data.count(PADDING.encode()) if link in readers else 0
            if places and link in readers and rows > places[0]:
                del places[0]
                link.reset()

        def change():
            key, other = chance.randrange(ROWS), chance.randrange(ROWS)
            job.source(f"UPDATE items SET v = '{other} {PADDING}' WHERE id % 97 = {key % 97}; DELETE FROM items WHERE id = {other};"
                       f"UPDATE items SET id = {other} WHERE id = {key}")
            return not places and job.state(job.source_key, "items") == "streaming"

        self.delay_source(job, cut)
        job.start().wait(change, "the cuts and the end of the snapshot")
        job.converges("items")


class Chunks(ChunkCases, MirrorCase):
    chunk_query = b'COPY (SELECT "id", "v"'

    def test_names_that_the_search_for_range_ends_uses(self):
        job = self.job("""CREATE TABLE ends (place int, k0 text COLLATE "C", t int, e int, ends int, PRIMARY KEY (k0, place, t, e, ends));
            INSERT INTO ends SELECT n % 7, n % 11, n, n, n FROM generate_series(1, 500) n""", ["ends"], snapshot_chunk_rows=5).start()
        job.converges("ends")
        self.assertLess(job.records(), 505)


if __name__ == "__main__":
    main()
