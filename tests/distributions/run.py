# SPDX-License-Identifier: Apache-2.0
"""Installs Sluice on a fresh Debian. Needs root."""
import argparse
import os
import subprocess
import sys
import unittest
from pathlib import Path

from tests.distributions.archive import Archive
from tests.distributions.from_source import Debian12, Debian13
from tests.distributions.installation import SOURCE
from tests.distributions.old_glibc import ArchiveOnOldGlibc, WheelOnOldGlibc
from tests.distributions.wheel import Wheel


def make_archive(build: Path) -> Path:
    output = subprocess.check_output(["cpack", "-G", "External"], cwd=build, text=True)
    return next(path for path in build.glob("packages/*.tar.gz") if path.name in output)


def main() -> None:
    suites = {"debian12": [Debian12], "debian13": [Debian13], "archive": [Archive], "wheel": [Wheel, WheelOnOldGlibc, ArchiveOnOldGlibc]}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("suite", choices=suites)
    parser.add_argument("build", nargs="?", type=Path, default=SOURCE / "build/release", help="for archive: a build of the target `product`")
    parser.add_argument("-k", metavar="TEXT", default="", help="run only the tests with this text in their name")
    arguments = parser.parse_args()
    if os.geteuid() != 0:
        sys.exit("distributions: run this as root")
    if "SLUICE_TEST_UNSHARED" not in os.environ:
        subprocess.run([SOURCE / "scripts/setup.sh", "--build", "tests/distributions", "packaging"], check=True)
        os.environ["SLUICE_TEST_UNSHARED"] = "1"
        os.execvp("unshare", ["unshare", "--mount", "--pid", "--mount-proc", "--kill-child", sys.executable, *sys.orig_argv[1:]])
    os.umask(0o022)
    if arguments.suite == "archive":
        Archive.archive = make_archive(arguments.build)
    loader = unittest.TestLoader()
    loader.testNamePatterns = [f"*{arguments.k}*"]
    result = unittest.TextTestRunner(verbosity=2).run(unittest.TestSuite(map(loader.loadTestsFromTestCase, suites[arguments.suite])))
    sys.exit(0 if result.wasSuccessful() and result.testsRun > 0 else 1)


if __name__ == "__main__":
    main()
