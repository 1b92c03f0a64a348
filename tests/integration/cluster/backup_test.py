# SPDX-License-Identifier: Apache-2.0
"""`sluice backup` on running members, and `sluice restore` into a new cluster."""
import contextlib
import json
import shutil
import signal
import threading

from tests.support.cluster import ClusterTest, Node, eventually
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import UNAVAILABLE
from tests.support.history import PARTITIONS, Writer, await_progress
from tests.support.quiet_server import QuietHandler, QuietServer

SECRET = "marker-5b1f0c9e77d2"


def generator(key, partitions, config):
    """random_source writes the same payloads in every run."""
    return connector(key, "random_source", f"s/{key}", config=config).replace("[plugin_config]", f"partitions = {partitions}\n[plugin_config]")


def all_payloads(node, topic):
    return [payload for partition in range(len(node.get("topics/" + topic)["partitions"])) for payload in node.payloads(topic, partition)]


class Backups(ClusterTest):
    def back_up(self, node, name):
        path = self.cluster.root / name
        self.assertTrue(node.run_json("backup", path)["online"])
        return path

    def standalone_from(self, backup):
        """Restores on a node without connector files, which shows the backup's contents unchanged."""
        node = Node(BUILD, backup.with_suffix(".restored"), "")
        node.cli("restore", backup)
        node.start()
        self.addCleanup(lambda: node.running() and node.kill())
        eventually(node.is_ready, "the restored node")
        return node

    def test_a_backup_under_load_restores_into_a_new_cluster(self):
        n1, n2, n3 = self.nodes
        self.cluster.deploy("gen", generator("gen", 1, "rate = 200"))
        self.cluster.deploy("drain", connector("drain", "null_sink", "s/gen"))
        self.cluster.deploy("done", connector("done", "null_sink", "s/purged"))
        self.cluster.deploy("hook", connector("hook", "http_sink", "s/empty", config=f'url = "${{file:{n1.root}/url}}"'))
        n1.write("url", f"http://127.0.0.1:{self.serve_cut({})}/{SECRET}")
        for node in self.nodes:
            node.configure(self.nodes, secret=SECRET)
            node.cli("cluster", "init")
        self.cluster.start()
        eventually(lambda: n1.post("cluster/upgrade"), "the upgrade")
        n1.create_topic("s/t")
        eventually(lambda: len(n1.get("topics/s/t")["partitions"]) == PARTITIONS or not n1.post("topics/s/t/partitions", total=PARTITIONS),
                   "the added partitions")
        eventually(lambda: n1.status("done")["state"] == "running", "the sink")
        n1.produce("s/purged", ["gone", "too"])
        eventually(lambda: n1.delivered("done") == 2, "the delivery before the purge")
        eventually(lambda: n1.post("topics/s/purged/purge"), "the purge")
        n1.write("stored.toml", connector("stored", "null_sink", "s/t"))
        eventually(lambda: "stored" in n1.output("connector", "apply", "stored.toml") and n1.get("definitions/stored"), "the definition")
        eventually(lambda: n1.post("connectors/hook/pause"), "the pause")

        done = threading.Event()
        self.addCleanup(done.set)
        writers = [Writer(node, done) for node in (n1, n2)]
        for writer in writers:
            writer.start()
        await_progress(writers, with_job=True)
        n3.process.send_signal(signal.SIGSTOP)
        await_progress(writers, with_job=True)
        acknowledged = [write for writer in writers for write in list(writer.acknowledged)]
        committed = eventually(lambda: n1.delivered("drain"), "the sink's offset")
        n3.process.send_signal(signal.SIGCONT)
        backup = self.back_up(n3, "lagging")
        done.set()
        for writer in writers:
            writer.join()
        self.cluster.kill_all()
        self.assertIn("s/t/2", n1.cli("cluster", "recover", code=1))
        for path in filter(lambda path: path.is_file(), backup.rglob("*")):
            self.assertNotIn(SECRET.encode(), path.read_bytes(), path)

        self.assertIn("verified", n1.cli("backup", "--verify", backup))
        alone = self.standalone_from(backup)
        generated = alone.payloads("s/gen")
        self.assertGreaterEqual(len(generated), committed)
        alone.stop()

        self.cluster.deploy("gen", generator("gen", 1, f"rate = 0\ncount = {len(generated) + 10}"))
        for node in self.nodes:
            node.name = "new" + node.name
        for node in self.nodes:
            node.configure(self.nodes, cluster="restored")
        self.assertIn("is not empty", n2.cli("restore", backup, code=1))
        for node in self.nodes:
            shutil.rmtree(node.data)
        self.assertIn("sluice cluster grow", n2.cli("restore", backup))
        for node in (n1, n3):
            shutil.copytree(n2.data, node.data)
            node.cli("cluster", "grow")
        self.cluster.start()

        for node in self.nodes:
            stored = {(it["partition"], it["offset"]): it["payload"] for index in range(PARTITIONS) for it in node.records("s/t", index)}
            for partition, offset, payloads in acknowledged:
                self.assertEqual([stored.get((partition, offset + i)) for i in range(len(payloads))], payloads)
            self.assertEqual(node.get("cluster")["feature_level"], 6)
        self.assert_everywhere("s/gen", self.cluster.generated(len(generated) + 10))
        eventually(lambda: n1.delivered("drain") == len(generated) + 10, "the sink")
        self.assertTrue(n1.get("connectors/drain/audit")["consistent"])
        eventually(lambda: n3.delivered("stored") == len(stored), "the stored connector")
        eventually(lambda: n3.status("hook")["state"] == "paused", "the paused connector")
        self.assertEqual((n1.produce("s/purged", ["new"]), n1.produce("s/empty", ["new"])), (2, 0))
        eventually(lambda: n1.delivered("done") == 3, "the sink to continue from its offset")

        # The restored logs can rebuild a member, which can be backed up in turn, also during an election.
        n3.kill()
        n3.wipe()
        n3.cli("cluster", "join")
        self.cluster.start()
        expected = all_payloads(n1, "s/t")
        primaries = [self.cluster.primary(f"s/t/{index}") for index in range(PARTITIONS)]
        next((node for node in primaries if node is not n3), n1).kill()
        again = self.standalone_from(self.back_up(n3, "during_an_election"))
        self.assertEqual(all_payloads(again, "s/t"), expected)
        self.assertEqual(again.payloads("s/purged"), ["new"])

    def test_uncommitted_entries_are_never_backed_up(self):
        self.cluster.form()
        self.nodes[0].create_topic("s/t")
        self.nodes[0].produce("s/t", ["committed"])
        primary = self.cluster.primary("s/t/0")
        others = self.cluster.others(primary)
        backup = self.cluster.root / "refused"

        def produce_in_vain():
            with contextlib.suppress(*UNAVAILABLE):
                primary.produce("s/t", ["uncommitted"])

        producer = threading.Thread(target=produce_in_vain)
        for node in others:
            node.kill()
        producer.start()
        code, _, error = primary.run("backup", backup, "--wait", "0")
        self.assertNotEqual(code, 0)
        self.assertIn("back up another member", error)
        primary.kill()
        producer.join()
        self.assertIn("neither a data directory nor a complete backup", primary.cli("backup", "--verify", backup, code=1))
        self.assertIn("is not running", primary.cli("backup", backup, code=1))
        self.assertIn("sluice cluster replace", primary.cli("restore", "--in-place", code=1))

        for node in others:
            node.start()
        eventually(lambda: others[0].payloads("s/t") and others[0].get("cluster")["quorum"], "a quorum")
        others[0].produce("s/t", ["later"])
        with_one_down = self.back_up(others[1], "one_down")
        primary.start()
        eventually(lambda: primary.get("version"), "the former primary")
        for path in (with_one_down, self.back_up(primary, "refused")):
            self.assertEqual(self.standalone_from(path).payloads("s/t"), ["committed", "later"])

    def serve_cut(self, cut):
        """Returns the port of a server that responds with `cut`."""
        class Handler(QuietHandler):
            def do_GET(self):
                body = json.dumps(cut).encode()
                self.send_response(200)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        server = QuietServer(Handler)
        self.addCleanup(server.stop)
        return server.server.server_port

    def test_no_position_is_ahead_of_the_records(self):
        """Stretches the time between the two passes of a cut, which normally is a few milliseconds."""
        n1 = self.nodes[0]
        # Pinned, because a source that moves between the passes repeats its later records.
        self.cluster.deploy("one", 'node = "n2"\n' + generator("one", 1, "rate = 100"))
        self.cluster.deploy("many", generator("many", 3, "rate = 100"))
        self.cluster.deploy("drain", connector("drain", "null_sink", "s/one"))
        self.cluster.form()
        eventually(lambda: n1.delivered("drain") and all_payloads(n1, "s/many"), "the first records")
        early = eventually(lambda: n1.get("cluster/backup-cut"), "a cut")
        committed, count = n1.delivered("drain"), len(all_payloads(n1, "s/many"))
        eventually(lambda: n1.delivered("drain") > committed + 30 and len(all_payloads(n1, "s/many")) > count + 30, "more records")
        before = {key: all_payloads(n1, "s/" + key) for key in ("one", "many")}
        cut = eventually(lambda: n1.get("cluster/backup-cut"), "a later cut")
        for name, partition in cut["partitions"].items():
            partition.update(positions=early["partitions"].get(name, partition)["positions"], settled_sources=["one"])

        client = Node(BUILD, self.cluster.root / "client", "")
        port = self.serve_cut(cut)
        n1.write("data/http.port", str(port))  # a command prefers the port that the running daemon has recorded
        client.write("sluice.toml", f'data_dir = "{n1.data}"\n[http]\naddress = "127.0.0.1:{port}"\n')
        node = self.standalone_from(self.back_up(client, "stretched"))
        restored = {key: all_payloads(node, "s/" + key) for key in before}
        for key, payloads in before.items():
            self.assertLessEqual(set(payloads), set(restored[key]))

        total = max(map(len, restored.values())) + 50
        expected = self.cluster.generated(total)
        node.deploy_all({"one": generator("one", 1, f"rate = 0\ncount = {total}"), "many": generator("many", 3, f"rate = 0\ncount = {total}")})
        node.cli("reload")
        eventually(lambda: set(all_payloads(node, "s/many")) == set(expected), "every record of the source with three partitions")
        self.assertGreater(len(all_payloads(node, "s/many")), total)
        eventually(lambda: node.payloads("s/one") == expected, "each record of the source with one partition once")

        next(it for it in cut["partitions"].values() if it["records"]["op"])["records"]["id"] = "0" * 32
        self.assertIn("does not hold the committed entry", client.cli("backup", self.cluster.root / "diverged", code=1))
        cut["cluster_id"] = "1" * 32
        self.assertIn("check its address", client.cli("backup", self.cluster.root / "foreign", code=1))
        cut.clear()
        self.assertIn("is malformed", client.output("backup", self.cluster.root / "malformed"))


if __name__ == "__main__":
    main()
