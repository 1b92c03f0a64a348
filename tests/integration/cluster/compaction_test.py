# SPDX-License-Identifier: Apache-2.0
"""Compacted topics on real daemons. tests/simulation/node/compaction_test.cpp covers the rules in detail."""
import json
import random
import shutil
import subprocess
import unittest

from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import Daemon
from tests.support.metrics import parse_metrics
from tests.support.seed import choose_seed

MIB = 1 << 20


def produce(node, pairs):
    body = "".join(json.dumps({"key": key, "payload": payload}) + "\n" for key, payload in pairs)
    return node.request("POST", "/api/v1/topics/s/t/records?partition=0", body)


def consume(node, *options):
    return [json.loads(line) for line in node.cli("consume", "s/t", *options).splitlines()]


def table(node):
    latest = {record["key"]: record.get("payload") for record in consume(node)}
    return {key: payload for key, payload in latest.items() if payload is not None}


def partition(node):
    return node.get("topics/s/t")["partitions"][0]


def disk_bytes(node):
    directory = next((node.data / "groups").glob(f"{partition(node)['group']}-*"))
    try:
        return sum(path.stat().st_size for path in directory.iterdir())
    except FileNotFoundError:
        return disk_bytes(node)


def log_command(node, *words):
    return subprocess.check_output([f"{BUILD}/bin/sluice", "log", *words, node.data], text=True)


def await_records(node, count):
    eventually(lambda: partition(node)["records"] == count, f"compaction down to {count} records")


class CompactedCluster(ClusterTest):
    def test_default_settings_bound_the_disk_through_kills_and_a_replacement(self):
        seed = choose_seed()
        rng, expected = random.Random(seed), {}
        self.cluster.form()
        n1, n2, n3 = self.nodes
        n1.cli("cluster", "upgrade", "--yes")
        n1.create_topic("s/t", cleanup="compact")

        def overwrite(node, mebibytes):
            for _ in range(mebibytes):
                pairs = [(f"key {rng.randrange(40)}", rng.randbytes(MIB // 32).hex()) for _ in range(16)]
                pairs += [(f"key {rng.randrange(40)}", None), (f"once {len(expected)}", "kept")]
                eventually(lambda pairs=pairs: produce(node, pairs), "the append")
                expected.update(pairs)

        def check():
            for node in self.nodes:
                eventually(lambda node=node: disk_bytes(node) < 40 * MIB, f"a small log on {node.name}")
                self.assertEqual(table(node), {key: payload for key, payload in expected.items() if payload is not None})
                self.assertEqual(partition(node)["first_offset"], 0)

        for _ in range(2):
            overwrite(n1, 20)
            primary = self.cluster.primary("s/t/0")
            primary.kill()
            overwrite(self.cluster.others(primary)[0], 5)
            self.cluster.start()
        check()
        n3.kill()
        n3.wipe()
        n3.cli("cluster", "replace", "--yes")
        n3.start()
        overwrite(n2, 30)
        self.cluster.start()
        check()
        self.cluster.kill_all()
        self.cluster.start()
        check()
        self.assertGreaterEqual(partition(n3)["compaction"]["passes"], 2)

        self.cluster.stop()
        n3.cli("cluster", "recover", "--accept-loss")
        self.cluster.configure()
        n3.cli("cluster", "grow")
        for node in (n1, n2):
            shutil.rmtree(node.data)
            shutil.copytree(n3.data, node.data)
            node.cli("cluster", "grow")
        self.cluster.start()
        n1.kill()
        n1.wipe()
        n1.cli("cluster", "join")
        self.cluster.start()
        check()


class CompactedTopic(unittest.TestCase):
    def start(self, connectors=None, *options):
        node = self.enterContext(Daemon(BUILD, connectors)).start()
        node.cli("topic", "create", "s/t", "--cleanup", "compact", "--tombstone-age", "1s", *options)
        return node

    def test_readers_pass_removed_offsets_and_the_last_tombstone_stays(self):
        node = self.start()
        produce(node, [("a", "1"), (None, "x"), ("a", "2"), (None, "y"), ("b", "1"), ("b", None), ("c", None)])
        before = consume(node)
        await_records(node, 4)
        self.assertEqual(consume(node), before[1:4] + before[6:])
        for offset in range(8):
            self.assertEqual(consume(node, "--offset", str(offset)), before[max(offset, 1):4] + before[max(offset, 6):])
        self.assertEqual(json.loads(node.request("GET", "/api/v1/topics/s/t/records?limit=1&time=2001-01-01T00:00:00Z")), before[1])
        self.assertRegex(node.cli("topic", "describe", "s/t"), r"COMPACTED TO.*\n +0 +7 +\d+ +3 +idle")
        metrics = node.request("GET", "/metrics")
        parse_metrics(metrics)
        self.assertRegex(metrics, r"sluice_compaction_removed_records_total\{.*\} 3\n")

    def test_a_paused_sink_has_an_exact_lag_gets_the_delete_and_passes_the_audit(self):
        node = self.start()
        node.deploy("drain", connector("drain", "null_sink", "s/t"))
        node.cli("reload")
        produce(node, [("gone", "1"), ("kept", "1"), ("a", "0")])
        eventually(lambda: node.delivered("drain") == 3, "the first records")
        node.cli("connector", "pause", "drain")
        eventually(lambda: node.status("drain")["state"] == "paused", "the pause")
        produce(node, [("gone", None)] + [("a", str(i)) for i in range(100)])
        await_records(node, 3)
        self.assertEqual(node.status("drain")["partitions"][0]["lag_records"], 2)
        node.kill()
        node.start()
        node.cli("connector", "resume", "drain")
        eventually(lambda: node.delivered("drain") == 5, "the last value and the tombstone")
        await_records(node, 2)
        self.assertEqual(node.status("drain")["partitions"][0]["lag_records"], 0)
        self.assertTrue(node.get("connectors/drain/audit")["consistent"])

    def test_backup_and_offline_commands_see_the_surviving_records(self):
        node = self.start()
        produce(node, [(f"key {i % 7}", str(i)) for i in range(100)])
        await_records(node, 7)
        expected = consume(node)
        node.cli("backup", node.root / "backup")
        node.stop()
        log_command(node, "verify")
        dumped = [json.loads(line) for line in log_command(node, "dump", "--records").splitlines()]
        self.assertEqual([record["payload"] for record in dumped], [record["payload"] for record in expected])
        shutil.rmtree(node.data)
        node.cli("restore", node.root / "backup")
        self.assertEqual(consume(node.start()), expected)
        node.cli("topic", "purge", "s/t", "--yes")
        self.assertEqual(consume(node), [])
        eventually(lambda: not any(b"key 1" in path.read_bytes() for path in node.data.glob("groups/*/*.log")), "the deletion")


if __name__ == "__main__":
    main()
