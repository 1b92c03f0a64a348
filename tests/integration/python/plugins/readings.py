# SPDX-License-Identifier: Apache-2.0
"""A source without pages, whose items are unencodable except for the first and the last."""
import math

import sluice


class ReadingsSettings(sluice.Settings):
    bad_items: int = sluice.setting("Number of unencodable items.")


class Readings(sluice.Source[ReadingsSettings]):
    """Emits numbered readings."""

    bulk = True

    def open(self, state):
        self.stored = self.next = state or 0

    def poll(self, writer):
        while self.next < self.settings.bad_items + 2 and writer.append(self.record(self.next)):
            self.next += 1
        if writer.records:
            writer.set_state(self.next)

    def record(self, number):
        if number == 2:
            return sluice.Record({"n": number}, key=math.inf, headers=[("\ud800", None)], event_time_us=0.5)
        return sluice.Record({"n": number, "v": math.nan if 0 < number <= self.settings.bad_items else 1})

    def on_result(self, batch_id, stored):
        self.stored = self.next = self.next if stored else self.stored
