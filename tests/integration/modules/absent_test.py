# SPDX-License-Identifier: Apache-2.0
"""The program that the quickstart builds: it runs a job, and explains each feature that it lacks."""
import re
import unittest

from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import ApiError, Daemon
from tests.support.postgres_mirror import mirror_files
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for

CONFIG_INVALID = 5


class SmallDaemon(Daemon):
    program = BUILD / "bin/sluice-without-modules"


class WithoutModules(unittest.TestCase):
    def assert_needs(self, module, text):
        self.assertIn(f"needs the module `{module}`", text)
        self.assertIn("cmake --build --preset release --target product", text)

    def test_runs_a_job_that_the_full_program_continues(self):
        def numbers(count):
            return connector("numbers", "random_source", "s/t", config=f"count = {count}")

        drain = connector("drain", "null_sink", "s/t", 'input_format = "raw"\noutput_format = "raw"')
        small = self.enterContext(SmallDaemon(BUILD, {"numbers": numbers(5), "drain": drain})).start()
        wait_for(lambda: small.delivered("drain") == 5, "five records")
        self.assertNotIn("module", small.cli("status"))
        with self.assertRaises(ApiError) as refused:
            small.get("groups")
        self.assert_needs("kafka_api", str(refused.exception))
        self.assertEqual(small.stop(), 0, small.log())

        full = Daemon(BUILD, {"numbers": numbers(8)}, root=small.root)
        self.addCleanup(full.kill)
        full.start()
        wait_for(lambda: full.delivered("drain") == 8, "three more records")
        self.assertEqual(full.get("groups")["groups"], [])

    def test_lists_the_commands_of_the_full_program(self):
        daemons = [self.enterContext(kind(BUILD)) for kind in (SmallDaemon, Daemon)]
        for words in [], ["import"]:
            small, full = (set(re.findall(r"^  ([a-z]+)  ", daemon.cli(*words, "--help"), re.MULTILINE)) for daemon in daemons)
            self.assertGreaterEqual(len(full), 3)
            self.assertEqual(small, full)

    def test_a_command_names_its_module(self):
        daemon = self.enterContext(SmallDaemon(BUILD))
        for command, module in [("bench log --scale 1", "bench"), ("mirror verify top status", "mirror"), ("mirror --help", "mirror"),
                                ("migrate", "kafka_backend"), ("group list --json", "kafka_api"), ("import kafka --from 127.0.0.1:1", "kafka_api"),
                                ("import registry", "registry"), ("import connect a.json", "connect")]:
            with self.subTest(command):
                self.assert_needs(module, daemon.cli(*command.split(), code=1))

    def test_a_table_of_the_daemon_is_refused_before_any_data_is_written(self):
        address = 'address = "127.0.0.1:0"'
        for table, module in [(f"[kafka_api]\n{address}", "kafka_api"), (f"[registry_api]\n{address}", "registry"),
                              (f"[connect_api]\n{address}", "connect"), ('[backend]\ntype = "kafka"\nbrokers = ["127.0.0.1:1"]', "kafka_backend")]:
            with self.subTest(module), SmallDaemon(BUILD, settings=table) as daemon:
                for command in "check", "run", "restore --in-place":
                    self.assert_needs(module, daemon.cli(*command.split(), code=CONFIG_INVALID))
                self.assertFalse(daemon.data.exists())

    def test_a_setting_of_a_connector_names_its_module(self):
        for setting, module in [('input_format = "csv"', "formats"), ('output_key_format = {type = "avro", schema = "a.avsc"}', "formats"),
                                ('input_format = "org.apache.kafka.connect.json.JsonConverter"', "connect"),
                                ('transforms = [{type = "RegexRouter"}]', "connect"), ('transforms = [{type = "route_outbox"}]', "formats"),
                                ("request_snapshots = true", "mirror"), ('verify = {interval = "1d"}', "mirror")]:
            with self.subTest(setting), SmallDaemon(BUILD, {"drain": connector("drain", "null_sink", "s/t", setting)}) as daemon:
                self.assert_needs(module, daemon.cli("check", code=CONFIG_INVALID))

    def test_a_mistyped_format_gets_a_suggestion(self):
        daemon = self.enterContext(SmallDaemon(BUILD, {"drain": connector("drain", "null_sink", "s/t", 'input_format = "jsno"')}))
        self.assertRegex(daemon.cli("check", code=CONFIG_INVALID), r'unknown format "jsno".*json')

    def test_a_mirror_says_that_its_tables_are_not_watched(self):
        server = self.enterContext(Postgres())
        server.sql("postgres", "CREATE DATABASE shop; CREATE DATABASE mirror")
        server.sql("shop", "CREATE TABLE items (id int PRIMARY KEY); INSERT INTO items VALUES (1)")
        daemon = self.enterContext(SmallDaemon(BUILD, mirror_files(server, ["public.items"]))).start()
        wait_for(lambda: server.digest("mirror", "items") == server.digest("shop", "items"), "the row")
        wait_for(lambda: "module.absent" in str(daemon.status("mirror")["conditions"]), "the condition")
        self.assert_needs("mirror", daemon.output("why", "mirror"))


if __name__ == "__main__":
    main()
