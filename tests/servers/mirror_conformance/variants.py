# SPDX-License-Identifier: Apache-2.0
"""Runs the SDK's suite under harder conditions. Each function replaces parts of the suite, and returns the adapter to use."""
import random

from sluice.mirror_conformance import command
from sluice.mirror_conformance.run import WHOLE_JOB, Run
from sluice.mirror_conformance.sources import SOURCES, Address, Mysql, Postgres
from tests.support.catalogue import PASSWORD
from tests.support.mysql_server import HostedMysql
from tests.support.postgres_server import HostedPostgres
from tests.support.seed import choose_seed
from tests.support.unreliable_network import UnreliableNetwork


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
