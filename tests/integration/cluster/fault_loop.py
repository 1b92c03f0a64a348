# SPDX-License-Identifier: Apache-2.0
"""Injects faults into a loaded cluster in network namespaces, then checks the recorded history. Needs root."""
import argparse
import contextlib
import errno
import os
import random
import signal
import subprocess
import threading
import time

from tests.support.cluster import Cluster, eventually
from tests.support.connector_files import connector
from tests.support.history import PARTITIONS, Writer, await_progress, check_history


def sh(command):
    subprocess.run(command.split(), check=True)


def isolate(cluster, cleanup):
    """Gives each node a network namespace on a private bridge, and a small file system."""
    def namespace(name):
        name = f"sluice-{os.getpid()}-{name}"
        sh(f"ip netns add {name}")
        cleanup.callback(sh, f"ip netns delete {name}")
        return name
    switch = namespace("switch")
    sh(f"ip -n {switch} link add br0 up type bridge")
    for number, node in enumerate(cluster.nodes, 1):
        name = namespace(node.name)
        node.host, node.prefix = f"192.0.2.{number}", ["ip", "netns", "exec", name]
        node.address = node.host + ":7400"
        sh(f"ip -n {switch} link add {node.name} up master br0 type veth peer name eth0 netns {name}")
        sh(f"ip -n {name} address add {node.host}/24 dev eth0")
        sh(f"ip -n {name} link set eth0 up")
        sh(f"ip -n {name} link set lo up")
        node.data.mkdir()
        sh(f"mount -t tmpfs -o size=512m,mode=700 tmpfs {node.data}")
        cleanup.callback(sh, f"umount --lazy {node.data}")


def drop_from(node, senders):
    rules = "".join(f"ip saddr {sender.host} drop;" for sender in senders)
    script = f"flush ruleset\ntable ip faults {{ chain input {{ type filter hook input priority 0; {rules} }}; }}\n"
    subprocess.run([*node.prefix, "nft", "-f", "-"], input=script, text=True, check=True)


class Faults:
    """Each fault begins, yields while the other nodes must keep working, and ends."""

    def __init__(self, cluster):
        self.cluster = cluster

    def kill(self, victims):
        for node in victims:
            node.kill()
        yield

    def terminate(self, victims):
        for node in victims:
            node.stop()
        yield

    def freeze(self, victims):
        for node in victims:
            node.process.send_signal(signal.SIGSTOP)
        yield
        for node in victims:
            node.process.send_signal(signal.SIGCONT)

    def partition(self, victims, inbound=True, outbound=True):
        rest = [node for node in self.cluster.nodes if node not in victims]
        for node in victims if inbound else []:
            drop_from(node, rest)
        for node in rest if outbound else []:
            drop_from(node, victims)
        yield
        for node in self.cluster.nodes:
            drop_from(node, [])

    def cut_inbound(self, victims):
        yield from self.partition(victims, outbound=False)

    def cut_outbound(self, victims):
        yield from self.partition(victims, inbound=False)

    def wipe(self, victims):
        for node in victims:
            node.kill()
            node.wipe()
            node.cli("cluster", "join")
        yield

    def fill_disk(self, victims):
        node = victims[0]
        with (node.data / "filler").open("wb", buffering=0) as filler:
            try:
                while True:
                    filler.write(bytes(1 << 20))
            except OSError as error:
                assert error.errno == errno.ENOSPC, error
        eventually(lambda: any(member["state"] == "disk_full" for member in node.get("cluster")["members"]), "the full disk")
        yield
        (node.data / "filler").unlink()

    def restart_all(self, _):
        for node in self.cluster.nodes:
            node.kill()
        self.cluster.start()
        yield


def run(cluster, count, rng, done):
    cluster.deploy("gen", connector("gen", "random_source", "s/gen", config="rate = 30"))
    cluster.deploy("drain", connector("drain", "null_sink", "s/gen"))
    cluster.form()
    cluster.nodes[0].create_topic("s/t", partitions=PARTITIONS)
    writers = [Writer(node, done) for node in cluster.nodes]
    for writer in writers:
        writer.start()
    kinds = [name for name in vars(Faults) if not name.startswith("_")]
    for number in range(count):
        if number % len(kinds) == 0:
            rng.shuffle(kinds)
        kind, begin = kinds[number % len(kinds)], time.monotonic()
        victims = rng.sample(cluster.nodes, rng.randint(1, len(cluster.nodes) // 2))
        print(f"{number + 1}: {kind} {' '.join(node.name for node in victims)}", end="", flush=True)
        for _ in getattr(Faults(cluster), kind)(victims):
            await_progress([writer for writer in writers if writer.node not in victims], with_job=kind != "fill_disk")
        cluster.start()
        print(f" ({time.monotonic() - begin:.1f} s)")
    await_progress(writers, with_job=True)
    done.set()
    for writer in writers:
        writer.join()
    check_history(cluster, writers)
    cluster.stop()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", required=True)
    parser.add_argument("--faults", type=int, default=20)
    parser.add_argument("--nodes", type=int, choices=(3, 5), default=3)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32))
    options = parser.parse_args()
    print(f"cluster faults: --seed {options.seed}")
    with contextlib.ExitStack() as cleanup:
        cluster, done = Cluster(options.build, options.nodes), threading.Event()
        cleanup.callback(cluster.remove)
        isolate(cluster, cleanup)
        cleanup.callback(cluster.kill_all)
        cleanup.callback(done.set)
        try:
            run(cluster, options.faults, random.Random(options.seed), done)
        except Exception:
            cluster.report()
            raise


if __name__ == "__main__":
    main()
