# SPDX-License-Identifier: Apache-2.0
"""Java clients as a workload of the cluster fault loop. Needs tests/servers/kafka_clients/install.sh."""
import collections
import secrets
import subprocess
import threading
from pathlib import Path

from tests.integration.cluster.workloads import Workload
from tests.support.access import add_http
from tests.support.certificates import write_certificate
from tests.support.cluster import eventually
from tests.support.kafka_broker import tool_command

PARTITIONS = 3


class KafkaWorkload(Workload):
    """An idempotent producer and a consumer group, with TLS and SASL. They can reach every running node, whatever links are cut."""

    def __init__(self, cluster, done):
        super().__init__(cluster, done)
        self.secret, self.certificate = secrets.token_hex(16), cluster.root / "kafka.crt"
        self.events = collections.defaultdict(list)

    def configure(self):
        key = self.cluster.root / "kafka.key"
        write_certificate(self.certificate, key, "sluice", hosts=",".join(f"IP:{node.host}" for node in self.cluster.nodes))
        for node in self.cluster.nodes:
            add_http(node, f'tls = {{ cert_file = "{self.certificate}", key_file = "{key}" }}\n'
                           f'api_keys = [{{ name = "load", role = "read_write", key = "{self.secret}" }}]\n')
            node.write("sluice.toml", node.read("sluice.toml") + '[kafka_api]\naddress = "0.0.0.0:9092"\n')

    def start(self):
        self.cluster.nodes[0].create_topic("kafka/load", partitions=PARTITIONS)
        properties = self.cluster.root / "kafka.properties"
        properties.write_text(f"""bootstrap.servers={",".join(f"{node.host}:9092" for node in self.cluster.nodes)}
security.protocol=SASL_SSL
sasl.mechanism=PLAIN
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="load" password="{self.secret}";
ssl.truststore.type=PEM
ssl.truststore.location={self.certificate}
batch.size=200
request.timeout.ms=3000
socket.connection.setup.timeout.ms=2000
socket.connection.setup.timeout.max.ms=4000
delivery.timeout.ms=600000
max.block.ms=600000
group.id=load
session.timeout.ms=10000
heartbeat.interval.ms=1000
enable.auto.commit=false
auto.offset.reset=earliest
""")
        command = [*self.cluster.client_namespace, *tool_command(str(Path(__file__).with_name("KafkaLoad.java"))), properties, "load", str(PARTITIONS)]
        self.java = subprocess.Popen(["setpriv", "--pdeathsig=KILL", *command], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        threading.Thread(target=self.collect, daemon=True).start()

    def collect(self):
        for line in self.java.stdout:
            kind, _, rest = line.strip().partition(" ")
            self.events[kind].append(tuple(map(int, rest.split())) if kind in ("ack", "read", "commit") else rest)

    def await_partitions(self, kind, after):
        eventually(lambda: self.violations() or len({event[0] for event in self.events[kind][after:]}) == PARTITIONS,
                   f"a Kafka {kind} in each partition", seconds=180)

    def await_progress(self, expected):
        for kind in "ack", "commit":
            self.await_partitions(kind, len(self.events[kind]) + PARTITIONS)

    def violations(self):
        return self.events["violation"] + ([] if self.java.poll() is None or self.done.is_set() else ["the Java clients exited"])

    def check(self):
        print("stop", file=self.java.stdin, flush=True)
        eventually(lambda: self.events["flushed"], "the producer's last records")
        acknowledged = sorted(self.events["ack"])
        assert sorted(value for _, _, value in acknowledged) == list(range(len(acknowledged))), "a record was not acknowledged exactly once"
        eventually(lambda: set(self.events["read"]) >= set(acknowledged), "the consumers to read every record")
        self.java.kill()
        self.java.wait()
        assert set(self.events["read"]) == set(acknowledged), "a consumer read a record that was not acknowledged at that offset"
        for partition in range(PARTITIONS):
            expected = [(offset, value) for index, offset, value in acknowledged if index == partition]
            assert [value for _, value in expected] == sorted(value for _, value in expected), "the records are out of order"
            for node in self.cluster.nodes:
                stored = [(record["offset"], int(record["payload"])) for record in node.records("kafka/load", partition)]
                assert stored == expected, f"{node.name} does not hold exactly the acknowledged records of partition {partition}"
        print(f"Kafka clients: {len(acknowledged)} records stored once, {len(self.events['commit'])} commits kept, "
              f"{len(self.events['read']) - len(acknowledged)} records read again")
