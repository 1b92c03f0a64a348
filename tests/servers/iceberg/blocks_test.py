# SPDX-License-Identifier: Apache-2.0
"""iceberg_sink with row blocks. A twin with a transform gets the same rows as records, and pyiceberg compares their tables."""
import json
import random
import re
import subprocess
import unittest
import zlib

from tests.bench import iceberg as benchmark
from tests.bench.tables.costs import peak_mib, process_tree
from tests.servers.iceberg.job import LakeJob, SinkCase
from tests.servers.iceberg.servers import PYTHON, CommitProxy, LakeTable, shared_catalog
from tests.servers.postgres.mirror_case import shared_server
from tests.support.command_line import BUILD, SOURCE, main
from tests.support.connector_files import connector_file
from tests.support.seed import choose_seed

SEED = choose_seed()
ROWS = 20_000
AS_RECORDS = 'batching.flush_interval = "2s"\ntransforms = [{ type = "add_fields", fields = { "$headers.twin" = "1" } }]'
IN_PARTS = 'batching.flush_interval = "2s"\nbatching.max_records = 2999\n'
COMPARE = """import json, sys
from pyiceberg.catalog.rest import RestCatalog
from sluice_iceberg.arrays import to_tuples
settings = json.loads(sys.argv[1])
catalog = RestCatalog("lake", uri=settings["url"], **{name.replace("_", "-"): value for name, value in settings.items() if name.startswith("s3.")})
for name in sys.argv[2:]:
    tables = [catalog.load_table((settings["namespace"] + suffix, name)) for suffix in ("", "_twin")]
    assert tables[0].schema().fields == tables[1].schema().fields, tables
    own, twin = (sorted(map(repr, to_tuples(table.scan().to_arrow()))) for table in tables)
    assert own == twin, (name, len(own), len(twin), sorted(set(own) ^ set(twin))[:4])
    print(len(own))
"""


def python(*arguments):
    return subprocess.check_output([PYTHON, *arguments], text=True, cwd=SOURCE, env={
        "PATH": f"{BUILD}/bin", "PYTHONPATH": f"{SOURCE}/sdk/python:{SOURCE}/connectors/sinks/iceberg_sink", "AWS_EC2_METADATA_DISABLED": "true"})


def equal_rows(namespace, *tables):
    return list(map(int, python("-c", COMPARE, json.dumps(shared_catalog().settings(namespace)), *tables).split()))


def block_rows(daemon, key):
    return sum(map(float, re.findall(rf'^(?=.*block_rows_total).*"{key}".* (\S+)$', daemon.request("GET", "/metrics"), re.M)))


def twin_file(namespace, topics, **settings):
    return connector_file("twin", "iceberg_sink", topics, AS_RECORDS, **shared_catalog().settings(f"{namespace}_twin"), **settings)


def crash_after(daemon, proxy, commits):
    """Kills the daemon when the catalog has taken that many commits, before the sink learns of the last."""
    def crash(forward):
        forward()
        daemon.kill()

    proxy.faults += [lambda forward: forward()] * (commits - 1) + [crash]


class Cells(unittest.TestCase):
    def test_a_block_gives_the_values_of_its_records_or_is_declined(self):
        python("-m", "tests.servers.iceberg.block_inputs", str(SEED))


class Drafts(unittest.TestCase):
    def test_encoded_rows_follow_later_changes(self):
        python("-m", "tests.servers.iceberg.draft_inputs", str(SEED))


class Append(SinkCase):
    def test_a_bad_row_and_a_crash_inside_a_block(self):
        rng, count = random.Random(SEED), 2 * ROWS
        bad = rng.randrange(ROWS, count)
        self.daemon.write("rows.csv", "id,small,price,ok,day,note\n" + "".join(
            f'{n},{1 << 40 if n == bad else rng.choice(["", rng.randrange(-999, 999)])},{rng.uniform(-99, 99):.2f},{rng.choice(["true", "false", ""])},'
            f'2024-02-{rng.randint(10, 29)},"é,""{rng.random()}"\n' for n in range(count)))
        self.daemon.deploy("rows", connector_file("rows", "file_source", 'topic = "events"', paths=[f"{self.daemon.root}/rows.csv"], format="csv",
                                                  **{"csv.infer_types": True}))
        settings = {"columns.small": "int", "native_types": False}
        proxy = self.enterContext(CommitProxy())
        crash_after(self.daemon, proxy, 2)
        self.deploy(IN_PARTS + "batching.max_unacked_records = 5998", url=proxy.url, **settings)
        self.daemon.spawn()
        self.wait(lambda: not self.daemon.running() and self.daemon.unlocked(), "the crash")
        self.assertIn(int(self.table.snapshot()["summary"]["total-records"]), range(1, ROWS))
        self.daemon.deploy("twin", twin_file(self.namespace, 'topic = "events"', **settings))
        self.start(IN_PARTS, **settings)
        tables = self.table, LakeTable(f"{self.namespace}_twin", "events")
        self.wait(lambda: all(int(table.snapshot()["summary"]["total-records"]) >= count - 1 for table in tables), "both sinks")
        self.settle()
        self.assertEqual(equal_rows(self.namespace, "events"), [count - 1])
        self.assertEqual((self.dead_letters(), block_rows(self.daemon, "twin")), (1, 0))
        self.assertGreater(block_rows(self.daemon, "lake"), count / 4)

    def test_encoded_rows_survive_a_refused_commit_and_a_new_column(self):
        def append(name, header, first, count, *more):
            self.daemon.write(name, f"{header}\n" + "".join(",".join([str(n), f"n{n:01000}", *more]) + "\n" for n in range(first, first + count)))
            self.daemon.deploy(name, connector_file(name, "file_source", 'topic = "events"', paths=[f"{self.daemon.root}/{name}"], format="csv"))
            self.daemon.command("reload")
            self.wait(lambda: any(topic["partitions"][0]["next_offset"] == first + count for topic in self.daemon.get("topics")["topics"]), "the source")

        proxy = self.enterContext(CommitProxy())
        proxy.faults.append(lambda _forward: (503, b"{}"))
        self.start(f'batching.flush_interval = "1h"\nbatching.max_unacked_records = {ROWS}', url=proxy.url)
        append("first", "id,note", 0, 2 * ROWS - 100)
        append("second", "id,note,more", 2 * ROWS - 100, 100, "x")
        self.settle()
        self.assertEqual(json.loads(self.table.engine("checksum", "id,note")), [2 * ROWS, sum(zlib.crc32(f"{n},n{n:01000}".encode()) for n in range(2 * ROWS))])
        self.assertEqual((self.table.data_objects(), list(self.table.columns())), (2, ["id", "note", "more"]))


class Mirror(unittest.TestCase):
    def setUp(self):
        self.job = self.enterContext(LakeJob(shared_server()))
        self.job.capture["tables"] = ["public.*"]
        self.job.sink["native_types"] = True
        self.job.sink_options = IN_PARTS

    def create(self, name, rows, key=True):
        self.job.source(f"""SELECT setseed({SEED % 1000 / 1000}); CREATE TABLE {name} AS SELECT i AS id, nullif(random() < 0.5, i % 3 = 0) AS ok,
            CASE WHEN i % 9 = 0 THEN 'NaN' ELSE random() END AS d, random()::real AS f, (random() * 1e6 - 5e5)::numeric(12, 2) AS price,
            to_timestamp(random() * 4e9 - 2e9) AS at, date '2024-01-01' + i AS day, E'é"\\n' || i AS note, int4send(i) AS b, md5(i::text)::uuid AS u,
            jsonb_build_object('a', i) AS j, ARRAY[i, NULL] AS list FROM generate_series(1, {rows}) i;
            ALTER TABLE {name} {"ADD PRIMARY KEY (note, id)" if key else "REPLICA IDENTITY FULL"}""")

    def compare(self, *tables):
        job = self.job
        job.daemon.deploy("twin", twin_file(job.name, job.sink_topics, mode="cdc", native_types=True))
        job.reload()
        job.settle()
        job.wait(lambda: job.daemon.status("twin")["partitions"] and all(
            part["committed_next"] == job.topic_ends()[part["topic"]] for part in job.daemon.status("twin")["partitions"]), "the twin")
        self.assertEqual(equal_rows(job.name, *tables), [job.source(f"SELECT count(*) FROM {table}")[0][0] for table in tables])
        self.assertEqual(block_rows(job.daemon, "twin"), 0)

    def test_snapshots_and_reloads_with_and_without_a_key(self):
        self.create("keyed", 2000)
        self.create("keyless", 2000, key=False)
        self.job.start().settle()
        self.assertGreater(block_rows(self.job.daemon, "mirror"), 3900)
        for table in "keyed", "keyless":
            self.job.snapshot(table)
            self.job.source(f"UPDATE {table} SET price = 1 WHERE id % 45 = 0; DELETE FROM {table} WHERE id % 99 = 0")
        self.compare("keyed", "keyless")
        self.job.converges("keyed", "keyless")

    def test_a_misfit_and_a_crash_inside_a_block(self):
        job, proxy = self.job, self.enterContext(CommitProxy())
        self.create("items", ROWS, key=False)  # a key would hide repeated rows
        job.source("UPDATE items SET price = 'NaN', at = 'infinity' WHERE id = 7; UPDATE items SET ok = NULL WHERE id BETWEEN 100 AND 5000")
        job.sink_options += "enabled = false"
        job.start().wait(lambda: job.state("capture", "items") == "streaming", "the snapshot")
        job.daemon.stop()
        crash_after(job.daemon, proxy, 2)
        job.sink_options = IN_PARTS + "batching.max_unacked_records = 2999"
        job.sink["url"] = proxy.url
        job.daemon.deploy_all(job.files())
        job.daemon.spawn().wait(300)
        self.assertIn(int(job.table("items").snapshot()["summary"]["total-records"]), range(1, ROWS))
        job.daemon.kill()
        job.sink_options = IN_PARTS
        job.start()
        self.compare("items")
        self.assertGreater(block_rows(job.daemon, "mirror"), ROWS / 4)
        self.assertIn("_sluice_original_price", job.table("items").columns())


class Memory(unittest.TestCase):
    def test_a_first_load_needs_less_than_200_mib(self):
        with benchmark.Mirror(BUILD, shared_server(), "memory", 1_000_000) as mirror:
            mirror.start()
            peak = max(map(peak_mib, process_tree(mirror.daemon.process.pid)[1:]))
            mirror.check_equal()
            self.assertLess(peak, 200)
            self.assertLessEqual(mirror.table.data_objects(), 3)


if __name__ == "__main__":
    main()
