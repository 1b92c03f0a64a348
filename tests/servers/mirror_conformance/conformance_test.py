# SPDX-License-Identifier: Apache-2.0
"""Runs the SDK's conformance suite for one mirror sink. Usage: BUILD ADAPTER [the suite's arguments], with sdk/python in PYTHONPATH."""
import importlib
import sys

from sluice.mirror_conformance import main
from tests.support.command_line import BUILD, PROGRAM

if __name__ == "__main__":
    adapter = importlib.import_module(f"tests.servers.mirror_conformance.{sys.argv[2]}").Adapter
    main(adapter, ["--sluice", PROGRAM, "--plugin-path", str(BUILD / "plugins"), *sys.argv[3:]])
