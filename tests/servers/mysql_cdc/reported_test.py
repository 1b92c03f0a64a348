# SPDX-License-Identifier: Apache-2.0
"""Situations that users have reported for other change capture tools. Each case names its reports."""
from tests.servers.mysql_cdc.job import THREE_ITEMS, CaptureCase, into_mysql_too
from tests.support.command_line import main
from tests.support.mysql_server import FLAVOR

MARIADB = FLAVOR == "mariadb"


class Reported(CaptureCase):
    def streams(self, job, script, *tables):
        """The changes arrive without another snapshot, and `mirror verify` finds no difference."""
        before = [job.snapshots(table) for table in tables]
        job.source(script)
        job.settle()
        self.assertEqual(job.complaints(), [])
        self.assertNotIn("not compared", job.verify())
        self.assertEqual([job.snapshots(table) for table in tables], before)


@into_mysql_too
class Rows(Reported):
    def test_unusual_keys(self):
        """github/gh-ost#909 and #1480, apache/flink-cdc#2676 and #1709, PeerDB-io/peerdb#4553"""
        invisible = "(id INT AUTO_INCREMENT PRIMARY KEY INVISIBLE, v INT)" if MARIADB else "(v INT)"
        job = self.mirror(f"""
            CREATE TABLE padded (id BINARY(16) PRIMARY KEY, v INT); INSERT INTO padded VALUES (X'ECBC20', 0), (X'ECBC', 0), (X'5C27', 0);
            CREATE TABLE bits (id BIGINT, b BIT(1), v INT, PRIMARY KEY (id, b)); INSERT INTO bits VALUES (1, 1, 0), (1, 0, 0), (2, 1, 0);
            CREATE TABLE cased (`key` VARCHAR(9) COLLATE utf8mb4_general_ci PRIMARY KEY, v INT);
            INSERT INTO cased VALUES ('0000', 0), ('aaaa', 0), ('Bbbb', 0), ('cccc', 0), ('ZZZZ', 0), ('_', 0), ('é', 0);
            {'' if MARIADB else 'SET sql_generate_invisible_primary_key = ON;'}
            CREATE TABLE hidden {invisible}; INSERT INTO hidden VALUES (0), (0), (0)""", snapshot_chunk_rows=2)
        tables = ("padded", "bits", "cased", "hidden")
        self.streams(job, "".join(f"UPDATE {table} SET v = 1 LIMIT 2; DELETE FROM {table} LIMIT 1;" for table in tables)
                     + "UPDATE cased SET `key` = UPPER(`key`) WHERE v = 1", *tables)
        self.assertEqual([job.target(f"SELECT count(*) FROM {table}")[0][0] for table in tables], [2, 2, 6, 2])

    def test_unusual_values(self):
        """go-mysql-org/go-mysql#1118, debezium/debezium#7565, zendesk/maxwell#722, shyiko/mysql-binlog-connector-java#170 and #301"""
        insert = r"""INSERT INTO items VALUES (%d, 2041, 4294967295, -1, 'a\\', '(x),😀', '{"bitrate": {"": 0}, "a": "0123456789", "z": 1}');"""
        job = self.mirror(r"""CREATE TABLE items (id INT PRIMARY KEY, y YEAR, u INT UNSIGNED, s INT, e ENUM('', 'a,b', 'a\\'), f SET('(x)', '😀'),
                              j JSON NOT NULL);""" + insert % 1)
        self.streams(job, insert % 2 + "UPDATE items SET j = JSON_REMOVE(JSON_SET(j, '$.a', 'x'), '$.z') WHERE id = 2;"
                     + "INSERT IGNORE INTO items (id) VALUES (3)" * (not MARIADB), "items")
        self.assertEqual(job.target("SELECT u, s, e, f FROM items WHERE id < 3"), [(4294967295, -1, "a\\", "(x),😀")] * 2)


class Log(Reported):
    def test_statements_that_break_other_parsers(self):
        """airbytehq/airbyte#50865, #9196 and #14745, debezium/debezium#214, zendesk/maxwell#2166, PeerDB-io/peerdb#3932"""
        job = self.mirror(THREE_ITEMS + "ALTER TABLE items ADD p INT, ADD CONSTRAINT fk FOREIGN KEY (p) REFERENCES other (id)", cascades="ignore")
        self.streams(job, f"""
            CREATE USER {job.name} IDENTIFIED BY 'a'; ALTER USER {job.name} IDENTIFIED BY 'b' {'' if MARIADB else 'RETAIN CURRENT PASSWORD'};
            flush table; ANALYZE TABLE items; CREATE PROCEDURE p() BEGIN DROP TABLE items; END;
            CREATE TABLE days (id INT, day DATE NOT NULL DEFAULT (curdate()), PRIMARY KEY (id) USING BTREE); INSERT INTO days (id) VALUES (1);
            ALTER TABLE items drop column `p`, drop index `fk`, drop foreign key `fk`;
            ALTER TABLE items CHANGE v v VARCHAR(32) DEFAULT _UTF8MB4'' COMMENT 'name'; INSERT INTO items (id) VALUES (4)""", "items")
        job.converges("items", "days")

    def test_an_event_above_16_mib(self):
        """krowinski/php-mysql-replication#45"""
        job = self.mirror("CREATE TABLE items (id INT PRIMARY KEY, body LONGBLOB, v INT)", exclude_columns=["items.body"])
        self.streams(job, "INSERT INTO items VALUES (1, REPEAT('x', 10000000), 0); UPDATE items SET v = 1", "items")
        job.converges("items", without=["body"])

    def test_a_partial_update_of_json(self):
        """zendesk/maxwell#1290, apache/flink-cdc#3148"""
        job = self.mirror("CREATE TABLE items (id INT PRIMARY KEY, j JSON); INSERT INTO items VALUES (1, JSON_OBJECT('a', 1, 'b', REPEAT('x', 99)))")
        job.source("SET binlog_row_value_options = PARTIAL_JSON;" * (not MARIADB) + "UPDATE items SET j = JSON_SET(j, '$.a', 2)")
        job.converges("items")


if __name__ == "__main__":
    main()
