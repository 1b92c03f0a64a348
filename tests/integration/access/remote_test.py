# SPDX-License-Identifier: Apache-2.0
"""Prometheus and the CLI reach a daemon in another network namespace. Both namespaces are private to the test."""
import contextlib
import http.client
import json
import subprocess

from tests.support.access import VIEWER, WRONG, edit_config, secure, send, set_up_private_network, start
from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import main
from tests.support.connector_files import connector

DAEMON = "192.0.2.1"


def query(path):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", 9090, timeout=60)) as connection:
        reply = send(connection, "GET /api/v1/" + path)
    if reply.status != 200:
        raise http.client.HTTPException(reply.body)
    return reply.body["data"]


def by_job(metric):
    return {row["metric"]["job"]: int(row["value"][1]) for row in query("query?query=" + metric)["result"]}


class Remote(ClusterTest):
    def start_daemon(self, node):
        secure(node)
        edit_config(node, "127.0.0.1:0", "0.0.0.0:0")
        node.deploy("drain", connector("drain", "null_sink", "s/t"))
        node.prefix += ["unshare", "--net"]
        start(node)
        inside = f"nsenter --net --target {node.process.pid}"
        for command in (f"ip link add name near up type veth peer name far netns {node.process.pid}", "ip address add 192.0.2.2/24 dev near",
                        f"{inside} ip address add {DAEMON}/24 dev far", f"{inside} ip link set dev far up"):
            subprocess.run(command.split(), check=True)

    def start_prometheus(self, node):
        jobs = [{"job_name": name, "scheme": "https", "tls_config": {"ca_file": "tls.crt"}, "authorization": {"credentials": key},
                 "static_configs": [{"targets": [f"{DAEMON}:{node.port()}"]}]} for name, key in (("api", VIEWER), ("wrong_key", WRONG))]
        jobs.append({"job_name": "metrics", "static_configs": [{"targets": [f"{DAEMON}:{node.port('metrics')}"]}]})
        (node.root / "prometheus.yml").write_text(json.dumps({"global": {"scrape_interval": "1s"}, "scrape_configs": jobs}))
        prometheus = subprocess.Popen(["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=tsdb", "--log.level=warn",
                                       "--web.listen-address=127.0.0.1:9090"], cwd=node.root)
        self.addCleanup(prometheus.wait)
        self.addCleanup(prometheus.kill)

    def test_scrape_and_cli(self):
        node = self.nodes[0]
        self.start_daemon(node)
        self.start_prometheus(node)
        eventually(lambda: node.get("topics/s/t"), "the topic")
        options = ["--ca-file", "tls.crt", "--api-key-file", "admin.key", "--server"]
        node.cli("produce", "s/t", *options, f"https://{DAEMON}:{node.port()}", stdin='{"payload": "x"}\n' * 7)
        self.assertIn("refusing to send the API key unencrypted", node.cli("topic", "list", *options, f"http://{DAEMON}:{node.port()}", code=1))

        eventually(lambda: by_job('sluice_sink_records_total{outcome="delivered"}') == {"api": 7, "metrics": 7}, "the scraped record count")
        eventually(lambda: by_job("up") == {"api": 1, "metrics": 1, "wrong_key": 0}, "all three targets")
        eventually(lambda: any("401 Unauthorized" in target["lastError"] for target in query("targets")["activeTargets"]), "the rejected scrape")


if __name__ == "__main__":
    set_up_private_network()
    main()
