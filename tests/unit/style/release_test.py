#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Refuses a release with due checks. Usage: release_test.py BUILD_DIRECTORY, from the root of the repository, with .ci in PYTHONPATH."""
import sys
from pathlib import Path

from order import release_blockers
from suites import load_checks

if due := release_blockers(load_checks(Path(sys.argv[1]))):
    sys.exit(f"CHANGELOG.md releases this version, but {len(due)} checks are due, such as {due[0]}.\n"
             "Run `.ci/run --due MINUTES` until `.ci/run --due` prints nothing, and then `.ci/run --record`.\n"
             "To work on the next release instead, raise VERSION and add the heading `## VERSION (unreleased)`.")
