# SPDX-License-Identifier: Apache-2.0
"""Routine work at a MySQL source costs mysql_sink no copy and no scans, and changes no value."""
from tests.servers.mysql_cdc.job import CaptureCase, separate_mysql
from tests.support.command_line import main


def numbers(count):
    return f"WITH RECURSIVE n (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM n WHERE n < {count})"


def scanned_rows(job):
    return int(job.target("SHOW GLOBAL STATUS LIKE 'Handler_read_rnd_next'")[0][1])


class RoutineWork(CaptureCase):
    into_mysql = whole_transactions = True

    def test_a_bulk_update_without_a_key_does_not_scan_for_each_row(self):
        job = self.mirror(f"CREATE TABLE items (n INT, v VARCHAR(200), note TEXT); INSERT INTO items {numbers(900)} SELECT n, 'a', 'b' FROM n")
        job.converges("items")
        before = scanned_rows(job)
        job.source("UPDATE items SET v = 'b' WHERE n > 450")
        job.settle()
        self.assertLess(scanned_rows(job) - before, 100_000)  # a scan for each row would read 300,000
        job.source("ALTER TABLE items MODIFY n TEXT; DELETE FROM items WHERE n = '1'")
        job.converges("items")
        job.no_complaints()

    def test_cascades_use_an_index_and_defaults_need_no_copy(self):
        job = self.mirror("""
            CREATE TABLE top (id BINARY(2) PRIMARY KEY); INSERT INTO top VALUES (x'00ff'), (x'2727');
            CREATE TABLE middle (id VARCHAR(9) PRIMARY KEY, top BINARY(2), up VARCHAR(9),
                                 FOREIGN KEY (top) REFERENCES top (id) ON DELETE CASCADE, FOREIGN KEY (up) REFERENCES middle (id) ON DELETE CASCADE);
            INSERT INTO middle VALUES ('Ann', x'00ff', NULL), ('b''', x'2727', 'ANN'), ('c', x'2727', NULL);
            CREATE TABLE items (id INT PRIMARY KEY, middle VARCHAR(9), FOREIGN KEY (middle) REFERENCES middle (id) ON DELETE SET NULL);
            INSERT INTO items VALUES (1, 'ann'), (2, 'B'''), (3, 'c')""", mirror_protocol=3)
        job.converges("middle", "items")
        job.source("""DELETE FROM top WHERE id = x'00ff';
                      ALTER TABLE items ADD n DECIMAL(4, 2) DEFAULT 1.5, ADD v VARCHAR(9) DEFAULT 'a''\\\\', ADD day DATE DEFAULT '2024-02-29'""")
        job.converges("middle", "items")
        self.assertEqual([job.snapshots(table) for table in ("middle", "items")], [1, 1])
        self.assertRegex(job.target("SHOW CREATE TABLE middle")[0][1], "KEY `sluice_index_")
        self.assertNotIn("DEFAULT '", job.target("SHOW CREATE TABLE items")[0][1])
        job.no_complaints()

    def test_a_cascade_ignores_the_collation_and_automatic_timestamps_of_the_target(self):
        items = "CREATE TABLE items (id INT PRIMARY KEY, owner VARCHAR(9) {}, at DATETIME ON UPDATE CURRENT_TIMESTAMP {})"
        job = self.job("CREATE TABLE owners (id VARCHAR(9) COLLATE utf8mb4_bin PRIMARY KEY); INSERT INTO owners VALUES ('a'), ('A');" +
                       items.format("COLLATE utf8mb4_bin", ", FOREIGN KEY (owner) REFERENCES owners (id) ON DELETE SET NULL") +
                       "; INSERT INTO items VALUES (1, 'a', '2020-01-01'), (2, 'A', '2020-01-01')", mirror_protocol=3)
        job.target(items.format("COLLATE utf8mb4_general_ci", ""))
        job.start().converges("items")
        job.source("DELETE FROM owners WHERE id = 'a'")
        job.converges("items")
        self.assertEqual(job.snapshots("items"), 1)


class RoutineWorkIntoMysql(RoutineWork):
    mysql_target = staticmethod(separate_mysql)

    def test_doubles_in_json_keep_their_last_digit(self):
        job = self.mirror(f"""CREATE TABLE items (id INT PRIMARY KEY, j JSON);
                              INSERT INTO items {numbers(200)} SELECT n, JSON_OBJECT('a "b"', JSON_ARRAY(1, SQRT(n), EXP(n))) FROM n""",
                          server=separate_mysql())
        job.converges("items")
        job.source("UPDATE items SET j = CAST(SQRT(id) AS JSON) WHERE id < 50")
        job.converges("items")


if __name__ == "__main__":
    main()
