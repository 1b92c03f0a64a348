# SPDX-License-Identifier: Apache-2.0
"""The Beats and Forward clients that install.sh provides, and frames that they cannot make. They need Debian's interpreter."""
import socket
import struct
import sys
import zlib

from tests.support.catalogue import CACHE

sys.path.extend(map(str, CACHE.glob("listener-clients/lib/python*/site-packages")))

import msgpack  # noqa: E402
from fluent.sender import FluentSender  # noqa: E402
from pylogbeat import PyLogBeatClient  # noqa: E402

PATIENCE = 120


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
    with PyLogBeatClient("127.0.0.1", port, timeout=PATIENCE, **tls) as client:
        client.send(events)


def window(*events):
    """Compressed, as Filebeat sends it."""
    frames = zlib.compress(b"".join(b"2J" + struct.pack(">II", n, len(event)) + event for n, event in enumerate(events, 1)))
    return b"2W" + struct.pack(">I", len(events)) + b"2C" + struct.pack(">I", len(frames)) + frames


def beats_ack(sequence):
    return b"2A" + struct.pack(">I", sequence)


def send_fluent(port, tag, timed_records):
    """Sends one request for each record, without acknowledgements."""
    with FluentSender(tag, host="127.0.0.1", port=port, timeout=PATIENCE, nanosecond_precision=True) as sender:
        for time, record in timed_records:
            assert sender.emit_with_time(None, time, record), sender.last_error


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
