# SPDX-License-Identifier: Apache-2.0
"""The command line of a test module: BUILD [unittest arguments]."""
import os
import sys
import unittest
from pathlib import Path

if len(sys.argv) < 2:
    sys.exit("missing argument: the build directory, such as build/plain")

BUILD = Path(os.path.abspath(sys.argv[1]))
PROGRAM = str(BUILD / "bin/sluice")
SOURCE = Path(__file__).resolve().parents[2]


def main(buffer: bool = False) -> None:
    result = unittest.main(argv=sys.argv[:1] + sys.argv[2:], verbosity=2, buffer=buffer, exit=False).result
    if not result.wasSuccessful():
        sys.exit(1)
    sys.exit(0 if result.testsRun else "no test matches the arguments")
