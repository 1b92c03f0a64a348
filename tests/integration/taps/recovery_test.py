# SPDX-License-Identifier: Apache-2.0
"""Tokens, failed streams, resyncs and large states of both tap connectors, with the default records."""
import json

from tests.integration.taps import airbyte_test as airbyte
from tests.integration.taps import singer_test as singer
from tests.integration.taps.tap_fixture import Tap, TapTest
from tests.support.command_line import main
from tests.support.daemon import ApiError
from tests.support.waiting import wait_for

HEALTHY = ["source.run_finished"]
FULL = ["full_refresh"]


def selected(call):
    return [entry["stream"]["name"] if "sync_mode" in entry else entry["stream"] for entry in call["catalog"]["streams"]
            if "sync_mode" in entry or entry["schema"]["selected"]]


class Recovery(TapTest):
    def singer(self, key, entries, *runs, **settings):
        return Tap(self.daemon, key, "singer_source", singer.catalog(*entries), runs).configure(**settings)

    def airbyte(self, key, streams, *runs, **settings):
        return Tap(self.daemon, key, "airbyte_source", airbyte.catalog(*streams), runs).configure(**settings)

    def test_a_rotated_token_survives_kills_checks_and_edits(self):
        def config(token="first-token", **more):
            return json.dumps({"login": {"refresh_token": token}, **more})

        taps = [self.singer("singer", [singer.entry("a")], [["rotate", "singer"], singer.record(1), ["hang"]], [singer.record(2)]),
                self.airbyte("airbyte", [airbyte.stream("a")], [["rotate", "airbyte"], airbyte.record("a", 1), ["hang"]], [airbyte.record("a", 2)])]
        steady = self.singer("steady", [singer.entry("a")], [singer.record(1)], config=config())
        for tap in taps:
            tap.discover = [["rotate", tap.key], *tap.discover]
            tap.script(*json.loads((tap.directory / "script.json").read_text())["runs"])
            (tap.directory / "tokens").write_text("first-token\n")
            tap.configure(config=config())
        self.assertEqual(self.daemon.output("doctor").count("the login was not tried"), 3)
        self.daemon.start()
        wait_for(lambda: self.daemon.log().count("the change is stored") == 4, "two rotations of each token")
        for tap in taps:
            wait_for(lambda tap=tap: tap.lines("pids"), "the first run to hang")
            with self.assertRaisesRegex(ApiError, "tap.spends_token"):
                self.daemon.post(f"connectors/{tap.key}/actions/discover")
            self.assertEqual(len(self.daemon.post(f"connectors/{tap.key}/actions/tables")["streams"]), 1)
        self.assertEqual(len(self.daemon.post(f"connectors/{steady.finished().key}/actions/discover")["streams"]), 1)
        self.daemon.kill()
        for tap in taps:
            tap.configure(config=config(start="2024"))
        self.daemon.start()
        for tap in taps:
            self.assertEqual(list(tap.finished().conditions()), HEALTHY)
            self.assertEqual(tap.call(1)["config"], json.loads(config("rotated-3", start="2024")))
            self.assertNotIn("rotated-", self.daemon.cli("state", "show", tap.key) + self.daemon.log())
        self.daemon.stop()
        for tap in taps:
            (tap.directory / "tokens").write_text("authorised-again\n")
            tap.configure(config=config("authorised-again"))
        self.daemon.start()
        for tap in taps:
            self.assertEqual(tap.finished().lines("tokens"), ["authorised-again", "rotated-1"])

    def test_only_the_failed_stream_is_repeated(self):
        def read(name):
            return ["if_selected", name, airbyte.record(name, 1), airbyte.status(name, "COMPLETE")]

        def table(name):
            return singer.entry(name, metadata=[{"breadcrumb": [], "metadata": {"schema-name": "db"}}])

        def copy(name):
            return ["if_selected", name, singer.record(1, name), singer.state({"bookmarks": {name: 1}})]

        denied = ["if_selected", "b", ["exit", 1]]
        source = self.airbyte("airbyte", [airbyte.stream(name, FULL) for name in "abc"], [read("a"), denied, read("c")])
        tap = self.singer("singer", map(table, "abc"), [copy("a"), denied, copy("c")], cursor_fields={"*": "id"})
        log = self.singer("log", map(table, "abc"), [copy("a"), denied], sync_modes={"*": "LOG_BASED"})
        self.daemon.start()
        self.assertEqual([selected(source.call(run)) for run in range(5)], [["a", "b", "c"], ["b", "c"], ["b"], ["c"], ["b"]])
        self.assertEqual([selected(tap.call(run)) for run in range(2, 6)], [["a"], ["b"], ["c"], ["b"]])
        self.assertEqual(tap.call(5)["state"], {"bookmarks": {"a": 1, "c": 1}})
        self.assertEqual(selected(log.call(2)), ["a", "b", "c"])
        self.assertEqual([source.ids("a"), source.ids("c")], [[1], [1]])
        self.assertIn("tap.run_failed", source.conditions())
        source.script([read(name) for name in "abc"])
        self.daemon.cli("connector", "snapshot", "airbyte", "b")  # ends the wait for the retry
        self.assertEqual(list(source.finished().conditions()), HEALTHY)
        self.assertEqual(source.ids("a"), [1])

    def test_a_command_reads_one_stream_again(self):
        marks = singer.state({"bookmarks": {"db-a": 1, "db-b": 2}})
        tap = self.singer("singer", map(singer.entry, "ab"), [singer.record(1), singer.record(1, "b"), marks], cursor_fields={"*": "id"})
        source = self.airbyte("airbyte", map(airbyte.stream, "ab"), [airbyte.state(airbyte.per_stream(name, 1)) for name in "ab"])
        self.daemon.start()
        for each in (tap, source):
            self.daemon.cli("connector", "snapshot", each.finished().key, "a")
            self.assertIn("matches no selected stream", self.daemon.output("connector", "snapshot", each.key, "x"))
        self.assertEqual(tap.call(1)["state"], {"bookmarks": {"db-b": 2}})
        self.assertEqual((selected(source.call(1)), source.call(1).get("state")), (["a"], None))

    def test_a_vanished_row_is_reported_and_nothing_else(self):
        def rows(*numbers, **more):
            return [airbyte.record("a", number, **more) for number in numbers]

        streams = [airbyte.stream("a", FULL)]
        first, later = rows(*range(500)), rows(*range(7), *range(8, 2000))
        vanished = self.airbyte("vanished", streams, first, later)
        keyless = self.airbyte("keyless", streams, rows(1, 2), rows(1), key_fields={"a": ""})
        quiet = [self.airbyte("growing", streams, first + rows(3), rows(*reversed(range(900)))),
                 self.airbyte("ignored", streams, first, later, ignore_deletes=True),
                 self.airbyte("resumed", streams, first, [airbyte.state(airbyte.per_stream("a", 1)), ["exit", 1]], rows(499)),
                 self.airbyte("incremental", [airbyte.stream("a")], first, later),
                 self.singer("bookmarked", [singer.entry("a")], [singer.record(1), singer.state({"bookmarks": {"a": {"at": 1}}})], [singer.record(2)])]
        for _ in range(2):
            self.daemon.start()
            conditions = {tap.key: tap.finished().conditions() for tap in (vanished, keyless, *quiet)}
            self.daemon.stop()
        for tap in (vanished, keyless):
            self.assertEqual(conditions[tap.key]["tap.deletes_not_copied"]["subject"], "a")
        self.assertEqual({tap.key: list(conditions[tap.key]) for tap in quiet}, {tap.key: HEALTHY for tap in quiet})

    def test_fields_methods_and_a_large_state(self):
        row = {"id": 1, "at": "private", "n": 10**25}
        fields = [{"breadcrumb": ["properties", "at"], "metadata": {}}]
        tap = self.singer("singer", [singer.entry("a", metadata=fields)], [singer.record(1, record=row)], exclude_fields={"a": "at"},
                          config='{"default_replication_method": "LOG_BASED"}')
        source = self.airbyte("airbyte", [airbyte.stream("a", FULL, default_cursor_field=[])], [airbyte.record("a", 1, data=row)],
                              exclude_fields={"*": "at, other"})
        wrong = [(self.singer("typo", [singer.entry("a")], [], exclude_fields={"a": "email"}), "tap.not_in_catalog"),
                 (self.singer("key", [singer.entry("a")], [], exclude_fields={"*": "id"}), "tap.unsupported_mode")]
        marks = {"bookmarks": {"a": {"partitions": [{"context": {"issue": n}, "value": "2024-01-01T00:00:00+00:00"} for n in range(30_000)]}}}
        large = self.singer("large", [singer.entry("a")], [singer.record(1), singer.state(marks)], [])
        self.daemon.start()
        for each in (tap, source):
            self.assertEqual([json.loads(item["payload"]) for item in each.finished().records("a")], [{"id": 1, "n": 10**25}])
        self.assertEqual([item["metadata"] for item in tap.call(0)["catalog"]["streams"][0]["metadata"]],
                         [{"selected": True, "replication-method": "LOG_BASED"}, {"selected": False}])
        self.assertEqual(source.call(0)["catalog"]["streams"][0]["stream"]["json_schema"], {"properties": {"id": {}}})
        for each, code in wrong:
            self.assert_fails(each, code, "exclude_fields")
        large.finished()
        self.daemon.kill()
        self.daemon.start()
        self.assertEqual(large.call(1)["state"], marks)


if __name__ == "__main__":
    main()
