# SPDX-License-Identifier: Apache-2.0
"""Daemons and clusters that serve Kafka clients."""
import subprocess

from tests.support.cluster import Cluster, Node
from tests.support.daemon import Daemon, Word

LISTENER = '[kafka_api]\naddress = "127.0.0.1:0"\n'


def bootstrap(daemon: Daemon) -> str:
    return f"127.0.0.1:{daemon.port('kafka')}"


def kcat(servers: str, *arguments: Word, stdin: bytes = b"") -> str:
    done = subprocess.run(["kcat", "-q", "-b", servers, *arguments], input=stdin, capture_output=True, timeout=120, check=False)
    assert done.returncode == 0, f"kcat {arguments} exited with {done.returncode}: {done.stderr.decode()}"
    return done.stdout.decode()


def kafka_address(node: Node) -> tuple[str, int]:
    host, port = node.address.rsplit(":", 1)
    return host, int(port) + 1000


class KafkaCluster(Cluster):
    """Each node listens for Kafka clients on its own host, 1000 ports above its cluster address."""

    def configure(self) -> None:
        super().configure()
        for node in self.nodes:
            text = node.read("sluice.toml")
            for member in self.nodes:
                text = text.replace(f'"{member.address}"', '"{}", kafka_address = "{}:{}"'.format(member.address, *kafka_address(member)))
            node.write("sluice.toml", text + '[kafka_api]\naddress = "{}:{}"\n'.format(*kafka_address(node)))

    def bootstrap(self) -> str:
        return ",".join("{}:{}".format(*kafka_address(node)) for node in self.nodes)
