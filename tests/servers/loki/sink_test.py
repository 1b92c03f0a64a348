# SPDX-License-Identifier: Apache-2.0
"""loki_sink against a stand-in for Loki's push API."""
import unittest
from datetime import UTC, datetime, timedelta

from tests.servers.matrix.destinations import Loki
from tests.servers.matrix.ends import TABLE
from tests.servers.sink_cases import SinkCases
from tests.support.command_line import main


class Sink(SinkCases, unittest.TestCase):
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

    def test_a_record_gets_the_labels_that_it_has_fields_for(self):
        self.job(url=self.addresses["url"] + "/loki/api/v1/push", labels={"job": "web", "filename": "", "level": "{field.level}"})
        self.drain('{"level":"a\\"b"}\ntrace\n')
        self.assertEqual([labels for labels, _ in self.end.server.entries(self.end.name)], [{"job": "web", "level": 'a"b'}, {"job": "web"}])
        self.job(labels={"app.name": "x"})
        self.assertIn("not a valid label name", self.daemon.cli("check", code=5))


if __name__ == "__main__":
    main()
