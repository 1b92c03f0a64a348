# SPDX-License-Identifier: Apache-2.0
"""Job files that read a file into tables, files and HTTP requests, with `sluice run FILE --until-drained`.

The job files and their input belong to the frozen samples, and must not change.
"""
import contextlib
import json
import os
import re
import shutil
import sqlite3
import subprocess

from tests.compat.states.local_samples import INPUT, reserve_input
from tests.compat.states.postgres_mirror_samples import PostgresTarget, StagedTarget
from tests.compat.states.sample import Sample, pack
from tests.compat.states.sql_dump import describe_sqlite
from tests.compat.states.staged_job import LogJob, log_job
from tests.support.quiet_server import QuietHandler, QuietServer

STAGE_ROWS = 20  # enough for a row block
TABLE_SINKS = {
    "postgres": 'plugin = "postgres_sink"\nconnection = "${env:TARGET}"',
    "sqlite": 'plugin = "sqlite_sink"\npath = "out/shop.db"',
}
TEXT_SINKS = {
    "file": 'plugin = "file_sink"\npath = "out/records.txt"',
    "raw": 'plugin = "file_sink"\npath = "out/payloads.txt"\nformat = "raw"',
    "objects": 'plugin = "s3_sink"\ndirectory = "out/lake"\ncompression = "none"',
    "stdout": 'plugin = "stdout_sink"',
    "request": 'plugin = "http_sink"\nurl = "${env:SERVER}/request"',
    "batch": 'plugin = "http_sink"\nurl = "${env:SERVER}/batch"\nformat = "ndjson"',
}
# The cluster's id, a record's id and time, a topic's incarnation, and the device and inode in a key.
CHOSEN = re.compile(r'(?<="id":")[0-9a-f]{32}:[^"]+|(?<="record_id":")\w+|(?<=timestamp_us":)\d+|(?<="incarnation":)\d+|(?<="key":")\w+-\w+-\d+')


class FileJob(PostgresTarget, Sample):
    """A job of edition 2. The release delivered the first stage of the input, and read the second into its log while its sinks were disabled."""

    edition: str  # the first line of the recorded job file
    input, header, transforms = "", "", ""
    sinks = TABLE_SINKS | TEXT_SINKS
    has_blocks = False

    def line(self, number):
        raise NotImplementedError

    def setUp(self):
        reserve_input(self)
        super().setUp()
        (INPUT / "out").mkdir()
        self.archive, self.home = self.file.replace(".json.xz", ".tar.xz"), INPUT / "sluice-data"
        received = self.received = {"stdout": [], "request": [], "batch": []}

        class Handler(QuietHandler):
            def do_HEAD(self):
                self.answer(200)

            def do_POST(self):
                received[self.path.rpartition("/")[2]] += [f"{self.headers['Content-Type']} {line}" for line in self.read_body().decode().splitlines()]
                self.answer(200)

        self.server = QuietServer(Handler)
        self.addCleanup(self.server.stop)

    def write(self, first, end, suffix=""):
        (INPUT / (self.input + suffix)).write_text(self.header + "".join(f"{self.line(n)}\n" for n in range(first, end)), encoding="utf-8")

    def run_job(self, edition, sink_options=""):
        (INPUT / "shop.toml").write_text(f'{edition}\n[source]\nplugin = "file_source"\npaths = ["{self.input}"]\n{self.transforms}\n' +
                                         "".join(f"[sinks.{name}]\n{text}\n{sink_options}\n" for name, text in self.sinks.items()))
        variables = {"TARGET": self.settings["connection"], "SERVER": self.server.url, "RUNTIME_DIRECTORY": str(self.daemon.root),
                     "SLUICE__HTTP__ADDRESS": "127.0.0.1:0"}
        done = subprocess.run([self.daemon.program, "run", "shop.toml", "--until-drained", "--strict"], cwd=INPUT, env=os.environ | variables,
                              capture_output=True, encoding="utf-8", timeout=240)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.received["stdout"] += done.stdout.splitlines()

    def finish(self, edition):
        """Returns all output. The input is rotated by copying, so the source knows it although its inode is new."""
        self.write(0, 2 * STAGE_ROWS + 3, ".1")
        (INPUT / self.input).unlink(missing_ok=True)
        self.write(2 * STAGE_ROWS + 3, 2 * STAGE_ROWS + 6)
        self.run_job(edition)
        files = {"file": "out/records.txt", "raw": "out/payloads.txt", "objects": "out/lake/shop/dt=*/hour=*/*"}
        lines = {sink: [line for path in INPUT.glob(glob) for line in path.read_text(encoding="utf-8").splitlines()] for sink, glob in files.items()}
        lines["objects"].sort(key=lambda line: json.loads(line)["offset"])
        output = {sink: [CHOSEN.sub("*", line) for line in text] for sink, text in (lines | self.received).items()}
        if "postgres" in self.sinks:
            output |= {"postgres": self.described_tables(), "sqlite": describe_sqlite(INPUT / "out/shop.db")}
        return output

    def begin(self, edition):
        self.write(0, STAGE_ROWS)
        self.run_job(edition)
        self.write(0, 2 * STAGE_ROWS)

    def record(self):
        self.begin(self.edition)
        self.run_job(self.edition, "enabled = false")
        dump = subprocess.check_output([self.daemon.program, "log", "dump", self.home / "shop", "--json"], text=True)
        self.assertEqual(sum("blocks" in json.loads(line).get("flags", "") for line in dump.splitlines()), 2 * self.has_blocks)
        (self.home / "shop").rename(INPUT / "data")
        pack(self.release / self.archive, INPUT, "out")
        (INPUT / "data").rename(self.home / "shop")
        self.freeze(target=self.dump(), received={sink: list(lines) for sink, lines in self.received.items()}, output=self.finish(self.edition))

    def assert_output(self, output):
        for sink, expected in self.thaw()["output"].items():
            self.assertEqual(output[sink], expected, sink)

    def test_continues_without_a_loss_or_a_repeat(self):
        frozen = self.thaw()
        self.unpack(self.archive, INPUT)
        self.home.mkdir()
        (INPUT / "data").rename(self.home / "shop")
        self.load(frozen["target"])
        self.received.update(frozen["received"])
        self.assert_output(self.finish(self.edition))

    def test_a_new_job_has_the_released_names_types_and_values(self):
        """The file names its edition if the recorded one did not, and the other way round."""
        edition = "" if self.edition else "edition = 2"
        self.begin(edition)
        self.run_job(edition)
        self.assert_output(self.finish(edition))


class Csv(FileJob):
    file, edition, input, has_blocks = "job-csv.json.xz", "", "orders.csv", True
    header = "id,Big,Unit Price,ok,day,local,instant,zip,slashes,clock,uuid,doc,empty,note\n"

    def line(self, number):
        return f"{number}," + [
            '7,19.90,true,2024-02-03,2024-02-03 01:02:03,2024-02-03T01:02:03Z,01067,13/03/2026,01:02:03,a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11,"{""a"": 1}",,Zürich',
            '-9223372036854775808,-0.5,false,1969-12-31,2024-02-03T01:02:03.456789,2024-02-03 01:02:03.5+05:30,12345,01/03/2026,23:59:59,,[1],,"a,""b"" 😀"',
            ',,,,,,,,,,,,""',
        ][number % 3]


class JsonLines(FileJob):
    file, edition, input, has_blocks = "job-jsonl.json.xz", "edition = 2", "events.jsonl", True

    def line(self, number):
        return f'{{"id": {number}' + [
            ', "Big": 9007199254740993, "price": 19.9, "ok": true, "day": "2024-02-03", "at": "2024-02-03T01:02:03Z", "zip": "01067", '
            '"user": {"name": "Zürich"}, "tags": ["a", "b"], "never": null}',
            ', "Big": -7, "price": -0.5, "ok": false, "day": "1969-12-31", "at": "2024-02-03T01:02:03.5+05:30", "zip": "12345", "user": {}, "tags": []}',
            ', "late": "a new field"}' if number > STAGE_ROWS else "}",
        ][number % 3]


class AccessLog(FileJob):
    file, edition, input, order = "job-access-log.json.xz", "", "access.log", "bytes"
    transforms = '[[transforms]]\ntype = "parse_access_log"'

    def line(self, number):
        return [f'192.0.2.1 - ann [03/Feb/2024:01:02:{number:02} +0000] "GET /a?b=c HTTP/1.1" 200 {number} "https://example.com/" "curl/8"',
                f'2001:db8::1 - - [03/Feb/2024:06:32:{number:02} +0530] "POST /caf\\xC3\\xA9 HTTP/2.0" 404 {number} "-" "-"'][number % 2]


class PlainLog(FileJob):
    file, edition, input, sinks, has_blocks = "job-lines.json.xz", "edition = 2", "app.log", TEXT_SINKS, True

    def line(self, number):
        return f'line {number} with "quotes", a \\ and ü'


class Events(StagedTarget, LogJob):
    file, jobs = "job-log-postgres.json.xz", {"shop.toml": log_job(StagedTarget.SINK)}

    def output(self):
        self.assert_each_line_once(self.sql("SELECT message FROM app").split("\n"), self.sql("SELECT bytes FROM web").split())
        self.assertEqual(self.sql("""SELECT count(*) FROM app WHERE level = 'warn' AND ("user"->>'id')::int % 10 = 9"""), "8")
        return self.described_tables()


class Directory(StagedTarget, LogJob):
    """Each job has a data directory of its own, beside that of the daemon."""

    file, argument = "job-directory.json.xz", "."
    jobs = {"orders.toml": f'edition = 3\n[source]\nplugin = "file_source"\npaths = ["orders.csv"]\n[sink]\n{StagedTarget.SINK}\n',
            "logs.toml": log_job('plugin = "sqlite_sink"\npath = "out/logs.db"'),
            "pyproject.toml": '[project]\nname = "no job"\n'}

    def setUp(self):
        super().setUp()
        (INPUT / "out").mkdir()

    def add(self, stage):
        super().add(stage)
        orders = INPUT / "orders.csv"
        if stage == 3:
            shutil.copyfile(orders, INPUT / "orders.csv.1")
            orders.unlink()
        with orders.open("a", encoding="utf-8") as file:
            file.write("id,Unit Price,zip,day\n" * (stage in (0, 3)))
            file.writelines(f"{n},19.90,01067,2024-02-03\n" for n in range(stage * self.ROWS, (stage + 1) * self.ROWS))

    def output(self):
        with contextlib.closing(sqlite3.connect(INPUT / "out/logs.db")) as logs:
            self.assert_each_line_once(*([value for value, in logs.execute(query)] for query in ("SELECT message FROM app", "SELECT bytes FROM web")))
        self.assertEqual(self.sql("SELECT count(*), count(DISTINCT id) FROM orders WHERE zip = '01067' AND day < '2024-03-01'"), "80|80")
        return self.described_tables() | describe_sqlite(INPUT / "out/logs.db")

    def test_a_job_continues_by_itself(self):
        self.argument = "orders.toml"
        frozen = self.restore()
        self.add(3)
        self.run_job()
        self.assertEqual(self.described_tables()["orders"], frozen["output"]["orders"])
