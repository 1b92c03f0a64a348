# SPDX-License-Identifier: Apache-2.0
"""The kill loop with a filter and a split on the source and on each sink.

A line holds groups of items. The source drops some lines and splits the others into groups. Each sink drops some groups and splits the
others into items. file_sink must get every remaining item once and in order, and http_sink must get each under one dedup key of its own.
"""
import collections
import json
from pathlib import Path

from tests.crash.kill_loop import CONNECTORS, IN_FLIGHT_LINES_MAX, Loop, run_loop
from tests.crash.world import LineWriter
from tests.support.waiting import wait_for

STEPS = """
[[transforms]]
type = "filter"
drop = { field = "drop", equals = true }
[[transforms]]
type = "split"
field = "parts"
"""
# Takes each item's text out of its JSON quotes, which gives the lines that the kill loop checks.
SINK_FORMAT = 'output_format = "text"\n'


class NestedWriter(LineWriter):
    """`written` counts the items that must arrive, and `counts` the lines and groups that lead to them."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.counts = collections.Counter()

    def _group(self, key, line_dropped):
        dropped = self.random.random() < 0.4
        if not line_dropped:
            self.counts["sink", "filtered" if dropped else "delivered"] += 1
        first, count = self.written[key], self.random.randint(1, 4)
        if not dropped and not line_dropped:
            self.written[key] += count
        return {"drop": dropped, "parts": [f"{key[0]}.{key[1]}:{first + i}:{'x' * self.random.randint(0, 120)}" for i in range(count)]}

    def _line(self, name):
        dropped = self.random.random() < 0.3
        self.counts["source", "filtered" if dropped else "delivered"] += 1
        groups = [self._group((name, self.generation[name]), dropped) for _ in range(self.random.randint(1, 3))]
        self.files[name].write(json.dumps({"drop": dropped, "parts": groups}).encode() + b"\n")


class TransformLoop(Loop):
    def __init__(self, arguments, root):
        super().__init__(arguments, root)
        for key in CONNECTORS:
            path = Path(root, "connectors.d", f"{key}.toml")
            path.write_text(("" if key == "lines_in" else SINK_FORMAT) + path.read_text() + STEPS)
        self.writer = NestedWriter(self.writer.directory, self.names, arguments.seed, arguments.rate, 1000)
        self.writer.hold = lambda: self.writer.total() - len(self.receiver.seen) > IN_FLIGHT_LINES_MAX

    def is_counted_exactly(self, key):
        rows = self.daemon.get(f"connectors/{key}/audit")["partitions"]
        side = "source" if key == "lines_in" else "sink"
        return all(sum(row["committed"][name] for row in rows) == self.writer.counts[side, name] for name in ("delivered", "filtered"))

    def finish(self):
        super().finish()
        self.daemon.start()
        self.wait_and_audit()
        wait_for(lambda: all(map(self.is_counted_exactly, CONNECTORS)), f"counts of {dict(self.writer.counts)}", 60)


if __name__ == "__main__":
    run_loop("transform", TransformLoop, lambda parser: parser.add_argument("--kills", type=int, default=50))
