#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks that scripts/setup.sh --build installs the libraries that the connectors require. It installs nothing."""
import re
import subprocess
import unittest
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
LISTS = [path for kind in ("sources", "sinks") for path in SOURCE.glob(f"connectors/{kind}/*/CMakeLists.txt")]


def words(*command):
    return subprocess.check_output(command, cwd=SOURCE, text=True).split()


def required_packages(cmake_list):
    modules = " ".join(re.findall(r"sluice_require_libraries\((.*?)\)", cmake_list.read_text())).split()
    return {words("dpkg-query", "--search", f"*/pkgconfig/{module}.pc")[0].partition(":")[0] for module in modules}


class Setup(unittest.TestCase):
    def test_each_connector_gets_its_libraries_alone_and_with_all_others(self):
        everything = set(words("scripts/setup.sh", "--list", "--build"))
        for cmake_list in LISTS:
            if required := required_packages(cmake_list):
                with self.subTest(cmake_list.parent.name):
                    self.assertLessEqual(required, everything)
                    self.assertLessEqual(required, set(words("scripts/setup.sh", "--list", "--build", cmake_list.parent)))

    def test_a_connector_gets_no_other_client_library(self):
        packages = words("scripts/setup.sh", "--list", "--build", "connectors/sinks/redis_sink/")
        self.assertIn("libhiredis-dev", packages)
        self.assertNotIn("libmosquitto-dev", packages)


if __name__ == "__main__":
    unittest.main()
