# SPDX-License-Identifier: Apache-2.0
"""A log line keeps its time and its origin in edition 4, judged at the destination."""
import contextlib
import json
import socket
import sqlite3
import unittest
from datetime import UTC, datetime, timedelta
from typing import Any
from unittest.mock import ANY

from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.ports import listens, reserve_port
from tests.support.waiting import wait_for

Event = dict[str, Any]
TIME, STAMP, MICROSECONDS = "2026-03-01T09:00:01Z", "2026-03-01T09:00:01.000000Z", 1772355601000000
ACCESS = '192.0.2.7 - - [01/Mar/2026:10:00:01 +0100] "GET /cart HTTP/1.1" 200 512'
ADD_ENV = {"type": "add_fields", "fields": {"env": "prod"}}
CONTAINER = {"type": "parse_container_log"}


def docker(message: str, stream: str = "stdout") -> str:
    return json.dumps({"log": message + "\n", "stream": stream, "time": TIME}, separators=(",", ":"))


def to_file(name: str, **settings: Any) -> str:
    return job_section(f"sinks.{name}", "file_sink", path=f"../{name}.ndjson", **settings)


class LogEvents(unittest.TestCase):
    maxDiff = None

    def setUp(self) -> None:
        self.daemon = self.enterContext(Daemon(BUILD))

    def job(self, file: str, lines: list[str], steps: list[Event], *sinks: str, edition: int = 4, **settings: Any) -> str:
        """Writes NAME.ndjson and the envelopes NAME_records.ndjson. Returns the input's path."""
        name, path = file.partition(".")[0], str(self.daemon.root / file)
        self.daemon.write(file, "".join(line + "\n" for line in lines))
        source = job_section("source", "file_source", paths=[path], **settings, **({"transforms": steps} if steps else {}))
        ends = source + to_file(name, format="ndjson") + to_file(f"{name}_records", format="ndjson", record_envelope=True) + "".join(sinks)
        self.daemon.deploy(name, f"edition = {edition}\n{ends}")
        return path

    def drain(self) -> None:
        self.assertEqual(self.daemon.spawn("--until-drained", "--strict").wait(120), 0, self.daemon.log_tail())

    def written(self, name: str) -> list[Event]:
        return [json.loads(line) for line in self.daemon.read(f"{name}.ndjson").splitlines()]

    def times(self, name: str) -> list[int | None]:
        return [record.get("origin_timestamp_us") for record in self.written(f"{name}_records")]

    def test_every_parser_keeps_the_origin_and_sets_the_time(self) -> None:
        cases = {"access": (ACCESS, {"type": "parse_access_log"}), "docker": (docker("up"), CONTAINER), "cri": (f"{TIME} stdout F up", CONTAINER),
                 "syslog": (f"<13>1 {TIME} web1 app - - - up", {"type": "parse_syslog"}), "logfmt": (f"ts={TIME} a=1", {"type": "parse_logfmt"}),
                 "pairs": (f"time={TIME}", {"type": "parse_key_value"}), "regex": (f"{TIME} up", {"type": "parse_regex", "pattern": r"(?P<time>\S+)"}),
                 "grok": (f"{TIME} up", {"type": "parse_grok", "pattern": "%{NOTSPACE:time}"}), "nested": (ACCESS, {"type": "parse_access_log", "target": "http"})}
        paths = {name: self.job(f"{name}.1", [line], [step]) for name, (line, step) in cases.items()}
        self.job("older.log", [f"ts={TIME}", '{"a":1}'], [{"type": "parse_logfmt", "when": {"field": ".", "starts_with": "ts"}}], edition=3)
        self.drain()
        for name, path in paths.items():
            with self.subTest(name):
                self.assertEqual([(event["file"], event["timestamp"]) for event in self.written(name)], [(path, STAMP)])
                self.assertEqual(self.times(name), [MICROSECONDS])
        self.assertEqual((self.written("older"), self.times("older")), ([{"ts": TIME}, {"a": 1}], [None, None]))

    def test_a_time_step_also_corrects_the_event(self) -> None:
        steps = [{"type": "parse_regex", "pattern": "(?P<at>.+)"}, {"type": "timestamp", "field": "at", "from": "%F %T", "target": "$timestamp"}]
        path = self.job("app.log", ["2026-03-01 09:00:01"], steps)
        self.drain()
        self.assertEqual(self.written("app"), [{"at": "2026-03-01 09:00:01", "timestamp": STAMP, "file": path}])

    def test_later_steps_see_the_corrected_time(self) -> None:
        timed = [{"type": "parse_regex", "pattern": "(?P<at>.+)"}, {"type": "timestamp", "field": "at", "from": "unix", "target": "$timestamp"}]
        later = {"renamed": {"type": "rename_fields", "fields": {"timestamp": "date"}}, "copied": {"type": "add_fields", "copy": {"date": "timestamp"}},
                 "tested": {"type": "add_fields", "fields": {"date": STAMP}, "when": {"field": "timestamp", "equals": STAMP}},
                 "scripted": {"type": "jq", "program": "{date: .timestamp}"}}
        for name, step in later.items():
            self.job(f"{name}.log", [str(MICROSECONDS // 10**6)], [*timed, step])
        self.drain()
        self.assertEqual({name: [event.get("date") for event in self.written(name)] for name in later}, {name: [STAMP] for name in later})

    def test_extended_rows_give_the_record_their_time(self) -> None:
        lines, extended = [json.dumps({"@timestamp": TIME})], {"event": {"extend_objects": True}}
        self.job("plain.jsonl", lines, [], **extended)
        self.job("changed.jsonl", lines, [ADD_ENV], **extended)
        self.job("older.jsonl", lines, [ADD_ENV], edition=3, **extended)
        self.drain()
        self.assertEqual([self.written(name)[0]["timestamp"] for name in ("plain", "changed")], [STAMP, STAMP])
        self.assertEqual((self.times("changed"), self.times("older")), ([MICROSECONDS], [None]))

    def test_text_input_keeps_each_line_in_message(self) -> None:
        lines = ["plain", "[1,2]", '"quoted"', '{"cut":', *(f'{{"x": {n}}}' for n in range(40))]  # enough for a row block
        chains = {"plain.log": [], "rows.jsonl": [], "changed.log": [ADD_ENV], "tested.log": [{"type": "filter", "drop": {"field": "message", "equals": "-"}}]}
        for file, steps in chains.items():
            self.job(file, lines, steps, *([] if steps else [to_file(file.partition(".")[0] + "_own", format="ndjson", transforms=[ADD_ENV])]), input_format="text")
        self.job("parsed.log", lines[4:5], [{"type": "parse_json"}], input_format="text")
        self.job("older.log", [lines[1], lines[4]], [], edition=3, input_format="text")
        self.drain()
        for name in "plain", "rows", "changed", "tested", "plain_own", "rows_own":
            with self.subTest(name):
                self.assertEqual([event.get("message") for event in self.written(name)], lines)
        self.assertEqual(self.written("parsed"), [{"x": 0, "timestamp": ANY, "file": ANY}])
        self.assertEqual(self.written("older"), [{"value": [1, 2], "timestamp": ANY, "file": ANY}, {"x": 0}])

    def test_a_syslog_file_has_local_times_that_are_not_in_the_future(self) -> None:
        now = datetime.now(UTC).astimezone().replace(microsecond=0)
        times = [(now - age).astimezone() for age in (timedelta(days=3), timedelta(days=300), timedelta(hours=-2))]
        self.job("messages.1", [f"{time:%b %e %T} web1 app: up" for time in times], [{"type": "parse_syslog"}])
        self.drain()
        self.assertEqual([time and datetime.fromtimestamp(time // 10**6).strftime("%F %T") for time in self.times("messages")],  # noqa: DTZ006
                         [f"{time:%F %T}" for time in times[:2]] + [None])

    def test_a_name_collision_loses_nothing(self) -> None:
        inner = json.dumps({"time": "2026-03-01T09:00:00Z", "File": "main.go", "env": "prod", "message": "up"})
        wrapped = {"time": "2026-03-01T09:00:00Z", "File": "main.go", "env": "prod", "message": "up", "origin_time": TIME, "stream": "stdout",
                   "partial": False, "timestamp": "2026-03-01T09:00:00.000000Z"}
        chains = {"whole": [ADD_ENV, CONTAINER, {"type": "parse_json"}], "named": [CONTAINER, ADD_ENV, {"type": "parse_json", "field": "message", "target": "."}]}
        paths = {name: self.job(f"{name}.log", [docker(inner)], steps) for name, steps in chains.items()}
        own = self.job("own.log", ["file=main.go timestamp=soon env=test"], [ADD_ENV, {"type": "parse_logfmt"}])
        self.drain()
        for name, path in paths.items():
            self.assertEqual(self.written(name), [wrapped | {"origin_file": path}])
        self.assertEqual(self.written("own"), [{"file": "main.go", "timestamp": "soon", "env": "test", "origin_file": own, "origin_env": "prod"}])

    def test_json_lines_of_a_log_get_the_time_and_origin_and_rows_do_not(self) -> None:
        own = [{"time": TIME, "a": {"file": '"}'}}, {"file": "main.go", "timestamp": TIME}, *({"n": n} for n in range(40))]  # enough for a row block
        lines = [json.dumps(fields) for fields in own]
        chains = {"plain": [], "tested": [{"type": "filter", "drop": {"field": "n", "equals": -1}}], "parsed": [{"type": "parse_json"}],
                  "masked": [{"type": "mask", "fields": ["token"], "warn_missing": False}]}
        table = job_section("sinks.table", "sqlite_sink", path="../log.db")
        paths = {name: self.job(f"{name}.log", lines, steps, *([] if steps else [table])) for name, steps in chains.items()}
        self.job("rows.jsonl", lines, [{"type": "parse_json"}])
        self.job("deleted.log", lines, [{"type": "delete_fields", "fields": ["file", "timestamp"]}])
        self.job("shaped.log", lines[2:3], [{"type": "jq", "program": "{m: .n}"}])
        self.drain()
        for name, path in paths.items():
            with self.subTest(name):
                self.assertEqual(self.written(name), [own[0] | {"timestamp": STAMP, "file": path}, own[1] | {"origin_file": path},
                                                      *(fields | {"timestamp": ANY, "file": path} for fields in own[2:])])
        with contextlib.closing(sqlite3.connect(self.daemon.root / "log.db")) as database:
            self.assertEqual(database.execute("SELECT count(file), count(timestamp) FROM plain").fetchall(), [(42, 42)])
        self.assertEqual((self.written("rows"), self.written("deleted")[2:], self.written("shaped")), (own, own[2:], [{"m": 0}]))

    def test_a_malformed_json_line_is_neither_repaired_nor_extended(self) -> None:
        lines = ['{"a":1]', '{"a":1,}', '{"a":', '{"a":1}{"b":2}']
        self.job("app.log", lines, [])
        self.drain()
        self.assertEqual(self.written("app"), [{"message": line} for line in lines])

    def test_a_stack_trace_in_a_container_log_is_one_event(self) -> None:
        lines = [docker("2026-03-01 ERROR failed", "stderr"), docker("2026-03-01 INFO up"), docker("at a.B.c", "stderr")]
        self.job("app.log", lines, [CONTAINER], multiline={"start_pattern": r"^\d{4}-", "timeout": "10ms"})
        self.drain()
        self.assertEqual([event["message"] for event in self.written("app")], ["2026-03-01 ERROR failed\nat a.B.c", "2026-03-01 INFO up"])

    def test_a_listener_parses_only_syslog_and_only_if_the_job_has_no_parser(self) -> None:
        text, syslog = "2026-03-01 10:00:00,123 INFO [main] started", f"<13>1 {TIME} web1 app - - - up"
        lines, ports = [syslog, text, '{"message":"started"}', "<192>x"], {name: reserve_port() for name in ("usual", "none", "own")}
        steps = {"usual": "", "none": "transforms = []\n", "own": 'transforms = [{ type = "parse_regex", pattern = "^(?P<first>.)" }]\n'}
        for name, port in ports.items():
            source = job_section("source", "syslog_source", port=port, protocol="tcp")
            self.daemon.deploy(name, f"edition = 4\n{steps[name]}{source}{to_file(name)}")
        self.daemon.start()
        for name, port in ports.items():
            wait_for(lambda port=port: listens(port), name)
            with socket.create_connection(("127.0.0.1", port)) as sender:
                sender.sendall("".join(line + "\n" for line in lines).encode())
            wait_for(lambda name=name: self.daemon.delivered(f"{name}_{name}") == len(lines), name)
        origin = {"timestamp": ANY, "source_ip": "127.0.0.1"}
        parsed, *others = self.written("usual")
        self.assertEqual([parsed[name] for name in ("hostname", "message", "timestamp", "source_ip")], ["web1", "up", STAMP, "127.0.0.1"])
        self.assertEqual(others, [origin | {"message": message} for message in (text, "started", "<192>x")])
        self.assertEqual(self.written("none"), [origin | {"message": message} for message in (syslog, text, "started", "<192>x")])
        self.assertEqual(self.written("own"), [origin | {"first": line[0]} for line in lines])


if __name__ == "__main__":
    main()
