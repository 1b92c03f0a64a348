# SPDX-License-Identifier: Apache-2.0
"""Moving and rebalancing connectors, one reload for all nodes, what the nodes report about each other's connectors, and repairs."""
import collections
import json
import re
import signal
import time

from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import main
from tests.support.connector_files import connector
from tests.support.metrics import parse_metrics

UNAVAILABLE = 'sluice_connector_unavailable{connector="%s",type="sink"}'


def metrics(node):
    return parse_metrics(node.request("GET", "/metrics"))


def rows(node):
    return {row["key"]: row for row in node.get("connectors")["connectors"]}


def placement(node):
    return {row["key"]: (row["node"], row["epoch"]) for row in node.get("cluster")["connectors"]}


class Operating(ClusterTest):
    def form(self, settings=""):
        self.cluster.configure()
        for node in self.nodes:
            node.write("sluice.toml", node.read("sluice.toml") + settings)
            node.cli("cluster", "init")
        self.cluster.start()
        eventually(lambda: self.nodes[0].post("cluster/upgrade"), "the upgrade")
        for node in self.nodes:
            eventually(lambda node=node: node.get("cluster")["feature_level"] == 6, "feature level 6")

    def instances(self, key):
        """The nodes that have a running instance."""
        series = re.compile(rf'sluice_connector_state\{{connector="{key}",.*state="running"')
        return [node.name for node in self.cluster.others(None) if any(value and series.match(name) for name, value in metrics(node).items())]

    def move(self, key, target, via):
        eventually(lambda: via.post(f"connectors/{key}/move", node=target.name), f"the move of {key}")

    def test_a_move_hands_over_without_overlap_loss_or_duplicates(self):
        n1, n2, n3 = self.nodes
        self.cluster.deploy("gen", connector("gen", "random_source", "s/gen", config="rate = 100"))
        self.cluster.deploy("drain", connector("drain", "null_sink", "s/gen"))
        self.cluster.deploy("pinned", connector("pinned", "null_sink", "s/gen", 'node = "n1"'))
        self.cluster.deploy("each", connector("each", "file_sink", "s/other", 'node = "*"', 'path = "../out"'))
        n1.deploy("only", connector("only", "null_sink", "s/gen"))
        self.form()
        eventually(lambda: n1.serving(["gen", "drain", "pinned", "each_n1", "only"]), "the connectors")
        for key in "gen", "drain":
            old = self.cluster.owner(key)
            new, third = self.cluster.others(old)
            self.move(key, new, via=third)
            self.assertIn(f"moved from {new.name} to {third.name}", eventually(lambda key=key, old=old, third=third: (
                old.run("connector", "move", key, third.name)[1]), "the move by the CLI"))
            self.assertIn("already on", old.cli("connector", "move", key, third.name))
            # Each log line starts with its time, and the nodes share a clock.
            stopped = re.findall(rf"(?m)^(\S+) .*{key}\W.*stopped for the move", new.log())[-1]
            self.assertLess(stopped, re.findall(rf"(?m)^(\S+) .*{key}\W.*assigned to this node", third.log())[-1])
            eventually(lambda key=key, old=old: old.post(f"connectors/{key}/restart"), "a restart through the old owner")
            eventually(lambda key=key, third=third: self.instances(key) == [third.name], "one instance")

        for key, target, reason in (("pinned", "n2", "it is pinned"), ("each_n1", "n2", "it is pinned"), ("only", "n2", "no valid definition"),
                                    ("gen", "n9", "the nodes are n1, n2, n3"), ("nothing", "n2", "no connector has the key")):
            self.assertIn(reason, n3.cli("connector", "move", key, target, code=1))
        self.assertEqual(n2.http_post("/api/v1/connectors/gen/move")[0], 400)

        eventually(lambda: n1.status("gen")["state"] == "paused" or not n1.post("connectors/gen/pause"), "the pause")
        self.move("gen", self.cluster.others(self.cluster.owner("gen"))[0], via=n1)
        eventually(lambda: n1.status("gen")["state"] == "paused", "the pause on the new node")
        eventually(lambda: n1.delivered("drain") == len(n1.payloads("s/gen")), "the last deliveries")
        self.assert_everywhere("s/gen", self.cluster.generated(len(n1.payloads("s/gen"))))
        self.assertNotIn("fenced", "".join(node.log() for node in self.nodes))

    def test_a_node_that_returns_gets_connectors_back(self):
        n1, n2, n3 = self.nodes
        keys = [f"sink{number}" for number in range(6)]
        for key in keys:
            self.cluster.deploy(key, connector(key, "null_sink", "s/t"))
        self.form('[placement]\nrebalance_delay = "1s"\n')

        def is_even():
            return n1.serving(keys) and sorted(collections.Counter(node for node, _ in placement(n1).values()).values()) == [2, 2, 2]

        def has_lost_all(node):
            return all(owner != node.name for owner, _ in placement(n1).values())

        eventually(is_even, "two connectors on each node")
        n3.stop()
        eventually(lambda: has_lost_all(n3), "the failover")
        chosen = next(key for key, (node, _) in placement(n1).items() if node == "n2")
        self.move(chosen, n1, via=n1)
        before = placement(n1)
        self.cluster.start()
        eventually(is_even, "even counts after a restart")
        self.assertEqual(placement(n1)[chosen], before[chosen])
        self.assertEqual(sum(placement(n1)[key] != before[key] for key in keys), 2)

        n2.process.send_signal(signal.SIGSTOP)
        eventually(lambda: has_lost_all(n2), "the failover from a frozen node")
        n2.process.send_signal(signal.SIGCONT)
        eventually(is_even, "even counts after a freeze")
        eventually(lambda: all(self.instances(key) == [node] for key, (node, _) in placement(n1).items()), "one instance of each")

    def test_one_reload_and_conflicts_by_resolved_settings(self):
        n1, n2, n3 = self.nodes

        def deploy(node, url="http://127.0.0.1:1/a", token="hunter2", top=""):
            node.write("url", url)
            node.write("token", token)
            config = f'url = "${{file:{node.root}/url}}"\nheaders = {{ Authorization = "${{file:{node.root}/token}}" }}'
            node.deploy("out", connector("out", "http_sink", "s/t", top, config))

        def conflicts():
            return [problem for problem in n1.get("cluster")["problems"] if "conflicting settings" in problem]

        def reload(code=0):
            found, out, err = n1.run("reload", "--json")
            self.assertEqual(found, code, out + err)
            return {node["node"]: [node["status"], *(row["action"] for row in node["connectors"])] for node in json.loads(out)["nodes"]}

        self.form()
        deploy(n1, top='stall_after = "1m"')
        deploy(n2, top='# a comment\nstall_after = "60s"')
        deploy(n3, top='workers = 1\nstall_after = "60000ms"')
        self.assertIn("n3:\nCONNECTOR  ACTION\nout        added\n", n2.cli("reload", "--dry-run"))
        self.assertEqual(reload(), {node.name: ["reloaded", "added"] for node in self.nodes})
        eventually(lambda: [len(row["standby"]) for row in n1.get("cluster")["connectors"] if row["node"]] == [2], "two standby nodes")
        self.assertEqual(conflicts(), [])

        other = self.cluster.others(self.cluster.owner("out"))[0]
        for difference in {"url": "http://127.0.0.1:1/b"}, {"token": "hunter3"}:
            deploy(other, top='stall_after = "1m"', **difference)
            self.assertNotIn("nodes", other.post("reload", local=True))
            self.assertNotIn("hunter", eventually(conflicts, f"a conflict in {difference}")[0])
            self.assertEqual(metrics(n1)['sluice_connector_conflicting_nodes{connector="out",type="sink"}'], 1)
            self.assertIn("with other settings", other.cli("connector", "show", "out"))
            self.assertIn("other settings", n1.cli("connector", "move", "out", other.name, code=1))
            deploy(other, top='stall_after = "1m"')
            self.assertEqual(reload()[other.name], ["reloaded", "changed"])
            eventually(lambda: not conflicts(), "the end of the conflict")

        n2.deploy("out", "key = ")
        self.assertRegex(n1.cli("reload", code=5), r"(?s)n2:.*invalid edit ignored.*out\.toml:1.*n3:")
        self.assertEqual([metrics(node)['sluice_connector_config_rejected{connector="out"}'] for node in self.nodes], [0, 1, 0])
        n2.kill()
        eventually(lambda: n1.post("reload")["nodes"][1]["status"] == "unreachable", "the loss of n2")
        self.assertTrue(n1.post("reload")["ok"])
        self.assertEqual(reload(), {"n1": ["reloaded", "unchanged"], "n2": ["unreachable"], "n3": ["reloaded", "unchanged"]})
        n1.cli("reload", "--local")

    def test_the_other_nodes_report_a_connector_that_runs_nowhere(self):
        n1, n2, n3 = self.nodes
        self.cluster.deploy("archive", connector("archive", "null_sink", "s/t", 'node = "n3"'))
        self.cluster.deploy("drain", connector("drain", "null_sink", "s/t"))
        self.form()
        eventually(lambda: n1.serving(["archive", "drain"]), "the sinks")
        n1.produce("s/t", ["delivered"])
        eventually(lambda: n1.delivered("archive") == 1 and metrics(n1)[UNAVAILABLE % "archive"] == 0, "the first record")
        n3.stop()
        eventually(lambda: n1.produce("s/t", ["a", "b", "c"]), "a write without n3")
        for node in n1, n2:
            eventually(lambda node=node: [metrics(node)[UNAVAILABLE % key] for key in ("archive", "drain")] == [1, 0], "the metric")
        row = eventually(lambda: rows(n1)["archive"].get("lag_known") and rows(n1)["archive"], "the lag")
        self.assertEqual((row["out"], row["lag_records"]), (1, len(n1.payloads("s/t")) - 1))
        self.assertGreater(row["lag_seconds"], 0)
        self.assertIn("Start 'n3'", n1.cli("why", "archive", code=1))
        self.assertIn("'archive' runs nowhere", n1.cli("cluster", "status", code=1))

        # Its node has never announced this one.
        self.cluster.deploy("late", connector("late", "null_sink", "s/t", 'node = "n3"'))
        self.assertIn("n3: unreachable", n1.cli("reload"))
        self.assertEqual(metrics(n2)[UNAVAILABLE % "late"], 1)
        self.assertRegex(n2.cli("connector", "list"), r"late +n3 +sink +null_sink +stopped( +\?){5}")

        n2.kill()
        eventually(lambda: not n1.get("cluster")["quorum"], "the loss of the quorum")
        started = time.monotonic()
        samples = metrics(n1)
        self.assertLess(time.monotonic() - started, 10, "Prometheus gives up after 10 s")
        self.assertEqual([samples[name] for name in ("sluice_cluster_quorum", UNAVAILABLE % "drain", "sluice_storage_low")], [0, 1, 0])

    def test_log_repair_refuses_on_a_member_which_copies_the_records_from_its_peers(self):
        self.form()
        self.nodes[0].create_topic("s/t", compression="none")
        payloads = ["first", "to be corrupted", "last"]
        for payload in payloads:
            self.nodes[0].produce("s/t", [payload])
        self.assert_everywhere("s/t", payloads)
        node = self.cluster.primary("s/t/0")
        node.stop()
        segment = next(path for path in node.data.glob("groups/*/*.log") if b"to be corrupted" in path.read_bytes())
        corrupt = segment.read_bytes().replace(b"to be corrupted", b"TO BE CORRUPTED")
        segment.write_bytes(corrupt)
        for words in [], ["--yes"]:
            self.assertIn("belongs to a cluster member", node.cli("log", "repair", segment.parent, *words, code=1))
        self.assertEqual(segment.read_bytes(), corrupt)
        self.cluster.start()
        self.assert_everywhere("s/t", payloads)


if __name__ == "__main__":
    main()
