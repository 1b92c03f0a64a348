# SPDX-License-Identifier: Apache-2.0
"""A copy and a move of many small tables, whose time is mostly round trips."""
from dataclasses import replace

from tests.bench.jobs import scratch
from tests.bench.tables import data
from tests.bench.tables.copies import dump_into_psql, sluice_copy
from tests.bench.tables.costs import Cost
from tests.bench.tables.testbed import Testbed
from tests.servers.postgres.database import Database

ROWS_PER_TABLE = 200
TABLE = """CREATE TABLE {0} (id serial PRIMARY KEY, total bigint NOT NULL, name text UNIQUE, at timestamptz DEFAULT now()); CREATE INDEX ON {0} (at);
    INSERT INTO {0} (total, name) SELECT n, '{0} ' || n FROM generate_series(1, {1}) n"""


def copy(with_schema: bool, bed: Testbed, is_peer: bool) -> Cost:
    tables = [f"t{number}" for number in range(bed.options.tables)]
    source, target = Database(bed.source, "small").create(), Database(bed.target, "small").create()
    source(*(TABLE.format(table, ROWS_PER_TABLE) for table in tables), "ANALYZE", "CHECKPOINT")
    with scratch() as work:
        clone = ["pgcopydb", "clone", "--source", source.uri(), "--target", target.uri(), "--dir", str(work / "peer")]
        peer = clone if with_schema else dump_into_psql(source.uri(), target.uri())
        own = sluice_copy(bed, source.uri(), target.uri()) + (["--with-schema"] if with_schema else [])
        cost = bed.run(peer if is_peer else own, [bed.source], [bed.target])
    for table in tables:
        digest = f"SELECT count(*), sum(hash_record_extended(t, 0)) FROM {table} t"
        data.require_equal((target(digest), target.key(table)), (source(digest), ["id"]))
    if with_schema:
        data.require_equal(data.schema(bed.target, target.name), data.schema(bed.source, source.name))
    source.drop()
    target.drop()
    return replace(cost, rows=len(tables) * ROWS_PER_TABLE)
