# SPDX-License-Identifier: Apache-2.0
"""Requests to Kafka Connect's REST API, on a daemon or on a Connect worker."""
import contextlib
import http.client
import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

CONNECT_API = '[connect_api]\naddress = "127.0.0.1:0"\n'
STRING_CONVERTER = "org.apache.kafka.connect.storage.StringConverter"


def request(port: int, route: str, body: object = None, headers: Mapping[str, str] | None = None) -> tuple[int, Any]:
    """`route` is "METHOD /path". A body of bytes is sent as it is. Returns the status and the parsed body, or None."""
    payload = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
    method, path = route.split(" ", 1)
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=120)) as connection:
        connection.request(method, path, payload, {**({"Content-Type": "application/json"} if payload else {}), **(headers or {})})
        response = connection.getresponse()
        return response.status, json.loads(response.read() or "null")


def call(daemon: Daemon, route: str, body: object = None) -> Any:
    """Returns the body of a request that must succeed. Raises OSError if the daemon is unavailable."""
    status, parsed = request(daemon.port("connect"), route, body)
    if status in (503, 504):
        raise OSError(parsed["message"])
    assert status < 300, f"{route}: {status} {parsed}"
    return parsed


def await_state(daemon: Daemon, name: str, state: str = "RUNNING") -> Any:
    """Returns the status once the connector has this state."""
    def reached() -> Any:
        status = call(daemon, f"GET /connectors/{name}/status")
        return status["connector"]["state"] == state and status

    return wait_for(reached, f"{name} to be {state}", interval=0.1, tolerate=(OSError,))


def file_sink(file: Path, topic: str) -> dict[str, str]:
    return {"connector.class": "org.apache.kafka.connect.file.FileStreamSinkConnector", "file": str(file), "topics": topic,
            "key.converter": STRING_CONVERTER, "value.converter": STRING_CONVERTER}


def file_source(file: Path, topic: str) -> dict[str, str]:
    return {"connector.class": "org.apache.kafka.connect.file.FileStreamSourceConnector", "file": str(file), "topic": topic,
            "key.converter": STRING_CONVERTER, "value.converter": STRING_CONVERTER}


def sink_offsets(topic: str, offset: int | None) -> dict[str, Any]:
    """The body of GET or PATCH /offsets for partition 0."""
    return {"offsets": [{"partition": {"kafka_topic": topic, "kafka_partition": 0}, "offset": None if offset is None else {"kafka_offset": offset}}]}
