# SPDX-License-Identifier: Apache-2.0
"""s3_sink writes the same Parquet files from row blocks as from records. Usage: blocks_test.py BUILD_DIR [unittest arguments]"""
import json
from decimal import Decimal

from tests.servers.parquet.lake import LakeTest, settings
from tests.support.command_line import main
from tests.support.connector_files import connector
from tests.support.postgres_server import Postgres

# A sink with a transform gets records.
AS_RECORDS = 'transforms = [{ type = "filter", drop = { tombstone = true } }]'
ROWS = 5000


class Blocks(LakeTest):
    def csv(self, bad=()):
        lines = (f'{n},{"x" if n in bad else n % 90}.5,"é, {n}"\n' for n in range(ROWS))
        (self.root / "in/t.csv").write_text("id,price,note\n" + "".join(lines), encoding="utf-8")
        self.source(format="csv", csv={"infer_types": True})

    def compare(self, streams='{ stream = "s", topic = "t" }', **config):
        """Writes the log's records with two sinks."""
        config = {"format": "parquet", "path_template": "t", "object_size": "64KiB"} | config
        for key, top in (("lake", ""), ("records", AS_RECORDS)):
            self.daemon.deploy(key, f'key = "{key}"\ntype = "sink"\nplugin = "s3_sink"\nstreams = [{streams}]\nbatching.flush_interval = "1h"\n'
                                    f"{top}\n[plugin_config]\n{settings(directory=f'../{key}', **config)}")
        self.drain()
        expected = sorted((self.root / "records").rglob("*.parquet"))
        self.assertGreater(len(expected), 1)
        self.assertEqual([file.name.split("-")[-2:] for file in self.files()], [file.name.split("-")[-2:] for file in expected])
        for file, other in zip(self.files(), expected, strict=True):
            self.assertTrue(file.read_bytes() == other.read_bytes(), file.name)

    def assert_rows(self, without=()):
        self.assertEqual(self.query("SELECT id, price, note FROM lake ORDER BY id"), [(n, n % 90 + 0.5, f"é, {n}") for n in range(ROWS) if n not in without])

    def test_only_the_bad_rows_of_a_block_are_dead_letters(self):
        bad = [3210, 3211, ROWS - 1]
        self.csv(bad)
        self.drain()
        self.compare(parquet={"columns": {"price": "double"}, "row_group_size": "20KiB"})
        self.assert_rows(without=bad)
        self.daemon.start()
        self.assertEqual([letter["source"]["offset"] for letter in self.daemon.run_json("dlq", "list", "lake")["dead_letters"]], bad)

    def test_a_failed_upload_and_a_kill_resume_inside_a_block(self):
        self.csv()
        obstacle = self.root / "lake/t"
        obstacle.parent.mkdir()
        obstacle.touch()
        self.sink(object_records=1300)
        self.daemon.start()
        self.wait(lambda: self.daemon.status("out")["retries"] > 0, "a failed upload")
        obstacle.unlink()
        self.wait(lambda: len(self.files()) == 3, "the full files")
        self.daemon.kill()
        self.drain()
        self.assertEqual([file.stem.split("-")[-1] for file in self.files()], ["1299", "2599", "3899", "4999"])
        self.assert_rows()

    def snapshot(self, mode, row):
        server = self.enterContext(Postgres())
        server.sql("postgres", f"""CREATE TYPE stage AS ENUM ('new', 'paid');
            CREATE TABLE t (id int PRIMARY KEY, stage stage, details jsonb, tags text[], digest bytea, price numeric);
            INSERT INTO t SELECT n, 'paid', jsonb_build_object('n', n), ARRAY['a "' || n, NULL], int4send(n),
                CASE WHEN n = 700 OR n > 4800 THEN 'NaN' ELSE n / 4.0 END FROM generate_series(1, {ROWS}) n""")
        self.daemon.deploy("in", connector("in", "postgres_cdc_source", "s/t", "",
                                           settings(connection=server.uri("postgres"), tables=["public.t"], snapshot_only=True)))
        self.drain()
        self.compare('{ stream = "s", topic = "public.t" }', mode=mode, native_types=True)
        found = self.query(f"SELECT id, stage, details, tags, digest, price, _sluice_original_price FROM (SELECT {row} FROM lake) WHERE id > 0 ORDER BY id")
        self.assertEqual(len(found), ROWS)
        for n, values in enumerate(found, 1):
            price = (None, "NaN") if n == 700 or n > 4800 else (Decimal(n) / 4, None)
            self.assertEqual(values, (n, "paid", json.dumps({"n": n}), [f'a "{n}', None], n.to_bytes(4), *price))

    def test_a_snapshot_keeps_the_originals_of_misfits(self):
        self.snapshot("snapshot", "*")

    def test_a_log_of_changes_keeps_its_envelopes(self):
        self.snapshot("append", "after.*")


if __name__ == "__main__":
    main()
