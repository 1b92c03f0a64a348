# SPDX-License-Identifier: Apache-2.0
"""A source and a sink with a lasting connection to line_server.py, and without error handling."""
import socket
from datetime import timedelta

import sluice


class DriverError(Exception):
    pass


class Client:
    """Like pika, it has its own exception class, and `close` raises it on a dead connection."""

    def __init__(self, port):
        self.socket = socket.socket()
        if self.socket.connect_ex(("127.0.0.1", port)):
            self.socket.close()
            raise DriverError("the server is down")

    def ask(self, *words):
        try:
            self.socket.sendall(" ".join(map(str, words)).encode() + b"\n")
            return int(self.socket.recv(99))
        except (OSError, ValueError) as error:
            raise DriverError(f"the request failed: {error}") from None

    def close(self):
        with self.socket:
            self.ask("count")


class LineSettings(sluice.Settings):
    port: int = sluice.setting("Port of the server.")
    poll_interval: timedelta = sluice.setting("Wait when there is nothing new.", default=timedelta(milliseconds=100))
    connect: sluice.RetryPolicy = sluice.setting("Retries of the connectivity check.")


class LineSource(sluice.PagedSource[LineSettings]):
    """Emits the number of each row."""

    def connect(self):
        self.client = sluice.check_connectivity(self.context, self.settings.connect, lambda: Client(self.settings.port))

    def fetch(self, cursor):
        return [sluice.Record({"n": n}, cursor=n + 1) for n in range(cursor or 0, self.client.ask("count"))]

    def close(self):
        self.client.close()


class LineSink(sluice.Sink[LineSettings]):
    """Adds rows in a transaction."""

    def open(self):
        self.client = sluice.check_connectivity(self.context, self.settings.connect, lambda: Client(self.settings.port))

    def write(self, batch, result):
        self.client.ask("add", *(record.json()["n"] for record in batch))
        result.accept_all()

    def flush(self):
        self.client.ask("commit")

    def close(self):
        self.client.close()
