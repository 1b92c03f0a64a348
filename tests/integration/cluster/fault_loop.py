# SPDX-License-Identifier: Apache-2.0
"""Injects faults into a loaded cluster in network namespaces, and checks what the clients saw and the nodes stored. Needs root."""
import argparse
import contextlib
import random
import subprocess
import sys
import threading
import time

from tests.integration.cluster.faults import KINDS, Expected, Faults
from tests.integration.cluster.kafka_workload import KafkaWorkload
from tests.integration.cluster.machines import isolate
from tests.integration.cluster.workloads import HttpWorkload
from tests.support.cluster import Cluster
from tests.support.seed import default_seed

WORKLOADS = {"http": HttpWorkload, "kafka": KafkaWorkload}


def assert_correct(workloads):
    violations = [line for workload in workloads for line in workload.violations()]
    assert not violations, "wrong responses:\n" + "\n".join(violations)


def run(cluster, options, done):
    rng, kinds = random.Random(options.seed), list(options.kinds)
    workloads = [WORKLOADS[name](cluster, done) for name in options.workloads]
    cluster.configure()
    for workload in workloads:
        workload.configure()
    cluster.initialize()
    for workload in workloads:
        workload.start()

    def await_progress(expected):
        for workload in workloads:
            workload.await_progress(expected)
    await_progress(Expected(cluster.nodes))
    for number in range(options.faults):
        if number % len(kinds) == 0:
            rng.shuffle(kinds)
        kind, faults, begin = kinds[number % len(kinds)], Faults(cluster, rng), time.monotonic()
        try:
            for expected in getattr(faults, kind)():
                await_progress(expected)
            cluster.start()
        finally:
            victims = " ".join(node.name for node in faults.victims)
            print(f"seed {options.seed}, {number + 1}: {kind} {victims} ({time.monotonic() - begin:.1f} s)", flush=True)
        assert_correct(workloads)
    await_progress(Expected(cluster.nodes))
    done.set()
    for workload in workloads:
        workload.check()
    assert_correct(workloads)
    cluster.stop()


def run_one_cluster(options):
    print(f"cluster faults: --seed {options.seed} --faults {options.faults}", flush=True)
    with contextlib.ExitStack() as cleanup:
        cluster, done = Cluster(options.build, options.nodes), threading.Event()
        cleanup.callback(cluster.remove)
        isolate(cluster, cleanup)
        cleanup.callback(cluster.kill_all)
        cleanup.callback(done.set)
        try:
            run(cluster, options, done)
        except Exception:
            cluster.report()
            raise


def run_side_by_side(options):
    """Splits the faults between processes with consecutive seeds."""
    loops = {}
    for job in range(options.jobs):
        share = len(range(job, options.faults, options.jobs))
        own = ["--jobs", "1", "--seed", str(options.seed + job), "--faults", str(share)]
        loops[options.seed + job] = subprocess.Popen([sys.executable, "-m", __spec__.name, *sys.argv[1:], *own])
    if failed := [seed for seed, loop in loops.items() if loop.wait() != 0]:
        sys.exit(f"cluster faults: failed seeds: {failed}")
    print(f"cluster faults: {options.faults} passed on {options.jobs} clusters")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", required=True)
    parser.add_argument("--faults", type=int, default=20, help="in total")
    parser.add_argument("--jobs", type=int, default=1, help="clusters that run side by side")
    parser.add_argument("--nodes", type=int, choices=(3, 5), default=3)
    parser.add_argument("--seed", type=int, default=default_seed())
    parser.add_argument("--kinds", nargs="+", choices=KINDS, default=KINDS)
    parser.add_argument("--workloads", nargs="+", choices=WORKLOADS, default=["http"])
    options = parser.parse_args()
    if options.jobs > 1:
        run_side_by_side(options)
    else:
        run_one_cluster(options)


if __name__ == "__main__":
    main()
