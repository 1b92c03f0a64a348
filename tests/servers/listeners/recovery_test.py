# SPDX-License-Identifier: Apache-2.0
"""The faults of the recovery matrix, with the proxy between a sender and its listener. Usage: BUILD, with sdk/python in PYTHONPATH."""
import json
import os
import socket
import unittest
from contextlib import suppress

from tests.servers.listeners.clients import beats_ack, pack, receive, window
from tests.servers.matrix import origins as of
from tests.servers.matrix.proxied_job import ProxiedJob, run_together
from tests.servers.matrix.recovery_test import FAULTS, recover, source
from tests.support.catalogue import ndjson
from tests.support.command_line import main
from tests.support.seed import choose_seed

SENDER_TIMEOUT = 15


class Agent:
    """Keeps a connection open, and repeats a batch on a new one until `exchange` confirms it."""

    connection = None

    def reconnect(self):
        self.disconnect()
        self.connection = socket.create_connection(("127.0.0.1", self.port), SENDER_TIMEOUT)

    def disconnect(self):
        if self.connection:
            self.connection.close()

    def add(self, rows):
        for _ in range(20):
            with suppress(OSError):
                if self.connection and self.exchange(rows):
                    return
            self.reconnect()
        raise AssertionError("the listener has not taken the rows")


class Beats(Agent, of.Beats):
    def exchange(self, rows):
        self.connection.sendall(window(*(json.dumps(row).encode() for row in rows)))
        while (response := receive(self.connection, 6)) == beats_ack(0):
            pass
        return response == beats_ack(len(rows))


class Forward(Agent, of.Forward):
    def exchange(self, rows):
        self.connection.sendall(pack(["test", [[1_700_000_000, row] for row in rows], {"chunk": "1"}]))
        return receive(self.connection, len(pack({"ack": "1"}))) == pack({"ack": "1"})


class Lines(Agent, of.Lines):
    def exchange(self, rows):
        """Without acknowledgements, only an orderly close shows that the proxy has passed the lines on."""
        self.connection.sendall(ndjson(rows).encode())
        self.connection.shutdown(socket.SHUT_WR)
        self.connection.recv(1)
        self.reconnect()
        return True


class ListenerJob(ProxiedJob):
    def reroute(self, settings):
        self.origin.port = self.proxy.route(settings["port"])
        return settings


class Recovery(unittest.TestCase):
    def test_recovers(self):
        seed = choose_seed()
        for origin in (Beats, Forward, Lines):
            row, cases = source(origin, may_repeat=True), {}
            for fault, moment in FAULTS:
                name = f"{row.plugin}, {fault.__name__}, {moment.__name__}"
                job = ListenerJob(self, row.origin, row.destination, "source", f"{seed} {name}")
                self.addCleanup(job.origin.disconnect)
                cases[name] = (recover, job, row, fault, moment)
            run_together(self, cases)


if __name__ == "__main__":
    os.environ["SLUICE__HTTP__ADDRESS"] = "127.0.0.1:0"
    main()
