# SPDX-License-Identifier: Apache-2.0
"""Runs the SDK's conformance suite for one mirror sink.

Usage: BUILD ADAPTER [--hosted] [--cuts | --distant] [the suite's arguments], with sdk/python in PYTHONPATH.
"""
import contextlib
import importlib
import sys

from sluice.mirror_conformance import main
from tests.servers.mirror_conformance.variants import at_a_distance, on_hosted_servers, with_cuts
from tests.support.command_line import BUILD, PROGRAM

if __name__ == "__main__":
    module = importlib.import_module(f"tests.servers.mirror_conformance.{sys.argv[2]}")
    arguments = [word for word in sys.argv[3:] if word not in ("--hosted", "--cuts", "--distant")]
    adapter = on_hosted_servers(module) if "--hosted" in sys.argv else module.Adapter
    with contextlib.ExitStack() as cleanup:
        if "--distant" in sys.argv:
            adapter = at_a_distance(adapter, cleanup)
        main(with_cuts(adapter, cleanup) if "--cuts" in sys.argv else adapter, ["--sluice", PROGRAM, "--plugin-path", str(BUILD / "plugins"), *arguments])
