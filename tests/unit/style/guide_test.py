#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Holds docs/guides/production-connector.md: every rule has tests that exist in tests/docs/checklist.md, or says that a person has to look."""
import glob
import os
import re
import sys

ROOT = os.path.abspath(sys.argv[1] if len(sys.argv) > 1 else os.path.join(os.path.dirname(__file__), "..", "..", ".."))
GUIDE = "docs/guides/production-connector.md"
TESTS = "tests/docs/checklist.md"
FOLDERS = ("connectors", "templates", "tests")
ROWS_MIN = 25


def cases():
    out = set()
    for folder in FOLDERS:
        for path in glob.glob(os.path.join(ROOT, folder, "**/*_test.cpp"), recursive=True):
            out.update(f"{suite}.{case}" for suite, case in
                       re.findall(r"^TEST(?:_F|_P)?\((\w+),\s*(\w+)\)", open(path, encoding="utf-8").read(), re.MULTILINE))
    for suite, file in (("SinkConformance", "sink_conformance.cpp"), ("SourceConformance", "source_conformance.cpp")):
        text = open(os.path.join(ROOT, "sdk/testing", file), encoding="utf-8").read()
        out.update(f"{suite}.{case}" for case in re.findall(r'^    \{"(\w+)", ', text, re.MULTILINE))
    for path in glob.glob(os.path.join(ROOT, "tests/**/CMakeLists.txt"), recursive=True):
        out.update(re.findall(r"add_test\(NAME (\w+\.\w+)", open(path, encoding="utf-8").read()))
    return out


def rules(path):
    """The two columns of the tables that are headed "Rule"."""
    tables = re.findall(r"^\| Rule \|.*\n.*\n((?:\|.*\n)+)", open(os.path.join(ROOT, path), encoding="utf-8").read(), re.MULTILINE)
    return dict(re.findall(r"^\| (.+) \| (.+) \|$", "".join(tables), re.MULTILINE))


def main():
    known, guide = cases(), rules(GUIDE)
    tests = {rule: re.findall(r"`([A-Z]\w+\.[A-Z]\w+)`", cell) for rule, cell in rules(TESTS).items()}
    rows = len(guide)
    findings = [f"{TESTS}: there is no test {case}" for named in tests.values() for case in named if case not in known]
    findings += [f"{TESTS}: the guide has no rule '{rule}'" for rule in tests if rule not in guide]
    findings += [f"{GUIDE}: '{rule}' has no test in {TESTS} and no review" for rule, reason in guide.items()
                 if not tests.get(rule) and "*review*" not in reason]
    if rows < ROWS_MIN:
        findings.append(f"{GUIDE}: only {rows} rows, at least {ROWS_MIN} are expected")
    for finding in findings:
        print(finding)
    print(f"guide: {rows} rows, {len(findings)} findings")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
