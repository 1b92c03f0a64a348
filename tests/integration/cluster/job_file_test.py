# SPDX-License-Identifier: Apache-2.0
from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import main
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


if __name__ == "__main__":
    main()
