# SPDX-License-Identifier: Apache-2.0
"""airbyte_source with a scripted source."""
import json

from tests.integration.taps.tap_fixture import TapTest
from tests.support.command_line import main
from tests.support.waiting import wait_for


def stream(name, modes=("full_refresh", "incremental"), **more):
    return {"name": name, "json_schema": {"properties": {"id": {}, "at": {}}}, "supported_sync_modes": modes, "default_cursor_field": ["at"],
            "source_defined_primary_key": [["id"]], **more}


def catalog(*streams):
    return [{"type": "LOG", "log": {"level": "INFO", "message": "discovering"}}, {"type": "CATALOG", "catalog": {"streams": streams}}]


def record(name, number, **more):
    return {"type": "RECORD", "record": {"stream": name, "data": {"id": number}, "emitted_at": 1700000000000, **more}}


def part(name, value, **more):
    return {"stream_descriptor": {"name": name, **more}, "stream_state": value}


def per_stream(name, value, **more):
    return {"type": "STREAM", "stream": part(name, value, **more)}


def shared(position, *parts):
    return {"type": "GLOBAL", "global": {"shared_state": position, "stream_states": list(parts)}}


def state(body):
    return {"type": "STATE", "state": body}


def status(name, value):
    return {"type": "TRACE", "trace": {"type": "STREAM_STATUS", "stream_status": {"stream_descriptor": {"name": name}, "status": value}}}


def error(**more):
    return {"type": "TRACE", "trace": {"type": "ERROR", "error": {"message": "quota exceeded", **more}}}


class Airbyte(TapTest):
    plugin = "airbyte_source"
    discover = catalog(stream("a"), stream("b"))

    def test_records_and_the_configured_catalog(self):
        changes = {"changes": [{"field": "at", "change": "NULLED"}]}
        steps = [record("t", 1, namespace="x"), record("t", 2, namespace="y", meta=changes), record("u", 3, data={"id": {"n": 10**25}}),
                 state(per_stream("t", 1, namespace="x")), state(per_stream("t", 2, namespace="y")),
                 {"type": "CONTROL", "control": {"type": "CONNECTOR_CONFIG", "connectorConfig": {"config": {"refresh_token": "mark1"}}}},
                 {"type": "LOG", "log": {"level": "WARN", "message": "using mark1"}}]
        streams = [stream("t", namespace="x"), stream("t", namespace="y"), stream("other"),
                   stream("u", ["full_refresh"], namespace="x", source_defined_primary_key=[["id", "n"]])]
        tap = self.tap("spaces", steps, [["hang"]], discover=catalog(*streams), select=["t", "x.u"], cursor_fields={"y.t": "id"}, interval="1s")
        self.daemon.start()
        self.assertEqual([(item["stream"], item["sync_mode"], item["cursor_field"]) for item in tap.call(0)["catalog"]["streams"]],
                         [(streams[0] | {"supported_sync_modes": ["full_refresh", "incremental"]}, "incremental", ["at"]),
                          (streams[1] | {"supported_sync_modes": ["full_refresh", "incremental"]}, "incremental", ["id"]),
                          (streams[3], "full_refresh", [])])
        self.assertEqual(tap.call(1)["state"], [per_stream("t", 1, namespace="x"), per_stream("t", 2, namespace="y")])
        self.assertEqual(tap.call(1)["config"], {"refresh_token": "mark1"})
        self.assertEqual([(item["key"], item["origin_timestamp_us"]) for topic in ("x.t", "y.t", "x.u") for item in tap.records(topic)],
                         [(key, 1700000000000000) for key in ('{"id":1}', '{"id":2}', f'{{"id.n":{10**25}}}')])
        self.assertEqual(tap.records("y.t")[0]["headers"][0]["name"], "airbyte.changes")
        self.assertIn("airbyte.values_changed", tap.conditions())
        self.assertIn("using ***", self.daemon.log())
        self.daemon.kill()
        self.daemon.start()
        self.assertEqual(tap.call(2)["config"], {"refresh_token": "mark1"})
        wait_for(lambda: "airbyte.values_changed" in tap.conditions(), "the warning after a restart")

    def test_states_are_merged_and_follow_the_selection(self):
        hang = [["hang"]]
        merged = self.tap("merged", [state(per_stream("a", 1)), state(per_stream("b", 1)), state(per_stream("a", 2))], [state(per_stream("b", 3))],
                          hang, interval="1s")
        whole = self.tap("global", [state(shared(1, part("a", 1))), state(shared(2, part("a", 1), part("b", 1)))], hang, interval="1s")
        legacy = self.tap("legacy", [state({"data": {"a": 1}}), state({"type": "LEGACY", "data": {"a": 2}})], hang, interval="1s")
        refresh = self.tap("refresh", [state(per_stream("a", {"page": 2})), ["exit", 1]], [state(per_stream("a", "done")), status("a", "COMPLETE")],
                           hang, select=["a"], sync_modes={"a": "full_refresh"}, interval="1s")
        self.daemon.start()
        self.assertEqual(merged.call(2)["state"], [per_stream("a", 2), per_stream("b", 3)])
        self.assertEqual(whole.call(1)["state"], [shared(2, part("a", 1), part("b", 1))])
        self.assertEqual(legacy.call(1)["state"], {"a": 2})
        self.assertEqual([refresh.call(run).get("state") for run in (1, 2)], [[per_stream("a", {"page": 2})], None])
        self.daemon.kill()
        merged.configure(cursor_fields={"a": "id"})
        whole.configure(select=["b"])
        self.daemon.start()
        self.assertEqual(merged.call(3)["state"], [per_stream("b", 3)])
        self.assertEqual(whole.call(2)["state"], [shared(2, part("b", 1))])
        self.assertEqual(legacy.call(2)["state"], {"a": 2})
        self.assertNotIn("state", refresh.call(3))

    def test_no_failure_looks_like_success(self):
        start = [status("a", "STARTED"), record("a", 1), state(per_stream("a", 1))]
        after = [state(per_stream("a", "done")), state(per_stream("b", 1)), status("b", "COMPLETE")]
        cases = {"error": ([error(), *after], "run_failed", "quota exceeded"),
                 "stream_error": ([error(stream_descriptor={"name": "a"}), *after, ["exit", 1]], "run_failed", "quota exceeded"),
                 "incomplete": ([status("a", "INCOMPLETE"), *after], "stream_incomplete", "stream a"),
                 "unfinished": ([status("b", "COMPLETE")], "stream_incomplete", "finishing a"),
                 "skipped": ([status("a", "COMPLETE")], "stream_incomplete", "finishing b"),
                 "unknown": ([{"type": "ARROW"}], "unsupported_message", "ARROW"),
                 "file": ([record("a", 2, file_reference={"staging_file_url": "x"})], "unsupported_message", "file"),
                 "bad_state": ([state({"type": "STREAM"})], "invalid_output", "stream state")}
        taps = {key: self.tap(key, start + steps) for key, (steps, _, _) in cases.items()}
        others = [(self.tap("login", [], discover=[error(failure_type="config_error"), ["exit", 1]]), "run_failed", "quota exceeded"),
                  (self.tap("silent", []), "stream_incomplete", "a, b"),
                  (self.tap("mode", [], discover=catalog(stream("a", ["full_refresh"])), sync_modes={"a": "incremental"}), "unsupported_mode", "a")]
        self.daemon.start()
        for tap, code, text in others + [(taps[key], code, text) for key, (_, code, text) in cases.items()]:
            self.assert_fails(tap, f"tap.{code}", text)
        self.assertEqual(taps["error"].call(1)["state"], [per_stream("a", 1)])
        for key in ("stream_error", "incomplete"):
            self.assertEqual(taps[key].call(1)["state"], [per_stream("a", 1)])
            stored = json.loads(self.daemon.get(f"connectors/{key}/state")["state"]["bytes"])
            self.assertEqual([item["stream_state"] for item in stored["airbyte"]["streams"]], [1, 1])


if __name__ == "__main__":
    main()
