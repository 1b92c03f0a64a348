# SPDX-License-Identifier: Apache-2.0
"""How records become events in edition 3, judged at the destination."""
import contextlib
import http.client
import json
import sqlite3
import subprocess
import tempfile
import unittest
from pathlib import Path
from unittest.mock import ANY

from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.ports import listens, reserve_port
from tests.support.quiet_server import QuietHandler, QuietServer
from tests.support.server import Server
from tests.support.waiting import wait_for

FORM = "application/x-www-form-urlencoded"
ADD_ENV = {"type": "add_fields", "fields": {"env": "prod"}}


class Mosquitto(Server):
    def command(self):
        return ["/usr/sbin/mosquitto", "-p", self.port]

    def publish(self, topic, payload):
        words = ["mosquitto_pub", "-h", "127.0.0.1", "-p", str(self.port), "-q", "1", "-r", "-t", topic, "-s"]
        subprocess.run(words, input=payload, check=True)


def to_file(name, **settings):
    return job_section(f"sinks.{name}", "file_sink", path=f"../{name}.out", **settings)


class Events(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD))

    def job(self, name, *ends, edition=3):
        self.daemon.deploy(name, f"edition = {edition}\n" + "".join(ends))

    def from_file(self, name, text, **settings):
        self.daemon.write(name, text)
        return job_section("source", "file_source", paths=[str(self.daemon.root / name)], **settings)

    def line_event(self, name, **fields):
        return {"timestamp": ANY, "file": str(self.daemon.root / name), **fields}

    def drain(self):
        self.assertEqual(self.daemon.spawn("--until-drained", "--strict").wait(120), 0, self.daemon.log_tail())

    def wait_for_delivery(self, count, *sinks):
        wait_for(lambda: all(self.daemon.delivered(sink) == count for sink in sinks), f"{count} records in {sinks}")

    def written(self, name):
        return [json.loads(line) for line in self.daemon.read(f"{name}.out").splitlines()]

    def rows(self, name):
        with contextlib.closing(sqlite3.connect(self.daemon.root / f"{name}.db")) as database:
            database.row_factory = sqlite3.Row
            return [dict(row) for row in database.execute(f"SELECT * FROM {name}")]

    def endpoint(self):
        bodies = []

        class Handler(QuietHandler):
            def do_HEAD(self):
                self.answer(200)

            def do_POST(self):
                bodies.append(self.read_body().decode())
                self.answer(204)

        server = QuietServer(Handler)
        self.addCleanup(server.stop)
        return server.url, bodies

    def test_tables_get_lines_as_messages_and_rows_as_they_are(self):
        lines = ['a "b"', "404", "[INFO] [main]", "{main} up", *(f"line {n}" for n in range(40))]  # enough for a row block
        inputs = {"app.log": "\n".join(lines) + "\n\n", "items.jsonl": '{"id":1}\n\n{"id":2}\n', "parts.csv": "id,name\n1,a\n", "blank.log": "\n\n"}
        for file, text in inputs.items():
            name = file.partition(".")[0]
            self.job(name, self.from_file(file, text), job_section("sink", "sqlite_sink", path=f"../{name}.db"))
        self.drain()
        self.assertEqual(self.rows("app"), [self.line_event("app.log", message=line) for line in lines])
        self.assertEqual(self.rows("items"), [{"id": 1}, {"id": 2}])
        self.assertEqual(self.rows("parts"), [{"id": 1, "name": "a"}])

    def test_sinks_write_the_same_events_unless_asked_for_the_envelope(self):
        text = 'up\n\n{"level": "error"}\n'
        source = self.from_file("app.log", text)
        options = {"usual": {}, "individual": {"format": "individual"}, "keyed": {"idempotent": True}, "ndjson": {"format": "ndjson"},
                   "text": {"format": "text"}, "wrapped": {"format": "individual", "record_envelope": True}}
        endpoints = {name: self.endpoint() for name in options}
        self.job("ship", source, to_file("relay"), to_file("events", format="ndjson"), to_file("envelopes", record_envelope=True),
                 job_section("sinks.lake", "s3_sink", directory="../lake", compression="none"), job_section("sinks.show", "stdout_sink"),
                 *(job_section(f"sinks.{name}", "http_sink", url=endpoints[name][0], **options[name]) for name in options))
        self.job("older", source, to_file("older"), edition=2)
        self.drain()
        self.assertEqual(self.daemon.read("relay.out"), text)
        self.assertEqual("".join(endpoints["text"][1]), text)
        self.assertEqual(self.written("events"), [self.line_event("app.log", message="up"), {"level": "error"}])
        events = self.daemon.read("events.out")
        self.assertEqual([event for body in endpoints["usual"][1] for event in json.loads(body)], self.written("events"))
        for name in "individual", "keyed":
            self.assertEqual(endpoints[name][1], events.splitlines())
        self.assertEqual("".join(endpoints["ndjson"][1]), events)
        self.assertEqual("".join(path.read_text() for path in sorted(self.daemon.root.glob("lake/ship/**/*.ndjson"))), events)
        self.assertIn(events.splitlines()[0], self.daemon.log())
        for envelopes in self.written("envelopes"), map(json.loads, endpoints["wrapped"][1]):
            self.assertEqual([envelope["payload"] for envelope in envelopes], ["up", "", {"level": "error"}])
        self.assertEqual([envelope["payload"] for envelope in self.written("older")], text.splitlines())

    def test_steps_see_the_event_and_parsers_the_line(self):
        keep, parse = {"type": "filter", "keep": {"field": "message", "contains": "a="}}, {"type": "parse_logfmt"}
        chains = {"filtered": [keep], "added": [keep, ADD_ENV], "parsed": [keep, parse], "late": [ADD_ENV, keep, parse],
                  "merged": [keep, parse | {"field": "message", "target": "."}], "chosen": [parse | {"when": keep["keep"]}],
                  "masked": [{"type": "mask", "fields": ["a"], "on_error": "drop"}]}
        source = self.from_file("app.log", "a=x\nb=y\n")
        self.job("steps", source, *(to_file(name, transforms=steps) for name, steps in chains.items()))
        self.drain()
        self.assertEqual(self.daemon.read("filtered.out"), "a=x\n")
        self.assertEqual(self.written("added"), [self.line_event("app.log", message="a=x", env="prod")])
        self.assertEqual(self.written("parsed"), [{"a": "x"}])
        self.assertEqual(self.written("late"), [self.line_event("app.log", a="x", env="prod")])
        self.assertEqual(self.written("merged"), [self.line_event("app.log", message="a=x", a="x")])
        self.assertEqual(self.daemon.read("chosen.out"), '{"a":"x"}\nb=y\n')
        self.assertEqual(self.written("masked"), [])

    def test_multiline_applies_to_a_log_named_csv(self):
        source = self.from_file("db.csv", "1,a\n b,c\n2,d\n", multiline={"start_pattern": "^[0-9]", "timeout": "10ms"})
        self.job("db", source, to_file("db", format="ndjson"))
        self.drain()
        self.assertEqual([event["message"] for event in self.written("db")], ["1,a\n b,c", "2,d"])

    def test_influxdb_finds_the_unit_of_a_time(self):
        url, bodies = self.endpoint()
        source = self.from_file("p.jsonl", "".join(f'{{"n":1,"at":{1772355600 * 1000**power}}}\n' for power in range(4)))
        self.job("p", source, job_section("sink", "influxdb_sink", url=url, database="d", time_field="at"))
        self.drain()
        self.assertEqual("".join(bodies), "p n=1 1772355600000000000\n" * 4)

    def test_messages_keep_their_topics_and_their_own_fields(self):
        cases = [(b"-18.5", {"value": -18.5}), (b"Online", {"message": "Online"}), (b"[1, 2]", {"value": [1, 2]}), (b"{ }", {}),
                 (b"\xff\0", {"message_base64": "/wA="}), (b'{\n"a": {"topic": 1}}\n', {"a": {"topic": 1}}),
                 (b'{"t\\u006fpic":"own","timestamp":7}', {"topic": "own", "timestamp": 7})]
        broker = Mosquitto(Path(self.enterContext(tempfile.TemporaryDirectory())))
        self.addCleanup(broker.stop)
        broker.start()
        for number, (payload, _) in enumerate(cases):
            broker.publish(f"all/{number}", payload)
        broker.publish("room/a", b'{"id":"x","ts":5}')
        url, points = self.endpoint()

        def source(topic, **settings):
            return job_section("source", "mqtt_source", address=f"127.0.0.1:{broker.port}", topics=[topic], **settings)

        self.job("every", source("all/#"), to_file("every"), to_file("own", event={"topics": {"every": {"time": ""}}}))
        rename = {"type": "rename_fields", "fields": {"topic": "sensor", "ts": "timestamp"}}
        self.job("renamed", source("room/#", transforms=[rename]), to_file("renamed"))
        self.job("keyed", source("room/#", transforms=[{"type": "set_key", "field": "id"}]), to_file("relay", format="raw"),
                 job_section("sinks.points", "influxdb_sink", url=url, database="d", tags=["id"]))
        self.job("status", source("all/1", format="json", transforms=[ADD_ENV], event={"time": ""}), to_file("status"))
        self.daemon.start()
        self.wait_for_delivery(len(cases), "every_every", "every_own")
        self.assertIn({"value": -18.5}, self.written("own"))
        self.wait_for_delivery(1, "renamed_renamed", "keyed_relay", "keyed_points", "status_status")
        self.assertCountEqual(self.written("every"), [{"topic": f"all/{n}", "timestamp": ANY, **fields} for n, (_, fields) in enumerate(cases)])
        self.assertEqual(self.written("renamed"), [{"id": "x", "timestamp": 5, "sensor": "room/a"}])
        self.assertEqual(self.daemon.read("relay.out"), '{"id":"x","ts":5}\n')
        self.assertRegex("".join(points), r"^keyed,id=x,topic=room/a,\S+ ts=5 \d+\n$")
        self.assertEqual(self.written("status"), [{"message": "Online", "topic": "all/1", "env": "prod"}])

    def test_a_webhook_stores_every_record_of_a_request_and_no_token(self):
        cases = [("application/json", '[{"a": 1},\n 2]', [{"a": 1}, {"value": 2}]), ("application/json", "[]", []),
                 ("text/plain", '{"a":3}\r\n{"a":4}', [{"a": 3}, {"a": 4}]), (FORM, '{\n"a":"b=c"}', [{"a": "b=c"}]),
                 (FORM, "a=x+%22%C3%BC&b=1&b=%2", [{"a": 'x "ü', "b": ["1", "%2"]}]), (FORM, "a=%FF", [{"message": "a=%FF"}]),
                 ("application/x-ndjson", r'{"a":"\"}{"}{"a":{}}', [{"a": '"}{'}, {"a": {}}]), (FORM, '{\n"a":5\n}\n{"a":6}', [{"a": 5}, {"a": 6}]),
                 (FORM, "[warn] x=1", [{"message": "[warn] x=1"}]), ("text/plain", "", [{"message": ""}])]
        port = reserve_port()
        self.job("hooks", job_section("source", "webhook_source", port=port, keep_query=["app"], queue_records=3),
                 to_file("events"), to_file("envelopes", record_envelope=True))
        self.daemon.start()
        wait_for(lambda: listens(port), "the webhook")

        def post(media_type, body):
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port)) as connection:
                connection.request("POST", "/?t=hunter2&app=a%20b", body, {"Content-Type": media_type})
                return connection.getresponse().status

        self.assertEqual(post("application/json", "[1,2,3,4]"), 413)
        self.assertEqual({post(media_type, body) for media_type, body, _ in cases}, {200})
        self.daemon.kill()
        self.daemon.start()
        wait_for(lambda: self.daemon.serving(["hooks_events", "hooks_envelopes"]), "the sinks")
        expected = [{**event, "timestamp": ANY, "app": "a b"} for _, _, events in cases for event in events]
        for name in "events", "envelopes":
            wait_for(lambda name=name: self.daemon.read(f"{name}.out").count("\n") >= len(expected), name)
        self.assertEqual(self.written("events"), expected)
        self.assertNotIn("hunter2", self.daemon.read("envelopes.out") + self.daemon.log())

    def test_a_wrong_rule_is_refused(self):
        self.job("wrong", self.from_file("app.log", "", event={"origin": {"host": "name"}}), to_file("out"))
        code, out, error = self.daemon.run("check")
        self.assertNotEqual(code, 0)
        self.assertIn("""`event.origin`: 'host' must be "$key",""", out + error)


if __name__ == "__main__":
    main()
