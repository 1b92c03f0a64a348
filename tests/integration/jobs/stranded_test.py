# SPDX-License-Identifier: Apache-2.0
"""A record that a job has accepted reaches its destination, or the job says where it waits."""
import contextlib
import http.client
import json
import sqlite3
import unittest

from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.ports import reserve_port
from tests.support.slow_disk import SlowDisk
from tests.support.waiting import wait_for

STRICT = ("run", "--until-drained", "--strict")
RETRY = ("dlq", "retry", "job_source")
FROM_FILE = 'plugin = "file_source"\npaths = ["../in.jsonl"]\n'
TO_FILE = 'plugin = "file_sink"\npath = "../out.jsonl"\nformat = "raw"\n'
TO_TABLE = 'plugin = "sqlite_sink"\npath = "../out.db"\nmode = "upsert"\n'
CAST = '{ type = "cast", fields = { v = "integer" } }'
FIXED = '{ type = "cast", fields = { v = "string" } }'
KEY = '{ type = "set_key", field = "id" }'
MIB = 1 << 20


def definition(*steps, source=FROM_FILE, sink=TO_FILE, top="", edition=3):
    transforms = f"transforms = [{', '.join(steps)}]" if steps else ""
    return f"edition = {edition}\n{transforms}\n{top}\n[source]\n{source}\n[sink]\n{sink}\n"


class Job(unittest.TestCase):
    def create(self, text, rows=()):
        self.daemon = self.enterContext(Daemon(BUILD, {"job": text}))
        self.feed(rows)
        return self.daemon

    def feed(self, rows):
        with (self.daemon.root / "in.jsonl").open("a") as file:
            file.write("".join(json.dumps({"id": key, "v": value}) + "\n" for key, value in rows))

    def written(self):
        text = self.daemon.read("out.jsonl") if (self.daemon.root / "out.jsonl").exists() else ""
        return [(row["id"], row["v"]) for row in map(json.loads, text.split("\n")[:-1])]

    def sql(self, statement="SELECT id, v FROM job ORDER BY id"):
        with contextlib.closing(sqlite3.connect(self.daemon.root / "out.db")) as database:
            return database.execute(statement).fetchall()

    def waiting(self, key="job_source"):
        return self.daemon.get(f"connectors/{key}/dead-letters?limit=1").get("waiting")

    def partitions(self):
        return self.daemon.get("topics/job/job")["partitions"]


class SourceRetries(Job):
    def test_a_service_counts_edits_and_retries_its_dead_letters(self):
        daemon = self.create(definition(CAST), [(1, "a"), (2, "b"), (3, "c"), (4, "4")]).start()
        wait_for(self.written, "the good record")
        self.assertIn("3 waiting in job_source", daemon.cli("status"))
        self.assertIn("3 waiting", daemon.cli("why", "job"))
        self.assertIn("transforms[0] (cast)", daemon.cli(*RETRY, code=1))
        daemon.cli("dlq", "edit", "job_source", "0", "--payload", '{"id": 1, "v": "edited"}')
        daemon.deploy("job", definition(FIXED))
        daemon.cli("reload")
        self.assertEqual([daemon.run_json(*RETRY, *only)["taken"] for only in (["--offset", "2"], [], [])], [1, 2, 0])
        wait_for(lambda: len(self.written()) == 4, "the retried records")
        self.assertEqual(self.written(), [(4, 4), (3, "c"), (2, "b"), (1, "edited")])
        self.assertNotIn("dead letters", daemon.cli("status") + daemon.cli("why", "job"))
        daemon.cli("connector", "audit", "job_source")

    def test_a_kill_between_two_partitions_loses_and_repeats_nothing(self):
        rows = [(key, "x") for key in range(1200)]
        daemon = self.create(definition(CAST, top="topic.partitions = 4"), rows)
        daemon.cli(*STRICT, code=1)
        daemon.deploy("job", definition(KEY, top="topic.partitions = 4"))
        disk = SlowDisk(daemon)
        daemon.start()
        disk.set(0.3)
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", daemon.port())) as request:
            request.request("POST", "/api/v1/connectors/job_source/dead-letters/retry", "{}",
                            {"Content-Type": "application/json", "X-Sluice-Request": "test"})
            wait_for(lambda: any(partition["next_offset"] for partition in self.partitions()), "the first append")
            daemon.kill()
        self.assertGreater(daemon.run_json(*RETRY)["taken"], 0)
        daemon.cli(*STRICT)
        self.assertEqual(sorted(self.written()), rows)
        self.assertEqual(daemon.run_json("dlq", "list", "job_source")["waiting"], 0)

    def fail_old_rows(self, *steps):
        daemon = self.create(definition(CAST, *steps, sink=TO_TABLE), [(1, "old"), (2, "first"), (2, "second"), (1, "7")])
        self.sql("CREATE TABLE job (id INTEGER PRIMARY KEY, v TEXT)")
        daemon.cli(*STRICT, code=1)
        daemon.deploy("job", definition(*steps, sink=TO_TABLE))
        self.assertIn("dead letter 0: it could overwrite", daemon.cli(*RETRY, code=1))
        daemon.cli(*STRICT, code=1)
        return daemon

    def test_an_old_row_follows_a_newer_one_only_by_force(self):
        daemon = self.fail_old_rows(KEY)
        self.assertEqual(self.sql(), [(1, "7"), (2, "second")])
        daemon.start().cli("topic", "purge", "job/job", "--yes")
        self.assertIn("could overwrite", daemon.cli(*RETRY, code=1))
        daemon.cli(*RETRY, "--force")
        wait_for(lambda: self.sql() == [(1, "old"), (2, "second")], "the old row")

    def test_a_key_that_only_the_sink_knows_is_protected(self):
        self.fail_old_rows()
        self.assertEqual(self.sql(), [(1, "7")])

    def test_changes_and_partial_records_stay_even_by_force(self):
        port = reserve_port()
        source = f'plugin = "webhook_source"\nport = {port}\nmax_body = "9MiB"\nkeep_headers = ["sluice.position"]'
        daemon = self.create(definition(CAST, source=source)).start()
        wait_for(lambda: daemon.serving(["job_source"]), "the listener")
        self.assertEqual(post(port, '{"id": 1, "v": "x"}', {"sluice.position": "1 2 3"}), 200)
        self.assertEqual(post(port, json.dumps({"id": 2, "v": "x" * (8 * MIB - 500)})), 200)
        daemon.deploy("job", definition(source=source + '\nmax_record_bytes = "1KiB"'))
        daemon.cli("reload")
        wait_for(lambda: daemon.serving(["job_source"]), "the listener")
        self.assertEqual(post(port, json.dumps({"id": 3, "v": "x" * 2000})), 200)
        self.assertRegex(daemon.cli(*RETRY, "--force", code=1), "(?s)0: it is a change event.*1: it was truncated.*2: the source itself")
        self.assertEqual((self.waiting(), self.partitions()[0]["next_offset"]), (3, 0))


class Bursts(Job):
    SINK = TO_FILE + f'transforms = [{CAST}]\nrestart.base_delay = "100ms"'
    ROWS = tuple((key, "Online" if key % 100 else "1") for key in range(1301))

    def test_a_service_recovers_and_logs_the_cause_once(self):
        daemon = self.create(definition(sink=self.SINK), self.ROWS).start()
        wait_for(lambda: (1300, 1) in self.written(), "the record after the burst")
        self.assertEqual(self.written(), [(key, 1) for key in range(0, 1301, 100)])
        wait_for(lambda: self.waiting("job_sink") == 1287, "one dead letter for each bad record")
        self.assertIn(daemon.log().count("became dead letters: transforms[0] (cast)"), (1, 2))

    def test_a_one_off_job_ends(self):
        daemon = self.create(definition(sink=self.SINK), self.ROWS)
        self.assertIn("pipeline.dead_letter_ratio", daemon.cli("run", "--until-drained", code=1))

    def test_an_older_edition_stays_stopped(self):
        daemon = self.create(definition(sink=self.SINK, edition=2), self.ROWS).start()
        wait_for(lambda: daemon.status("job_sink")["state"] == "error", "the stop")
        self.assertEqual(daemon.status("job_sink")["health"], "failing")


class Routes(Job):
    def test_an_unread_route_fails_a_strict_job_until_a_sink_reads_it(self):
        route = '{ type = "route", topic = "{v}" }'
        daemon = self.create(definition(route, sink=TO_FILE + 'streams = [{ stream = "job", topic = "eu" }]'), [(1, "eu"), (2, "us")])
        self.assertIn("job/us (1 record(s))", daemon.cli(*STRICT, code=1))
        daemon.cli("run", "--until-drained")
        self.assertNotIn("retention", daemon.cli("check", "--expand"))
        daemon.deploy("job", definition(route))
        daemon.cli(*STRICT)
        self.assertEqual(self.written(), [(1, "eu"), (2, "us")])


class Retention(Job):
    def buffer(self, mebibytes, top=""):
        """Posts to a webhook whose sink has never started, and so has no offset."""
        port = reserve_port()
        settings = {"source": f'plugin = "webhook_source"\nport = {port}', "top": f'topic.compression = "none"\n{top}'}
        daemon = self.create(definition(sink=TO_FILE + "enabled = false", **settings)).start()
        wait_for(lambda: daemon.serving(["job_source"]), "the listener")
        for key in range(mebibytes):
            self.assertEqual(post(port, json.dumps({"id": key, "v": "x" * (MIB - 100)})), 200)
        return definition(**settings)

    def test_only_delivered_events_are_deleted(self):
        with_sink = self.buffer(90)
        self.assertEqual(self.daemon.get("topics/job/job")["options"]["retention"]["hard_bytes"], 10 << 30)
        self.assertGreater(self.partitions()[0]["size_bytes"], 89 * MIB)
        self.daemon.kill()
        self.daemon.deploy("job", with_sink)
        self.daemon.start()
        wait_for(lambda: self.daemon.delivered("job_sink") == 90, "the backlog")
        self.assertEqual([key for key, _ in self.written()], list(range(90)))
        wait_for(lambda: self.partitions()[0]["size_bytes"] <= 64 * MIB, "free space")

    def test_the_hard_limit_still_bounds_a_source_that_cannot_wait(self):
        self.buffer(12, 'topic.segment_bytes = "1MiB"\ntopic.retention = { bytes = "1MiB", hard_bytes = "8MiB" }')
        wait_for(lambda: 0 < self.partitions()[0]["first_offset"] < 8, "the hard limit")

    def test_retention_keys_replace_their_defaults_one_by_one(self):
        day, hard = 86_400_000, 10 << 30
        cases = {  # the job's edition and [topic], and [defaults.topic]: bytes, age, hard_bytes and segment_bytes
            (4, 'retention.age = "7d"', ""): (64 * MIB, 7 * day, hard, 16 * MIB),
            (4, 'retention.bytes = "1GiB"', 'retention.age = "2d"'): (1024 * MIB, 2 * day, hard, 256 * MIB),
            (4, 'retention.hard_bytes = "8MiB"', ""): (8 * MIB, day, 8 * MIB, 2 * MIB),
            (4, "", 'retention.hard_bytes = "10GiB"\nsegment_bytes = "1GiB"'): (64 * MIB, day, hard, 16 * MIB),
            (4, "retention.wait_for_consumers = false", ""): (None, None, hard, 1024 * MIB),
            (3, 'retention.age = "7d"', ""): (None, 7 * day, hard, 1024 * MIB),
        }
        for (edition, topic, defaults), expected in cases.items():
            job = definition(top=f"[topic]\n{topic}", edition=edition)
            with self.subTest(topic + defaults), Daemon(BUILD, {"job": job}, f"[defaults.topic]\n{defaults}") as daemon:
                daemon.start()
                wait_for(lambda: daemon.serving(["job_source"]), "the topic")
                options = daemon.get("topics/job/job")["options"]
                self.assertEqual((*map(options["retention"].get, ("bytes", "age_ms", "hard_bytes")), options["segment_bytes"]), expected)

    def test_an_older_edition_keeps_delivered_events(self):
        self.assertNotIn("retention", self.create(definition(edition=2)).cli("check", "--expand"))


def post(port, body, headers=None):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
        connection.request("POST", "/", body, {"Content-Type": "application/json", **(headers or {})})
        return connection.getresponse().status


if __name__ == "__main__":
    main()
