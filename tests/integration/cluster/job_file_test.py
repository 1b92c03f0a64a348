# SPDX-License-Identifier: Apache-2.0
from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import main
from tests.support.connector_files import job_section
from tests.support.item_api import ItemApi, item_job, item_names, item_source
from tests.support.postgres_mirror import TABLES, create_pgbench, mirror_job, wait_until_equal
from tests.support.postgres_server import Postgres


class JobFile(ClusterTest):
    def test_a_mirror_survives_the_node_of_its_source(self):
        server = self.enterContext(Postgres())
        create_pgbench(server, 100)
        self.cluster.deploy("shop", mirror_job(server))
        self.cluster.form()
        wait_until_equal(server, TABLES)

        self.cluster.owner("shop_source").kill()
        server.run("pgbench", "-n", "-t", "20", "shop")
        wait_until_equal(server, TABLES)
        self.cluster.start()
        for node in self.nodes:
            eventually(lambda node=node: node.run("status")[0] == 0, f"a healthy job on {node.name}")
        self.nodes[0].cli("mirror", "verify", "shop_source", "shop_sink")
        self.assertEqual(server.sql("shop", "SELECT slot_name FROM pg_replication_slots"), "sluice_shop")

    def test_every_node_knows_the_origin_of_a_position(self):
        a, b = (self.enterContext(ItemApi(name, count)) for name, count in (("a", 1), ("b", 2)))
        out, first = self.cluster.root / "out", self.nodes[0]
        self.cluster.deploy("items", item_job(item_source(a.url) + 'node = "n2"\n', out, node="n1"))
        self.cluster.form()
        eventually(lambda: item_names(out) == "a1", "the first item")
        self.cluster.deploy("items", item_job(item_source(b.url) + 'node = "n3"\n', out, node="n1"))
        first.cli("reload")
        eventually(lambda: "sluice state reset" in first.output("why", "items_source"), "the refusal")
        first.cli("state", "reset", "items")
        eventually(lambda: item_names(out) == "a1 b1 b2", "all items")

    def test_a_sink_with_a_local_directory_needs_a_node(self):
        self.cluster.configure()
        job = job_section("source", "random_source") + job_section("sink", "s3_sink", directory="../lake")
        for text, code, message in ((f"edition = 3\n{job}", 5, "cannot move between nodes"), (f"edition = 2\n{job}", 0, "is a local path"),
                                    (f'edition = 3\n{job}node = "n1"', 0, "0 error(s)")):
            self.nodes[0].deploy("lake", text)
            self.assertIn(message, self.nodes[0].cli("check", code=code))


if __name__ == "__main__":
    main()
