# SPDX-License-Identifier: Apache-2.0
"""Plaintext clients in another container and on the host use the same daemons at once. All namespaces are private to the test."""
import contextlib
import json
import socket
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import yaml

from tests.support.access import add_http, edit_config, set_up_private_network, start
from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import SOURCE, main

PARTITIONS = 6


def run(*words, stdin=""):
    done = subprocess.run(words, input=stdin, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, f"{words} exited with {done.returncode}: {done.stderr}"
    return done.stdout


def copy(source, target):
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


def relay(near, target):
    with contextlib.suppress(OSError), near, socket.create_connection(target) as far:
        threading.Thread(target=copy, args=(near, far), daemon=True).start()
        copy(far, near)


class Network(ClusterTest):
    def setUp(self):
        run("ip", "link", "add", "br0", "up", "type", "bridge")
        self.addCleanup(run, "ip", "link", "delete", "br0")
        run("ip", "address", "add", "192.0.2.100/24", "dev", "br0")

    def container(self, address):
        """Returns the process id of a new network and mount namespace on the bridge."""
        holder = self.enterContext(subprocess.Popen(["unshare", "--net", "--mount", "sh", "-c", "echo; exec cat"],
                                                    stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        holder.stdout.readline()
        run(*f"ip link add veth{holder.pid} up master br0 type veth peer name eth0 netns {holder.pid}".split())
        for command in f"address add {address}/24 dev eth0", "link set eth0 up", "link set lo up":
            run(*f"nsenter --net --target {holder.pid} ip {command}".split())
        return str(holder.pid)

    def application(self, names):
        """Returns the prefix of a command in a container that alone resolves these names."""
        hosts = self.cluster.root / "hosts"
        hosts.write_text("".join(f"{address} {name}\n" for name, address in names.items()))
        inside = ["nsenter", "--net", "--mount", "--target", self.container("192.0.2.50")]
        run(*inside, "mount", "--bind", hosts, "/etc/hosts")
        return inside

    def publish(self, port, target):
        """Maps a port of the host's loopback address, as docker-proxy does."""
        server = self.enterContext(socket.create_server(("127.0.0.1", port)))
        self.addCleanup(server.shutdown, socket.SHUT_RDWR)

        def accept():
            with contextlib.suppress(OSError):
                while True:
                    threading.Thread(target=relay, args=(server.accept()[0], target), daemon=True).start()
        threading.Thread(target=accept, daemon=True).start()

    def exchange(self, inside, inner_brokers, host_brokers):
        """Each side writes to every partition, and reads both sides' records as a consumer group."""
        self.nodes[0].create_topic("kafka/orders", partitions=PARTITIONS)
        sides = {"inner": (inside, inner_brokers), "host": ([], host_brokers)}
        expected = sorted(f"{side} {partition}" for side in sides for partition in range(PARTITIONS))

        def work(side):
            prefix, brokers = sides[side]
            kcat = [*prefix, "kcat", "-q", "-b", brokers[-1]]
            for partition in range(PARTITIONS):
                run(*kcat, "-P", "-X", "enable.idempotence=true", "-t", "orders", "-p", str(partition), stdin=f"{side} {partition}\n")
            read = run(*kcat, "-G", side, "-X", "auto.offset.reset=earliest", "-c", str(len(expected)), "orders")
            self.assertEqual(sorted(read.splitlines()), expected)
            eventually(lambda: [broker["name"] for broker in json.loads(run(*kcat, "-L", "-J"))["brokers"]] == brokers, f"the brokers of {side}")
        with ThreadPoolExecutor() as pool:
            list(pool.map(work, sides))

    def test_the_compose_example(self):
        service = yaml.safe_load((SOURCE / "deploy/compose/compose.yaml").read_text())["services"]["sluice"]
        node = self.nodes[0]
        add_http(node, "tcp = false\n")  # as in the image
        node.prefix = ["nsenter", "--net", "--target", self.container("192.0.2.1"),
                       "env", *(f"{name}={value}" for name, value in service["environment"].items())]
        for host, published, inner in (port.split(":") for port in service["ports"]):
            self.assertEqual(host, "127.0.0.1")
            self.publish(int(published), ("192.0.2.1", int(inner)))
        start(node)
        node.cli(*service["healthcheck"]["test"][2:])
        inside = self.application(dict.fromkeys(["sluice", *service["networks"]["default"]["aliases"]], "192.0.2.1"))
        self.exchange(inside, ["sluice:9092"], ["127.0.0.1:9092"])
        self.assertRegex(node.cli("status"), r"(?s)^standalone daemon: ok\n.*\nkafka host +0.0.0.0:29092, plaintext, anonymous as admin\n")
        self.assertNotRegex(node.log(), "(?i) warn.*Kafka")

        curl = ["curl", "--silent", "--show-error", "--fail", "--noproxy", "*"]
        sink = {"connector.class": "JdbcSink", "topics": "orders", "connection.url": "jdbc:postgresql://127.0.0.1/shop?user=a&password=b"}
        run(*inside, *curl, "--json", json.dumps({"name": "out", "config": sink, "initial_state": "STOPPED"}), "http://connect:8083/connectors")
        run(*inside, *curl, "--json", json.dumps({"schema": '"int"'}), "http://schema-registry:8081/subjects/orders-value/versions")
        self.assertEqual(run(*curl, "http://127.0.0.1:8083/connectors", "http://127.0.0.1:8081/subjects"), '["out"]["orders-value"]')

    def test_three_nodes(self):
        hosts = {node.name: f"192.0.2.{number}" for number, node in enumerate(self.nodes, 1)}
        ports = {node.name: 19090 + number for number, node in enumerate(self.nodes, 1)}
        for node in self.nodes:
            node.address = hosts[node.name] + ":7401"
            node.prefix = ["nsenter", "--net", "--target", self.container(hosts[node.name])]
            self.publish(ports[node.name], (hosts[node.name], 29092))
        self.cluster.configure()
        for node in self.nodes:
            for name, host in hosts.items():
                edit_config(node, f'"{host}:7401"',
                            f'"{host}:7401", kafka_address = "{name}:9092", kafka_addresses = {{ host = "127.0.0.1:{ports[name]}" }}')
            node.write("sluice.toml", node.read("sluice.toml") + '[kafka_api]\naddress = "0.0.0.0:9092"\nanonymous_role = "read_write"\n'
                       '[kafka_api.listeners.host]\naddress = "0.0.0.0:29092"\nanonymous_role = "admin"\n')
            node.cli("cluster", "init")

        # A client that starts before the cluster has formed is no reason to ask for an upgrade.
        self.nodes[0].start()
        self.nodes[0].wait_for_log("as the listener host")
        with socket.create_connection((hosts["n1"], 9092), timeout=60) as early:
            self.assertEqual(early.recv(1), b"")
        self.cluster.start()

        self.exchange(self.application(hosts), [f"{name}:9092" for name in hosts], [f"127.0.0.1:{port}" for port in ports.values()])
        report = eventually(lambda: (found := json.loads(self.nodes[1].run("status", "--json")[1]))["ok"] and found, "a clean status")
        self.assertEqual([node["kafka_listeners"][1]["advertised_address"] for node in report["nodes"]],
                         [f"127.0.0.1:{port}" for port in ports.values()])
        self.assertFalse([node.name for node in self.nodes if "cluster upgrade" in node.log()])


if __name__ == "__main__":
    set_up_private_network()
    main()
