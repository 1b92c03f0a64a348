# SPDX-License-Identifier: Apache-2.0
"""Kafka's own tools, Kafka Connect and kafka-python against the Kafka listener."""
import json
import os
import subprocess
import unittest
import urllib.request
from pathlib import Path

from tests.compat.sample import extract
from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.kafka_broker import JARS, tool_command
from tests.support.kafka_listener import LISTENER, bootstrap, kcat
from tests.support.ports import reserve_port
from tests.support.waiting import wait_for

HERE = Path(__file__).parent
TOOLS = "org.apache.kafka.tools."


def transact(servers):
    return subprocess.run([*tool_command(TOOLS + "ProducerPerformance"), "--topic", "t", "--num-records", "20", "--record-size", "1",
                           "--throughput", "-1", "--producer-props", f"bootstrap.servers={servers}", "transactional.id=x"],
                          capture_output=True, text=True, timeout=120, check=False)


class Clients(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD, settings=LISTENER)).start()
        self.servers = bootstrap(self.daemon)

    def tearDown(self):
        self.assertEqual(self.daemon.stop(), 0, self.daemon.log())

    def tool(self, name, *arguments, stdin=""):
        done = subprocess.run([*tool_command(name), "--bootstrap-server", self.servers, *arguments], input=stdin, capture_output=True,
                              text=True, timeout=300, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def test_the_generated_codec_matches_kafkas_schemas(self):
        done = subprocess.run([HERE.parents[2] / "scripts/kafka-messages.py", "--check", next(JARS.glob("kafka-clients-*.jar"))], check=False)
        self.assertEqual(done.returncode, 0)

    def test_topic_and_group_tools(self):
        topics, groups = TOOLS + "TopicCommand", TOOLS + "consumer.group.ConsumerGroupCommand"
        self.tool(topics, "--create", "--topic", "t", "--partitions", "2", "--replication-factor", "3", "--config", "retention.ms=3600000")
        self.tool(topics, "--alter", "--topic", "t", "--partitions", "3")
        self.assertRegex(self.tool(topics, "--describe", "--topic", "t"), r"PartitionCount: 3.*retention.ms=3600000")
        lines = [f"{codec}{number}" for codec in ("gzip", "snappy", "lz4", "zstd") for number in range(50)]
        for codec in "gzip", "snappy", "lz4", "zstd":
            self.tool(TOOLS + "ConsoleProducer", "--topic", "t", "--compression-codec", codec,
                      stdin="".join(line + "\n" for line in lines if line.startswith(codec)))
        read = [self.tool(TOOLS + "consumer.ConsoleConsumer", "--topic", "t", "--group", "g", "--from-beginning", "--max-messages", count).split()
                for count in ("120", "80")]
        self.assertEqual(sorted(read[0] + read[1]), sorted(lines))
        self.assertEqual(self.tool(groups, "--list").split(), ["g"])
        self.tool(groups, "--group", "g", "--reset-offsets", "--all-topics", "--to-datetime", "2001-01-01T00:00:00.000", "--execute")
        rows = [line.split() for line in self.tool(groups, "--describe", "--group", "g").splitlines() if line.startswith("g ")]
        self.assertEqual(sum(int(row[5]) for row in rows), len(lines))
        self.assertIn("successful", self.tool(groups, "--delete", "--group", "g"))
        self.tool(topics, "--delete", "--topic", "t")
        self.assertEqual(self.tool(topics, "--list").split(), [])

    def test_the_transaction_tools_commit_and_describe(self):
        transact(self.servers).check_returncode()
        self.assertEqual(len(kcat(self.servers, "-C", "-e", "-t", "t", "-Xisolation.level=read_committed").split()), 20)
        for arguments in ["list"], ["describe", "--transactional-id", "x"]:
            self.assertRegex(self.tool(TOOLS + "TransactionsCommand", *arguments), r"\bx\s.*\sCompleteCommit\b")

    def test_a_transactional_producer_names_the_upgrade_below_its_feature_level(self):
        daemon = self.enterContext(Daemon(BUILD, settings=LISTENER))
        extract(HERE.parents[1] / "compat/159045b9/data-clean.tar.xz", daemon.root, "--exclude=connectors.d")
        self.assertIn("`sluice cluster upgrade`", transact(bootstrap(daemon.start())).stderr)

    def test_kafka_python_produces_and_resumes_in_a_group(self):
        read = subprocess.run(["/usr/bin/python3", HERE / "kafka_python_app.py", self.servers], stdout=subprocess.PIPE, text=True, check=True,
                              env={**os.environ, "PYTHONPATH": str(JARS.parent / "kafka-python")}, timeout=300).stdout
        self.assertEqual(read.split(), [f"{codec}-{number}-" for codec in (None, "gzip", "snappy", "lz4", "zstd") for number in range(20)])

    def start_connect(self, port):
        self.daemon.write("connect.properties", f"""bootstrap.servers={self.servers}
group.id=connect
listeners=http://127.0.0.1:{port}
rest.advertised.host.name=127.0.0.1
plugin.discovery=service_load
key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.storage.StringConverter
config.storage.topic=connect-configs
offset.storage.topic=connect-offsets
status.storage.topic=connect-status
""")
        worker = subprocess.Popen([*tool_command("org.apache.kafka.connect.cli.ConnectDistributed"), self.daemon.root / "connect.properties"])
        self.addCleanup(worker.wait)
        self.addCleanup(worker.kill)
        return worker

    def test_distributed_connect_copies_a_file_and_resumes(self):
        port, source, target = reserve_port(), self.daemon.root / "in.txt", self.daemon.root / "out.txt"
        connectors = {"read": {"connector.class": "FileStreamSource", "file": str(source), "topic": "lines"},
                      "write": {"connector.class": "FileStreamSink", "file": str(target), "topics": "lines"}}
        source.touch()
        for turn in range(2):
            with source.open("a") as file:
                file.writelines(f"{turn} {number}\n" for number in range(1000))
            worker = self.start_connect(port)
            for name, config in connectors.items() if turn == 0 else []:
                request = urllib.request.Request(f"http://127.0.0.1:{port}/connectors/{name}/config", json.dumps(config).encode(),
                                                 {"Content-Type": "application/json"}, method="PUT")
                wait_for(lambda request=request: urllib.request.urlopen(request, timeout=60).read(), "Connect", 300, tolerate=(OSError,))
            wait_for(lambda: target.exists() and target.stat().st_size >= source.stat().st_size, "the copy", 300)
            worker.terminate()
            worker.wait(120)
            self.assertEqual(target.read_text(), source.read_text())
        self.assertEqual(kcat(self.servers, "-C", "-e", "-t", "lines"), source.read_text())


if __name__ == "__main__":
    main()
