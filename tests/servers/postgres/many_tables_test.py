# SPDX-License-Identifier: Apache-2.0
"""The source reads many tables in few round trips, and on several connections."""
import re
from concurrent.futures import ThreadPoolExecutor

from tests.servers.postgres.database import repeating
from tests.servers.postgres.mirror_case import ALL_TABLES, ITEMS, MirrorCase
from tests.servers.postgres.snapshot_only_test import numbered, run_once
from tests.support.command_line import main
from tests.support.faulty_proxy import FaultyProxy
from tests.support.waiting import wait_for

# Each takes over 2 MiB in few rows, so it is a group of its own.
WIDE = ["wide_a", "wide_b", "wide_c"]
WIDE_TABLES = "".join(f"""CREATE TABLE {name} (id int PRIMARY KEY, n int, v text) WITH (fillfactor = 10);
    INSERT INTO {name} SELECT i, 0, repeat('v', 800) FROM generate_series(1, 300) i;""" for name in WIDE)
# With this rate, the further connections have time to start.
SLOW_START = f"{ITEMS} {numbered('items', 600)} {WIDE_TABLES}"
RATE = 400
STREAM_WAIT = re.compile(rb"Q.*(pg_current_wal_flush_lsn|pg_current_xact_id)", re.S)


class ManyTables(MirrorCase):
    whole_transactions = True

    def through_proxy(self, job, user="postgres"):
        proxy = self.enterContext(FaultyProxy(round_trip_ms=2, chunk_bytes=1 << 18))
        port = int(job.source.server.env["PGPORT"])
        job.capture["connection"] = job.source.uri(user).replace(f":{port}/", f":{proxy.route(port)}/")
        return proxy

    def small_tables(self, count, **capture):
        names = [f"t{number}" for number in range(count)]
        types = "".join(f"CREATE TYPE {name}_kind AS ENUM ('{name}');" for name in names)
        tables = "".join(f"""CREATE TABLE {name} (id int PRIMARY KEY, kind {name}_kind, v text COLLATE "C");
            INSERT INTO {name} VALUES (1, '{name}', 'v');""" for name in names)
        job = self.job(types + tables, names, full_schema=True, idle_interval="1h", **capture)
        job.target(types)
        return job, names, self.through_proxy(job)

    def test_a_copys_trips_barely_grow_with_its_tables(self):
        job, names, proxy = self.small_tables(70, snapshot_only=True)
        run_once(job)
        self.assertEqual(job.differences(*names), "")
        self.assertLess(proxy.trips, len(names))

    def test_a_mirror_restarts_without_a_trip_for_each_table(self):
        job, names, proxy = self.small_tables(40)
        requests = []
        # The waits for the stream depend on the machine's load, and on the sink's writes to the same server.
        proxy.before_forwarding = lambda link, data: data.startswith((b"P", b"Q")) and not STREAM_WAIT.match(data) and requests.append(data)
        run_once(job)
        self.assertLess(len(requests), 100 + 3 * len(names))
        job.source("".join(f"UPDATE {name} SET v = 'new';" for name in names))
        requests.clear()
        run_once(job)
        self.assertEqual(job.differences(*names), "")
        self.assertLess(len(requests), 60)

    def slow_copy(self, on_statement):
        """Calls `on_statement(link, data)` before the server gets the data of a further connection."""
        job = self.job(SLOW_START, ["items", *WIDE], snapshot_only=True, jobs=3, snapshot_rows_per_second=RATE)
        further = set()

        def watch(link, data):
            if b"SET TRANSACTION SNAPSHOT" in data:
                further.add(link)
            if link in further:
                on_statement(link, data)

        self.through_proxy(job).before_forwarding = watch
        return job

    def test_all_connections_see_one_moment(self):
        sent = []
        job = self.slow_copy(lambda link, data: sent.append(data))
        step = "UPDATE items SET v = v || 'v' WHERE id = 1;" + "".join(f"UPDATE {name} SET n = n + 1 WHERE id = 1;" for name in WIDE)
        with repeating(job.source, lambda: step):
            run_once(job)
        self.assertIn(b"COPY (", b"".join(sent))
        steps = job.target.value("SELECT length(v) - 1 FROM items WHERE id = 1")
        self.assertEqual([job.target(f"SELECT count(*), max(n) FROM {name}") for name in WIDE], [[(300, steps)]] * len(WIDE))

    def test_a_lost_further_connection_keeps_the_snapshot(self):
        cut = []
        job = self.slow_copy(lambda link, data: b"v" * 800 in data and cut.append(link.close()))
        self.assertNotIn("new snapshot", run_once(job))
        self.assertTrue(cut)
        self.assertEqual(job.differences("items", *WIDE), "")

    def test_a_waiting_migration_does_not_block_the_copy(self):
        migrations = []

        def migrate(link, data):
            if b"SET TRANSACTION SNAPSHOT" in data:
                migrations.append(pool.submit(session, "TRUNCATE wide_b"))
                wait_for(lambda: job.source("SELECT FROM pg_locks WHERE NOT granted"), "the migration to wait")

        job = self.slow_copy(migrate)
        with job.source.session() as session, ThreadPoolExecutor(1) as pool:
            self.assertNotIn("new snapshot", run_once(job))
        self.assertTrue(migrations)
        self.assertEqual([side.value("SELECT count(*) FROM wide_b") for side in (job.source, job.target)], [0, 300])

    def check_connection_limit(self, limit, **capture):
        job = self.job(f"{SLOW_START} {ALL_TABLES}", publication="own", jobs=8, snapshot_chunk_rows=50, **capture)
        user = job.role(f"REPLICATION CONNECTION LIMIT {limit}")
        job.source(f"GRANT SELECT ON ALL TABLES IN SCHEMA public TO {user}")
        proxy = self.through_proxy(job, user)
        refusals = []
        proxy.before_forwarding = lambda link, data: b"too many connections" in data and refusals.append(link)
        self.assertNotIn("too many connections", run_once(job))
        self.assertTrue(refusals)
        self.assertEqual(job.differences("items", *WIDE), "")

    def test_a_copy_needs_only_one_connection(self):
        self.check_connection_limit(1, snapshot_only=True, snapshot_rows_per_second=RATE)

    def test_a_mirror_needs_only_one_reader(self):
        self.check_connection_limit(3)

    def test_a_copy_needs_no_exported_snapshot(self):
        job = self.job(f"{WIDE_TABLES} REVOKE EXECUTE ON FUNCTION pg_export_snapshot() FROM PUBLIC", WIDE, snapshot_only=True, jobs=3)
        user = job.role("NOREPLICATION")
        job.source(f"GRANT SELECT ON ALL TABLES IN SCHEMA public TO {user}")
        job.capture["connection"] = job.source.uri(user)
        self.assertNotIn("pg_export_snapshot", run_once(job))
        self.assertEqual(job.differences(*WIDE), "")

    def test_an_unreadable_row_fails_only_its_table(self):
        script = "".join(f"CREATE TABLE {name} (v text); INSERT INTO {name} VALUES ('{name}');" for name in "abcd")
        job = self.job(rf"{script} INSERT INTO b VALUES (E'\x81')", "abcd", source_options="ENCODING WIN1252 LOCALE 'C'", snapshot_only=True)
        output = run_once(job, code=1)
        self.assertIn("cannot read table public.b", output)
        self.assertNotIn("new snapshot", output)
        self.assertEqual(job.differences(*"acd"), "")


if __name__ == "__main__":
    main()
