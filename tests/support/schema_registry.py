# SPDX-License-Identifier: Apache-2.0
"""Requests to a daemon's schema registry."""
import json
from typing import Any

from tests.support.access import plain, send
from tests.support.daemon import Daemon

REGISTRY = '[registry_api]\naddress = "127.0.0.1:0"\n'


def record(name: str, /, **fields: Any) -> str:
    """An Avro record. A field whose type is a list defaults to null."""
    return json.dumps({"type": "record", "name": name,
                       "fields": [{"name": field, "type": kind} | ({"default": None} if isinstance(kind, list) else {}) for field, kind in fields.items()]})


def registry_url(daemon: Daemon) -> str:
    return f"http://127.0.0.1:{daemon.port('registry')}"


def call(daemon: Daemon, route: str, **body: Any) -> Any:
    """Returns the parsed response, or the `error_code` of an error."""
    with plain(daemon, "registry") as connection:
        reply = send(connection, route, body=json.dumps(body) if body else None)
    if reply.status == 200:
        return reply.body
    assert str(reply.body["error_code"]).startswith(str(reply.status)) and reply.body["message"], reply
    return reply.body["error_code"]


def register(daemon: Daemon, subject: str, schema: str, **more: Any) -> int:
    """Returns the id. Raises OSError if the registry is unavailable."""
    response = call(daemon, f"POST /subjects/{subject}/versions", schema=schema, **more)
    if response == 50001:
        raise OSError("the registry is unavailable")
    assert isinstance(response, dict), response
    return int(response["id"])
