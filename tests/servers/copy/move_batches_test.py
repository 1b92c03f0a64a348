# SPDX-License-Identifier: Apache-2.0
"""A move sends its statements together, on several connections, and runs pg_dump seldom."""
import shutil

from tests.servers.copy.move_case import NEW, OLD, MoveCase
from tests.support.command_line import main
from tests.support.faulty_proxy import FaultyProxy
from tests.support.postgres_server import HostedPostgres, program
from tests.support.waiting import wait_for

TABLE = "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1);"
# Each build at the target waits until the sequence `gate` is positive.
LARGE = """CREATE FUNCTION gate(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS
        'BEGIN WHILE $1 = 1 AND nextval(to_regclass(''public.gate'')) < 0 LOOP PERFORM pg_sleep(0.05); END LOOP; RETURN $1; END';
    CREATE TABLE a WITH (fillfactor = 10) AS SELECT n AS id, repeat('x', 900) AS v FROM generate_series(1, 600) n;
    CREATE TABLE b WITH (fillfactor = 10) AS TABLE a; ALTER TABLE a ADD UNIQUE (id); ALTER TABLE b ADD UNIQUE (id), ADD FOREIGN KEY (id) REFERENCES a (id);
    ALTER TABLE a ADD FOREIGN KEY (id) REFERENCES b (id); CREATE INDEX one ON a (gate(id)); COMMENT ON INDEX one IS 'first';
    CREATE INDEX two ON a (gate(id), id); CREATE INDEX three ON b (gate(id))"""


class Batches(MoveCase):
    def test_round_trips_do_not_follow_objects(self):
        self.old(TABLE + "".join(f"CREATE INDEX ON t ((id + {n})); ALTER TABLE t ADD FOREIGN KEY (id) REFERENCES t;" for n in range(250)))
        self.old("SELECT lo_from_bytea(0, convert_to(repeat('x', n * 10), 'UTF8')) FROM generate_series(0, 500) n")
        self.write("bin/pg_dump", f"""#!/bin/sh
            [ "$1" = --version ] && exec echo 99
            echo run >> {self.root}/runs; exec {program("pg_dump")} "$@"\n""")
        (self.root / "bin/pg_dump").chmod(0o755)
        self.env["PATH"] = f"{self.root}/bin:{self.env['PATH']}"
        with FaultyProxy(round_trip_ms=2) as proxy:
            server = f"postgres://app@127.0.0.1:{proxy.route(int(self.postgres.env['PGPORT']))}"
            self.assertEqual(self.copy(f"{server}/shop", f"{server}/warehouse", "--with-schema")["not_carried_over"], [])
            self.assertLess(proxy.trips, 1000, "fewer than the objects")
        self.assertEqual((self.root / "runs").read_text().count("run"), 3)
        self.assert_moved("SELECT oid, md5(lo_get(oid)) FROM pg_largeobject_metadata ORDER BY 1")

    def test_indexes_are_built_on_several_connections(self):
        self.old(LARGE)
        self.new("CREATE SEQUENCE gate MINVALUE -100000")
        process = self.start(OLD, NEW, "--with-schema", "--jobs", "3")
        wait_for(lambda: self.sql("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'") == "3", "three builds", seconds=120)
        self.new("SELECT setval('gate', 1)")
        self.finish(process)
        self.new("DROP SEQUENCE gate")
        self.assert_moved()

    def test_refused_connections_are_done_without(self):
        self.old(LARGE.replace("gate(id)", "abs(id)") + "; CREATE INDEX ON b (id)" * 6)
        self.sql("ALTER DATABASE warehouse CONNECTION LIMIT 3")
        self.assertEqual(self.copy(OLD, NEW, "--with-schema", "--jobs", "8")["warnings"], [])
        self.assert_moved()

    def test_an_error_names_its_statement_and_spares_the_others(self):
        self.old(TABLE + "CREATE INDEX a ON t (id); CREATE INDEX b ON t (id); CREATE INDEX c ON t (id)")
        self.new("CREATE SEQUENCE b")
        self.assertIn("INDEX public.b failed", self.finish(self.start(OLD, NEW, "--with-schema"), code=1)[1])
        self.assertEqual(self.new("DROP SEQUENCE b; SELECT to_regclass('a'), to_regclass('c')"), "a|c")
        self.sql("REVOKE ALL ON LANGUAGE plpgsql FROM PUBLIC", "warehouse")
        self.copy(OLD, NEW, "--with-schema")
        self.assertEqual(self.new("SELECT indexname FROM pg_indexes WHERE indexname = 'b'"), "b")

    def test_pg_dump_finds_a_relative_ca_file(self):
        server = self.enterContext(HostedPostgres())
        shutil.copy(server.ca, self.root / "ca.pem")
        url = server.create_database("shop").partition("?")[0]
        self.old(TABLE)
        self.copy(OLD, url + "?sslmode=verify-full&sslrootcert=./ca.pem", "--with-schema")
        self.assertEqual(server.sql("shop", "TABLE t"), "1")


if __name__ == "__main__":
    main()
