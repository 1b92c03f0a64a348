# SPDX-License-Identifier: Apache-2.0
"""Upgrades a three-node cluster of an earlier release, one node at a time. Usage: rolling_test.py BUILD RELEASE [-k NAME]

BUILD is a release build, because the previous release cannot load plugins that were built with sanitizers.
"""
import hashlib
import json
import os
import shutil
import subprocess
import sys
import threading
from pathlib import Path

from tests.compat.upgrade.kafka_load import GroupConsumer, KeyedProducer, TransactionalProducer, Transactions
from tests.support import connect_api, kafka_configs, large_state, schema_registry
from tests.support.block_job import BlockJob, block_entries
from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import main
from tests.support.connector_files import connector
from tests.support.daemon import ApiError
from tests.support.history import PARTITIONS, Writer, append_numbered, await_progress, check_history, is_final_refusal
from tests.support.kafka_listener import KafkaCluster, kafka_address
from tests.support.kafka_wire import Wire

NEW = Path(sys.argv[1]).resolve()
NEWEST_LEVEL = 6
RELEASES = ("aeaeaf7", "3522de02", "055c8a1a", "159045b9", "d7eadeb5")
RELEASE = sys.argv.pop(2) if sys.argv[2:] and sys.argv[2] in RELEASES else sys.exit(f"usage: rolling_test.py BUILD {'|'.join(RELEASES)} [-k NAME]")
OLD = Path(subprocess.check_output([Path(__file__).parent / "install.sh", RELEASE], text=True).strip())
# The nodes get Debian's Python, because the earlier releases cannot run a plugin on a build without os.pidfd_open, such as conda-forge's.
os.environ["PATH"] = f"/usr/bin:{os.environ['PATH']}"


def stored_bytes(node):
    """A digest of each file that holds records or cluster state."""
    files = [*node.data.glob("groups/*/*"), *node.data.glob("member"), node.data / "format"]
    return {path: hashlib.sha256(path.read_bytes()).hexdigest() for path in files if path.is_file()}


def status_text(node):
    return node.run("cluster", "status")[1]


def refusal_of_a_gap(node, partition):
    try:
        return append_numbered(node, "s/t", partition, 2)
    except ApiError as error:
        return is_final_refusal(error) and error.code


def registered_schemas(node):
    rows = schema_registry.call(node, "GET /schemas")
    return isinstance(rows, list) and {row["id"]: json.loads(row["schema"]) for row in rows}


def stopped_connectors(node):
    rows = connect_api.call(node, "GET /connectors?expand=info&expand=status")
    return {name: row["info"]["config"] for name, row in rows.items() if row["status"]["connector"]["state"] == "STOPPED"}


class RollingUpgrade(ClusterTest):
    plugins = ("random_source", "null_sink")

    def install(self, node, build):
        node.build = build
        self.cluster.configure()

    def form(self, build):
        for node in self.nodes:
            node.build = build
        self.cluster.deploy("gen", connector("gen", "random_source", "s/gen", config="rate = 100"))
        self.cluster.deploy("drain", connector("drain", "null_sink", "s/gen"))
        self.cluster.form()
        self.nodes[0].create_topic("s/t", partitions=PARTITIONS)

    def start_load(self):
        self.done = threading.Event()
        self.addCleanup(self.done.set)
        self.writers = [Writer(node, self.done) for node in self.nodes]
        for writer in self.writers:
            writer.start()
        self.await_load(self.writers)

    def await_load(self, writers):
        await_progress(writers, with_job=True)

    def check_load(self):
        self.await_load(self.writers)
        self.done.set()
        for writer in self.writers:
            writer.join()
        check_history(self.cluster, self.writers)
        for node in self.nodes:
            self.assertNotRegex(node.log(), r"bus\.bad_|metadata\.(malformed|too_new)")

    def roll(self, node, build, wipe=False):
        """Restarts one node on another release. The other two must accept writes and run the job meanwhile."""
        node.stop()
        self.await_load([writer for writer in self.writers if writer.node is not node])
        self.install(node, build)
        if wipe:
            node.wipe()
            node.cli("cluster", "join")
        self.cluster.start()
        self.await_load(self.writers)

    def raise_level(self, node):
        def raised():  # an election leaves the outcome unknown
            return node.post("cluster/upgrade")["feature_level"] == NEWEST_LEVEL
        eventually(raised, "the new feature level")
        self.await_level(NEWEST_LEVEL)

    def await_level(self, level):
        for node in self.cluster.others(None):
            eventually(lambda node=node: node.get("cluster")["feature_level"] == level, f"level {level} on {node.name}")

    def test_files_replaced_under_running_nodes(self):
        """A package upgrade replaces the programs and plugins long before the daemon restarts."""
        prefix = self.cluster.root / "prefix"

        def unpack(build):
            if (build / "share/sluice/python").exists():
                shutil.rmtree(prefix / "share", ignore_errors=True)
                shutil.copytree(build / "share/sluice/python", prefix / "share/sluice/python")
            for name in "bin/sluice", "bin/sluice-plugin-host", "bin/sluice-jq", *(f"plugins/{plugin}.so" for plugin in self.plugins):
                (prefix / name).parent.mkdir(parents=True, exist_ok=True)
                (prefix / name).unlink(missing_ok=True)
                shutil.copy(build / name, prefix / name)
        unpack(OLD)
        self.form(prefix)
        self.start_load()
        unpack(NEW)
        self.await_load(self.writers)
        for node in self.nodes:
            self.roll(node, prefix)
        self.raise_level(self.nodes[0])
        self.check_load()


class NoDowngrade(RollingUpgrade):
    def test_previous_release_refuses_a_raised_level(self):
        n1, n2, n3 = self.nodes
        RollingUpgrade.form(self, NEW)
        n1.produce("s/t", ["kept"])
        self.await_level(NEWEST_LEVEL)

        n3.stop()
        before = stored_bytes(n3)
        self.install(n3, OLD)
        n3.start()
        self.assertNotEqual(n3.wait(), 0)
        self.assertIn("node.newer_format", n3.log())
        self.assertEqual(stored_bytes(n3), before)

        # With an empty data directory it starts, but gets no link and no record.
        n3.wipe()
        (n3.root / "daemon.log").unlink()
        n3.cli("cluster", "join")
        n3.start()
        eventually(lambda: "node.newer_format" in n3.log(), "the refusal")
        eventually(lambda: n1.produce("s/t", ["unseen"], partition=1) >= 0, "a write without n3")
        self.assertEqual(n1.get("cluster")["members"][2]["state"], "unreachable")
        self.assertLessEqual({path.name for path in n3.data.glob("groups/*")}, {"0-0"})  # at most its own catalog
        n3.kill()
        self.install(n3, NEW)
        self.cluster.start()
        self.await_level(NEWEST_LEVEL)
        self.assert_everywhere("s/t", ["kept"])

        # The level stays with the data when a member becomes a standalone node.
        self.cluster.stop()
        n2.cli("cluster", "recover", "--accept-loss")
        before = stored_bytes(n2)
        n2.build = OLD
        n2.configure([])
        n2.start()
        self.assertNotEqual(n2.wait(), 0)
        self.assertIn("metadata.too_new", n2.log())
        self.assertEqual(stored_bytes(n2), before)


class FromAeaeaf7(NoDowngrade):
    def test_retention_changes_whichever_release_leads_the_catalog(self):
        self.form(OLD)
        for size, upgraded in enumerate(self.nodes[::-1], 1):
            upgraded.stop()
            self.install(upgraded, NEW)
            self.cluster.start()
            eventually(lambda node=upgraded, size=size: node.post("topics/s/t/retention", retention_bytes=size), "the change")
            for node in self.nodes:
                eventually(lambda node=node, size=size: node.get("topics/s/t")["options"]["retention"]["bytes"] == size, "the new limit")

    def test_upgrade_under_load(self):
        n1, n2, n3 = self.nodes
        self.form(OLD)
        self.start_load()
        stored = n1.root / "stored.toml"
        stored.write_text(connector("stored", "null_sink", "s/t"))
        n1.cli("connector", "create", stored)
        eventually(lambda: n1.post("connectors/stored/pause"), "the pause")

        self.roll(n1, NEW)
        refusal = n1.cli("cluster", "upgrade", "--yes", code=1)
        self.assertIn("node 'n2' supports only level 1", refusal)
        self.assertIn("node 'n3' supports only level 1", refusal)
        self.assertIn(f"different releases (n1 up to {NEWEST_LEVEL}, n2 up to 1, n3 up to 1)", status_text(n1))
        self.assertIn("sluice cluster upgrade", n1.cli("connector", "move", "gen", "n1", code=1))
        self.assertIn("n2: skipped", n1.cli("reload"))
        # A refusal is confirmed whichever release leads the partition.
        for partition in range(PARTITIONS):
            self.assertEqual(eventually(lambda partition=partition: refusal_of_a_gap(n1, partition), "a refusal"), "partition.producer_unknown")
        # Each release applies the other's catalog commands and serves the other's connectors.
        for node in n1, n2:
            node.create_topic(f"s/by_{node.name}")
        for node in self.nodes:
            for key in "gen", "drain":
                eventually(lambda node=node, key=key: node.get(f"connectors/{key}")["state"] == "running", f"{key} through {node.name}")

        self.roll(n2, NEW)
        n3.stop()
        eventually(lambda: n1.get("cluster")["members"][2]["state"] == "unreachable", "the loss of n3")
        self.assertIn("node 'n3' is unreachable", n1.cli("cluster", "upgrade", "--yes", code=1))
        self.install(n3, NEW)
        self.cluster.start()
        self.assertIn(f"feature level 1; `sluice cluster upgrade` raises it to {NEWEST_LEVEL}", status_text(n3))
        self.assertIn("Nothing was changed", n3.cli("cluster", "upgrade", code=1))
        self.await_level(1)

        self.raise_level(n3)
        self.assertIn(f"already {NEWEST_LEVEL}", n3.cli("cluster", "upgrade", "--yes"))
        self.assertIn(f"sluice_cluster_feature_level {NEWEST_LEVEL}", n2.request("GET", "/metrics"))
        self.cluster.kill_all()
        self.cluster.start()
        self.await_level(NEWEST_LEVEL)
        self.roll(n2, NEW, wipe=True)
        self.await_level(NEWEST_LEVEL)

        self.check_load()
        self.assertEqual(n2.get("connectors/stored")["state"], "paused")
        self.assertLessEqual({"s/by_n1", "s/by_n2"}, {topic["name"] for topic in n2.get("topics")["topics"]})

    def test_rollback_under_load_before_the_level_is_raised(self):
        self.form(OLD)
        self.start_load()
        self.roll(self.nodes[2], NEW, wipe=True)
        self.nodes[2].cli("cluster", "upgrade", "--yes", code=1)
        for node in self.nodes[:2]:
            self.roll(node, NEW)
        self.roll(self.nodes[2], OLD, wipe=True)
        for node in self.nodes[:2]:
            self.roll(node, OLD)
        self.check_load()


class From3522de02(RollingUpgrade):
    """The load includes Kafka clients, a compacted topic and consumer groups."""

    cluster_type = KafkaCluster
    client_types = (KeyedProducer, GroupConsumer)

    def setUp(self):
        self.cluster.remove()
        self.cluster = self.cluster_type(NEW)
        self.nodes, self.clients = self.cluster.nodes, []

    def start_load(self):
        super().start_load()
        self.clients = [self.enterContext(client(self.cluster)) for client in self.client_types]
        self.await_load(self.writers)

    def await_load(self, writers):
        super().await_load(writers)
        for client in self.clients:
            client.await_progress(writers[0].node)

    def check_load(self):
        super().check_load()
        for client in self.clients:
            client.check()

    def finish_upgrade(self):
        """The previous release cannot read a state that is a patch, so patches begin with the new level."""
        n1, _, n3 = self.nodes
        large_state.deploy(self.cluster, partitions=1)
        eventually(lambda: n1.run("reload")[0] == 0, "the reload")
        self.assertGreater(large_state.await_records(n1, 10), large_state.STATE_BYTES_MIN / 2)
        self.raise_level(n3)
        self.assertLess(large_state.await_records(n1, 30), large_state.STATE_BYTES_MIN / 2)

    def test_upgrade_under_load(self):
        n1, n2, n3 = self.nodes
        self.form(OLD)
        self.start_load()
        eventually(lambda: n1.request("PUT", "definitions/stored", json.dumps({"definition": connector("stored", "null_sink", "s/t")})), "the sink")
        eventually(lambda: n1.post("connectors/stored/pause"), "the pause")

        self.roll(n1, NEW)
        # Each release applies the other's catalog commands, and takes over the other's source.
        for node, other in (n1, n2), (n2, n1):
            node.create_topic(f"s/by_{node.name}")
            eventually(lambda: other.post(f"topics/s/by_{node.name}/options", compression="zstd"), "the new option")
            eventually(lambda: node.post("connectors/gen/move", node=other.name), "the move")
            self.await_load(self.writers)
        self.roll(n2, NEW)
        self.roll(n3, NEW)
        self.finish_upgrade()
        self.cluster.kill_all()
        self.cluster.start()
        large_state.await_records(n1, 10)
        large_state.check_every_step_once(n1)

        self.check_load()
        self.assertEqual(n3.get("connectors/stored")["state"], "paused")
        self.assertEqual([n3.get(f"topics/s/by_{name}")["options"]["compression"] for name in ("n1", "n2")], ["zstd", "zstd"])

    def test_kafka_clients_configure_topics_whichever_release_leads_the_catalog(self):
        def succeeds(node, call, *arguments):
            with Wire(*kafka_address(node)[::-1]) as wire:
                return call(wire, *arguments)[0] in (0, 36)  # TOPIC_ALREADY_EXISTS after an election
        self.form(OLD)
        for upgraded in self.nodes[::-1]:
            upgraded.stop()
            self.install(upgraded, NEW)
            self.cluster.start()
            topic = upgraded.name
            eventually(lambda: succeeds(upgraded, kafka_configs.create, topic, {"retention.ms": "5000", "segment.ms": "1000"}), "the topic")
            eventually(lambda: succeeds(upgraded, kafka_configs.alter, topic, ("retention.ms", kafka_configs.SET, "9000")), "the change")
            for node in self.nodes:
                eventually(lambda: node.get(f"topics/kafka/{topic}")["options"]["retention"]["age_ms"] == 9000, "the new limit")

    def test_rollback_under_load_before_the_level_is_raised(self):
        """A wiped node copies the compacted topic and the groups from the other release."""
        self.form(OLD)
        self.start_load()
        for build in NEW, OLD:
            for node in self.nodes:
                self.roll(node, build, wipe=node is self.nodes[0])
        self.check_load()


class ApiCluster(KafkaCluster):
    """Each node also serves the schema registry and Kafka Connect's API."""

    def configure(self):
        super().configure()
        for node in self.nodes:
            node.write("sluice.toml", node.read("sluice.toml") + schema_registry.REGISTRY + connect_api.CONNECT_API +
                       f'[definitions]\nallowed_paths = ["{self.root}/output"]\n')


class From055c8a1a(From3522de02):
    """The releases also exchange schemas, Connect's connectors, and source states that are patches."""

    cluster_type = ApiCluster
    plugins = (*RollingUpgrade.plugins, "file_sink")
    level = 3  # of the previous release

    def form(self, build):
        self.schemas, self.posted = {}, {}
        (self.cluster.root / "output").mkdir()
        large_state.deploy(self.cluster, partitions=1)
        super().form(build)
        self.await_level(self.level)
        self.use_apis(self.nodes[0])

    def use_apis(self, writer):
        """Adds a schema and a stopped connector through one node. Every node must serve them and all earlier ones."""
        name = f"n{len(self.schemas)}"
        schema, config = schema_registry.record(name, id="int"), connect_api.file_sink(self.cluster.root / "output" / name, "s.t")
        number = eventually(lambda: schema_registry.register(writer, name, schema), "the new schema")
        self.assertNotIn(number, self.schemas)
        self.schemas[number], self.posted[name] = json.loads(schema), config | {"name": name}
        body = {"name": name, "config": config, "initial_state": "STOPPED"}
        # An election can hide the success of an earlier request.
        eventually(lambda: connect_api.request(writer.port("connect"), "POST /connectors", body)[0] in (201, 409), "the new connector")
        for node in self.nodes:
            eventually(lambda: registered_schemas(node) == self.schemas, f"the schemas on {node.name}")
            eventually(lambda: stopped_connectors(node) == self.posted, f"the posted connectors on {node.name}")

    def roll(self, node, build, wipe=False):
        super().roll(node, build, wipe)
        self.use_apis(node)
        eventually(lambda: node.post("connectors/bookmarks/move", node=node.name), "the move")
        large_state.await_records(node, 10)

    def finish_upgrade(self):
        """The previous release cannot read row blocks, so they begin with the new level."""
        n1, _, n3 = self.nodes
        job = BlockJob(self.cluster)
        job.write(5000)
        eventually(lambda: n1.run("reload")[0] == 0, "the reload")
        job.check()
        self.assertEqual(block_entries(n1, self.cluster.root / "level_3"), 0)
        self.raise_level(n3)
        job.write(5000)
        job.check()
        self.assertGreater(block_entries(n1, self.cluster.root / "raised_level"), 0)

    def check_load(self):
        super().check_load()
        self.use_apis(self.nodes[0])
        if eventually(lambda: self.nodes[0].status("bookmarks"), "the source")["state"] != "paused":  # an earlier check leaves it paused
            large_state.check_every_step_once(self.nodes[0])


class WithJobFile(From055c8a1a):
    """The releases also exchange row blocks, and run a job file."""

    plugins = (*From055c8a1a.plugins, "file_source")
    edition = ""  # the file's first line

    def form(self, build):
        self.blocks = BlockJob(self.cluster)
        self.cluster.deploy("ticks", f'{self.edition}\n[source]\nplugin = "random_source"\n[sink]\nplugin = "null_sink"\n')
        super().form(build)
        self.transactions = Transactions(self.cluster)
        self.blocks.write(500)
        self.blocks.check()
        self.assertGreater(block_entries(self.nodes[0], self.cluster.root / "first_backup"), 0)

    def roll(self, node, build, wipe=False):
        self.blocks.write(500)
        super().roll(node, build, wipe)
        self.blocks.check()
        for key in "ticks_source", "ticks_sink":
            eventually(lambda: node.post(f"connectors/{key}/move", node=node.name), "the move")
        end = eventually(lambda: node.get("topics/ticks/ticks"), "the job's topic")["partitions"][0]["next_offset"]
        eventually(lambda: node.delivered("ticks_sink") > end, "new records of the job")

    def finish_upgrade(self):
        self.raise_level(self.nodes[2])

    def check_load(self):
        super().check_load()
        self.transactions.check()
        self.blocks.write(500)
        self.blocks.check()
        self.assertTrue(eventually(lambda: self.nodes[0].get("connectors/ticks_sink/audit"), "the audit")["consistent"])


class From159045b9(WithJobFile, NoDowngrade):
    """Transactions begin with the new level."""

    level = 4

    def roll(self, node, build, wipe=False):
        super().roll(node, build, wipe)
        self.transactions.check_refusal(names_upgrade=all(each.build == NEW for each in self.nodes))

    def raise_level(self, node):
        self.transactions.check_refusal(names_upgrade=True)
        super().raise_level(node)
        self.transactions.commit()


class FromD7eadeb5(WithJobFile, NoDowngrade):
    """The load includes transactions. The keyed producer compresses with zstd, whose stored form changes with the level."""

    client_types = (*WithJobFile.client_types, TransactionalProducer)
    edition, level = "edition = 3", 5

    def roll(self, node, build, wipe=False):
        super().roll(node, build, wipe)
        self.transactions.commit()


def load_tests(loader, *_):
    cases = {"aeaeaf7": FromAeaeaf7, "3522de02": From3522de02, "055c8a1a": From055c8a1a, "159045b9": From159045b9,
             "d7eadeb5": FromD7eadeb5}
    return loader.loadTestsFromTestCase(cases[RELEASE])


if __name__ == "__main__":
    main()
