# SPDX-License-Identifier: Apache-2.0
"""Adds partitions to topics and changes their options while connectors use them. Usage: topic_changes_test.py BUILD [-k NAME]"""
import json
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector, connector_file
from tests.support.daemon import ApiError, Daemon
from tests.support.waiting import wait_for

JAVA_PARTITIONS = {"wu": 0, "thingäöüÄÖÜ": 2, "": 1, "foobar": 6}  # of 10


class TopicChanges(unittest.TestCase):
    def start(self, **files):
        self.daemon = self.enterContext(Daemon(BUILD, files)).start()
        wait_for(lambda: self.daemon.serving(files), "the connectors")
        return self.daemon

    def produce(self, topic, *records):
        return json.loads(self.daemon.request("POST", f"topics/{topic}/records", "\n".join(map(json.dumps, records))))

    def records(self, topic):
        return [json.loads(line) for line in self.daemon.command("consume", topic).splitlines()]

    def assert_refused(self, text, path, **fields):
        with self.assertRaises(ApiError) as refusal:
            self.daemon.post(path, **fields)
        self.assertLess(refusal.exception.status, 500)
        self.assertIn(text, refusal.exception.problem["detail"])

    def test_running_connectors_use_new_partitions_and_survive_a_kill(self):
        daemon = self.start(gen=connector("gen", "random_source", "s/t", config="rate = 300\ncount = 900"),
                            out=connector("out", "null_sink", "s/t", "workers = 2"))
        wait_for(lambda: daemon.delivered("out"), "the first records")
        daemon.post("connectors/gen/pause")  # it must not finish during the slow commands
        daemon.deploy("copy", connector("copy", "file_sink", "s/t", config=f'path = "{daemon.root}/out"'))
        daemon.cli("reload")
        self.assertIn("add --yes", daemon.cli("topic", "add-partitions", "s/t", "--total", "3"))
        self.assertEqual(len(daemon.get("topics/s/t")["partitions"]), 1)
        self.assertIn("newer record before an older one", daemon.cli("topic", "add-partitions", "s/t", "--total", "2", "--yes"))
        daemon.post("connectors/gen/resume")
        wait_for(lambda: daemon.status("gen")["state"] == "running", "the source")
        daemon.post("topics/s/t/partitions", total=3)
        for key in "out", "copy":
            wait_for(lambda key=key: sum(row["committed_next"] > 0 for row in daemon.status(key)["partitions"]) == 3, f"{key} to read all")
        daemon.kill()
        daemon.start()
        wait_for(lambda: daemon.delivered("out") == daemon.delivered("copy") == 900, "every record")
        self.assertEqual(len(self.records("s/t")), 900)
        ids = [json.loads(line)["id"] for line in daemon.read("out").splitlines()]
        self.assertEqual((len(ids), len(set(ids))), (900, 900))
        for key in "gen", "out", "copy":
            self.assertTrue(daemon.get(f"connectors/{key}/audit")["consistent"])

    def test_a_sink_that_starts_at_latest_reads_new_partitions_from_their_start(self):
        def sink(key, top=""):
            return connector_file(key, "null_sink", 'topic = "t"\nretention.age = "1s"', f'start_from = "latest"\n{top}')
        daemon = self.start(live=sink("live"), away=sink("away"))
        daemon.deploy("away", sink("away", "enabled = false"))
        daemon.cli("reload")
        daemon.post("topics/db/t/partitions", total=2)
        self.produce("db/t", {"payload": "early", "partition": 1})
        wait_for(lambda: daemon.delivered("live") == 1, "the running sink")
        daemon.post("topics", name="db/clock", retention_age_ms=1000)
        self.produce("db/clock", {"payload": "later"})
        wait_for(lambda: daemon.get("topics/db/clock")["partitions"][0]["records"] == 0, "retention")
        self.assertIn("Consumer away has 1 uncommitted", daemon.cli("topic", "add-partitions", "db/t", "--total", "3"))
        daemon.deploy_all({"away": sink("away"), "fresh": sink("fresh", "workers = 2")})
        daemon.cli("reload")
        wait_for(lambda: daemon.delivered("away") == 1, "the returning sink")
        wait_for(lambda: [row["committed_next"] for row in daemon.status("fresh")["partitions"]] == [0, 1], "the new sink")
        self.assertEqual(daemon.delivered("fresh"), 0)

    def test_the_lag_of_a_paused_sink_includes_new_partitions(self):
        daemon = self.start(out=connector("out", "null_sink", "s/t"))
        daemon.cli("connector", "pause", "out")
        wait_for(lambda: daemon.status("out")["state"] == "paused", "the pause")
        self.assertIn("can repeat it after a crash", daemon.cli("topic", "add-partitions", "s/t", "--total", "2", "--yes"))
        self.produce("s/t", {"payload": "a", "partition": 0}, {"payload": "b", "partition": 1})
        self.assertEqual([row["lag_records"] for row in daemon.status("out")["partitions"]], [1, 1])
        daemon.cli("connector", "resume", "out")
        wait_for(lambda: daemon.delivered("out") == 2, "both records")

    def test_a_retry_is_recognized_after_the_codec_changed(self):
        def send(letter):
            return daemon.request("POST", f"topics/s/t/records?partition=0&producer={'a' * 32}&request=1", json.dumps({"payload": letter * 9000}))
        daemon = self.start()
        daemon.post("topics", name="s/t", compression="zstd")
        first = send("x")
        for codec in "lz4", "none":
            daemon.post("topics/s/t/options", compression=codec)
            self.assertEqual(send("x"), first)
        with self.assertRaisesRegex(ApiError, "different records"):
            send("y")
        self.assertEqual(len(self.records("s/t")), 1)

    def test_follow_reads_new_partitions(self):
        daemon = self.start()
        daemon.post("topics", name="s/t", partitions=2)
        self.produce("s/t", {"payload": "old"})
        follower = self.enterContext(subprocess.Popen(daemon.command_line("consume", "s/t", "--follow", "--limit", "2"), stdout=subprocess.PIPE))
        self.addCleanup(follower.kill)
        self.assertEqual(json.loads(follower.stdout.readline())["payload"], "old")
        daemon.post("topics/s/t/partitions", total=3)
        self.produce("s/t", {"payload": "new", "partition": 2})
        self.assertEqual(json.loads(follower.stdout.readline())["payload"], "new")

    def test_changes_that_would_corrupt_a_copy_are_refused(self):
        daemon = self.start(out=connector("out", "null_sink", "s/t"))
        self.assert_refused("dead letters", "topics/dlq/dlq.out/partitions", total=2)
        daemon.post("topics", name="s/table", cleanup="compact", partitions=2)
        self.produce("s/table", {"key": "k", "payload": "v"})
        self.assert_refused("compacted", "topics/s/table/partitions", total=3)
        self.assert_refused("compacted", "topics/s/table/options", partitioner="murmur2")
        self.assert_refused("cannot be removed", "topics/s/table/partitions", total=1)
        self.assert_refused("total", "topics/s/table/partitions", total=4097)
        self.assertEqual(daemon.post("topics/s/table/partitions", total=2)["warnings"], [])
        self.produce("s/t", {"payload": "{}", "headers": [{"name": "postgres.generation", "value": "1"}]})
        self.assert_refused("change events", "topics/s/t/partitions", total=2)

    def test_compaction_names_ignored_retention(self):
        daemon = self.start()
        daemon.post("topics", name="s/t")
        daemon.cli("topic", "configure", "s/t", "--cleanup", "compact")
        self.assertIn("have no effect", daemon.cli("topic", "retention", "s/t", "--age", "1h"))

    def test_compaction_and_added_partitions_exclude_each_other_even_in_an_empty_topic(self):
        daemon = self.start()
        daemon.post("topics", name="s/grown")
        daemon.post("topics/s/grown/partitions", total=2)
        daemon.post("topics/s/grown/options", partitioner="murmur2")
        for number, cleanup in enumerate(("compact", "compact,delete")):
            daemon.post("topics", name=f"s/t{number}", cleanup=cleanup)
            for fields in {}, {"dry_run": True}:
                self.assert_refused("would keep its old value", "topics/s/grown/options", cleanup=cleanup, **fields)
                self.assert_refused("would keep its old value", f"topics/s/t{number}/partitions", total=2, **fields)

    def test_only_one_of_concurrent_growth_and_compaction_takes_effect(self):
        daemon = self.start()
        for number in range(10):
            topic = f"topics/s/t{number}"
            daemon.post("topics", name=f"s/t{number}")
            with ThreadPoolExecutor(2) as pool:
                changes = [pool.submit(daemon.post, f"{topic}/partitions", total=2), pool.submit(daemon.post, f"{topic}/options", cleanup="compact")]
            [refusal] = [change.exception() for change in changes if change.exception()]
            self.assertIn("new", refusal.problem["detail"])
            options = daemon.get(topic)["options"]
            self.assertIn((options["partitions"], options["cleanup"]), [(2, "delete"), (1, "compact")])

    def test_a_topic_that_may_be_compacted_keeps_its_partitioner(self):
        daemon = self.start()
        daemon.post("topics", name="s/t", partitions=10)
        for fields in {}, {"dry_run": True}:
            self.assert_refused("Create a new topic", "topics/s/t/options", partitioner="murmur2", **fields)
        self.produce("s/t", *({"key": key, "payload": "chosen", "partition": place} for key, place in JAVA_PARTITIONS.items()))
        options = daemon.post("topics/s/t/options", cleanup="compact")["options"]
        self.assertEqual((options["partitioner"], options["cleanup"]), ("xxh3", "compact"))
        daemon.post("topics", name="s/one", cleanup="compact")
        self.assertEqual(daemon.post("topics/s/one/options", partitioner="murmur2")["options"]["partitioner"], "murmur2")

    def test_murmur2_places_keys_as_the_java_client_does(self):
        daemon = self.start(gen=connector_file("gen", "random_source", 'topic = "gen"\npartitions = 10\npartitioner = "murmur2"',
                                               'transforms = [{ type = "set_key", template = "thingäöüÄÖÜ" }]', count=20))
        daemon.cli("topic", "create", "s/t", "--partitions", "10", "--partitioner", "murmur2")
        records = [{"key": key, "payload": "x"} for key in JAVA_PARTITIONS]
        self.produce("s/t", *records)
        daemon.cli("produce", "s/t", stdin="\n".join(map(json.dumps, records)))
        self.assertEqual(sorted((record["key"], record["partition"]) for record in self.records("s/t")), sorted([*JAVA_PARTITIONS.items()] * 2))
        wait_for(lambda: daemon.get("topics/db/gen")["partitions"][2]["records"] == 20, "the source's records")

    def test_options_change_one_at_a_time_and_survive_a_restart(self):
        daemon = self.start()
        self.assertIn("even if a sink has not read them", daemon.cli("topic", "create", "s/t", "--age", "7d", "--batch-bytes-max", "1MiB"))
        self.produce("s/t", {"key": "k", "payload": "v"})
        options = daemon.get("topics/s/t")["options"]
        self.assertIn("add --yes", daemon.cli("topic", "configure", "s/t", "--cleanup", "compact", code=1))
        for words, change in ((["--cleanup", "compact", "--yes"], {"cleanup": "compact"}), (["--tombstone-age", "1h"], {"tombstone_age_ms": 3_600_000}),
                              (["--timestamp-type", "log_append_time"], {"timestamp_type": "log_append_time"}),
                              (["--segment-bytes", "1MiB"], {"segment_bytes": 1 << 20}),
                              (["--compression", "zstd"], {"compression": "zstd"}), (["--batch-bytes-max", "unlimited"], {"batch_bytes_max": None})):
            options |= change
            self.assertEqual(daemon.run_json("topic", "configure", "s/t", *words)["options"], options)
        self.assert_refused("index_sync", "topics/s/t/options", index_sync=True)
        self.assert_refused("'compact'", "topics/s/t/options", cleanup="squash")
        daemon.kill()
        self.assertEqual(daemon.start().get("topics/s/t")["options"], options)
        self.assertRegex(daemon.cli("topic", "describe", "s/t"), r"tombstone age:? +1h")

    def test_concurrent_changes_all_take_effect(self):
        daemon = self.start()
        daemon.post("topics", name="s/t")
        for n in range(2, 6):
            changes = [("retention", {"retention_bytes": n}), ("options", {"tombstone_age_ms": n}), *[("partitions", {"total": n})] * 2]
            with ThreadPoolExecutor(len(changes)) as pool:
                list(pool.map(lambda change: daemon.post(f"topics/s/t/{change[0]}", **change[1]), changes))
            options = daemon.get("topics/s/t")["options"]
            self.assertEqual((options["retention"]["bytes"], options["tombstone_age_ms"], options["partitions"]), (n, n, n))

    def test_edited_options_of_an_existing_topic_are_named(self):
        def sink(key, options):
            return connector_file(key, "null_sink", f'topic = "t"\n{options}')
        daemon = self.start(out=sink("out", 'retention.age = "1h"'))
        self.assertNotIn("exists and keeps", daemon.cli("check") + daemon.cli("reload"))
        daemon.deploy("out", sink("out", "partitions = 4"))
        self.assertIn("partitions = 1 (not 4)", daemon.cli("check"))
        for words in ["--dry-run"], []:
            self.assertIn("partitions = 1 (not 4), retention.age = 1h (not unlimited)", daemon.cli("reload", *words))
        self.assertIn("partitions = 1 (not 4)", daemon.cli("reload"))
        daemon.write("stored.toml", sink("stored", 'compression = "zstd"'))
        self.assertIn("compression = lz4 (not zstd)", daemon.cli("connector", "apply", daemon.root / "stored.toml"))
        daemon.stop()
        daemon.start().wait_for_log("partitions = 1 (not 4)")

    def test_describe_and_delete_name_the_connectors(self):
        daemon = self.start(archive=connector("archive", "null_sink", "s/t"))
        self.assertIn("used by archive", daemon.cli("topic", "delete", "s/t"))
        self.assertIn("used by archive", daemon.cli("topic", "delete", "dlq/dlq.archive"))
        self.assertNotIn("connector purge", daemon.cli("topic", "describe", "s/t"))
        (daemon.root / "connectors.d/archive.toml").unlink()
        daemon.cli("reload")
        self.produce("s/t", {"payload": "held"})
        self.assertRegex(daemon.cli("topic", "describe", "s/t"), r"archive +1 +0:0\n.*sluice connector purge archive")
        self.assertIn("add --yes", daemon.cli("topic", "delete", "s/t"))

    def test_kafka_names_work_and_the_internal_stream_is_closed(self):
        names = ["_schemas", "-x", "n" * 249]
        daemon = self.start(**{f"out{n}": connector(f"out{n}", "null_sink", f"kafka/{name}") for n, name in enumerate(names)})
        for n, name in enumerate(names):
            daemon.cli("produce", "--lines", f"kafka/{name}", stdin="x\n")
            wait_for(lambda n=n: daemon.delivered(f"out{n}") == 1, "the record")
        self.assert_refused("reserved", "topics", name="_sluice/t")
        for action, fields in {"records": {"payload": "x"}, "purge": {}, "options": {"cleanup": "delete"}, "partitions": {"total": 2}}.items():
            self.assert_refused("reserved", f"topics/_sluice/kafka-groups/{action}", **fields)
        for topic in "_sluice/t", "s/_t":
            daemon.deploy("bad", connector("bad", "null_sink", topic))
            self.assertRegex(daemon.output("check"), "bad.toml.*letter or digit")

    def test_search_is_bounded_and_continues(self):
        daemon = self.start()
        daemon.post("topics", name="s/t")
        self.produce("s/t", {"key": "needle"}, {"payload": "Needle"}, {"payload_base64": "/25lZWRsZQA="})
        first = daemon.get("topics/s/t/search?text=needle&limit=1")
        self.assertEqual((first["next_offset"], first["high_watermark"]), (1, 3))
        self.assertEqual([record["offset"] for record in daemon.get("topics/s/t/search?text=needle&offset=1")["records"]], [2])
        self.produce("s/t", *[{"payload": "x" * 600_000}] * 3)
        self.assertEqual(daemon.get("topics/s/t/search?text=x")["next_offset"], 5)
        self.assertEqual(daemon.http("GET", "/api/v1/topics/s/t/search?text=")[0], 400)


if __name__ == "__main__":
    main()
