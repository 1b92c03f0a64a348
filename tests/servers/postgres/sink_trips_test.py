# SPDX-License-Identifier: Apache-2.0
"""The round trips and connections of postgres_sink in a mirror, through a proxy."""
import subprocess
import threading
from urllib.parse import urlsplit

from tests.servers.postgres.mirror_case import ITEMS, MirrorCase
from tests.servers.postgres.mirror_job import MirrorJob
from tests.support.command_line import main
from tests.support.faulty_proxy import FaultyProxy, Link

LARGE = """CREATE TABLE items (id int PRIMARY KEY, v text);
    INSERT INTO items SELECT n, repeat(md5(n::text), 20) FROM generate_series(1, 36000) n"""
DIGEST = "SELECT count(*), sum(hashtextextended(t::text, 0)) FROM {} t"
SPREAD = b"ROW EXCLUSIVE MODE NOWAIT"


class ProxiedSink(MirrorCase):
    whole_transactions = True

    def route(self, job: MirrorJob, user: str = "postgres") -> FaultyProxy:
        proxy = job.enter_context(FaultyProxy(round_trip_ms=5, chunk_bytes=1 << 18))
        uri = job.target.uri(user)
        port = urlsplit(uri).port
        job.sink["connection"] = uri.replace(f":{port}/", f":{proxy.route(port)}/")
        return proxy

    def wait_until_equal(self, job: MirrorJob, tables: list[str]) -> None:
        query = " UNION ALL ".join(DIGEST.format(table) for table in tables) + " ORDER BY 1, 2"
        exist = f"SELECT bool_and(to_regclass(t) IS NOT NULL) FROM unnest(ARRAY{tables}) t"
        wanted = job.source(query)
        job.wait(lambda: job.target.value(exist) and job.target(query) == wanted, "equal tables")


class RoundTrips(ProxiedSink):
    def small_tables(self, count: int, **capture: object) -> tuple[MirrorJob, list[str]]:
        tables = [f"t{n}" for n in range(count)]
        script = "".join(f"CREATE TABLE {t} (id int PRIMARY KEY, v text); INSERT INTO {t} SELECT generate_series(1, 20), '{t}';" for t in tables)
        return self.job(script, ["public.*"], mirror_protocol=2, **capture), tables

    def trips_to_catch_up(self, job: MirrorJob, tables: list[str], records: int) -> int:
        """The sink starts when the log has that many records, so that its batches do not depend on the machine's speed."""
        proxy = self.route(job)
        job.sink_options = "enabled = false"
        job.start()
        job.wait(lambda: job.records() >= records, "the records")
        job.sink_options = ""
        job.reload()
        self.wait_until_equal(job, tables)
        print(f"{proxy.trips} round trips for {len(tables)} tables")
        return proxy.trips

    def test_a_new_table_takes_at_most_two(self) -> None:
        job, tables = self.small_tables(140, snapshot_only=True)
        del job.capture["slot"]
        self.assertLessEqual(self.trips_to_catch_up(job, tables, 22 * len(tables)), 60 + 2 * len(tables))
        # One transaction could exhaust the server's locks.
        self.assertGreater(job.target.value("SELECT count(DISTINCT xmin::text) FROM pg_class WHERE relname ~ '^t[0-9]+$'"), 1)

    def test_a_backlog_takes_none_for_each_table(self) -> None:
        job, tables = self.small_tables(20)
        self.wait_until_equal(job.start(), tables)
        job.settle()
        records = job.records()
        job.daemon.kill()
        job.source(*("".join(f"UPDATE {t} SET v = v || {n}; DELETE FROM {t} WHERE id = {n};" for t in tables) for n in range(1, 6)))
        self.assertLessEqual(self.trips_to_catch_up(job, tables, records + 95 * len(tables)), 60)


class CopyTrips(ProxiedSink):
    def check_copies(self, rows: int, first_max: int, replace_max: int) -> None:
        tables = [f"t{n}" for n in range(10)]
        job = self.job("".join(f"CREATE TABLE {t} (id int PRIMARY KEY, v text); INSERT INTO {t} SELECT generate_series(1, {rows}), '{t}';" for t in tables))
        proxy = self.route(job)
        command = ["env", f"XDG_STATE_HOME={job.daemon.root}", job.daemon.program, "copy", job.source.uri(), job.sink["connection"]]
        for options, trips_max in ([], first_max), (["--replace"], replace_max):
            job.source("".join(f"UPDATE {t} SET id = id + {rows}, v = 'moved' WHERE id % 7 = 0;" for t in tables))
            before = proxy.trips
            subprocess.run(command + options, check=True, timeout=120)
            print(f"{proxy.trips - before} round trips for tables of {rows} rows with {options}")
            self.assertLessEqual(proxy.trips - before, trips_max)
            for table in tables:
                self.assertEqual((job.target(DIGEST.format(table)), job.target.key(table)), (job.source(DIGEST.format(table)), ["id"]))
        self.assertEqual(job.target("SELECT tablename FROM pg_tables WHERE tablename ~ '^sluice_reload'"), [])

    def test_tables_in_row_blocks(self) -> None:
        self.check_copies(3000, first_max=300, replace_max=315)

    def test_small_tables(self) -> None:
        self.check_copies(20, first_max=170, replace_max=250)


class TranslatedSchema(ProxiedSink):
    def mysql_table(self, number: int) -> dict[str, object]:
        columns = [{"name": "id", "type": "int", "not_null": True, "sequence": {"kind": "identity", "last_value": 7}},
                   {"name": "parent", "type": "int"}, {"name": "v", "type": "int", "default": "5", "wanted_type": "bigint"}]
        indexes = [{"name": f"by_{column}", "parts": [{"column": column}], "unique": True} for column in ("id", "v")]
        key = {"name": "up", "columns": ["parent"], "parent_schema": "public", "parent": f"t{number // 2}", "parent_columns": ["id"]}
        return {"schema": "public", "name": f"t{number}", "table": {"dialect": "mysql", "columns": columns, "indexes": indexes, "foreign_keys": [key]}}

    def test_plans_share_their_reads(self) -> None:
        job = self.job("CREATE TABLE items (id int PRIMARY KEY)")
        proxy = self.route(job)
        self.wait_until_equal(job.start(), ["items"])
        tables, before = [self.mysql_table(n) for n in range(20)], proxy.trips
        for stage in "create", "table", "analyze", "foreign_keys":
            job.daemon.post(f"connectors/{job.sink_key}/actions/cutover", stage=stage, apply=True, jobs=1, tables=tables)
        print(f"{proxy.trips - before} round trips for the schema of {len(tables)} tables")
        kinds = "SELECT contype::text, count(*) FROM pg_constraint WHERE conrelid::regclass::text ~ '^t[0-9]' AND contype <> 'n' GROUP BY 1 ORDER BY 1"
        self.assertEqual(job.target(kinds), [("f", 20), ("u", 40)])
        self.assertEqual(job.target("INSERT INTO t19 DEFAULT VALUES RETURNING id, v, pg_typeof(v)::text"), [(7, 5, "bigint")])
        self.assertLessEqual(proxy.trips - before, 120 + 12 * len(tables))


class LostCommit(ProxiedSink):
    """The server commits, but its response is lost. The table gets no further event that would refresh its status."""
    whole_transactions = False

    def lose_the_commit_of(self, job: MirrorJob, value: bytes) -> threading.Event:
        sent, lost = threading.Event(), threading.Event()

        def lose_response(link: Link, data: bytes) -> None:
            if value in data:
                sent.set()
            if sent.is_set() and not lost.is_set() and b"C\0\0\0\x0bCOMMIT\0" in data:
                link.reset()
                lost.set()

        self.route(job).before_forwarding = lose_response
        return lost

    def test_a_copied_table_is_listed(self) -> None:
        job = self.job(ITEMS + "INSERT INTO items VALUES (1, 'the only row')")
        lost = self.lose_the_commit_of(job, b"the only row")
        job.sink_options = "enabled = false"
        job.start().wait(lambda: job.state(job.source_key, "items") == "streaming", "the whole snapshot")
        job.sink_options = ""
        job.reload()
        job.wait(lost.is_set, "the lost response")
        job.wait(lambda: job.state(job.sink_key, "items") == "streaming", "the table to be listed")
        job.converges("items")
        job.no_complaints()

    def test_a_held_table_is_reported_and_retried(self) -> None:
        job = self.job(ITEMS, target=ITEMS + "ALTER TABLE items ADD CONSTRAINT short CHECK (length(v) < 5)")
        lost = self.lose_the_commit_of(job, b"too long")
        job.start().converges("items", "other")
        job.source("INSERT INTO items VALUES (1, 'too long')")
        job.wait(lost.is_set, "the lost response")
        job.holds("items", "short")
        job.target("ALTER TABLE items DROP CONSTRAINT short")
        job.converges("items")


class Jobs(ProxiedSink):
    def large_table(self) -> MirrorJob:
        job = self.job(LARGE, mirror_protocol=2, snapshot_only=True)
        del job.capture["slot"]
        job.sink["jobs"] = 3
        return job

    def ends_equal(self, job: MirrorJob) -> None:
        job.wait(lambda: job.state(job.source_key, "items") == "done" and job.state(job.sink_key, "items") == "streaming", "the copy")
        self.wait_until_equal(job, ["items"])
        self.assertEqual(job.target.key("items"), ["id"])
        job.no_complaints()

    def test_rows_that_were_committed_before_a_cut_or_a_kill_appear_once(self) -> None:
        job = self.large_table()
        job.sink_options = 'batching.max_bytes = "2MiB"'
        proxy, spread, cuts = self.route(job), set(), [threading.Event(), threading.Event()]

        def cut_before_the_offset(link: Link, data: bytes) -> None:
            if SPREAD in data:
                spread.add(link)
            if len(spread) == 2 and b"SET next_offset" in data and not cuts[1].is_set():
                spread.clear()
                link.reset()
                cuts[cuts[0].is_set()].set()

        proxy.before_forwarding = cut_before_the_offset
        job.start().wait(cuts[1].is_set, "two cuts")
        with job.down():
            job.sink["jobs"] = 1
        self.ends_equal(job)

    def test_a_refused_connection_is_no_warning(self) -> None:
        job = self.large_table()
        user = job.role("CONNECTION LIMIT 2")
        job.target(f"GRANT CREATE ON SCHEMA public TO {user}")
        proxy, spread = self.route(job, user), set()
        proxy.before_forwarding = lambda link, data: SPREAD in data and spread.add(link)
        self.ends_equal(job.start())
        self.assertEqual((len(spread), job.daemon.status(job.sink_key)["last_error"]), (1, None))


if __name__ == "__main__":
    main()
