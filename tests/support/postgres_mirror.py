# SPDX-License-Identifier: Apache-2.0
"""Mirrors pgbench's tables under load while Sluice is killed, connections are cut and PostgreSQL restarts, then compares them with psql.

This is `scripts/quickstart.sh --postgres`. The PostgreSQL tests and benchmark use its parts.
"""
import argparse
import contextlib
import random
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

from tests.support.connector_files import connector_file, job_section
from tests.support.daemon import Daemon
from tests.support.postgres_server import Postgres, program
from tests.support.seed import default_seed
from tests.support.unreliable_network import UnreliableNetwork
from tests.support.waiting import wait_for

TABLES = ["pgbench_accounts", "pgbench_branches", "pgbench_history", "pgbench_tellers"]
ALL_TABLES = 'topic_pattern = "public.*"'


def mirror_files(server: Postgres, tables: list[str], source_options: str = "") -> dict[str, str]:
    return {"capture": connector_file("capture", "postgres_cdc_source", 'topic = "capture"', source_options,
                                      connection=server.uri("shop"), tables=tables),
            "mirror": connector_file("mirror", "postgres_sink", ALL_TABLES, connection=server.uri("mirror"), mode="cdc",
                                     create_tables=True)}


def mirror_job(server: Postgres) -> str:
    return (job_section("source", "postgres_cdc_source", connection=server.uri("shop")) +
            job_section("sink", "postgres_sink", connection=server.uri("mirror")))


def create_pgbench(server: Postgres, accounts: int) -> None:
    server.sql("postgres", "CREATE DATABASE shop; CREATE DATABASE mirror")
    server.run("pgbench", "-iq", "shop")
    server.sql("shop", f"ALTER TABLE pgbench_history REPLICA IDENTITY FULL; DELETE FROM pgbench_accounts WHERE aid > {accounts}")
    server.run("pgbench", "-n", "-t", "200", "shop")


@contextlib.contextmanager
def load(server: Postgres, rate: int) -> Iterator[None]:
    with subprocess.Popen([program("pgbench"), "-n", "-c", "2", "-R", str(rate), "-T", "86400", "shop"], env=server.env,
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            yield
        finally:
            process.kill()


def wait_until_equal(server: Postgres, tables: list[str]) -> None:
    def equal() -> bool:
        return all(server.digest("shop", table) == server.digest("mirror", table) != "missing" for table in tables)

    try:
        wait_for(equal, "the mirror to equal the source", interval=0.3)
    finally:
        for table in tables:
            print(f"  {table:18} rows|checksum  source {server.digest('shop', table)}  mirror {server.digest('mirror', table)}")


def wait_for_confirmation(server: Postgres) -> None:
    """Waits until the source confirms new changes, so that a kill hits a stream that is flowing."""
    query = "SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = 'sluice_capture'"
    before = server.sql("shop", query)
    wait_for(lambda: server.sql("shop", query) != before, "the slot to advance")


def reads_snapshot(sluice: Daemon) -> bool:
    log = sluice.latest_log()
    return log.count("reading the snapshot") > log.count("is complete")


def kill_repeatedly(server: Postgres, sluice: Daemon, phase: str, kills: range, chance: random.Random) -> None:
    for number in kills:
        sluice.wait_for_log(phase)
        if phase == "streaming":
            wait_for_confirmation(server)
        time.sleep(chance.uniform(0.05, 0.5))
        sluice.kill()
        print(f"kill -9 number {number}, {'during the snapshot' if reads_snapshot(sluice) else 'while streaming'}", flush=True)
        sluice.spawn()


def demonstrate(build: Path, seed: int, accounts: int, rate: int) -> None:
    print(f"mirroring database shop to database mirror at {rate} transactions per second (seed {seed})", flush=True)
    chance = random.Random(seed)
    # The rate limit makes the snapshot last long enough to be interrupted.
    slow = f"rate_limit.records_per_second = {accounts // 20}"
    with Postgres() as server, UnreliableNetwork(chance) as network, Daemon(build) as sluice:
        def deploy(source_options: str = "") -> None:
            files = mirror_files(server, TABLES, source_options)
            sluice.deploy_all({"capture": network.source.reroute(files["capture"]), "mirror": network.target.reroute(files["mirror"])})

        deploy(slow)
        create_pgbench(server, accounts)
        sluice.spawn()
        with load(server, rate):
            kill_repeatedly(server, sluice, "reading the snapshot", range(1, 5), chance)
            sluice.wait_for_log("reading the snapshot")
            deploy()
            kill_repeatedly(server, sluice, "reading the snapshot", range(5, 6), chance)
            kill_repeatedly(server, sluice, "streaming", range(6, 14), chance)
            sluice.wait_for_log("streaming")
            print("crashing and restarting PostgreSQL", flush=True)
            server.restart(crash=True)
        with load(server, rate):
            wait_for(lambda: sluice.latest_log().count("streaming") > 1, "the source to reconnect")
            kill_repeatedly(server, sluice, "streaming", range(14, 21), chance)
            for _ in range(3):
                wait_for_confirmation(server)
                network.cut()
            print(network, flush=True)
        wait_until_equal(server, TABLES)
        print("all four tables are equal, including pgbench_history, which has no primary key")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="build directory with bin/ and plugins/")
    parser.add_argument("--seed", type=int, default=default_seed(), help="seed of the delays before the kills")
    parser.add_argument("--accounts", type=int, default=100_000, help="rows in pgbench_accounts, at most 100000")
    parser.add_argument("--rate", type=int, default=500, help="pgbench transactions per second")
    demonstrate(**vars(parser.parse_args()))
