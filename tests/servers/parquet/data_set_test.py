# SPDX-License-Identifier: Apache-2.0
"""file_source and s3_source read directories as Hive and Spark do. Usage: data_set_test.py BUILD_DIR [unittest arguments]"""
import json
import shutil
import tempfile

import pyarrow as pa
import pyarrow.parquet as pq

from tests.servers.parquet.lake import LakeTest, settings
from tests.support.command_line import main
from tests.support.connector_files import connector
from tests.support.minio_server import SECRET, USER, Minio, isolate_from_aws


class Files(LakeTest):
    def put(self, path, **row):
        """Writes a Parquet file if the name says so, and otherwise a line."""
        file = self.root / "in" / path
        file.parent.mkdir(parents=True, exist_ok=True)
        if ".parquet" in file.name:
            pq.write_table(pa.Table.from_pylist([row]), file)
        else:
            file.write_text(json.dumps(row) + "\n")

    def select(self, pattern, **config):
        return "file_source", settings(paths=[f"../in/{pattern}"], **config)

    def read(self, pattern, code=0, **config):
        """Runs a new job. Returns its rows and its log."""
        shutil.rmtree(self.root / "data", ignore_errors=True)
        for file in self.root.glob("rows*"):
            file.unlink()
        plugin, text = self.select(pattern, **config)
        self.daemon.deploy("in", connector("in", plugin, "s/t", config=text))
        self.daemon.deploy("out", connector("out", "file_sink", "s/t", config='path = "../rows"\nformat = "raw"'))
        result, out, err = self.daemon.run("run", "--until-drained", "--idle-seconds", "1")
        self.assertEqual(result, code, out + err)
        lines = (self.root / "rows").read_text().splitlines() if (self.root / "rows").exists() else []
        return sorted(map(json.loads, lines), key=lambda row: row["id"]), out + err

    def test_directories_become_columns_and_bookkeeping_is_skipped(self):
        self.put("t/_year=2024/month=10/dt=2024-01-02/city=a%2Fb%3D+%C3%BC 50%/a.parquet", id=1)
        self.put("t/_year=-1/month=9x/dt=2024-01-03/city=__HIVE_DEFAULT_PARTITION__/a.parquet", id=2)
        self.put("t/_year=__HIVE_DEFAULT_PARTITION__/month=09/city=/id=9/x=y.parquet", id=3)
        self.put("t/city=%FF/a.parquet", id=4)
        self.put("_logs/app=web/_app.log", id=5)
        self.put("_temporary/app.log", id=6)
        for path in ["_temporary/0/attempt_1/a.parquet", "_temporary/0/attempt_1/a.json", "_SUCCESS", "_metadata", ".a.parquet.crc", "_old/a.parquet",
                     "a.parquet._COPYING_", ".spark-staging-1/a.parquet", "_sluice/out/t.json", "_committed_12", "_spark_metadata/0"]:
            self.put(f"t/{path}", id=99)
        self.assertEqual(self.read("**/*")[0], [
            {"id": 1, "_year": 2024, "month": "10", "dt": "2024-01-02", "city": "a/b=+ü 50%"},
            {"id": 2, "_year": -1, "month": "9x", "dt": "2024-01-03", "city": None},
            {"id": 3, "_year": None, "month": "09", "city": ""}, {"id": 4, "city": "%FF"}, {"id": 5}, {"id": 6}])
        self.assertEqual(self.read("*/_old/*")[0], [{"id": 99}])

    def test_a_table_with_a_log_is_refused_unless_the_log_is_excluded(self):
        self.put("delta/k=1/a.parquet", id=1)
        self.put("delta/_delta_log/00000000000000000000.json", id=99)
        self.put("ice/data/a.parquet", id=2)
        self.put("ice/metadata/00000-a.metadata.json", id=99)
        self.put("plain/data/a.parquet", id=3)
        self.put("plain/metadata/notes.json", id=99)
        rows, log = self.read("**/*.parquet", code=1)
        self.assertEqual((rows, "delta/ is a table of Delta Lake" in log, "ice/ is a table of Apache Iceberg" in log), ([{"id": 3}], True, True), log)
        self.assertEqual(len(self.read("**/*.parquet", exclude=["delta/_delta_log/**", "ice/metadata/**"])[0]), 3)


class Objects(Files):
    @classmethod
    def setUpClass(cls):
        isolate_from_aws()
        cls.server = Minio(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="sluice-parquet-")))
        cls.addClassCleanup(cls.server.kill)
        cls.addClassCleanup(cls.server.s3.close)
        cls.server.start()

    def setUp(self):
        super().setUp()
        self.bucket = self.root.name.lower().replace("_", "0")
        self.server.s3.create_bucket(Bucket=self.bucket)

    def put(self, path, **row):
        super().put(path, **row)
        self.server.s3.put_object(Bucket=self.bucket, Key=path, Body=(self.root / "in" / path).read_bytes())

    def select(self, pattern, **config):
        return "s3_source", settings(include=[pattern], url=self.server.endpoint, bucket=self.bucket,
                                     aws={"access_key_id": USER, "secret_access_key": SECRET}, **config)


if __name__ == "__main__":
    main()
