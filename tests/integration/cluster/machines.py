# SPDX-License-Identifier: Apache-2.0
"""Gives each node of a cluster its own network, disk and clock. Needs root."""
import os
import subprocess

from tests.support.clock import WallClock

DISK_BYTES = 512 << 20


def sh(command):
    subprocess.run(command.split(), check=True)


def isolate(cluster, cleanup):
    """Gives each node a network namespace on a private bridge, a small file system, and a wall clock in `node.clock`.

    A command with the prefix `cluster.client_namespace` reaches all nodes."""
    def namespace(name):
        name = f"sluice-{os.getpid()}-{name}"
        sh(f"ip netns add {name}")
        cleanup.callback(sh, f"ip netns delete {name}")
        return name
    switch = namespace("switch")
    sh(f"ip -n {switch} link add br0 up type bridge")
    sh(f"ip -n {switch} address add 192.0.2.100/24 dev br0")
    cluster.client_namespace = ["ip", "netns", "exec", switch]
    for number, node in enumerate(cluster.nodes, 1):
        name = namespace(node.name)
        node.host, node.namespace = f"192.0.2.{number}", ["ip", "netns", "exec", name]
        node.prefix = list(node.namespace)
        node.clock = WallClock(node)
        node.address = node.host + ":7400"
        sh(f"ip -n {switch} link add {node.name} up master br0 type veth peer name eth0 netns {name}")
        sh(f"ip -n {name} address add {node.host}/24 dev eth0")
        sh(f"ip -n {name} link set eth0 up")
        sh(f"ip -n {name} link set lo up")
        node.data.mkdir()
        sh(f"mount -t tmpfs -o size={DISK_BYTES},mode=700 tmpfs {node.data}")
        cleanup.callback(sh, f"umount --lazy {node.data}")


def resize_disk(node, size):
    sh(f"mount -o remount,size={size} {node.data}")


def drop_from(node, senders):
    """Makes the node drop all packets from the senders, and only those."""
    rules = "".join(f"ip saddr {sender.host} drop;" for sender in senders)
    script = f"flush ruleset\ntable ip faults {{ chain input {{ type filter hook input priority 0; {rules} }}; }}\n"
    subprocess.run([*node.namespace, "nft", "-f", "-"], input=script, text=True, check=True)
