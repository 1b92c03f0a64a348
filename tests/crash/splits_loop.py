# SPDX-License-Identifier: Apache-2.0
"""The kill loop with a source that several workers share, another number of them after each kill.

The files lie in folders of their own, and file_source reads them with `split_by_folder`. The rest of the world is that of the kill loop, and so is what must hold afterwards.
"""
import os

from tests.crash.kill_loop import Loop, run_loop

WORKERS_MAX = 6


class SplitsLoop(Loop):
    names = [f"{folder}/app" for folder in "abcde"]

    def __init__(self, arguments, root):
        super().__init__(arguments, root)
        with open(os.path.join(root, "connectors.d/lines_in.toml"), encoding="utf-8") as file:
            self.source = file.read().replace("/in/*", "/in/*/*") + "split_by_folder = true\n"
        self.prepare()

    def prepare(self):
        workers = self.random.randint(1, WORKERS_MAX)
        self.daemon.write("connectors.d/lines_in.toml", self.source.replace("[batching]", f"workers = {workers}\n[batching]"))

    def exercise(self):
        self.random_kills()

    def report(self):
        print(f"splits loop: {self.arguments.kills} random kills, {self.found_in_flight} found records in flight; audit consistent after each of {self.audited} restarts; "
              f"{self.writer.total()} lines, {sum(self.receiver.duplicates.values())} HTTP duplicates")
        self.check_load()


if __name__ == "__main__":
    run_loop("splits", SplitsLoop, lambda parser: parser.add_argument("--kills", type=int, default=100))
