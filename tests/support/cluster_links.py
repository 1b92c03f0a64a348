# SPDX-License-Identifier: Apache-2.0
"""Proxies between the nodes of a cluster on loopback, so that a test can cut links without root."""
import contextlib
import itertools
import socket
import threading
from types import SimpleNamespace

from tests.support.cluster import Cluster, Node


class Links:
    """Configures the nodes to reach each other through this process. A cut link carries no bytes."""

    def __init__(self, cluster: Cluster) -> None:
        self.nodes = cluster.nodes
        self.cuts: set[frozenset[Node]] = set()
        self.listeners: list[socket.socket] = []
        for node in self.nodes:
            node.configure([peer if peer is node else SimpleNamespace(name=peer.name, address=self.proxy(node, peer)) for peer in self.nodes])

    def cut(self, node: Node, *peers: Node) -> None:
        """Cuts the links from the node to the peers, or to all other nodes."""
        self.cuts |= {frozenset((node, peer)) for peer in peers or self.nodes}

    def heal(self) -> None:
        self.cuts = set()

    def close(self) -> None:
        for listener in self.listeners:
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()

    def proxy(self, node: Node, peer: Node) -> str:
        listener = socket.create_server(("127.0.0.1", 0))
        self.listeners.append(listener)
        threading.Thread(target=self.accept, args=(listener, node, peer), daemon=True).start()
        return f"127.0.0.1:{listener.getsockname()[1]}"

    def accept(self, listener: socket.socket, node: Node, peer: Node) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.connect, args=(listener.accept()[0], node, peer), daemon=True).start()

    def connect(self, near: socket.socket, node: Node, peer: Node) -> None:
        host, port = peer.address.split(":")
        with contextlib.suppress(OSError), near, socket.create_connection((host, int(port))) as far:
            pumps = [threading.Thread(target=self.pump, args=(*ends, frozenset((node, peer))), daemon=True)
                     for ends in itertools.permutations((near, far))]
            for pump in pumps:
                pump.start()
            for pump in pumps:
                pump.join()

    def pump(self, source: socket.socket, target: socket.socket, link: frozenset[Node]) -> None:
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while (data := source.recv(65536)) and link not in self.cuts:
                target.sendall(data)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)
