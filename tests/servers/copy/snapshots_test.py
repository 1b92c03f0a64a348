# SPDX-License-Identifier: Apache-2.0
"""Money moves between two tables while a copy loses its source or is killed. A copy that succeeds shows one moment.

SLUICE_TEST_ROUNDS sets the length. Needs sdk/python in PYTHONPATH.
"""
import contextlib
import csv
import itertools
import json
import math
import os
import random
import signal
import sqlite3
import threading
from concurrent.futures import ThreadPoolExecutor

from tests.integration.copy.copy_case import CommandCase
from tests.integration.copy.schemes_test import PLUGINS, URL
from tests.servers.copy.pair_case import SQL_ERRORS, Mysql, Postgres
from tests.support import postgres_server
from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.faulty_proxy import FaultyProxy
from tests.support.seed import choose_seed
from tests.support.waiting import wait_for

SEED = choose_seed()
ROUNDS = int(os.environ.get("SLUICE_TEST_ROUNDS", 3))
ACCOUNTS, NOTES, NOTE_BYTES = 20, 5000, 1000
TOTAL = 2 * ACCOUNTS * 100
TABLES = ("checking", "notes", "savings")  # in the order in which they are read
IN_THE_NOTES = NOTES * NOTE_BYTES * 4 // 5
ONE_JOB = ("--jobs", "1")
# At full speed, all rows before a stall would wait in one unfinished batch.
PACED = ("--source-option", "snapshot_rows_per_second=20000")


class Bank(CommandCase):
    source_kind = target_kind = Postgres

    def setUp(self):
        super().setUp()
        self.chance = random.Random(f"{SEED} {self.id()}")
        self.source, self.target = self.source_kind(), self.target_kind()
        accounts = ", ".join(f"({n}, 100, {n})" for n in range(ACCOUNTS))
        self.source.sql(f"""CREATE TABLE checking (id int PRIMARY KEY, balance int, owner int); INSERT INTO checking VALUES {accounts};
            CREATE TABLE notes (id int PRIMARY KEY, body text);
            INSERT INTO notes VALUES {", ".join(f"({n}, repeat('x', {NOTE_BYTES}))" for n in range(NOTES))};
            CREATE TABLE savings (id int PRIMARY KEY, balance int, owner int, FOREIGN KEY (owner) REFERENCES checking (id));
            INSERT INTO savings VALUES {accounts}""")
        self.new_ids, self.teller = itertools.count(ACCOUNTS), threading.Lock()
        self.transfer()
        self.proxy = self.enterContext(FaultyProxy(chunk_bytes=1 << 16))
        self.proxy.before_forwarding = self.stall_at_the_limit
        self.limit = math.inf
        self.url = self.proxy.reroute(self.source.url)

    def transfer(self):
        """Also replaces one customer, so that a row of an earlier snapshot shows in the counts and in the foreign key."""
        with self.teller:
            new = next(self.new_ids)
            self.source.sql(f"""BEGIN; UPDATE checking SET balance = balance - 7 WHERE id = {new % ACCOUNTS};
                UPDATE savings SET balance = balance + 7 WHERE id = {new * 3 % ACCOUNTS};
                DELETE FROM savings WHERE id >= {ACCOUNTS}; DELETE FROM checking WHERE id >= {ACCOUNTS};
                INSERT INTO checking VALUES ({new}, 0, {new}); INSERT INTO savings VALUES ({new}, 0, {new}); COMMIT""")

    def stall_at_the_limit(self, _link, _data):
        if self.proxy.forwarded >= self.limit:
            self.limit = math.inf
            self.proxy.stall()

    def stall(self, start, after=IN_THE_NOTES):
        """Calls `start`, and returns its process once the source has sent so many bytes and hangs, or the process has ended."""
        self.limit = self.proxy.forwarded + after
        process = start()
        wait_for(lambda: self.limit == math.inf or process.poll() is not None, "the stalled source", 240)
        self.limit = math.inf
        return process

    def cut(self, process, kills=False):
        """Ends the stalled connections."""
        if kills:
            process.kill()
            process.wait()
        for link in [link for link in self.proxy.links if not link.is_live]:
            link.reset()
        return process

    def start(self, *arguments, **options):
        return super().start(*arguments, *PACED, **options)

    def start_copy(self, *options, destination=None):
        return self.start(self.url, destination or self.target.url, "--json", *options)

    def stall_after_checking(self, *options):
        process = self.stall(lambda: self.start_copy(*ONE_JOB, *options))
        wait_for(lambda: self.target.sql("SELECT count(*) FROM checking") != "0", "the first table", 240, tolerate=SQL_ERRORS)
        return process

    def result(self, process):
        return json.loads(self.finish(process)[0])

    def assert_one_moment(self, result, sql=None):
        sql = sql or self.target.sql
        self.assertEqual(int(sql("SELECT (SELECT sum(balance) FROM checking) + (SELECT sum(balance) FROM savings)")), TOTAL)
        self.assertEqual(int(sql("SELECT count(*) FROM savings JOIN checking ON checking.id = savings.owner")), ACCOUNTS + 1)
        counts = {table: int(sql(f"SELECT count(*) FROM {table}")) for table in TABLES}
        self.assertEqual((counts["checking"], counts["savings"]), (ACCOUNTS + 1, ACCOUNTS + 1))
        self.assertEqual(counts["notes"], int(self.source.sql("SELECT count(*) FROM notes")))
        self.assertEqual({name.split(".")[-1]: rows for name, rows in result["tables"].items()}, counts)
        self.assertEqual((result["rows"], result["one_snapshot"]), (sum(counts.values()), True))


class Transfers:
    @contextlib.contextmanager
    def moving_money(self):
        done = threading.Event()

        def move():
            while not done.wait(0.2):
                self.transfer()

        with ThreadPoolExecutor(1) as pool:
            moving = pool.submit(move)
            try:
                yield
            finally:
                done.set()
            moving.result()

    def disturbed_copy(self, *options):
        def running():
            return process if process is not None and process.poll() is None else self.start_copy(*options)

        process = None
        for _ in range(self.chance.randint(1, 2)):
            after, kills = self.chance.randrange(NOTES * NOTE_BYTES // 3, NOTES * NOTE_BYTES), self.chance.random() < 0.5
            print(f"{options}: {'kill' if kills else 'cut'} after {after} bytes", flush=True)
            process = self.stall(running, after)
            self.transfer()
            if process.poll() is not None:
                break
            self.cut(process, kills)
            if kills:
                process = None
        return self.result(process or self.start_copy(*options))

    def test_every_copy_has_the_right_total(self):
        with self.moving_money():
            for options in itertools.islice(itertools.cycle([(), ("--replace",), ("--with-schema",)]), ROUNDS):
                if "--replace" not in options:
                    self.target = self.target_kind()
                self.assert_one_moment(self.disturbed_copy(*options, "--jobs", self.chance.choice("14")))
                self.assertEqual(self.target.foreign_keys(), "--with-schema" in options)

    def test_a_cut_and_a_kill_each_start_over(self):
        for kills in (False, True):
            self.target = self.target_kind()
            process = self.stall_after_checking()
            self.transfer()
            self.source.sql(f"DELETE FROM notes WHERE id = {int(kills)}")
            self.cut(process, kills)
            result = self.result(self.start_copy() if kills else process)
            self.assert_one_moment(result)
            self.assertEqual((result["resumed"], result["started_over"]), (kills, True))

    def test_rows_that_someone_has_added_are_kept(self):
        self.cut(self.stall_after_checking(), kills=True)
        self.target.sql("INSERT INTO checking VALUES (-1, 0, -1)")
        self.transfer()
        error = self.refusal(self.url, self.target.url)
        self.assertRegex(error, rf"(?s)checking has {ACCOUNTS + 2} rows.*Move the other rows")
        self.assertEqual(error.count("error:"), 1, error)
        self.assertEqual(self.target.sql("SELECT id FROM checking WHERE id < 0"), "-1")
        self.target.sql("DELETE FROM checking WHERE id < 0")
        self.assert_one_moment(self.result(self.start_copy()))


class FromPostgres(Transfers, Bank):
    target_kind = Mysql


class FromMysql(Transfers, Bank):
    source_kind = Mysql


class Limits(Bank):
    def test_a_copy_that_keeps_losing_its_source_fails_and_can_be_repeated(self):
        process = self.start_copy_and_cut(times=6)
        error = json.loads(self.finish(process, 1)[1])["error"]
        self.assertRegex(error["message"], "lost its snapshot 6 times.*table public.notes")
        self.assertRegex(json.dumps(error), "snapshot.interrupted.*run the same command again|run the same command again.*snapshot.interrupted")
        self.assert_one_moment(self.result(self.start_copy_and_cut(times=1)))

    def start_copy_and_cut(self, times):
        process = self.stall(lambda: self.start_copy(*ONE_JOB))
        for _ in range(times - 1):
            self.transfer()
            self.stall(lambda: self.cut(process))
        self.transfer()
        return self.cut(process)

    def test_a_table_that_was_dropped_meanwhile_is_named(self):
        self.cut(self.stall_after_checking(), kills=True)
        self.source.sql("DROP TABLE checking CASCADE")
        self.assertRegex(self.refusal(self.url, self.target.url), "(?s)checking.*Remove that table.*--fresh --replace")
        self.target.sql("DROP TABLE checking")
        self.assertEqual(self.result(self.start_copy("--fresh", "--replace"))["tables"], {"public.notes": NOTES, "public.savings": ACCOUNTS + 1})

    def test_a_table_that_could_not_be_read_does_not_get_a_snapshot_of_its_own(self):
        self.source.sql("REVOKE ALL ON savings FROM app")
        self.assertIn("savings", self.refusal(self.url, self.target.url))
        self.source.sql("GRANT ALL ON savings TO app")
        self.transfer()
        out, err = self.finish(self.start(self.url, self.target.url))
        self.assertIn("has started over", err)
        self.assertEqual(self.target.sql("SELECT (SELECT sum(balance) FROM checking) + (SELECT sum(balance) FROM savings)"), str(TOTAL))
        self.assertIn(f"Copied {NOTES + 2 * ACCOUNTS + 2:,} rows", out)

    def test_tables_that_have_their_foreign_key_start_over(self):
        self.target.sql("""CREATE TABLE checking (id int PRIMARY KEY, balance int, owner int);
                           CREATE TABLE savings (id int PRIMARY KEY, balance int, owner int REFERENCES checking)""")
        self.source.sql("REVOKE ALL ON notes FROM app")
        self.assertIn("notes", self.refusal(self.url, self.target.url))
        self.source.sql("GRANT ALL ON notes TO app")
        self.transfer()
        self.assert_one_moment(self.result(self.start_copy()))
        self.assertEqual(self.target.foreign_keys(), 1)

    def fail_after_the_rows(self):
        self.source.sql("CREATE INDEX by_owner ON savings (owner)")
        self.target.sql("CREATE TYPE by_owner AS (taken int)")
        self.assertIn("by_owner", self.finish(self.start_copy("--with-schema"), 1)[1])
        self.target.sql("DROP TYPE by_owner")
        self.transfer()

    def assert_read_once(self, result):
        self.assert_one_moment(result)
        self.assertFalse(result["started_over"])
        self.assertLess(self.proxy.forwarded, NOTES * NOTE_BYTES * 3 // 2)

    def test_a_complete_read_is_not_repeated(self):
        self.fail_after_the_rows()
        self.assert_read_once(self.result(self.start_copy("--with-schema")))

    def test_a_table_that_is_newer_than_a_complete_read_fails_the_copy(self):
        self.fail_after_the_rows()
        self.source.sql("CREATE TABLE loans (id int PRIMARY KEY)")
        for _ in range(2):
            self.assertRegex(self.refusal(self.url, self.target.url, "--with-schema"), "(?s)more than one snapshot.*--fresh --replace")
        self.assertEqual(self.result(self.start_copy("--with-schema", "--fresh", "--replace"))["tables"]["public.loans"], 0)
        self.assertEqual(self.target.foreign_keys(), 1)

    def test_a_lost_destination_does_not_repeat_the_read(self):
        def cut_once(_link, _data):
            if target.forwarded > IN_THE_NOTES // 2 and not target.broken:
                self.transfer()
                target.reset()

        target = self.enterContext(FaultyProxy(chunk_bytes=1 << 16))
        target.before_forwarding = cut_once
        self.assert_read_once(self.result(self.start_copy(destination=target.reroute(self.target.url))))
        self.assertTrue(target.broken)


class OtherDestinations(Bank):
    def interrupted_copy(self, destination, kills, *options):
        process = self.stall(lambda: self.start_copy(*ONE_JOB, *options, destination=destination))
        self.transfer()
        self.cut(process, kills)
        return self.start_copy(*options, destination=destination) if kills else process

    def assert_in_sqlite(self, result, connection):
        self.assert_one_moment(result, lambda query: connection.execute(query).fetchone()[0])

    def test_sqlite(self):
        result = self.result(self.interrupted_copy("bank.db", False))
        self.assertTrue(result["started_over"])
        self.assert_in_sqlite(result, self.enterContext(contextlib.closing(sqlite3.connect(self.root / "bank.db"))))

    def test_a_directory(self):
        for kills in (False, True):
            result = self.result(self.interrupted_copy(f"{kills}/", kills, "--format", "csv", "--destination-option", "object_records=500"))
            loaded = self.enterContext(contextlib.closing(sqlite3.connect(":memory:")))
            for table in TABLES:
                loaded.execute(f"CREATE TABLE {table} (id int, balance int, owner int)")
                for file in self.root.glob(f"{kills}/{table}/*.csv"):
                    rows = csv.DictReader(file.read_text().splitlines())
                    loaded.executemany(f"INSERT INTO {table} VALUES (?, ?, ?)", [(row["id"], row.get("balance"), row.get("owner")) for row in rows])
            self.assert_in_sqlite(result, loaded)

    def test_one_file(self):
        process = self.stall(lambda: self.start_copy("--table", "notes", destination="notes.csv"))
        self.source.sql("UPDATE notes SET body = 'new' WHERE id IN (0, 4999); DELETE FROM notes WHERE id = 1")
        self.assertEqual(self.result(self.cut(process))["rows"], NOTES - 1)
        bodies = [row["body"] for row in csv.DictReader((self.root / "notes.csv").read_text().splitlines())]
        self.assertEqual((len(bodies), bodies.count("new")), (NOTES - 1, 2))

    def test_a_sink_that_only_appends_fails(self):
        self.env["LEDGER"] = str(self.root)
        self.write("plugins/ledger.py", (PLUGINS / "ledger.py").read_text())
        options = ("--plugin-path", "plugins", "--append")
        self.assertRegex(self.finish(self.interrupted_copy(URL, False, *options), 1)[1], "started over.*Delete the copied rows, then pass --fresh")
        (self.root / "changes").unlink(missing_ok=True)
        rows = self.result(self.start_copy(*options, "--fresh", destination=URL))["rows"]
        self.assertEqual(sum(json.loads(line)["op"] == "r" for line in (self.root / "changes").read_text().splitlines()), rows)


class Jobs(Bank):
    def test_only_the_sink_that_appends_is_warned_of(self):
        daemon = self.enterContext(Daemon(BUILD, {"bank": f"""edition = 3
            source = {{ plugin = "postgres_cdc_source", url = "{self.url}", snapshot_only = true, jobs = 1, snapshot_rows_per_second = 20000 }}
            sinks.mirror = {{ plugin = "postgres_sink", url = "{self.target.url}" }}
            sinks.lines = {{ plugin = "file_sink", path = "../bank.jsonl" }}"""}))
        process = self.stall(lambda: daemon.spawn("--until-drained", "--strict"))
        self.transfer()
        self.assertEqual(self.cut(process).wait(240), 1, daemon.log_tail())
        self.assertRegex(daemon.log(), r"snapshot.restarted: .* output of bank_lines\W")
        self.assertEqual(self.target.sql("SELECT (SELECT sum(balance) FROM checking) + (SELECT sum(balance) FROM savings)"), str(TOTAL))
        for file in daemon.root.glob("bank.jsonl*"):
            file.unlink()
        daemon.cli("run", "--until-drained", "--strict", "--fresh")
        self.assertEqual(daemon.read("bank.jsonl").count("x" * NOTE_BYTES), NOTES)


class QuietPostgres(Postgres):
    """Nothing but the test writes to its server."""

    def __init__(self):
        self.url = self.server.uri("postgres")


class UnchangedSource(Bank):
    source_kind = QuietPostgres

    def setUp(self):
        QuietPostgres.server = self.enterContext(postgres_server.Postgres(autovacuum="off"))
        super().setUp()

    def test_a_killed_copy_continues(self):
        self.cut(self.stall_after_checking(), kills=True)
        written = self.target.sql("SELECT xmin, ctid FROM checking")
        result = self.result(self.start_copy())
        self.assert_one_moment(result)
        self.assertEqual((result["resumed"], result["started_over"], self.target.sql("SELECT xmin, ctid FROM checking")), (True, False, written))

    def test_a_crashed_backend_has_emptied_the_unlogged_tables(self):
        self.source.sql("ALTER TABLE notes SET UNLOGGED")
        self.cut(self.stall_after_checking(), kills=True)
        os.kill(int(self.source.sql("SELECT pid FROM pg_stat_activity WHERE backend_type = 'background writer'")), signal.SIGKILL)
        wait_for(lambda: self.source.sql("SELECT count(*) FROM notes") == "0", "the recovery", 240, tolerate=SQL_ERRORS)
        self.assert_one_moment(self.result(self.start_copy()))


if __name__ == "__main__":
    main(buffer=True)
