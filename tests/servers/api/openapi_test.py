# SPDX-License-Identifier: Apache-2.0
"""Runs Schemathesis against a daemon, in a private network namespace so that generated connectors can reach nothing else.

SLUICE_TEST_SEED repeats a run. SLUICE_EXAMPLES sets the number of random requests per operation.
"""
import json
import os
import subprocess
import sys
from pathlib import Path

from tests.integration.actions.ledger import ledger
from tests.support.access import ADMIN, add_http, make_keys, operations, plain, send, set_up_private_network, start
from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import main
from tests.support.connector_files import connector
from tests.support.kafka_listener import LISTENER
from tests.support.seed import choose_seed

HERE = Path(__file__).resolve().parent
VENV = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "sluice/schemathesis")
PROGRAM = VENV / "bin/schemathesis"
if not PROGRAM.exists():
    sys.exit("Schemathesis is not installed; run tests/servers/api/install.sh")
if Path(sys.prefix) != VENV:  # only that environment has jsonschema_rs
    os.execv(VENV / "bin/python", [VENV / "bin/python", *sys.orig_argv[1:]])
import jsonschema_rs  # noqa: E402

SEED = str(choose_seed())

SINK = {"key": "made", "type": "sink", "plugin": "null_sink", "streams": [{"stream": "s", "topic": "t"}]}
JOB = {"name": "job", "source": {"plugin": "random_source", "count": 1}, "sink": {"plugin": "null_sink"}}
PATH_VALUES = {"key": "picky", "stream": "s", "topic": "t", "offset": 0, "version": 1, "folder": "ui", "file": "main.js", "group": "readers"}
# Random requests rarely succeed for these operations. Each row has an operationId, path values and a body; they run in this order.
SCRIPT = [
    ("getConsoleModule", {"file": "dom.js"}, None),
    ("createTopic", {}, {"name": "s/new"}),
    ("appendRecords", {"topic": "new"}, {"payload_base64": "/w==", "headers": [{"name": "a", "value": "b"}]}),
    ("readRecords", {"topic": "new"}, None),
    ("searchRecords", {"query": "?text=JSON"}, None),
    ("addPartitions", {"topic": "new"}, {"total": 2}),
    ("configureTopic", {"topic": "new"}, {"compression": "zstd"}),
    ("resetGroup", {}, {"topic": "s/t", "to": "earliest"}),
    *((name, {}, None) for name in ("listGroups", "describeGroup", "deleteGroup")),
    ("importTopic", {}, {"name": "moved", "configs": {"cleanup.policy": "compact", "unknown": "1"}}),
    ("describeImportedTopic", {"name": "s.t"}, None),
    ("readDigests", {"name": "s.t", "query": "?incarnation={incarnation}&partition=0&offset=0"}, None),
    ("importRecords", {}, {"writes": [{"name": "absent"}]}),
    ("importGroup", {}, {"offsets": []}),
    ("importSchema", {}, {"subject": "s.t-value", "version": 1, "id": 7, "schema": '"string"'}),
    ("setRetention", {"topic": "new"}, {"retention_age_ms": 60000}),
    *((name, {"topic": "new"}, {}) for name in ("purgeTopic", "deleteTopic")),
    ("validateDefinition", {}, {"definition": "key = 1"}),
    ("previewTransforms", {}, {"definition": {"transforms": [{"type": "split", "field": "a"}]}, "records": [{"payload": '{"a": [1]}'}, {"payload": "x"}]}),
    ("testJobEnd", {}, {"job": JOB, "end": "sink"}),
    ("sampleJobRows", {}, {"job": JOB, "schema": "s", "table": "t"}),
    *((name, {}, {"job": JOB}) for name in ("planJob", "listJobTables", "createJob")),
    ("createDefinition", {}, {"definition": SINK}),
    ("applyDefinition", {"key": "made"}, {"definition": {**SINK, "enabled": False}}),
    ("rollBackDefinition", {"key": "made"}, {}),
    *((name, {"key": "made"}, None) for name in ("listVersions", "getDefinitionVersion", "deleteDefinition")),
    ("editDeadLetter", {}, {"payload": "{}"}),
    ("retryDeadLetters", {}, {}),
    ("purgeDeadLetters", {}, {}),
    ("runConnectorAction", {"key": "mirror", "name": "query"}, {"a": 1}),
    ("recordEqualTables", {}, {"source": "numbers", "tables": [{"name": "t", "age_ms": 5}]}),
    ("exportState", {"key": "numbers"}, None),
    ("keepState", {"key": "mirror"}, {}),
    ("resetState", {"key": "again"}, {}),
    ("importState", {"key": "numbers"}, {"state": {"state_version": 1, "bytes": "{}"}}),
    ("seekConnector", {}, {"to": "earliest"}),
    *((name, {}, {}) for name in ("pauseConnector", "resumeConnector", "flushConnector", "restartConnector")),
    ("unblockConnector", {"key": "blocked"}, {}),
    ("purgeConnector", {"key": "retired"}, {}),
    ("retireJob", {"name": "old"}, {}),
]


def strict_document(node):
    """The served document, changed so that an undocumented response field fails the test."""
    def close(value):
        return {"additionalProperties": False, **value} if "properties" in value else value

    document = json.loads(node.request("GET", "/api/v1/openapi.json"), object_hook=close)
    schemas = document["components"]["schemas"]
    for name in ("Header", "ImportedState"):  # requests may have other fields here
        del schemas[name]["additionalProperties"]
    for name in ("NewTopic", "ImportTopic"):
        del schemas[name]["properties"]["partitions"]  # thousands of partitions take too long to create
    return document


class OpenApi(ClusterTest):
    def start_daemon(self):
        """Runs a source, a sink with dead letters and a sink that retries."""
        node = self.nodes[0]
        add_http(node, make_keys(node))
        node.write("sluice.toml", node.read("sluice.toml") + LISTENER + '[registry_api]\naddress = "127.0.0.1:0"\n')
        node.deploy("numbers", connector("numbers", "random_source", "s/t", config="count = 3"))
        node.deploy("picky", connector("picky", "null_sink", "s/t", top='input_format = "json"'))
        node.deploy("stuck", connector("stuck", "http_sink", "s/t", config='url = "http://127.0.0.1:1/"'))
        start(node)
        eventually(lambda: node.produce("s/t", ["not JSON"]) >= 0, "the topic")
        eventually(lambda: node.get("connectors/picky/dead-letters/0"), "a dead letter")
        eventually(lambda: node.get("connectors/stuck")["last_error"], "a sink error")
        return node

    def check_requests(self, node, rows):
        document = strict_document(node)
        by_id = {operation["operationId"]: (route, operation) for route, operation in operations(document).items()}

        def validate(schema, value):
            jsonschema_rs.validate({**schema, "components": document["components"]}, value, validate_formats=True)

        for name, values, body in rows:
            route, operation = by_id[name]
            query = values.get("query", "")
            if "{incarnation}" in query:
                query = query.format(incarnation=node.get("import/topics/s.t")["incarnation"])
            with self.subTest(name), plain(node) as api:
                if body is not None:
                    validate(operation["requestBody"]["content"]["application/json"]["schema"], body)
                reply = send(api, route.format_map(PATH_VALUES | values) + query, ADMIN, None if body is None else json.dumps(body))
                self.assertIn(reply.status, (200, 201), reply.body)
                (content,) = operation["responses"][str(reply.status)]["content"].values()
                validate(content["schema"], reply.body)
                for line in reply.body.splitlines() if "x-itemSchema" in content else []:
                    validate(content["x-itemSchema"], json.loads(line))

    def test_every_operation_succeeds_as_documented(self):
        node = self.nodes[0]
        node.deploy("retired", connector("retired", "null_sink", "s/t"))
        node.deploy("old", '[source]\nplugin = "random_source"\ncount = 1\n[sink]\nplugin = "null_sink"\n')
        node.deploy("mirror", ledger("mirror", "source"))
        node.deploy("again", connector("again", "random_source", "s/again", config="count = 1"))
        node.deploy("blocked", connector("blocked", "null_sink", "s/t", top='input_format = "json"\nfailure.record = "stop"'))
        self.start_daemon()
        eventually(lambda: node.get("connectors/blocked")["state"] == "error", "a blocked sink")
        eventually(lambda: node.delivered("retired") and node.get("connectors/numbers/state")["state"], "stored positions")
        for name in "retired", "old":
            (node.root / f"connectors.d/{name}.toml").unlink()
        others = {operation["operationId"] for operation in operations(node.get("openapi.json")).values()} - {row[0] for row in SCRIPT}
        self.check_requests(node, [(name, {}, None) for name in sorted(others)] + SCRIPT)

    def test_cluster_fields(self):
        self.cluster.deploy("picky", connector("picky", "null_sink", "s/t"))
        self.cluster.form()
        eventually(lambda: self.nodes[0].request("GET", "/ready/picky"), "the sink")
        self.check_requests(self.nodes[0], [(name, {}, None) for name in ("getCluster", "listConnectors", "getConnector", "getConnectorReadiness")])

    def test_generated_requests(self):
        node = self.start_daemon()
        (node.root / "openapi.json").write_text(json.dumps(strict_document(node)))
        done = subprocess.run([PROGRAM, "--config-file", HERE / "schemathesis.toml", "run", "openapi.json", "--url", f"http://127.0.0.1:{node.port()}",
                               "--seed", SEED, "--max-examples", os.environ.get("SLUICE_EXAMPLES", "5"), "--no-shrink",
                               "--exclude-operation-id", "addPartitions",  # it would add thousands; SCRIPT covers it
                               "--phases", "coverage,fuzzing"], cwd=node.root, env={"API_KEY": ADMIN}, check=False)
        self.assertEqual(done.returncode, 0, f"repeat with SLUICE_TEST_SEED={SEED}")


if __name__ == "__main__":
    set_up_private_network()
    main()
