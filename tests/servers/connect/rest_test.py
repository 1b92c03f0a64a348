# SPDX-License-Identifier: Apache-2.0
"""The same requests get the same responses from Sluice and from a Connect worker, and kafka-connect-py works unmodified."""
import json
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.servers.connect.rig import PLUGINS, Connect
from tests.support.command_line import BUILD, main
from tests.support.connect_api import CONNECT_API, await_state, file_sink, request, sink_offsets
from tests.support.daemon import Daemon
from tests.support.kafka_listener import LISTENER, bootstrap, kcat
from tests.support.waiting import wait_for

CLIENT = PLUGINS.with_name("connect-client")  # also named in install-client.sh
ONE = "/connectors/My%20sink.v1"
# These differ between two Connect workers too, or describe Java classes.
VOLATILE = {"worker_id", "version", "commit", "kafka_cluster_id", "task.class"}


def stable(value):
    if isinstance(value, dict):
        return {key: stable(item) for key, item in value.items() if key not in VOLATILE}
    return [stable(item) for item in value] if isinstance(value, list) else value


class Script:
    """Records each request with its response. `only` reduces a body to the part that is compared."""

    def __init__(self, port, servers, file):
        self.port, self.servers, self.config, self.seen = port, servers, {**file_sink(file, "lines"), "tasks.max": 1, "unknown.key": True}, []
        self.missing()
        self.creation()
        self.states()
        self.offsets()
        self.plugins()

    def send(self, route, body=None, only=stable):
        def settled():
            response = request(self.port, route, body)
            return None if response[0] in (409, 500) and "rebalance" in str(response[1]).lower() else response

        status, parsed = wait_for(settled, "the end of the rebalance", interval=0.3)
        self.seen.append([route, status, only(parsed)])

    def refused(self, route, body=None):
        self.send(route, body, only=lambda parsed: parsed["error_code"])

    def settle(self, state, tasks=1):
        def reached():
            status, body = request(self.port, f"GET {ONE}/status")
            return status == 200 and [part["state"] for part in (body["connector"], *body["tasks"])] == [state] * (1 + tasks) and body

        self.seen.append(stable(wait_for(reached, state, seconds=100, interval=0.2)))

    def missing(self):
        for route in "GET /", "GET /health", "GET /connectors", "GET /connectors?expand=status":
            self.send(route)
        for method, suffix in map(str.split, ("GET /", "GET /config", "GET /status", "GET /tasks", "GET /tasks/0/status", "GET /topics", "GET /offsets",
                                              "PUT /pause", "PUT /resume", "PUT /stop", "PUT /topics/reset", "POST /restart", "DELETE /offsets",
                                              "POST /restart?includeTasks=true", "POST /tasks/0/restart", "DELETE /")):
            self.send(f"{method} /connectors/absent{suffix}")
        self.send("PATCH /connectors/absent/config", {"a": "b"})
        self.refused("GET /absent")
        self.refused("DELETE /connectors")

    def creation(self):
        kcat(self.servers, "-P", "-t", "lines", stdin=b"a\nb\nc\n")
        self.send("POST /connectors", {"name": "a", "config": {**self.config, "name": "b"}})
        self.refused("POST /connectors", {"name": "a", "config": {}})
        self.refused("POST /connectors", {"name": "", "config": self.config})
        self.refused("POST /connectors", {"name": "a", "config": {**self.config, "tasks.max": "many"}})
        self.send("POST /connectors", {"name": " My sink.v1 ", "config": self.config})
        self.settle("RUNNING")
        self.send("POST /connectors", {"name": "My sink.v1", "config": self.config})
        for route in "/connectors/", "/connectors?expand=status&expand=info", ONE, f"{ONE}/config", f"{ONE}/tasks/0/status", f"{ONE}/tasks/5/status":
            self.send("GET " + route)
        self.send(f"GET {ONE}/tasks", only=lambda tasks: [(task["id"], task["config"]["topics"]) for task in tasks])
        self.send(f"PUT {ONE}/config", {**self.config, "name": "other"})
        self.send(f"PUT {ONE}/config", self.config)
        self.send(f"PATCH {ONE}/config", {"unknown.key": None, "another.key": "1"})
        self.settle("RUNNING")

    def states(self):
        for route in "restart", "tasks/0/restart", "tasks/5/restart", "restart?includeTasks=true&onlyFailed=true", "restart?includeTasks=true":
            self.settle("RUNNING")
            self.send(f"POST {ONE}/{route}")
        for action, state in ("pause", "PAUSED"), ("pause", "PAUSED"), ("stop", "STOPPED"), ("resume", "RUNNING"), ("resume", "RUNNING"):
            self.send(f"PUT {ONE}/{action}")
            self.settle(state, tasks=state != "STOPPED")

    def offsets(self):
        wait_for(lambda: request(self.port, f"GET {ONE}/offsets")[1] == sink_offsets("lines", 3), "three records", seconds=200, interval=0.3)
        self.send(f"GET {ONE}/topics")
        self.send(f"PUT {ONE}/topics/reset")
        wait_for(lambda: not request(self.port, f"GET {ONE}/topics")[1]["My sink.v1"]["topics"], "no topics", interval=0.3)
        self.send(f"DELETE {ONE}/offsets")
        self.send(f"DELETE {ONE}")
        self.send("POST /connectors", {"name": "My sink.v1", "config": self.config, "initial_state": "STOPPED"})
        self.settle("STOPPED", tasks=0)
        for suffix in "", "/tasks", "/offsets":
            self.send(f"GET {ONE}{suffix}")
        self.send(f"PATCH {ONE}/offsets", {"offsets": []})
        for route, body in ("PATCH", sink_offsets("lines", 1)), ("PATCH", sink_offsets("lines", None)), ("PATCH", sink_offsets("lines", 2)), ("DELETE", None):
            # Connect has two wordings, and chooses by the connector's class.
            self.send(f"{route} {ONE}/offsets", body, only=lambda result: re.findall(r"have been \w+ successfully", result["message"]))
            self.send(f"GET {ONE}/offsets")
        self.send(f"DELETE {ONE}")

    def plugins(self):
        def errors(result):
            return result["name"], result["error_count"] > 0, [item["value"]["name"] for item in result["configs"] if item["value"]["errors"]], \
                sorted(result["configs"][0]["definition"]), sorted(result["configs"][0]["value"])

        validate = "PUT /connector-plugins/FileStreamSinkConnector/config/validate"
        self.send("GET /connector-plugins", only=lambda plugins: [stable(plugin) for plugin in plugins if "FileStreamSink" in plugin["class"]])
        self.send("GET /connector-plugins/FileStreamSink/config", only=lambda keys: {key["name"] for key in keys} & {"file", "name", "topics", "topic"})
        self.refused("GET /connector-plugins/Absent/config")
        self.send(validate, {**self.config, "name": "a"}, errors)
        self.send(validate, self.config, errors)
        self.send(validate, {**self.config, "name": "a", "tasks.max": "0"}, errors)
        self.send(validate, {"connector.class": "FileStreamSourceConnector"})


class Rest(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.files = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="sluice-connect-files-")))
        settings = f'{LISTENER}{CONNECT_API}[definitions]\nallowed_paths = ["{self.files}"]'
        self.daemon = self.enterContext(Daemon(BUILD, settings=settings)).start()

    def test_responses_equal_those_of_a_connect_worker(self):
        ours = Script(self.daemon.port("connect"), bootstrap(self.daemon), self.files / "out.txt").seen
        with Connect() as connect:
            theirs = Script(connect.worker.port, connect.bootstrap, self.files / "out.txt").seen
        self.assertGreater(len(ours), 70)
        self.assertEqual([pair for pair in zip(ours, theirs, strict=True) if pair[0] != pair[1]], [])

    def test_kafka_connect_py(self):
        def run(*words):
            done = subprocess.run([CLIENT / "bin/kc", "--url", url, *words],
                                  env={}, capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, 0, done.stderr)
            return json.loads(done.stdout or "null")

        url = f"http://127.0.0.1:{self.daemon.port('connect')}"
        config = {**file_sink(self.files / "out.txt", "lines"), "name": "out"}
        self.assertEqual(run("info")["version"], "4.1.0-sluice")
        self.assertIn(config["connector.class"], [plugin["class"] for plugin in run("list-plugins")])
        # The command validate-config encodes its body twice.
        validate = "import json, sys, kafka_connect; print(kafka_connect.KafkaConnect(sys.argv[1]).validate_connector_config(sys.argv[2], json.loads(sys.argv[3]))['error_count'])"
        self.assertEqual(subprocess.check_output([CLIENT / "bin/python", "-c", validate, url, "FileStreamSink", json.dumps(config)], env={}), b"0\n")
        self.assertEqual(run("create", "--config-data", json.dumps({"name": "out", "config": config}))["config"], config)
        await_state(self.daemon, "out")
        self.assertEqual(run("update", "out", "--config-data", json.dumps({**config, "tasks.max": 2}))["config"]["tasks.max"], "2")
        for words, state in (["pause", "out"], "PAUSED"), (["resume", "--all"], "RUNNING"), (["restart", "out"], "RUNNING"):
            run(*words)
            await_state(self.daemon, "out", state)
        self.assertEqual(list(run("list", "--expand", "status", "--state", "running")), ["out"])
        self.assertEqual(run("list-tasks", "out")[0]["id"], {"connector": "out", "task": 0})
        run("restart-task", "out", "0")
        run("reset-topics", "out")
        self.assertEqual(run("list-topics", "out"), {"out": {"topics": []}})
        run("delete", "--all")
        self.assertEqual(run("list"), [])


if __name__ == "__main__":
    main()
