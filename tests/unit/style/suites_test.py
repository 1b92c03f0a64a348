#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks which files make which checks due. Usage: suites_test.py BUILD_DIRECTORY, from the root of the repository, with .ci in PYTHONPATH."""
import re
import sys
import tempfile
import unittest
from pathlib import Path

import changes
import ctest
import suites

BUILD = Path(sys.argv[1])
CHECKS = suites.load_checks(BUILD)


def due_after(file):
    assert Path(file).exists(), file
    change = changes.Change([Path(file)])
    return [check for check in CHECKS if change.touches(check.inputs)]


def suites_after(file):
    return {check.suite for check in due_after(file)}


def names_after(file, suite=None):
    return {check.name for check in due_after(file) if suite in (None, check.suite)}


class Selection(unittest.TestCase):
    def test_the_daemon_the_sdk_and_the_test_kit_leave_most_checks_alone(self):
        for file in ("sdk/src/change_event.cpp", "runtime/pipeline/sink/lane.cpp", "core/base/error.hpp", "tests/support/daemon.py"):
            self.assertLess(len(due_after(file)), len(CHECKS) / 10, file)

    def test_a_connector_library_selects_its_users(self):
        [tracker] = Path("connectors/lib").rglob("released_checkpoint.hpp")
        self.assertLessEqual({"mongodb", "opensearch", "clickhouse"}, suites_after(tracker))
        self.assertNotIn("cluster", suites_after(tracker))
        self.assertLessEqual({"postgres", "mysql_sink"}, suites_after("connectors/lib/sql/CMakeLists.txt"))

    def test_a_connector_selects_its_checks_and_the_pins(self):
        file = "connectors/sinks/mongodb_sink/src/plugin.cpp"
        self.assertEqual(suites_after(file), {"connect", "control", "gcc", "jobs", "mongodb", "upgrade"})
        self.assertLessEqual({"Matrix.mongodb", "dev: Catalogue.mongodb", "Compat.surface_test"}, names_after(file))

    def test_every_connector_has_a_suite_that_runs_it_under_sanitizers(self):
        sanitized = {check.suite for check in CHECKS if check.preset == "dev"}
        plugins = {plugin for name, suite in suites.load_suites().items() if name in sanitized for plugin in suite.plugins}
        self.assertLessEqual({file.parent.name for file in Path("connectors").glob("s*/*/src")}, plugins)

    def test_a_test_module_selects_only_the_checks_that_run_or_import_it(self):
        self.assertEqual(names_after("tests/servers/mongodb/types_test.py"), {"Mongodb.types"})
        self.assertLessEqual({"Matrix.postgres", "Matrix.s3"}, names_after("tests/servers/matrix/matrix_test.py"))
        self.assertLessEqual({"Catalogue.mysql", "Mysql.mirror"}, names_after("tests/servers/mysql/adapter.py"))

    def test_an_installer_selects_the_suites_that_run_it(self):
        self.assertEqual(suites_after("tests/servers/s3/install.sh"), {"s3", "delta", "iceberg", "parquet", "copy", "connect", "clickhouse"})

    def test_a_page_selects_only_the_suite_that_runs_it(self):
        self.assertEqual(suites_after("connectors/sinks/kafka_sink/README.md"), {"examples"})
        self.assertEqual(suites_after("connectors/lib/kafka/README.md"), set())
        self.assertEqual(suites_after("docs/tutorials/postgres-to-iceberg.md"), {"iceberg"})

    def test_a_fuzzer_and_a_mutation_follow_their_code(self):
        self.assertIn("fuzz: csv_fuzz", names_after("connectors/lib/readers/csv_table.cpp"))
        self.assertNotIn("fuzz: entry_fuzz", names_after("connectors/lib/readers/csv_table.cpp"))
        for check in CHECKS:
            if check.is_mutation:
                self.assertTrue(check.inputs.files, check.name)

    def test_every_path_names_a_file(self):
        everything = changes.Change(changes.git_files("ls-files"))
        paths = {path for suite in suites.load_suites().values() for path in suite.paths}
        self.assertEqual([path for path in paths if not everything.matches(path) and not Path(path).is_dir()], [])

    def test_a_test_that_test_sh_omits_is_a_check(self):
        omitted = ctest.registered_tests(BUILD, "-L", "^suite$")
        self.assertIn("Compat.cluster_test", omitted)
        self.assertEqual(omitted.keys() - {check.name for check in CHECKS}, set(), "add these tests to a suite in .ci/suites.toml")

    def test_test_sh_runs_exactly_the_listed_python_modules(self):
        lines = re.findall(r"^(\w\S*)(.*)", Path("tests/quick_tests").read_text(), re.MULTILINE)
        run = {name for name, test in ctest.registered_tests(BUILD, "-LE", "^suite$").items() if "-m" in test.command}
        self.assertEqual(run, {f"{name}.quick" if selection else name for name, selection in lines})


class SanitizedPrograms(unittest.TestCase):
    def selected(self, file):
        return {name.removeprefix("dev: ") for name in names_after(file, "sanitized")}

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

    def test_every_program_of_test_sh_is_a_check(self):
        names = {check.name for check in CHECKS}
        tests = {name: Path(test.command[0]).name for name, test in ctest.registered_tests(BUILD, "-LE", "^(suite|sweep)$").items()
                 if any(word.startswith("--gtest_filter") for word in test.command)}
        self.assertIn("abi_contract", tests.values())
        self.assertEqual([name for name, program in tests.items() if not names & {f"dev: {name}", f"dev: {program}"}], [])


class Margins(unittest.TestCase):
    def test_only_a_test_over_a_third_of_its_own_timeout_is_named(self):
        results = Path(self.enterContext(tempfile.TemporaryDirectory()), "results.xml")
        results.write_text('<testsuite><testcase name="near" time="21.2"/><testcase name="far" time="30"/></testsuite>')
        tests = {"near": ctest.Test([], ".", 60), "far": ctest.Test([], ".", 90)}
        self.assertEqual(ctest.narrow_margins(tests, results), ["near: 21 of 60 s"])


if __name__ == "__main__":
    unittest.main(argv=["suites_test"])
