# SPDX-License-Identifier: Apache-2.0
"""A mirror of the table orders in PostgreSQL: its first copy, and a backlog that was written while the mirror was stopped."""
import contextlib
from collections.abc import Iterator

from tests.bench.job_runs import TIMEOUT_SECONDS
from tests.bench.mirror import Side, Subscription
from tests.bench.tables import data
from tests.bench.tables.copies import postgres_to_postgres
from tests.bench.tables.costs import Cost, measure
from tests.bench.tables.testbed import Testbed
from tests.servers.postgres.database import Database
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

CHANGES_PER_TRANSACTION = 10
# Five updates of random rows, a delete and four inserts. Only even keys are updated and only odd keys deleted, so each change finds its row.
BACKLOG = """DO $$ DECLARE chosen bigint; BEGIN PERFORM setseed(0); FOR t IN 1..{transactions} LOOP
    FOR i IN 1..5 LOOP
        chosen = 2 + 2 * floor(random() * ({rows} / 2));
        UPDATE orders SET status = 'held', total = total + 1 WHERE id = chosen;
    END LOOP;
    DELETE FROM orders WHERE id = 1 + 2 * (t::bigint * 2147483647 % ({rows} / 2));
    {insert};
    COMMIT;
END LOOP; END $$"""


class JobFile(Side):
    name = "sluice_orders"  # the job's slot

    def __init__(self, source: Database, bed: Testbed, daemon: Daemon) -> None:
        super().__init__(source, bed.target)
        self.daemon, self.bed = daemon, bed

    def create(self) -> None:
        self.target.create()
        self.daemon.deploy("orders", self.bed.edition + job_section("source", "postgres_cdc_source", connection=self.bed.distant(self.source.uri()))
                           + job_section("sink", "postgres_sink", connection=self.bed.distant(self.target.uri())))

    def start(self) -> None:
        self.daemon.spawn()

    def stop(self) -> None:
        wait_for(lambda: {table["state"] for table in self.daemon.status("orders_source")["tables"]} == {"streaming"}, "the end of the first copy")
        if self.daemon.stop() != 0:
            raise SystemExit("the daemon did not stop cleanly")
        super().stop()


class OrdersSubscription(Subscription):
    def create_tables(self) -> None:
        self.source("CREATE PUBLICATION everything FOR TABLE orders")
        self.target(data.create("orders"), data.add_key("orders"))


@contextlib.contextmanager
def new_mirror(bed: Testbed, is_peer: bool) -> Iterator[Side]:
    bed.source_uri("orders")
    bed.source.sql("postgres", "CREATE DATABASE shop TEMPLATE orders STRATEGY FILE_COPY")
    source = Database(bed.source, "shop")
    with Daemon(bed.build) as daemon:
        side = OrdersSubscription(source, bed.target) if is_peer else JobFile(source, bed, daemon)
        side.create()
        if is_peer:
            side.target(f"ALTER SUBSCRIPTION {side.name} CONNECTION '{bed.distant(source.uri())}'")
        yield side
    side.drop()
    source.drop()


def catch_up(bed: Testbed, side: Side, changes: int, expected: object) -> Cost:
    """Runs the mirror until the target has its primary key and the last row."""
    daemon = side.daemon if isinstance(side, JobFile) else None
    last = side.source.value("SELECT max(id) FROM orders")

    def is_complete() -> bool:
        # Without the key, the second query would scan the table.
        return bool(side.target("SELECT 1 FROM pg_index WHERE indrelid = to_regclass('orders') AND indisprimary")
                    and side.target(f"SELECT 1 FROM orders WHERE id = {last}"))

    for database in (side.source, side.target):
        database("CHECKPOINT")
    with measure(changes, [bed.source], [bed.target], daemon) as cost:
        side.start()
        wait_for(lambda: is_complete() or (daemon and not daemon.running()), "the last row", TIMEOUT_SECONDS, interval=0.02)
    data.require_equal(data.digest(side.target, "orders"), expected)
    side.stop()
    return cost


def first_copy(bed: Testbed, is_peer: bool) -> Cost:
    with new_mirror(bed, is_peer) as side:
        return catch_up(bed, side, bed.rows, bed.digests["orders"])


def first_copy_beside_dump(bed: Testbed, is_peer: bool) -> Cost:
    return postgres_to_postgres("orders", bed, is_peer) if is_peer else first_copy(bed, is_peer)


def backlog(bed: Testbed, is_peer: bool) -> Cost:
    """The backlog has half as many changes as the table has rows."""
    transactions = bed.rows // 2 // CHANGES_PER_TRANSACTION
    with new_mirror(bed, is_peer) as side:
        catch_up(bed, side, bed.rows, bed.digests["orders"])
        side.target("VACUUM ANALYZE orders")  # otherwise autovacuum would run during some rounds
        insert = data.insert("orders", f"{bed.rows} + 4 * t - 3", f"{bed.rows} + 4 * t")
        side.source("SET synchronous_commit = off", BACKLOG.format(transactions=transactions, rows=bed.rows, insert=insert))
        return catch_up(bed, side, transactions * CHANGES_PER_TRANSACTION, data.digest(side.source, "orders"))
