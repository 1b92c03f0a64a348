#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Runs CI's queue in a small repository. Needs .ci in PYTHONPATH."""
import contextlib
import io
import os
import subprocess
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import order
import pool
import record
from changes import Inputs
from ctest import Test
from suites import Check


def git(*arguments):
    subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@localhost", *arguments], check=True, stdout=subprocess.DEVNULL)


def check(name, script="true", timeout=60, **fields):
    """Notes its name and its seed in build/ran, and depends on the connector of its name."""
    command = ["sh", "-c", f"echo {name} $SLUICE_TEST_SEED >>build/ran; {script}"]
    return Check(name, inputs=Inputs(patterns=frozenset({f"connectors/{name}"})), command=Test(command, timeout=timeout), **fields)


class Repository(unittest.TestCase):
    def setUp(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "project/build").mkdir(parents=True)
        self.enterContext(contextlib.chdir(folder / "project"))
        self.enterContext(mock.patch.dict(os.environ, {"PATH": os.environ["PATH"], "XDG_CACHE_HOME": str(folder / "cache")}, clear=True))
        self.output = self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        git("init", "--quiet", "--initial-branch=main")
        self.commit({".gitignore": "build/", "VERSION": "1.0\n", ".ci/passed.tsv": "", "CHANGELOG.md": "# Changelog\n\n## 1.0 (unreleased)\n"})
        self.checks = [check("a"), check("b"), check("c")]

    def commit(self, files):
        for name, text in files.items():
            Path(name).parent.mkdir(parents=True, exist_ok=True)
            Path(name).write_text(text)
        git("add", "--all")
        git("commit", "--quiet", "--message", "change")

    def queue(self):
        return order.queue(self.checks, record.histories([record.TRACKED, record.journal()]))

    def due(self):
        return [entry.check.name for entry in self.queue() if entry.is_due]

    def run_queue(self, seconds=600, slots=1, seed=""):
        """Returns the seed of each check that started, in their order."""
        Path("build/ran").write_text("")
        with mock.patch.dict(os.environ, SLUICE_TEST_SEED=seed):
            pool.Pool(seconds, slots).run(self.queue())
        return dict(line.split() for line in Path("build/ran").read_text().splitlines())

    def note_pass(self, name, time="2020", seconds=1):
        record.append(record.Result(name, True, record.clean_commit(), time, 1, seconds))


class Order(Repository):
    def test_a_failed_check_runs_first_with_its_seed_and_does_not_stop_the_others(self):
        self.checks[1] = check("b", "test -e fixed")
        first = self.run_queue()
        self.assertEqual(list(first), ["a", "b", "c"])
        self.assertEqual(self.due(), ["b"])
        self.commit({"connectors/a/sink.cpp": "", "fixed": ""})
        second = self.run_queue()
        self.assertEqual(list(second), ["b", "a", "c"])
        self.assertEqual(second["b"], first["b"])
        self.assertNotEqual((second["a"], second["c"]), (first["a"], first["c"]))
        self.assertEqual(self.due(), [])

    def test_a_failure_ends_only_when_its_seed_passes_on_a_later_commit(self):
        self.checks = [check("a", "test -e build/luck")]
        for seed in "12":
            self.run_queue(seed=seed)
        Path("build/luck").touch()
        self.assertEqual(self.run_queue(), {"a": "1"})
        self.commit({"fix": ""})
        self.run_queue(seed="3")
        self.assertEqual([self.run_queue(), self.due(), self.run_queue(), self.due()], [{"a": "1"}, ["a"], {"a": "2"}, []])

    def test_a_change_to_a_connector_makes_only_its_checks_due(self):
        self.run_queue()
        self.commit({"connectors/b/README.md": "", "runtime/daemon.cpp": ""})
        self.assertEqual(self.due(), [])
        self.commit({"connectors/b/sink.cpp": ""})
        self.assertEqual(self.due(), ["b"])
        self.run_queue()
        git("rm", "--quiet", "connectors/b/sink.cpp")
        self.assertEqual(self.due(), ["b"])

    def test_changed_checks_run_before_the_oldest(self):
        for name, time in (("a", "2021"), ("b", "2020"), ("c", "2022")):
            self.note_pass(name, time)
        self.checks.append(check("new"))
        self.commit({"connectors/c/sink.cpp": "", "connectors/new/sink.cpp": ""})
        self.assertEqual(list(self.run_queue()), ["c", "new", "b", "a"])

    def test_a_run_continues_with_the_checks_that_did_not_fit(self):
        for name, seconds in (("a", 1), ("b", 1000), ("c", 1)):
            self.note_pass(name, seconds=seconds)
        self.assertEqual(list(self.run_queue(seconds=600)), ["a", "c"])
        self.assertEqual(list(self.run_queue(seconds=2000)), ["b", "a", "c"])
        self.assertEqual(self.run_queue(seconds=0), {})

    def test_a_mutation_is_due_only_for_its_file_and_the_test_that_detects_it(self):
        self.checks = [check("a", "echo detected by tests/log_test.cpp", is_mutation=True), check("b")]
        self.run_queue()
        self.commit({"VERSION": "1.1\n", "tests/other_test.cpp": ""})
        self.assertEqual(self.due(), ["b"])
        self.commit({"tests/log_test.cpp": ""})
        self.assertEqual(self.due(), ["a", "b"])


class Record(Repository):
    def test_a_pass_on_a_dirty_tree_does_not_count(self):
        for file in ("untracked", ".gitignore"):
            Path(file).write_text("build/\nother")
            self.assertEqual(list(self.run_queue()), ["a", "b", "c"])
            git("stash", "--quiet", "--include-untracked")
            self.assertEqual(self.due(), ["a", "b", "c"], file)

    def test_no_pass_counts_once_the_tree_has_changed_during_a_run(self):
        self.checks[1:] = [check("b", "touch edit"), check("c", "rm edit")]
        self.run_queue()
        self.assertEqual(self.due(), ["b", "c"])

    def test_a_pass_on_another_branch_does_not_count(self):
        git("switch", "--quiet", "--create", "other")
        self.commit({"file": ""})
        self.run_queue()
        git("switch", "--quiet", "main")
        self.assertEqual(self.due(), ["a", "b", "c"])

    def test_a_pass_on_a_merged_branch_does_not_hide_a_failure(self):
        self.checks = [check("a", "test ! -e fault")]
        git("branch", "other")
        for branch, file in (("main", "fault"), ("other", "harmless")):
            git("switch", "--quiet", branch)
            self.commit({file: ""})
            self.run_queue(seed="1")
        for first, second in (("main", "other"), ("other", "main")):
            git("switch", "--quiet", "--detach", first)
            git("merge", "--quiet", "--no-edit", second)
            self.assertEqual([entry.state for entry in self.queue()], [order.State.FAILED])

    def test_the_tracked_file_keeps_passes_and_failures_without_the_cache(self):
        self.checks[2] = check("c", "test ! -e fault")
        self.run_queue()
        self.commit({"fault": ""})
        self.run_queue()
        with record.journal().open("a") as file:
            file.write("a\tfailed\t")
        before = self.queue()
        record.merge(["a", "b", "c"])
        record.journal().unlink()
        self.assertEqual(self.queue(), before)
        self.assertEqual([(result.check, result.passed) for result in record.read(record.TRACKED)], [("a", True), ("b", True), ("c", True), ("c", False)])

    def test_a_release_needs_a_recorded_pass_of_every_check_in_its_version(self):
        self.run_queue()
        self.commit({"VERSION": "1.1\n", "CHANGELOG.md": "# Changelog\n\n## 1.1 (unreleased)\n\n## 1.0\n"})
        record.merge(["a", "b", "c"])
        self.assertEqual(order.release_blockers(self.checks), [])
        self.commit({"CHANGELOG.md": "# Changelog\n\n## 1.1\n\n## 1.0\n"})
        self.run_queue()
        self.assertEqual(order.release_blockers(self.checks), ["a", "b", "c"])
        record.merge(["a", "b", "c"])
        self.assertEqual(order.release_blockers(self.checks), [])
        self.commit({})
        git("clone", "--quiet", "--depth=1", Path.cwd().as_uri(), "../shallow")
        with contextlib.chdir("../shallow"):
            self.assertEqual(order.release_blockers([*self.checks, check("d")]), ["d"])


class Running(Repository):
    def test_checks_overlap_but_serial_ones_do_not(self):
        self.checks = [check("a", "mkdir build/serial && until test -e build/c; do sleep 0.01; done && rmdir build/serial", is_serial=True),
                       check("b", "mkdir build/serial", is_serial=True), check("c", "until test -e build/serial; do sleep 0.01; done; touch build/c")]
        self.assertEqual(list(self.run_queue(slots=3))[2], "b")
        self.assertEqual(self.due(), [])

    def test_an_installer_runs_once_and_its_failure_fails_its_checks(self):
        self.checks = [check(name, setup=("echo >>build/installs; false",)) for name in "ab"] + [check("c")]
        self.assertEqual(list(self.run_queue(slots=3)), ["c"])
        self.assertEqual(Path("build/installs").read_text(), "\n")
        self.assertEqual([entry.state for entry in self.queue()], [order.State.FAILED, order.State.FAILED, order.State.PASSED])

    def test_a_timeout_fails_the_check_and_ends_its_server(self):
        self.checks = [check("a", "setsid flock build/server sleep 600 & wait", timeout=1)]
        self.run_queue()
        self.assertIn("timed out after 1 s", self.output.getvalue())
        self.assertEqual([entry.state for entry in self.queue()], [order.State.FAILED])
        subprocess.run(["flock", "--timeout", "60", "build/server", "true"], check=True)

    def test_a_check_that_outlasts_the_run_fails_only_if_it_is_known_to_be_faster(self):
        self.checks = [check("a", "sleep 600"), check("hangs", "sleep 600")]
        self.note_pass("hangs", seconds=0)
        with mock.patch.object(pool.Pool, "must_stop", lambda _: Path("build/ran").read_text().count("\n") == 2):
            self.run_queue(slots=2)
        self.assertEqual({entry.check.name: entry.state for entry in self.queue()}, {"a": order.State.UNTESTED, "hangs": order.State.FAILED})

    def test_a_ctest_test_runs_once_its_program_is_built(self):
        Path("build/dev").mkdir()
        Path("build/dev/CTestTestfile.cmake").write_text("".join(
            f"add_test({name} {Path.cwd()}/build/{name})\nset_tests_properties({name} PROPERTIES LABELS suite)\n" for name in "ab"))
        self.checks = [Check(f"dev: {name}", preset="dev") for name in "ab"] + [Check("missing", command=Test(["./missing"]))]
        with mock.patch.object(pool, "preparations", lambda check: [f"cp /bin/true build/{check.name[-1]}"]):
            self.run_queue()
        self.assertEqual(self.due(), ["missing"])


if __name__ == "__main__":
    unittest.main()
