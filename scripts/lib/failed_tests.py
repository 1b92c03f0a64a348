#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Prints the last lines of each failed test in a JUnit file from ctest. Usage: failed_tests.py FILE"""
import sys
from xml.etree import ElementTree

LINES = 30

for case in ElementTree.parse(sys.argv[1]).iterfind("testcase[failure]"):
    print(f"--- {case.get('name')} failed; the end of its output:")
    print(*[line for line in case.findtext("system-out", "").splitlines() if line.strip()][-LINES:], sep="\n")
