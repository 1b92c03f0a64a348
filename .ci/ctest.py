#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Lists the tests that a build registers with CTest. As a command, it prints the tests that came near their timeout: ctest.py BUILD JUNIT_FILE"""
import json
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree

from changes import output_of

DEFAULT_TIMEOUT_SECONDS = 5400  # a command may compile the whole product beside other checks
TIMEOUT_MARGIN = 3


class Test(NamedTuple):
    command: list[str]
    directory: str = "."
    timeout: float = DEFAULT_TIMEOUT_SECONDS

    def is_near_timeout(self, seconds: float) -> bool:
        """Whether a run of this length would time out on a machine TIMEOUT_MARGIN times as slow."""
        return seconds * TIMEOUT_MARGIN > self.timeout


def registered_tests(build: Path, *selection: str) -> dict[str, Test]:
    with tempfile.TemporaryDirectory() as folder:  # CTest overwrites the log in its directory, where another run may be writing
        Path(folder, "CTestTestfile.cmake").write_text(f"subdirs([==[{build.resolve()}]==])")
        listing = json.loads(output_of("env", "-C", folder, "ctest", "--show-only=json-v1", *selection))
    tests = {}
    for test in listing["tests"]:
        properties = {entry["name"]: entry["value"] for entry in test["properties"]}
        tests[test["name"]] = Test(test.get("command", []), properties["WORKING_DIRECTORY"], properties.get("TIMEOUT", DEFAULT_TIMEOUT_SECONDS))
    return tests


def narrow_margins(tests: dict[str, Test], results: Path) -> list[str]:
    times = [(case.attrib["name"], float(case.attrib["time"])) for case in ElementTree.parse(results).iterfind("testcase")]
    # The name of a parameterised test can contain an address, which changes when the tests are listed again.
    return [f"{name}: {seconds:.0f} of {tests[name].timeout:.0f} s" for name, seconds in times if name in tests and tests[name].is_near_timeout(seconds)]


if __name__ == "__main__":
    narrow = narrow_margins(registered_tests(Path(sys.argv[1])), Path(sys.argv[2]))
    print(f"--- tests that used over 1/{TIMEOUT_MARGIN} of their timeout: {len(narrow)}", *narrow, sep="\n")
