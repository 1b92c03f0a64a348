# SPDX-License-Identifier: Apache-2.0
"""mysql_sink and mysql_source against MariaDB, checked with the mariadb client."""
import getpass
import json

from tests.servers.mirror_source import check_mirror
from tests.support import catalogue, server
from tests.support.catalogue import PASSWORD, run, timed


class Server(server.Server):
    def prepare(self):
        # A starting server deletes the temporary tables of any other server in its tmpdir.
        self.options = ["--no-defaults", f"--datadir={self.directory}/data", "--skip-name-resolve", "--innodb-log-file-size=48M",
                        f"--tmpdir={self.directory}"]
        run("mariadb-install-db", *self.options, "--skip-test-db", "--auth-root-authentication-method=socket",
            f"--auth-root-socket-user={getpass.getuser()}")

    def command(self):
        # The sink must not depend on the server's character set, SQL mode or time zone.
        return ["/usr/sbin/mariadbd", *self.options, f"--user={getpass.getuser()}", "--bind-address=127.0.0.1", f"--port={self.port}",
                f"--socket={self.directory}/socket", f"--ssl-ca={self.tls.ca}", f"--ssl-cert={self.tls.cert}", f"--ssl-key={self.tls.key}",
                "--character-set-server=latin1", "--skip-character-set-client-handshake", "--sql-mode=NO_BACKSLASH_ESCAPES",
                "--default-time-zone=+05:00", "--max-allowed-packet=4M"]

    def sql(self, script):
        return run("mariadb", "--no-defaults", f"--socket={self.directory}/socket", "--skip-ssl", "--local-infile", "--raw", "-NB",
                   stdin=f"SET NAMES utf8mb4, sql_mode = ''; {script}").splitlines()

    def probe(self):
        self.sql("SELECT 1")

    def provision(self):
        self.sql(f"GRANT ALL ON *.* TO sluice IDENTIFIED BY '{PASSWORD}'; GRANT ALL ON *.* TO certified IDENTIFIED BY '{PASSWORD}' REQUIRE X509")


class Sink(catalogue.SinkCase):
    plugin, bulk_client, duplicates = "mysql_sink", "`LOAD DATA LOCAL`", False

    def sql(self, script):
        return self.server.sql(f"USE {self.name}; {script}")

    def select(self, columns, table="t"):
        return [json.loads(line) for line in self.sql(f"SELECT JSON_ARRAY({columns}) FROM {table}")]

    def create(self, columns="row_id BIGINT AUTO_INCREMENT PRIMARY KEY, id BIGINT, text VARCHAR(200)"):
        self.server.sql(f"CREATE DATABASE {self.name} CHARSET utf8mb4; CREATE TABLE {self.name}.t ({columns})")
        return {"host": "127.0.0.1", "port": self.server.port, "user": "sluice", "password": PASSWORD, "database": self.name, "table": "t"}

    def with_tls(self, settings, ca):
        tls = self.server.tls
        return settings | {"user": "certified", "tls": {"enabled": True, "ca_file": ca, "cert_file": tls.client_cert, "key_file": tls.client_key}}

    def read(self):
        return [{"id": number, "text": text} for number, text in self.select("id, text")]

    def bulk(self, rows):
        path = self.server.directory / "rows.tsv"
        path.write_text("".join(f"{row['id']}\t{row['text']}\n" for row in rows))
        return timed(lambda: self.sql(f"LOAD DATA LOCAL INFILE '{path}' INTO TABLE t (id, text)"))

    def write(self, *rows):
        self.deliver([{"payload": row if isinstance(row, str) else json.dumps(row)} for row in rows])

    def test_conformance(self):
        settings = self.create() | {"payload_column": "body"}
        self.gtest("mysql_sink_server_test", SLUICE_TEST_CONFIG=json.dumps(settings))
        self.gtest("mysql_sink_server_test", "--gtest_filter=*Cancel", SLUICE_TEST_CONFIG=json.dumps(self.with_tls(settings, self.server.tls.ca)))

    def test_values_survive_and_bad_ones_are_rejected_alone(self):
        self.connect(self.create("n BIGINT UNSIGNED, d DECIMAL(30, 2), s VARCHAR(9), j JSON, at DATETIME(6), narrow TEXT CHARSET utf8mb3, "
                                 "e ENUM('a'), b BIT(4), g INT AS (1)"))
        good = ('\ufeff{"N": 18446744073709551615, "d": 12345678901234567890.10, "s": "😀\\u0000\\\\\'", "j": {"a": [1]}, '
                '"at": "2044-03-01T01:00:00.25+02:00", "b": "101", "g": 5}\r\n')
        bad = ["", "[]", "{}", '{"n": 1, "N": 2}', '{"d": 1e999}', {"n": -1}, {"n": "1 OR 1"}, {"n": "NaN"}, {"s": "x" * 10}, {"j": "{"},
               {"narrow": "😀"}, {"e": "b"}, {"at": "2026-02-30T00:00:00Z"}, {"at": 1701011212}, {"`) --": 1}]
        self.write(*(row for one in bad for row in (one, good)))
        self.assertEqual(self.select("n, CONCAT(d), s, j, at, b + 0"),
                         [[2**64 - 1, "12345678901234567890.10", "😀\0\\'", {"a": [1]}, "2044-02-29 23:00:00.250000", 5]] * len(bad))
        self.assertEqual(self.dead_lettered(), len(bad))
        self.sql("ALTER TABLE t ADD added INT")
        self.write({"added": 1})
        self.assertIn([1], self.select("added"))

    def test_converted_bytes_are_decoded_and_base64_is_reported(self):
        self.connect(self.create("id INT PRIMARY KEY, raw BLOB"))
        converted = {"payload": json.dumps({"id": 1, "raw": "\\x00ff"}), "headers": [{"name": "sluice.values", "value": "postgres_text"}]}
        self.deliver([converted, {"payload": json.dumps({"id": 2, "raw": "\\x00"})}])
        self.assertEqual(self.select("id, HEX(raw)"), [[1, "00FF"], [2, "5C783030"]])
        self.assertNotIn("mysql.base64", str(self.status()["conditions"]))
        self.write({"id": 3, "raw": "AP8="})
        self.wait_for_error("connect_types")

    def test_large_rows_and_a_closed_connection_over_tls(self):
        self.connect(self.with_tls(self.create("body LONGBLOB"), self.server.tls.ca) | {"payload_column": "body"})
        self.write("x" * 2_000_000)
        self.sql("KILL USER certified")
        self.write("y")
        self.assertEqual((self.select("LENGTH(body)"), self.status()["retries"]), ([[2_000_000], [1]], 0), self.daemon.latest_log())

    def test_upsert(self):
        self.connect(self.create("id BIGINT AUTO_INCREMENT PRIMARY KEY, mail VARCHAR(9) UNIQUE, n INT") | {"mode": "upsert"})
        self.write({"id": 0, "mail": "a", "n": 1}, {"id": 0, "n": 2}, {"id": 1, "mail": "a", "n": 3}, {"id": 2**53}, {"id": 2**53 + 1}, {"n": 4})
        self.deliver([{"key": "5", "payload": '{"n": 5}'}, {"key": json.dumps({"id": 2**53}), "payload": None}, {"key": "abc", "payload": None}])
        self.assertCountEqual(self.select("id, mail, n"), [[0, "a", 2], [5, None, 5], [2**53 + 1, None, None]])
        self.assertEqual(self.dead_lettered(), 3)
        self.assertIn("same value in a unique index", self.daemon.command("dlq", "list", self.name, "--json"))

    def test_key_names_ignore_case_and_null_keys_are_rejected(self):
        self.connect(self.create("id INT UNIQUE, n INT") | {"mode": "upsert", "key_columns": ["id"]})
        self.deliver([{"key": '{"ID": 1}', "payload": '{"n": 1}'}, {"payload": '{"Id": 2, "n": 2}'}, {"payload": '{"id": null, "n": 3}'}])
        self.assertCountEqual(self.select("id, n"), [[1, 1], [2, 2]])
        self.assertEqual(self.dead_lettered(), 1)

    def test_upsert_without_a_required_column_is_dead_lettered(self):
        self.connect(self.create("id INT PRIMARY KEY, name TEXT NOT NULL, n INT") | {"mode": "upsert"})
        self.write({"id": 1, "name": "a", "n": 1}, {"id": 1, "n": 2})
        self.assertEqual(self.select("id, name, n"), [[1, "a", 1]])
        self.assertIn("doesn't have a default value", self.daemon.command("dlq", "list", self.name, "--json"))

    def test_waits_for_a_usable_table(self):
        self.send([{"id": 1, "text": "a"}])
        self.connect(self.create() | {"table": None, "mode": "upsert", "key_columns": ["id"]})
        for error, fix in (("1146", "CREATE TABLE data (id INT, text TEXT) ENGINE=MyISAM"), ("not a transactional", "ALTER TABLE data ENGINE=InnoDB"),
                           ("no unique index", "ALTER TABLE data ADD UNIQUE (id)")):
            self.wait_for_error(error)
            self.assertEqual(self.progress(), 0)
            self.sql(fix)
        self.wait(self.progress, "the row")
        self.assertEqual(self.select("id, text", "data"), [[1, "a"]])
        self.sql("UPDATE sluice_offsets SET next_offset = 0")
        self.send([{"id": 2, "text": "b"}])
        self.wait_for_error("lost committed records")

    def test_mirrors_postgres(self):
        settings = self.create() | {"table": None}
        self.sql("CREATE TABLE items (id BIGINT PRIMARY KEY, `a.b``c` TEXT, big TEXT, price DECIMAL(30, 2), ok BOOL, at DATETIME(6), raw BLOB);"
                 "CREATE TABLE notes (body TEXT, weight FLOAT); INSERT INTO items (id) VALUES (99)")
        postgres = check_mirror(self, settings, lambda table, columns: self.select(",".join(f"`{c.replace('`', '``')}`" for c in columns), table))
        self.assertIn(["12345678901234567890.10", 1, "2044-02-03 01:02:03.500000", "00FF27"], self.select("CONCAT(price), ok, at, HEX(raw)", "items"))
        postgres.sql("postgres", "ALTER TABLE items ADD added text; UPDATE items SET added = 'new' WHERE id = 2")
        self.wait_for_error("no column `added`")
        self.sql("ALTER TABLE items ADD added VARCHAR(9) UNIQUE, ADD extra INT NOT NULL")
        self.wait_for_error("1364")
        self.sql("ALTER TABLE items DROP extra")
        self.wait(lambda: ["new"] in self.select("added", "items"), "the added column")
        self.wait_for_error("ignores case")


class Source(catalogue.SourceCase):
    plugin, duplicates = "mysql_source", False
    sql, with_tls = Sink.sql, Sink.with_tls

    def create(self):
        return Sink.create(self, "row_id BIGINT AUTO_INCREMENT PRIMARY KEY, id BIGINT, text TEXT") | {"cursor_columns": ["row_id"], "poll_interval": "50ms"}

    def send(self, rows):
        self.sql("INSERT INTO t (id, text) VALUES " + ", ".join(f"({row['id']}, X'{row['text'].encode().hex()}')" for row in rows))

    def row(self, record):
        return {name: value for name, value in super().row(record).items() if name != "row_id"}
