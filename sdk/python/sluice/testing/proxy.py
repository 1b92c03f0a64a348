# SPDX-License-Identifier: Apache-2.0
"""A TCP proxy that breaks connections on demand."""
import asyncio
import contextlib
import socket
import struct
import threading
from collections.abc import Coroutine
from typing import Any, Literal, Self

Direction = Literal["request", "response"]


class FaultProxy:
    """Forwards its `port` on 127.0.0.1 to a server, inside a `with` statement. Every fault hits all of its connections."""

    def __init__(self, host: str, port: int) -> None:
        self.connections = 0  # accepted so far
        self._target = host, port
        self._reservation = socket.socket()  # keeps the port while the proxy does not listen
        self._reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self._reservation.bind(("127.0.0.1", 0))
        self.port: int = self._reservation.getsockname()[1]
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        # Only that thread uses the members below.
        self._listener: socket.socket | None = None
        self._clients: dict[asyncio.Task[None], socket.socket] = {}
        self._drop: Direction | None = None
        self._reads_before_drop = 0

    def __enter__(self) -> Self:
        self._thread.start()
        self.restore()
        return self

    def __exit__(self, *_: object) -> None:
        self.refuse()
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()
        self._reservation.close()

    def reset(self) -> None:
        """Resets the open connections, as a firewall does."""
        self._run(self._disconnect(reset=True))

    def hang_up(self) -> None:
        """Closes the open connections normally, as a server does after an idle timeout."""
        self._run(self._disconnect(reset=False))

    def drop_next(self, direction: Direction, *, after: int = 0) -> None:
        """Forwards `after` more reads in this direction. Then it discards one and resets the connections."""
        self._run(self._plan_drop(direction, after))

    def refuse(self) -> None:
        """Resets the open connections, and refuses new ones until `restore`."""
        self._run(self._refuse())

    def restore(self) -> None:
        """Ends `refuse`, and cancels a pending `drop_next`."""
        self._run(self._restore())

    def _run(self, work: Coroutine[Any, Any, None]) -> None:
        asyncio.run_coroutine_threadsafe(work, self._loop).result()

    async def _plan_drop(self, direction: Direction, after: int) -> None:
        self._drop, self._reads_before_drop = direction, after

    async def _restore(self) -> None:
        self._drop = None
        if self._listener is None:
            self._listener = socket.create_server(("127.0.0.1", self.port))
            self._listener.setblocking(False)
            self._loop.add_reader(self._listener, self._accept)

    async def _refuse(self) -> None:
        if self._listener is not None:
            self._loop.remove_reader(self._listener)
            self._listener.close()
            self._listener = None
        await self._disconnect(reset=True)

    async def _disconnect(self, reset: bool) -> None:
        self._accept()  # a client in the backlog is already connected
        self._cancel_all(reset)
        if self._clients:
            await asyncio.wait(list(self._clients))

    def _cancel_all(self, reset: bool) -> None:
        for task, client in self._clients.items():
            client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", reset, 0))
            task.cancel()

    def _accept(self) -> None:
        with contextlib.suppress(BlockingIOError):
            while self._listener is not None:
                client = self._listener.accept()[0]
                client.setblocking(False)
                self.connections += 1
                task = self._loop.create_task(self._serve(client))
                self._clients[task] = client
                task.add_done_callback(lambda done: self._clients.pop(done).close())

    async def _serve(self, client: socket.socket) -> None:
        try:
            with socket.create_connection(self._target, timeout=10) as server:  # a test's server is near, so this may block the loop
                server.setblocking(False)
                async with asyncio.TaskGroup() as both:
                    both.create_task(self._forward(client, server, "request"))
                    both.create_task(self._forward(server, client, "response"))
        except* OSError:
            pass  # closing the other socket passes the failure on

    async def _forward(self, sender: socket.socket, receiver: socket.socket, direction: Direction) -> None:
        receiver.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while data := await self._loop.sock_recv(sender, 1 << 16):
            if self._drop == direction:
                if not self._reads_before_drop:
                    self._drop = None
                    self._cancel_all(reset=True)
                    return
                self._reads_before_drop -= 1
            await self._loop.sock_sendall(receiver, data)
        receiver.shutdown(socket.SHUT_WR)
