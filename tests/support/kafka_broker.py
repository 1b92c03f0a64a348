# SPDX-License-Identifier: Apache-2.0
"""A throw-away Apache Kafka broker in KRaft mode, on loopback. tests/servers/kafka/install.sh provides its jars."""
import contextlib
import os
import subprocess
from collections.abc import Mapping
from pathlib import Path

from tests.support.certificates import write_certificate
from tests.support.ports import listens, reserve_port
from tests.support.toolchains import JAVA
from tests.support.waiting import happens_within

JARS = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "sluice/kafka-4.1"
USER = "sluice"
PASSWORD = "test-password"
PARTITIONS = 3  # of automatically created topics
QUICK_START = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")


def tool_command(name: str, jvm_options: tuple[str, ...] = QUICK_START, more_jars: tuple[Path, ...] = ()) -> list[str]:
    """The command that runs a class, or a Java source file, with Kafka's clients and tools and the jars in these folders."""
    jars = {jar.name: str(jar) for folder in (JARS, Path(f"{JARS}-tools"), *more_jars) for jar in folder.iterdir()}
    return [JAVA, *jvm_options, "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp", ":".join(jars.values()), name]


class Broker:
    """Has the listeners PLAINTEXT, SSL (requires a client certificate) and SASL_SSL (PLAIN and SCRAM)."""

    def __init__(self, root: Path, jvm_options: tuple[str, ...] = QUICK_START, settings: str = "",
                 listeners: Mapping[str, str] | None = None, advertised_ports: Mapping[str, int] | None = None, *,
                 heap: str = "512m", port: int = 0) -> None:
        """`listeners` maps further listeners to their security protocols. `advertised_ports` is for listeners behind a proxy."""
        if not JARS.is_dir():
            raise SystemExit("Apache Kafka is not installed; run tests/servers/kafka/install.sh")
        self.root = root
        self.certificate, self.key, self.config = root / "cert.pem", root / "key.pem", root / "server.properties"
        self.java = [JAVA, *jvm_options, f"-Xmx{heap}", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", f"{JARS}/*"]
        self.protocols = {"PLAINTEXT": "PLAINTEXT", "SSL": "SSL", "SASL_SSL": "SASL_SSL", "CONTROLLER": "PLAINTEXT", **(listeners or {})}
        self.ports = {name: reserve_port() for name in self.protocols} | ({"PLAINTEXT": port} if port else {})
        self.advertised_ports = {**self.ports, **(advertised_ports or {})}
        write_certificate(self.certificate, self.key, "127.0.0.1")
        (root / "keystore.pem").write_bytes(self.key.read_bytes() + self.certificate.read_bytes())
        self.config.write_text(self.properties() + settings)
        subprocess.run([*self.java, "kafka.tools.StorageTool", "format", "-t", "c2x1aWNlLXRlc3QtMDAwMQ", "-c", self.config,
                        "--add-scram", f"SCRAM-SHA-256=[name={USER},password={PASSWORD}]"], check=True, stdout=subprocess.DEVNULL)
        self.start()

    def address(self, listener: str = "PLAINTEXT") -> str:
        return f"127.0.0.1:{self.ports[listener]}"

    def properties(self) -> str:
        security = "org.apache.kafka.common.security"
        return f"""process.roles=broker,controller
node.id=1
controller.quorum.voters=1@{self.address("CONTROLLER")}
controller.listener.names=CONTROLLER
listeners={",".join(f"{name}://{self.address(name)}" for name in self.ports)}
advertised.listeners={",".join(f"{name}://127.0.0.1:{port}" for name, port in self.advertised_ports.items())}
listener.security.protocol.map={",".join(f"{name}:{protocol}" for name, protocol in self.protocols.items())}
log.dirs={self.root}/data
num.partitions={PARTITIONS}
num.network.threads=1
log.retention.ms=-1
log.cleaner.dedupe.buffer.size=2097152
broker.heartbeat.interval.ms=500
broker.session.timeout.ms=4000
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
transaction.state.log.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
group.initial.rebalance.delay.ms=0
group.min.session.timeout.ms=1000
ssl.keystore.type=PEM
ssl.keystore.location={self.root}/keystore.pem
ssl.truststore.type=PEM
ssl.truststore.location={self.certificate}
listener.name.ssl.ssl.client.auth=required
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256
listener.name.sasl_ssl.plain.sasl.jaas.config={security}.plain.PlainLoginModule required user_{USER}="{PASSWORD}";
listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config={security}.scram.ScramLoginModule required;
"""

    def start(self) -> None:
        log = self.root / "broker.log"
        with log.open("ab") as output:
            self.process = subprocess.Popen([*self.java, "kafka.Kafka", self.config], stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        if not happens_within(lambda: self.process.poll() is not None or self.is_ready(), 180, interval=0.1) or self.process.poll() is not None:
            self.kill()
            raise RuntimeError(f"Kafka did not start:\n{log.read_text()}")

    def is_ready(self) -> bool:
        with contextlib.suppress(subprocess.CalledProcessError):
            return listens(self.ports["PLAINTEXT"]) and bool(self.kcat("-L"))
        return False

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def kcat(self, *arguments: str, stdin: bytes = b"") -> bytes:
        command = ["kcat", "-q", "-b", self.address(), *arguments]
        return subprocess.run(command, input=stdin, stdout=subprocess.PIPE, check=True, timeout=120).stdout

    def tool(self, name: str, *arguments: str) -> str:
        """Runs one of Kafka's command-line tools, given its class."""
        command = [*tool_command(name), "--bootstrap-server", self.address(), *arguments]
        return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, timeout=180).stdout

    def count(self, topic: str) -> int:
        """The sum of the topic's end offsets."""
        lines = self.kcat("-Q", *(f"-t{topic}:{partition}:-1" for partition in range(PARTITIONS))).splitlines()
        return sum(int(line.split()[-1]) for line in lines)
