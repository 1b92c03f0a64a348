# SPDX-License-Identifier: Apache-2.0
"""Measures durable single-message appends to one partition over TCP: Sluice's Kafka listener against Apache Iggy 0.8.

Each producer has a connection, and sends its next 100-byte message when the last one is acknowledged. One loop drives both servers with
prepared requests. Sluice has its default settings. Iggy has `enforce_fsync` and `messages_required_to_save = 1`."""
import argparse
import contextlib
import os
import select
import socket
import statistics
import struct
import subprocess
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

from tests.bench.jobs import Figures, medians, print_ratio
from tests.support import kafka_wire
from tests.support.daemon import Daemon
from tests.support.kafka_listener import LISTENER
from tests.support.ports import listens
from tests.support.waiting import wait_for

MESSAGE = bytes(range(100))
IGGY_LOGIN, IGGY_SEND, IGGY_CREATE_STREAM, IGGY_GET_TOPIC, IGGY_CREATE_TOPIC = 38, 101, 202, 300, 302
IGGY_NAME = b"\x05bench"
IGGY_ID = b"\x02" + IGGY_NAME  # of the stream, and of the topic


@dataclass
class Peer:
    connect: Callable[[], socket.socket]
    request: bytes
    is_success: Callable[[bytes], bool]  # of a whole response
    stored: Callable[[], int]


@contextlib.contextmanager
def sluice(options: argparse.Namespace, directory: Path) -> Iterator[Peer]:
    daemon = Daemon(options.build, settings=LISTENER, root=directory, runtime_dir=None).start()
    try:
        daemon.post("topics", name="bench/bench")
        port = daemon.port("kafka")
        body = kafka_wire.produce_body("bench.bench", kafka_wire.batch(kafka_wire.records([MESSAGE]), 1, timestamp=int(time.time() * 1000)))
        yield Peer(lambda: socket.create_connection(("127.0.0.1", port)), kafka_wire.sized(struct.pack(">hhih", 0, 7, 0, -1) + body),
                   lambda response: kafka_wire.Fields(response[8:]).only_partition("h") == (0,),
                   lambda: int(daemon.get("topics/bench/bench")["partitions"][0]["next_offset"]))
    finally:
        daemon.stop()


def iggy_request(code: int, payload: bytes) -> bytes:
    return struct.pack("<II", 4 + len(payload), code) + payload


def iggy_call(connection: socket.socket, code: int, payload: bytes) -> bytes:
    connection.sendall(iggy_request(code, payload))
    status, size = struct.unpack("<II", connection.recv(8, socket.MSG_WAITALL))
    assert status == 0, f"Iggy's request {code} failed with status {status}"
    return connection.recv(size, socket.MSG_WAITALL) if size else b""


@contextlib.contextmanager
def iggy(options: argparse.Namespace, directory: Path) -> Iterator[Peer]:
    with socket.create_server(("127.0.0.1", 0)) as probe:  # reserve_port() needs SO_REUSEADDR, which Iggy does not set
        port = probe.getsockname()[1]
    settings = {"TCP_ADDRESS": f"127.0.0.1:{port}", "HTTP_ENABLED": "false", "QUIC_ENABLED": "false", "WEBSOCKET_ENABLED": "false",
                "ROOT_USERNAME": "bench", "ROOT_PASSWORD": "bench", "SYSTEM_PARTITION_ENFORCE_FSYNC": "true",
                "SYSTEM_PARTITION_MESSAGES_REQUIRED_TO_SAVE": "1"}

    def connect() -> socket.socket:
        connection = socket.create_connection(("127.0.0.1", port))
        iggy_call(connection, IGGY_LOGIN, 2 * IGGY_NAME + bytes(8))
        return connection

    with subprocess.Popen([options.iggy], cwd=directory, stdout=subprocess.DEVNULL,
                          env=os.environ | {f"IGGY_{name}": value for name, value in settings.items()}) as process:
        try:
            wait_for(lambda: listens(port), "Iggy to listen", 20)
            with connect() as admin:
                iggy_call(admin, IGGY_CREATE_STREAM, IGGY_NAME)
                iggy_call(admin, IGGY_CREATE_TOPIC, IGGY_ID + struct.pack("<IBQQB", 1, 1, 0, 0, 1) + IGGY_NAME)
                target = 2 * IGGY_ID + b"\x01\x00" + struct.pack("<I", 1)  # balanced partitioning, one message
                message = bytes(48) + struct.pack("<IIQ", 0, len(MESSAGE), 0) + MESSAGE
                payload = struct.pack("<I", len(target)) + target + struct.pack("<IIQ", 0, len(message), 0) + message
                yield Peer(connect, iggy_request(IGGY_SEND, payload), lambda response: response == bytes(8),
                           lambda: int(struct.unpack_from("<Q", iggy_call(admin, IGGY_GET_TOPIC, 2 * IGGY_ID), 42)[0]))
        finally:
            process.terminate()


def drive(peer: Peer, producers: int, seconds: float) -> Figures:
    latencies = []
    with contextlib.ExitStack() as cleanup, select.epoll() as poller:
        connections = {connection.fileno(): connection for connection in (cleanup.enter_context(peer.connect()) for _ in range(producers))}
        sent = {}
        started = time.monotonic()
        for number, connection in connections.items():
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            poller.register(number, select.EPOLLIN)
            sent[number] = time.monotonic()
            connection.sendall(peer.request)
        while sent:
            for number, _ in poller.poll():
                response = connections[number].recv(4096)
                now = time.monotonic()
                latencies.append(now - sent.pop(number))
                if now < started + seconds:
                    sent[number] = now
                    connections[number].sendall(peer.request)
                assert peer.is_success(response), response
        elapsed = time.monotonic() - started
    assert peer.stored() == len(latencies)
    return {"messages/s": len(latencies) / elapsed, "median µs": 1e6 * statistics.median(latencies)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path, help="build directory")
    parser.add_argument("iggy", type=lambda path: Path(path).resolve(), help="the program iggy-server")
    parser.add_argument("--producers", type=int, nargs="+", default=[1, 8, 64])
    parser.add_argument("--seconds", type=float, default=2)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()

    def case(start: Callable[[argparse.Namespace, Path], contextlib.AbstractContextManager[Peer]], producers: int) -> Callable[[Path], Figures]:
        def measure(directory: Path) -> Figures:
            with start(options, directory) as peer:
                return drive(peer, producers, options.seconds)
        return measure

    for producers in options.producers:
        print(f"Producers: {producers}")
        results = medians(options.rounds, {"Sluice": case(sluice, producers), "Iggy": case(iggy, producers)})
        print_ratio(results, "messages/s", ("Sluice", "Iggy"), ">= 1.5")
        print_ratio(results, "median µs", ("Sluice", "Iggy"), "<= 1")


if __name__ == "__main__":
    main()
