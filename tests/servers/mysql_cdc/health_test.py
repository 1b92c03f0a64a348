# SPDX-License-Identifier: Apache-2.0
"""The health of the MySQL connectors through clean restarts, in one-off jobs and after an upgrade."""
import contextlib
import signal

from tests.servers.mysql_cdc.job import CaptureCase, CaptureJob
from tests.servers.postgres import health_cases
from tests.servers.postgres.mirror_case import OTHER
from tests.support.command_line import main
from tests.support.mysql_server import MysqlServer


class Restarts(health_cases.Restarts, CaptureCase):
    def own_job(self):
        server = MysqlServer.launch(self.addCleanup)
        job = self.enterContext(CaptureJob(False, server, server))
        job.source(f"{OTHER}; {health_cases.ITEMS}")
        return job

    @contextlib.contextmanager
    def server_down(self, job):
        job.source.server.stop(signal.SIGTERM)
        yield
        job.source.server.start()


class Failover(CaptureCase):
    def rename_server(self, server):
        """The source then takes it for a replica that has every commit."""
        if server.is_mariadb:
            server.sql("SET GLOBAL server_id = @@server_id + 1")
        else:
            server.stop(signal.SIGTERM)
            (server.directory / "data/auto.cnf").unlink()
            server.start()

    def test_another_server_is_a_warning_only_after_a_crash(self):
        job = health_cases.use_debezium(self.job(health_cases.ITEMS, MysqlServer.launch(self.addCleanup), idle_interval="1h")).start()
        job.converges("items")
        self.assertEqual(job.daemon.stop(), 0)
        self.rename_server(job.source.server)
        job.start().others_flow()
        self.assertIn("continuing on server", job.daemon.latest_log())
        job.no_complaints()
        with job.down():
            self.rename_server(job.source.server)
        job.complains("debezium.failover")


class OneOff(health_cases.OneOff, CaptureCase):
    def session(self, job):
        return contextlib.nullcontext(job.source)

    def test_a_run_reads_a_table_again_that_a_foreign_key_has_changed(self):
        job = self.job("CREATE TABLE items (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES other (id) ON DELETE CASCADE);"
                       "INSERT INTO other VALUES (1), (2); INSERT INTO items VALUES (1), (2)", cascades="snapshot", idle_interval="1h")
        self.copies_everything(job)
        job.source("DELETE FROM other WHERE id = 1")
        self.copies_everything(job)


class Upgrade(health_cases.Upgrade, CaptureCase):
    NOTICES = {"debezium.dropped_table": (0, "shop.gone"), "debezium.failover": (1, ""), "mysql.unlogged": (3, ""),
               "mysql.skipped_changes": (4, "shop.box")}


if __name__ == "__main__":
    main()
