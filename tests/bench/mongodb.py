# SPDX-License-Identifier: Apache-2.0
"""Measures MongoDB as a source: `sluice copy` against mongodump piped into mongorestore, and change capture against Debezium.

The copy goes from a replica set of one member to a standalone server, and its time includes start-up. The servers' checksums check it.
For the capture, each reader stores a position, and then drains the same backlog alone. Debezium runs on a Connect worker and writes to a
broker, without schemas. Sluice writes to its log with fsync. Both clocks start after a fifth of the events. Every event is checked.

`--only columns` measures a copy and a capture into PostgreSQL, without declared columns and with ten. Each time is that of a whole command,
and the target's sums check it. It prints the medians of `--rounds`, and the range of the rounds' ratios. `--baseline` adds another build without
columns. This part does not need Connect.

Needs /usr/bin/python3, tests/servers/mongodb/install.sh and tests/servers/connect/install.sh.
"""
import argparse
import contextlib
import json
import os
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable, Sequence
from datetime import datetime
from pathlib import Path
from typing import Any, NamedTuple

import pymongo  # type: ignore[import-not-found]

from tests.bench.tables.costs import Service, cpu_seconds, peak_mib
from tests.servers.connect.rig import DEBEZIUM_MONGODB, Connect
from tests.servers.mongodb.adapter import PROGRAMS
from tests.servers.mongodb.deployments import Deployment, Process
from tests.support.connector_files import connector_file, job_section
from tests.support.daemon import Daemon
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for

COPY_AIM, CAPTURE_AIM, MEMORY_AIM_MIB = 0.7, 2, 150
TIMEOUT_S = 1800
TOPIC = "bench.shop.changes"
COLUMNS_AIM = 1.2  # the time with ten columns, against the time without
TEN_COLUMNS = {"n": "int64", "name": "string from customer.name", "city": "string from customer.city", "email": "string from customer.email",
               "placed": "timestamptz", "total": "decimal(12,2)", "paid": "boolean", "sku": "string from items.0.sku",
               "quantity": "int32 from items.0.count", "price": "double from items.1.price"}


class Result(NamedTuple):
    rate: float
    tool_us: float  # CPU time for each document or event
    servers_us: float
    peak_mib: float

    def __str__(self) -> str:
        return f"{self.rate:,.0f}/s | {self.tool_us:.1f} µs | {self.servers_us:.1f} µs | {self.peak_mib:.0f} MiB"


def report(name: str, result: Result, verdict: str = "") -> None:
    print(f"| {name} | {result} | {verdict} |", flush=True)


def against(ours: Result, peer: Result, aim: float) -> str:
    return f"{ours.rate / peer.rate:.2f} times; at least {aim}: {'met' if ours.rate >= aim * peer.rate else 'missed'}"


def add_orders(db: Any, collection: str, first: int, count: int) -> None:
    """The server makes the documents, which have about 330 bytes."""
    text = {"$toString": "$n"}
    order = {"_id": {"$toObjectId": {"$toString": {"$add": [{"$toDecimal": "$n"}, {"$toDecimal": "1" + "0" * 23}]}}}, "n": "$n",
             "customer": {"name": {"$concat": ["Customer ", text]}, "city": "Zürich", "email": {"$concat": [text, "@example.com"]}},
             "placed": {"$add": [datetime(2026, 1, 1), {"$multiply": ["$n", 1237]}]}, "total": {"$toDecimal": {"$concat": [text, ".90"]}},
             "items": [{"sku": {"$concat": [kind, text]}, "count": {"$mod": ["$n", 7]}, "price": {"$divide": ["$n", 8]}} for kind in ("A-", "B-")],
             "paid": {"$literal": False}, "note": "Leave the parcel with a neighbour."}
    for start in range(first, first + count, 100_000):
        numbers = {"$range": [start, min(start + 100_000, first + count)]}
        db.aggregate([{"$documents": [{"n": numbers}]}, {"$unwind": "$n"}, {"$replaceWith": order}, {"$merge": {"into": collection, "whenMatched": "fail"}}])


class Copies:
    def __init__(self, build: Path, source: Process, target: Process) -> None:
        self.build, self.servers = build, (source, target)
        self.urls = [f"mongodb://{server.address}/orders" for server in self.servers]
        self.databases: list[Any] = [pymongo.MongoClient(url).orders for url in self.urls]

    def sluice(self) -> list["subprocess.Popen[bytes]"]:
        return [subprocess.Popen([self.build / "bin/sluice", "copy", *self.urls], stdout=subprocess.DEVNULL)]

    def dump_and_restore(self) -> list["subprocess.Popen[bytes]"]:
        dump = subprocess.Popen([PROGRAMS / "mongodump", "--quiet", "--archive", self.urls[0]], stdout=subprocess.PIPE)
        return [dump, subprocess.Popen([PROGRAMS / "mongorestore", "--quiet", "--archive", f"--host={self.servers[1].address}"], stdin=dump.stdout)]

    def measure(self, start: Callable[[], list["subprocess.Popen[bytes]"]]) -> Result:
        self.databases[1].client.drop_database("orders")
        for server in self.servers:
            server.admin("fsync")
        servers_before, began = cpu_seconds(self.servers), time.monotonic()
        ends = [os.wait4(process.pid, 0) for process in start()]
        seconds, servers = time.monotonic() - began, cpu_seconds(self.servers) - servers_before
        source, target = (db.command("dbHash", collections=["orders"])["collections"] for db in self.databases)
        if any(status for _, status, _ in ends) or source != target:
            raise SystemExit(f"the copy has failed: {ends}, {source}, {target}")
        count = self.databases[0].orders.estimated_document_count()
        tool = sum(usage.ru_utime + usage.ru_stime for *_, usage in ends)
        return Result(count / seconds, tool / count * 1e6, servers / count * 1e6, sum(usage.ru_maxrss for *_, usage in ends) / 1024)

    def compare(self, documents: int, rounds: int) -> None:
        add_orders(self.databases[0], "orders", 0, documents)
        results = [(self.measure(self.dump_and_restore), self.measure(self.sluice)) for _ in range(rounds)]
        peer, ours = (Result(*map(statistics.median, zip(*side, strict=True))) for side in zip(*results, strict=True))
        report(f"mongodump into mongorestore, {documents:,} documents", peer)
        report("`sluice copy`", ours, against(ours, peer, COPY_AIM))

    def measure_memory(self, documents: int) -> None:
        present = self.databases[0].orders.estimated_document_count()
        add_orders(self.databases[0], "orders", present, documents - present)
        result = self.measure(self.sluice)
        report(f"`sluice copy`, {documents:,} documents", result, f"under {MEMORY_AIM_MIB} MiB: {'met' if result.peak_mib < MEMORY_AIM_MIB else 'missed'}")


class Reader:
    """Captures the collection `changes`."""

    services: Sequence[Service]

    def start(self) -> None:
        raise NotImplementedError

    def stop(self) -> None:
        raise NotImplementedError

    def end(self) -> int:
        raise NotImplementedError

    def is_streaming(self) -> bool:
        return True

    def events(self, first: int) -> Iterable[Any]:
        raise NotImplementedError


class SluiceReader(Reader):
    def __init__(self, daemon: Daemon, url: str, envelope: str) -> None:
        is_mirror = envelope == "sluice"
        settings = {"json_format": "simplified"} if is_mirror else {"topic_prefix": "bench", "route_by_collection": True, "snapshot": False}
        daemon.deploy("capture", connector_file("capture", "mongodb_source", 'topic = "capture"', url=url, database="shop", envelope=envelope,
                                                tombstones=False, **settings))
        self.is_mirror = is_mirror
        self.daemon, self.services, self.topic = daemon, [daemon], "db/" + (TOPIC.removeprefix("bench.") if is_mirror else TOPIC)

    def start(self) -> None:
        self.daemon.start()

    def stop(self) -> None:
        self.daemon.stop()

    def is_streaming(self) -> bool:
        return not self.is_mirror or "the snapshot of changes is complete" in self.daemon.log()

    def end(self) -> int:
        return sum(topic["partitions"][0]["next_offset"] for topic in self.daemon.get("topics")["topics"] if topic["name"] == self.topic)

    def events(self, first: int) -> Iterable[Any]:
        payloads = (json.loads(line)["payload"] for line in self.daemon.command("consume", self.topic, "--offset", str(first)).splitlines())
        return (json.loads(payload) for payload in payloads if payload is not None)  # a snapshot's markers have none


class DebeziumReader(Reader):
    def __init__(self, stack: Connect, url: str) -> None:
        self.stack, self.services = stack, [stack.worker, stack.broker]
        stack.run("capture", {"connector.class": "io.debezium.connector.mongodb.MongoDbConnector", "mongodb.connection.string": url, "topic.prefix": "bench",
                              "database.include.list": "shop", "snapshot.mode": "no_data", "tombstones.on.delete": "false"})

    def start(self) -> None:
        self.stack.call("PUT", "/connectors/capture/resume")

    def stop(self) -> None:
        self.stack.stop("capture")

    def end(self) -> int:
        return int(self.stack.kcat("-Q", "-t", f"{TOPIC}:0:-1").split()[-1])

    def events(self, first: int) -> Iterable[Any]:
        return map(json.loads, self.stack.kcat("-C", "-t", TOPIC, "-e", "-o", str(first)).splitlines())


def store_position(reader: Reader, db: Any) -> int:
    """Returns the offset of the reader's next event."""
    reader.start()
    wait_for(lambda: db.changes.insert_one({}) and reader.end() > 0, "a first event", TIMEOUT_S, 0.5, tolerate=(AssertionError,))
    wait_for(reader.is_streaming, "the end of the snapshot", TIMEOUT_S, 0.5)
    last = str(db.changes.insert_one({}).inserted_id)
    wait_for(lambda: any(last in str(event) for event in reader.events(reader.end() - 1)), "the position", TIMEOUT_S, 0.5)
    end = reader.end()
    reader.stop()
    return end


def write_backlog(db: Any, changes: int) -> None:
    """Each step of 1,000 changes has 60 % inserts, 30 % updates and 10 % deletes. No document changes twice."""
    for step in range(changes // 1000):
        add_orders(db, "changes", changes + step * 600, 600)
        ids = [order["_id"] for order in db.changes.find({"n": {"$gte": step * 400, "$lt": step * 400 + 400}}, [])]
        db.changes.update_many({"_id": {"$in": ids[:300]}}, {"$set": {"paid": True}})
        db.changes.delete_many({"_id": {"$in": ids[300:]}})


def check_events(events: Iterable[Any], changes: int) -> None:
    found: dict[str, set[int]] = {"c": set(), "u": set(), "d": set()}
    for position, event in enumerate(events):
        after = event["after"]
        order = after and json.loads(after if isinstance(after, str) else after["doc"])
        if event["op"] == "d":
            found["d"].add(position)
        elif "n" in order and order["paid"] == (event["op"] == "u") and order["customer"]["name"] == f"Customer {order['n']}":
            found[event["op"]].add(order["n"])
    if [len(each) for each in found.values()] != [changes * 6 // 10, changes * 3 // 10, changes // 10]:
        raise SystemExit(f"wrong events: { {op: len(each) for op, each in found.items()} }")


def drain(reader: Reader, first: int, server: Process, changes: int, earlier: int) -> Result:
    """`earlier` counts the events between the reader's position and the backlog."""
    reader.start()
    warm_up = wait_for(lambda: (count := reader.end() - first - earlier) >= changes // 5 and count, "the first fifth", TIMEOUT_S, 0.05)
    began, tool, servers = time.monotonic(), cpu_seconds(reader.services), cpu_seconds([server])
    if warm_up > changes // 2:
        raise SystemExit(f"{changes} changes are too few to measure")
    wait_for(lambda: reader.end() >= first + earlier + changes, "the last event", TIMEOUT_S, 0.1)
    seconds, count = time.monotonic() - began, changes - warm_up
    result = Result(count / seconds, (cpu_seconds(reader.services) - tool) / count * 1e6, (cpu_seconds([server]) - servers) / count * 1e6,
                    sum(peak_mib(each.process.pid) for each in reader.services if each.process))
    check_events(reader.events(first + earlier), changes)
    reader.stop()
    return result


def compare_captures(build: Path, server: Process, changes: int) -> None:
    url = f"mongodb://{server.address}/?replicaSet=rs"
    db: Any = pymongo.MongoClient(url).shop
    db.changes.create_index("n")
    add_orders(db, "changes", 0, changes * 4 // 10)
    with contextlib.ExitStack() as stack:
        plain = {f"{side}.converter.schemas.enable": "false" for side in ("key", "value")}
        readers: dict[str, Reader] = {
            "Debezium with Connect and Kafka": DebeziumReader(stack.enter_context(Connect(plain, [DEBEZIUM_MONGODB], default_jvm=True)), url)}
        for envelope in "sluice", "debezium":
            readers[f"Sluice, envelope `{envelope}`"] = SluiceReader(stack.enter_context(Daemon(build)), url, envelope)
        positions = [(store_position(reader, db), db.changes.count_documents({})) for reader in readers.values()]
        write_backlog(db, changes)
        server.admin("fsync")
        results = [drain(reader, first, server, changes, positions[-1][1] - seen) for reader, (first, seen) in zip(readers.values(), positions, strict=True)]
    for name, result in zip(readers, results, strict=True):
        report(f"{name}, {changes:,} changes", result, "" if result is results[0] else against(result, results[0], CAPTURE_AIM))


class Variant(NamedTuple):
    name: str
    build: Path
    columns: dict[str, str]


class Tables:
    """Copies and mirrors one collection into PostgreSQL. The variants take turns, and every other round reverses their order."""

    def __init__(self, server: Process, postgres: Postgres, variants: Sequence[Variant], rounds: int) -> None:
        self.server, self.postgres, self.variants = server, postgres, variants
        self.turns = [variant for n in range(rounds) for variant in variants[::-1 if n % 2 else 1]]

    def source(self, name: str) -> tuple[str, Any]:
        url = f"mongodb://{self.server.address}/{name}"
        return url, pymongo.MongoClient(url)[name]

    def target(self, name: str) -> str:
        self.postgres.sql("postgres", f"CREATE DATABASE {name}")
        return self.postgres.uri(name)

    def measure(self, command: Sequence[Any], variant: Variant, collection: Any, target: str) -> tuple[float, float]:
        """Returns the seconds of the command and of its CPU. It checks the target and drops it."""
        began = time.monotonic()
        _, status, usage = os.wait4(subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL).pid, 0)
        seconds = time.monotonic() - began
        (wanted,) = collection.aggregate([{"$group": {"_id": 0, "rows": {"$sum": 1}, "n": {"$sum": "$n"}, "paid": {"$sum": {"$toInt": "$paid"}}}}])
        n, paid = ("n", "paid") if variant.columns else ("(doc->>'n')::bigint", "(doc->>'paid')::boolean")
        found = self.postgres.sql(target, f"SELECT count(*), sum({n}), sum({paid}::int) FROM {collection.name}")
        if status or found != f"{wanted['rows']}|{wanted['n']}|{wanted['paid']}":
            raise SystemExit(f"{variant.name} has failed: {status}, {found}, {wanted}")
        self.postgres.sql("postgres", f"DROP DATABASE {target}")
        return seconds, usage.ru_utime + usage.ru_stime

    def report(self, job: str, count: int, times: Sequence[tuple[float, float]]) -> None:
        rounds = [[cost for turn, cost in zip(self.turns, times, strict=True) if turn is variant] for variant in self.variants]
        medians = [[*map(statistics.median, zip(*each, strict=True))] for each in rounds]
        for variant, own, (seconds, cpu) in zip(self.variants, rounds, medians, strict=True):
            ratio, ratios = seconds / medians[0][0], [ours[0] / first[0] for ours, first in zip(own, rounds[0], strict=True)]
            aim = f"; at most {COLUMNS_AIM}: {'met' if ratio <= COLUMNS_AIM else 'missed'}" if variant.columns else ""
            print(f"| {job}, {variant.name} | {count / seconds:,.0f}/s | {cpu / count * 1e6:.1f} µs | | | "
                  f"{ratio:.2f} times as long ({min(ratios):.2f} to {max(ratios):.2f}){aim} |", flush=True)

    def compare_copies(self, documents: int) -> None:
        url, db = self.source("copied")
        add_orders(db, "orders", 0, documents)
        self.server.admin("fsync")
        times = []
        for variant in self.turns:
            columns = json.dumps({f"orders.{name}": column for name, column in variant.columns.items()})
            options = ["--source-option", f"columns={columns}"] if variant.columns else []
            times.append(self.measure([variant.build / "bin/sluice", "copy", url, self.target("copied"), *options], variant, db.orders, "copied"))
        self.report(f"Copy of {documents:,} documents into PostgreSQL", documents, times)

    def compare_captures(self, changes: int) -> None:
        url, db = self.source("shop")
        db.changes.create_index("n")
        add_orders(db, "changes", 0, changes * 4 // 10)
        with contextlib.ExitStack() as stack:
            daemons = [stack.enter_context(Daemon(variant.build)) for variant in self.turns]
            for n, (variant, daemon) in enumerate(zip(self.turns, daemons, strict=True)):
                settings = {"columns": {f"changes.{name}": column for name, column in variant.columns.items()}} if variant.columns else {}
                daemon.deploy("shop", "edition = 4\n" + job_section("source", "mongodb_source", url=url, **settings) +
                              job_section("sink", "postgres_sink", url=self.target(f"mirror{n}")))
                daemon.cli("run", "--until-drained")
            write_backlog(db, changes)
            self.server.admin("fsync")
            times = [self.measure(daemon.command_line("run", "--until-drained"), variant, db.changes, f"mirror{n}")
                     for n, (variant, daemon) in enumerate(zip(self.turns, daemons, strict=True))]
        self.report(f"Capture of {changes:,} changes into PostgreSQL", changes, times)


def compare_columns(options: argparse.Namespace) -> None:
    variants = [Variant("no columns", options.build, {}), Variant("ten columns", options.build, TEN_COLUMNS)]
    if options.baseline:
        variants.append(Variant("baseline", options.baseline, {}))
    with Deployment() as deployment:
        os.environ["XDG_STATE_HOME"] = deployment.enter_context(tempfile.TemporaryDirectory(prefix="sluice-bench-"))
        tables = Tables(deployment.replica_set("rs", 1)[0], deployment.enter_context(Postgres(fsync="on")), variants, options.rounds)
        tables.compare_copies(options.documents)
        tables.compare_captures(options.changes // 1000 * 1000)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path)
    parser.add_argument("--only", choices=("copy", "memory", "capture", "columns"), action="append", help="`memory` copies ten times the documents")
    parser.add_argument("--documents", type=int, default=200_000)
    parser.add_argument("--changes", type=int, default=200_000, help="a multiple of 1000")
    parser.add_argument("--rounds", type=int, default=3, help="of the copy and of `columns`")
    parser.add_argument("--baseline", type=Path, help="another build directory, for `columns`")
    options = parser.parse_args()
    parts = options.only or ("copy", "memory", "capture", "columns")
    print("| Job | Rate | CPU of the tool | CPU of MongoDB | Peak memory | Aim |\n|---|---|---|---|---|---|")
    # A child's peak memory is at least its parent's, so the copies run before the capture's events have filled this process.
    if "copy" in parts or "memory" in parts:
        with Deployment() as deployment:
            os.environ["XDG_STATE_HOME"] = deployment.enter_context(tempfile.TemporaryDirectory(prefix="sluice-bench-"))
            (source,) = deployment.replica_set("rs", 1)
            copies = Copies(options.build, source, deployment.launch(PROGRAMS / "mongod", "--dbpath=.", "--wiredTigerCacheSizeGB=1"))
            if "copy" in parts:
                copies.compare(options.documents, options.rounds)
            if "memory" in parts:
                copies.measure_memory(10 * options.documents)
    if "capture" in parts:
        with Deployment() as deployment:
            (source,) = deployment.replica_set("rs", 1)
            compare_captures(options.build, source, options.changes // 1000 * 1000)
    if "columns" in parts:
        compare_columns(options)


if __name__ == "__main__":
    main()
