# SPDX-License-Identifier: Apache-2.0
"""Cases for plain rows that mongodb_sink and elasticsearch_sink share."""
import json

EDITION_3 = "edition = 3"


def described(schema, row, key=None):
    return {"key": key, "payload": json.dumps(row), "headers": [{"name": "sluice.schema", "value": schema}]}


class DocumentCases:
    """For a SinkCase whose sink writes the topic `data` to a target of that name.

    The class also has `prefix`, that of its codes, `plain(**settings)` and `keyed(**settings)`, which return settings, and these functions:
    `stored()` returns the documents in the order of `id`, `summary(field)` a field's maximum and sum, `since(field, time)` the ids from that
    time on, and `accept_text(field, accepts)` makes the server reject or accept text in a field.
    """

    def codes(self):
        return {(found["code"], found["severity"]) for found in self.status()["conditions"]}

    def put(self, *rows):
        self.deliver([{"key": str(row["id"]), "payload": json.dumps(row)} for row in rows])

    def restart(self):
        self.daemon.stop()
        self.daemon.start()
        self.wait_until_running()

    def test_undescribed_fields_answer_as_columns_do(self):
        self.connect(self.plain(), EDITION_3)
        self.put({"id": 1, "amount": None, "n": 1, "at": "2026-03-01", "title": "a"}, {"id": 2, "amount": 19.9, "at": "2026-03-01T10:06:00+0100"})
        self.restart()
        self.deliver([described("struct<id: int64, day: date>", {"id": 3, "day": "2026-01-02", "n": 1.5, "at": "2026-03-01 09:07:00"})])
        self.put({"id": 4, "amount": 100, "at": "2026-03-01T08:08:00.5-01", "title": "2026-03-01"})
        self.assertEqual(self.codes(), set())
        self.restart()
        self.put({"id": 5, "amount": "n/a", "at": "n/a"})
        self.assertEqual((self.summary("amount"), self.summary("n"), self.since("at", "2026-03-01T09:07:00Z")), ((100, 119.9), (1.5, 2.5), [3, 4]))
        self.assertEqual(self.stored()[3]["title"], "2026-03-01")
        self.assertEqual(self.stored()[4], {"id": 5, "amount": None, "at": None, "_sluice_original_amount": "n/a", "_sluice_original_at": "n/a"})
        self.assertEqual((self.codes(), self.dead_lettered()), ({("value.replaced", "warning")}, 0))

    def test_a_target_of_edition_2_gets_no_inferred_types(self):
        rows = [{"id": n, "at": "2026-03-01 09:07:00", "n": 0.5} for n in (1, 2)]
        for row, edition in zip(rows, ("edition = 2", EDITION_3), strict=True):
            self.connect(self.plain(), edition)
            self.put(row)
        self.assertEqual(self.stored(), rows)

    def test_an_upsert_without_a_key_is_refused_or_reported(self):
        self.connect(self.keyed(), EDITION_3)
        self.deliver([{"payload": '{"id": 1}'}, described("struct<id: int64>", {"id": 2, "other": 1})])
        self.assertEqual((self.dead_lettered(), self.codes()), (2, set()))
        self.deliver([described('table "t" struct<id: int64>', {"id": 3, "other": 1})])
        self.assertEqual(self.codes(), {(f"{self.prefix}.no_key", "info")})
        self.connect(self.keyed(), "edition = 2")
        self.deliver([described("struct<id: int64>", {"id": 4, "other": 1})])
        self.assertEqual(([row["id"] for row in self.stored()], self.codes()), ([3, 4], {(f"{self.prefix}.no_key", "warning")}))

    def test_a_retried_dead_letter_replaces_no_newer_document(self):
        self.accept_text("n", False)
        self.connect(self.keyed(), "edition = 2\nworkers = 2")
        self.put({"id": 1, "n": "old"}, {"id": 1, "n": 1}, {"id": 2, "n": "old"}, {"id": 3, "n": "deleted"}, {"id": 4, "n": "first"}, {"id": 4, "n": "last"})
        self.restart()
        self.deliver([self.record({"id": 2, "n": 2}), {"key": "3", "payload": None}])
        self.accept_text("n", True)
        self.daemon.command("dlq", "retry", self.name)
        self.wait(lambda: {"id": 4, "n": "last"} in self.stored(), "the retry")
        self.assertEqual((self.stored(), self.codes()), ([{"id": 1, "n": 1}, {"id": 2, "n": 2}, {"id": 4, "n": "last"}], set()))

    def test_a_retry_that_the_sink_cannot_order_is_a_warning(self):
        self.connect(self.keyed(), 'transforms = [{ type = "cast", fields = { n = "integer" } }]')
        self.put({"id": 1, "n": "old"}, {"id": 1, "n": 1})
        self.connect(self.keyed())
        self.accept_text("n", True)
        self.daemon.command("dlq", "retry", self.name)
        self.wait_for_error(f"{self.prefix}.retry_order")

    def send_to(self, settings, *topics):
        """Restarts the sink for these new topics."""
        for topic in topics:
            self.daemon.command("topic", "create", f"test/{topic}")
            self.daemon.command("produce", f"test/{topic}", stdin=json.dumps(self.record({"id": 1, "topic": topic})))
        self.daemon.define(self.name, self.plugin, settings, "edition = 2", '\n[[streams]]\nstream = "test"\n'.join(f'topic = "{topic}"' for topic in topics))
