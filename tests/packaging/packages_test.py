#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Checks the Debian packages that cpack made. Usage: packages_test.py BUILD"""
import re
import subprocess
import sys
import unittest
from pathlib import Path

BUILD = Path(sys.argv[1])
PACKAGES = {path.name.split("_")[0]: path for path in BUILD.glob("packages/*.deb")}


def depends(package):
    return subprocess.check_output(["dpkg-deb", "--field", PACKAGES[package], "Depends"], text=True)


class Packages(unittest.TestCase):
    def test_libcurl_is_new_enough_for_the_options_in_use(self):
        for package in PACKAGES:
            if package == "sluice" or "libcurl" in depends(package):
                minimums = re.findall(r"libcurl4\S* \(>= (\d+)\.(\d+)", depends(package))
                self.assertGreaterEqual(max((int(major), int(minor)) for major, minor in minimums), (7, 87), package)

    def test_lintian_reports_no_errors(self):
        subprocess.run(["lintian", "--allow-root", "--fail-on", "error", *PACKAGES.values()], check=True)

    def test_the_daemon_needs_no_database_or_broker_client(self):
        self.assertNotRegex(depends("sluice"), "libpq|librdkafka")

    def test_other_packages_require_the_same_version_of_the_daemon(self):
        version = PACKAGES["sluice"].name.split("_")[1]
        self.assertIn("sluice-sdk", PACKAGES)
        for package in PACKAGES.keys() - {"sluice"}:
            self.assertIn(f"sluice (= {version})", depends(package))

    def test_each_plugin_is_in_exactly_one_package(self):
        contents = "".join(subprocess.check_output(["dpkg-deb", "--contents", path], text=True) for path in PACKAGES.values())
        self.assertCountEqual(re.findall(r"/lib/sluice/plugins/([^\s/]+)\s", contents),
                              [path.name for path in BUILD.glob("plugins/*") if path.suffix in (".so", ".py")])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
