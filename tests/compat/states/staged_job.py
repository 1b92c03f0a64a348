# SPDX-License-Identifier: Apache-2.0
"""Job files of edition 3, which `sluice run --until-drained` runs in their directory. The archive has the job files and their data."""
import json
import os
import re
import shutil
import subprocess
import time

from tests.compat.states.local_samples import INPUT, reserve_input
from tests.compat.states.sample import Sample, pack
from tests.support.clock import WallClock
from tests.support.quiet_server import QuietHandler, QuietServer

# A source's state names its server, so every run serves this address. The lock on INPUT reserves it.
ADDRESS = ("127.250.0.1", 18091)
URL = "http://{}:{}".format(*ADDRESS)
# The release ran at this time, so a test's clock is always later. The input's own times are in 2024.
RECORDED_AT = 1_750_000_000
ARRIVAL = re.compile(r"(202[5-9]|20[3-9]\d)-\d\d-\d\d[T ][\d:.]+")


def serve(case, handler):
    case.addCleanup(QuietServer(handler, address=ADDRESS).stop)


def forward(case, connect, replacements=()):
    """Serves ADDRESS from the server that `connect` reaches. `replacements` has pairs of texts, and can grow later."""
    class Forward(QuietHandler):
        def do_GET(self):
            connection = connect()
            headers = {name: value for name, value in self.headers.items() if name != "Accept-Encoding"}
            connection.request(self.command, self.path, self.read_body() if "Content-Length" in self.headers else None, headers)
            response = connection.getresponse()
            text = response.read().decode()
            connection.close()
            for old, new in replacements:
                text = text.replace(old, new)
            self.reply(response.status, text)

        do_POST = do_GET

    serve(case, Forward)


class StagedJob(Sample):
    """The input arrives in four stages, which the frozen job has taken this far:

    0. The sinks have committed it.
    1. The destination has it, but the log has no commit. That is the state after a crash.
    2. It is only in the log.
    3. It is unread.
    """

    jobs: dict  # the text of each job file by its name, which only the recorder uses
    argument = "shop.toml"  # of `sluice run`
    options = ("--strict",)  # a job whose released answer is wrong now warns, so it has none

    def add(self, stage):
        """Gives the source the input of a stage."""
        raise NotImplementedError

    def output(self):
        """Checks the destination with its own queries, and returns the names, types and values that must equal the release's."""
        raise NotImplementedError

    def variables(self):
        """The addresses that the job files reference."""
        return {}

    def dump(self):
        """Returns what `load` needs to restore a destination outside the directory `out`."""

    def load(self, dump):
        pass

    def save_input(self):
        """Returns what `restore_input` needs."""

    def restore_input(self, _saved):
        for stage in range(3):
            self.add(stage)

    def setUp(self):
        reserve_input(self)
        super().setUp()
        self.archive, self.home = self.file.replace(".json.xz", ".tar.xz"), INPUT / "sluice-data"

    def run_job(self):
        variables = {"RUNTIME_DIRECTORY": str(self.daemon.root), "XDG_STATE_HOME": str(self.daemon.root / "state"), "SLUICE__HTTP__ADDRESS": "127.0.0.1:0"}
        done = subprocess.run([*self.daemon.prefix, self.daemon.program, "run", self.argument, "--until-drained", *self.options], cwd=INPUT,
                              env=os.environ | variables | self.variables(), capture_output=True, encoding="utf-8", timeout=240, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)

    def write_jobs(self, sinks_enabled):
        for name, text in self.jobs.items():
            (INPUT / name).write_text(text if sinks_enabled else re.sub(r"(?m)^\[sinks?\b.*", r"\g<0>\nenabled = false", text), encoding="utf-8")

    def finish(self):
        self.add(3)
        self.run_job()
        return json.loads(ARRIVAL.sub("*", json.dumps(self.output())))

    def record(self):
        clock = WallClock(self.daemon)

        def run(minute, sinks_enabled):
            clock.set(RECORDED_AT + 60 * minute - int(time.time()))
            self.write_jobs(sinks_enabled)
            self.run_job()

        self.add(0)
        run(0, sinks_enabled=True)
        self.add(1)
        run(1, sinks_enabled=False)
        uncommitted = shutil.copytree(self.home, self.daemon.root / "uncommitted")
        run(2, sinks_enabled=True)
        shutil.rmtree(self.home)
        shutil.move(uncommitted, self.home)
        self.add(2)
        run(3, sinks_enabled=False)
        self.write_jobs(sinks_enabled=True)
        pack(self.release / self.archive, INPUT, *self.jobs, *(path.name for path in INPUT.glob("out")), data=self.home.name)
        self.daemon.prefix = []
        self.freeze(input=self.save_input(), target=self.dump(), output=self.finish())

    def restore(self):
        frozen = self.thaw()
        self.unpack(self.archive, INPUT)
        self.restore_input(frozen["input"])
        self.load(frozen["target"])
        return frozen

    def test_continues_with_the_released_names_types_and_values(self):
        frozen = self.restore()
        self.assertEqual(self.finish(), frozen["output"])


def log_job(sink):
    return f"""edition = 3
[sources.app]
plugin = "file_source"
paths = ["app.log"]
[sources.web]
plugin = "file_source"
paths = ["web.log"]
transforms = [{{ type = "parse_access_log" }}]
[sink]
{sink}
"""


class LogJob(StagedJob):
    """Reads a log of text and JSON, and an access log that it parses. Each stage adds ROWS lines to each."""

    ROWS = 20  # enough for a row block
    NUMBERS = list(range(4 * ROWS))

    def lines(self, n):
        return {"app.log": f'{{"message": "line {n}", "level": "warn", "user": {{"id": {n}}}}}' if n % 10 == 9 else f"line {n}",
                "web.log": f'192.0.2.1 - ann [03/Feb/2024:01:{n // 60:02}:{n % 60:02} +0530] "GET /caf\\xC3\\xA9 HTTP/1.1" 200 {n} "-" "curl/8"'}

    def add(self, stage):
        """Before the last stage, the files are rotated by copying, so the source knows them although their inodes are new."""
        for path in INPUT.glob("*.log") if stage == 3 else ():
            shutil.copyfile(path, path.with_suffix(".log.1"))
            path.unlink()
        for number in range(stage * self.ROWS, (stage + 1) * self.ROWS):
            for name, line in self.lines(number).items():
                with (INPUT / name).open("a", encoding="utf-8") as file:
                    print(line, file=file)

    def assert_each_line_once(self, messages, sizes):
        """`messages` has the field `message` of app.log's events, and `sizes` the field `bytes` of web.log's."""
        self.assertCountEqual(messages, [f"line {n}" for n in self.NUMBERS])
        self.assertCountEqual(map(int, sizes), self.NUMBERS)
