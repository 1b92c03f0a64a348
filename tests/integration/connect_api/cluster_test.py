# SPDX-License-Identifier: Apache-2.0
"""Every node of a cluster serves Kafka Connect's REST API, also through a failover."""
import json
import unittest

from tests.integration.connect_api.groups import await_groups
from tests.support.cluster import eventually
from tests.support.command_line import BUILD, main
from tests.support.connect_api import CONNECT_API, await_state, call, file_sink, request, sink_offsets
from tests.support.kafka_listener import KafkaCluster
from tests.support.quiet_server import QuietHandler, QuietServer


class SearchServer(QuietHandler):
    """As much of Elasticsearch as a sink needs to index documents."""
    documents = []

    def send_json(self, body):
        data = json.dumps(body).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def do_GET(self):
        self.send_json({"version": {"number": "8.15.0"}} if self.path == "/" else {})

    def do_POST(self):
        documents = [json.loads(line) for line in self.read_body().splitlines()[1::2]]
        self.documents += documents
        self.send_json({"items": [{"index": {"status": 201}}] * len(documents)})


class AnyNode(unittest.TestCase):
    def setUp(self):
        self.cluster = KafkaCluster(BUILD)
        self.nodes = self.cluster.nodes
        self.addCleanup(self.cluster.remove)
        self.output = self.cluster.root / "files/out.txt"
        self.output.parent.mkdir()
        self.cluster.configure()
        for node in self.nodes:
            node.write("sluice.toml", node.read("sluice.toml") + f'{CONNECT_API}[definitions]\nallowed_paths = ["{self.output.parent}"]\n')
        self.cluster.initialize()

    def owner(self, node, state):
        return self.cluster.named(await_state(node, "out", state)["connector"]["worker_id"].split(":")[0])

    def await_offset(self, node, offset):
        eventually(lambda: call(node, "GET /connectors/out/offsets") == sink_offsets("s.t", offset), f"the offset {offset}")

    def test_a_file_connector_stays_on_the_node_that_created_it(self):
        first, second, third = self.nodes
        call(second, "PUT /connectors/out/config", file_sink(self.output, "s.t"))
        call(third, "PATCH /connectors/out/config", {"topics": "s.u"})
        self.assertIs(self.owner(first, "RUNNING"), second)
        second.kill()
        await_state(first, "out", "UNASSIGNED")

    def test_states_and_offsets_survive_a_failover(self):
        server = QuietServer(SearchServer)
        self.addCleanup(server.stop)
        config = {"connector.class": "ElasticsearchSinkConnector", "connection.url": server.url.removesuffix("/records"), "topics": "s.t",
                  "key.ignore": True, "schema.ignore": True, "value.converter": "org.apache.kafka.connect.json.JsonConverter",
                  "value.converter.schemas.enable": False}
        first, second, third = self.nodes
        first.create_topic("s/t")
        first.produce("s/t", ['{"n": 0}', '{"n": 1}'])
        body = {"name": "out", "config": config}
        call(first, "POST /connectors", body)
        self.assertEqual(request(second.port("connect"), "POST /connectors", body)[0], 409)
        self.assertEqual(call(third, "GET /connectors"), ["out"])
        call(third, "PUT /connectors/out/pause")
        await_state(first, "out", "PAUSED")
        call(second, "PUT /connectors/out/resume")
        self.await_offset(third, 2)
        self.assertEqual(call(second, "GET /connectors/out/topics"), {"out": {"topics": ["s.t"]}})
        await_groups(self.cluster.bootstrap(), {"connect-out": {("s.t", 0): 2}})

        victim = self.owner(first, "RUNNING")
        one, other = self.cluster.others(victim)
        call(one, "POST /connectors/out/restart")
        call(other, "PUT /connectors/out/pause")
        victim.kill()
        self.assertIsNot(self.owner(one, "PAUSED"), victim)
        eventually(lambda: call(other, "PUT /connectors/out/stop") is None, "the stop")
        eventually(lambda: one.produce("s/t", ['{"n": 2}', '{"n": 3}']) == 2, "two more records")
        call(one, "PATCH /connectors/out/offsets", sink_offsets("s.t", 3))
        self.cluster.start()
        await_state(victim, "out", "STOPPED")
        call(victim, "PUT /connectors/out/resume")
        self.await_offset(other, 4)
        self.assertEqual([document["n"] for document in SearchServer.documents], [0, 1, 3])
        self.assertEqual(call(one, "GET /connectors?expand=status")["out"]["status"]["tasks"][0]["state"], "RUNNING")
        await_groups(self.cluster.bootstrap(), {"connect-out": {("s.t", 0): 4}})
        call(other, "DELETE /connectors/out")
        self.assertEqual(call(victim, "GET /connectors"), [])
        self.cluster.stop()


if __name__ == "__main__":
    main()
