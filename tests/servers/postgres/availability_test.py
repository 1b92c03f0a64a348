# SPDX-License-Identifier: Apache-2.0
"""Failovers, standbys, several hosts and PgBouncer."""
import contextlib
import socket

from tests.servers.postgres.database import Database, repeating
from tests.servers.postgres.mirror_case import ALL_TABLES, ITEMS, THREE_ITEMS, MirrorCase, both_ways, shared_server, since
from tests.support.command_line import main
from tests.support.pgbouncer import PgBouncer
from tests.support.postgres_server import ColdStandby, Postgres, Standby

MANY_ITEMS = ITEMS + "INSERT INTO items SELECT generate_series(1, 500);"


def hosts(database, *ports):
    return (f"host={','.join('127.0.0.1' for _ in ports)} port={','.join(map(str, ports))} dbname={database.name} user=postgres "
            f"password={database.server.env['PGPASSWORD']}")


def write_wal(database, megabytes):
    database(f"SELECT pg_logical_emit_message(true, 'filler', repeat('x', 1 << 20)) FROM generate_series(1, {megabytes})")


class FailoverCase(MirrorCase):
    def setUp(self):
        self.primary = self.enterContext(Postgres(shared_buffers="16MB"))

    def fail_over(self, job, standby):
        self.primary.stop(crash=True)
        standby.promote()
        job.source = self.enterContext(contextlib.closing(Database(standby, job.name)))


class Failover(FailoverCase):
    def copy_with_the_slot(self, job):
        job.daemon.stop()
        job.source.close()
        return self.enterContext(ColdStandby(self.primary))

    def stops_until_the_slot_is_new(self, job):
        job.capture["connection"] = job.source.uri()
        job.start().complains("slot_lost", "slot")
        job.capture["slot"] += "_new"
        job.reload()
        job.converges("items")

    def lose_commits(self, megabytes):
        job = self.mirror(THREE_ITEMS, source_server=self.primary)
        standby = self.copy_with_the_slot(job)
        write_wal(job.source, 1)
        job.source("INSERT INTO items VALUES (4, 'lost')")
        job.start().converges("items")
        job.daemon.stop()
        self.fail_over(job, standby)
        job.source("INSERT INTO items VALUES (5, 'before the stored position')")
        write_wal(job.source, megabytes)
        job.source("INSERT INTO items VALUES (6, 'last')")
        self.stops_until_the_slot_is_new(job)

    def test_lagging_standby_has_written_past_the_stored_position(self):
        self.lose_commits(megabytes=3)

    def test_lagging_standby_is_still_before_the_stored_position(self):
        self.lose_commits(megabytes=0)

    def test_standby_lacks_the_slot(self):
        job = self.mirror(THREE_ITEMS, source_server=self.primary)
        standby = self.enterContext(Standby(self.primary))
        job.daemon.stop()
        standby.catch_up()
        self.fail_over(job, standby)
        job.source("DELETE FROM items WHERE id = 1")
        self.stops_until_the_slot_is_new(job)

    def test_standby_with_every_commit_continues(self):
        job = self.mirror(MANY_ITEMS, source_server=self.primary)
        self.fail_over(job, self.copy_with_the_slot(job))
        job.source("DELETE FROM items WHERE id = 1")
        job.capture["connection"] = job.source.uri()
        job.start().converges("items")
        self.assertLess(job.records(), 900)


@both_ways
@since(17)
class FailoverSlot(FailoverCase):
    def test_synced_slot_continues_without_a_snapshot(self):
        standby = self.enterContext(Standby(self.primary))
        job = self.job(MANY_ITEMS, source_server=self.primary, failover_slot=True)
        job.source(f"ALTER SYSTEM SET synchronized_standby_slots = '{standby.slot}'", "SELECT pg_reload_conf()")
        job.capture["connection"] = hosts(job.source, self.primary.env["PGPORT"], standby.env["PGPORT"]) + " target_session_attrs=read-write"
        job.start().converges("items")
        replica = self.enterContext(contextlib.closing(Database(standby, "postgres")))
        replica("ALTER SYSTEM SET sync_replication_slots = on", "SELECT pg_reload_conf()")

        def synced():
            """The copy becomes usable once the slot has advanced past the position at which the standby created it."""
            job.source("SELECT pg_log_standby_snapshot()", "UPDATE items SET v = 'nudged' WHERE id = 1")
            return replica(f"SELECT FROM pg_replication_slots WHERE slot_name = '{job.name}' AND synced AND NOT temporary")

        job.wait(synced, "the slot to reach the standby")
        job.settle()
        before = job.records()
        job.source("UPDATE items SET v = 'old primary' WHERE id = 2")
        self.fail_over(job, standby)
        job.source("UPDATE items SET v = 'new primary' WHERE id = 3")
        job.converges("items")
        self.assertLess(job.records() - before, 400)

    def test_existing_slot_becomes_a_failover_slot(self):
        job = self.mirror(THREE_ITEMS, source_server=self.primary)
        job.capture["failover_slot"] = True
        job.reload()
        job.wait(lambda: job.source.value(f"SELECT failover FROM pg_replication_slots WHERE slot_name = '{job.name}'"), "a failover slot")


@both_ways
class CaptureFromAStandby(FailoverCase):
    def from_standby(self, schema, **capture):
        job = self.job(schema, source_server=self.primary, **capture)
        standby = self.enterContext(Standby(self.primary))
        job.capture["connection"] = standby.uri(job.name)
        return job, standby

    def running_transactions_logged(self, job):
        """A new slot on a standby waits for this record, which an idle primary writes only every 15 seconds."""
        return repeating(job.source, lambda: "SELECT pg_log_standby_snapshot()", interval=0.1)

    @since(16)
    def test_snapshot_changes_migration_and_promotion(self):
        job, standby = self.from_standby(MANY_ITEMS + ALL_TABLES, publication="own")
        with self.running_transactions_logged(job):
            job.start().converges("items")
            job.source("DELETE FROM items WHERE id = 1", "ALTER TABLE items ADD priority int DEFAULT 5")
            job.converges("items")
        before = job.records()
        job.source("DELETE FROM items WHERE id = 2")
        standby.catch_up()
        self.fail_over(job, standby)
        job.source("DELETE FROM items WHERE id = 3")
        job.converges("items")
        job.crash()
        job.source("DELETE FROM items WHERE id = 4")
        job.converges("items")
        self.assertLess(job.records() - before, 400)

    @since(16)
    def test_publication_must_be_created_on_the_primary(self):
        job, _ = self.from_standby(THREE_ITEMS)
        job.start().complains("standby|publication", "primary")
        job.source("CREATE PUBLICATION sluice_capture FOR TABLE items, other WITH (publish_via_partition_root)")
        with self.running_transactions_logged(job):
            job.converges("items")


class Connections(MirrorCase):
    def test_second_host_is_tried_when_the_first_hangs(self):
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0), backlog=100))
        job = self.job(THREE_ITEMS)
        for settings, database in ((job.capture, job.source), (job.sink, job.target)):
            settings.update(connection=hosts(database, silent.getsockname()[1], database.server.env["PGPORT"]), connect_timeout="500ms")
        job.start().converges("items")

    def test_sink_behind_pgbouncer_applies_as_a_replica(self):
        pooler = self.enterContext(PgBouncer(shared_server(), "session"))
        job = self.job(THREE_ITEMS, target=ITEMS + """CREATE FUNCTION drop_row() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
                       CREATE TRIGGER drop_row BEFORE INSERT ON items FOR EACH ROW EXECUTE FUNCTION drop_row()""")
        job.sink["connection"] = pooler.uri(job.target.name)
        job.start().converges("items")
        job.crash()  # the next session gets a server connection that was used before
        job.source("INSERT INTO items VALUES (4, 'd')")
        job.converges("items")
        pooler.stop()
        job.source("INSERT INTO items VALUES (5, 'e')")
        pooler.start()
        job.converges("items")

    def test_sink_recognizes_its_source_behind_pgbouncer(self):
        pooler = self.enterContext(PgBouncer(shared_server(), "session"))
        job = self.job(THREE_ITEMS)
        job.sink["connection"] = pooler.uri(job.source.name)
        job.start().complains("refus|source database")
        self.assertEqual(job.source.value("SELECT count(*) FROM items"), 3)

    def test_source_behind_a_pgbouncer_without_replication_says_so(self):
        pooler = self.enterContext(PgBouncer(shared_server(), "session"))
        job = self.job(THREE_ITEMS)
        job.capture["connection"] = pooler.uri(job.source.name)
        job.start().complains("replication", "PgBouncer|pooler|direct")


if __name__ == "__main__":
    main()
