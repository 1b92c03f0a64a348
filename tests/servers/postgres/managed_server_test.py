# SPDX-License-Identifier: Apache-2.0
"""`sluice copy` on servers with timeouts, required TLS, a pooler or a standby, and from an old server."""
import re
import shutil
import signal
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.integration.copy.copy_case import CommandCase
from tests.support.certificates import write_certificate
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector_file
from tests.support.daemon import Daemon
from tests.support.pgbouncer import PgBouncer
from tests.support.postgres_server import DEBIAN, VERSION, Postgres, Standby
from tests.support.waiting import wait_for

SCHEMA = """CREATE TABLE items (id serial PRIMARY KEY, v text); INSERT INTO items (v) SELECT md5(n::text) FROM generate_series(1, 30000) n;
    CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY HASH (id); CREATE TABLE part PARTITION OF parts FOR VALUES WITH (MODULUS 1, REMAINDER 0);
    INSERT INTO parts VALUES (1);"""
LIMITS = {"statement_timeout": "'1s'", "lock_timeout": "'1ms'", "idle_in_transaction_session_timeout": "'5ms'",
          "default_transaction_read_only": "on", "default_transaction_isolation": "serializable"}
LIMITS |= {"idle_session_timeout": "'1s'"} if VERSION >= 14 else {}
LIMITS |= {"transaction_timeout": "'1s'"} if VERSION >= 17 else {}


class DebianPostgres(Postgres):
    version = DEBIAN


def as_owner(uri):
    return uri.replace("//postgres:", "//app:")


class ManagedCase(CommandCase):
    def server(self, **settings):
        """The user `app` owns the databases `shop` and `warehouse`, and is no superuser."""
        server = self.enterContext(Postgres(**settings))
        server.sql("postgres", f"""CREATE ROLE app LOGIN REPLICATION PASSWORD '{server.env["PGPASSWORD"]}';
                                   CREATE DATABASE shop OWNER app; CREATE DATABASE warehouse OWNER app""")
        server.sql(as_owner(server.uri("shop")), SCHEMA)
        return server

    def is_equal(self, source, target=None):
        return all(source.digest("shop", table) == (target or source).digest("warehouse", table) for table in ("items", "parts"))

    def mirror(self, source, target, **capture):
        return self.enterContext(Daemon(BUILD, {
            "capture": connector_file("capture", "postgres_cdc_source", 'topic = "t"', connection=source, tables=["*.*"],
                                      whole_transactions=True, **capture),
            "mirror": connector_file("mirror", "postgres_sink", 'topic = "t"', connection=target, mode="cdc", create_tables=True)}))


@unittest.skipIf(VERSION < 13, "the server is only a source")
class Managed(ManagedCase):
    def test_limits_of_a_role_break_no_copy_and_no_cut_over(self):
        server = self.server()
        server.sql("postgres", "".join(f"ALTER ROLE app SET {name} = {value};" for name, value in LIMITS.items()))
        source, target = as_owner(server.uri("shop")), as_owner(server.uri("warehouse"))
        self.copy(source, target)
        self.assertTrue(self.is_equal(server))
        server.sql("warehouse", "DROP TABLE items, parts")
        daemon = self.mirror(source, target)
        daemon.start()
        wait_for(lambda: self.is_equal(server), "the first copy")
        with ThreadPoolExecutor() as pool:
            pool.submit(server.sql, "warehouse", "BEGIN; LOCK TABLE items; SELECT pg_sleep(4); COMMIT")
            wait_for(lambda: server.sql("postgres", "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), "the lock")
            daemon.command("mirror", "verify", "capture", "mirror")
        daemon.command("mirror", "cutover", "capture", "mirror", "--yes")
        self.assertEqual(server.sql("warehouse", "INSERT INTO items (v) VALUES ('new') RETURNING id"), "30001")

    def test_a_user_who_owns_no_table_follows_the_hints(self):
        server = self.server()
        server.sql("shop", f"CREATE ROLE reader LOGIN REPLICATION PASSWORD '{server.env['PGPASSWORD']}'; GRANT SELECT ON items, parts, part TO reader")
        daemon = self.mirror(server.uri("shop").replace("//postgres:", "//reader:"), server.uri("warehouse")).start()

        def follow_hint(verb):
            server.sql("shop", wait_for(lambda: re.search(rf"run ({verb} PUBLICATION .*) as an admin", daemon.output("why", "capture")), verb)[1])
        follow_hint("CREATE")
        wait_for(lambda: self.is_equal(server), "the snapshot", tolerate=(Exception,))
        server.sql("shop", "CREATE TABLE later (id int PRIMARY KEY); INSERT INTO later VALUES (7); GRANT SELECT ON later TO reader")
        follow_hint("ALTER")
        wait_for(lambda: server.digest("shop", "later") == server.digest("warehouse", "later"), "the new table", tolerate=(Exception,))

    def test_required_tls(self):
        server = self.server()
        data = server.directory / "data"
        write_certificate(data / "server.crt", data / "server.key", "127.0.0.1")
        shutil.chown(data / "server.key", data.owner())
        (data / "pg_hba.conf").write_text("hostssl all all 127.0.0.1/32 scram-sha-256\n")
        server.settings["ssl"] = "on"
        server.restart()
        for options in ("", f"?sslmode=verify-full&sslrootcert={data}/server.crt"):
            self.copy(*(as_owner(server.uri(name)) + options for name in ("shop", "warehouse")), "--replace")
            self.assertTrue(self.is_equal(server))

    def test_poolers_on_both_sides(self):
        server = self.server()
        with PgBouncer(server, "session") as pooler:
            self.copy(pooler.uri("shop"), pooler.uri("warehouse"))
            self.assertTrue(self.is_equal(server))
        with PgBouncer(server, "transaction", default_pool_size=1) as pooler:
            report = self.mirror(pooler.uri("shop"), pooler.uri("warehouse")).output("doctor")
            self.assertEqual(len(re.findall("is a pooler in transaction", report)), 2, report)
            for name in ("shop", "warehouse"):
                self.assertEqual(server.sql(pooler.uri(name), "SELECT name FROM pg_settings WHERE source = 'session' AND name <> 'application_name' "
                                                              "AND setting <> reset_val"), "")

    def test_copy_from_a_standby(self):
        server = self.server()
        standby = self.enterContext(Standby(server))
        standby.catch_up()
        self.copy(as_owner(standby.uri("shop")), as_owner(server.uri("warehouse")))
        self.assertTrue(self.is_equal(server))

    def follows_a_standby(self, more_tables):
        server = self.server()
        owner = as_owner(server.uri("shop"))
        server.sql(owner, more_tables)
        standby = self.enterContext(Standby(server))
        standby.catch_up()
        arguments = as_owner(standby.uri("shop")), as_owner(server.uri("warehouse")), "--follow", "--source-option", "publication=moving"
        server.sql(owner, re.search("run (.*) on the primary", self.refusal(*arguments))[1])
        standby.catch_up()
        process = self.start(*arguments)
        for value in range(2):
            server.sql(owner, f"UPDATE items SET v = '{value}' WHERE id = 1")
            # A standby creates a slot when the primary logs its running transactions.
            wait_for(lambda: server.sql("shop", "SELECT pg_log_standby_snapshot()") and self.is_equal(server), "the rows")
        process.send_signal(signal.SIGINT)
        self.finish(process)

    @unittest.skipIf(VERSION < 16, "needs PostgreSQL 16")
    def test_follow_from_a_standby(self):
        self.follows_a_standby("")

    @unittest.skipIf(VERSION < 16, "needs PostgreSQL 16")
    def test_follow_from_a_standby_with_more_tables_than_a_hint_holds(self):
        self.follows_a_standby("".join(f"CREATE TABLE {'t' * 60}{number} (id int PRIMARY KEY);" for number in range(25)))


class OneTimeRead(ManagedCase):
    def test_detached_actions_need_no_publication(self):
        server = self.server()
        daemon = self.mirror(as_owner(server.uri("shop")), as_owner(server.uri("warehouse")), snapshot_only=True)
        daemon.start()
        results = {action: daemon.post(f"connectors/capture/actions/{action}", schema="public", name="items")
                   for action in ("schema", "sequences", "compare_describe")}
        self.assertEqual([column["name"] for column in results["schema"]["columns"]], ["id", "v"])
        self.assertIn("30000", str(results["sequences"]))
        self.assertEqual(len(results["compare_describe"]["columns"]), 2)
        self.assertEqual(server.sql("shop", "SELECT count(*) FROM pg_publication"), "0")

    def test_copy_between_versions(self):
        source, target = self.server(), self.enterContext(DebianPostgres())
        target.sql("postgres", "CREATE DATABASE warehouse")
        self.copy(as_owner(source.uri("shop")), target.uri("warehouse"))
        self.assertTrue(self.is_equal(source, target))


if __name__ == "__main__":
    main()
