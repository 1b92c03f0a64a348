# SPDX-License-Identifier: Apache-2.0
"""mysql_sink as a mirror through kill -9: around DDL, which commits by itself, during reloads, and under pgbench."""
import contextlib
import random
import subprocess
import time

from tests.servers.mysql.mirror_case import MysqlCase
from tests.servers.mysql.mirror_test import PAIRS, SWAP
from tests.servers.postgres.mirror_case import ITEMS, both_ways
from tests.servers.postgres.whole_transactions_test import ACCOUNTS, INTEREST, SUMS, TRANSFER
from tests.support.command_line import main
from tests.support.postgres_mirror import TABLES
from tests.support.postgres_server import program
from tests.support.seed import choose_seed

SEED = choose_seed()
# Without a key, an event that is applied twice leaves a second row.
NOTES = "CREATE TABLE notes (a text, b text); ALTER TABLE notes REPLICA IDENTITY FULL; INSERT INTO notes VALUES ('a', 'b');"


@both_ways
class Crashes(MysqlCase):
    def test_between_ddl_and_its_commit(self):
        job = self.mirror(NOTES, ("notes",))
        for migration in (SWAP, "ALTER TABLE items ADD c text;", "ALTER TABLE items DROP c;"):
            job.refuse_commits_of_new_definitions()
            job.source(f"INSERT INTO notes VALUES ('before', '1'); {migration.replace('items', 'notes')} INSERT INTO notes VALUES ('after', '2')")
            job.crash_and_allow_commits()
            job.converges("notes")

    def test_after_a_rename(self):
        job = self.mirror(PAIRS, ("public.*",))
        job.refuse_commits_of_new_definitions()
        job.source("ALTER TABLE items RENAME a TO c; ALTER TABLE items RENAME TO goods")
        job.wait(lambda: "goods" in job.target("SHOW TABLES"), "the new name")
        job.crash_and_allow_commits()
        job.converges("goods")

    def test_a_loss_is_still_reported(self):
        job = self.mirror(PAIRS)
        job.refuse_commits_of_new_definitions()
        job.target("DROP TABLE items")
        job.source("INSERT INTO items VALUES (3)")
        job.crash_and_allow_commits()
        job.holds("items", "needs a snapshot")

    def test_during_a_reload(self):
        job = self.job(ITEMS + "INSERT INTO items SELECT generate_series(1, 600), 'a'", snapshot_chunk_rows=50)
        job.capture_options = "rate_limit.records_per_second = 400\nbatching.max_records = 50"
        job.start().converges("items")
        job.target("UPDATE items SET v = 'A' WHERE id = 5; DELETE FROM items WHERE id = 6; INSERT INTO items VALUES (0, 'extra')")
        job.snapshot("items")
        job.wait(lambda: job.state("mirror", "items") == "snapshot", "the reload")
        job.source("UPDATE items SET v = 'b' WHERE id IN (1, 600)")
        job.crash()

        def reloaded():
            self.assertEqual(job.target.select("COUNT(*)", "items"), [[600]])
            return not job.differences("items")

        job.wait(reloaded, "the end of the reload")
        job.converges("items")
        job.wait(lambda: not job.target("SHOW TABLES LIKE 'sluice_reload%'; SELECT queue FROM sluice_held"), "the staging table to go")

    def test_at_random_moments(self):
        chance = random.Random(SEED)
        job = self.job(PAIRS + NOTES, ("items", "notes")).use_unreliable_network(chance)
        job.start().converges("items", "notes")
        for number in range(3, 33):
            table = chance.choice(("items", "notes"))
            added = f"ALTER TABLE items {'DROP' if 'n' in job.source.columns(table) else 'ADD'} n {{}};"
            migration = chance.choice((SWAP, SWAP, added.format("int" if "ADD" in added else ""), "")).replace("items", table)
            write = f"INSERT INTO notes VALUES ('a{number}', 'b'); UPDATE items SET a = a || '{number}' WHERE id = {chance.randint(1, 2)};"
            if chance.random() < 0.3:
                job.network.plan_cuts()
            job.source(f"{write} {migration} {write} INSERT INTO items VALUES ({number}, 'a', 'b')")
            if chance.random() < 0.1:
                job.snapshot(table)
            if chance.random() < 0.3:
                time.sleep(chance.uniform(0, 0.3))
                job.crash()
        job.converges("items", "notes")


class Balances(MysqlCase):
    whole_transactions = True

    @contextlib.contextmanager
    def running(self, command, **options):
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, **options) as process:
            try:
                yield
                self.assertIsNone(process.poll(), f"{command[0]} has failed")
            finally:
                process.kill()

    def test_every_commit_is_a_state_of_the_source(self):
        job = self.job("SELECT", TABLES, snapshot_chunk_rows=500).use_unreliable_network(random.Random(SEED))
        job.source.server.run("pgbench", "-i", "-I", "dtp", job.name)
        job.source(f"""ALTER TABLE pgbench_history REPLICA IDENTITY FULL; INSERT INTO pgbench_branches VALUES (1, 0);
                       INSERT INTO pgbench_tellers SELECT generate_series(1, 10), 1, 0;
                       INSERT INTO pgbench_accounts SELECT generate_series(1, {ACCOUNTS}), 1, 0""", INTEREST)
        job.capture_options = job.sink_options = "batching.max_records = 150"
        job.start().converges(*TABLES[:1])
        # The offset is the last thing that a transaction of the sink writes.
        job.target(f"""CREATE TABLE audit (a BIGINT, t BIGINT, b BIGINT, h BIGINT);
                       CREATE TRIGGER audit AFTER UPDATE ON sluice_offsets FOR EACH ROW INSERT INTO audit {SUMS}""")

        def advances():
            [[start]] = job.target.select("COUNT(DISTINCT a)", "audit")
            job.wait(lambda: job.target.select("COUNT(DISTINCT a)", "audit")[0][0] >= start + 5, "five more states")

        job.daemon.write("transfer.sql", TRANSFER)
        with self.running([program("pgbench"), "-n", "-c", "2", "-R", "50", "-T", "3600", "-f", job.daemon.root / "transfer.sql", job.name],
                          env=job.source.server.env):
            for change in ("ALTER TABLE pgbench_branches ADD note text", INTEREST, "ALTER TABLE pgbench_tellers RENAME filler TO note"):
                advances()
                job.network.cut()
                advances()
                job.source(change)
                job.crash()
            job.snapshot("pgbench_accounts")
            job.snapshot("pgbench_history")
            job.settle()
            advances()
        job.settle()
        job.converges(*(table for table in TABLES if table != "pgbench_history"))
        states = job.target.select("a, t, b, h", "audit")
        self.assertEqual([state for state in states if len(set(state)) > 1], [], f"{len(states)} commits")
        self.assertEqual(tuple(max(states)), job.source(SUMS)[0])


if __name__ == "__main__":
    main()
