# SPDX-License-Identifier: Apache-2.0
"""Gives a build the samples of every frozen release. Usage: states_test.py BUILD_DIR SYSTEM"""
import sys
from pathlib import Path

from tests.compat.states import sample

if __name__ == "__main__":
    passed = [sample.run(sys.argv[2], Path(sys.argv[1]), log.parent, "test") for log in sorted(sample.HERE.glob("*/log.json"))]
    sys.exit(0 if passed and all(passed) else 1)
