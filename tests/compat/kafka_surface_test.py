# SPDX-License-Identifier: Apache-2.0
"""Checks the released names of the Kafka back end against a real broker. Usage: kafka_surface_test.py BUILD"""
import unittest
from pathlib import Path

from tests.compat import surface
from tests.support.command_line import main

PINS = Path(__file__).parent / "aeaeaf7/kafka-surface.txt"


class ReleasedKafkaSurface(unittest.TestCase):
    def test_nothing_was_removed(self):
        if missing := surface.observe_kafka().missing(PINS.read_text().splitlines()):
            self.fail("this build lacks:\n" + "\n".join(missing))


if __name__ == "__main__":
    main()
