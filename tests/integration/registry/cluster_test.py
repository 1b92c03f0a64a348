# SPDX-License-Identifier: Apache-2.0
"""No schema id is lost or reused through concurrent writes, failovers and restores."""
import itertools
import json
import shutil
import threading
from concurrent.futures import ThreadPoolExecutor

from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import main
from tests.support.schema_registry import REGISTRY, call, record, register


class Ids(ClusterTest):
    def setUp(self):
        self.names = {}  # by id: every schema that a client has been told of
        self.counter = itertools.count()

    def configure(self, node, members):
        node.configure(members)
        node.write("sluice.toml", node.read("sluice.toml") + REGISTRY)

    def form(self):
        for node in self.nodes:
            self.configure(node, self.nodes)
        self.cluster.initialize()

    def add(self, node):
        name = f"R{next(self.counter)}"
        schema_id = eventually(lambda: register(node, name, record(name)), "a registration")
        self.assertEqual(self.names.setdefault(schema_id, name), name, f"the id {schema_id} was reused")
        return schema_id

    def check(self, node, ids):
        for schema_id in ids:
            found = eventually(lambda schema_id=schema_id: (it := call(node, f"GET /schemas/ids/{schema_id}")) != 50001 and it, "the registry")
            self.assertEqual(json.loads(found["schema"])["name"], self.names[schema_id])

    def test_every_node_writes_while_each_fails_in_turn(self):
        self.form()
        self.check(self.nodes[1], [self.add(self.nodes[0])])
        for victim in self.nodes:
            with ThreadPoolExecutor(4) as pool:
                writes = [pool.submit(self.add, node) for node in self.cluster.others(victim) * 15]
                writes[0].result()
                victim.kill()
                for write in writes:
                    write.result()
            self.cluster.start()
        self.assertEqual(sorted(self.names), list(range(1, 92)))
        for node in self.nodes:
            self.check(node, self.names)
        for node in self.nodes[1:]:
            node.kill()
        self.check(self.nodes[0], [1])
        self.assertEqual(call(self.nodes[0], "GET /schemas/ids/92"), 50001)

    def restore(self, node):
        shutil.rmtree(node.data)
        self.configure(node, [])
        self.assertIn("Schema ids continue after a gap", node.cli("restore", node.root / "backup"))
        node.start()

    def test_a_backup_under_load_has_the_schemas_of_its_records(self):
        self.form()
        node, writer = self.nodes[:2]
        writer.create_topic("s/t")
        done = threading.Event()

        def load():
            while not done.is_set():
                schema_id = self.add(writer)
                eventually(lambda schema_id=schema_id: writer.produce("s/t", [str(schema_id)]) >= 0, "an append")

        with ThreadPoolExecutor(3) as pool:
            loads = [pool.submit(load) for _ in range(3)]
            try:
                eventually(lambda: node.payloads("s/t"), "a record")
                node.cli("backup", node.root / "backup")
            finally:
                done.set()
        for future in loads:
            future.result()
        self.add(writer)
        self.cluster.stop()
        for _ in range(2):
            self.restore(node)
            self.check(node, map(int, eventually(lambda: node.payloads("s/t"), "the records")))
            for _ in range(5):
                self.add(node)
            node.stop()

    def test_a_backup_from_before_the_first_schema_reuses_no_id(self):
        node = self.nodes[0]
        self.configure(node, [])
        node.start()
        eventually(node.is_ready, "the daemon")
        node.cli("backup", node.root / "backup")
        self.assertEqual(self.add(node), 1)
        node.stop()
        self.restore(node)
        after_gap = self.add(node)
        node.stop()
        node.start()
        self.assertEqual(self.add(node), after_gap + 1)


if __name__ == "__main__":
    main()
