# SPDX-License-Identifier: Apache-2.0
"""Tests of a sink that mirrors tables through a TableTarget, with synthetic events."""
import json
import shutil
import subprocess
from datetime import UTC, datetime

from tests.support.clock import WallClock
from tests.support.connector_files import toml
from tests.support.kafka_listener import LISTENER

UNCHANGED = "__debezium_unavailable_value"
TABLE = {"connector": "capture", "origin": "o", "id": "1", "schema": "public", "name": "items", "phase": "streaming"}
COLUMNS = {"id": [20, -1, 1], "n": [20, -1, 0], "big": [25, -1, 0]}


def headers(table=None, **more):
    values = {"postgres.generation": "g", "postgres.columns": json.dumps(COLUMNS), "sluice.table": json.dumps(TABLE | (table or {})), **more}
    return [{"name": name, "value": value} for name, value in values.items()]


def event(commit, op, key=None, table=None, **values):
    """An event as postgres_cdc_source writes it. `table` overrides members of the header sluice.table."""
    payload = {"op": op, "after": {"id": key, **values} if op in "cru" else None, "unchanged": [n for n in values if values[n] == UNCHANGED],
               "source": {"schema": (TABLE | (table or {}))["schema"], "table": (TABLE | (table or {}))["name"], "commit_lsn": commit, "index": 0}}
    return {"key": key and json.dumps({"id": key}), "payload": json.dumps(payload), "headers": headers(table)}


def marker(commit, kind, table=None):
    return {"payload": None, "headers": headers(table, **{"sluice.marker": f"{kind} {commit} 0"})}


def snapshot(commit, table=None):
    """The truncate event that begins a snapshot."""
    table = {"phase": "snapshot", "version": commit} | (table or {})
    return event(commit, "t", table=table) | {"headers": headers(table, **{"sluice.marker": f"begin {commit} 0"})}


def reload(commit, rows):
    """A whole second snapshot. `rows` maps each id to its n and big."""
    table = {"phase": "reload", "version": commit}
    reads = [event(commit + 1 + i, "r", key, table, n=n, big=big) for i, (key, (n, big)) in enumerate(rows.items())]
    return [snapshot(commit, table), *reads, marker(commit + 1 + len(rows), "end", table)]


def debezium(record):
    """The same event in Debezium's envelope. A sink dead-letters it instead of holding its table."""
    source = json.loads(record["payload"])["source"]
    table = next(header["value"] for header in record["headers"] if header["name"] == "sluice.table")
    return record | {"headers": [{"name": "sluice.capture", "value": table}, {"name": "sluice.position", "value": f"g {source['commit_lsn']} 0"}]}


def parts(record):
    """The event, split into two records."""
    halves = record["payload"][:20], record["payload"][20:]
    return [record | {"payload": half, "headers": [*record["headers"], {"name": "sluice.part", "value": f"{n} 2"}]} for n, half in enumerate(halves)]


class Conditions:
    def conditions(self):
        return {condition["code"]: condition for condition in self.status()["conditions"]}

    def wait_for_conditions(self, *codes):
        self.wait(lambda: self.conditions().keys() == set(codes), f"the conditions {codes}")

    def restart_daemon(self):
        self.daemon.kill()
        self.daemon.start()
        self.wait_until_running()

    def acknowledge(self, code):
        self.assertIn(f"`sluice connector acknowledge {self.name} {code}`", self.conditions()[code]["hint"])
        self.daemon.command("connector", "acknowledge", self.name, code)

    def doctor(self, settings):
        """What `doctor` prints for a connector that has never run. It must find a problem."""
        self.daemon.stop()
        self.connect_offline(settings)
        code, output, errors = self.daemon.run("doctor")
        self.assertEqual(code, 1, output + errors)
        return output

    def connect_offline(self, settings):
        self.daemon.deploy(self.name, f'key = "{self.name}"\ntype = "sink"\nplugin = "{self.plugin}"\nplugin_config = {toml(settings)}\n'
                                      '[[streams]]\nstream = "test"\ntopic = "data"\n')


class TrackedMirrorTests(Conditions):
    """The case supplies `create_mirror()`, which returns settings for a target with the key `id` and the columns `n` (a number) and `big`,
    and `mirrored()`, which maps each id to its n and big."""

    def test_mirror_skips_repeated_and_late_events_across_restarts(self):
        self.connect(self.create_mirror())
        events = [event(1, "t"), event(2, "c", 1, n=1, big="a"), event(3, "c", 2, n=1, big="b"), event(4, "u", 1, n=2, big=UNCHANGED),
                  event(5, "d", 2), marker(6, "schema"), marker(7, "unheard-of")]
        self.deliver(events)
        for late in ([events[1]], [events[2], events[0]]):
            self.restart_daemon()
            self.deliver(late)
            self.assertEqual(self.mirrored(), {1: (2, "a")})
        self.assertEqual((self.conditions(), self.dead_lettered()), ({}, 0))

    def test_debezium_envelopes_are_applied_once_and_their_losses_are_shown(self):
        def wrapped(commit, op, key, **values):
            schema = {"fields": [{"field": "after", "fields": [{"field": "n", "type": "int32", "name": "io.debezium.time.Date"}]}]}
            payload = {"op": op, "after": {"id": key, **values}, "source": {"schema": "public", "table": "items"}}
            return {"key": json.dumps({"schema": {}, "payload": {"id": key}}), "payload": json.dumps({"schema": schema, "payload": payload}),
                    "headers": [{"name": "sluice.position", "value": f"g {commit} 0"}]}

        self.connect(self.create_mirror())
        first = wrapped(1, "c", 1, n=1, big="a")
        self.deliver([first, {"payload": '{"schema": {}, "payload": {"ts_ms": 1}}'}, wrapped(2, "u", 1, n=2, big=UNCHANGED), first])
        self.assertEqual((self.mirrored(), list(self.conditions()), self.dead_lettered()), ({1: (2, "a")}, ["mirror.encoded_values"], 0))
        self.deliver([wrapped(3, "c", 2, n=2, big=UNCHANGED)])  # the second half of a key change
        self.assertTrue(any("incomplete" in code for code in self.conditions()))

    def test_mirror_is_rebuilt_by_a_seek(self):
        self.connect(self.create_mirror())
        first = event(1, "c", 1, n=1, big="a")
        self.deliver([first, event(2, "u", 1, n=2, big=UNCHANGED), first, event(3, "c", 2, n=3, big="b")])
        self.daemon.command("connector", "pause", self.name)
        self.create_mirror()
        self.daemon.command("connector", "seek", self.name, "--offset", "earliest")
        self.daemon.command("connector", "resume", self.name)
        self.wait(lambda: 2 in self.mirrored(), "the replay")
        self.assertEqual(self.mirrored(), {1: (2, "a"), 2: (3, "b")})

    def test_mirror_applies_the_lower_offsets_of_a_recreated_topic(self):
        settings = self.create_mirror()
        self.connect(settings)
        self.deliver([event(commit, "u", 1, n=commit, big="old") for commit in (5, 5, 6, 7)])
        self.check_recreated_topic(settings)

    def test_mirror_keeps_its_order_across_the_offset_gap_of_a_restore(self):
        settings = self.create_mirror()
        self.connect(settings)
        self.deliver([event(5, "c", 1, n=5, big="old")])
        self.daemon.stop()
        self.daemon.write("sluice.toml", self.daemon.read("sluice.toml") + LISTENER)
        self.daemon.command("restore", "--in-place")
        self.daemon.start()
        for commit in 6, 7:
            self.daemon.produce([event(commit, "u", 1, n=commit, big="old")])
            self.wait(lambda commit=commit: self.mirrored() == {1: (commit, "old")}, "an event after the gap")
            self.restart_daemon()
        self.check_recreated_topic(settings)

    def test_mirror_applies_a_recreated_topic_after_replaying_two_restore_gaps(self):
        daemon, settings = self.daemon, self.create_mirror()
        daemon.write("sluice.toml", daemon.read("sluice.toml") + LISTENER)
        clock = WallClock(daemon)
        for commit, days_ago in (5, 10), (6, 0):
            daemon.stop()
            clock.set(-days_ago * 86400)
            subprocess.run([*daemon.prefix, *daemon.command_line("restore", "--in-place")], check=True, stdout=subprocess.DEVNULL)
            clock.set(0)
            daemon.start()
            daemon.produce([event(commit, "u", 1, n=commit, big="old")])
        self.connect(settings)
        self.wait(lambda: self.mirrored() == {1: (6, "old")}, "the event after the second gap")
        self.check_recreated_topic(settings)

    def check_recreated_topic(self, settings):
        self.daemon.define(self.name, self.plugin, settings, "enabled = false", topics='topic = "other"')
        self.daemon.command("topic", "delete", "test/data", "--yes")
        self.daemon.command("topic", "create", "test/data")
        self.daemon.produce([event(1, "c", 2, n=1, big="new"), event(2, "u", 1, n=2, big="new")])
        self.connect(settings)
        self.wait(lambda: self.mirrored() == {1: (2, "new"), 2: (1, "new")}, "the new topic's events")

    def test_mirror_holds_a_table_from_a_rejected_event_until_a_snapshot(self):
        self.connect(self.create_mirror())
        self.deliver([event(1, "c", 1, n="many", big="a"), event(2, "c", 2, n=1, big="b")])
        self.restart_daemon()
        self.wait_for_conditions("mirror.held")
        self.assertIn("sluice connector snapshot capture public.items", self.conditions()["mirror.held"]["hint"])
        self.deliver([event(3, "c", 3, n="more", big="c"), snapshot(4), event(5, "r", 1, {"phase": "snapshot", "version": 4}, n=5, big="a")])
        self.assertEqual((self.mirrored(), self.conditions(), self.dead_lettered()), ({1: (5, "a")}, {}, 0))
        self.restart_daemon()
        self.deliver([event(6, "d", 1, {"version": 4})])
        self.assertEqual((self.mirrored(), self.conditions()), ({}, {}))

    def test_mirror_is_incomplete_from_a_rejected_debezium_event_until_a_truncate(self):
        self.connect(self.create_mirror())
        self.deliver([debezium(event(1, "c", 1, n="many", big="a")), debezium(event(2, "c", 2, n=1, big="b"))])
        self.assertEqual((self.mirrored(), self.dead_lettered()), ({2: (1, "b")}, 1))
        self.restart_daemon()
        self.wait_for_conditions("mirror.incomplete")
        self.assertIn("sluice connector snapshot capture public.items", self.conditions()["mirror.incomplete"]["hint"])
        self.deliver(list(map(debezium, [event(3, "c", 3, n="more", big="c"), event(4, "t"), event(5, "r", 1, n=5, big="a")])))
        self.assertEqual((self.mirrored(), self.conditions()), ({1: (5, "a")}, {}))
        self.restart_daemon()
        self.deliver([debezium(event(6, "d", 1))])
        self.assertEqual((self.mirrored(), self.conditions()), ({}, {}))

    def test_mirror_stays_incomplete_after_a_restore_of_an_older_backup(self):
        self.connect(self.create_mirror())
        self.deliver([debezium(event(1, "c", 1, n=1, big="a"))])
        self.daemon.stop()
        self.daemon.command("backup", self.daemon.root / "backup")
        self.restart_daemon()
        self.deliver([debezium(event(2, "c", 2, n="many", big="b"))])
        self.daemon.stop()
        shutil.rmtree(self.daemon.data)
        self.daemon.command("restore", self.daemon.root / "backup")
        self.restart_daemon()
        self.wait(self.conditions, "the condition")
        self.assertEqual(self.conditions()["mirror.incomplete"]["subject"], "public.items")
        self.acknowledge("mirror.incomplete")
        self.restart_daemon()
        self.assertEqual(self.conditions(), {})

    def test_mirror_reports_an_ignored_truncate_until_it_is_acknowledged(self):
        self.connect(self.create_mirror() | {"apply_truncates": False})
        self.deliver([event(1, "t"), event(2, "c", 1, n=1, big="a")])
        self.assertEqual(self.conditions(), {})
        self.deliver([event(3, "t")])
        self.restart_daemon()
        self.wait(self.conditions, "the condition")
        self.acknowledge("mirror.incomplete")
        self.assertEqual(self.conditions(), {})
        self.restart_daemon()
        self.deliver([event(4, "c", 2, n=2, big="b")])
        self.assertEqual((len(self.mirrored()), self.conditions()), (2, {}))

    def test_mirror_keeps_the_first_text_and_the_setting_clears_only_earlier_problems(self):
        settings = self.create_mirror() | {"apply_truncates": False}
        self.connect(settings)
        self.deliver([event(10, "c", 1, n=1, big="lost"), event(9, "c", 2, {"fork": 8}, n=2, big="new")])
        between = datetime.now(UTC).isoformat()
        self.restart_daemon()
        self.deliver([event(11, "t")])
        for key, time, texts in (3, between, 1), (4, datetime.now(UTC).isoformat(), 0):
            self.connect(settings | {"acknowledge_gaps_before": time})
            self.daemon.produce([event(10 + key, "c", key, n=1, big="a")])
            self.wait(lambda key=key: key in self.mirrored(), "the next event")
            self.assertEqual(["failover" in found["text"] for found in self.status()["conditions"]], [True] * texts)

    def test_mirror_keeps_a_problem_when_an_earlier_truncate_is_replayed(self):
        self.connect(self.create_mirror())
        self.deliver([event(1, "t"), event(10, "c", 1, n=1, big="lost"), event(9, "c", 2, {"fork": 8}, n=2, big="new")])
        self.daemon.command("connector", "seek", self.name, "--offset", "earliest")
        self.daemon.produce([event(11, "c", 3, n=3, big="last")])
        self.wait(lambda: 3 in self.mirrored(), "the replay")
        self.assertIn("failover", self.conditions()["mirror.incomplete"]["text"])

    def create_mirror_of_two_tables(self):
        return self.create_mirror()

    def second_table(self):
        return [event(10, "c", 2, {"id": "2", "name": "notes"}, n=1, big="lost")]

    def test_mirror_marks_every_table_of_a_partition_at_the_marker_of_a_failover(self):
        self.connect(self.create_mirror_of_two_tables() | {"apply_truncates": False})
        announcement = marker(7, "schema", {"fork": 8})
        self.deliver([event(2, "c", 1, n=1, big="a"), *self.second_table()])
        self.restart_daemon()
        self.daemon.produce([announcement])
        self.wait(lambda: {found["subject"] for found in self.status()["conditions"] if "failover" in found["text"]} == {"public.items", "public.notes"},
                  "both tables to be marked")

    def test_mirror_skips_changes_that_a_snapshot_covers(self):
        self.connect(self.create_mirror() | {"apply_truncates": False})
        self.deliver([event(1, "c", 1, {"phase": "pending", "covered": True}, n=1, big="early"), event(2, "t"), event(3, "r", 2, n=2, big="read")])
        self.assertEqual((self.mirrored(), self.conditions()), ({2: (2, "read")}, {}))

    def test_mirror_reports_a_failover_joins_a_split_event_and_reports_a_dropped_table(self):
        self.connect(self.create_mirror())
        self.deliver([event(10, "c", 1, n=1, big="lost"), event(9, "c", 2, {"fork": 8}, n=2, big="new")])
        self.assertIn("failover", str(self.conditions()["mirror.incomplete"]))
        self.assertEqual(self.mirrored()[2], (2, "new"))
        first, second = parts(event(12, "c", 1, {"version": 11}, n=3, big="joined"))
        self.deliver([snapshot(11), first])
        self.restart_daemon()
        self.deliver([second])
        self.assertEqual((self.mirrored(), self.conditions()), ({1: (3, "joined")}, {}))
        self.deliver([marker(13, "gone", {"version": 11})])
        self.assertEqual(self.conditions().keys(), {"mirror.dropped"})
