# SPDX-License-Identifier: Apache-2.0
"""The tables of one input are published together, parents first."""
import contextlib
import json
import os
import random
import signal

from tests.integration.copy.daily_cases import DailyHelpers
from tests.integration.copy.load_cases import LEDGER
from tests.integration.copy.load_test import MysqlCase, PostgresCase, SqliteCase
from tests.integration.copy.workbooks import archive
from tests.support.catalogue import PASSWORD
from tests.support.command_line import main
from tests.support.postgres_server import Postgres as PostgresServer
from tests.support.seed import choose_seed
from tests.support.waiting import happens_within, wait_for

# The names of the files sort each child before its parent.
SHOP = """CREATE TABLE users (id int PRIMARY KEY, name varchar(9));
          CREATE TABLE orders (id int PRIMARY KEY, user_id int, total int CHECK (total > 0), FOREIGN KEY (user_id) REFERENCES users (id) {0});
          CREATE TABLE items (order_id int, sku varchar(9), FOREIGN KEY (order_id) REFERENCES orders (id) {0});"""
OLD_ROWS = "INSERT INTO users VALUES (1, 'old'); INSERT INTO orders VALUES (10, 1, 5); INSERT INTO items VALUES (10, 'old');"
OLD = {"items": "10|old", "orders": "10|1|5", "users": "1|old"}
FILES = {"items": "order_id,sku\n20,new\n", "orders": "id,user_id,total\n20,2,7\n", "users": "id,name\n2,new\n"}
NEW = {"items": "20|new", "orders": "20|2|7", "users": "2|new"}
BOTH = {name: f"{OLD[name]}\n{NEW[name]}" for name in OLD}
NOTES = "topic,remark,author\nx,y,z\n"


class Helpers(DailyHelpers):
    def pack(self, files=FILES, **changes):
        self.write("in.zip", archive({f"{name}.csv": content for name, content in (files | changes).items()}))

    def state(self):
        return {name: self.sql(f"SELECT * FROM {name} ORDER BY 1") for name in self.tables() if not name.startswith("sluice_")}

    def drop_all(self):
        for name in ("notes", "items", "orders", "users", LEDGER):
            self.sql(f"DROP TABLE IF EXISTS {name}")

    def shop(self, action=""):
        self.drop_all()
        self.sql(SHOP.format(action) + OLD_ROWS)

    def failure(self, *options):
        return json.loads(self.refusal("in.zip", self.url, "--json", *options))["error"]


class Together(Helpers):
    """Runs on each database."""

    def test_parents_come_first(self):
        self.sql(SHOP.format(""))
        self.pack()
        self.assertEqual(self.copy("in.zip", self.url)["tables"], dict.fromkeys(NEW, 1))
        self.assertEqual(self.state(), NEW)
        for options in (["--append"], ["--upsert", "--key", "id", "--table", "orders", "--table", "users"], ["--append", "--bad-rows", "bad.jsonl"]):
            with self.subTest(options):
                self.shop()
                summary = self.copy("in.zip", self.url, *options)
                self.assertEqual(self.state(), BOTH | ({"items": OLD["items"]} if "--upsert" in options else {}))
                self.assertEqual((summary["warnings"], "pending" in summary["loads"]["users"]), ([], False))
                self.assert_clean()

    def test_a_replace_empties_children_first(self):
        self.pack()
        for action in ("", "ON DELETE CASCADE", "ON DELETE RESTRICT", "ON DELETE SET NULL"):
            with self.subTest(action):
                self.shop(action)
                self.copy("in.zip", self.url, "--replace")
                self.assertEqual(self.state(), NEW)
                self.assert_clean()

    def test_a_replace_takes_no_parent_from_a_table_outside_the_input(self):
        self.pack({name: FILES[name] for name in ("orders", "users")}, notes=NOTES)
        for action in ("", "ON DELETE CASCADE"):
            with self.subTest(action):
                self.shop(action)
                self.assertIn("--upsert", self.failure("--replace")["context"]["hint"])
                self.assertEqual(self.state(), OLD)
                self.assert_clean()

    def test_tables_that_refer_to_each_other(self):
        self.sql(self.CYCLE)
        for number, options in ((1, []), (2, ["--replace"])):
            self.pack({"shops": f"id,boss,city\n{number},{number}0,a\n", "staff": f"id,shop,name\n{number}0,{number},b\n"})
            self.copy("in.zip", self.url, *options)
        self.assertEqual(self.state(), {"shops": "2|20|a", "staff": "20|2|b"})
        self.pack({"shops": "id,boss,city\n2,30,c\n3,30,d\n", "staff": "id,shop,name\n30,3,e\n"})
        self.copy("in.zip", self.url, "--upsert")
        after = {"shops": "2|30|c\n3|30|d", "staff": "20|2|b\n30|3|e"}
        self.pack({"shops": "id,boss,city\n4,99,f\n", "staff": "id,shop,name\n40,4,g\n"})
        self.assertIn("foreign key", str(self.failure("--replace")))
        self.assertEqual(self.state(), after)
        self.sql("CREATE TABLE visits (shop int, FOREIGN KEY (shop) REFERENCES shops (id)); INSERT INTO visits VALUES (2)")
        self.pack({"shops": "id,boss,city\n4,40,f\n", "staff": "id,shop,name\n40,4,g\n"})
        self.assertIn("--upsert", str(self.failure("--replace")))
        self.assertEqual(self.state(), after | {"visits": "2"})
        self.assert_clean()

    def test_a_failure_leaves_all_tables_as_they_were(self):
        self.shop()
        faults = {"a malformed file": {"items": FILES["items"] + "20,x,y\n"}, "a rejected value": {"orders": FILES["orders"] + "21,2,-1\n"},
                  "a missing parent": {"items": FILES["items"] + "99,x\n"}, "a repeated key": {"orders": FILES["orders"] + "20,2,8\n"}}
        for mode in ("--append", "--replace"):
            for name, fault in faults.items():
                with self.subTest(name, mode=mode):
                    self.pack(FILES | {"notes": NOTES, "users": "id,name,added\n2,new,x\n"}, **fault)
                    error = self.failure(mode)
                    self.assertRegex(error["message"], "^4 of 4 tables were not loaded")
                    self.assertIn(next(iter(fault)), str(error["context"]))
                    self.assertIn("unchanged", error["context"]["note"])
                    self.assertEqual(self.state(), OLD)
                    self.assert_clean()
        self.pack()
        self.copy("in.zip", self.url, "--append")
        self.assertEqual(self.state(), BOTH)

    def test_a_failure_records_no_file(self):
        self.sql(SHOP.format(""))
        self.pack(items="order_id,sku\n99,x\n")
        self.failure("--new-files")
        self.pack()
        self.assertEqual([self.copy("in.zip", self.url, "--new-files")["rows"] for _ in range(2)], [3, 0])
        self.assertEqual(self.state(), NEW)

    def test_corrected_files_lose_their_rows_children_first(self):
        self.sql(SHOP.format(""))
        for number in (1, 2):
            self.write("in/users.csv", f"id,name\n{number},a\n")
            self.write("in/orders.csv", f"id,user_id,total\n{number}0,{number},7\n")
            self.copy("in", self.url, "--new-files", "--file-column", "origin")
        self.assertEqual(self.state(), {"items": "", "orders": "20|2|7|orders.csv", "users": "2|a|users.csv"})

    def test_a_header_alone_gives_an_empty_table(self):
        for options in ([], ["--replace"], ["--new-files"], ["--key", "id", "--upsert", "--table", "orders", "--table", "users"]):
            with self.subTest(options):
                self.drop_all()
                self.pack(orders="id,user_id,total\n")
                self.assertEqual(self.copy("in.zip", self.url, *options)["tables"]["orders"], 0)
                self.assertEqual(self.sql("SELECT count(id), count(user_id), count(total) FROM orders"), "0|0|0")
                self.assert_clean()
                self.pack()
                self.copy("in.zip", self.url, *(options or ["--append"]))
                self.assertEqual(self.state()["orders"], NEW["orders"])

    def test_a_replace_empties_the_table_of_a_header(self):
        self.shop()
        self.pack({name: content.partition("\n")[0] + "\n" for name, content in FILES.items()})
        self.assertIn("the input has no rows", str(self.failure("--replace")))
        self.assertEqual(self.copy("in.zip", self.url, "--append")["rows"], 0)
        self.pack(items="order_id,sku\n")
        self.assertIn("the input has no rows", self.refusal("in.zip", self.url, "--replace", "--table", "items"))
        self.pack(items="order_id,sku\n", orders=FILES["orders"] + "21,99,1\n")
        self.failure("--replace")
        self.assertEqual(self.state(), OLD)
        self.pack(items="order_id,sku\n")
        self.copy("in.zip", self.url, "--replace")
        self.assertEqual(self.state(), NEW | {"items": ""})
        self.assert_clean()

    def test_a_direct_load_follows_its_staged_parent(self):
        self.shop()
        rows = '{"id": 20, "user_id": 2, "total": 7}\n{"id": 10, "total": 6}\n'
        self.write("in.zip", archive({"orders.jsonl": rows, "users.csv": FILES["users"]}))
        self.assertEqual(self.copy("in.zip", self.url, "--upsert")["tables"], {"orders": 2, "users": 1})
        self.assertEqual(self.state(), BOTH | {"items": OLD["items"], "orders": "10|1|6\n20|2|7"})
        self.assert_clean()

    def test_direct_loads_stop_at_a_failure_and_repeat_no_table(self):
        command = ["in", self.url, "--append", "--bad-rows", "bad.jsonl"]
        for is_corrected in (True, False):
            with self.subTest(is_corrected=is_corrected):
                self.shop()
                self.write("in/users.csv", FILES["users"])
                self.write("in/orders.csv", "id,user_id,total\n20,2,-1\n")
                self.assertIn("the other tables are complete", self.finish(self.start(*command), 1)[1])
                if is_corrected:
                    self.write("in/orders.csv", FILES["orders"])
                else:
                    (self.root / "in/orders.csv").unlink()
                self.assertIn("users.csv, in an earlier run", self.finish(self.start(*command))[0])
                self.assertEqual(self.state(), OLD | {"users": BOTH["users"], "orders": (BOTH if is_corrected else OLD)["orders"]})
                self.assert_clean()

    def test_a_running_follow_holds_back_only_the_faulty_table(self):
        self.shop()
        for name, content in (FILES | {"items": "order_id,sku\n"}).items():
            self.write(f"in/{name}.csv", content)
        # A recent header may still get its rows.
        os.utime(self.root / "in/items.csv", (0, 0))
        self.follow("--replace", source="in")
        self.until(lambda: "Copied 1 row to orders" in self.log.read_text(), "the first round")
        self.assertEqual(self.state(), NEW | {"items": ""})
        self.grow("in/orders.csv", "30,4,1\n")
        self.until(lambda: "foreign key" in self.log.read_text(), "the error")
        self.grow("in/users.csv", "3,third\n")
        self.grow("in/items.csv", "20,new\n")
        self.until(lambda: self.state() == NEW | {"users": "2|new\n3|third"}, "the other tables")
        self.grow("in/users.csv", "4,fourth\n")
        self.until(lambda: self.state()["orders"] == "20|2|7\n30|4|1", "the held row")


class Servers(Together):
    CYCLE = """CREATE TABLE shops (id int PRIMARY KEY, boss int NOT NULL, city varchar(9));
               CREATE TABLE staff (id int PRIMARY KEY, shop int NOT NULL, name varchar(9), FOREIGN KEY (shop) REFERENCES shops (id));
               ALTER TABLE shops ADD FOREIGN KEY (boss) REFERENCES staff (id)"""

    def test_a_user_who_may_not_create_tables_loads_parents_first(self):
        self.shop()
        self.grant_rows("writer", "INSERT")
        self.pack()
        self.copy("in.zip", self.url, "--append")
        self.assertEqual(self.state(), BOTH)

    def test_a_user_who_may_not_create_tables_empties_one(self):
        self.shop()
        self.sql("CREATE TABLE notes (topic text, remark text, author text)")
        self.grant_rows("replacer", "SELECT, INSERT, DELETE")
        self.pack({"items": "order_id,sku\n", "notes": NOTES})
        self.copy("in.zip", self.url, "--replace")
        self.assertEqual(self.state(), OLD | {"items": "", "notes": "x|y|z"})


class Postgres(Servers, PostgresCase):
    def grant_rows(self, user, privileges):
        self.sql(f"""CREATE USER {user} PASSWORD '{PASSWORD}'; REVOKE CREATE ON SCHEMA public FROM PUBLIC;
                     GRANT {privileges} ON ALL TABLES IN SCHEMA public TO {user}""")
        self.url = f"postgres://{user}:{PASSWORD}@localhost/shop"

    def test_tables_of_several_schemas(self):
        self.sql("CREATE SCHEMA people;" + (SHOP.format("") + OLD_ROWS).replace("users", "people.users"))
        self.pack(notes="topic,remark,author\n")
        self.copy("in.zip", self.url, "--replace", *(f"--table={name}" for name in ("items", "orders", "people.users", "fresh.notes")))
        self.assertEqual(self.sql("TABLE items; TABLE people.users; SELECT count(topic) FROM fresh.notes"), "20|new\n2|new\n0")
        self.assertEqual(self.sql("SELECT tablename FROM pg_tables WHERE tablename ~ '^sluice_load_[0-9a-f]{8}'"), "")

    def test_a_replace_does_not_scan_for_the_children_of_each_row(self):
        self.sql(SHOP.format("") + """INSERT INTO users SELECT generate_series(1, 10000);
                                      INSERT INTO orders SELECT id, id FROM users; ANALYZE""")
        self.pack()
        self.copy("in.zip", self.url, "--replace")
        scans = wait_for(lambda: self.sql("SELECT seq_scan FROM pg_stat_user_tables WHERE relname = 'orders' AND n_tup_ins > 10000"), "statistics")
        self.assertLess(int(scans), 100)
        self.assertEqual((self.state(), self.sql("SELECT indexname FROM pg_indexes WHERE tablename = 'orders'")), (NEW, "orders_pkey"))

    def test_related_tables_are_truncated_together(self):
        self.shop()
        # Without a replica identity, `items` forbids DELETE.
        self.sql("CREATE PUBLICATION everything FOR ALL TABLES")
        self.pack()
        self.copy("in.zip", self.url, "--replace")
        self.assertEqual(self.state(), NEW)

    def test_a_stop_during_the_publication_or_its_commit(self):
        self.pack(notes=NOTES)
        self.sql("""CREATE SCHEMA test; CREATE TABLE test.gate ();
                    CREATE FUNCTION pass_gate() RETURNS trigger LANGUAGE plpgsql AS
                      $$ BEGIN WHILE EXISTS (TABLE test.gate) LOOP PERFORM pg_sleep(0.05); END LOOP; RETURN NEW; END $$""")
        for stop in (signal.SIGKILL, signal.SIGINT):
            for timing in ("IMMEDIATE", "DEFERRED"):
                with self.subTest(stop=stop, timing=timing):
                    self.shop()
                    self.sql(f"""INSERT INTO test.gate DEFAULT VALUES;
                                 CREATE CONSTRAINT TRIGGER gate AFTER INSERT ON items INITIALLY {timing} FOR EACH ROW EXECUTE FUNCTION pass_gate()""")
                    process = self.start("in.zip", self.url, "--append")
                    wait_for(lambda: self.sql("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), "the last table")
                    self.assertEqual({name: self.sql(f"TABLE {name}") for name in OLD}, OLD)
                    process.send_signal(stop)
                    process.communicate(timeout=240)
                    self.assertNotEqual(process.returncode, 0)
                    self.sql("DELETE FROM test.gate")
                    summary = self.copy("in.zip", self.url, "--append")
                    self.assertEqual((summary["resumed"], summary["rows"], self.state()), (True, 4, BOTH | {"notes": "x|y|z"}))
                    self.assert_clean()


class PostgresLocks(Helpers, PostgresCase):
    PARTITIONS = 200

    @classmethod
    def setUpClass(cls):
        cls.postgres = cls.enterClassContext(PostgresServer(max_locks_per_transaction="10", max_connections="10"))

    def test_more_tables_than_one_transaction_can_lock(self):
        names = [f"t_{letter}" for letter in "abcdefghijklmnop"]
        # An INSERT into a partitioned table keeps a lock on each partition that it fills.
        for name in names:
            self.sql(f"CREATE TABLE {name} ({name} int) PARTITION BY LIST ({name});" +
                     "".join(f"CREATE TABLE {name}_{n} PARTITION OF {name} FOR VALUES IN ({n});" for n in range(self.PARTITIONS)))
        self.pack({name: f"{name}\n" + "".join(f"{n}\n" for n in range(self.PARTITIONS)) for name in names})
        self.assertEqual(self.copy("in.zip", self.url)["tables"], dict.fromkeys(names, self.PARTITIONS))
        self.assertGreater(len(set(self.sql(";".join(f"SELECT xmin FROM {name}" for name in names)).split())), 1)
        self.assert_clean()


class Mysql(Servers, MysqlCase):
    def grant_rows(self, user, privileges):
        self.become(user, privileges, on="users")
        self.sql(";".join(f"GRANT {privileges} ON shop.{name} TO {user}" for name in self.tables()))


class Sqlite(Together, SqliteCase):
    CYCLE = """CREATE TABLE shops (id int PRIMARY KEY, boss int NOT NULL REFERENCES staff, city varchar(9));
               CREATE TABLE staff (id int PRIMARY KEY, shop int NOT NULL REFERENCES Shops, name varchar(9))"""


class Faults(Helpers):
    ROWS = 5000

    def counts(self):
        return {name: int(self.sql(f"SELECT count(*) FROM {name}")) for name in self.tables() if not name.startswith("sluice_")}

    def has_reached(self, pattern, text):
        with contextlib.suppress(FileNotFoundError):
            return any(text in path.read_text() for work in self.work_directories() for path in work.glob(pattern))
        return False

    def test_a_killed_load_leaves_the_old_tables_or_the_new_ones(self):
        generator = random.Random(choose_seed())
        numbers = range(100, 100 + self.ROWS)
        self.pack({"users": "id,name\n" + "".join(f"{n},a\n" for n in numbers), "orders": "id,user_id,total\n" + "".join(f"{n},{n},1\n" for n in numbers),
                   "items": "order_id,sku\n" + "".join(f"{n},a\n" for n in numbers), "notes": NOTES, "spare": "left,right\n"})
        # The file that shows each phase, its text, and the longest wait after that.
        phases = {"staging": ("attempt.json", "copy_load_", 0.8), "publishing": ("loads.json", "copy_load_", 0.25),
                  "cleaning": ("tables/*/child.out", "is_published", 0.03)}
        for mode in ("--append", "--replace", "--new-files"):
            for name, (pattern, text, longest) in phases.items():
                with self.subTest(mode=mode, phase=name):
                    self.sql("DROP TABLE IF EXISTS spare")
                    self.drop_all()
                    self.sql(SHOP.format("") + ("" if mode == "--new-files" else OLD_ROWS))
                    before = self.counts()
                    filled = {table: self.ROWS + (mode == "--append") for table in before}
                    after = filled | {"notes": 1, "spare": 0}
                    process = self.start("in.zip", self.url, mode)
                    wait_for(lambda p=process, f=pattern, t=text: p.poll() is not None or self.has_reached(f, t), name, interval=0.002)
                    happens_within(lambda p=process: p.poll() is not None, generator.uniform(0, longest), interval=0.002)
                    process.send_signal(generator.choice([signal.SIGKILL, signal.SIGKILL, signal.SIGINT]))
                    if "of 5 tables to" not in process.communicate(timeout=240)[0]:
                        self.assertIn(self.sql("SELECT (SELECT count(*) FROM users), (SELECT count(*) FROM orders), (SELECT count(*) FROM items)"),
                                      ["|".join(map(str, counts.values())) for counts in (before, filled)])
                        self.copy("in.zip", self.url, mode)
                        self.assert_clean()
                    self.assertEqual(self.counts(), after)


class PostgresFaults(Faults, PostgresCase):
    pass


class MysqlFaults(Faults, MysqlCase):
    pass


class SqliteFaults(Faults, SqliteCase):
    pass


if __name__ == "__main__":
    main()
