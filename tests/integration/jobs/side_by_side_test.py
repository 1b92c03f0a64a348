# SPDX-License-Identifier: Apache-2.0
"""Jobs share a machine without edits to their ports, and commands reach the job that they name."""
import contextlib
import socket
import tempfile
import unittest
from pathlib import Path

from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

JOB = """[source]
plugin = "random_source"
rate = 1
[sink]
plugin = "null_sink"
transforms = [{ type = "add_fields", fields = { "$key" = "k" } }]
"""
ONE_OFF = ("--until-drained", "--idle-seconds", "600")


class Job(Daemon):
    """Has no sluice.toml of the test kit. Its commands run in its directory."""

    def __init__(self, root, file, data):
        super().__init__(BUILD, root=root)
        self.cwd, self.config, self.data, self.log_path = self.root, Path(file), self.root / data, self.root / f"{file}.log"
        self.option = ["--config", file]

    def write_config(self, *_):
        pass

    def command_line(self, *words):
        return [self.program, *words, *self.option]


class SideBySide(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        with contextlib.suppress(OSError):  # another program has the default port already
            self.enterContext(socket.create_server(("127.0.0.1", 8090)))

    def job_file(self, name, text=JOB):
        job = Job(self.root, f"{name}.toml", f"sluice-data/{name}")
        self.addCleanup(job.kill)
        job.write(f"{name}.toml", text)
        return job

    def initialized(self, name):
        job = Job(self.root / name, "sluice.toml", "data")
        self.addCleanup(job.kill)
        job.option = []
        job.cli("init", "--source", "random", "--sink", "null")
        return job

    def assert_run_together(self, first, second, *arguments):
        for job in first, second:
            job.start(*arguments).wait_for_log(f"127.0.0.1:8090 is in use, so this job listens on port {job.port()}")
        first.cli("topic", "create", "only/first")
        for job in first, second:
            (job.data / "sluice.sock").unlink(missing_ok=True)  # as when its path is too long
            self.assertEqual("only/first" in job.cli("topic", "list"), job is first)
        self.assertRegex(second.cli("doctor"), f"port +ok .* {second.port()}")
        self.assertIn("storage.locked", second.cli("run", *arguments, code=7))
        second.stop()
        self.assertIn(f"no daemon runs on {second.data}", second.cli("status", code=4))

    def test_job_files(self):
        self.assert_run_together(self.job_file("a"), self.job_file("b"))

    def test_one_off_job_files(self):
        self.assert_run_together(self.job_file("a"), self.job_file("b"), *ONE_OFF)

    def test_one_off_directories(self):
        self.assert_run_together(self.initialized("a"), self.initialized("b"), *ONE_OFF)

    def test_a_daemon_insists_on_the_address_that_it_names(self):
        for job in self.initialized("a"), self.job_file("b", JOB + '[daemon.http]\naddress = "127.0.0.1:8090"\n'):
            for command in "run", "doctor":
                self.assertIn("http.address_in_use", job.cli(command, code=1))

    def test_commands_take_a_job_file_or_name_those_that_exist(self):
        job = self.job_file("orders")
        self.job_file("items")
        job.write("in.jsonl", "{}\n")
        job.write("cases.toml", 'connector = "orders_sink"\n[[cases]]\nname = "keeps"\ninput = "{}"\nexpect = ["{}"]\n')
        self.assertIn("will take a free port", job.cli("doctor"))
        self.assertIn(f"`sluice run {job.root}/orders.toml`", job.cli("status", code=4))
        job.start()
        wait_for(lambda: job.serving(["orders_source", "orders_sink"]), "both ends")
        commands = ["status", "reload", "preview orders_sink --input in.jsonl", "test cases.toml", "backup saved"]
        for command in [*commands, "why orders_sink", "plugin list"]:
            job.cli(*command.split())
        job.write("orders.toml", JOB + "unknown = 1\n")
        job.cli("reload", code=5)
        self.assertIn("Run these commands with --config orders.toml", job.cli("status", code=1))
        job.option = []
        self.assertIn("orders_sink (sink)", job.cli("why", "orders"))
        for command in [*commands, "mirror verify other_source other_sink", "run", "check"]:
            self.assertIn("name a job file with --config: items.toml, orders.toml", job.cli(*command.split(), code=5))

    def test_commands_find_the_only_job_file_of_their_directory(self):
        job = self.job_file("orders", JOB + '[sinks.eu_copy]\nplugin = "null_sink"\n')
        job.option, keys = [], ["orders_source", "orders_eu_copy", "orders_sink"]
        job.write("pyproject.toml", '[project]\nname = "other"\n')
        self.assertIn("3 valid connector(s)", job.cli("check"))
        self.assertIn("cannot be read", job.cli("check", "--config", "sluice.toml", code=5))
        job.start()
        wait_for(lambda: job.serving(keys), "all ends")
        for command in "status", "reload", "backup saved":
            job.cli(*command.split())
        self.assertEqual([why["key"] for why in job.run_json("why", "orders")["connectors"]], keys)
        self.assertEqual(job.cli("why", "orders").count(" is running"), 3)
        self.assertIn("pipeline.connector_not_found", job.cli("why", "orders_eu", code=1))

    def test_a_job_below_a_daemons_file_is_not_run_by_itself(self):
        job = Job(self.root, "sluice.toml", "data")
        job.write("sluice.toml", "")
        job.write("connectors.d/orders.toml", JOB)
        job.option, job.cwd = [], self.root / "connectors.d"
        self.assertIn("name a job file with --config: orders.toml", job.cli("run", code=5))


if __name__ == "__main__":
    main()
