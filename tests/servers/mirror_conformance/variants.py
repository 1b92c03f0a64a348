# SPDX-License-Identifier: Apache-2.0
"""Runs the SDK's suite under harder conditions. Each function replaces parts of the suite, and returns the adapter to use."""
import random

from sluice.mirror_conformance import command
from sluice.mirror_conformance.cases import CASES, Case
from sluice.mirror_conformance.processes import wait
from sluice.mirror_conformance.run import WHOLE_JOB, Run
from sluice.mirror_conformance.sources import SOURCES, Address, Mysql, Postgres
from tests.support.catalogue import PASSWORD
from tests.support.faulty_proxy import FaultyProxy
from tests.support.mysql_server import HostedMysql
from tests.support.postgres_server import HostedPostgres
from tests.support.seed import choose_seed
from tests.support.transaction_cuts import BATCH_SIZE, TransactionCuts
from tests.support.unreliable_network import UnreliableNetwork

REWRITE = "".join(f"UPDATE $t SET v = repeat(md5(v), 16) WHERE id % 20 = {part};" for part in range(10))
LARGE_TABLE = Case("large_table", "CREATE TABLE $t (id int PRIMARY KEY, v text);"
                                  "INSERT INTO $t SELECT n, repeat(md5(n::text), 16) FROM generate_series(1, 24000) n;",
                   REWRITE, "DELETE FROM $t WHERE id % 3 = 0;", crashes=[REWRITE])


class HostedPostgresSource(Postgres):
    def __init__(self, cleanup, _address, programs):
        self.server, self.urls = cleanup.enter_context(HostedPostgres()), {}
        super().__init__(cleanup, Address("127.0.0.1", int(self.server.env["PGPORT"]), "app", self.server.env["PGPASSWORD"]), programs)

    def create(self, database):
        self.urls[database] = self.server.create_database(database)

    def settings(self, database):
        return super().settings(database) | {"connection": self.urls[database]}


class HostedMysqlSource(Mysql):
    """An administrator runs the scripts, since one of them creates a table without a key."""

    def __init__(self, cleanup, _address, programs):
        self.server = HostedMysql.launch(cleanup.callback)
        self.server.sql(f"CREATE USER admin IDENTIFIED BY '{PASSWORD}'; GRANT ALL ON *.* TO admin")
        super().__init__(cleanup, Address("127.0.0.1", self.server.port, "admin", PASSWORD), programs)

    def create(self, database):
        self.server.create_database(database)

    def sql(self, database, script):
        return super().sql(database, f"SET sql_require_primary_key = OFF; {script}")

    def settings(self, database):
        return self.server.login(database)


def on_hosted_servers(module):
    SOURCES.update(postgres=HostedPostgresSource, mysql=HostedMysqlSource)
    return module.HostedAdapter


def behind(proxy, end):
    class Rerouted(end):
        def settings(self, *arguments):
            return proxy.reroute(dict(super().settings(*arguments)))

    return Rerouted


def with_cuts(adapter, cleanup):
    """Cuts a connection to each server after every script, and after every start of the daemon."""
    network = cleanup.enter_context(UnreliableNetwork(random.Random(choose_seed())))

    class CutRun(Run):
        def execute(self, report):
            super().execute(report)
            report(str(network))
            if not all(proxy.broken for proxy in network.proxies):
                self.fail(WHOLE_JOB, "the cuts have missed a server")

        def apply(self, scripts):
            network.plan_cuts(among=20)
            super().apply(scripts)

        def converge(self):
            for proxy in network.proxies:
                if not proxy.planned_cut:
                    proxy.cut_a_pipeline(network.chance, among=100)
            super().converge()
            network.cancel_cuts()  # `mirror verify` is a command, which may fail after a cut
            return super().converge()

    command.Run = CutRun
    SOURCES.update({name: behind(network.source, source) for name, source in SOURCES.items()})
    return behind(network.target, adapter)


def at_a_distance(adapter, cleanup):
    """For a SQL sink and a PostgreSQL source, both 20 ms away. Adds a large table, and cuts the transactions that span its batches."""
    source, target = (cleanup.enter_context(FaultyProxy(round_trip_ms=20, chunk_bytes=65536)) for _ in range(2))
    cuts = TransactionCuts(target, random.Random(choose_seed()))

    class DistantRun(Run):
        def execute(self, report):
            super().execute(report)
            report(f"cut {cuts.done} open transactions")

        def load(self):
            """The sink waits for the snapshots, so that it finds a backlog."""
            self.apply(self.scripts(lambda case: case.setup))
            self.job.start()
            self.job.request("POST", f"connectors/{self.job.sink_key}/pause", "{}")
            wait(lambda: set(self.job.status().source_states.values()) == {"streaming"}, self.patience, 0.2)
            self.job.request("POST", f"connectors/{self.job.sink_key}/resume", "{}")
            self.converge()
            if cuts.done == 0:
                self.fail(WHOLE_JOB, "no cut has hit an open transaction")
            return True

        def converge(self):
            cuts.plan(2)
            return super().converge()

    class SmallBatches(behind(target, adapter)):
        connector_options = {"batching": {"max_bytes": BATCH_SIZE}}

    command.Run, command.CASES = DistantRun, (*CASES, LARGE_TABLE)
    SOURCES["postgres"] = behind(source, SOURCES["postgres"])
    return SmallBatches
