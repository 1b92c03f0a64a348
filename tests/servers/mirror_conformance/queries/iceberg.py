# SPDX-License-Identifier: Apache-2.0
"""DuckDB's queries on the table of iceberg_sink."""
import json

from tests.servers.iceberg.servers import INSTALLED, LakeTable
from tests.servers.matrix import destinations
from tests.servers.matrix.ends import TABLE
from tests.servers.mirror_conformance.queries import parquet
from tests.support.minio_server import SECRET, USER

PACKAGES = next(INSTALLED.glob("python/lib/*/site-packages"))


class Adapter(parquet.Adapter):
    destination = destinations.Iceberg
    command = [PACKAGES / "duckdb_cli/duckdb", "-list", "-noheader", "-cmd", ".bail off"]
    is_mirror = True
    lacks = parquet.Adapter.lacks | {"type uuid": "several query engines lack Iceberg's type, and the text gives the same answers"}

    def open_table(self):
        table = LakeTable(self.end.name, TABLE)
        for name in ("avro", "httpfs", "iceberg"):
            self.execute(f"LOAD '{next(PACKAGES.glob(f'duckdb_extension_{name}/extensions/*/*.duckdb_extension'))}'")
        self.execute(f"CREATE SECRET (TYPE s3, KEY_ID '{USER}', SECRET '{SECRET}', ENDPOINT '{table.catalog.minio.endpoint.removeprefix('http://')}', "
                     "REGION 'us-east-1', URL_STYLE 'path', USE_SSL false)")
        return f"iceberg_scan('{json.loads(table.catalog.request('GET', table.path))['metadata-location']}')"
