# SPDX-License-Identifier: Apache-2.0
"""A TCP proxy on loopback that counts round trips, and delays, cuts, resets or stalls connections. New connections always work."""
import contextlib
import queue
import random
import socket
import struct
import threading
import time
from collections.abc import Callable
from typing import Self

PIPELINE_BYTES = 400  # more than a login or a single short statement
Chunks = queue.Queue[tuple[float, bytes, bool] | None]  # the due time, the data, and whether a reset follows; None at the end


class Link:
    def __init__(self, client: socket.socket, server: socket.socket) -> None:
        self.ends = (client, server)
        self.is_live = True
        self.unanswered = 0  # bytes that the client has sent since the server last sent any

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
        self.trips = 0  # how often a server has sent data after its client did, on all connections
        self.planned_cut: tuple[int, float] | None = None  # the chunks to pass, and the share of the next
        self.listeners: list[socket.socket] = []
        self.links: list[Link] = []
        self.forwarded = 0  # bytes in both directions
        self.broken = 0  # connections
        self.before_forwarding: Callable[[Link, bytes], object] = lambda link, data: None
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
        """Returns a port that leads to the port `target`."""
        listener = socket.create_server(("127.0.0.1", port))
        self.listeners.append(listener)
        threading.Thread(target=self.accept, args=(listener, target), daemon=True).start()
        return int(listener.getsockname()[1])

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
        """Resets one connection at a random byte of a long request, of its response, or of a stream. It is one of the next `among`."""
        with self.lock:
            self.planned_cut = chance.randrange(among), chance.random()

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
                    chunks: Chunks = queue.Queue(64)
                    threading.Thread(target=self.receive, args=(link, sender, chunks), daemon=True).start()
                    threading.Thread(target=self.deliver, args=(link, receiver, chunks), daemon=True).start()

    def receive(self, link: Link, sender: socket.socket, chunks: Chunks) -> None:
        with contextlib.suppress(OSError):
            while data := sender.recv(self.chunk_bytes):
                with self.lock:
                    self.before_forwarding(link, data)
                    if not link.is_live:
                        break
                    size = self.size_before_cut(link, data)
                    self.forwarded += size
                    is_request = sender is link.ends[0]
                    self.trips += bool(link.unanswered) and not is_request
                    link.unanswered = link.unanswered + size if is_request else 0
                chunks.put((time.monotonic() + self.round_trip_ms / 2000, data[:size], size < len(data)))
        chunks.put(None)

    def size_before_cut(self, link: Link, data: bytes) -> int:
        if self.planned_cut and link.unanswered + len(data) >= PIPELINE_BYTES:
            passes, share = self.planned_cut
            self.planned_cut = (passes - 1, share) if passes else None
            if not passes:
                link.is_live = False
                self.broken += 1
                return int(len(data) * share)
        return len(data)

    def deliver(self, link: Link, receiver: socket.socket, chunks: Chunks) -> None:
        for due, data, is_cut in iter(chunks.get, None):
            if (delay := due - time.monotonic()) > 0:
                time.sleep(delay)
            with contextlib.suppress(OSError):  # the other direction delivers the receiver's last words, and closes the link
                receiver.sendall(data)
            if is_cut:
                link.reset()
        if link.is_live:
            link.close()
