# SPDX-License-Identifier: Apache-2.0
"""The base of every sample: `record` runs a release and freezes what it stored, and the tests give that to the current build."""
import contextlib
import importlib
import json
import lzma
import os
import unittest
from pathlib import Path

from tests.support import catalogue

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]

# Keeps a source slow enough to be paused in the middle of its input.
SLOW = "rate_limit.records_per_second = 2\nbatching.max_records = 1"


def rows(first, end):
    return [{"id": n, "text": f"Zürich {n}"} for n in range(first, end)]


def releases():
    return sorted({path.parent for path in HERE.glob("*/*.json*")})


def module_of(system):
    return importlib.import_module(f"tests.compat.states.{system}_samples")


def cases_of(system, release):
    """The system's samples, bound to the folder of one release."""
    return [type(f"{case.__name__}_{release.name}", (case,), {"release": release, "__module__": case.__module__})
            for case in vars(module_of(system)).values() if isinstance(case, type) and issubclass(case, Sample) and "file" in vars(case)]


def run(system, build, cases, prefix):
    """Starts the system's server and runs the methods of the cases whose names start with `prefix`. Returns whether all passed."""
    loader = unittest.TestLoader()
    loader.testMethodPrefix = prefix
    catalogue.Case.build = build.resolve()
    adapter = system.removesuffix("_mirror")
    with catalogue.serve(adapter, build) if getattr(module_of(system), "USES_ADAPTER", False) else contextlib.nullcontext():
        result = unittest.TextTestRunner(verbosity=2).run(unittest.TestSuite(map(loader.loadTestsFromTestCase, cases)))
    return result.wasSuccessful() and result.testsRun > 0


def pack(archive, root, *folders, data="data"):
    """Archives the data directory of a stopped daemon, or a folder of such directories, and these folders beside it."""
    skipped = [f"--exclude={data}/{job}{name}" for job in ("", "*/") for name in ("plugins", "reserve", "LOCK")]
    catalogue.run("tar", "--create", "--xz", "--sparse", "--owner=0", "--group=0", "--numeric-owner", "--sort=name", *skipped,
                  "--file", archive, "--directory", root, data, *folders)


class Sample(catalogue.Case):
    """Each method has a new daemon that is not started yet, and a unique `target` for its database or index."""

    name = "frozen"  # the connector key, which is part of many stored names
    file: str
    release: Path

    def setUp(self):
        self.maxDiff = None
        self.target = "t" + os.urandom(6).hex()
        self.daemon = self.enterContext(catalogue.CaseDaemon(self.build, {}))

    def start_daemon(self):
        self.daemon.start()
        self.addCleanup(self.check_no_crash)

    def stop_daemon(self):
        self.daemon.process.terminate()
        self.assertEqual(self.daemon.process.wait(60), 0, self.daemon.latest_log())

    def open(self, file, mode):
        return (lzma.open if file.endswith(".xz") else open)(self.release / file, mode, encoding="utf-8")

    def freeze(self, **parts):
        with self.open(self.file, "wt") as output:
            print(json.dumps(parts, indent=1, ensure_ascii=False), file=output)

    def thaw(self, file=None):
        with self.open(file or self.file, "rt") as frozen:
            return json.load(frozen)

    def unpack(self, archive, folder=None):
        catalogue.run("tar", "--extract", "--no-same-owner", "--file", self.release / archive, "--directory", folder or self.daemon.root)

    def pause(self, key=None):
        key = key or self.name
        self.daemon.command("connector", "pause", key)
        self.wait(lambda: self.daemon.status(key)["state"] == "paused", "the pause")

    def warnings(self, key=None):
        return [condition for condition in self.daemon.status(key or self.name)["conditions"] if condition["severity"] != "info"]

    def topic_ends(self):
        """The next offset in the first partition of each topic of the stream `test`."""
        return {topic["name"]: topic["partitions"][0]["next_offset"] for topic in self.daemon.get("topics")["topics"] if topic["name"].startswith("test/")}


class SourceSample(Sample):
    """The tests start with an empty log, so it must end up with exactly the records that the release had not read."""

    def setUp(self):
        super().setUp()
        self.start_daemon()

    def row(self, record):
        return json.loads(record["payload"])

    def read(self):
        return [self.row(record) for record in self.daemon.consume()]

    def state_after(self, count):
        """Pauses the source once it has read `count` records, and returns the output of `sluice state show`."""
        self.wait(lambda: self.progress() >= count, f"{count} records")
        self.pause()
        return json.loads(self.daemon.command("state", "show", self.name, "--json"))

    def resume_from(self, state, settings):
        # A connector cannot be created paused. This one holds the key, and reads and stores nothing.
        self.daemon.define(self.name, "file_source", {"paths": [f"{self.daemon.root}/none/*/none"], "split_by_folder": True})
        self.wait_until_running()
        self.pause()
        self.connect(settings)
        self.wait(lambda: self.status()["state"] == "paused", "the paused source")
        self.daemon.command("state", "import", self.name, stdin=json.dumps(state))
        self.daemon.command("connector", "resume", self.name)

    def expect_exactly(self, expected, may_warn=()):
        """Also checks the count after a pause, which waits for the batches in flight."""
        self.expect(expected)
        self.pause()
        self.assertCountEqual(self.read(), expected)
        self.assertEqual(self.dead_lettered(), 0)
        self.assertEqual([warning for warning in self.warnings() if warning["code"] not in may_warn], [])


class SinkSample(Sample):
    """The release delivers `log-early.tar.xz`. The tests open `log.tar.xz`, which is the same log with more records.

    Neither log has a committed offset. That is the state after a crash between a write and its commit, so only what the sink stored at
    its destination prevents duplicates.
    """

    EARLY, ALL = rows(0, 6), rows(0, 10)
    DATA, CHANGES = 'topic = "data"', 'topic_pattern = "public.*"'

    def deliver(self, settings, topics=DATA, early=False, restore=False):
        """Runs the sink until it has committed the whole log."""
        stage = "log-early" if early else "log"
        self.unpack(f"{stage}.tar.xz")
        if restore:
            self.daemon.command("restore", "--in-place")
        self.start_daemon()
        self.daemon.define(self.name, self.plugin, settings, 'batching.flush_interval = "0s"' if self.plugin == "s3_sink" else "", topics)
        total = self.thaw("log.json")[stage]["data" if topics == self.DATA else "changes"]
        self.wait(lambda: self.progress() >= total, f"{total} committed records")
        self.assertEqual((self.progress(), self.dead_lettered()), (total, 0))

    def assert_mirrored(self, read):
        """`read(table, columns)` returns the target's rows as lists. They must equal the source database after the last event."""
        for table, source in self.thaw("log.json")["tables"].items():
            self.assertCountEqual(read(table, list(source[0])), [list(row.values()) for row in source], table)
