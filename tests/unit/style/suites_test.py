#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks how CI selects its suites. Usage: suites_test.py BUILD_DIRECTORY, from the root of the repository, with .ci in PYTHONPATH."""
import contextlib
import os
import re
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path
from unittest import mock

import changes
import sanitized
import suites

BUILD = Path(sys.argv[1])
SUITES, STAGES = suites.load()


class Selection(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.graph = changes.BuildGraph(BUILD)

    def selected(self, file):
        self.assertTrue(Path(file).exists(), file)
        return set(suites.touched(SUITES, {Path(file)}, self.graph))

    def test_the_daemon_and_the_sdk_select_every_suite(self):
        for file in ("sdk/src/change_event.cpp", "runtime/pipeline/sink/lane.cpp", "core/base/error.hpp", "cmake/large_units.cmake"):
            self.assertEqual(self.selected(file), set(SUITES), file)

    def test_a_connector_library_selects_its_users(self):
        [tracker] = Path("connectors/lib").rglob("released_checkpoint.hpp")
        self.assertLessEqual({"mongodb", "opensearch", "clickhouse"}, self.selected(tracker))
        self.assertNotIn("cluster", self.selected(tracker))
        self.assertLessEqual({"postgres", "mysql_sink"}, self.selected("connectors/lib/sql/CMakeLists.txt"))

    def test_a_connector_selects_its_suite_and_the_pins(self):
        self.assertEqual(self.selected("connectors/sinks/mongodb_sink/src/plugin.cpp"), {"connect", "control", "mongodb", "upgrade"})

    def test_a_test_module_selects_the_suites_that_import_it(self):
        self.assertLessEqual({"postgres", "debezium", "iceberg"}, self.selected("tests/support/postgres_server.py"))

    def test_an_installer_selects_the_suites_that_run_it(self):
        self.assertEqual(self.selected("tests/servers/s3/install.sh"), {"s3", "delta", "iceberg", "parquet", "copy", "connect", "clickhouse"})

    def test_a_page_selects_only_the_suite_that_runs_it(self):
        self.assertEqual(self.selected("connectors/sinks/kafka_sink/README.md"), {"examples"})
        self.assertEqual(self.selected("connectors/lib/kafka/README.md"), set())
        self.assertEqual(self.selected("docs/tutorials/postgres-to-iceberg.md"), {"iceberg"})

    def test_every_path_names_a_file(self):
        for path in {path for suite in SUITES.values() for path in suite.paths} | set(suites.COMMON_PATHS):
            self.assertTrue(suites.matching(self.graph.tracked, [path]), path)

    def test_a_test_that_test_sh_omits_is_in_a_suite_that_its_file_selects(self):
        registered = suites.registered_tests(BUILD)
        omitted = suites.registered_tests(BUILD, "-L", "^suite$")
        self.assertIn("Compat.cluster_test", omitted)
        contents = {name: {test for check in suite.core + suite.long for test in suites.resolve(check, registered)} for name, suite in SUITES.items()}
        for name, test in omitted.items():
            with self.subTest(name):
                module = test.command[test.command.index("-m") + 1]
                owners = {owner: suite for owner, suite in SUITES.items() if name in contents[owner]}
                self.assertTrue(suites.touched(owners, {Path(*module.split(".")).with_suffix(".py")}, self.graph),
                                "add the test to a suite in .ci/suites.toml, and its folder to the suite's paths")

    def test_test_sh_runs_exactly_the_listed_python_modules(self):
        lines = re.findall(r"^(\w\S*)(.*)", Path("tests/quick_tests").read_text(), re.MULTILINE)
        run = {name for name, test in suites.registered_tests(BUILD, "-LE", "^suite$").items() if "-m" in test.command}
        self.assertEqual(run, {f"{name}.quick" if selection else name for name, selection in lines})


class Rotation(unittest.TestCase):
    def test_the_subject_comes_early_and_every_step_is_sometimes_first(self):
        first = set()
        for seed in range(2000):
            steps = [step.name for step in suites.rotation(SUITES, STAGES, {"s3"}, str(seed))]
            self.assertLessEqual({"s3:long", "sanitized_others"}, set(steps[:4]))
            first.add(steps[0])
        self.assertLessEqual({*STAGES, *(f"{name}:long" for name, suite in SUITES.items() if suite.long)}, first)

    def test_every_step_has_a_duration(self):
        self.assertEqual([step.name for step in suites.rotation(SUITES, STAGES, set(), "") if step.minutes <= 0], [])

    def test_exactly_the_long_parts_share_the_pool(self):
        steps = {step.name: step for step in suites.rotation(SUITES, STAGES, set(), "")}
        self.assertEqual({name for name, step in steps.items() if step.pool_minutes}, {f"{name}:long" for name, suite in SUITES.items() if suite.long})
        self.assertLess(steps["mysql:long"].pool_minutes, steps["mysql:long"].minutes)
        self.assertEqual(steps["debian13:long"].pool_minutes, steps["debian13:long"].minutes)


class Pool(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def run_pool(self, deadline, **scripts):
        tests = {name: suites.Test(["sh", "-c", script], str(self.folder), 60, alone=name == "alone") for name, script in scripts.items()}
        return suites.run_tests(tests, self.folder / "pool", deadline=deadline)

    def test_tests_overlap_and_one_that_runs_alone_starts_first(self):
        status = self.run_pool(time.time() + 600, first="test -e alone && touch first && until test -e second; do sleep 0.1; done",
                               second="touch second && until test -e first; do sleep 0.1; done", alone="touch alone")
        self.assertEqual(status, 0)

    def test_a_failure_before_the_deadline_fails_the_run(self):
        self.assertNotEqual(self.run_pool(time.time() + 600, failing="exit 1"), 0)

    def test_no_test_starts_after_the_deadline(self):
        self.assertEqual(self.run_pool(time.time() - 1, late="touch late"), 0)
        self.assertFalse((self.folder / "late").exists())


class SanitizedPrograms(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.programs = sanitized.test_programs(changes.BuildGraph(BUILD))

    def selected(self, file):
        self.assertTrue(Path(file).exists(), file)
        return sanitized.touched(self.programs, {Path(file)})

    def test_a_folder_selects_its_own_programs(self):
        for file, own in {"core/base/error.hpp": {"unit_core_base"},
                          "runtime/pipeline/sink/lane.cpp": {"unit_runtime_pipeline", "integration_pipeline"},
                          "connectors/sinks/file_sink/src/output.cpp": {"file_sink_test"},
                          "sdk/src/pure/utf8.cpp": {"unit_sdk", "unit_sdk_change", "unit_sdk_mirror"}}.items():
            self.assertLessEqual(own, self.selected(file), file)
            self.assertNotIn("unit_core_log", self.selected(file), file)

    def test_a_folder_without_tests_selects_the_programs_that_reach_it(self):
        self.assertIn("unit_runtime_transform", self.selected(min(Path("codec/binary").rglob("*.cpp"))))
        self.assertIn("unit_runtime_http", self.selected(min(Path("runtime/api/http").glob("*.cpp"))))
        self.assertIn("file_source_test", self.selected("connectors/lib/readers/csv_table.cpp"))

    def test_a_test_selects_its_program_and_a_page_none(self):
        self.assertEqual(self.selected("tests/unit/core/log/log_format_test.cpp"), {"unit_core_log"})
        self.assertEqual(self.selected("connectors/sinks/file_sink/README.md"), set())

    def test_the_rotation_reaches_every_program(self):
        shares = {frozenset(sanitized.share(self.programs, str(seed))) for seed in range(100)}
        self.assertEqual(len(shares), sanitized.SHARES)
        self.assertCountEqual([name for share in shares for name in share], self.programs)
        self.assertLessEqual({"abi_contract", "format_convert", "simulation_log"}, set(self.programs))


class Margins(unittest.TestCase):
    def test_only_a_test_over_a_third_of_its_own_timeout_is_named(self):
        results = Path(self.enterContext(tempfile.TemporaryDirectory()), "results.xml")
        results.write_text('<testsuite><testcase name="near" time="21.2"/><testcase name="far" time="30"/></testsuite>')
        tests = {"near": suites.Test([], ".", 60), "far": suites.Test([], ".", 90)}
        self.assertEqual(suites.narrow_margins(tests, results), ["near: 21 of 60 s"])


class ChangedFiles(unittest.TestCase):
    def commit(self, hour, name):
        Path(name).touch()
        subprocess.run(["git", "add", name], check=True)
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "--quiet", "--message", name], check=True,
                       env=os.environ | {"GIT_COMMITTER_DATE": f"2020-01-01T{hour:02}:00:00Z"})

    def test_recent_commits_and_new_files_count(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        self.enterContext(mock.patch.dict(os.environ, {"PATH": os.environ["PATH"]}, clear=True))
        subprocess.run(["git", "init", "--quiet", "--initial-branch=main"], check=True)
        for hour, name in ((0, "first"), (1, "old"), (8, "recent"), (9, "last")):
            self.commit(hour, name)
        Path("new").touch()
        self.assertEqual({file.name for file in changes.changed_files()}, {"recent", "last", "new"})
        os.environ["SLUICE_CI_BASE"] = "HEAD~3"
        self.assertEqual({file.name for file in changes.changed_files()}, {"old", "recent", "last", "new"})


if __name__ == "__main__":
    unittest.main(argv=["suites_test"])
