# SPDX-License-Identifier: Apache-2.0
"""Checks that the table in README.md lists every bundled connector, and names exactly the samples and tests that exist."""
import re
import unittest

from tests.compat.states import sample


class Inventory(unittest.TestCase):
    def setUp(self):
        lines = (sample.HERE / "README.md").read_text(encoding="utf-8").splitlines()
        self.rows = [[cell.strip() for cell in line.strip("|").split("|")] for line in lines if line.startswith("| ")][1:]

    def test_lists_every_connector(self):
        bundled = [path.parent.name for kind in ("sources", "sinks") for path in sample.ROOT.glob(f"connectors/{kind}/*/CMakeLists.txt")]
        self.assertCountEqual([row[0].strip("`") for row in self.rows if row[0].startswith("`")], bundled)

    def test_a_connector_without_a_sample_stores_nothing(self):
        for connector, stored, samples, _ in self.rows:
            self.assertTrue(samples or stored.startswith("Nothing"), connector)

    def test_every_sample_is_listed_and_loaded_by_its_test(self):
        listed = {name: test for _, _, samples, test in self.rows for name in re.findall(r"`(.+?)`", samples)}
        self.assertEqual(set(listed), {path.name for path in sample.HERE.glob("*/*.json")} - {"log.json"})
        for name, test in listed.items():
            module = sample.HERE / f"{test.strip('`').removeprefix('States.')}_samples.py"
            self.assertIn(f'"{name}"', module.read_text(encoding="utf-8"))


if __name__ == "__main__":
    unittest.main(argv=["inventory_test"])
