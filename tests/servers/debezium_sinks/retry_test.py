# SPDX-License-Identifier: Apache-2.0
"""How the SQL sinks order the retried dead letters of modelled Debezium events."""
import json

from tests.servers.debezium_sinks.databases import empty_targets
from tests.servers.debezium_sinks.guards_test import Job, record
from tests.servers.debezium_sinks.sinks_test import dead_letters
from tests.support.command_line import main
from tests.support.waiting import wait_for

LAST = 99


def change(op, key, value=None, **headers):
    """The target rejects a negative value until the retry."""
    return record({"op": op, "after": value and {"id": key, "v": value}, "source": {"table": "t"}}, key and {"id": key}, **headers)


def keyless(op, value):
    return record({"op": op, "before" if op == "d" else "after": {"id": 1, "v": value}, "source": {"table": "keyless"}})


class Retries(Job):
    def targets(self, top=""):
        for target in empty_targets():
            target.sql("CREATE TABLE t (id int PRIMARY KEY, v int, CONSTRAINT t_positive CHECK (v > 0))")
            target.sql("CREATE TABLE keyless (id int, v int, CONSTRAINT keyless_positive CHECK (v > 0))")
            self.start(target, top)
            yield target
            self.daemon.kill()

    def retry(self):
        """Returns the rows of `t` afterwards. One more dead letter shows when the retry is over."""
        self.deliver(change("c", LAST, -1))
        for table in ("t", "keyless"):
            self.target.sql(f"ALTER TABLE {table} DROP CONSTRAINT {table}_positive")
        self.daemon.command("dlq", "retry", self.target.name)
        wait_for(lambda: {"id": LAST, "v": -1} in self.target.rows("t"), "the retry", interval=0.1)
        self.deliver(change("d", LAST))
        return {row["id"]: row["v"] for row in self.target.rows("t")}

    def refusals(self):
        return sum("would undo a later change" in json.dumps(letter) for letter in dead_letters(self.daemon, self.target.name))

    def test_only_the_events_that_would_undo_a_later_one_are_refused(self):
        for _ in self.targets("workers = 2\n"):
            self.deliver(change("c", 2, 1), *(change("u", key, -1) for key in (1, 2, 3, 4, 5)), change("u", 1, 2))
            self.restart()
            self.deliver(change("d", 2), change("u", 4, -2), change("u", 5, 2), change("u", 5, -3), change("c", 6, 1))
            self.assertEqual(self.retry(), {1: 2, 3: -1, 4: -2, 5: -3, 6: 1})
            self.assertEqual((self.refusals(), self.hints()), (3, {}))

    def test_a_busy_row_changes_the_sinks_notes_only_once(self):
        for target in self.targets():
            self.deliver(change("c", 1, -1), change("u", 1, 1))
            notes = target.rows("sluice_tables")
            self.deliver(change("u", 1, 2))
            self.assertCountEqual(target.rows("sluice_tables"), notes)
            self.assertEqual((self.retry(), self.refusals()), ({1: 2}, 1))

    def test_an_unknown_event_of_a_rejected_row_is_written_with_a_warning(self):
        for target in self.targets():
            self.deliver(change("c", 1, -1), change("u", 1, 1), change("unreadable", 1, 2), change("u", 1, 3))
            self.daemon.command("dlq", "edit", target.name, "1", "--payload", change("u", 1, 2)["payload"])
            self.assertEqual((self.retry(), list(self.hints())), ({1: 2}, ["mirror.incomplete"]))

    def test_a_later_key_change_counts_for_both_keys(self):
        for _ in self.targets():
            self.deliver(change("c", 1, 1), change("u", 1, -1), change("c", 2, -1), change("c", 2, 2, moved_from='{"id": 1}'))
            self.assertEqual(self.retry(), {2: 2})
            self.assertEqual((self.refusals(), self.hints()), (2, {}))

    def test_a_truncated_row_does_not_return(self):
        for _ in self.targets():
            self.deliver(change("c", 1, -1), change("t", None), change("c", 2, -1))
            self.assertEqual(self.retry(), {2: -1})
            self.assertEqual((self.refusals(), self.hints()), (1, {}))

    def test_inserts_without_a_key_need_no_order(self):
        for target in self.targets():
            self.deliver(keyless("c", -1), keyless("c", 1))
            self.retry()
            self.assertEqual((sorted(row["v"] for row in target.rows("keyless")), self.hints()), ([-1, 1], {}))

    def test_a_row_without_a_key_is_written_with_a_warning_after_a_delete(self):
        for target in self.targets():
            self.deliver(keyless("c", -1), keyless("c", 1), keyless("d", 1))
            self.retry()
            self.assertEqual((target.rows("keyless"), list(self.hints())), ([{"id": 1, "v": -1}], ["mirror.incomplete"]))

    def test_a_retry_warns_after_a_batch_for_tracked_tables(self):
        for _ in self.targets():
            self.deliver(change("c", 1, -1))
            self.deliver(change("u", 1, 2, marker="unknown"))
            self.assertEqual((self.retry(), list(self.hints())), ({1: -1}, ["mirror.incomplete"]))

    def test_an_unknown_row_is_written_with_a_lasting_warning(self):
        for target in self.targets():
            self.deliver(change("unreadable", 1, 1), change("u", 1, 2))
            self.daemon.command("dlq", "edit", target.name, "0", "--payload", change("c", 1, 1)["payload"])
            self.assertEqual((self.retry(), list(self.hints())), ({1: 1}, ["mirror.incomplete"]))
            self.restart()
            self.acknowledge("mirror.incomplete")


if __name__ == "__main__":
    main()
