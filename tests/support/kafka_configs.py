# SPDX-License-Identifier: Apache-2.0
"""The config requests that Debian's Kafka client lacks."""
import struct
from collections.abc import Mapping

from tests.support.kafka_wire import Wire, string

SET, DELETE, APPEND, SUBTRACT = range(4)
ON_TOPIC, STATIC, DEFAULT = 1, 4, 5


def nullable_string(value: str | None) -> bytes:
    return b"\xff\xff" if value is None else string(value)


def alter(wire: Wire, topic: str, *changes: tuple[str, int, str | None]) -> tuple[int, str]:
    """Sends IncrementalAlterConfigs, and returns the error code and message."""
    body = b"".join(string(name) + bytes([operation]) + nullable_string(value) for name, operation, value in changes)
    response = wire.call(44, 0, struct.pack(">ib", 1, 2) + string(topic) + struct.pack(">i", len(changes)) + body + b"\0")
    return response.take("iih")[2], response.string()


def replace(wire: Wire, topic: str, configs: Mapping[str, str | None]) -> tuple[int, str]:
    """Sends AlterConfigs, and returns the error code and message."""
    body = b"".join(string(name) + nullable_string(value) for name, value in configs.items())
    response = wire.call(33, 0, struct.pack(">ib", 1, 2) + string(topic) + struct.pack(">i", len(configs)) + body + b"\0")
    return response.take("iih")[2], response.string()


def create(wire: Wire, topic: str, configs: Mapping[str, str]) -> tuple[int, str]:
    """Creates a topic with one partition, and returns the error code and message."""
    body = b"".join(string(name) + string(value) for name, value in configs.items())
    response = wire.call(19, 4, struct.pack(">i", 1) + string(topic) + struct.pack(">ihii", 1, 1, 0, len(configs)) + body + struct.pack(">ib", 60000, 0))
    response.take("ii")
    response.string()
    return response.take("h")[0], response.string()


def add_partitions(wire: Wire, topic: str, total: int) -> tuple[int, str]:
    response = wire.call(37, 0, struct.pack(">i", 1) + string(topic) + struct.pack(">iiib", total, -1, 60000, 0))
    response.take("ii")
    response.string()
    return response.take("h")[0], response.string()


def describe(wire: Wire, name: str, resource_type: int = 2) -> dict[str, tuple[str, int, list[tuple[str, str, int]]]]:
    """Returns each config's value, source and synonyms."""
    response = wire.call(32, 1, struct.pack(">ib", 1, resource_type) + string(name) + struct.pack(">ib", -1, 1))
    error, message = response.take("iih")[2], response.string()
    assert error == 0, message
    response.take("b")
    response.string()
    configs = {}
    for _ in range(response.take("i")[0]):
        config, value = response.string(), response.string()
        _, source, _, count = response.take("bbbi")
        configs[config] = value, source, [(response.string(), response.string(), response.take("b")[0]) for _ in range(count)]
    return configs


def overrides(wire: Wire, topic: str) -> dict[str, str]:
    return {name: value for name, (value, source, _) in describe(wire, topic).items() if source == ON_TOPIC}
