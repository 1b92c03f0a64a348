# SPDX-License-Identifier: Apache-2.0
"""singer_source with a scripted tap. The cases also cover the process handling that airbyte_source shares."""
import json
import math
import os
import re
import signal
from pathlib import Path

from tests.integration.definitions.definitions_fixture import definition
from tests.integration.taps.tap_fixture import TapTest
from tests.support.command_line import main
from tests.support.connector_files import connector
from tests.support.waiting import happens_within, wait_for


def entry(name, **more):
    return {"tap_stream_id": f"db-{name}", "stream": name, "schema": {"properties": {"id": {}, "at": {}}}, "key_properties": ["id"],
            "metadata": [{"breadcrumb": ["properties", "id"], "metadata": {"inclusion": "available"}},
                         {"breadcrumb": ["properties", "at"], "metadata": {"inclusion": "unsupported"}}], **more}


def catalog(*entries):
    return [json.dumps({"streams": entries}, indent=2)]


def record(number, stream="a", **more):
    return {"type": "RECORD", "stream": stream, "record": {"id": number}, **more}


def state(value):
    return {"type": "STATE", "value": value}


def activate(version):
    return {"type": "ACTIVATE_VERSION", "stream": "a", "version": version}


def is_alive(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rsplit(") ", 1)[1][0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


class Singer(TapTest):
    plugin = "singer_source"
    discover = catalog(entry("a"))

    def test_records_keys_and_selection(self):
        exact = '{"id": 12345678901234567890123, "price": 0.10000000000000000000000000001, "e": 1E+400, "text": "\\u00e9\\ud83d \\"NaN\\","}'
        values = self.tap("values", [f'\ufeff{{"type": "record", "stream": "a", "record": {exact}, "time_extracted": "2026-01-01T00:00:00Z"}}\r\n\n',
                                     '{"type":"RECORD","stream":"a","record":{"id":2,"x":[NaN,-Infinity]}}\n',
                                     {"type": "SCHEMA", "stream": "x/y", "key_properties": ["id", "at"]},
                                     {"type": "RECORD", "stream": "x/y", "record": {"at": None, "id": "k"}}, json.dumps(record(None))])
        chosen = self.tap("chosen", [record(1), record(1, "db-b")], discover=catalog(entry("a"), entry("b"), entry("c"), entry("d")),
                          select=["a", "db-[bd]"], cursor_fields={"a": "at"}, key_fields={"db-b": ""}, catalog_flag="properties")
        plain = self.tap("plain", ["starting\n", record(1)], discover=[["exit", 9]], catalog_flag="none", key_fields={"a": "id"},
                         stray_output="log", top='isolation = "process"')
        large = self.tap("large", [["count", 1, 5000], record(1)], top='max_record_bytes = "1KiB"')
        self.daemon.start()

        stored = values.finished().records("a")
        self.assertEqual([(item["key"], item["payload"]) for item in stored],
                         [('{"id":12345678901234567890123}', exact), ('{"id":2}', '{"id":2,"x":["NaN","-Infinity"]}'), (None, '{"id": null}')])
        self.assertEqual(stored[0]["origin_timestamp_us"], 1767225600_000000)
        self.assertEqual(values.conditions()["tap.key_missing"]["subject"], "a")
        odd = re.search(r"values/(x\S+)", self.daemon.cli("topic", "list"))[1]
        self.assertEqual(values.records(odd)[0]["key"], '{"id":"k","at":null}')

        given = chosen.call(0)["properties"]["streams"]
        self.assertEqual([stream["metadata"][0]["metadata"]["selected"] for stream in given], [True, True, False, True])
        self.assertEqual([item["metadata"] for item in given[0]["metadata"]],
                         [{"selected": True, "replication-method": "INCREMENTAL", "replication-key": "at"},
                          {"inclusion": "available", "selected": True}, {"inclusion": "unsupported"}])
        self.assertEqual(chosen.finished().conditions()["tap.stream_silent"]["subject"], "db-d")
        self.assertIsNone(chosen.records("db-b")[0]["key"])
        listed = self.daemon.post("connectors/chosen/actions/discover")["streams"]
        self.assertEqual(listed[0], {"name": "db-a", "selected": True, "sync_mode": "INCREMENTAL", "cursor_field": "at", "key_fields": ["id"],
                                     "fields": ["id", "at"]})
        self.assertEqual([item["key"] for item in plain.finished().records("a")], ['{"id":1}'])
        self.assertEqual(large.finished().ids("a"), [1])
        self.assertEqual(self.daemon.status("large")["source"]["dead_lettered"], 1)

    def test_no_failure_looks_like_success(self):
        start = [record(1), state(1)]
        cases = {"exit": ([["stderr", "noise\n", 3000], ["stderr", "Traceback\nOSError: refused"], ["exit", 3]], "run_failed", "OSError: refused"),
                 "latin1": ([["stderr", "x" + "é" * 100_000], ["stderr_bytes", b"caf\xe9 \0closed\n".hex()], ["exit", 1]], "run_failed", "closed"),
                 "signal": (['{"type": "REC', ["kill"]], "run_failed", "signal 9"),
                 "cut": (['{"type": "RECORD", "stream": "a", "rec'], "invalid_output", "cut off"),
                 "text": (["hello\n", state(2)], "invalid_output", "not JSON: hello"),
                 "untyped": ([{"id": 2}, state(2)], "invalid_output", "without a type"),
                 "empty": ([{"type": "RECORD", "stream": "a"}, state(2)], "invalid_output", "without a record"),
                 "glued": (["done", record(2), state(2)], "invalid_output", "not valid"),
                 "long": ([["repeat", "x", 5000], ["hang"]], "line_too_long", "2KiB"),
                 "batch": ([{"type": "BATCH", "stream": "a", "manifest": []}, state(2)], "unsupported_message", "BATCH"),
                 "hang": ([["hang"]], "timeout", "no progress")}
        more = {"glued": {"stray_output": "log"}, "long": {"max_line_bytes": "2KiB"}, "hang": {"idle_timeout": "3s"}}
        taps = {key: self.tap(key, start + steps, **more.get(key, {})) for key, (steps, _, _) in cases.items()}
        # Without discovery, a slow start cannot take the place of the hang.
        taps["hang"].configure(idle_timeout="3s", catalog_flag="none")
        twins = catalog(entry("a"), entry("a", tap_stream_id="other-a"))
        others = [(self.tap("stream", start, select=["a", "b"]), "not_in_catalog", "`b` in select matches no stream; the program offers db-a"),
                  (self.tap("field", start, cursor_fields={"a": "when"}), "not_in_catalog", "`when` in cursor_fields"),
                  (self.tap("twins", start, discover=twins), "ambiguous_stream", "would mix"),
                  (self.tap("silent", [state({})]), "no_streams", "without writing"),
                  (self.tap("nothing", start, discover=catalog()), "no_streams", "no stream"),
                  (self.tap("missing", start, command=["./absent"]), "cannot_start", "connectors.d/absent")]
        self.daemon.start()
        for tap, code, text in others:
            self.assert_fails(tap, f"tap.{code}", text)
        for key, (_, code, text) in cases.items():
            self.assert_fails(taps[key], f"tap.{code}", text)
            wait_for(lambda key=key: set(taps[key].ids("a")) == {1}, f"the record before the failure of {key}")
        for key in ("exit", "cut", "text", "glued"):
            self.assertEqual(taps[key].call(1)["state"], 1)
            self.assertEqual(taps[key].conditions()["tap.run_failed"]["severity"], "error")
        self.assertIn("OSError: refused", self.daemon.cli("connector", "why", "exit"))
        self.assertIn("stderr: noise", self.daemon.log())

    def test_state_survives_a_run_without_one_and_replaced_rows_are_reported(self):
        first = [activate(1), record(1, version=1), activate(1), state({"at": 10**30})]
        once = self.tap("once", first)
        replaced = self.tap("replaced", first, [["exit", 1]], [record(1, version=2), activate(2)], [], interval="1s")
        emitted = self.tap("emitted", first, activate_version="emit")
        self.daemon.start()
        self.assertEqual([replaced.call(run).get("state") for run in range(4)], [None] + [{"at": 10**30}] * 3)
        self.assertNotIn("singer.deletes_not_copied", once.finished().conditions())
        self.assertEqual([item["headers"][0]["name"] for item in emitted.finished().records("a")],
                         ["singer.activate_version", "singer.version", "singer.activate_version"])
        self.daemon.stop()
        self.daemon.start()
        wait_for(lambda: set(replaced.conditions()) == {"source.run_finished", "singer.deletes_not_copied"}, "the warning after a restart")

    def test_a_changed_cursor_or_method_resets_only_its_stream(self):
        streams = catalog(entry("a"), entry("b"), entry("c"))
        steps = [record(1), record(1, "b"), record(1, "c")]
        usual = self.tap("usual", [*steps, state({"bookmarks": {"db-a": 5, "b": 6, "db-c": 7}, "other": 1})], discover=streams, cursor_fields={"*": "id"})
        odd = self.tap("odd", [record(1), state({"last": 5})], cursor_fields={"a": "id"})
        self.daemon.start()
        usual.finished()
        odd.finished()
        self.daemon.stop()
        usual.configure(cursor_fields={"*": "id", "a": "at"}, sync_modes={"b": "FULL_TABLE"})
        odd.configure(cursor_fields={"a": "at"})
        self.daemon.start()
        self.assertEqual(usual.call(1)["state"], {"bookmarks": {"db-c": 7}, "other": 1})
        self.assert_fails(odd, "singer.method_changed", "from INCREMENTAL by id to INCREMENTAL by at")
        usual.finished()
        self.daemon.stop()
        odd.configure(cursor_fields={"a": "id"})
        self.daemon.start()
        self.assertEqual(usual.call(2)["state"]["bookmarks"], {"db-a": 5, "b": 6, "db-c": 7})
        self.assertEqual(odd.call(1)["state"], {"last": 5})

    def test_keys_and_states_keep_what_strict_json_lacks(self):
        bookmark = {"low": -math.inf, "word": "Infinity", "\udc00": "a\ud800\U0001f600"}
        tap = self.tap("lax", [record("a\ud800"), record("a\ud801"), record(math.nan), state(bookmark)])
        self.daemon.start()
        self.assertEqual([item["key"] for item in tap.finished().records("a")], [r'{"id":"a\ud800"}', r'{"id":"a\ud801"}', '{"id":"NaN"}'])
        self.daemon.stop()
        self.daemon.start()
        self.assertEqual(tap.call(1)["state"], bookmark)

    def test_a_warning_about_stored_records_lasts_until_it_is_cleared(self):
        tap = self.tap("keyless", [record(None)], [record(1)])
        self.daemon.start()
        warning = tap.finished().conditions()["tap.key_missing"]
        self.daemon.kill()
        self.daemon.start()
        restored = tap.finished().conditions()["tap.key_missing"]
        self.assertEqual([restored[name] for name in ("subject", "text", "hint")], [warning[name] for name in ("subject", "text", "hint")])
        self.assertEqual(self.daemon.post("connectors/keyless/actions/clear_warnings"), {"cleared": 1})
        wait_for(lambda: "tap.key_missing" not in tap.conditions(), "the warning to end")
        self.daemon.kill()
        self.daemon.start()
        self.assertEqual(list(tap.finished().conditions()), ["source.run_finished"])

    def test_each_run_uses_a_new_catalog(self):
        tap = self.tap("growing", [record(1), state({"bookmarks": {"db-a": 1}}), ["gate"]], interval="1s")
        os.mkfifo(tap.directory / "gate")
        self.daemon.start()
        tap.call(0)
        fields = [{"breadcrumb": ["properties", "properties", *more], "metadata": {}} for more in ([], ["properties", "amount"])]
        (tap.directory / "script.json").write_text(json.dumps({"discover": catalog(entry("a"), entry("b", metadata=fields)),
                                                               "runs": [[record(1, "b"), state({"bookmarks": {"db-a": 1, "db-b": 2}})]]}))
        (tap.directory / "gate").write_text("")
        self.assertEqual([item["metadata"]["selected"] for item in tap.call(1)["catalog"]["streams"][1]["metadata"]], [True] * 3)
        self.assertEqual(tap.call(2)["state"], {"bookmarks": {"db-a": 1, "db-b": 2}})

    def test_a_kill_ends_the_children_and_loses_nothing(self):
        tap = self.tap("counting", [["child"], ["count", 2005, 10], ["hang"]], [["count", 3000, 10]], top="batching = { max_records = 64 }")
        self.daemon.start()
        wait_for(lambda: len(tap.lines("pids")) == 2 and len(tap.ids("a")) > 100, "the tap and its child")
        self.daemon.stop(signal.SIGKILL)
        wait_for(lambda: not any(map(is_alive, tap.lines("pids"))), "the end of the tap and its child")
        self.daemon.start()
        self.assertEqual(set(tap.finished().ids("a")), set(range(3000)))
        self.assertGreater(tap.call(1)["state"], 0)

    def test_a_paused_connector_blocks_the_tap_and_a_stop_ends_it(self):
        tap = self.tap("flood", [["child"], ["gate"], ["count", 10**9, 1000]])
        os.mkfifo(tap.directory / "gate")
        self.daemon.start()
        tap.call(0)
        self.daemon.cli("connector", "pause", "flood")
        wait_for(lambda: tap.why()["state"] == "paused", "the pause")
        (tap.directory / "gate").write_text("")
        wait_for(lambda: tap.lines("progress"), "the tap to write")
        self.assertFalse(happens_within(lambda: int(tap.lines("progress")[-1]) > 2000, 0.5))
        self.assertEqual(self.daemon.stop(), 0)
        wait_for(lambda: not any(map(is_alive, tap.lines("pids"))), "the end of the child")

    def test_a_vanished_stream_and_a_killed_writer_are_reported(self):
        steps = [record(1), record(1, "b")]
        shrinking = self.tap("shrinking", steps, discover=catalog(entry("a"), entry("b")))
        leaving = self.tap("leaving", [record(1), ["child"]], [record(2)])
        self.daemon.start()
        self.assertEqual(list(shrinking.finished().conditions()), ["source.run_finished"])
        self.assertIn("tap.output_left_open", leaving.finished().conditions())
        self.daemon.stop()
        (shrinking.directory / "script.json").write_text(json.dumps({"discover": catalog(entry("a")), "runs": [steps[:1]]}))
        self.daemon.start()
        self.assertEqual(shrinking.finished().conditions()["tap.stream_gone"]["subject"], "db-b")
        self.assertIn("clear_warnings", leaving.finished().conditions()["tap.output_left_open"]["hint"])

    def test_secrets(self):
        marks = {"password": "mark1'\"é-mark2", "private_key": "BEGIN\nmark3mark3\nEND", "url": "db://u:mark4@h/d", "size": 10**25}
        tap = self.tap("secret", [{"type": "SCHEMA", "stream": "a"}, ["print_config"], ["rewrite", '{"token": "mark6"}'],
                                  ["stderr", "mark6"], ["exit", 1]],
                       [["print_config"]], config=json.dumps(marks), secrets={"login.code": 'mark5"'}, env={"OWN": "1"})
        self.daemon.prefix = ["env", "SLUICE_TEST_PRIVATE=1"]
        self.daemon.start()
        call = tap.call(0)
        self.assertEqual(call["config"], marks | {"login": {"code": 'mark5"'}})
        self.assertEqual((call["mode"], call["file"], call["cwd"], call["env"]["OWN"]), (0o600, "/memfd:sluice-tap (deleted)", "/", "1"))
        self.assertNotIn("SLUICE_TEST_PRIVATE", call["env"])
        self.assertEqual(tap.call(1)["config"], {"token": "mark6"})
        self.assertEqual(list(tap.finished().conditions()), ["source.run_finished"])
        self.assertIn("'token': '***'", self.daemon.log())
        self.assertNotRegex(self.daemon.log() + json.dumps([tap.why(), call["arguments"], call["env"]]), r"mark\d")

    def test_a_short_secret_stays_inside_longer_words(self):
        self.tap("words", [["stderr", "the latest login with test is true"]], config=json.dumps({"password": "test", "use_token": "true"}))
        self.daemon.start().wait_for_log("the latest login with *** is true")

    def test_a_one_off_job_ends_with_the_run_and_doctor_discovers(self):
        tap = self.tap("job", [record(1), ["gate"], record(2)])
        os.mkfifo(tap.directory / "gate")
        self.daemon.deploy("out", connector("out", "file_sink", "job/a", config='path = "../out.txt"'))
        process = self.daemon.spawn("--until-drained", "--idle-seconds", "0.1")
        tap.call(0)
        self.assertFalse(happens_within(lambda: process.poll() is not None, 1.5))
        (tap.directory / "gate").write_text("")
        self.assertEqual(process.wait(120), 0)
        self.assertRegex(self.daemon.read("out.txt"), r"(?s)id\W+1.*id\W+2")
        tap.configure(select=["b"])
        self.assertIn("the program offers db-a", self.daemon.output("doctor"))
        self.assertEqual(len(tap.lines("calls")), 1)
        self.tap("failing", [["exit", 1]], max_failed_runs=2)
        (self.daemon.root / "connectors.d/job.toml").unlink()
        self.assertEqual(self.daemon.spawn("--until-drained").wait(120), 1)

    def test_a_definition_runs_only_a_listed_command(self):
        tap = self.tap("stored", [record(1)])
        (self.daemon.root / "connectors.d/stored.toml").unlink()
        self.daemon.write_config(f"[definitions]\nallowed_commands = [{json.dumps(tap.command)}]", "", "run")
        self.daemon.start()
        for plugin in ("singer_source", "airbyte_source"):
            for settings, problem in [({"command": tap.command[:1]}, "allowed_commands"), ({"command": [*tap.command, "-c"]}, "allowed_commands"),
                                      ({"command": ["true"]}, "allowed_commands"),
                                      ({"command": tap.command, "env": {"PYTHONPATH": "/x"}}, "only in connector files"),
                                      ({"command": tap.command, "directory": str(tap.directory)}, "only in connector files")]:
                result = self.daemon.post("validate", definition=definition("stored", plugin, **settings))
                self.assertFalse(result["valid"], result)
                self.assertIn(problem, json.dumps(result))
        self.daemon.post("definitions", definition=definition("stored", self.plugin, command=tap.command))
        tap.finished()


if __name__ == "__main__":
    main()
