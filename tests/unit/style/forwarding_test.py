# SPDX-License-Identifier: Apache-2.0
"""ForwardingTarget passes on every function of TableTarget. A default would silently take the place of a missing one."""
import re
import unittest
from pathlib import Path

HEADERS = Path(__file__).resolve().parents[3] / "sdk/include/sluice/mirror"


class Forwarding(unittest.TestCase):
    def test_every_function_is_passed_on(self):
        declared = re.findall(r"virtual [^(~]*\b(\w+)\(", (HEADERS / "table_target.hpp").read_text())
        forwarded = re.findall(r"(?:target_|uncached\(\))\.(\w+)\(", (HEADERS / "forwarding_target.hpp").read_text())
        self.assertIn("check_definition", declared)
        self.assertEqual(set(declared) - set(forwarded), set())


if __name__ == "__main__":
    unittest.main()
