# SPDX-License-Identifier: Apache-2.0
"""A TCP proxy on loopback that resets or stalls its current connections. New connections always work."""
import contextlib
import socket
import struct
import threading
from collections.abc import Callable
from typing import Self


class Link:
    def __init__(self, client: socket.socket, server: socket.socket) -> None:
        self.ends = (client, server)
        self.is_live = True

    def reset(self) -> None:
        self.is_live = False
        for end in self.ends:
            with contextlib.suppress(OSError), end:
                end.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                end.shutdown(socket.SHUT_RD)  # wakes the reader, and sends nothing


class FaultyProxy:
    """Use in a `with` statement."""

    def __init__(self) -> None:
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

    def accept(self, listener: socket.socket, target: int) -> None:
        with contextlib.suppress(OSError):
            while True:
                link = Link(listener.accept()[0], socket.create_connection(("127.0.0.1", target)))
                self.links.append(link)
                for ends in (link.ends, link.ends[::-1]):
                    threading.Thread(target=self.pump, args=(link, *ends), daemon=True).start()

    def pump(self, link: Link, source: socket.socket, target: socket.socket) -> None:
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(8192):
                with self.lock:
                    self.before_forwarding(link, data)
                    if not link.is_live:
                        return
                    self.forwarded += len(data)
                target.sendall(data)
        if link.is_live:
            link.is_live = False
            for end in link.ends:
                with contextlib.suppress(OSError), end:
                    end.shutdown(socket.SHUT_RDWR)
