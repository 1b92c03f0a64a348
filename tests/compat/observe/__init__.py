# SPDX-License-Identifier: Apache-2.0
"""Scenarios that run a build and record its public names. Each module has `observe(facts)`."""
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
