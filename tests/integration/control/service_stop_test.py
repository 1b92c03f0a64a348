# SPDX-License-Identifier: Apache-2.0
"""A stop signal that reaches every process of the service, as systemd's default KillMode sends it, repeats no record."""
import contextlib
import os
import signal
import subprocess
import threading
import unittest
from pathlib import Path

from tests.integration.python.job import has_ended, python_daemon
from tests.support.command_line import PROGRAM, SOURCE, main
from tests.support.connector_files import job_section
from tests.support.quiet_server import QuietHandler, QuietServer
from tests.support.waiting import wait_for

POSTER = '''import urllib.request, sluice

class PosterSettings(sluice.Settings):
    url: str = sluice.setting("URL.")

class Poster(sluice.ChunkedSink[PosterSettings]):
    """Posts records."""

    def push(self, batch, records):
        for record in records:
            urllib.request.urlopen(self.settings.url, record.payload).read()
'''
POSTING_STEP = '''import urllib.request

def transform(record, settings):
    urllib.request.urlopen(settings["url"], b"step").read()
    return record
'''
# Ends a program and a forked child with each signal, and notes their exit codes.
END_CHILDREN = '''import multiprocessing, os, pathlib, signal, subprocess, time

def end_children(path):
    codes = []
    for number in (signal.SIGTERM, signal.SIGHUP):
        program = subprocess.Popen(["sleep", "30"])
        program.send_signal(number)
        forked = multiprocessing.get_context("fork").Process(target=time.sleep, args=(30,))
        forked.start()
        os.kill(forked.pid, number)
        forked.join()
        codes += [program.wait(), forked.exitcode]
    pathlib.Path(path).write_text(str(codes))
'''


def descendants(pid):
    found = []
    for task in Path(f"/proc/{pid}/task").glob("*/children"):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            for child in map(int, task.read_text().split()):
                found += [child, *descendants(child)]
    return found


def working_children(pid):
    """Maps the processes of connectors and steps to their commands. Other children, such as a plugin's probe, end by themselves."""
    found = {}
    for child in descendants(pid):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            words = Path(f"/proc/{child}/cmdline").read_text().split("\0")
            if "--serve" in words or any(word.endswith("/step.py") for word in words):
                found[child] = words
    return found


def has_signal(pid, signal_set, number):
    fields = dict(line.split(":", 1) for line in Path(f"/proc/{pid}/status").read_text().splitlines())
    return int(fields[signal_set], 16) >> (number - 1) & 1


def signal_and_wait(pids, number):
    """Returns once each process has taken the signal."""
    for pid in pids:
        os.kill(pid, number)
        wait_for(lambda: has_ended(pid) or not has_signal(pid, "ShdPnd", number), "the signal's delivery", tolerate=(FileNotFoundError, ProcessLookupError))


class ServiceStop(unittest.TestCase):
    def receiver(self):
        """Returns a URL, the bodies that it has received, and an event that lets it respond."""
        bodies, gate = [], threading.Event()

        class Handler(QuietHandler):
            def do_POST(self):
                bodies.append(self.read_body().decode())
                gate.wait()
                self.answer(200)

        server = QuietServer(Handler)
        self.addCleanup(server.stop)
        self.addCleanup(gate.set)
        return server.url, bodies, gate

    def job(self, sink, settings="", **source):
        daemon = self.enterContext(python_daemon({"job": job_section("source", "file_source", paths=["../in.log"], **source) + sink}, settings))
        daemon.write("plugins/poster.py", POSTER)
        daemon.write("in.log", '{"id":1}\n')
        return daemon

    def assert_stop_commits_the_batch(self, daemon, bodies, gate, number):
        daemon.start()
        wait_for(lambda: bodies, "the first request")
        children = working_children(daemon.process.pid)
        self.assertTrue(children)
        all_children = descendants(daemon.process.pid)
        signal_and_wait([*children, daemon.process.pid], number)
        self.assertEqual([command for pid, command in children.items() if has_ended(pid)], [], daemon.log())
        wait_for(lambda: daemon.http("GET", "/ready")[0] == 503, "the start of the shutdown")
        gate.set()
        self.assertEqual(daemon.process.wait(90), 0, daemon.log())
        wait_for(lambda: all(map(has_ended, all_children)), "the end of the daemon's children")
        self.assertIn("1 delivered", daemon.cli("run", "--until-drained", "--strict"))
        self.assertEqual(len(bodies), 1)

    def test_the_unit_signals_only_the_daemon(self):
        self.assertIn("KillMode=mixed", (SOURCE / "packaging/sluice.service.in").read_text().splitlines())

    def test_a_plugin_process_finishes_its_write(self):
        for number in (signal.SIGTERM, signal.SIGINT):
            for plugin in ("poster", "http_sink"):
                with self.subTest(plugin, signal=number.name):
                    url, bodies, gate = self.receiver()
                    daemon = self.job(job_section("sink", plugin, url=url, isolation="process"))
                    self.assert_stop_commits_the_batch(daemon, bodies, gate, number)

    def test_transform_processes_finish_their_batch(self):
        """The steps are the source's. A sink's steps run ahead of its writes, so they can see a record again after a stop."""
        for number in (signal.SIGTERM, signal.SIGINT):
            with self.subTest(number.name):
                url, bodies, gate = self.receiver()
                steps = [{"type": "jq", "program": "{n: [.id] | add}"}, {"type": "python", "script": "../step.py", "timeout": "2m", "settings": {"url": url}}]
                daemon = self.job(job_section("sink", "null_sink"), transforms=steps)
                daemon.write("step.py", POSTING_STEP)
                self.assert_stop_commits_the_batch(daemon, bodies, gate, number)

    def test_a_draining_daemon_is_alive_and_not_ready(self):
        url, bodies, gate = self.receiver()
        daemon = self.job(job_section("sink", "http_sink", url=url)).start()
        wait_for(lambda: bodies, "the first request")
        daemon.process.send_signal(signal.SIGTERM)
        wait_for(lambda: daemon.http("GET", "/ready")[0] == 503, "the end of readiness", 20)
        self.assertIn("the daemon is shutting down", daemon.http("GET", "/ready")[2])
        self.assertEqual(daemon.http("GET", "/health")[0], 200)
        gate.set()
        self.assertEqual(daemon.process.wait(90), 0, daemon.log())

    def test_the_daemon_ends_a_plugin_that_hangs(self):
        url, bodies, _ = self.receiver()
        daemon = self.job(job_section("sink", "poster", url=url), 'shutdown_deadline = "2s"').start()
        wait_for(lambda: bodies, "the first request")
        children = descendants(daemon.process.pid)
        signal_and_wait([*children, daemon.process.pid], signal.SIGTERM)
        daemon.process.wait(90)
        wait_for(lambda: all(map(has_ended, children)), "the end of the daemon's children")

    def test_a_plugin_and_a_step_can_end_their_own_children(self):
        daemon = self.job(job_section("sink", "parent", transforms=[{"type": "python", "script": "../step.py", "timeout": "3m"}]))
        daemon.write("step.py", f"{END_CHILDREN}\ndef transform(record):\n    end_children('{daemon.root}/step')\n    return record\n")
        daemon.write("plugins/parent.py", f"{END_CHILDREN}\nimport sluice\nclass Parent(sluice.ChunkedSink):\n"
                                          f"    def push(self, batch, records):\n        end_children('{daemon.root}/plugin')\n")
        daemon.cli("run", "--until-drained", "--strict")
        self.assertEqual([daemon.read("step"), daemon.read("plugin")], ["[-15, -15, -1, -1]"] * 2)

    def test_a_native_plugin_has_no_ignored_or_blocked_signal_to_pass_on(self):
        url, bodies, _ = self.receiver()
        daemon = self.job(job_section("sink", "http_sink", url=url, isolation="process")).start()
        wait_for(lambda: bodies, "the first request")
        (host,) = descendants(daemon.process.pid)
        for number in (signal.SIGTERM, signal.SIGINT):
            self.assertEqual([has_signal(host, name, number) for name in ("SigIgn", "SigBlk", "SigCgt")], [0, 0, 1])

    def test_a_child_copy_takes_a_forwarded_signal_for_the_same_request(self):
        root = self.job("").root
        (root / "plugins/ledger.py").write_text((SOURCE / "tests/integration/copy/plugins/ledger.py").read_text())
        (root / "in").mkdir()
        for name, text in {"in/a.csv": "id,name\n1,x\n", "in/b.csv": "sku,units,price\ny,2,3\n", "gate": ""}.items():
            (root / name).write_text(text)
        command = [PROGRAM, "copy", "--plugin-path", "plugins", "in", "ledger://ann:open%2F${sesame}@127.0.0.1/shop", "--append"]
        options = {"cwd": root, "env": os.environ | {"LEDGER": str(root), "XDG_STATE_HOME": str(root / ".state")}, "text": True}
        copy = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, **options))
        self.addCleanup(copy.kill)
        wait_for((root / "a").exists, "the first table's write")
        child, *others = descendants(copy.pid)
        signal_and_wait([child, *others, copy.pid], signal.SIGTERM)
        (root / "gate").unlink()
        said = copy.communicate(timeout=90)[0]
        self.assertIn("the copy has stopped before its end", said)
        self.assertNotIn("a second SIGTERM", said)


if __name__ == "__main__":
    main()
