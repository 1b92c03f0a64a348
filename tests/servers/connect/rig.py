# SPDX-License-Identifier: Apache-2.0
"""Runs a Kafka Connect configuration on a real Connect worker or on Sluice, behind one interface. install.sh provides the jars."""
import contextlib
import dataclasses
import json
import re
import subprocess
import tempfile
import urllib.error
import urllib.request
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, Self

from tests.servers.connect.remote_client import RemoteClient
from tests.support.connect_api import CONNECT_API, request
from tests.support.daemon import Daemon
from tests.support.kafka_broker import JARS, QUICK_START, Broker
from tests.support.kafka_listener import LISTENER, bootstrap
from tests.support.schema_registry import REGISTRY
from tests.support.server import Server
from tests.support.toolchains import JAVA
from tests.support.waiting import wait_for

PLUGINS = JARS.with_name("connect-plugins")
JDBC_SINK = JARS.with_name("connect-plugins-jdbc")  # for plugin.path, because it has another version of Debezium
DEBEZIUM_MONGODB = JARS.with_name("connect-plugins-mongodb")  # for more_jars, because it has a third version
DEBEZIUM_3_1_MONGODB = JARS.with_name("connect-plugins-mongodb-3.1")  # replaces PLUGINS, whose services it cannot load
JSON = "org.apache.kafka.connect.json.JsonConverter"
STRING = "org.apache.kafka.connect.storage.StringConverter"
CONVERTERS = {"key.converter": JSON, "value.converter": JSON}
# The heap and collector that Kafka's start scripts choose.
G1 = ("-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35")
BROKER_JVM, WORKER_JVM = (*G1, "-Xms1g"), (*G1, "-Xms256m", "-Xmx2g")

Config = Mapping[str, object]


def properties(settings: Config) -> str:
    return "".join(f"{key}={value}\n" for key, value in settings.items())


@dataclasses.dataclass
class Record:
    key: bytes | None
    value: bytes | None
    headers: list[tuple[str, bytes | None]]
    partition: int = dataclasses.field(default=0, compare=False)
    timestamp: int = dataclasses.field(default=0, compare=False)

    @classmethod
    def parse(cls, line: bytes) -> Self:
        """Parses a line of `kcat -J`, whose strings hold raw bytes."""
        def raw(text: str | None) -> bytes | None:
            return None if text is None else text.encode("latin-1")

        fields = json.loads(line.decode("latin-1"))
        flat = fields.get("headers", [])
        headers = [(name.encode("latin-1").decode(), raw(value)) for name, value in zip(flat[::2], flat[1::2], strict=True)]
        return cls(raw(fields["key"]), raw(fields["payload"]), headers, fields["partition"], fields["ts"])

    def json(self) -> tuple[Any, Any]:
        """The key and the value, parsed."""
        return json.loads(self.key or "null"), json.loads(self.value or "null")


class Stack:
    """Connectors and their topics. A `with` statement starts and stops the processes."""

    cleanup: contextlib.ExitStack
    client: RemoteClient | None  # sends the REST requests; without one, they use loopback
    files: Path  # a directory that connectors may use

    @property
    def bootstrap(self) -> str:
        raise NotImplementedError

    def launch(self) -> None:
        raise NotImplementedError

    @property
    def rest_port(self) -> int:
        raise NotImplementedError

    def request(self, method: str, path: str, body: object = None) -> tuple[int, Any]:
        """The status and the JSON body of a call of the REST API."""
        return (self.client.request if self.client else request)(self.rest_port, f"{method} {path}", body)

    def call(self, method: str, path: str, body: object = None) -> Any:
        """Returns the body of a request that must succeed."""
        def settled() -> tuple[int, Any] | None:
            response = self.request(method, path, body)
            return None if response[0] == 409 or (response[0] == 500 and "rebalance" in str(response[1]).lower()) else response

        status, parsed = wait_for(settled, "the end of the rebalance", interval=0.3)
        assert status < 300, parsed
        return parsed

    def post(self, name: str, config: Config) -> None:
        """Creates or changes a connector. Raises AssertionError with the reason if the configuration is refused."""
        self.call("PUT", f"/connectors/{name}/config", {**config, "name": name})

    def stop(self, name: str) -> None:
        def has_stopped() -> bool:
            status = self.call("GET", f"/connectors/{name}/status")
            return status["connector"]["state"] == "STOPPED" and not status["tasks"]

        self.call("PUT", f"/connectors/{name}/stop")
        wait_for(has_stopped, f"the connector {name} to stop", seconds=300, interval=0.3)

    def is_running(self, name: str) -> bool:
        """Raises AssertionError with the cause if the connector has failed."""
        status, body = self.request("GET", f"/connectors/{name}/status")
        parts = [body["connector"], *body["tasks"]] if status == 200 else []
        for part in parts:
            assert part["state"] != "FAILED", part["trace"]
        return len(parts) > 1 and all(part["state"] == "RUNNING" for part in parts)

    def delete(self, name: str) -> None:
        wait_for(lambda: self.request("DELETE", f"/connectors/{name}")[0] in (204, 404), f"the deletion of {name}", interval=0.3)

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as self.cleanup:
            self.launch()
            self.cleanup = self.cleanup.pop_all()
        return self

    def __exit__(self, *failure: Any) -> None:
        self.cleanup.__exit__(*failure)

    def run(self, name: str, config: Config) -> None:
        """Creates a connector and waits until it runs."""
        self.post(name, config)
        wait_for(lambda: self.is_running(name), f"the connector {name} to run", seconds=300, interval=0.3)

    def kcat(self, *arguments: str, stdin: bytes = b"") -> bytes:
        done = subprocess.run(["kcat", "-q", "-b", self.bootstrap, *arguments], input=stdin, capture_output=True, timeout=120, check=False)
        assert done.returncode == 0, f"kcat {arguments}: {done.stderr.decode()}"
        return done.stdout

    def topics(self) -> set[str]:
        """The Kafka names of all topics but the internal ones."""
        return {topic["topic"] for topic in json.loads(self.kcat("-L", "-J"))["topics"] if not topic["topic"].startswith("_")}

    def produce(self, topic: str, records: Iterable[tuple[bytes | None, bytes | None]]) -> None:
        """Appends keys and values to partition 0. An empty key or value becomes null."""
        key_end, record_end = "<end of key>", "<end of record>"
        data = b"".join((key or b"") + key_end.encode() + (value or b"") + record_end.encode() for key, value in records)
        self.kcat("-P", "-t", topic, "-p", "0", "-Z", "-K", key_end, "-D", record_end, stdin=data)

    def read(self, topic: str) -> list[Record]:
        """The topic's records in the order of partition and offset. A missing topic has none."""
        if topic not in self.topics():
            return []
        lines = self.kcat("-C", "-t", topic, "-e", "-J", "-X", "fetch.wait.max.ms=10").split(b"\n")[:-1]
        return sorted(map(Record.parse, lines), key=lambda record: record.partition)

    def records(self, topic: str, count: int) -> list[Record]:
        """Waits for at least `count` records, and returns all."""
        return wait_for(lambda: found if len(found := self.read(topic)) >= count else None, f"{count} records in {topic}", seconds=300, interval=0.5)


class WorkerProcess(Server):
    jvm_options: Sequence[str] = (*QUICK_START, "-Xmx512m")

    def __init__(self, directory: Path, more_jars: Sequence[Path], plugins: Path = PLUGINS) -> None:
        super().__init__(directory)
        self.folders = (*more_jars, Path(f"{JARS}-tools"), plugins)
        if plugins != PLUGINS:
            return
        # MongoDB's jar has no manifest, and a scan of the class path is slow.
        (directory / "META-INF/services").mkdir(parents=True)
        (directory / "META-INF/services/org.apache.kafka.connect.sink.SinkConnector").write_text("com.mongodb.kafka.connect.MongoSinkConnector\n")
        (directory / "META-INF/services/org.apache.kafka.connect.source.SourceConnector").write_text("com.mongodb.kafka.connect.MongoSourceConnector\n")

    def command(self) -> Sequence[object]:
        jars: dict[str, str] = {}  # the first version of each artifact
        for jar in (jar for folder in self.folders for jar in sorted(folder.glob("*.jar"))):
            jars.setdefault(re.split(r"-\d", jar.name)[0], str(jar))
        return [JAVA, *self.jvm_options, "-Duser.timezone=UTC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
                "-cp", ":".join([".", *jars.values()]), "org.apache.kafka.connect.cli.ConnectDistributed", "worker.properties"]

    def request(self, method: str, path: str, body: object = None) -> tuple[int, Any]:
        """The status and the JSON body of a call of the REST API."""
        request = urllib.request.Request(f"http://127.0.0.1:{self.port}{path}", None if body is None else json.dumps(body).encode(),
                                         {"Content-Type": "application/json"}, method=method)
        try:
            response = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=120)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            text = response.read()
            return response.status, json.loads(text) if text.startswith((b"{", b"[")) else None

    def probe(self) -> None:
        if self.request("GET", "/health")[0] != 200:
            raise RuntimeError("the worker is starting")


class Connect(Stack):
    """Apache Kafka and a distributed Connect worker with the properties `worker`. The jars in the folders `more_jars` take precedence."""

    def __init__(self, worker: Config = CONVERTERS, more_jars: Sequence[Path] = (), *, default_ports: bool = False,
                 default_jvm: bool = False, client: RemoteClient | None = None, plugins: Path = PLUGINS) -> None:
        """`default_ports` is for a private network. `default_jvm` is for measurements."""
        self.settings, self.more_jars, self.plugins = {**CONVERTERS, **worker}, more_jars, plugins
        self.default_ports, self.default_jvm, self.client = default_ports, default_jvm, client

    @property
    def bootstrap(self) -> str:
        return self.broker.address()

    @property
    def rest_port(self) -> int:
        return self.worker.port

    def launch(self) -> None:
        if not self.plugins.is_dir():
            raise SystemExit("Kafka Connect is not installed; run tests/servers/connect/install.sh")
        root = Path(self.cleanup.enter_context(tempfile.TemporaryDirectory(prefix="sluice-connect-")))
        self.files = root / "files"
        for folder in "broker", "worker", "files":
            (root / folder).mkdir()
        jvm_options, heap = (BROKER_JVM, "1g") if self.default_jvm else (QUICK_START, "512m")
        self.broker = Broker(root / "broker", jvm_options, "num.partitions=1\nbroker.session.timeout.ms=60000\n", heap=heap,
                             port=9092 if self.default_ports else 0)
        self.cleanup.callback(self.broker.kill)
        self.worker = WorkerProcess(root / "worker", self.more_jars, self.plugins)
        if self.default_ports:
            self.worker.port = 8083
        if self.default_jvm:
            self.worker.jvm_options = WORKER_JVM
        storage: dict[str, object] = {"offset.storage.partitions": 1, "status.storage.partitions": 1}
        for kind in "config", "offset", "status":
            storage |= {f"{kind}.storage.topic": f"_connect-{kind}", f"{kind}.storage.replication.factor": 1}
        (root / "worker/worker.properties").write_text(properties({
            "bootstrap.servers": self.bootstrap, "group.id": "connect", "listeners": f"http://{'0.0.0.0' if self.client else '127.0.0.1'}:{self.worker.port}",
            "rest.advertised.host.name": "127.0.0.1",
            "plugin.discovery": "service_load", "offset.flush.interval.ms": 1000, "session.timeout.ms": 60000, **storage, **self.settings}))
        self.cleanup.callback(self.worker.stop)
        self.worker.start()

    def log(self) -> str:
        return (self.worker.directory / "server.log").read_text(errors="replace")


class Sluice(Stack):
    """A daemon with a Kafka listener, a schema registry and Connect's API, which gets the properties `worker`."""

    def __init__(self, build: Path, worker: Config = CONVERTERS, settings: str = "", *, client: RemoteClient | None = None) -> None:
        self.build, self.worker_settings, self.settings, self.client = build, {**CONVERTERS, **worker}, settings, client
        self.keys: dict[str, str] = {}  # Sluice's key for each Connect name
        self.configs: dict[str, Config] = {}  # as they were posted; the API masks their secrets

    @property
    def bootstrap(self) -> str:
        return bootstrap(self.daemon)

    @property
    def rest_port(self) -> int:
        return self.daemon.port("connect")

    def launch(self) -> None:
        self.files = Path(self.cleanup.enter_context(tempfile.TemporaryDirectory(prefix="sluice-connect-files-")))
        api = '[connect_api]\naddress = "0.0.0.0:0"\nanonymous_role = "admin"\n' if self.client else CONNECT_API
        allowed = f'[definitions]\nallowed_paths = ["{self.files}"]\n'
        self.daemon = self.cleanup.enter_context(Daemon(self.build, settings=f"{self.settings}\n{LISTENER}{REGISTRY}{api}{allowed}"))
        self.daemon.prefix = ["env", *(f"CONNECT_{key.upper().replace('.', '_')}={value}" for key, value in self.worker_settings.items())]
        self.daemon.start()

    def log(self) -> str:
        return self.daemon.log()

    def loaded_keys(self) -> set[str]:
        return {row["key"] for row in self.daemon.get("connectors")["connectors"]}

    def post(self, name: str, config: Config) -> None:
        before = self.loaded_keys()
        super().post(name, config)
        self.configs[name] = {**config, "name": name}
        if name not in self.keys:
            (self.keys[name],) = wait_for(lambda: self.loaded_keys() - before, f"the connector {name} to load")

    def status(self, name: str) -> Any:
        return self.daemon.status(self.keys[name])

    def is_running(self, name: str) -> bool:
        status = self.status(name)
        assert status["state"] != "error", status
        return bool(status["state"] == "running")

    def delete(self, name: str) -> None:
        super().delete(name)
        key = self.keys.pop(name, None)
        wait_for(lambda: key not in self.loaded_keys(), f"the connector {name} to end")
