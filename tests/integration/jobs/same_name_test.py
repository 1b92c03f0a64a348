# SPDX-License-Identifier: Apache-2.0
"""Two daemons run a job of the same name against one PostgreSQL database."""
import unittest

from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector_file
from tests.support.daemon import Daemon
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for


class SameName(unittest.TestCase):
    def setUp(self):
        self.server = self.enterContext(Postgres(max_prepared_transactions="1", max_replication_slots="2"))
        self.server.sql("postgres", "CREATE DATABASE shop; CREATE DATABASE one; CREATE DATABASE two")
        self.sql("CREATE TABLE t (id serial PRIMARY KEY); CREATE TABLE u (id int PRIMARY KEY); INSERT INTO t DEFAULT VALUES")
        self.first, self.second = (self.enterContext(Daemon(BUILD)) for _ in range(2))
        self.deploy('tables = ["t"]', 'tables = ["t", "u"]')

    def sql(self, script):
        return self.server.sql("shop", script)

    def job(self, target, settings):
        return (f'[source]\nplugin = "postgres_cdc_source"\nconnection = "{self.server.uri("shop")}"\n{settings}\n'
                f'[sink]\nplugin = "postgres_sink"\nconnection = "{self.server.uri(target)}"\n')

    def connector(self, **settings):
        return connector_file("orders", "postgres_cdc_source", 'topic = "t"', connection=self.server.uri("shop"), tables=["t"], **settings)

    def deploy(self, first, second):
        self.first.deploy("orders", self.job("one", first))
        self.second.deploy("orders", self.job("two", second))

    def slots(self, condition="true"):
        return self.sql(f"SELECT slot_name FROM pg_replication_slots WHERE {condition} ORDER BY 1").split()

    def drain(self, daemon, *flags, code=0):
        wait_for(lambda: self.first.running() or not self.slots("active"), "the slots to be released")
        return daemon.cli("run", "--until-drained", *flags, code=code)

    def mirrors(self, daemon, target, *flags):
        self.sql("INSERT INTO t DEFAULT VALUES")
        self.drain(daemon, *flags)
        self.assertEqual(self.server.digest(target, "t"), self.server.digest("shop", "t"))

    def is_refused(self, daemon, *flags):
        output = self.drain(daemon, *flags, code=1)
        self.assertIn("postgres.slot_taken", output)
        self.assertNotIn("drop", output.lower())

    def test_the_second_job_is_refused_until_it_has_its_own_slot(self):
        self.mirrors(self.first, "one")
        self.sql("INSERT INTO t DEFAULT VALUES")
        for flags in (), (), ("--fresh",):
            self.is_refused(self.second, *flags)
        self.assertEqual(self.sql("SELECT tablename FROM pg_publication_tables"), "t")
        self.mirrors(self.first, "one")
        self.second.deploy("orders", self.job("two", 'slot = "own"'))
        self.mirrors(self.second, "two")
        # Both have one publication, from which neither may remove the other's tables.
        self.deploy('tables = ["t"]\nexclude_tables = ["u"]', 'slot = "own"\nexclude_tables = ["t"]')
        self.drain(self.second)
        self.mirrors(self.first, "one")
        self.assertEqual(self.sql("SELECT tablename FROM pg_publication_tables ORDER BY 1").split(), ["t", "u"])
        self.assertEqual(self.slots(), ["own", "sluice_orders"])

    def test_a_named_source_keeps_its_slot(self):
        for daemon, target in (self.first, "one"), (self.second, "two"):
            daemon.deploy("orders", self.job(target, "").replace("[source]", "[sources.eu]"))
        self.mirrors(self.first, "one")
        self.is_refused(self.second)

    def test_a_running_job_keeps_its_slot(self):
        self.first.start()
        wait_for(lambda: self.slots("active AND confirmed_flush_lsn IS NOT NULL"), "the slot")
        self.is_refused(self.second)
        self.first.stop()
        self.mirrors(self.first, "one")

    def test_a_copy_of_a_file_from_init_is_refused(self):
        names = 'slot = "sluice_0a1b2c3d"\npublication = "sluice_0a1b2c3d"\ntables = ["t"]'
        self.deploy(names, names)
        self.mirrors(self.first, "one")
        self.is_refused(self.second)

    def test_a_connector_file_of_the_same_key_is_refused(self):
        for daemon in self.first, self.second:
            daemon.deploy("orders", self.connector())
        self.drain(self.first)
        self.is_refused(self.second)

    def test_a_slot_that_the_user_has_named_is_taken_only_when_nothing_reads_it(self):
        self.deploy('slot = "named"', 'slot = "named"')
        self.first.start().wait_for_log("streaming from slot named")
        self.second.start().wait_for_log("slot named is in use")
        self.first.stop()
        self.second.wait_for_log("streaming from slot named")
        self.second.stop()
        self.mirrors(self.second, "two")
        self.assertRegex(self.drain(self.first, code=1), "Another job may be reading this slot. To start over[^.]*new name\\.")

    def test_a_job_that_was_killed_before_its_first_state_keeps_its_slot(self):
        self.sql("BEGIN; INSERT INTO u VALUES (1); PREPARE TRANSACTION 'open'")
        self.first.start()
        wait_for(self.slots, "the unfinished slot")
        self.first.kill()
        self.sql("COMMIT PREPARED 'open'")
        wait_for(lambda: self.slots("NOT active"), "the finished slot")
        self.is_refused(self.second)
        self.mirrors(self.first, "one")
        self.assertEqual(self.slots(), ["sluice_orders"])

    def test_a_job_that_failed_to_create_its_slot_has_no_claim_to_it(self):
        self.sql("SELECT pg_create_physical_replication_slot(name) FROM unnest('{a,b}'::text[]) name")
        self.second.start().wait_for_log("all replication slots are in use")
        self.second.stop()
        self.sql("SELECT pg_drop_replication_slot('a')")
        self.mirrors(self.first, "one")
        self.is_refused(self.second)

    def test_a_fresh_start_keeps_its_slot(self):
        self.mirrors(self.first, "one")
        self.mirrors(self.first, "one", "--fresh")
        self.assertEqual(self.slots(), ["sluice_orders"])

    def store_state_without_claim(self):
        """Releases before 0.5 stored no claim. Neither does a connector file that spells out its default slot."""
        self.first.deploy("orders", self.connector(slot="sluice_orders"))
        self.drain(self.first)
        self.first.deploy("orders", self.connector())

    def test_a_fresh_start_keeps_the_slot_of_an_earlier_release(self):
        self.store_state_without_claim()
        self.drain(self.first, "--fresh")
        self.assertEqual(self.slots(), ["sluice_orders"])

    def test_a_purged_connector_keeps_the_slot_of_an_earlier_release(self):
        self.store_state_without_claim()
        self.drain(self.first)
        self.first.deploy("orders", "enabled = false\n" + self.connector())
        self.first.start().command("connector", "purge", "orders", "--yes")
        self.first.stop()
        self.first.deploy("orders", self.connector())
        self.assertRegex(self.drain(self.first), "drained: [1-9]")


if __name__ == "__main__":
    main()
