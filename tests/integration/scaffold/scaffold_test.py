# SPDX-License-Identifier: Apache-2.0
"""A connector from `sluice new` to a running daemon, by the commands that it prints, against an installation alone.

Usage: scaffold_test.py BUILD            installs BUILD to an empty prefix first
       scaffold_test.py --prefix PREFIX  uses what is installed there

Works in an empty folder with an empty HOME and an environment of its own. An SDK with sanitizers goes with one compiler, any other with clang
19, gcc 12 and the default gcc.
"""
import contextlib
import glob
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from tests.support import installation
from tests.support.ports import reserve_port
from tests.support.waiting import happens_within

TESTS_MIN = 8
COMMAND_TIMEOUT_S = 600
START_TIMEOUT_S = 60
CONNECTORS = [("sink", "demo", "Demo", "pot"), ("source", "demo_src", "DemoSrc", "item 3")]


class Failed(Exception):
    pass


def check(condition, text):
    if not condition:
        raise Failed(text)


class World:
    """One empty folder and one empty HOME."""

    def __init__(self, root, prefix, compiler):
        self.folder, home = os.path.join(root, "work"), os.path.join(root, "home")
        os.makedirs(self.folder)
        os.makedirs(home)
        self.program = os.path.join(prefix, "bin/sluice")
        self.environment = {"PATH": "/usr/local/bin:/usr/bin:/bin", "HOME": home, "LANG": "C.UTF-8", "CXX": compiler,
                            "CMAKE_BUILD_PARALLEL_LEVEL": "2", "SLUICE__HTTP__ADDRESS": "127.0.0.1:0"}

    def run(self, command, expected=0):
        done = subprocess.run(["bash", "-c", command], cwd=self.folder, env=self.environment, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=COMMAND_TIMEOUT_S, text=True)
        check(done.returncode == expected, f"`{command}` left with {done.returncode}, not {expected}:\n{done.stdout}")
        return done.stdout

    def scaffold(self, kind, name):
        """The printed commands."""
        out = self.run(f"{self.program} new {kind} {name}")
        commands = re.findall(r"^  (\S.*)$", out, re.MULTILINE)
        check(len(commands) == 5, f"five commands expected, printed was:\n{out}")
        refused = self.run(f"{self.program} new {kind} {name}", expected=1)
        check("already exists" in refused, f"an existing folder must be refused, printed was:\n{refused}")
        return commands

    def check_names(self, name, type_name):
        """No name of ours is left but the SDK's."""
        for path in glob.glob(os.path.join(self.folder, name, "**"), recursive=True, include_hidden=True):
            shown = os.path.relpath(path, self.folder)
            check("template" not in shown, f"{shown} is still named after the template")
            if os.path.isfile(path) and os.path.basename(path) != "LICENSE":
                found = re.search(r".*(_template|Template).*", open(path, encoding="utf-8").read())
                check(not found, f"{shown} still names the template: {found and found.group(0)}")
        check(os.path.isfile(os.path.join(self.folder, name, "src", f"{name}.cpp")), f"src/{name}.cpp is missing")
        check(f"class {type_name} " in open(os.path.join(self.folder, name, "src", f"{name}.cpp"), encoding="utf-8").read(), "no class")

    def check_example(self, stand_in, run, name, last_item):
        """The example job moves its items, which the daemon or the stand-in API prints."""
        port, job, log = str(reserve_port()), Path(self.folder, name, "example/demo.toml"), Path(self.folder, f"{name}.log")
        job.write_text(job.read_text().replace(":8091", f":{port}"))
        with log.open("a") as output, contextlib.ExitStack() as stack:
            def start(command):
                process = stack.enter_context(subprocess.Popen(["bash", "-c", "exec " + command], cwd=self.folder, env=self.environment,
                                                               stdin=subprocess.DEVNULL, stdout=output, stderr=output))
                stack.callback(process.kill)
                return process

            start(stand_in.removesuffix("&").replace("--port 8091", f"--port {port}"))
            daemon = start(run)
            check(happens_within(lambda: f'"{last_item}' in log.read_text(), START_TIMEOUT_S), f"{last_item} did not arrive:\n{log.read_text()}")
            daemon.send_signal(signal.SIGTERM)
            check(daemon.wait(60) == 0, f"the daemon left with {daemon.returncode}:\n{log.read_text()}")


def tests_passed(output):
    return int(re.search(r"100% tests passed(?:, 0 tests failed)? out of (\d+)", output).group(1))


def follow(root, prefix, compiler, connector):
    kind, name, type_name, last_item = connector
    started = time.monotonic()
    world = World(root, prefix, compiler)
    configure, build, test, stand_in, run = world.scaffold(kind, name)
    world.check_names(name, type_name)
    world.run(configure)
    world.run(build)
    tested = world.run(test)
    count = tests_passed(tested)
    check(count >= TESTS_MIN, f"{count} tests, at least {TESTS_MIN} are expected")
    inspected = world.run(f"{world.program} plugin inspect {name}/build/{name}.so")
    check(f"{kind} {name} 0.1.0" in inspected, f"`plugin inspect` does not tell of it:\n{inspected}")
    world.check_example(stand_in, run, name, last_item)
    print(f"scaffold: {kind} {name} with {compiler}: {count} tests, the example runs; {(time.monotonic() - started) / 60:.1f} min",
          flush=True)


def installed(arguments, scratch):
    """The prefix and the compilers that its SDK goes with."""
    compilers = ["clang++-19", "g++-12", "g++"]
    if arguments[0] == "--prefix":
        return os.path.abspath(arguments[1]), compilers
    prefix = os.path.join(scratch, "prefix")
    only = installation.install(arguments[0], prefix)
    return prefix, [only] if only else compilers


def main():
    started = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="sluice-scaffold-") as scratch:
        prefix, compilers = installed(sys.argv[1:], scratch)
        try:
            for compiler in compilers:
                for connector in CONNECTORS:
                    follow(os.path.join(scratch, f"{os.path.basename(compiler)}_{connector[1]}"), prefix, compiler, connector)
        except Failed as failed:
            print(f"scaffold: FAILED: {failed}")
            return 1
    print(f"scaffold: {len(compilers)} compilers, {len(CONNECTORS)} connectors each, {(time.monotonic() - started) / 60:.1f} min")
    return 0


if __name__ == "__main__":
    sys.exit(main())
