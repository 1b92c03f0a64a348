# SPDX-License-Identifier: Apache-2.0
"""The health of the PostgreSQL connectors through clean restarts, in one-off jobs and after an upgrade."""
import contextlib

from tests.servers.postgres import health_cases
from tests.servers.postgres.mirror_case import OTHER, MirrorCase
from tests.servers.postgres.mirror_job import MirrorJob
from tests.servers.postgres.polling_test import PollingJob
from tests.support.command_line import BUILD, main
from tests.support.postgres_server import Postgres


class Restarts(health_cases.Restarts, MirrorCase):
    def own_job(self, job_class=MirrorJob):
        job = self.enterContext(job_class(BUILD, self.enterContext(Postgres(shared_buffers="16MB")), False))
        job.source(OTHER, health_cases.ITEMS)
        job.capture["tables"] = ["items", "other"]
        return job

    @contextlib.contextmanager
    def server_down(self, job):
        job.source.close()
        job.target.close()
        job.source.server.stop()
        try:
            yield
        finally:
            job.source.server.start()

    def test_polling_source(self):
        job = self.own_job(PollingJob)
        job.source("ALTER TABLE items ADD changed timestamptz NOT NULL DEFAULT now()")
        job.target("CREATE TABLE items (id int PRIMARY KEY, v text, changed timestamptz)")
        self.stays_healthy(job)


class OneOff(health_cases.OneOff, MirrorCase):
    def session(self, job):
        return job.source.session()


class Upgrade(health_cases.Upgrade, MirrorCase):
    NOTICES = {"debezium.dropped_table": (0, "public.gone"), "debezium.failover": (1, ""), "postgres.skipped_changes": (2, "public.box")}


if __name__ == "__main__":
    main()
