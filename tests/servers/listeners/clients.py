# SPDX-License-Identifier: Apache-2.0
"""Calls the Beats and Forward clients that install.sh provides, and makes frames that they cannot. It needs Debian's interpreter."""
import json
import socket
import struct
import zlib
from pathlib import Path

import msgpack

from tests.support.catalogue import CACHE, run

PATIENCE = 120
PYTHON = CACHE / "listener-clients/bin/python"


def call_library(name, **arguments):
    run(PYTHON, "-B", Path(__file__).with_name("libraries.py"), name, stdin=json.dumps(arguments, default=str))


def connect(port, tls=None):
    connection = socket.create_connection(("127.0.0.1", port), PATIENCE)
    return tls.wrap_socket(connection, server_hostname="localhost") if tls else connection


def receive(connection, size):
    """Fewer bytes if the connection ends."""
    data = b""
    while len(data) < size and (part := connection.recv(size - len(data))):
        data += part
    return data


def send_beats(port, events, **tls):
    """Returns when the events are acknowledged."""
    call_library("beats", port=port, events=events, **tls)


def window(*events):
    """Compressed, as Filebeat sends it."""
    frames = zlib.compress(b"".join(b"2J" + struct.pack(">II", n, len(event)) + event for n, event in enumerate(events, 1)))
    return b"2W" + struct.pack(">I", len(events)) + b"2C" + struct.pack(">I", len(frames)) + frames


def beats_ack(sequence):
    return b"2A" + struct.pack(">I", sequence)


def send_fluent(port, tag, timed_records):
    """Sends one request for each record, without acknowledgements."""
    call_library("fluent", port=port, tag=tag, timed_records=timed_records)


def pack(*values):
    return b"".join(map(msgpack.packb, values))


def event_time(seconds, nanoseconds=0):
    return msgpack.ExtType(0, struct.pack(">II", seconds, nanoseconds))


def forward(connection, *request, **options):
    """Returns when the request is acknowledged."""
    connection.sendall(pack([*request, options | {"chunk": "Y2h1bms="}]))
    expected = pack({"ack": "Y2h1bms="})
    if receive(connection, len(expected)) != expected:
        raise ConnectionError("the request was not acknowledged")
