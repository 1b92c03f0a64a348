# SPDX-License-Identifier: Apache-2.0
"""Compares the start-up time and memory of Kafka, Connect and Debezium with those of Sluice, for the same MySQL connector.

Each stack starts with empty data, and gets the same configuration as soon as its REST API answers. The time runs from the start of its first
process until a Kafka client reads the first change event; formatting Kafka's storage is left out. The memory is the resident set of all
its processes after the changes. The JVMs have the heap settings of Kafka's start scripts. MySQL is already running, and does not count.
Needs /usr/bin/python3, tests/servers/connect/install.sh and tests/servers/mysql_cdc/install.sh."""
import argparse
import contextlib
import os
import statistics
import subprocess
import time
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from tests.servers.connect.rig import Connect, Sluice, Stack
from tests.servers.connect.stock_mysql import StockMysql
from tests.support.connect_api import call
from tests.support.waiting import wait_for

TOPIC = "prod.shop.orders"
ROWS_PER_TRANSACTION = 100


class Cost(NamedTuple):
    seconds: float
    resident_mib: float


def age_seconds(pid: int) -> float:
    started_ticks = int(Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[19])
    return time.clock_gettime(time.CLOCK_BOOTTIME) - started_ticks / os.sysconf("SC_CLK_TCK")


def resident_mib(pid: int) -> float:
    """Includes the children of the process."""
    sizes = subprocess.run(["ps", "--pid", str(pid), "--ppid", str(pid), "-o", "rss="], capture_output=True, text=True, check=True).stdout
    return sum(map(int, sizes.split())) / 1024


def end_offset(stack: Stack) -> int:
    return int(stack.kcat("-Q", "-t", f"{TOPIC}:0:-1").split()[-1])


def measure(stack: Stack, pids: Sequence[int], mysql: StockMysql, changes: int) -> Cost:
    """`pids` starts with the oldest process."""
    wait_for(lambda: stack.read(TOPIC), "the first event", seconds=300, interval=0.05)
    seconds = age_seconds(pids[0])
    for _ in range(changes // ROWS_PER_TRANSACTION):
        mysql.sql("INSERT INTO orders (item) VALUES " + ", ".join(["('a teapot')"] * ROWS_PER_TRANSACTION), "shop")
    rows = mysql.sql("SELECT COUNT(*) FROM orders", "shop")[0][0]
    wait_for(lambda: end_offset(stack) == rows, f"{rows} events", seconds=300, interval=0.2)
    return Cost(seconds, sum(map(resident_mib, pids)))


def run_connect(mysql: StockMysql, options: argparse.Namespace) -> Cost:
    with Connect(default_jvm=True) as stack:
        stack.post("orders", mysql.debezium("shop", stack.bootstrap))
        assert stack.worker.process
        return measure(stack, [stack.broker.process.pid, stack.worker.process.pid], mysql, options.changes)


def run_sluice(mysql: StockMysql, options: argparse.Namespace) -> Cost:
    with Sluice(options.build) as stack:
        call(stack.daemon, "POST /connectors", {"name": "orders", "config": mysql.debezium("shop", stack.bootstrap)})
        assert stack.daemon.process
        return measure(stack, [stack.daemon.process.pid], mysql, options.changes)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="build directory")
    parser.add_argument("--changes", type=int, default=10_000, help="rows to insert before the memory is read")
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    stacks = {"Kafka, Connect and Debezium": run_connect, "Sluice": run_sluice}
    costs: dict[str, list[Cost]] = {name: [] for name in stacks}
    with contextlib.ExitStack() as cleanup:
        mysql = StockMysql.launch(cleanup.callback, "8.4")
        for _ in range(options.rounds):
            for name, run in stacks.items():
                mysql.sql("DROP DATABASE IF EXISTS shop; CREATE DATABASE shop; USE shop;"
                          "CREATE TABLE orders (id INT AUTO_INCREMENT PRIMARY KEY, item VARCHAR(40)); INSERT INTO orders (item) VALUES ('a cup')")
                costs[name].append(run(mysql, options))
    print(f"median of {options.rounds} round(s), memory after {options.changes} changes")
    for name, rounds in costs.items():
        seconds, memory = (statistics.median(values) for values in zip(*rounds, strict=True))
        print(f"{name:28} {seconds:6.2f} s to the first event {memory:6.0f} MiB resident")


if __name__ == "__main__":
    main()
