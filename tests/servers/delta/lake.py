# SPDX-License-Identifier: Apache-2.0
"""Reads Delta tables with DuckDB."""
import json
import tempfile
from pathlib import Path

from tests.support.catalogue import CACHE, run
from tests.support.catalogue_http import installed

PYTHON = CACHE / "delta/bin/python"


def query(folder, sql="FROM t"):
    [extension] = installed("delta/lib", "delta").glob("*/site-packages/duckdb_extension_delta/**/delta.duckdb_extension")
    script = f"SET autoinstall_known_extensions = false; SET TimeZone = 'UTC'; LOAD '{extension}'; CREATE VIEW t AS FROM delta_scan('{folder}'); {sql}"
    return json.loads(run(PYTHON.with_name("duckdb"), "-json", "-c", script) or "[]")


def query_bucket(s3, bucket, table, sql="FROM t"):
    with tempfile.TemporaryDirectory() as copy:
        for item in s3.list_objects_v2(Bucket=bucket, Prefix=f"{table}/")["Contents"]:
            file = Path(copy, item["Key"])
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(s3.get_object(Bucket=bucket, Key=item["Key"])["Body"].read())
        return query(Path(copy, table), sql)
