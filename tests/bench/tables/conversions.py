# SPDX-License-Identifier: Apache-2.0
"""The jobs that convert a file to another format, beside DuckDB."""
from tests.bench.jobs import scratch
from tests.bench.tables import data
from tests.bench.tables.copies import sluice_copy
from tests.bench.tables.costs import Cost
from tests.bench.tables.testbed import DUCKDB, PEER_PYTHON, Testbed, file_digest


def convert(source_format: str, destination: str, bed: Testbed, is_peer: bool) -> Cost:
    """`destination` is the name of a file. If it is empty, Sluice writes Parquet files into a directory, and DuckDB writes one file."""
    source = bed.input_file(source_format)
    name = destination or "orders.parquet"
    with scratch() as output:
        peer = [str(PEER_PYTHON), "-c", DUCKDB, f"COPY (FROM '{source}') TO '{output}/{name}'"]
        cost = bed.run(peer if is_peer else sluice_copy(bed, source, f"{output}/{destination}"))
        rows = f"read_csv('{output}/{name}', all_varchar = true)" if name.endswith(".csv") else f"'{output}/**/*.parquet'"
        data.require_equal(file_digest(rows), bed.csv_digest)
    return cost
