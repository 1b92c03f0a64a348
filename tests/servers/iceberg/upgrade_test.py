# SPDX-License-Identifier: Apache-2.0
"""Upserts of a backlog into a table whose rows have no order data, as release 0.3 wrote them."""
import json

from tests.servers.iceberg.job import QUICK, SinkCase
from tests.support.command_line import main

OPTIONS = f'{QUICK}\ntransforms = [{{ type = "add_fields", fields = {{ "$headers.sluice.schema" = "key(id) struct<id: auto>" }} }}]'


class Backlog(SinkCase):
    def setUp(self):
        super().setUp()
        self.records = 0
        self.daemon.start()
        self.daemon.http_post("/api/v1/topics", '{"name": "db/events", "partitions": 2}')
        self.restart()

    def restart(self, kind="int"):
        self.start(OPTIONS, mode="upsert", columns__n=kind)
        self.pause()

    def pause(self):
        self.daemon.command("connector", "pause", "lake")

    def send(self, n, keys, partition=None, record_key=lambda key: None):
        records = [{"payload": json.dumps({"id": key, "n": n})} | ({"key": record_key(key)} if record_key(key) else {}) for key in keys]
        self.daemon.command("produce", *(() if partition is None else ("--partition", str(partition))), "db/events", stdin="\n".join(map(json.dumps, records)))
        self.records += len(records)

    def read(self, offset=None):
        """`offset` is where partition 1 continues."""
        if offset:
            self.daemon.seek("lake", "--partition", "1", "--offset", offset)
        self.daemon.command("connector", "resume", "lake")
        self.wait(lambda: sum(each["committed_next"] for each in self.status()["partitions"]) == self.records, "the sink to commit")

    def upgrade(self):
        """Leaves partition 1 unread, and returns the offset of its backlog."""
        [offset] = (each["committed_next"] for each in self.status()["partitions"] if each["partition"] == 1)
        self.read("latest")
        self.daemon.stop()
        removal = {"action": "remove-properties", "removals": [f"sluice.{name}.lake" for name in ("keys", "order", "unlisted")]}
        self.table.catalog.request("POST", self.table.path, {"requirements": [], "updates": [removal]})
        self.restart()
        return str(offset)

    def test_an_older_record_is_reported_even_after_another_restart(self):
        self.send(1, [7], 1, lambda key: "east")
        self.send(2, [7], 0, lambda key: "west")
        backlog = self.upgrade()
        self.send(3, [8], 0, lambda key: "west")
        self.read()
        self.restart()
        self.assertEqual(self.conditions(), {})
        self.read(backlog)
        self.assertIn("another partition", self.conditions()["iceberg.key_order"]["text"])

    def test_the_retry_of_an_older_record_is_reported(self):
        self.send(1 << 40, [7], 1)
        self.send(1, [8], 1)
        self.send(2, [7], 0)
        self.read(self.upgrade())
        self.restart("long")
        self.assertEqual(self.conditions(), {})
        self.daemon.command("connector", "resume", "lake")
        self.wait(lambda: self.daemon.run("dlq", "retry", "lake")[0] == 0, "the retry to start")
        self.wait(lambda: 1 << 40 in self.table.values("n"), "the retried record")
        self.assertIn("retried dead letter", self.conditions()["iceberg.key_order"]["text"])

    def test_new_keys_and_records_after_their_rows_commit_give_no_warning(self):
        self.send(1, [1], 0)
        self.read()
        self.pause()
        self.send(2, [1, 2], 1)
        self.send(1, [3], 0)
        backlog = self.upgrade()
        self.send(2, [3], 1)
        self.read(backlog)
        self.assertEqual((self.table.values("n"), self.conditions()), ([2] * 3, {}))

    def test_records_that_their_keys_placed_give_no_warning(self):
        self.send(1, range(50), record_key=str)
        self.read()
        self.pause()
        self.send(2, range(50), record_key=str)
        self.read(self.upgrade())  # the last commit before it rewrites the only file
        self.assertEqual((self.table.values("n"), self.conditions()), ([2] * 50, {}))


if __name__ == "__main__":
    main()
