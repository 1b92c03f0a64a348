# SPDX-License-Identifier: Apache-2.0
"""A TCP proxy on loopback that counts round trips, and delays, cuts, resets or stalls connections. New connections always work."""
import contextlib
import queue
import random
import re
import socket
import struct
import threading
import time
from collections.abc import Callable
from typing import Any, NamedTuple, Self

PIPELINE_BYTES = 400  # more than a login or a single short statement


class Chunk(NamedTuple):
    data: bytes
    due: float
    crossings: int  # of the longest chain of requests and responses that ends with it
    is_cut: bool


class Link:
    def __init__(self, client: socket.socket, server: socket.socket) -> None:
        self.ends = (client, server)
        self.is_live = True
        self.delivered = dict.fromkeys(self.ends, 0)  # the crossings of the last chunk that each end got
        self.trips = 0
        self.exchanged = 0  # bytes since the start of the last request
        self.last_sender = server

    def count(self, sender: socket.socket, size: int) -> int:
        """Returns the crossings of a chunk. Requests that overlap share a round trip, however their packets interleave."""
        is_request = sender is self.ends[0]
        self.exchanged = size + (0 if is_request and sender is not self.last_sender else self.exchanged)
        self.last_sender = sender
        crossings = self.delivered[sender] + 1
        if not is_request:
            self.trips = crossings // 2
        return crossings

    def close(self) -> None:
        self.is_live = False
        for end in self.ends:
            with contextlib.suppress(OSError), end:
                end.shutdown(socket.SHUT_RDWR)

    def reset(self) -> None:
        self.is_live = False
        for end in self.ends:
            with contextlib.suppress(OSError), end:
                end.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                end.shutdown(socket.SHUT_RD)  # wakes the reader, and sends nothing


class FaultyProxy:
    """Use in a `with` statement."""

    def __init__(self, round_trip_ms: float = 0, chunk_bytes: int = 8192) -> None:
        self.round_trip_ms, self.chunk_bytes = round_trip_ms, chunk_bytes
        self.trips = 0  # how often a client has waited for its server, on all connections
        self.routes: dict[int, int] = {}
        self.long_chunks = 0  # the parts of long requests, of their responses and of streams
        self.planned_cut: tuple[int, float] | None = None  # the long chunks to pass, and the share of the next
        self.listeners: list[socket.socket] = []
        self.links: list[Link] = []
        self.forwarded = 0  # bytes in both directions
        self.broken = 0  # connections
        self.before_forwarding: Callable[[Link, bytes], object] = lambda link, data: None
        self.rewrite: Callable[[bytes], bytes] = lambda data: data
        self.lock = threading.RLock()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for listener in self.listeners:
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()
        for link in self.links:
            link.reset()

    def route(self, target: int, port: int = 0) -> int:
        """Returns the port that leads to the port `target`."""
        if target not in self.routes:
            listener = socket.create_server(("127.0.0.1", port))
            self.listeners.append(listener)
            threading.Thread(target=self.accept, args=(listener, target), daemon=True).start()
            self.routes[target] = listener.getsockname()[1]
        return self.routes[target]

    def reroute(self, value: Any) -> Any:
        """Returns a URL, or the settings of a connector, with the proxy in place of each server."""
        if isinstance(value, dict):
            return {name: self.route(item) if name == "port" else self.reroute(item) for name, item in value.items()}
        if isinstance(value, str):
            return re.sub(r"(127\.0\.0\.1:|port=')(\d+)", lambda found: f"{found[1]}{self.route(int(found[2]))}", value)
        return value

    def stall(self) -> list[Link]:
        """Both sockets stay open, and neither peer learns that the other has closed its own."""
        with self.lock:
            live = [link for link in self.links if link.is_live]
            for link in live:
                link.is_live = False
            self.broken += len(live)
            return live

    def reset(self) -> None:
        for link in self.stall():
            link.reset()

    def cut_a_pipeline(self, chance: random.Random, among: int = 8) -> None:
        """Resets one connection at a random byte of the next `among` long chunks."""
        with self.lock:
            self.planned_cut = self.long_chunks + chance.randrange(among), chance.random()

    def accept(self, listener: socket.socket, target: int) -> None:
        with contextlib.suppress(OSError):
            while True:
                client = listener.accept()[0]
                try:
                    link = Link(client, socket.create_connection(("127.0.0.1", target)))
                except ConnectionError:  # the server is down
                    client.close()
                    continue
                self.links.append(link)
                for end in link.ends:
                    end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                for sender, receiver in (link.ends, link.ends[::-1]):
                    chunks: queue.Queue[Chunk | None] = queue.Queue(64)
                    threading.Thread(target=self.receive, args=(link, sender, chunks), daemon=True).start()
                    threading.Thread(target=self.deliver, args=(link, receiver, chunks), daemon=True).start()

    def receive(self, link: Link, sender: socket.socket, chunks: queue.Queue[Chunk | None]) -> None:
        with contextlib.suppress(OSError):
            while data := self.rewrite(sender.recv(self.chunk_bytes)):
                with self.lock:
                    self.before_forwarding(link, data)
                    if not link.is_live:
                        break
                    earlier_trips, crossings = link.trips, link.count(sender, len(data))
                    self.trips += link.trips - earlier_trips
                    size = self.size_before_cut(link, data)
                    self.forwarded += size
                chunks.put(Chunk(data[:size], time.monotonic() + self.round_trip_ms / 2000, crossings, size < len(data)))
        chunks.put(None)

    def size_before_cut(self, link: Link, data: bytes) -> int:
        self.long_chunks += link.exchanged >= PIPELINE_BYTES
        if not self.planned_cut or self.long_chunks <= self.planned_cut[0]:
            return len(data)
        size = int(len(data) * self.planned_cut[1])
        self.broken += 1
        link.is_live, self.planned_cut = False, None
        return size

    def deliver(self, link: Link, receiver: socket.socket, chunks: queue.Queue[Chunk | None]) -> None:
        for data, due, crossings, is_cut in iter(chunks.get, None):
            if (delay := due - time.monotonic()) > 0:
                time.sleep(delay)
            link.delivered[receiver] = crossings
            with contextlib.suppress(OSError):  # the other direction delivers the receiver's last words, and closes the link
                receiver.sendall(data)
            if is_cut:
                link.reset()
        if link.is_live:
            link.close()
