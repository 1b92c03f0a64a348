# SPDX-License-Identifier: Apache-2.0
"""The first load of tests/bench/iceberg.py."""
import secrets

from tests.bench import iceberg
from tests.bench.tables.costs import Cost, measure
from tests.bench.tables.data import require_equal
from tests.bench.tables.testbed import Testbed
from tests.servers.iceberg.servers import shared_catalog
from tests.support.postgres_server import program


def first_load(bed: Testbed, is_peer: bool) -> Cost:
    catalog = shared_catalog()
    with iceberg.Mirror(bed.build, bed.source, f"load_{secrets.token_hex(4)}", bed.rows) as mirror:
        with measure(bed.rows, [bed.source], [catalog, catalog.minio], mirror.daemon) as cost:
            if is_peer:
                iceberg.run_script(iceberg.PEER, mirror.name, program("psql"), bed.distant(mirror.source.uri()), route=bed.distant)
            else:
                mirror.start(route=bed.distant)
        if is_peer:
            require_equal(int(mirror.table.snapshot()["summary"]["total-records"]), bed.rows)
        else:
            mirror.check_equal()
    return cost
