# SPDX-License-Identifier: Apache-2.0
"""Loopback ports for the servers that tests and benchmarks start."""
import atexit
import socket


def reserve_port() -> int:
    """Returns a TCP port that the kernel assigns to no other socket until this process exits, even while the port's server is down.

    The server must set SO_REUSEADDR. Connections are refused until it listens.
    """
    holder = socket.socket()
    atexit.register(holder.close)
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    holder.bind(("127.0.0.1", 0))
    return int(holder.getsockname()[1])


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0
