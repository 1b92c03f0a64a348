# SPDX-License-Identifier: Apache-2.0
"""Checks that every public name of each released version still exists. Usage: surface_test.py BUILD"""
import tempfile
import unittest
from pathlib import Path

from tests.compat import surface
from tests.compat.observe import commands
from tests.compat.observe.facts import Facts
from tests.support.command_line import PROGRAM, main

RELEASES = ("c36166b", "aeaeaf7", "3522de02", "055c8a1a", "159045b9", "d7eadeb5")
# Released defaults that lost data without a message, and their corrections.
CORRECTED = {"plugin_config: file_source": ('max_line_bytes:default="1MiB"', 'max_line_bytes:default="8MiB"')}


def pins(release):
    lines = (Path(__file__).parent / release / "surface.txt").read_text().splitlines()
    return [line.replace(*CORRECTED.get(line.partition("\t")[0], ("", ""))) for line in lines]


class ReleasedSurface(unittest.TestCase):
    def test_nothing_was_removed(self):
        current = surface.observe()
        for release in RELEASES:
            with self.subTest(release):
                if missing := current.missing(pins(release)):
                    self.fail(f"this build lacks these names of {release}:\n" + "\n".join(missing))


class Comparison(unittest.TestCase):
    def test_a_removed_flag_and_command_are_reported_and_an_added_flag_is_not(self):
        with tempfile.TemporaryDirectory() as folder:
            wrapper = Path(folder, "sluice")
            wrapper.write_text(f"""#!/bin/sh\n'{PROGRAM}' "$@" | sed -e 's/^  --until-drained /  --until-finished /' -e '/^  migrate /d'\n""")
            wrapper.chmod(0o755)
            changed = Facts()
            commands.observe(changed, wrapper)
        self.assertIn("--until-finished", changed["flags: sluice run"])
        missing = changed.missing(line for line in pins("aeaeaf7") if line.startswith("flags: "))
        self.assertIn("flags: sluice migrate: --config", missing)
        self.assertEqual([line for line in missing if not line.startswith("flags: sluice migrate: ")],
                         [f"flags: sluice run: --until-drained{suffix}" for suffix in ("", ":optional", ":switch")])

    def test_a_field_keeps_its_type_unless_it_was_null(self):
        released, changed = Facts(), Facts()
        released.note_json("GET /", "status=200", '{"kept": 1, "retyped": 1, "removed": null, "filled": null}')
        changed.note_json("GET /", "status=200", '{"kept": 2, "retyped": "1", "filled": "text", "added": 1}')
        self.assertEqual(changed.missing(released.lines()), ["GET /: .removed", "GET /: .retyped:number"])


if __name__ == "__main__":
    main()
