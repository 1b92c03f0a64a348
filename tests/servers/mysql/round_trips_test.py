# SPDX-License-Identifier: Apache-2.0
"""MySQL's round trips follow batches, and sending statements together changes no result."""
import json
import os
import re
import subprocess
import tempfile
from pathlib import Path

from tests.servers.mysql_cdc.job import THREE_ITEMS, CaptureCase, MysqlDatabase, shared_mysql
from tests.support.catalogue import PASSWORD
from tests.support.command_line import BUILD, main
from tests.support.faulty_proxy import FaultyProxy

ODD_TEXT = r"a\\''; b -- `;/* \0 ?"
TABLES = [f"t{n}" for n in range(10)]


class Changes(CaptureCase):
    into_mysql = whole_transactions = True

    def drain(self, trips_max, **capture):
        """Each transaction moves a unique value, so the order matters."""
        proxy = self.enterContext(FaultyProxy())
        tables = "".join(f"CREATE TABLE {name} (id INT PRIMARY KEY, n INT UNIQUE, `v;` TEXT);" for name in TABLES)
        job = self.job(tables + "".join(f"INSERT INTO {name} VALUES (0, 0, '');" for name in TABLES), **capture)
        job.target(tables)
        writer = self.enterContext(shared_mysql().connect(job.name)).cursor()
        job.source("SET GLOBAL max_allowed_packet = 32768")
        self.addCleanup(job.source, "SET GLOBAL max_allowed_packet = DEFAULT")
        job.sink["port"] = proxy.route(job.sink["port"])
        if not self.whole_transactions:
            job.sink_topics = 'topic_pattern = "shop.*.*"'
        job.start().arrives(*TABLES)
        with job.down():
            writer.execute("BEGIN;" + "".join(
                f"UPDATE {name} SET n = 1; INSERT INTO {name} VALUES (-1, 0, '{ODD_TEXT}'); DELETE FROM {name} WHERE n = 1; UPDATE {name} SET id = {i};"
                for i in range(1, 51) for name in TABLES) + "COMMIT")
            writer.close()
            before = proxy.trips
        job.arrives(*TABLES)
        self.assertLess(proxy.trips - before, trips_max)
        job.no_dead_letters()

    def test_a_mirror_sends_2000_changes_together_in_small_packets(self):
        self.drain(250)

    def test_debezium_events_are_sent_together(self):
        self.whole_transactions = False
        self.drain(600, envelope="debezium", topic_prefix="shop")

    def test_the_first_failed_change_holds_its_table_and_commits_no_later_one(self):
        job = self.mirror("CREATE TABLE items (id INT, v INT); INSERT INTO items VALUES (1, 1), (2, 2)")
        job.target("DELETE FROM items WHERE id = 1; ALTER TABLE items ADD CHECK (v < 9)")
        job.source("BEGIN; UPDATE items SET v = 3 ORDER BY id; INSERT INTO items VALUES (3, 9); COMMIT")
        job.holds("items", "the old row is not in table")
        self.assertEqual(job.target("SELECT * FROM items"), [(2, 2)])

    def test_the_check_for_foreign_rows_does_not_block_the_mirrors_ddl(self):
        job = self.job(THREE_ITEMS, snapshot=False)
        job.target(THREE_ITEMS)
        job.sink["keep_existing_rows"] = True
        job.start().settle()
        job.source("INSERT INTO items VALUES (4, 'd')")
        job.arrives("items")
        job.target("DELETE FROM items; ALTER TABLE items DROP v")
        job.snapshot("items")
        job.arrives("items")
        self.assertNotIn("Lock wait timeout", job.daemon.log())


class Collations(CaptureCase):
    def check(self, target):
        job = self.job("CREATE TABLE items (id INT PRIMARY KEY, a TEXT, b CHAR(3), kept TEXT, exact TEXT COLLATE utf8mb4_bin) "
                       "COLLATE utf8mb4_general_ci; INSERT INTO items (id) VALUES (1)", full_schema=True)
        job.target(target)
        job.start().converges("items")
        lines = re.findall(r".*items has the source's values.*", job.daemon.log())
        self.assertEqual(len(lines), 1)
        self.assertRegex(lines[0], "(?i)info.*collation utf8mb4_general_ci for a, b, so a search")

    def test_a_mirror_into_postgres_names_them_once(self):
        self.check("CREATE EXTENSION citext; CREATE TABLE items (id int PRIMARY KEY, kept citext)")

    def test_a_mirror_into_mysql_names_them_once(self):
        self.into_mysql = True
        self.check("CREATE TABLE items (id INT PRIMARY KEY, kept LONGTEXT COLLATE utf8mb4_general_ci)")


class Copies(CaptureCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def database(self, name, user="sluice"):
        """Returns the database, the proxy before it, and its URL."""
        proxy = self.enterContext(FaultyProxy())
        return MysqlDatabase(shared_mysql(), name), proxy, f"mysql://{user}@127.0.0.1:{proxy.route(shared_mysql().port)}/{name}"

    def copy(self, *arguments, code=0):
        done = subprocess.run([BUILD / "bin/sluice", "copy", *arguments], cwd=self.root, capture_output=True, text=True, timeout=300, check=False,
                              env=os.environ | {"MYSQL_PWD": PASSWORD, "XDG_STATE_HOME": str(self.root)})
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def move(self, tables, user="sluice"):
        """Returns the round trips to the source and to the target."""
        (source, near, old), (target, far, new) = self.database(f"old{tables}"), self.database(f"new{tables}", user)
        source("".join(f"CREATE TABLE t{n} (id INT PRIMARY KEY, v INT, KEY by_v (v)); INSERT INTO t{n} VALUES (1, {n}), (2, NULL);" for n in range(tables)))
        self.assertNotIn("warning", self.copy(old, new, "--with-schema", "--jobs", "8"))
        rows = " UNION ALL ".join(f"SELECT {n}, id, v FROM t{n} FORCE INDEX (by_v)" for n in range(tables))
        self.assertCountEqual(target(rows), source(rows))
        return near.trips, far.trips

    def test_a_further_table_takes_few_trips(self):
        few, many = self.move(10), self.move(30)
        print(f"round trips for 10 tables: {few}; for 30: {many}")
        self.assertLess(many[0] - few[0], 20)
        self.assertLess(many[1] - few[1], 20 * 9)

    def test_a_move_goes_on_with_fewer_connections(self):
        shared_mysql().sql(f"CREATE USER few IDENTIFIED BY '{PASSWORD}' WITH MAX_USER_CONNECTIONS 4; GRANT ALL ON new8.* TO few")
        self.move(8, "few")

    def test_partial_upserts_are_sent_together_and_only_the_bad_row_is_rejected(self):
        target, proxy, url = self.database("upserts")
        target("CREATE TABLE t (id INT PRIMARY KEY, v INT CHECK (v <> 700), own INT); INSERT INTO t VALUES (0, 0, 7), (1, 0, 8)")
        (self.root / "t.csv").write_text("id,v\n" + "".join(f"{n % 600},{n}\n" for n in range(1000)))
        self.copy("t.csv", url, "--upsert", "--bad-rows", "bad.jsonl")
        latest = {n % 600: n for n in range(1000) if n != 700}
        self.assertEqual(target("SELECT * FROM t ORDER BY id"), [(key, v, {0: 7, 1: 8}.get(key)) for key, v in latest.items()])
        self.assertIn("700", str(json.loads((self.root / "bad.jsonl").read_text())))
        self.assertLess(proxy.trips, 350)

    def test_a_server_that_requires_primary_keys_suggests_the_option(self):
        target, _, url = self.database("required")
        setting = "innodb_force_primary_key" if target.server.is_mariadb else "sql_require_primary_key"
        target(f"SET GLOBAL {setting} = ON")
        self.addCleanup(target, f"SET GLOBAL {setting} = OFF")
        (self.root / "t.csv").write_text("id\n1\n")
        self.assertIn("--key", self.copy("t.csv", url, code=1))
        self.copy("t.csv", url, "--key", "id")
        self.assertEqual(target("SELECT * FROM t"), [(1,)])


if __name__ == "__main__":
    main()
