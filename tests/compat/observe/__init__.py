# SPDX-License-Identifier: Apache-2.0
"""Scenarios that run a build and record its public names. Each module has `observe(facts)`."""
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
sys.path += [str(ROOT / folder) for folder in ("tests/integration/control", "tests/integration/cluster", "tests/integration/access", "scripts/lib")]
