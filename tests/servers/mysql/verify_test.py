# SPDX-License-Identifier: Apache-2.0
"""`sluice mirror verify` and `sluice mirror sequences` with MariaDB as the target."""
import json

from tests.servers.mysql.mirror_case import MysqlCase
from tests.servers.mysql.mirror_test import ARRAYS, TYPES, USER_TYPES, table_of
from tests.servers.postgres.database import repeating
from tests.servers.postgres.verify_test import MANY, VerifyCase, started
from tests.support.command_line import main


class Verify(MysqlCase, VerifyCase):
    def test_compares_every_type_of_the_type_map(self):
        long_values = [("text", "é" * 32), ("text", "é" * 31), ("bytea", r"\x" + "ff" * 64), ("bytea", r"\x" + "ff" * 63), ("real", "0.1"),
                       ("float8", "1e20"), ("json", '{"b":1,  "a":2}')]
        tables = {"items": TYPES, "arrays": ARRAYS, "others": long_values}
        job = started(self.job(USER_TYPES + "".join(table_of(*table) for table in tables.items()), tables), *tables)
        self.assert_finds(job)
        job.target("UPDATE items SET c5 = 0.3; UPDATE arrays SET c3 = '[true]'; UPDATE others SET c4 = 0.10000001")
        before = {name: report["repair"]["before"] for name, report in self.verify(job, *tables, "--repair", code=0).items()}
        self.assertEqual({name: (report["missing"], report["extra"]) for name, report in before.items()}, dict.fromkeys(tables, (1, 1)))

    def test_names_and_repairs_keys_while_writes_go_on(self):
        job = started(self.job(rf"""CREATE TABLE items (a int, "b`" text, n int, PRIMARY KEY (a, "b`"));
            INSERT INTO items SELECT 1, n, 0 FROM generate_series(1, {MANY}) n; INSERT INTO items VALUES (2, $$'\$$, 0), (2, 'a', 0), (2, 'a ', 0);
            CREATE SCHEMA sales; CREATE TABLE sales.t (id uuid, raw bytea, at timestamptz, n numeric, v text, PRIMARY KEY (id, raw, at, n));
            INSERT INTO sales.t SELECT repeat('a', 32)::uuid, '\x00', '2020-01-01 10:00:00.5Z', n / 10.0 FROM generate_series(1, 300) n""",
                               ("items", "sales.t")), "items", "sales.t")
        job.target("""UPDATE items SET n = 1 WHERE a = 2 AND `b``` NOT LIKE 'a%'; UPDATE items SET `b``` = 'A' WHERE `b``` = 'a';
                      UPDATE sales_t SET v = '' WHERE n = 29.9""")
        with repeating(job.source, lambda: """UPDATE items SET n = n + 1 WHERE a = 1 AND "b`" = '7'"""):
            self.assert_finds(job, items=["changed 2,'\\", "missing 2,a", "extra 2,A"],
                              **{"sales.t": [r"changed aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa,\x00,2020-01-01 10:00:00.5,29.9"]})
            self.assert_repairs(job, items="keys", **{"sales.t": "keys"})

    def test_a_target_that_someone_else_made(self):
        job = started(self.job("""CREATE TABLE items (id bigserial PRIMARY KEY, name text, code char(3), mood text, n numeric, bits bit(3), place point);
            INSERT INTO items VALUES (DEFAULT, repeat('é', 40), 'a', 'ok', 0.1, '001'); SELECT setval('items_id_seq', 50)""",
                               target="""CREATE TABLE items (ID BIGINT UNSIGNED AUTO_INCREMENT PRIMARY KEY, name TEXT CHARSET latin1,
                                         code CHAR(3), mood ENUM('ok'), n FLOAT, bits BIT(3), place TEXT)"""), "items")
        self.assert_finds(job)

        def sequence():
            row, = job.daemon.run_json("mirror", "sequences", "capture", "mirror")["sequences"]
            return row["result"], row["before"], row["after"]

        self.assertEqual(sequence(), ("set", 1, 50))
        job.target("ALTER TABLE items AUTO_INCREMENT = 100")
        self.assertEqual(sequence(), ("kept", 99, 99))
        job.source("INSERT INTO items DEFAULT VALUES")
        self.assert_finds(job)
        job.target("ALTER TABLE items MODIFY place POINT")
        report = self.verify(job, code=1)["items"]
        self.assertEqual(report["result"], "not_compared")
        self.assertRegex(json.dumps(report["skipped_columns"]), '"place".*cannot be compared')


if __name__ == "__main__":
    main()
