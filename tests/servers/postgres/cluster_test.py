# SPDX-License-Identifier: Apache-2.0
"""The pgbench mirror on three nodes. Usage: cluster_test.py BUILD_DIR"""

from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import main
from tests.support.postgres_mirror import TABLES, create_pgbench, load, mirror_files, wait_until_equal
from tests.support.postgres_server import Postgres


def await_new_history(server):
    """Waits until the mirror has a row that the source does not have yet."""
    def rows(database):
        return int(server.digest(database, "pgbench_history").replace("missing", "0").split("|")[0])
    now = rows("shop")
    eventually(lambda: rows("mirror") > now, "new rows in the mirror")


class Mirror(ClusterTest):
    def test_the_mirror_survives_the_loss_of_either_connectors_node(self):
        server = self.enterContext(Postgres())
        create_pgbench(server, 2000)
        for key, text in mirror_files(server, TABLES).items():
            self.cluster.deploy(key, text)
        self.cluster.form()
        with load(server, 30):
            await_new_history(server)
            for key in ("capture", "mirror"):
                self.cluster.start()
                self.cluster.owner(key).kill()
                await_new_history(server)
        wait_until_equal(server, TABLES)

    def test_a_sink_requests_its_tables_from_a_source_on_another_node(self):
        server = self.enterContext(Postgres())
        create_pgbench(server, 100)
        files = mirror_files(server, TABLES)
        first, second = self.cluster.nodes[:2]
        first.deploy("capture", files["capture"])
        second.deploy("mirror", "request_snapshots = true\n" + files["mirror"])
        self.cluster.form()
        wait_until_equal(server, TABLES)
        second.stop()
        server.sql("postgres", "DROP DATABASE mirror WITH (FORCE); CREATE DATABASE mirror")
        second.start()
        wait_until_equal(server, TABLES)
        eventually(lambda: second.status("mirror")["health"] == "healthy", "a healthy sink")

    def test_a_sink_is_verified_against_a_source_on_another_node(self):
        server = self.enterContext(Postgres())
        create_pgbench(server, 100)
        files = mirror_files(server, TABLES)
        first, second = self.cluster.nodes[:2]
        first.deploy("capture", files["capture"])
        second.deploy("mirror", 'verify.interval = "1s"\n' + files["mirror"])
        self.cluster.form()
        wait_until_equal(server, TABLES)
        server.sql("mirror", "DELETE FROM pgbench_accounts WHERE aid = 1")
        eventually(lambda: "pipeline.table_differs" in str(first.status("mirror")["conditions"]), "the difference")
        code, out, err = first.run("mirror", "verify", "capture", "mirror", "--repair")
        self.assertEqual((code, "not recorded" in err), (0, False), out + err)
        self.assertTrue(all(table["equal_at"] for table in first.status("mirror")["tables"]))
        eventually(lambda: first.status("mirror")["health"] == "healthy", "a healthy sink")


if __name__ == "__main__":
    main()
