# SPDX-License-Identifier: Apache-2.0
"""Runs Schemathesis against a daemon, in a private network namespace so that generated connectors can reach nothing else.

SLUICE_SEED repeats a run. SLUICE_EXAMPLES sets the number of random requests per operation.
"""
import json
import os
import random
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1] / "integration/access"))
from access_fixture import ADMIN, ClusterTest, add_http, connector, main, make_keys, port, set_up_private_network, start, wait_for

PROGRAM = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "sluice/schemathesis/bin/schemathesis")
SEED = os.environ.get("SLUICE_SEED") or str(random.getrandbits(31))


def strict_document(node):
    """The served document, changed so that an undocumented response field fails the test."""
    def close(value):
        return {"additionalProperties": False, **value} if "properties" in value else value

    document = json.loads(node.request("GET", "/api/v1/openapi.json"), object_hook=close)
    schemas = document["components"]["schemas"]
    for name in ("Header", "ImportedState"):  # requests may have other fields here
        del schemas[name]["additionalProperties"]
    del schemas["NewTopic"]["properties"]["partitions"]  # thousands of partitions take too long to create
    return document


class OpenApi(ClusterTest):
    def start_daemon(self):
        """Runs a source, a sink with dead letters and a sink that retries."""
        node = self.nodes[0]
        add_http(node, make_keys(node))
        node.deploy("numbers", connector("numbers", "random_source", "s/t", config="count = 3"))
        node.deploy("picky", connector("picky", "null_sink", "s/t", top='input_format = "json"'))
        node.deploy("stuck", connector("stuck", "http_sink", "s/t", config='url = "http://127.0.0.1:1/"'))
        start(node)
        wait_for(lambda: node.produce("s/t", ["not JSON"]) >= 0, "the topic")
        wait_for(lambda: node.get("connectors/picky/dead-letters/0"), "a dead letter")
        wait_for(lambda: node.get("connectors/stuck")["last_error"], "a sink error")
        return node

    def test_standalone_routes(self):
        self.run_schemathesis(self.start_daemon())

    def test_cluster_routes(self):
        self.cluster.deploy("drain", connector("drain", "null_sink", "s/t"))
        self.cluster.form()
        self.run_schemathesis(self.cluster.owner("drain"), "--include-path-regex", "^/api/v1/(cluster|connectors)$", "--exclude-checks", "ignored_auth")

    def run_schemathesis(self, node, *options):
        self.assertTrue(PROGRAM.exists(), "Schemathesis is not installed; run tests/servers/api/install.sh")
        print(f"SLUICE_SEED={SEED}", flush=True)
        (node.root / "openapi.json").write_text(json.dumps(strict_document(node)))
        done = subprocess.run([PROGRAM, "--config-file", HERE / "schemathesis.toml", "run", "openapi.json", "--url", f"http://127.0.0.1:{port(node)}",
                               "--seed", SEED, "--max-examples", os.environ.get("SLUICE_EXAMPLES", "10"), "--no-shrink", *options,
                               "--phases", os.environ.get("SLUICE_PHASES", "examples,fuzzing")], cwd=node.root, env={"API_KEY": ADMIN}, check=False)
        self.assertEqual(done.returncode, 0, f"repeat with SLUICE_SEED={SEED}")


if __name__ == "__main__":
    set_up_private_network()
    main()
