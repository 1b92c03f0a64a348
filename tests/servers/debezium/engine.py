# SPDX-License-Identifier: Apache-2.0
"""Debezium's embedded engine, and the records that it and Sluice write."""
import dataclasses
import json
import subprocess
import tempfile
from pathlib import Path

from tests.support.mysql_server import CACHE
from tests.support.toolchains import JAVA
from tests.support.waiting import wait_for

PREFIX = "shop"


def java(program, *arguments):
    return [JAVA, "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Duser.timezone=UTC", "-cp", f"{CACHE}/debezium/*",
            Path(__file__).with_name(program), *arguments]


@dataclasses.dataclass
class Record:
    topic: str
    key: str | None  # unparsed, because Kafka compares its bytes
    value: dict | None
    headers: dict

    @classmethod
    def parse(cls, line):
        """`line` has the form of `kcat -J`."""
        fields = json.loads(line)
        headers = fields.get("headers", [])
        return cls(fields["topic"], fields["key"], json.loads(fields["payload"] or "null"),
                   dict(zip(headers[::2], headers[1::2], strict=True)))

    @property
    def event(self):
        return self.value and self.value.get("payload", self.value)


class Engine:
    """One JVM. `connectors` maps names to connector properties. Use in a `with` statement."""

    def __init__(self, connectors):
        self.directory = tempfile.TemporaryDirectory(prefix="sluice-debezium-")
        self.root = Path(self.directory.name)
        for name, properties in connectors.items():
            (self.root / f"{name}.json").write_text(json.dumps({
                "name": name, "topic.prefix": PREFIX, "offset.storage.file.filename": f"{name}.offsets", "offset.flush.interval.ms": "0",
                "custom.metric.tags": f"name={name}", "record.processing.threads": "1", "errors.max.retries": "0", **properties}))
            (self.root / f"{name}.records").touch()
        self.process = subprocess.Popen(java("Engine.java", *connectors), cwd=self.root, stdin=subprocess.PIPE)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()
        self.directory.cleanup()

    def records(self, name, topic=""):
        lines = (self.root / f"{name}.records").read_bytes().split(b"\n")[:-1]
        return [Record.parse(line) for line in lines if line.startswith(b'{"topic":"' + topic.encode())]

    def wait_for(self, name, topic, count):
        def arrived():
            assert self.process.poll() is None, "Debezium has failed"
            return len(self.records(name, topic)) >= count

        wait_for(arrived, f"{count} records of Debezium's {name} in {topic}", seconds=300, interval=0.3)

    def stop(self):
        self.process.communicate(timeout=120)
        self.process.stdin = None
        assert self.process.returncode == 0

    def stored_offset(self, name):
        """The file is a serialized Java map, whose one value is a flat JSON object."""
        stored = (self.root / f"{name}.offsets").read_bytes()
        return json.loads(stored[stored.rindex(b'{"'):stored.rindex(b"}") + 1])
