# SPDX-License-Identifier: Apache-2.0
"""`sluice preview` and `sluice test` take a job, and give what its sinks get in a real run."""
import json
import re
import socket
import tempfile
import unittest
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from tests.integration.jobs.events_test import ADD_ENV, Mosquitto, to_file
from tests.support.catalogue import ndjson
from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section, toml
from tests.support.daemon import Daemon
from tests.support.ports import listens, reserve_port
from tests.support.waiting import wait_for

FIXED = "2027-01-01T00:00:00.000000Z"
ACCESS_LINE = '192.0.2.7 - - [01/Mar/2026:09:00:01 +0000] "GET /cart HTTP/1.1" 502 512'
SECRET_SINK = job_section("sinks.table", "postgres_sink", url="${env:SLUICE_TEST_UNSET_URL}")


class JobCase(unittest.TestCase):
    maxDiff = None

    def setUp(self) -> None:
        self.daemon = self.enterContext(Daemon(BUILD))

    def job(self, name: str, *ends: str, steps: list[Any] | None = None, edition: int = 4) -> None:
        self.daemon.deploy(name, f"edition = {edition}\n" + (f"transforms = {toml(steps)}\n" if steps else "") + "".join(ends))

    def preview(self, *words: object, stdin: str | None = None, code: int = 0) -> list[Any]:
        found, out, errors = self.daemon.run("preview", *map(str, words), "--json", "--limit", "100", stdin=stdin)
        self.assertEqual(found, code, out + errors)
        return [json.loads(line) for line in out.splitlines()]

    @staticmethod
    def outputs(results: list[Any], sink: str) -> list[Any]:
        return [record for result in results for each in result["sinks"] if each["sink"] == sink for record in each["outputs"]]

    def events(self, results: list[Any], sink: str) -> list[Any]:
        return [json.loads(record["payload"]) for record in self.outputs(results, sink)]


class SameAsARun(JobCase):
    """Each job has a sink without steps, one with steps, and one that writes the record's time."""

    def setUp(self) -> None:
        super().setUp()
        self.began = datetime.now(UTC)

    def job_with_sinks(self, name: str, source: str, steps: list[Any] | None = None, edition: int = 4) -> None:
        stamp = {"type": "add_fields", "fields": {"seen": True}, "copy": {"stored_in": "$topic"}}
        self.job(name, source, to_file(f"{name}_plain", format="ndjson"), to_file(f"{name}_steps", format="ndjson", transforms=[stamp]),
                 to_file(f"{name}_whole", format="ndjson", record_envelope=True, event=True), steps=steps, edition=edition)

    def written(self, name: str) -> list[Any]:
        """With the fixed time in place of the run's current times."""
        def fixed(time: re.Match[str]) -> str:
            return FIXED if self.began <= datetime.fromisoformat(time[0]) <= datetime.now(UTC) else time[0]

        text = re.sub(r"\d{4}-\d\d-\d\dT[\d:.]+Z", fixed, self.daemon.read(f"{name}.out"))
        return [json.loads(line) for line in text.splitlines()]

    def assert_same(self, name: str, results: list[Any], count: int) -> None:
        for sink in f"{name}_plain", f"{name}_steps":
            self.assertEqual(len(self.written(sink)), count, sink)
            self.assertEqual(self.events(results, f"{name}_{sink}"), self.written(sink), sink)
        self.assertEqual([record["origin_timestamp_us"] for record in self.outputs(results, f"{name}_{name}_whole")],
                         [record.get("origin_timestamp_us", 0) for record in self.written(f"{name}_whole")])

    def wait_for_delivery(self, name: str, count: int) -> None:
        sinks = [f"{name}_{name}_{kind}" for kind in ("plain", "steps", "whole")]
        wait_for(lambda: all(self.daemon.delivered(sink) == count for sink in sinks), f"{count} records of {name}")

    def test_files(self) -> None:
        lines = ["2026-03-01 failed\n", "  at main\n", "2026-03-01 started\n"]
        docker = ndjson({"log": line, "stream": "stdout", "time": f"2026-03-01T09:00:0{n}.123456789Z"} for n, line in enumerate(lines))
        mixed = 'disk is full\n\n404\n{"level":"warn","time":"2026-03-01T09:00:00Z"}\n{"n":1}\n'
        jobs = {"text": ("a.log", mixed, {}, None, 4),
                "tagged": ("b.log", mixed, {}, [ADD_ENV], 4),
                "access": ("c.log", ACCESS_LINE + "\n", {}, [{"type": "parse_access_log"}], 1),
                "docker": ("d-json.log", docker, {"multiline": {"start_pattern": r"^\d{4}-"}}, None, 2),
                "cri": ("e.log", "2026-03-01T09:00:00.5Z stdout P par\n2026-03-01T09:00:00.6Z stdout F ted\n", {}, [ADD_ENV], 1),
                "table": ("f.csv", "id,name\n1,a\n2,b\n", {}, None, 2)}
        counts = {}
        for edition in 3, 4:
            for kind, (file, text, settings, steps, count) in jobs.items():
                if kind == "docker" and edition == 3:
                    settings, count = {}, 3
                self.daemon.write(file, text)
                source = job_section("source", "file_source", paths=[self.daemon.root / file], **settings)
                self.job_with_sinks(f"{kind}{edition}", source, steps, edition)
                counts[f"{kind}{edition}"] = file, count
        previews = {name: self.preview(name, "--input", self.daemon.root / file) for name, (file, _) in counts.items()}
        self.assertFalse(Path(self.daemon.data).exists())
        self.assertEqual(self.daemon.spawn("--until-drained").wait(120), 0, self.daemon.log_tail())
        for name, (_, count) in counts.items():
            with self.subTest(name):
                self.assert_same(name, previews[name], count)

    def test_syslog(self) -> None:
        port = reserve_port()
        messages = ["<34>1 2026-03-01T09:00:00Z web1 su - - - denied", "404", '{"message":"started"}']
        self.job_with_sinks("logs", job_section("source", "syslog_source", address="127.0.0.1", port=port))
        results = self.preview("logs", "--input", "-", "--records", stdin="".join(
            json.dumps({"key": "127.0.0.1", "payload": message}) + "\n" for message in messages))
        self.daemon.start()
        wait_for(lambda: listens(port), "the listener")
        with socket.create_connection(("127.0.0.1", port)) as link:
            link.sendall("".join(message + "\n" for message in messages).encode())
        self.wait_for_delivery("logs", 3)
        self.assert_same("logs", results, 3)

    def test_a_queues_array_and_the_stored_records(self) -> None:
        broker = Mosquitto(Path(self.enterContext(tempfile.TemporaryDirectory())))
        self.addCleanup(broker.stop)
        broker.start()
        array = '[{"sensor":"a","c":1.50},{"sensor":"b","c":2.5}]'
        broker.publish("plant/1", array.encode())
        self.job_with_sinks("plant", job_section("source", "mqtt_source", address=f"127.0.0.1:{broker.port}", topics=["plant/#"]), [ADD_ENV])
        results = self.preview("plant", "--input", "-", "--records", stdin=json.dumps({"key": "plant/1", "payload": array}))
        self.daemon.start()
        self.wait_for_delivery("plant", 2)
        self.assert_same("plant", results, 2)
        stored = self.preview("plant", "--topic", "plant/plant")
        self.assertEqual(self.events(stored, "plant_plant_plain"), [json.loads(line) for line in self.daemon.read("plant_plain.out").splitlines()])


class Preview(JobCase):
    def test_it_says_what_became_of_each_record_and_needs_no_secret(self) -> None:
        steps = [{"type": "filter", "drop": {"field": ".", "equals": "rotated"}}, {"type": "parse_access_log"},
                 {"type": "keep_fields", "fields": ["path", "status"]}, {"type": "set_key", "field": "path"},
                 {"type": "route", "topic": "errors"}]
        self.job("web", job_section("source", "file_source", paths=["${env:SLUICE_TEST_UNSET_DIR}/access.log"]), SECRET_SINK,
                 to_file("ok", transforms=[{"type": "filter", "keep": {"field": "status", "equals": 200}}]),
                 to_file("strict", transforms=[{"type": "cast", "fields": {"path": "integer"}}], failure={"record": "stop"}),
                 to_file("usual", streams=[{"stream": "web", "topic": "web"}]), steps=steps)
        out = self.daemon.cli("preview", "web", "--input", "-", stdin=f"{ACCESS_LINE}\nrotated\nsegfault\n", code=1)
        shown = [re.sub(r"(transforms\[\d\] \(\w+\)): .*", r"\1", line) for line in out.splitlines() if line.startswith("web_")]
        self.assertEqual(shown, ['web_table gets (topic errors, key /cart, time 2026-03-01T09:00:01.000000Z): {"path":"/cart","status":502}',
                                 "web_ok drops the record", "web_strict stops: transforms[0] (cast)",
                                 "web_usual does not read the record's topic", "web_source drops the record",
                                 "web_source makes a dead letter: transforms[1] (parse_access_log)"])

    def test_a_secret_of_a_step_is_needed_only_where_that_step_runs(self) -> None:
        hashing = {"type": "hash", "fields": ["a"], "secret": "${env:SLUICE_TEST_UNSET_KEY}"}
        self.job("web", job_section("source", "file_source", paths=["a.log"]), to_file("out", transforms=[hashing]))
        self.assertIn("SLUICE_TEST_UNSET_KEY is not set", self.daemon.cli("preview", "web", "--input", "-", stdin="x", code=5))
        self.assertIn("output: x\n", self.daemon.cli("preview", "web_source", "--input", "-", stdin="x"))

    def test_a_job_with_several_sources_needs_one(self) -> None:
        self.job("mix", job_section("sources.queue", "mqtt_source", url="${env:SLUICE_TEST_UNSET_URL}", topics=["a/#"]),
                 job_section("sources.hook", "webhook_source", port=1), to_file("out", format="ndjson"))
        self.assertIn("queue, hook", self.daemon.cli("preview", "mix", "--input", "-", stdin="x", code=1))
        shown = self.preview("mix", "--input", "-", "--source", "queue", "--now", "2020-02-02T00:00:00Z", stdin="21.5")
        self.assertEqual(self.events(shown, "mix_out"), [{"value": 21.5, "timestamp": "2020-02-02T00:00:00.000000Z", "topic": "<topic>"}])
        shown = self.preview("mix", "--input", "-", "--source", "hook", stdin='[{"a":1},{"a":2}]')
        self.assertEqual(self.events(shown, "mix_out"), [{"a": 1}, {"a": 2}])

    def test_an_object_is_read_without_its_bucket(self) -> None:
        self.job("lake", job_section("source", "s3_source", bucket="uploads"), to_file("out", format="ndjson"))
        shown = self.preview("lake", "--input", "-", stdin="started")
        self.assertEqual(self.events(shown, "lake_out"), [{"message": "started", "timestamp": FIXED, "object": "<object>"}])

    def test_a_file_that_the_source_cannot_read_is_an_error(self) -> None:
        self.job("rows", job_section("source", "file_source", paths=["a.json"], format="json_values"), to_file("out"))
        code, _, errors = self.daemon.run("preview", "rows", "--input", "-", stdin='{"a":1}}')
        self.assertNotEqual(code, 0)
        self.assertIn("a.json", errors)
        self.assertNotIn("sluice-sample", errors)


class Cases(JobCase):
    def test_cases_check_what_each_sink_gets(self) -> None:
        stamp = {"type": "add_fields", "computed": {"seen": "now_unix"}}
        self.daemon.write("app.toml", f"edition = 4\ntransforms = {toml([ADD_ENV])}\n" + job_section("source", "file_source", paths=["app.log"])
                          + SECRET_SINK + to_file("out", format="ndjson", transforms=[stamp]))
        event = {"message": "full", "timestamp": FIXED, "file": "app.log", "env": "prod"}
        earlier = "1970-01-01T00:01:00.000000Z"
        cases = [{"name": "each", "input": "full", "expect": [json.dumps(event)], "expect_times": [FIXED],
                  "sinks": {"out": {"expect": [json.dumps(event | {"seen": 1798761600})]}}},
                 {"name": "one", "input": "full\n\n", "now": earlier, "file": "/b.log",
                  "sinks": {"out": {"expect": [json.dumps(event | {"timestamp": earlier, "file": "/b.log", "seen": 60})]}}},
                 {"name": "malformed", "input": '{"a":', "expect_error": "JSON"},
                 {"name": "differs", "input": "full", "expect": [json.dumps(event)]},
                 {"name": "misspelt", "input": "full", "sinks": {"in": {"expect": []}}}]
        self.daemon.write("app.test.toml", f"cases = {toml(cases)}")
        self.daemon.write("named.toml", f'job = "app"\ncases = {toml(cases)}')
        for files in ["app.toml"], ["app.toml", "app.test.toml"], ["named.toml"]:
            code, out, errors = self.daemon.run("test", *(self.daemon.root / file for file in files), "--json")
            self.assertEqual(code, 1, out + errors)
            self.assertEqual([(failure["name"], failure["message"][:27]) for failure in json.loads(out)["failures"]],
                             [("differs", 'app_out: `expect` is [{"mes'), ("misspelt", "the job has no sink `in`")])

    def test_a_reported_result_passes_as_the_expected_one(self) -> None:
        ids = {"type": "add_fields", "computed": {"at": "now", "a": "uuid_v4", "b": "uuid_v7", "c": "record_id"}}
        self.job("app", job_section("source", "file_source", paths=["app.log"]), to_file("out", format="ndjson"), steps=[ids])
        for subject in 'job = "app"', 'connector = "app_source"':
            def test(expected: list[str], code: int, subject: str = subject) -> str:
                self.daemon.write("cases.toml", f"{subject}\ncases = {toml([{'name': 'ids', 'input': 'full', 'expect': expected}])}")
                return self.daemon.cli("test", self.daemon.root / "cases.toml", code=code)

            test(re.findall(r"the result is \[(.*)\]", test([], 1)), 0)


if __name__ == "__main__":
    main()
