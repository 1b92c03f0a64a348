# SPDX-License-Identifier: Apache-2.0
"""`snapshot_only`: a user with only SELECT copies the tables of a server that cannot capture changes."""
import json

from tests.servers.postgres.database import Database
from tests.servers.postgres.mirror_case import ITEMS, PARTITIONS, THREE_ITEMS, MirrorCase
from tests.support.command_line import main
from tests.support.postgres_server import Postgres, Standby

# Takes minutes for MANY_ROWS, so a test can interrupt the read.
SLOW = {"snapshot_rows_per_second": 20}
MANY_ROWS = 5000


def numbered(table, count):
    return f"INSERT INTO {table} VALUES " + ", ".join(f"({number}, 'v')" for number in range(1, count + 1)) + ";"


def run_once(job, code=0):
    job.daemon.deploy_all(job.files())
    return job.daemon.cli("run", "--until-drained", *["--strict"] * (code == 0), code=code)


def records(job, topic):
    lines = job.daemon.command("consume", f"db/{topic}").splitlines()
    return [record | {"payload": json.loads(record["payload"]) if isinstance(record.get("payload"), str) else record.get("payload")}
            for record in map(json.loads, lines)]


class OneTimeCases:
    """For both change sources. A subclass has `copy`, `topic`, `end_sessions` and `label`."""

    knows_unchanged_source: bool  # so that an interrupted read can continue

    def progress(self, job, table):
        return job.tables(job.source_key).get(self.label(table), {}).get("rows_done", 0)

    def reads_on(self, job):
        before = job.wait(lambda: self.progress(job, "items"), "the first rows")
        job.wait(lambda: self.progress(job, "items") > before, "further rows")

    def is_done(self, job, *tables):
        job.wait(lambda: all(job.state(job.source_key, table) == "done" for table in tables), f"{tables} to be read")

    def reads(self, job, table):
        """The ids that follow each begin marker."""
        found = []
        for event in (record["payload"] for record in records(job, self.topic(job, table))):
            if event and event["source"]["table"] == table:
                found.append([]) if event["op"] == "t" else found[-1].append(event["after"]["id"])
        return found

    def interrupt(self, whole_transactions):
        self.whole_transactions = whole_transactions
        job = self.copy(f"CREATE TABLE early (id int, v text); {numbered('early', 3)} {ITEMS} {numbered('items', MANY_ROWS)}", **SLOW).start()
        self.is_done(job, "early")
        self.reads_on(job)
        self.assertEqual(job.daemon.stop(), 0)
        job.start().daemon.wait_for_log("resuming after" if self.knows_unchanged_source else "tables to read in a new snapshot: 3")
        self.reads_on(job)
        job.daemon.kill()
        del job.capture["snapshot_rows_per_second"]
        self.is_done(job.start(), "early", "items", "other")
        job.arrives("early", "items", "other")
        job.no_complaints()
        early = self.reads(job, "early")
        self.assertEqual(early, [[1, 2, 3]] * (1 if self.knows_unchanged_source else len(early)))
        self.assertEqual([self.progress(job, table) for table in ("early", "items")], [3, MANY_ROWS])
        reads = self.reads(job, "items")
        for ids in reads:
            self.assertEqual(ids, list(range(1, len(ids) + 1)))
        self.assertEqual(len(reads[-1]), MANY_ROWS)
        return len(reads)

    def test_only_a_kill_starts_an_unchanged_table_again(self):
        self.assertEqual(self.interrupt(whole_transactions=False), 2 if self.knows_unchanged_source else 3)

    def test_an_unchanged_table_in_the_connectors_own_topic_continues_after_a_kill(self):
        self.assertEqual(self.interrupt(whole_transactions=True), 1 if self.knows_unchanged_source else 3)

    def test_a_lost_connection_repeats_no_row_of_an_unchanged_source(self):
        job = self.copy(f"{ITEMS} {numbered('items', 50)}", snapshot_chunk_rows=5, **SLOW).start()
        job.wait(lambda: self.progress(job, "items"), "the first rows")
        self.end_sessions(job)
        self.is_done(job, "items", "other")
        self.assertEqual(self.reads(job, "items")[0 if self.knows_unchanged_source else 1:], [list(range(1, 51))])
        job.arrives("items", "other")
        job.no_complaints()

    def change_while_stopped(self, **capture):
        job = self.copy(f"CREATE TABLE early (id int, v text); {numbered('early', 3)} {ITEMS} {numbered('items', MANY_ROWS)}", **SLOW, **capture)
        self.reads_on(job.start())
        self.assertEqual(job.daemon.stop(), 0)
        job.source("DELETE FROM early WHERE id = 1; DELETE FROM items WHERE id = 1")
        del job.capture["snapshot_rows_per_second"]
        return job

    def test_a_read_of_a_changed_source_starts_over_and_a_finished_one_does_not(self):
        job = self.change_while_stopped()
        run_once(job)
        self.assertEqual(job.differences("early", "items", "other"), "")
        job.source("DELETE FROM early WHERE id = 2")
        self.assertNotIn("reading the snapshot", run_once(job))

    def test_a_read_without_truncate_events_says_that_it_mixes_snapshots(self):
        job = self.change_while_stopped(truncate_events=False)
        job.start().complains("snapshot.mixed", "snapshot of all tables")

    def test_a_table_that_follows_a_finished_read_without_truncate_events_is_no_fault(self):
        job = self.copy(THREE_ITEMS, truncate_events=False)
        run_once(job)
        job.source("INSERT INTO items VALUES (4, 'd')")
        job.start().snapshot_by_command("items")
        job.daemon.wait_for_log("tables to read in a new snapshot: 1")
        self.is_done(job, "items")
        self.assertEqual(job.daemon.stop(), 0)
        run_once(job)

    def test_a_sink_that_keeps_the_rows_of_a_lost_snapshot_gets_a_warning(self):
        job = self.change_while_stopped()
        job.sink["apply_truncates"] = False
        job.daemon.deploy_all(job.files())
        self.assertRegex(job.daemon.cli("run", "--until-drained", "--strict", code=1), f"snapshot.restarted.*output of {job.sink_key}")
        self.assertNotEqual(job.differences("items"), "")

    def test_all_tables_have_one_snapshot_until_one_is_requested_again(self):
        job = self.copy(f"{ITEMS} {numbered('items', 40)} CREATE TABLE later (id int, v text); {numbered('later', 2)}", **SLOW).start()
        job.wait(lambda: self.progress(job, "items"), "the first rows")
        job.source("DELETE FROM items WHERE id = 40; INSERT INTO later VALUES (3, 'new')")
        self.is_done(job, "items", "later", "other")
        self.assertEqual((self.reads(job, "items"), self.reads(job, "later")), ([list(range(1, 41))], [[1, 2]]))
        job.snapshot("later")
        job.arrives("later")
        job.no_complaints()


class Copies(OneTimeCases, MirrorCase):
    knows_unchanged_source = True

    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(Postgres(wal_level="replica", shared_buffers="32MB", autovacuum="off"))

    def copy(self, script, **capture):
        job = self.job(script, ["*.*"], source_server=self.server, snapshot_only=True, **capture)
        job.user = f"{job.name}_reader"
        job.source(f"""CREATE ROLE {job.user} LOGIN CONNECTION LIMIT 2 PASSWORD '{self.server.env["PGPASSWORD"]}';
            ALTER ROLE {job.user} SET default_transaction_read_only = on; GRANT SELECT ON ALL TABLES IN SCHEMA public TO {job.user}""")
        job.capture |= {"connection": job.source.uri(job.user), "tables": ["*.*"]}
        return job

    def label(self, table):
        return f"public.{table}"

    def topic(self, job, table):
        return "capture" if job.whole_transactions else self.label(table)

    def end_sessions(self, job):
        job.source(f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '{job.user}'")

    def test_copies_every_kind_of_table_once_and_leaves_nothing(self):
        job = self.copy(f"""{PARTITIONS} {numbered("items", 1500)}
            CREATE TABLE keyless (a int, b text); INSERT INTO keyless VALUES (1, E'a\\tb\\n'), (1, E'a\\tb\\n'), (NULL, NULL);
            CREATE TABLE heir (c int) INHERITS (keyless); INSERT INTO heir VALUES (2, 'h', 3);
            CREATE UNLOGGED TABLE scratch (id int PRIMARY KEY, twice int GENERATED ALWAYS AS (2 * id) STORED); INSERT INTO scratch VALUES (4);
            CREATE TABLE "Pair s" (b text, a numeric, PRIMARY KEY (a, b)); INSERT INTO "Pair s" VALUES ('é', 1.50);
            ALTER TABLE "Pair s" REPLICA IDENTITY NOTHING""")
        job.daemon.deploy_all(job.files())
        self.assertNotRegex(job.daemon.cli("doctor"), "wal_level|REPLICATION|publication")
        run_once(job)
        self.assertEqual(job.differences("items", "keyless", "heir", "scratch", '"Pair s"', "other"), "")
        self.assertEqual((job.target("TABLE scratch"), job.target.key('"Pair s"')), ([(4, 8)], ["a", "b"]))
        self.assertEqual(job.source("SELECT FROM pg_replication_slots WHERE slot_type = 'logical' UNION ALL SELECT FROM pg_publication"), [])
        self.assertNotIn("reading the snapshot", run_once(job))

    def test_unreadable_tables_fail_the_job_and_the_next_run_starts_over(self):
        job = self.copy(f"""{THREE_ITEMS} CREATE TABLE guarded (id int PRIMARY KEY); INSERT INTO guarded VALUES (1), (2);
            ALTER TABLE guarded ENABLE ROW LEVEL SECURITY; CREATE POLICY one ON guarded USING (id = 1);
            CREATE TABLE large (id int PRIMARY KEY, v text); INSERT INTO large VALUES (1, repeat('x', 20000000)), (2, 'small')""")
        job.source("CREATE TABLE private (id int); INSERT INTO private VALUES (1)")
        output = run_once(job, code=1)
        for cause in ("row security policy can hide rows of table .*guarded", "may not read table .*private", "large are incomplete"):
            self.assertRegex(output, cause)
        self.assertEqual((job.differences("items"), job.target.columns("guarded")), ("", {}))
        job.source(f"ALTER ROLE {job.user} BYPASSRLS; GRANT SELECT (id) ON private TO {job.user}")
        job.capture["large_events"] = "split"
        self.assertEqual(run_once(job).count("reading the snapshot"), 5)
        self.assertEqual(job.differences("guarded", "large", "private"), "")

    def test_a_finished_read_of_release_0_5_reads_only_a_new_table(self):
        job = self.copy(THREE_ITEMS).start()
        self.is_done(job, "items", "other")
        job.daemon.command("connector", "pause", job.source_key)
        job.wait(lambda: job.daemon.status(job.source_key)["state"] == "paused", "the paused source")
        shown = json.loads(job.daemon.command("state", "show", job.source_key, "--json"))
        state = json.loads(shown["state"]["bytes"])
        for newer in ("snapshot", "restarts", "failures", "finished", "mixed"):
            del state[newer]
        shown["state"]["bytes"] = json.dumps(state)
        job.daemon.command("state", "import", job.source_key, stdin=json.dumps(shown))
        job.source(f"CREATE TABLE later (id int, v text); {numbered('later', 2)} GRANT SELECT ON later TO {job.user}")
        job.daemon.command("connector", "resume", job.source_key)
        self.is_done(job, "items", "other", "later")
        self.assertEqual((self.reads(job, "items"), self.reads(job, "later")), ([[1, 2, 3]], [[1, 2]]))

    def test_a_standby_is_read_except_for_its_unlogged_tables(self):
        job = self.copy(f"CREATE UNLOGGED TABLE scratch (id int); {THREE_ITEMS}")
        with Standby(self.server) as standby:
            job.capture["connection"] = Database(standby, job.name).uri(job.user)
            output = run_once(job, code=1)
        self.assertRegex(output, "cannot read table public.scratch: .*during recovery")
        self.assertNotIn("new snapshot", output)
        self.assertEqual(job.differences("items", "other"), "")

    def test_a_truncate_waits_for_a_table_that_is_yet_to_be_read(self):
        job = self.copy(f"{ITEMS} {numbered('items', MANY_ROWS)} CREATE TABLE later (id int)", **SLOW).start()
        self.reads_on(job)
        with self.assertRaisesRegex(Exception, "lock timeout"):
            job.source("SET LOCAL lock_timeout = '10ms'; TRUNCATE later")

    def test_a_sink_does_not_overwrite_the_table_that_is_read(self):
        job = self.copy(THREE_ITEMS)
        job.sink["connection"] = job.source.uri()
        before = job.source("SELECT xmin::text, * FROM items")
        self.assertIn("it is the table that the source reads", run_once(job, code=1))
        self.assertEqual(job.source("SELECT xmin::text, * FROM items"), before)


def shape(record):
    """A record without its positions, times and random ids."""
    headers = dict(record["headers"]) if isinstance(record["headers"], dict) else {item["name"]: item["value"] for item in record["headers"]}
    table = {name: value for name, value in json.loads(headers["sluice.table"]).items() if name not in ("version", "publication", "origin", "id")}
    payload = record["payload"] and record["payload"] | {"ts_ms": 0, "source": {
        name: 0 if name in ("ts_ms", "lsn", "commit_lsn", "index") else value for name, value in record["payload"]["source"].items()}}
    return (record["key"], json.dumps(payload), table, headers["postgres.columns"], headers.get("sluice.marker", "").split(" ")[0],
            sorted(set(headers) - {"postgres.slot"}))


def check_capture_after_copy(case, job, topic):
    """The copy has the records of an ordinary snapshot, and a capture can replace it, but not the reverse."""
    job.capture["mirror_protocol"] = 2
    run_once(job)
    job.source("DELETE FROM items WHERE id = 3; INSERT INTO items VALUES (4, 'd')")
    job.capture["snapshot_only"] = False
    job.start().arrives("items")
    copied, captured = (records(job, topic)[start:start + 3] for start in (0, 5))
    for one, other in zip(map(shape, copied), map(shape, captured), strict=True):
        case.assertEqual(one, (*other[:2], other[2] | {"phase": "snapshot"}, *other[3:]))
    job.others_flow()
    job.no_complaints()
    job.daemon.stop()
    job.capture["snapshot_only"] = True
    case.assertIn("would discard the stored position", run_once(job, code=1))


class Captures(MirrorCase):
    def test_a_capture_follows_a_copy_with_the_same_records(self):
        check_capture_after_copy(self, self.job(THREE_ITEMS, snapshot_only=True), "public.items")


if __name__ == "__main__":
    main()
