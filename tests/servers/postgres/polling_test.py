# SPDX-License-Identifier: Apache-2.0
"""postgres_source in the daemon: a cursor from the future, and PgBouncer."""
from tests.servers.postgres.mirror_case import MirrorCase, shared_server
from tests.servers.postgres.mirror_job import MirrorJob
from tests.support.command_line import main
from tests.support.connector_files import connector_file
from tests.support.pgbouncer import PgBouncer

EVENTS = "CREATE TABLE items (id int PRIMARY KEY, changed {} NOT NULL); INSERT INTO items VALUES (1, now() - interval '1 day');"


class PollingJob(MirrorJob):
    def files(self):
        return {"capture": connector_file("capture", "postgres_source", 'topic = "items"', connection=self.capture["connection"], table="items",
                                          cursor_columns=["changed", "id"], poll_interval="50ms"),
                "mirror": connector_file("mirror", "postgres_sink", 'topic = "items"', connection=self.target.uri(), create_tables=True)}


class ZonedJob(PollingJob):
    def files(self):
        files = super().files()
        return files | {"capture": files["capture"] + 'cursor_time_zone = "Etc/GMT+5"\n'}


class RoutingJob(PollingJob):
    def files(self):
        sink = connector_file("mirror", "postgres_sink", 'topic = "items"', connection=self.target.uri(), table="{field.kind}",
                              ignore_unknown_fields=True)
        return super().files() | {"mirror": 'failure.transient = { policy = 2, then = "dead_letter" }\n' + sink}


class SlowJob(PollingJob):
    def files(self):
        return {key: text.replace('table = "items"', 'table = "slow"\ntimeout = "1s"') for key, text in super().files().items()}


class Polling(MirrorCase):
    def reports_a_future_cursor(self, column_type):
        job = self.job(EVENTS.format(column_type), job_class=ZonedJob).start()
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

    def test_a_cursor_without_a_zone_is_reported(self):
        self.job(EVENTS.format("timestamp"), job_class=PollingJob).start().complains("changed.*has no time zone")

    def test_cursor_time_zone_keeps_the_rows_of_a_writer_that_is_behind(self):
        job = self.job(EVENTS.format("timestamp") + "UPDATE items SET changed = now() AT TIME ZONE 'UTC'", job_class=ZonedJob)
        job.target("CREATE TABLE items (id int PRIMARY KEY, changed timestamp)")
        job.start()
        for key in (2, 3):
            job.source(f"INSERT INTO items VALUES ({key}, now() AT TIME ZONE 'Etc/GMT+5')")
            job.wait(lambda key=key: (key,) in job.target("SELECT id FROM items"), "the row of the writer that is behind")

    def test_a_row_an_hour_ahead_hides_no_local_time(self):
        job = self.job(EVENTS.format("timestamp"), job_class=PollingJob)
        job.source(f"ALTER DATABASE {job.source.name} SET TimeZone = 'Asia/Tokyo'")
        job.start().arrives("items")
        job.source("INSERT INTO items VALUES (2, now() AT TIME ZONE 'Asia/Tokyo' + interval '1 hour')")
        job.complains("changed.*future")
        job.source("INSERT INTO items VALUES (3, now() AT TIME ZONE 'Asia/Tokyo')")
        job.wait(lambda: job.target("SELECT id FROM items ORDER BY id") == [(1,), (3,)], "the present row")

    def test_a_table_per_field_value(self):
        job = self.job(EVENTS.format("timestamptz") + "ALTER TABLE items ADD kind text DEFAULT 'a'", job_class=RoutingJob)
        job.target('CREATE TABLE a (id int); CREATE TABLE "b""; DROP TABLE a; --" (id int)')
        job.source("""INSERT INTO items SELECT 1 + n, now(), (ARRAY['pg_authid', 'sluice_offsets', 'missing', repeat('a', 64), 'b"; DROP TABLE a; --', 'a'])[n]
                      FROM generate_series(1, 6) n""")
        job.start()
        job.wait(lambda: job.target("SELECT id FROM a ORDER BY id") == [(1,), (7,)], "the rows around the bad names")
        self.assertEqual(job.target('SELECT id FROM "b""; DROP TABLE a; --"'), [(6,)])

    def test_a_statement_that_exceeds_the_timeout_is_reported(self):
        job = self.job(EVENTS.format("timestamptz") + "CREATE VIEW slow AS SELECT items.* FROM items, pg_sleep(5)", job_class=SlowJob)
        job.start().complains("did not respond within 1s")

    def test_through_pgbouncer(self):
        job = self.job(EVENTS.format("timestamptz"), job_class=PollingJob)
        job.capture["connection"] = self.enterContext(PgBouncer(shared_server(), "session")).uri(job.source.name)
        job.start().arrives("items")

    def test_a_transaction_pool_is_refused_and_stays_writable(self):
        job = self.job(EVENTS.format("timestamptz"), job_class=PollingJob)
        pooled = job.capture["connection"] = self.enterContext(PgBouncer(shared_server(), "transaction", default_pool_size=1)).uri(job.source.name)
        job.start().complains("pooler in transaction", "session mode")
        self.assertIn("pooler in transaction", job.daemon.output("doctor"))
        self.assertEqual(shared_server().sql(pooled, "SHOW default_transaction_read_only"), "off")


if __name__ == "__main__":
    main()
