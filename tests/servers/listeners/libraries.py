# SPDX-License-Identifier: Apache-2.0
"""Sends with the client libraries. It needs the interpreter that install.sh provides. Usage: libraries.py beats|fluent, with JSON arguments on stdin"""
import json
import sys

from fluent.sender import FluentSender
from pylogbeat import PyLogBeatClient

PATIENCE = 120


def beats(port, events, **tls):
    """Returns when the events are acknowledged."""
    with PyLogBeatClient("127.0.0.1", port, timeout=PATIENCE, **tls) as client:
        client.send(events)


def fluent(port, tag, timed_records):
    """Sends one request for each record, without acknowledgements."""
    with FluentSender(tag, host="127.0.0.1", port=port, timeout=PATIENCE, nanosecond_precision=True) as sender:
        for time, record in timed_records:
            assert sender.emit_with_time(None, time, record), sender.last_error


if __name__ == "__main__":
    {"beats": beats, "fluent": fluent}[sys.argv[1]](**json.load(sys.stdin))
