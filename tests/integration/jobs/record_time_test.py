# SPDX-License-Identifier: Apache-2.0
"""A record has one time. Sinks file the record under it, while retention and lag use the time of arrival."""
import json
import random
import sqlite3
import unittest
from contextlib import closing
from datetime import UTC, datetime, timedelta
from typing import Any

from tests.support.catalogue import ndjson
from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section, toml
from tests.support.daemon import Daemon
from tests.support.quiet_server import QuietHandler, QuietServer
from tests.support.seed import choose_seed
from tests.support.waiting import wait_for

NOW = datetime.now(UTC).replace(microsecond=0)
OLD = NOW - timedelta(days=3)
SET_TIME = {"type": "timestamp", "field": "at", "target": "$timestamp"}
ARRIVAL = "under the time of its arrival"


class RecordTime(unittest.TestCase):
    maxDiff = None

    def setUp(self) -> None:
        self.daemon = self.enterContext(Daemon(BUILD))

    def job(self, text: str, *sections: str, steps: list[Any] | None = None, edition: int = 4, name: str = "job") -> None:
        self.daemon.write(f"{name}.log", text)
        source = job_section("source", "file_source", paths=[self.daemon.root / f"{name}.log"])
        self.daemon.deploy(name, f"edition = {edition}\ntransforms = {toml(steps or [SET_TIME])}\n{source}{''.join(sections)}")

    def drain(self, *options: str) -> None:
        self.assertEqual(self.daemon.spawn("--until-drained", *options).wait(120), 0, self.daemon.log_tail())

    def server(self, status: int = 204) -> tuple[str, list[str]]:
        """Returns its URL and the bodies that have records, to which it responds with `status`."""
        bodies = []

        class Collector(QuietHandler):
            def do_POST(self) -> None:
                body = self.read_body().decode()
                is_probe = body in ("", '{"streams":[]}')
                bodies.extend([] if is_probe else [body])
                self.answer(204 if is_probe else status)

        server = QuietServer(Collector)
        self.addCleanup(server.stop)
        return server.url, bodies

    def influxdb(self, **settings: object) -> tuple[str, list[str]]:
        url, bodies = self.server()
        return job_section("sinks.points", "influxdb_sink", url=url, database="plant", **settings), bodies

    def lake(self, **settings: object) -> str:
        return job_section("sinks.lake", "s3_sink", directory="../lake", compression="none", **settings)

    def filed(self) -> list[tuple[Any, str]]:
        """Each stored ID with its directory's date."""
        return sorted((json.loads(line)["id"], path.relative_to(self.daemon.root).parts[2].removeprefix("dt="))
                      for path in self.daemon.root.glob("lake/job/**/*.*json*") for line in path.read_text().splitlines())

    @staticmethod
    def point_times(bodies: list[str]) -> list[int]:
        return [int(point.rpartition(" ")[2]) for body in bodies for point in body.splitlines()]

    def test_a_step_sets_the_time_of_points_entries_and_directories(self) -> None:
        (points, written), (url, pushed) = self.influxdb(), self.server()
        self.job(ndjson({"id": n, "at": OLD.isoformat()} for n in range(2)), self.lake(), points, job_section("sinks.logs", "loki_sink", url=url))
        self.assertNotIn(ARRIVAL, self.daemon.cli("check"))
        self.drain("--strict")
        old_ns = int(OLD.timestamp()) * 10**9
        self.assertEqual(self.point_times(written), [old_ns, old_ns + 1])
        entries = [entry for body in pushed for stream in json.loads(body)["streams"] for entry in stream["values"]]
        self.assertEqual([int(at) // 10**6 for at, _ in entries], [old_ns // 10**6] * 2)
        self.assertEqual(self.filed(), [(0, f"{OLD:%F}"), (1, f"{OLD:%F}")])

    def test_a_step_in_the_sink_sets_the_directory_of_a_table_file(self) -> None:
        self.job(f"id,at\n1,{OLD.isoformat()}\n".replace(",", "\t"), self.lake(format="jsonl", transforms=[SET_TIME]),
                 steps=[{"type": "parse_regex", "pattern": r"(?P<id>\w+)\t(?P<at>.*)"}, {"type": "filter", "keep": {"field": "id", "equals": "1"}}])
        self.drain("--strict")
        self.assertEqual(self.filed(), [("1", f"{OLD:%F}")])

    def test_the_events_time_field_follows_a_step(self) -> None:
        parse = {"type": "parse_regex", "field": "message", "target": ".", "pattern": r"^(?P<at>\S+) "}
        self.job(f"{OLD.isoformat()} started\n", job_section("sink", "sqlite_sink", path="../out.db"), steps=[parse, SET_TIME])
        self.drain("--strict")
        with closing(sqlite3.connect(self.daemon.root / "out.db")) as database:
            self.assertEqual(database.execute("SELECT unixepoch(timestamp) FROM job").fetchall(), [(int(OLD.timestamp()),)])

    def test_a_point_can_precede_1970_but_not_exceed_influxdbs_range(self) -> None:
        points, written = self.influxdb()
        self.job(ndjson({"id": 1, "at": at} for at in ("1969-12-31T23:59:59.9995Z", "2300-01-01T00:00:00Z")), points)
        self.drain()
        self.assertEqual(self.point_times(written), [-10**6])
        self.assertIn("1 dead letter(s) with influxdb.rejected, such as: the record's time is outside", self.daemon.log())

    def test_the_epoch_is_not_taken_for_an_unknown_time(self) -> None:
        points, written = self.influxdb()
        self.job(ndjson([{"id": 1, "at": "1970-01-01T00:00:00Z"}]), points, self.lake())
        self.drain("--strict")
        self.assertEqual((self.point_times(written), self.filed()), ([0], [(1, "1970-01-01")]))

    def test_edition_3_keeps_the_time_of_arrival_and_warns(self) -> None:
        (points, written), text = self.influxdb(), ndjson([{"id": 1, "at": OLD.isoformat()}])
        self.job(text, self.lake(), points, edition=3)
        self.assertRegex(self.daemon.cli("check"), rf'(?s)(?=.*{ARRIVAL}.*`path_time = "origin"`)(?=.*`point_time = "origin"`)')
        self.drain("--strict")
        self.assertIn(ARRIVAL, self.daemon.log())
        self.assertGreaterEqual(self.point_times(written)[0] // 10**9, NOW.timestamp())
        self.assertGreaterEqual(self.filed()[0][1], f"{NOW:%F}")
        self.job(text, self.lake(path_time="log"), self.influxdb(point_time="origin")[0], edition=3)
        self.assertNotIn(ARRIVAL, self.daemon.cli("check"))

    def test_edition_3_warns_of_a_parsed_time_only_where_a_sink_needs_one(self) -> None:
        url = self.server()[0]
        cases = [("loki_sink", {"url": url}, True), ("loki_sink", {"url": url, "time_field": "time"}, False),
                 ("elasticsearch_sink", {"url": url, "index": "web-{date}"}, True), ("elasticsearch_sink", {"url": url}, False),
                 ("s3_sink", {"directory": "../lake", "path_template": "web"}, False), ("stdout_sink", {}, False)]
        for plugin, settings, warns in cases:
            with self.subTest(plugin=plugin, settings=settings):
                self.job("", job_section("sink", plugin, **settings), steps=[{"type": "parse_access_log"}], edition=3)
                self.assertEqual(ARRIVAL in self.daemon.cli("check"), warns)

    def test_kills_leave_each_record_once_in_the_directory_of_its_day(self) -> None:
        chance = random.Random(choose_seed())
        days = [OLD - timedelta(days=chance.randrange(7)) for _ in range(1500)]
        self.job(ndjson({"id": n, "at": at.isoformat()} for n, at in enumerate(days)),
                 self.lake(max_open_objects=5, rate_limit={"records_per_second": 500}, batching={"max_records": 50, "flush_interval": "100ms"}))
        for goal in sorted(chance.sample(range(1, 1200), 3)):
            self.daemon.start()
            wait_for(lambda goal=goal: self.daemon.delivered("job_lake") + len(self.filed()) >= goal, "progress")
            self.daemon.kill()
        self.drain("--strict")
        self.assertEqual(self.filed(), [(n, f"{at:%F}") for n, at in enumerate(days)])

    def test_retention_and_lag_count_from_the_arrival(self) -> None:
        url, refused = self.server(503)
        text = ndjson({"id": n, "at": OLD.isoformat()} for n in range(100))
        for name, age in ("kept", "1h"), ("brief", "1s"):
            self.job(text, job_section("sink", "loki_sink", url=url), f'[topic]\nretention = {{ age = "{age}", wait_for_consumers = false }}\n', name=name)
        self.daemon.start()

        def stored(name: str) -> tuple[int, int]:
            [partition] = self.daemon.run_json("topic", "describe", f"{name}/{name}")["partitions"]
            return partition["first_offset"], partition["next_offset"]

        wait_for(lambda: refused and stored("kept")[1] == 100 and stored("brief") == (100, 100), "retention to delete the records that arrived 1 s ago")
        self.assertEqual(stored("kept"), (0, 100))
        [partition] = self.daemon.status("kept_sink")["partitions"]
        self.assertEqual(partition["lag_records"], 100)
        self.assertLess(partition["lag_seconds"], 3600)

    def test_the_times_that_sluice_writes_have_the_digits_that_the_sink_holds(self) -> None:
        line = '{"log":"up\\n","stream":"stdout","time":"2026-03-01T09:00:01.123456789Z"}\n'
        steps = [{"type": "parse_container_log"}, {"type": "add_fields", "computed": {"received": "now"}}]
        cases = {"usual": (4, {}, "123456"), "brief": (4, {"event": {"time_digits": 3}}, "123"), "older": (3, {}, "123456789")}
        for name, (edition, settings, _) in cases.items():
            self.job(line, job_section("sink", "file_sink", path=f"../{name}.out", format="ndjson", **settings), steps=steps, edition=edition, name=name)
        self.drain("--strict")
        events = {name: json.loads(self.daemon.read(f"{name}.out")) for name in cases}
        self.assertEqual([event["time"] for event in events.values()], [f"2026-03-01T09:00:01.{fraction}Z" for *_, fraction in cases.values()])
        self.assertEqual(events["brief"]["timestamp"], events["brief"]["time"])
        self.assertRegex(events["usual"]["received"], r":\d\d(\.\d{3})?Z")

    def test_the_sources_steps_write_times_that_mongodb_holds_beside_another_sink(self) -> None:
        sinks = job_section("sinks.documents", "mongodb_sink", url="mongodb://127.0.0.1:1", database="logs"), job_section("sinks.out", "stdout_sink")
        self.job("", *sinks, steps=[{"type": "parse_container_log"}])
        self.assertIn("time_digits = 3", self.daemon.cli("check", "--expand").partition('key = "job_documents"')[0])

    def test_the_summary_says_why_to_acknowledge(self) -> None:
        self.job(ndjson([{"n": 1}, {"n": "many"}]), job_section("sink", "sqlite_sink", path="../out.db"), steps=[{"type": "delete_fields", "fields": ["x"]}])
        self.drain()
        self.assertIn("later runs also report value.replaced, until you run `sluice connector acknowledge`", self.daemon.log())


if __name__ == "__main__":
    main()
