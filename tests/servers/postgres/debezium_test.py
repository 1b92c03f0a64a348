# SPDX-License-Identifier: Apache-2.0
"""Debezium's envelope from postgres_cdc_source into postgres_sink, in the situations for which the format has no event."""
from tests.servers.postgres import availability_test, snapshot_test
from tests.servers.postgres.database import repeating
from tests.servers.postgres.mirror_case import ALL_TABLES, THREE_ITEMS, MirrorCase
from tests.servers.postgres.mirror_job import MirrorJob
from tests.support.command_line import main
from tests.support.postgres_server import ColdStandby

CONNECT = 'input_format = "connect_json"\n'


class DebeziumJob(MirrorJob):
    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.capture |= {"envelope": "debezium", "topic_prefix": "shop", "debezium.prefix_topics": False}
        self.sink_options = CONNECT

    def codes(self):
        return {complaint.code for complaint in self.complaints()}


class DebeziumCase(MirrorCase):
    def job(self, source, tables=("items",), **options):
        """The table `other` gets a row, because an empty table has no event from which the sink could create it."""
        return super().job(f"{source}; INSERT INTO other VALUES (-1)", tables, job_class=DebeziumJob, **options)


class Guard(DebeziumCase):
    def test_the_source_table_is_not_written(self):
        job = self.job(THREE_ITEMS)
        job.sink["connection"] = job.source.uri()
        job.start().complains("published table of the source database")
        self.assertEqual(job.source("SELECT DISTINCT xmin::text FROM items"), job.source("SELECT xmin::text FROM pg_class WHERE relname = 'items'"))

    def test_a_copy_beside_the_source_is_allowed_unless_it_is_published(self):
        job = self.job(THREE_ITEMS)
        job.sink |= {"connection": job.source.uri(), "schema": "copy"}
        job.start().settle()
        self.assertEqual(job.source("SELECT count(*) FROM copy.items"), [(3,)])
        job = self.job(THREE_ITEMS + ALL_TABLES, publication="own")
        job.sink |= {"connection": job.source.uri(), "schema": "copy"}
        job.start().complains("published table of the source database")


class Transforms(DebeziumCase):
    def lose(self, operation, statement):
        job = self.mirror(THREE_ITEMS)
        job.sink_options += f'transforms = [{{ type = "jq", program = \'if .op == "{operation}" then error("no") else . end\' }}]'
        job.reload()
        job.source(statement)
        job.settle()  # after an earlier kill, the corrected transform would deliver the change
        job.complains("change_not_transformed.*public.items")
        job.sink_options = CONNECT + 'transforms = [{ type = "delete_fields", fields = ["ts_ns"] }]'
        job.crash()
        job.others_flow()
        job.complains("change_not_transformed.*public.items")
        job.snapshot("items")
        job.settle()
        return job

    def test_a_lost_update_is_shown_until_a_snapshot(self):
        job = self.lose("u", "UPDATE items SET v = 'new' WHERE id = 1")
        job.arrives("items")
        job.wait(lambda: not job.codes(), "the warning to end")

    def test_a_lost_delete_is_shown_until_a_snapshot_with_a_truncate_event(self):
        job = self.lose("d", "DELETE FROM items WHERE id = 1")
        job.complains("change_not_transformed", "skipped_operations")
        job.capture["debezium.skipped_operations"] = "none"
        job.reload()
        job.snapshot("items")
        job.arrives("items")
        job.wait(lambda: not job.codes(), "the warning to end")

    def test_the_warning_ends_when_the_table_is_dropped(self):
        job = self.mirror(THREE_ITEMS + ALL_TABLES, publication="own", truncate_events=False)
        job.sink_options += 'transforms = [{ type = "jq", program = \'if .op == "u" then error("no") else . end\' }]'
        job.reload()
        job.source("UPDATE items SET v = 'new' WHERE id = 1", "UPDATE other SET id = id")
        job.complains("change_not_transformed.*public.items")
        job.complains("change_not_transformed.*public.other")
        job.source("DROP TABLE items")
        job.wait(lambda: not any(complaint.names("items") for complaint in job.complaints()), "the warning to end")
        job.complains("change_not_transformed.*public.other")

    def test_a_table_is_created_with_the_columns_after_the_transforms(self):
        job = self.job("CREATE TABLE items (id int PRIMARY KEY, day date, secret text NOT NULL, v text); INSERT INTO items VALUES (1, NULL, 's', 'a')")
        job.sink_options += ('transforms = [{ type = "delete_fields", fields = ["after.secret"] }, '
                             '{ type = "rename_fields", fields = { "after.v" = "after.w" } }]')
        job.start().settle()
        self.assertEqual(job.target.columns("items"), {"id": "integer", "day": "date", "w": "text"})


class Snapshots(DebeziumCase, snapshot_test.SnapshotCase):
    def test_toast_values_and_key_changes_ahead_of_the_snapshot(self):
        job = self.slow_job(snapshot_test.UnderLoad.DOCUMENTS, rate=500).start()
        self.wait_for_rows(job, 100)
        job.source("UPDATE items SET v = 'toasted' WHERE id = 2990", "UPDATE items SET id = -100001 WHERE id = 2980",
                   "UPDATE items SET id = -100002 WHERE id = 2981")
        changes = snapshot_test.UnderLoad().changes_to_documents()
        with repeating(job.source, lambda: next(changes)):
            job.settle()
        job.converges("items")

    def test_a_skipped_row_of_a_table_without_a_key_is_reported(self):
        job = self.mirror(THREE_ITEMS + ALL_TABLES, publication="own")
        with job.down():
            job.source("CREATE TABLE box (n int); ALTER TABLE box REPLICA IDENTITY FULL; INSERT INTO box VALUES (1), (2); DELETE FROM box WHERE n = 1")
        job.arrives("box")
        job.acknowledge(job.complains("skipped_changes.*box", "primary key"))
        job.converges("box")

    def test_rows_that_were_sent_ahead_of_the_snapshot_and_truncated_are_reported(self):
        job = self.mirror(THREE_ITEMS + ALL_TABLES, publication="own")
        with job.down():
            job.source("CREATE TABLE box (n int PRIMARY KEY); INSERT INTO box VALUES (1)", "TRUNCATE box")
        job.settle()
        job.complains("skipped_truncate.*box")


class Failover(DebeziumCase, availability_test.FailoverCase):
    def is_at_rest(self, job):
        return "at_rest" in str(job.daemon.get("connectors/capture/state"))

    def fail_over_while_down(self, job):
        job.daemon.kill()
        job.source.close()
        self.fail_over(job, self.enterContext(ColdStandby(self.primary)))
        job.source("DELETE FROM items WHERE id = 1")
        job.capture |= {"connection": job.source.uri(), "idle_interval": "200ms"}
        job.start().converges("items")

    def test_a_failover_while_the_connector_is_down_is_shown_until_it_is_acknowledged(self):
        job = self.mirror(THREE_ITEMS, source_server=self.primary)
        job.capture["idle_interval"] = "1h"
        job.reload()
        job.others_flow()
        job.wait(lambda: not self.is_at_rest(job), "a state that events may follow")
        self.fail_over_while_down(job)
        job.crash()
        job.acknowledge(job.complains("debezium.failover", "snapshot"))
        job.no_complaints()

    def test_a_switchover_after_a_clean_stop_is_not_shown(self):
        job = self.mirror(THREE_ITEMS, source_server=self.primary)
        job.capture["idle_interval"] = "1h"
        job.reload()
        with repeating(job.source, lambda: "UPDATE items SET v = random()"):
            job.others_flow()
            self.assertEqual(job.daemon.stop(), 0)
        self.fail_over_while_down(job)
        self.assertEqual(job.codes(), set())

    def test_a_switchover_after_the_last_change_is_not_shown(self):
        job = self.mirror(THREE_ITEMS, source_server=self.primary)
        job.wait(lambda: self.is_at_rest(job), "the connector to rest")
        job.source("UPDATE items SET v = 'after a rest'")
        job.converges("items")
        job.wait(lambda: self.is_at_rest(job), "the connector to rest again")
        self.fail_over_while_down(job)
        self.assertEqual(job.codes(), set())


if __name__ == "__main__":
    main()
