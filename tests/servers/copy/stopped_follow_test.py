# SPDX-License-Identifier: Apache-2.0
"""A stopped `copy --follow` is complete, or says that it has not caught up."""
import json
import signal

from tests.integration.copy.copy_case import SHOP, WAREHOUSE, CopyCase
from tests.support.catalogue import PASSWORD
from tests.support.command_line import main
from tests.support.mysql_server import MysqlServer
from tests.support.waiting import wait_for

ORDERS = "CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (1)"
# The sink retries this error.
OUTAGE = """CREATE FUNCTION fail() RETURNS boolean LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END';
    ALTER TABLE orders ADD CONSTRAINT fail CHECK (fail()) NOT VALID"""


class StoppedFollow(CopyCase):
    def count(self, table="orders"):
        return int(self.sql(f"SELECT count(*) FROM {table}", "warehouse"))

    def follow(self, source, *options, rows):
        process = self.start(source, WAREHOUSE, "--follow", *options)
        wait_for(lambda: process.poll() is not None or self.count() == rows, f"{rows} rows", tolerate=(RuntimeError,))
        return process

    def stop(self, process):
        process.send_signal(signal.SIGINT)
        return self.finish(process)

    def test_postgres_offers_to_drop_the_slot_only_when_caught_up(self):
        self.sql(ORDERS)
        process = self.follow(SHOP, rows=1)
        self.sql(OUTAGE, "warehouse")
        self.sql("INSERT INTO orders VALUES (2)")
        out, err = self.stop(process)
        self.assertIn("has not caught up", err)
        self.assertIn(self.sql("SELECT slot_name FROM pg_replication_slots"), err)
        self.assertNotRegex(out + err, "pg_drop_replication_slot|every change")

        self.sql("ALTER TABLE orders DROP CONSTRAINT fail", "warehouse")
        process = self.follow(SHOP, rows=2)
        self.sql("INSERT INTO orders SELECT generate_series(3, 2000); CREATE TABLE late (id int PRIMARY KEY); INSERT INTO late VALUES (1)")
        out, err = self.stop(process)
        self.assertIn("has every change", out)
        self.assertIn("pg_drop_replication_slot", err)
        self.assertEqual((self.count(), self.count("late")), (2000, 1))

    def test_a_rewrite_just_before_the_signal_arrives_or_is_reported(self):
        self.sql(f"{ORDERS}; CREATE TABLE prices (id int PRIMARY KEY, cents int); INSERT INTO prices VALUES (1, 1)")
        rows = 1
        for number, pause in enumerate((0.02, 0.05, 0.11)):
            self.sql(f"INSERT INTO orders VALUES ({rows + 1})")
            process = self.follow(SHOP, "--json", rows=rows + 1)
            rows += 2
            # The first migration makes the source read the catalog just before the second.
            self.sql(f"ALTER TABLE orders ADD c{number} int; INSERT INTO orders VALUES ({rows}); SELECT pg_sleep({pause});"
                     f"ALTER TABLE prices ALTER cents TYPE bigint USING cents + 1;\n\\! kill -INT {process.pid}\n")
            result = json.loads(self.finish(process)[0])
            if result["caught_up"]:
                self.assertEqual(self.sql("TABLE prices", "warehouse"), self.sql("TABLE prices"))
            else:
                self.assertIn("has not caught up", str(result["warnings"]))

    def test_mysql_is_caught_up_only_if_the_source_confirms_it(self):
        mysql = MysqlServer.launch(self.addCleanup)
        mysql.sql(f"CREATE DATABASE shop; USE shop; {ORDERS}")
        self.env["MYSQL_PWD"] = PASSWORD
        source = f"mysql://sluice@127.0.0.1:{mysql.port}/shop"
        process = self.follow(source, "--json", rows=1)
        values = ",".join(f"({number})" for number in range(2, 2001))
        mysql.sql(f"INSERT INTO orders VALUES {values}; CREATE TABLE late (id int PRIMARY KEY); INSERT INTO late VALUES (1)", "shop")
        result = json.loads(self.stop(process)[0])
        self.assertEqual((result["caught_up"], result["warnings"]), (True, []))
        self.assertEqual((self.count(), self.count("late")), (2000, 1))

        mysql.sql("INSERT INTO orders VALUES (0)", "shop")
        process = self.follow(source, "--json", rows=2001)
        mysql.stop()
        result = json.loads(self.stop(process)[0])
        self.assertFalse(result["caught_up"])
        self.assertIn("has not caught up", result["warnings"][0])


if __name__ == "__main__":
    main()
