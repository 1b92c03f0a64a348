# SPDX-License-Identifier: Apache-2.0
"""postgres_source in the daemon: a cursor from the future, and PgBouncer."""
from tests.integration.postgres.mirror_case import MirrorCase, shared_server
from tests.integration.postgres.mirror_job import MirrorJob
from tests.support.command_line import main
from tests.support.connector_files import connector_file
from tests.support.pgbouncer import PgBouncer

EVENTS = "CREATE TABLE items (id int PRIMARY KEY, changed {} NOT NULL); INSERT INTO items VALUES (1, now() - interval '1 day');"


class PollingJob(MirrorJob):
    def files(self):
        return {"capture": connector_file("capture", "postgres_source", 'topic = "items"', connection=self.capture["connection"], table="items",
                                          cursor_columns=["changed", "id"], poll_interval="50ms"),
                "mirror": connector_file("mirror", "postgres_sink", 'topic = "items"', connection=self.target.uri(), create_tables=True)}


class Polling(MirrorCase):
    def reports_a_future_cursor(self, column_type):
        job = self.job(EVENTS.format(column_type), job_class=PollingJob).start()
        job.arrives("items")
        self.assertEqual(job.complaints(), [])
        job.source("INSERT INTO items VALUES (2, now() + interval '10 years')")
        job.complains("changed.*future|future.*changed")
        job.crash()
        job.complains("changed.*future|future.*changed")

    def test_future_timestamptz_is_reported(self):
        self.reports_a_future_cursor("timestamptz")

    def test_future_timestamp_is_reported(self):
        self.reports_a_future_cursor("timestamp")

    def test_through_pgbouncer(self):
        job = self.job(EVENTS.format("timestamptz"), job_class=PollingJob)
        job.capture["connection"] = self.enterContext(PgBouncer(shared_server(), "session")).uri(job.source.name)
        job.start().arrives("items")


if __name__ == "__main__":
    main()
