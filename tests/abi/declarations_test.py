# SPDX-License-Identifier: Apache-2.0
"""Compares the constants, field offsets and field types of the ABI headers with the released ones. `--print` writes a pin file."""
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
INCLUDE = HERE.parents[1] / "sdk/include"
HEADERS = "".join(f"#include <{path.relative_to(INCLUDE)}>\n" for path in sorted(INCLUDE.glob("sluice/abi/*.h")))
# These are not values, or change with a minor version or the build.
UNPINNED = {"SLUICE_ABI_BUILD_ID", "SLUICE_ABI_MINOR", "SLUICE_ABI_SANITIZER_TAG", "SLUICE_CAPABILITY_KNOWN", "SLUICE_EXPORT"}


def clang(*options, source=HEADERS):
    return subprocess.check_output(["clang-19", "-I", INCLUDE, *options, "-x", "c", "-"], input=source, text=True)


def constants():
    names = set(re.findall(r"(?:#define (?=\w+ \S)|\b(?=\w+ =))(SLUICE_\w+)", clang("-E", "-dD"))) - UNPINNED
    show = '#include <stdio.h>\n#define SHOW(x) printf(_Generic(x, char*: "%s %s\\n", default: "%s %lld\\n"), #x, (long long)(x));\n'
    with tempfile.TemporaryDirectory() as folder:
        clang("-w", "-o", f"{folder}/show", source=f"{HEADERS}{show}int main(void) {{ {' '.join(f'SHOW({name})' for name in sorted(names))} }}")
        return subprocess.check_output([f"{folder}/show"], text=True).splitlines()


def fields():
    layouts = clang("-fsyntax-only", "-Xclang", "-fdump-record-layouts-complete")
    for struct, body in sorted(re.findall(r"\| struct (sluice_\w+)\n(.*?)\[sizeof", layouts, re.DOTALL)):
        for offset, kind, name in re.findall(r"(\d+) \|   (\S.*) (\w+)\n", body):
            if name != "reserved":
                yield f"{struct}.{name} {offset} {kind}"


def declarations():
    typedefs = re.findall(r"^typedef [\w ]+ sluice_\w+(?=;)", clang("-E"), re.MULTILINE)
    return [*constants(), *typedefs, *fields()]


class ReleasedDeclarations(unittest.TestCase):
    def test_none_has_changed(self):
        current = set(declarations())
        for release in "3522de02", "055c8a1a", "159045b9", "d7eadeb5":
            self.assertEqual(set((HERE / f"frozen/{release}.txt").read_text().splitlines()) - current, set(), release)


if __name__ == "__main__":
    if sys.argv[1:] == ["--print"]:
        print("\n".join(declarations()))
    else:
        unittest.main(argv=sys.argv[:1])
