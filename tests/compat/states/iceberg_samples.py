# SPDX-License-Identifier: Apache-2.0
"""Mirrors into iceberg_sink: its checkpoints in table properties and snapshot summaries, and its registry table."""
import json
import os
from unittest import mock

from tests.compat.states.init_job import InitMirror
from tests.compat.states.mirror_job import MirrorJob
from tests.compat.states.source_databases import MysqlSource
from tests.servers.iceberg.servers import PYTHON, LakeTable, shared_catalog


class Lake:
    plugin = "iceberg_sink"

    def setUp(self):
        super().setUp()
        self.catalog = shared_catalog()
        self.s3 = self.catalog.minio.s3
        self.namespace = f"{self.source.namespace}_{self.release.name}"  # part of the paths in the frozen files
        self.path = f"/v1/namespaces/{self.namespace}"
        self.settings = self.catalog.settings(self.namespace)
        self.settings["s3"] = {name.removeprefix("s3."): self.settings.pop(name) for name in list(self.settings) if name.startswith("s3.")}
        self.daemon.write("sluice.toml", self.daemon.read("sluice.toml") + f'python = "{PYTHON}"\n')

    def table_names(self):
        return [table["name"] for table in json.loads(self.catalog.request("GET", f"{self.path}/tables"))["identifiers"]]

    def dump(self):
        """Leaves out superseded metadata files."""
        tables = {name: json.loads(self.catalog.request("GET", f"{self.path}/tables/{name}")) for name in self.table_names()}
        locations = {name: table["metadata-location"] for name, table in tables.items()}
        for key in [entry["Key"] for entry in self.s3.list_objects_v2(Bucket="lake", Prefix=f"{self.namespace}/")["Contents"]]:
            if not key.endswith(".metadata.json") or f"s3://lake/{key}" in locations.values():
                (self.files / key).parent.mkdir(parents=True, exist_ok=True)
                (self.files / key).write_bytes(self.s3.get_object(Bucket="lake", Key=key)["Body"].read())
        return locations

    def load(self, dump):
        for file in (self.files / self.namespace).rglob("*.*"):
            self.s3.put_object(Bucket="lake", Key=str(file.relative_to(self.files)), Body=file.read_bytes())
        if [self.namespace] not in json.loads(self.catalog.request("GET", "/v1/namespaces"))["namespaces"]:
            self.catalog.request("POST", "/v1/namespaces", {"namespace": [self.namespace]})
        for table in json.loads(self.catalog.request("GET", f"{self.path}/tables"))["identifiers"]:  # of an earlier test
            LakeTable(self.namespace, table["name"]).drop()
        for name, location in dump.items():
            self.catalog.request("POST", f"{self.path}/register", {"name": name, "metadata-location": location})


class Job(Lake, MirrorJob):
    follows_renames, sink_options = True, 'batching.flush_interval = "500ms"'

    def setUp(self):
        super().setUp()
        self.settings["columns"] = {"n": "int"}

    def rows(self, table):
        return LakeTable(self.namespace, table).rows()


class FromPostgres(Job):
    file = "postgres-to-iceberg.json"


class FromMysql(Job):
    file, source_type, reloads = "mysql-to-iceberg.json", MysqlSource, True


class Init(Lake, InitMirror):
    file = "postgres-to-iceberg-init.json.xz"

    def init(self, source, sink):
        with mock.patch.dict(os.environ, PATH=f"{PYTHON.parent}:{os.environ['PATH']}"):
            return super().init(source, sink)

    def start_job(self, files):
        super().start_job(files | {"sink": files["sink"] | {"batching": files["sink"].get("batching", {}) | {"flush_interval": "500ms"}}})

    def described_tables(self):
        tables = [LakeTable(self.namespace, name) for name in self.table_names() if "sluice" not in name]
        return {table.name: {"types": table.columns(), "rows": sorted(table.rows(), key=lambda row: row["id"])} for table in tables}
