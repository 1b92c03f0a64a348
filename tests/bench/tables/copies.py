# SPDX-License-Identifier: Apache-2.0
"""The jobs that copy a table or a file once. Each function runs Sluice or the peer once, and checks the output."""
from pathlib import Path

from tests.bench.jobs import scratch
from tests.bench.tables import data
from tests.bench.tables.costs import Cost
from tests.bench.tables.testbed import PEER_PYTHON, Testbed, file_digest
from tests.servers.postgres.database import Database
from tests.support.catalogue import PASSWORD
from tests.support.connector_files import job_section
from tests.support.postgres_server import program

ADBC = """import sys, adbc_driver_postgresql.dbapi, pyarrow.parquet
with adbc_driver_postgresql.dbapi.connect(sys.argv[1]) as connection, connection.cursor() as cursor:
    cursor.execute("SELECT * FROM orders")
    batches = cursor.fetch_record_batch()
    with pyarrow.parquet.ParquetWriter(sys.argv[2], batches.schema) as writer:
        for batch in batches:
            writer.write_batch(batch)
"""


def sluice_copy(bed: Testbed, source: str | Path, destination: str) -> list[str]:
    return [str(bed.build / "bin/sluice"), "copy", str(source), destination]


def dump_into_psql(source: str, target: str, options: str = "") -> list[str]:
    return ["sh", "-c", f"{program('pg_dump')} {options} {source} | {program('psql')} -X -v ON_ERROR_STOP=1 {target}"]


def csv_to_postgres(bed: Testbed, is_peer: bool) -> Cost:
    with bed.empty_target() as target:
        peer = [program("psql"), "-X", target.uri(), "-c", data.create("orders"), "-c", f"\\copy orders FROM '{bed.csv}' CSV HEADER"]
        cost = bed.run(peer if is_peer else sluice_copy(bed, bed.csv, target.uri()), target=[bed.target])
        data.require_equal(data.digest(target, "orders"), bed.digests["orders"])
    return cost


def csv_to_mariadb(bed: Testbed, is_peer: bool) -> Cost:
    server = bed.mariadb
    server.sql("CREATE DATABASE loaded")
    port = bed.distant({"port": server.port})["port"]
    peer = ["mariadb", "--no-defaults", "--skip-ssl", "--local-infile", "--host=127.0.0.1", f"--port={port}", "--user=sluice",
            f"--password={PASSWORD}", "loaded", "--execute", data.MARIADB_LOAD.format(csv=bed.csv, key="", local="LOCAL")]
    cost = bed.run(peer if is_peer else sluice_copy(bed, bed.csv, f"mysql://sluice:{PASSWORD}@127.0.0.1:{server.port}/loaded"), target=[server])
    data.require_equal(server.sql(data.MARIADB_DIGEST, "loaded"), server.sql(data.MARIADB_DIGEST, "shop"))
    server.sql("DROP DATABASE loaded")
    return cost


def job_to_postgres(kind: str, bed: Testbed, _is_peer: bool) -> Cost:
    """A job file loads "csv" or "lines" of JSON. The peer is the baseline."""
    with bed.empty_target() as target, scratch() as directory:
        job = directory / "orders.toml"
        job.write_text(bed.edition + job_section("source", "file_source", paths=[str(bed.csv if kind == "csv" else bed.json_lines)])
                       + job_section("sink", "postgres_sink", connection=bed.distant(target.uri())))
        cost = bed.run([bed.build / "bin/sluice", "run", job, "--until-drained", "--strict"], target=[bed.target])
        data.require_equal(data.digest(target, "orders"), bed.digests["orders"])
    return cost


def postgres_to_postgres(table: str, bed: Testbed, is_peer: bool) -> Cost:
    source = bed.source_uri(table)
    with bed.empty_target() as target, Database(bed.source, table).session() as original:
        peer = dump_into_psql(source, target.uri(), f"--table {table}")
        cost = bed.run(peer if is_peer else sluice_copy(bed, source, target.uri()), [bed.source], [bed.target])
        data.require_equal((data.digest(target, table), target.columns(table), target.key(table)), (bed.digests[table], original.columns(table), ["id"]))
    return cost


def mariadb_to_postgres(bed: Testbed, is_peer: bool) -> Cost:
    source = f"mysql://sluice:{PASSWORD}@127.0.0.1:{bed.mariadb.port}/shop"
    with bed.empty_target() as target:
        cost = bed.run(["pgloader", source, target.uri()] if is_peer else sluice_copy(bed, source, target.uri()), [bed.mariadb], [bed.target])
        data.require_equal(data.digest(target, "orders"), bed.digests["orders"])
    return cost


def postgres_to_parquet(bed: Testbed, is_peer: bool) -> Cost:
    source = bed.source_uri("orders")
    with scratch() as lake:
        cost = bed.run([PEER_PYTHON, "-c", ADBC, source, lake / "orders.parquet"] if is_peer else sluice_copy(bed, source, f"{lake}/"), [bed.source])
        data.require_equal(file_digest(f"'{lake}/**/*.parquet'"), bed.csv_digest)
    return cost
