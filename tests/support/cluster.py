# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-defs, no-check-untyped-defs
"""Real daemons that form a cluster. The API is reached through Unix sockets, so the nodes may be in network namespaces."""
import contextlib
import json
import os
import shutil
import signal
import sys
import tempfile
import unittest
from pathlib import Path

from tests.support.connector_files import connector
from tests.support.daemon import UNAVAILABLE, ApiError, Daemon
from tests.support.waiting import wait_for


def eventually(condition, what, seconds=90):
    """wait_for() for conditions that query a node. A node that is unavailable counts as false."""
    return wait_for(condition, what, seconds, interval=0.1, tolerate=UNAVAILABLE)


class Node(Daemon):
    """`process` is None while the node is down on purpose."""

    def __init__(self, build, root, address):
        super().__init__(build, root=root)
        self.address, self.name = address, root.name
        self.cwd, self.api_socket = root, root / "api.sock"
        self.configure([])

    def configure(self, members, cluster="test", secret="a secret for the tests"):
        self.write_config("shards = 2", 'socket = "api.sock"', f"/dev/shm/{self.root.parent.name}")
        if members:
            listed = ", ".join(f'{{ name = "{node.name}", address = "{node.address}" }}' for node in members)
            self.write("sluice.toml", self.read("sluice.toml") +
                       f'[cluster]\nname = "{cluster}"\nnode = "{self.name}"\nsecret = "{secret}"\nmembers = [{listed}]\n')

    def start(self):
        """Does not wait, because a node is ready only when a quorum runs."""
        self.spawn()

    def kill(self):
        self.end(signal.SIGKILL, -signal.SIGKILL)

    def stop(self):
        self.end(signal.SIGTERM, 0)

    def end(self, number, expected):
        self.process.send_signal(number)
        assert self.wait() == expected, f"{self.name} did not exit with {expected}:\n{self.log_tail()}"

    def wait(self):
        code = self.process.wait(90)
        self.process = None
        return code

    def wipe(self):
        for path in self.data.iterdir():
            shutil.rmtree(path) if path.is_dir() else path.unlink()

    def create_topic(self, name, **options):
        """An election leaves the outcome of a catalog change unknown, so this asks until the topic exists."""
        def created():
            try:
                return self.post("topics", name=name, **options)
            except ApiError as error:
                assert error.status in (409, 503), error
                return self.get("topics/" + name)
        eventually(created, "topic " + name)

    def produce(self, topic, payloads, partition=0):
        body = "".join(json.dumps({"payload": payload}) + "\n" for payload in payloads)
        return json.loads(self.request("POST", f"/api/v1/topics/{topic}/records?partition={partition}", body))["partitions"][0]["base_offset"]

    def records(self, topic, partition=0):
        found, offset = [], "earliest"
        while text := self.request("GET", f"/api/v1/topics/{topic}/records?partition={partition}&offset={offset}&limit=10000"):
            found += map(json.loads, text.splitlines())
            offset = found[-1]["offset"] + 1
        return found

    def payloads(self, topic, partition=0):
        return [record["payload"] for record in self.records(topic, partition)]


class Cluster:
    def __init__(self, build, size=3):
        self.build = build
        self.root = Path(tempfile.mkdtemp(prefix="sluice-cluster-"))
        self.runtime_dir = Path("/dev/shm", self.root.name)
        self.nodes = []
        self.add(size)

    def add(self, count):
        # The process id gives each test its own loopback address, so fixed ports do not collide.
        host = "127." + ".".join(map(str, (os.getpid() + (1 << 16)).to_bytes(3, "big")))
        for number in range(len(self.nodes) + 1, len(self.nodes) + count + 1):
            self.nodes.append(Node(self.build, self.root / f"n{number}", f"{host}:{7400 + number}"))

    def configure(self):
        for node in self.nodes:
            node.configure(self.nodes)

    def form(self):
        self.configure()
        self.initialize()

    def initialize(self):
        for node in self.nodes:
            node.cli("cluster", "init")
        self.start()

    def start(self):
        for node in self.nodes:
            if node.process is None:
                node.start()
        self.await_health()

    def await_health(self):
        for node in self.nodes:
            eventually(lambda node=node: self.check_alive() and node.get("cluster")["healthy"], "a healthy cluster")

    def check_alive(self):
        for node in self.nodes:
            assert node.process is None or node.running(), f"{node.name} exited with {node.process.returncode}:\n{node.log_tail()}"
        return True

    def stop(self):
        for node in self.nodes:
            if node.process is not None:
                node.stop()

    def deploy(self, key, text):
        for node in self.nodes:
            node.deploy(key, text)

    def others(self, node):
        return [other for other in self.nodes if other is not node and other.running()]

    def named(self, name):
        return next(node for node in self.nodes if node.name == name)

    def replicas(self, group, via=None):
        members = (via or self.others(None)[0]).get("cluster")["members"]
        return {member["name"]: member["replicas"][group] for member in members if group in member["replicas"]}

    def primary(self, group):
        return self.named(eventually(lambda: [name for name, it in self.replicas(group).items() if it["state"] == "primary"], "a primary")[0])

    def owner(self, key):
        return self.named(eventually(lambda: self.others(None)[0].get("connectors/" + key)["node"], "an owner of " + key))

    def generated(self, count):
        """The payloads that random_source produces when nothing goes wrong."""
        node = Node(self.build, self.root / "reference", "")
        node.deploy("gen", connector("gen", "random_source", "s/gen", config=f"count = {count}\nrate = 0"))
        node.start()
        try:
            eventually(lambda: node.get("topics/s/gen")["partitions"][0]["next_offset"] == count, "the reference records")
            return node.payloads("s/gen")
        finally:
            node.kill()

    def report(self):
        for node in self.nodes:
            print(f"--- {node.name}\n{node.log()[-3000:]}", file=sys.stderr)
            with contextlib.suppress(*UNAVAILABLE):
                print(node.get("cluster"), file=sys.stderr)

    def kill_all(self):
        for node in self.nodes:
            if node.running():
                node.kill()

    def remove(self):
        self.kill_all()
        shutil.rmtree(self.root)
        shutil.rmtree(self.runtime_dir, ignore_errors=True)


class ClusterTest(unittest.TestCase):
    """Gives each test three nodes that are not started. Nodes that still run at the end must stop cleanly."""

    def run(self, result=None):
        self.cluster = Cluster(sys.argv[1])
        self.nodes = self.cluster.nodes
        before = len(result.failures + result.errors)
        self.failed = lambda: len(result.failures + result.errors) > before
        try:
            return super().run(result)
        finally:
            self.cluster.remove()

    def tearDown(self):
        if self.failed():
            self.cluster.report()
        else:
            self.cluster.stop()

    def assert_everywhere(self, topic, expected):
        for node in self.cluster.others(None):
            eventually(lambda node=node: len(node.payloads(topic)) >= len(expected), f"the records on {node.name}")
            self.assertEqual(node.payloads(topic), expected)
