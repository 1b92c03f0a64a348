# SPDX-License-Identifier: Apache-2.0
"""The PostgreSQL connectors in the real daemon, checked with psql. Usage: daemon_test.py BUILD_DIR [TEST...]"""
import shutil
import unittest

from tests.support.certificates import write_certificate
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector_file
from tests.support.daemon import Daemon
from tests.support.postgres_mirror import mirror_files, wait_until_equal
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for

ODD = '"Odd ""name""; ü"'
MOOD = "CREATE TYPE mood AS ENUM ('ok', 'so, so');"
COLUMNS = '''(id serial, "Big ""n""" bigint, wide numeric, f float8, r real, ts timestamp, tz timestamptz, d date, i interval, b bytea,
              a text[], grid int[], jb jsonb, j json, u uuid, m mood, ms mood[], "select" text, c char(3), bits bit(3), yes bool, p point)'''
ROWS = r"""
    (DEFAULT, 9223372036854775807, 123456789012345678901234567890.123456789012345678900, 0.1::float8 + 0.2, 1e-40,
     '2024-02-03 01:02:03.000004', '2024-02-03 01:02:03.5+05:45', '2024-02-03', '-1 year 2 days -3 seconds', '\x00ff5c0a',
     ARRAY['a,"b', NULL, 'NULL', ''], '[0:1][1:1]={{1},{2}}', '{"n": 1.10, "big": 123456789012345678901234567890}', '{"a":1,  "a":2}',
     gen_random_uuid(), 'so, so', '{ok}', E'\\N\t\r\n\\.''"🐘', 'a', '101', true, '(1,2)'),
    (DEFAULT, -9223372036854775808, 'NaN', 'NaN', '-Infinity', 'infinity', '-infinity', 'infinity', '0', '', '{}', '{}', 'null', '"x"',
     NULL, 'ok', '{}', '', '', '000', false, NULL),
    (DEFAULT, 0, 'Infinity', '-0', 3.4e38, '0044-03-15 12:00 BC', '20000-01-01 00:00+00', NULL, NULL, NULL, NULL, NULL, NULL, NULL,
     NULL, NULL, NULL, '__debezium_unavailable_value', NULL, NULL, NULL, NULL),
    (DEFAULT""" + ", NULL" * 21 + ")"
TOASTED = "(SELECT string_agg(md5(n::text), '') FROM generate_series(1, 500) n)"


class InTheDaemon(unittest.TestCase):
    def setUp(self):
        self.server = self.enterContext(Postgres())
        self.server.sql("postgres", "CREATE DATABASE shop; CREATE DATABASE mirror")

    def shop(self, script):
        return self.server.sql("shop", script)

    def polling_files(self, table):
        return {"poll": connector_file("poll", "postgres_source", 'topic = "polled"', connection=self.server.uri("shop"), table=table,
                                       cursor_columns=["id"], poll_interval="20ms"),
                "load": connector_file("load", "postgres_sink", 'topic = "polled"', connection=self.server.uri("mirror"),
                                       create_tables=True)}

    def test_values_survive_snapshot_stream_and_polling(self):
        tables = [ODD, "keyless"]
        self.server.sql("mirror", MOOD)
        self.shop(MOOD + "".join(f"CREATE TABLE {table} {COLUMNS};" for table in [*tables, "polled"]))
        self.shop(f"ALTER TABLE {ODD} ADD PRIMARY KEY (id); ALTER TABLE keyless REPLICA IDENTITY FULL")
        fill = "".join(f"INSERT INTO {table} VALUES {ROWS};" for table in [*tables, "polled"]) * 6  # enough rows for COPY
        self.shop(fill)
        lossy = "?options=-cDateStyle%3DSQL,DMY%20-cextra_float_digits%3D-3%20-cIntervalStyle%3Dsql_standard%20-cTimeZone%3DAsia/Kolkata"
        files = mirror_files(self.server, tables) | self.polling_files("polled")
        with Daemon(BUILD, {key: text.replace("/shop", "/shop" + lossy) for key, text in files.items()}) as sluice:
            sluice.spawn()
            wait_until_equal(self.server, [*tables, "polled"])
            self.shop(fill + "".join(f"UPDATE {t} SET yes = NOT yes WHERE id <= 8; DELETE FROM {t} WHERE id <= 4;" for t in tables))
            wait_until_equal(self.server, [*tables, "polled"])
        types = f"SELECT format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = '{ODD}'::regclass ORDER BY attnum"
        self.assertEqual(self.server.sql("mirror", types), self.shop(types))

    def test_toast_key_changes_truncate_new_columns_and_partitions(self):
        tables = ["docs", "twins", "parts", "emptied"]
        self.shop(f"""
            CREATE TABLE docs (id int PRIMARY KEY, n int, body text); INSERT INTO docs SELECT generate_series(1, 3), 0, {TOASTED};
            CREATE TABLE twins AS SELECT n, body FROM docs; ALTER TABLE twins REPLICA IDENTITY FULL;
            CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY RANGE (id);
            CREATE TABLE low PARTITION OF parts FOR VALUES FROM (0) TO (10); CREATE TABLE high PARTITION OF parts DEFAULT;
            INSERT INTO parts VALUES (1), (11); CREATE TABLE emptied (id int PRIMARY KEY)""")
        with Daemon(BUILD, mirror_files(self.server, tables, 'isolation = "process"')) as sluice:
            sluice.spawn()
            wait_until_equal(self.server, tables)
            self.server.restart()
            self.shop("""
                UPDATE docs SET n = 1; UPDATE docs SET id = 9 WHERE id = 1; DELETE FROM docs WHERE id = 2;
                ALTER TABLE docs ADD price numeric(6, 2); INSERT INTO docs VALUES (1, 1, NULL, 2.5);
                UPDATE twins SET n = 1 WHERE ctid = '(0,1)'; DELETE FROM twins WHERE ctid = '(0,2)';
                UPDATE parts SET id = 12 WHERE id = 1;
                BEGIN; INSERT INTO emptied VALUES (1); TRUNCATE emptied; INSERT INTO emptied VALUES (2); COMMIT;
                BEGIN; DELETE FROM docs; ROLLBACK""")
            wait_until_equal(self.server, tables)
            self.shop("ALTER TABLE twins ADD id serial PRIMARY KEY; UPDATE twins SET n = 5 WHERE id = 1")
            wait_until_equal(self.server, tables)

    def test_polling_into_inserts_is_exact_across_kills_and_a_server_crash(self):
        self.shop("CREATE TABLE polled (id serial PRIMARY KEY, n int)")
        with Daemon(BUILD, self.polling_files("polled")) as sluice:
            for attempt in range(4):
                sluice.kill()
                before = self.server.digest("mirror", "polled")
                self.shop("INSERT INTO polled (n) SELECT generate_series(1, 5000)")
                sluice.spawn()
                wait_for(lambda before=before: self.server.digest("mirror", "polled") != before, f"progress in run {attempt}")
            self.server.restart(crash=True)
            self.shop("INSERT INTO polled (n) VALUES (0)")
            wait_until_equal(self.server, ["polled"])

    def test_a_sink_never_overwrites_its_own_source(self):
        self.shop("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)")
        files = mirror_files(self.server, ["t"])
        with Daemon(BUILD, {key: text.replace("/mirror", "/shop") for key, text in files.items()}) as sluice:
            sluice.spawn()
            sluice.wait_for_log("refusing to overwrite")
        self.assertEqual(self.shop("TABLE t"), "1")

    def test_doctor_reports_wal_level_and_passwords_over_verified_tls(self):
        data = self.server.directory / "data"
        write_certificate(data / "server.crt", data / "server.key", "127.0.0.1")
        shutil.chown(data / "server.key", data.owner())
        self.server.settings.update(ssl="on", wal_level="replica")
        self.server.restart()
        uri = f"{self.server.uri('shop')}?sslmode=verify-full&sslrootcert={self.server.directory}/data/server.crt"
        with Daemon(BUILD, {"a": connector_file("a", "postgres_cdc_source", 'topic = "a"', connection=uri, tables=["t"]),
                            "b": connector_file("b", "postgres_sink", 'topic = "a"', connection=uri, password="revoked"),
                            "c": connector_file("c", "postgres_sink", 'topic = "a"', connection=self.server.uri("shop"), username="stranger")
                            + f'tls.ca_file = "{data}/server.crt"\n',
                            "d": connector_file("d", "postgres_sink", 'topic = "a"', connection=self.server.uri("shop"))
                            + "tls.enabled = true\n",
                            }) as sluice:
            report = sluice.output("doctor")
        self.assertIn("wal_level is replica", report)
        self.assertIn("password authentication failed", report)
        self.assertIn('failed for user "stranger"', report)
        self.assertIn("certificate verify failed", report)
        self.assertNotIn(self.server.env["PGPASSWORD"], report)


if __name__ == "__main__":
    main()
