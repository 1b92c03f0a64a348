# SPDX-License-Identifier: Apache-2.0
"""Checks the released names of the Kafka back end against a real broker. Usage: kafka_surface_test.py BUILD"""
import unittest
from pathlib import Path

from tests.compat import surface
from tests.support.command_line import main

RELEASES = ("aeaeaf7", "3522de02", "055c8a1a", "159045b9", "d7eadeb5")


class ReleasedKafkaSurface(unittest.TestCase):
    def test_nothing_was_removed(self):
        pins = [line for release in RELEASES for line in (Path(__file__).parent / release / "kafka-surface.txt").read_text().splitlines()]
        if missing := surface.observe_kafka().missing(pins):
            self.fail("this build lacks:\n" + "\n".join(missing))


if __name__ == "__main__":
    main()
