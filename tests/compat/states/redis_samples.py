# SPDX-License-Identifier: Apache-2.0
"""The consumer group of redis_source, and the ids in the entries of redis_sink."""
import json

from tests.compat.states.sample import SinkSample, SourceSample, rows
from tests.support.catalogue_brokers import BrokerCase

USES_ADAPTER = True


def as_dict(reply):
    return reply if isinstance(reply, dict) else dict(zip(reply[::2], reply[1::2], strict=True))


class Group(SourceSample):
    plugin, file, connection = "redis_source", "redis_source.json", BrokerCase.connection

    def send(self, rows):
        for row in rows:
            self.server.call("XADD", self.target, f"1-{row['id']}", "payload", json.dumps(row))

    def settings(self):
        return self.connection() | {"key": self.target, "payload_field": "payload"}

    def record(self):
        self.send(rows(0, 6))
        self.connect(self.settings())
        state = self.state_after(6)
        [group] = map(as_dict, self.server.call("XINFO", "GROUPS", self.target))
        [consumer] = map(as_dict, self.server.call("XINFO", "CONSUMERS", self.target, group["name"]))
        self.freeze(state=state, group=group["name"], last_delivered=group["last-delivered-id"], consumer=consumer["name"])

    def test_reads_its_pending_entries_and_then_new_ones(self):
        frozen = self.thaw()
        self.send(rows(0, 10))
        self.server.call("XGROUP", "CREATE", self.target, frozen["group"], frozen["last_delivered"])
        self.server.call("XREADGROUP", "GROUP", frozen["group"], frozen["consumer"], "COUNT", 2, "STREAMS", self.target, ">")
        self.resume_from(frozen["state"], self.settings())
        self.expect_exactly(rows(6, 10))


class Entries(SinkSample):
    plugin, file, connection = "redis_sink", "redis_sink.json", BrokerCase.connection

    def entries(self, early):
        self.deliver(self.connection() | {"id_field": "id"}, early=early)
        [key] = self.server.call("KEYS", "*data*")
        return key, [as_dict(fields) for _, fields in self.server.call("XRANGE", key, "-", "+")]

    def record(self):
        key, entries = self.entries(early=True)
        self.freeze(key=key, entries=entries)

    def test_repeats_entries_with_the_same_ids(self):
        frozen, (key, entries) = self.thaw(), self.entries(early=False)
        self.assertEqual((key, len(entries)), (frozen["key"], len(self.ALL)))
        self.assertCountEqual([entry for entry in entries if json.loads(entry["payload"]) in self.EARLY], frozen["entries"])
