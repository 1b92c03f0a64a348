# SPDX-License-Identifier: Apache-2.0
"""What a removed job or a dropped table leaves is shown and can be removed, and nothing else goes with it."""
import os
import signal
import socket
import subprocess
import unittest

from tests.integration.jobs.job_set_test import Directory, job
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector, job_section
from tests.support.daemon import Daemon
from tests.support.kafka_listener import LISTENER, bootstrap, kcat
from tests.support.metrics import parse_metrics
from tests.support.postgres_server import Postgres
from tests.support.waiting import happens_within, wait_for


def lines_job(name, sink="null_sink", **settings):
    return "edition = 4\n" + job_section("source", "file_source", paths=[f"../{name}.log"]) + job_section("sink", sink, **settings)


class RetireTest(unittest.TestCase):
    def topics(self):
        return {topic["name"] for topic in self.daemon.get("topics")["topics"]}

    def remove(self, name):
        (self.daemon.root / f"connectors.d/{name}.toml").unlink()
        return self.daemon.cli("reload")

    def removed(self):
        return [left["name"] for left in self.daemon.run_json("status")["removed_jobs"]]

    def pause(self, key):
        self.daemon.post(f"connectors/{key}/pause")
        wait_for(lambda: self.daemon.status(key)["state"] == "paused", "the pause")


class Files(RetireTest):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD, {"other": lines_job("other")}, LISTENER))
        self.daemon.write("other.log", "x\n")
        self.daemon.start()
        wait_for(lambda: self.daemon.delivered("other_sink") == 1, "the other job")
        self.series = self.partition_series()
        self.add("nginx")

    def add(self, name):
        self.daemon.write(f"{name}.log", "a\nb\n")
        self.daemon.deploy(name, lines_job(name))
        self.daemon.cli("reload")
        wait_for(lambda: self.daemon.delivered(f"{name}_sink") == 2, "the lines")

    def partition_series(self):
        return {name for name in parse_metrics(self.daemon.request("GET", "/metrics")) if name.startswith("sluice_partition_")}

    def open_groups(self):
        links = [os.path.realpath(entry) for entry in os.scandir(f"/proc/{self.daemon.process.pid}/fd")]
        return {link.partition("/groups/")[2].partition("/")[0] for link in links if "/groups/" in link or "/trash/" in link}

    def test_status_lists_the_job_until_it_is_retired(self):
        self.assertEqual(self.removed(), [])
        self.remove("nginx")
        self.assertRegex(self.daemon.cli("status"), r"left by the removed job nginx: .* in 3 topic\(s\)\n  Run `sluice retire nginx`")
        before = self.topics()
        self.assertIn("topic nginx/nginx", self.daemon.cli("retire", "nginx"))
        self.assertEqual((self.topics(), self.removed()), (before, ["nginx"]))

        self.assertNotIn("undelivered", self.daemon.cli("retire", "nginx", "--yes"))
        self.assertEqual((self.removed(), self.partition_series()), ([], self.series))
        self.assertNotIn("nginx", self.daemon.request("GET", "/metrics"))
        self.assertEqual(os.listdir(self.daemon.data / "jobs"), ["other.json"])
        wait_for(lambda: self.open_groups() <= set(os.listdir(self.daemon.data / "groups")), "the topics' files to be closed")
        self.add("nginx")  # reads its file from the start

    def test_undelivered_records_are_counted_before_and_after(self):
        self.pause("nginx_sink")
        with (self.daemon.root / "nginx.log").open("a") as file:
            file.write("c\nd\ne\n")
        wait_for(lambda: self.daemon.status("nginx_source")["source"]["appended"] == 5, "the backlog")
        self.remove("nginx")
        self.assertIn("3 undelivered", self.daemon.cli("status"))
        self.assertIn("3 undelivered record(s) would be deleted", self.daemon.cli("retire", "nginx"))
        self.assertIn("3 undelivered record(s) were deleted", self.daemon.cli("retire", "nginx", "--yes"))
        self.assertIn("nginx/nginx was deleted with 3 records", self.daemon.log())
        self.add("nginx")  # is no longer paused

    def test_a_job_with_a_file_is_not_retired(self):
        self.assertIn("no removed job", self.daemon.cli("retire", "nginx", "--yes", code=1))
        self.daemon.stop()
        self.daemon.deploy("nginx", "[source")
        self.daemon.start()
        self.assertIn("no removed job", self.daemon.cli("retire", "nginx", "--yes", code=1))
        self.assertIn("nginx/nginx", self.topics())

    def test_a_topic_that_another_connector_reads_stays(self):
        self.daemon.deploy("audit", connector("audit", "null_sink", "nginx/nginx"))
        self.remove("nginx")
        self.assertRegex(self.daemon.cli("retire", "nginx", "--yes"), r"Kept:\n  topic nginx/nginx .*: audit uses its stream")
        wait_for(lambda: self.daemon.delivered("audit") == 2, "the other reader")

    def test_a_rejected_connector_may_read_the_topic(self):
        self.daemon.deploy("audit", connector("audit", "null_sink", "nginx/nginx", "unknown_key = 1"))
        (self.daemon.root / "connectors.d/nginx.toml").unlink()
        self.daemon.cli("reload", code=5)
        self.assertIn("audit is rejected", self.daemon.cli("retire", "nginx", "--yes", code=1))
        self.assertIn("nginx/nginx", self.topics())
        self.remove("audit")
        self.assertNotIn("Kept", self.daemon.cli("retire", "nginx", "--yes"))

    def test_a_topic_that_a_consumer_group_has_not_read_stays(self):
        self.remove("nginx")
        self.daemon.cli("group", "reset", "reader", "--topic", "nginx/nginx", "--offset", "2", "--yes")
        self.assertNotIn("Kept", self.daemon.cli("retire", "nginx"))
        self.daemon.cli("group", "reset", "reader", "--topic", "nginx/nginx", "--offset", "1", "--yes")
        self.assertRegex(self.daemon.cli("retire", "nginx", "--yes"), r"Kept:\n  topic nginx/nginx .*consumer group")
        self.assertIn("nginx/nginx", self.topics())

    def test_the_topics_of_clients_stay(self):
        self.remove("nginx")
        self.daemon.cli("topic", "create", "nginx/mine")
        for topic in "nginx.nginx", "nginx.theirs":
            kcat(bootstrap(self.daemon), "-P", "-t", topic, stdin=b"from a client\n")
        self.daemon.cli("retire", "nginx", "--yes")
        self.assertEqual({topic for topic in self.topics() if "nginx" in topic}, {"nginx/nginx", "nginx/mine", "nginx/theirs"})

    def test_the_topic_of_a_purged_job_goes(self):
        self.remove("nginx")
        for key in "nginx_source", "nginx_sink":
            self.daemon.cli("connector", "purge", key, "--yes")
        self.assertNotIn("Kept", self.daemon.cli("retire", "nginx", "--yes"))

    def test_a_rename_is_suspected_only_while_a_position_remains(self):
        self.remove("nginx")
        for key in "nginx_source", "nginx_sink":
            self.daemon.deploy("billing", lines_job("billing"))
            self.assertIn("this may be its job", self.daemon.cli("reload", code=5))
            self.remove("billing")
            self.daemon.cli("connector", "purge", key, "--yes")
        self.daemon.deploy("billing", lines_job("billing"))
        self.daemon.cli("check")
        self.add("billing")


class JobSet(RetireTest):
    def test_the_reserve_goes_with_the_file_and_the_directory_with_the_command(self):
        self.daemon = self.enterContext(Directory())
        for name in "ab":
            self.daemon.write(f"{name}.jsonl", '{"n": 1}\n')
            self.daemon.write(f"{name}.toml", job(name))
        self.daemon.start(".")
        wait_for(lambda: self.daemon.delivered("a_sink") == 1, "the row")
        data = self.daemon.root / "sluice-data"
        self.assertTrue((data / "a/reserve").exists())
        (self.daemon.root / "a.toml").unlink()
        self.daemon.cli("reload")
        self.assertEqual(self.removed(), ["a"])
        self.assertFalse((data / "a/reserve").exists())
        self.assertRegex(self.daemon.cli("retire", "a"), r"topic a/a (.|\n)*directory .*sluice-data/a ")
        self.assertFalse((data / "a/reserve").exists())
        self.daemon.cli("retire", "b", "--yes", code=1)
        self.daemon.cli("retire", "a", "--yes")
        self.assertEqual((sorted(os.listdir(data)), self.removed()), (["_daemon", "b"], []))
        self.assertTrue((self.daemon.root / "a.db").exists())


class MirrorTest(RetireTest):
    def setUp(self):
        self.server = self.enterContext(Postgres())
        self.server.sql("postgres", "CREATE DATABASE shop; CREATE DATABASE copy")
        self.server.sql("shop", "CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (1)")
        self.daemon = self.enterContext(Daemon(BUILD))

    def configure(self, settings):
        self.daemon.write_config(settings, "", "run")

    def start(self, address=None, head=""):
        source = job_section("source", "postgres_cdc_source", connection=address or self.server.uri("shop"), whole_transactions=False)
        self.daemon.deploy("shop", f"edition = 4\n{head}{source}" + job_section("sink", "postgres_sink", connection=self.server.uri("copy")))
        self.daemon.start()
        self.follows("orders")

    def follows(self, table):
        wait_for(lambda: self.server.digest("copy", table) == self.server.digest("shop", table), f"equal rows in {table}", interval=0.2)


class Slots(MirrorTest):
    def server_objects(self):
        return self.server.sql("shop", "SELECT slot_name FROM pg_replication_slots UNION ALL SELECT pubname FROM pg_publication").split()

    def test_only_the_command_drops_the_slot(self):
        self.start()
        self.assertIn("sluice retire shop", self.remove("shop"))
        self.assertIn("slot sluice_shop", self.daemon.cli("status"))
        self.assertIn("To be removed:", shown := self.daemon.cli("retire", "shop"))
        self.assertIn("replication slot sluice_shop at the server", shown)
        self.assertRegex(shown, r"topic dlq/secrets.shop_source \([^,]*\)\n")
        self.assertEqual(self.server_objects(), ["sluice_shop"] * 2)

        self.server.stop()
        self.assertIn("--keep-server-objects", self.daemon.cli("retire", "shop", "--yes", code=1))
        self.assertIn("shop/public.orders", self.topics())
        self.server.start()
        self.assertNotIn("Kept", self.daemon.cli("retire", "shop", "--yes"))
        self.assertEqual((self.server_objects(), self.topics()), ([], set()))
        self.assertEqual(self.server.sql("copy", "SELECT id FROM orders"), "1")

    def test_a_job_that_is_removed_while_it_waits_for_its_slot_leaves_none(self):
        self.server.settings["max_prepared_transactions"] = "1"
        self.server.restart()
        self.server.sql("shop", "BEGIN; INSERT INTO orders VALUES (2); PREPARE TRANSACTION 'long'")
        source = job_section("source", "postgres_cdc_source", connection=self.server.uri("shop"))
        self.daemon.deploy("shop", "edition = 4\n" + source + job_section("sink", "null_sink"))
        self.daemon.start()
        wait_for(lambda: self.server_objects() == ["sluice_shop"] * 2, "the creation of the slot")
        self.remove("shop")
        wait_for(lambda: self.server_objects() == ["sluice_shop"], "the server to abandon the slot")
        self.daemon.cli("retire", "shop", "--yes")
        self.server.sql("shop", "COMMIT PREPARED 'long'")
        self.assertEqual((self.server.sql("shop", "SELECT slot_name FROM pg_replication_slots"), self.removed()), ("", []))

    def test_an_address_in_a_secret_file_survives_a_restart(self):
        self.daemon.write("address", self.server.uri("shop"))
        self.start(f"${{file:{self.daemon.root}/address}}")
        self.daemon.stop()
        (self.daemon.root / "connectors.d/shop.toml").unlink()
        self.daemon.start().cli("retire", "shop", "--yes")
        self.assertEqual((self.server_objects(), os.listdir(self.daemon.data / "jobs")), ([], []))

    def test_a_literal_password_is_not_stored(self):
        self.start()
        self.assertEqual(os.listdir(self.daemon.data / "jobs"), ["shop.json"])
        self.daemon.stop()
        (self.daemon.root / "connectors.d/shop.toml").unlink()
        self.assertIn("slot sluice_shop", self.daemon.start().cli("retire", "shop", "--yes", code=1))
        self.assertIn("Kept:", self.daemon.cli("retire", "shop", "--yes", "--keep-server-objects"))
        self.assertEqual((self.server_objects(), self.topics()), (["sluice_shop"] * 2, set()))

    def test_a_slot_that_another_client_has_read_stays(self):
        self.start()
        self.remove("shop")
        wait_for(lambda: self.server.sql("shop", "SELECT active FROM pg_replication_slots") == "f", "an idle slot")
        self.server.sql("shop", "INSERT INTO orders VALUES (2); SELECT pg_replication_slot_advance('sluice_shop', pg_current_wal_lsn())")
        self.assertIn("another client has read it", self.daemon.cli("retire", "shop", "--yes", code=1))
        self.assertEqual((self.server_objects(), self.removed()), (["sluice_shop"] * 2, ["shop"]))
        self.daemon.cli("retire", "shop", "--yes", "--keep-server-objects")
        self.assertEqual((self.server_objects(), self.removed()), (["sluice_shop"] * 2, []))

    def test_a_backlog_of_changes_is_not_taken_for_that_of_a_client(self):
        self.start()
        self.pause("shop_sink")
        self.server.sql("shop", "CREATE TABLE late (id int PRIMARY KEY); INSERT INTO orders VALUES (2); INSERT INTO late VALUES (1)")
        wait_for(lambda: "shop/public.late" in self.topics(), "the backlog")
        self.remove("shop")
        self.assertIn("undelivered record(s) were deleted", self.daemon.cli("retire", "shop", "--yes"))
        self.assertEqual(self.topics(), set())

    def test_a_silent_server_does_not_delay_the_shutdown(self):
        self.configure('shutdown_deadline = "5s"')
        self.daemon.write("address", self.server.uri("shop"))
        self.start(f"${{file:{self.daemon.root}/address}}")
        self.daemon.stop()
        (self.daemon.root / "connectors.d/shop.toml").unlink()
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        silent.settimeout(60)
        self.daemon.write("address", f"postgresql://postgres@127.0.0.1:{silent.getsockname()[1]}/shop")
        self.daemon.start()
        with subprocess.Popen(self.daemon.command_line("retire", "shop", "--yes")) as command, silent.accept()[0]:
            self.daemon.process.send_signal(signal.SIGHUP)  # this reload waits for the command
            self.daemon.wait_for_log("SIGHUP")
            self.assertEqual(self.daemon.stop(), 0)
        self.assertNotEqual(command.returncode, 0)
        self.assertIn("shop.json", os.listdir(self.daemon.data / "jobs"))


class Tables(MirrorTest):
    TOPIC = "shop/public.daily"

    def create(self, first):
        self.server.sql("shop", f"CREATE TABLE daily (id int PRIMARY KEY); INSERT INTO daily VALUES ({first})")
        self.follows("daily")
        self.assertIn(self.TOPIC, self.topics())

    def drop(self):
        self.server.sql("shop", "DROP TABLE daily")
        self.daemon.wait_for_log("table public.daily is no longer captured")

    def test_the_topic_goes_and_returns_with_its_table_without_a_restart(self):
        self.start()
        for first in 1, 2:
            self.create(first)
            self.drop()
            wait_for(lambda: "daily" not in self.daemon.request("GET", "/metrics"), "the topic and its series to go", interval=0.5)
            self.assertEqual(self.server.sql("copy", "SELECT id FROM daily"), str(first))
        self.server.sql("shop", "INSERT INTO orders VALUES (2)")
        self.follows("orders")
        self.assertEqual([self.daemon.status(key)["restarts"] for key in ("shop_source", "shop_sink")], [0, 0])
        self.assertNotRegex(self.daemon.log(), r"(?m)^\S+ error ")

    def test_the_topic_waits_for_its_sink_also_across_a_restart(self):
        self.start()
        self.create(1)
        self.pause("shop_sink")
        end = self.daemon.get(f"topics/{self.TOPIC}")["partitions"][0]["next_offset"]
        self.server.sql("shop", "INSERT INTO daily VALUES (2)")
        wait_for(lambda: self.daemon.get(f"topics/{self.TOPIC}")["partitions"][0]["next_offset"] > end, "the undelivered row")
        self.drop()
        self.assertFalse(happens_within(lambda: self.TOPIC not in self.topics(), 5, interval=0.5))
        self.daemon.stop()
        self.daemon.start().post("connectors/shop_sink/resume")
        wait_for(lambda: self.TOPIC not in self.topics(), "the topic to go", interval=0.5)
        self.assertEqual(self.server.sql("copy", "SELECT count(*) FROM daily"), "2")

    def test_a_sink_starts_although_a_topic_went_while_it_was_connecting(self):
        self.start()
        self.create(1)
        self.server.sql("postgres", "ALTER DATABASE copy ALLOW_CONNECTIONS false")
        self.daemon.post("connectors/shop_sink/restart")
        wait_for(lambda: self.daemon.status("shop_sink")["connect_attempts"] > 0, "a refused connection")
        self.daemon.cli("topic", "delete", self.TOPIC, "--yes")
        self.server.sql("postgres", "ALTER DATABASE copy ALLOW_CONNECTIONS true")
        self.server.sql("shop", "INSERT INTO orders VALUES (2)")
        self.follows("orders")
        self.assertNotIn("no partition", self.daemon.log())

    def assert_stays(self):
        self.assertFalse(happens_within(lambda: self.TOPIC not in self.topics(), 6, interval=0.5))

    def test_a_sink_that_starts_at_the_end_misses_nothing_of_a_returning_table(self):
        self.start()
        self.create(1)
        audit = connector("audit", "file_sink", self.TOPIC, 'start_from = "latest"', 'path = "../audit.jsonl"')
        self.daemon.deploy("audit", audit)
        self.daemon.cli("reload")
        wait_for(lambda: self.daemon.status("audit")["partitions"], "the sink's position")
        self.drop()
        wait_for(lambda: self.daemon.delivered("audit") > 0, "the marker")
        self.remove("audit")
        self.assert_stays()
        self.create(424242)
        self.daemon.deploy("audit", audit)
        self.daemon.cli("reload")
        wait_for(lambda: "424242" in self.daemon.read("audit.jsonl"), "the new table's row")

    def test_a_consumer_group_keeps_its_offset(self):
        self.configure(LISTENER)
        self.start()
        self.create(1)
        self.daemon.cli("group", "reset", "reader", "--topic", self.TOPIC, "--offset", "0", "--yes")
        self.drop()
        self.assert_stays()
        self.daemon.cli("topic", "retention", self.TOPIC, "--age", "1s")
        wait_for(lambda: self.daemon.get(f"topics/{self.TOPIC}")["partitions"][0]["first_offset"] > 0, "retention")
        self.assert_stays()
        self.daemon.cli("group", "delete", "reader", "--yes")
        wait_for(lambda: self.TOPIC not in self.topics(), "the topic to go", interval=0.5)

    def test_a_compacted_topic_stays(self):
        self.start(head='topic.cleanup = "compact"\n')
        self.create(1)
        self.drop()
        self.assert_stays()

    def test_a_longer_retention_keeps_the_delivered_records(self):
        self.start(head='topic.retention.age = "30d"\n')
        self.create(1)
        self.drop()
        self.assert_stays()
        self.daemon.cli("topic", "retention", self.TOPIC, "--age", "1s")
        wait_for(lambda: self.TOPIC not in self.topics(), "the topic to go", interval=0.5)


if __name__ == "__main__":
    main()
