# SPDX-License-Identifier: Apache-2.0
"""loki_sink against a stand-in for Loki's push API."""
import json
import unittest
from datetime import UTC, datetime, timedelta

from tests.servers.matrix.destinations import Loki
from tests.servers.matrix.ends import TABLE
from tests.servers.sink_cases import SINK, AppendingSinkCases
from tests.support.catalogue import run
from tests.support.command_line import PROGRAM, main
from tests.support.quiet_server import QuietHandler, QuietServer
from tests.support.waiting import wait_for


class Sink(AppendingSinkCases, unittest.TestCase):
    destination, wrong_login, refusal = Loki, {"tenant": None}, "401"

    # github.com/grafana/loki/issues/8943
    def test_lines_arrive_unchanged_and_in_order_even_if_they_are_equal(self):
        lines = ['GET / "ü"'] * 2500 + ["404", '{"message":"a","file":"main.go"}', '{"message":"cut']
        self.job()
        self.drain("\n".join(lines) + "\n")
        entries = self.end.server.entries(self.end.name)
        self.assertEqual(entries[2499:], [({"job": TABLE, "filename": str(self.input)}, line) for line in lines[2499:]])

    def test_split_and_whole_records_keep_their_order(self):
        at, sizes = datetime.now(UTC).isoformat(), [2, 2, 1] + [0] * 9996 + [2, 2, 1]
        rows = [{"items": [{"id": 2 * n + part, "at": at} for part in range(size)]} for n, size in enumerate(sizes)]
        self.job(time_field="at", transforms=[{"type": "split", "field": "items"}])
        self.drain(rows)
        self.assertEqual([row["id"] for row in self.end.rows()], [item["id"] for row in rows for item in row["items"]])

    # github.com/vectordotdev/vector/issues/20706
    def test_a_late_or_long_entry_is_dead_lettered_alone(self):
        now = datetime.now(UTC)
        rows = [{"id": n, "at": (now - timedelta(days=n == 3)).isoformat(), "text": "x" * (300_000 * (n == 5))} for n in range(8)]
        self.job(time_field="at")
        self.assertRegex("".join(self.dead_letters([*rows, {"id": 8}])), "too far behind.*Max entry size.*no RFC 3339 time")
        self.assertEqual([row["id"] for row in self.end.rows()], [0, 1, 2, 4, 6, 7])

    # github.com/grafana/loki/issues/9877
    def test_a_rejected_entry_of_a_backlog_makes_no_dead_letters_of_stored_ones(self):
        now = datetime.now(UTC)
        rows = [{"id": n, "at": (now - timedelta(hours=16 - 2 * n)).isoformat(), "text": "x" * (300_000 * (n == 5))} for n in range(8)]
        self.job(time_field="at")
        self.assertEqual(len(self.dead_letters(rows)), 1)
        self.assertEqual([row["id"] for row in self.end.rows()], [0, 1, 2, 3, 4, 6, 7])

    def test_an_event_that_is_too_old_is_a_dead_letter_with_advice(self):
        rows = [{"id": days, "at": (datetime.now(UTC) - timedelta(days=days)).isoformat()} for days in (9, 3)]
        self.job(transforms=[{"type": "timestamp", "field": "at", "target": "$timestamp"}])
        [letter] = self.dead_letters(rows)
        self.assertRegex(letter, "too old.*reject_old_samples_max_age")
        self.assertEqual([row["id"] for row in self.end.rows()], [3])

    def arrived_ids(self, tenant):
        return [json.loads(line)["id"] for line in self.end.server.arrivals(tenant)]

    def test_no_kind_of_rejected_entry_repeats_its_neighbours(self):
        now = datetime.now(UTC)
        faults = {20: {"text": "x" * 300_000}, 40: {"at": (now - timedelta(days=8)).isoformat(), "app": "old"}, 60: {"app": "x" * 3000},
                  80: {"at": (now + timedelta(minutes=25)).isoformat()}, 100: {"at": (now - timedelta(hours=2)).isoformat()},
                  120: {f"f{n}": "x" for n in range(15)}, 140: {"text": "x" * 300_000}}
        rows = [{"id": n, "at": now.isoformat(), "app": "web"} | faults.get(n, {}) for n in range(160)]
        self.job(time_field="at", labels={name: f"{{field.{name}}}" for name in ["app", *faults[120]]})
        self.assertEqual(len(self.dead_letters(rows)), len(faults))
        self.assertCountEqual(self.arrived_ids(self.end.name), set(range(160)) - set(faults))

    def test_an_entry_behind_those_of_an_earlier_run_does_not_repeat_its_neighbours(self):
        now = datetime.now(UTC)
        self.job(time_field="at", labels={"app": "{field.app}"})
        self.drain([{"id": 0, "at": now.isoformat(), "app": "web"}])
        self.append({"id": n, "at": (now - timedelta(hours=2)).isoformat(), "app": "web" if n == 5 else "db"} for n in range(1, 9))
        self.daemon.spawn("--until-drained").wait(180)
        self.assertCountEqual(self.arrived_ids(self.end.name), set(range(9)) - {5})

    def check_line_limit(self, kind, stored):
        self.job(tenant=f"{self.end.name}-{kind}")
        rows = [{"id": n, "text": "x" * size} for n, size in enumerate([1, 6000, 1, 20_000, 1, 300_000, 1, 2_000_000, 1])]
        self.assertEqual(len(self.dead_letters(rows)), len(rows) - len(stored))
        self.assertEqual(self.arrived_ids(f"{self.end.name}-{kind}"), stored)

    def test_a_lowered_line_limit_repeats_nothing(self):
        self.check_line_limit("strict", [0, 1, 2, 4, 6, 8])

    def test_a_raised_line_limit_is_used(self):
        self.check_line_limit("lenient", [0, 1, 2, 3, 4, 5, 6, 8])

    def test_old_and_long_lines_share_requests_once_loki_has_accepted_one(self):
        sizes = []

        class Counts(QuietHandler):
            def do_POST(self):
                sizes.append(sum(len(stream["values"]) for stream in json.loads(self.read_body())["streams"]))
                self.answer(204)

        server = QuietServer(Counts)
        self.addCleanup(server.stop)
        self.job(url=server.url, time_field="at")
        self.drain([{"at": "2020-01-01T00:00:00Z", "text": "x" * 5000}] * 500)
        self.assertEqual(sum(sizes), 500)
        self.assertLess(len(sizes), 100)

    def test_a_label_without_a_value_is_reported_until_it_has_one(self):
        self.job(labels={"level": "{field.level}", "app": "{field.app}", "filename": ""})
        self.dead_letters([{"app": "web"}] * 100)
        wait_for(lambda: "loki.empty_label" in str(self.daemon.status(SINK)), "the warning")
        self.assertEqual([condition["subject"] for condition in self.daemon.status(SINK)["conditions"]], ["level"])
        self.append([{"level": "info"}])
        wait_for(lambda: "loki.empty_label" not in str(self.daemon.status(SINK)), "the warning to end")

    def test_a_short_one_off_run_reports_a_label_without_a_value(self):
        self.job(labels={"level": "{field.level}"})
        self.append([{"severity": "info"}])
        self.assertEqual(self.daemon.spawn("--until-drained", "--strict").wait(180), 1)
        self.assertIn("no line has had a value for the label level", self.daemon.log())

    def test_a_later_run_with_only_a_stack_trace_reports_no_label(self):
        self.job(labels={"level": "{field.level}"})
        for lines in '{"level": "error"}\n', "  at main\n" * 150:
            self.append(lines)
            self.assertEqual(self.daemon.spawn("--until-drained", "--strict").wait(180), 0, self.daemon.log_tail())

    def test_the_copy_command_sends_a_file(self):
        self.daemon.write("app.jsonl", '{"id": 1}\n{"id": 2}\n')
        url = self.addresses["url"].replace("http", "loki") + f"?tenant={self.end.name}"
        run("env", f"XDG_STATE_HOME={self.daemon.root}", PROGRAM, "copy", self.daemon.root / "app.jsonl", url, "--append")
        self.assertEqual([(labels["job"], json.loads(line)["id"]) for labels, line in self.end.server.entries(self.end.name)], [("app", 1), ("app", 2)])

    def test_a_record_gets_the_labels_that_it_has_fields_for(self):
        self.job(url=self.addresses["url"] + "/loki/api/v1/push", labels={"job": "web", "filename": "", "level": "{field.level}"})
        self.drain('{"level":"a\\"b"}\ntrace\n')
        self.assertEqual([labels for labels, _ in self.end.server.entries(self.end.name)], [{"job": "web", "level": 'a"b'}, {"job": "web"}])
        self.job(labels={"app.name": "x"})
        self.assertIn("not a valid label name", self.daemon.cli("check", code=5))


if __name__ == "__main__":
    main()
