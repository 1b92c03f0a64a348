# SPDX-License-Identifier: Apache-2.0
"""Files that are large enough for row blocks reach file_sink exactly once, through kills and rotations."""

import json
import random

from tests.integration.files.files_fixture import FilesTest
from tests.support.command_line import main
from tests.support.seed import choose_seed
from tests.support.waiting import wait_for

KILLS = 5
ROWS = 30_000


class Blocks(FilesTest):
    def test_lines_and_rows_survive_kills(self):
        rng = random.Random(choose_seed())
        self.source("lines", "in/app.log")
        self.source("rows", "in/orders.csv", format="csv", **{"csv.infer_types": True})
        wanted = {"lines": b"", "rows": b""}
        for topic in wanted:
            self.sink(f"{topic}_out", f"out/{topic}", topic=topic, flush_bytes="300KiB")
            # Batches of this size leave the sink's position inside a block.
            self.append(f"connectors.d/{topic}_out.toml", "[batching]\nmax_records = 2999\n")
        self.append("in/orders.csv", "id,note\n")

        def written():
            return sum((self.root / "out" / topic).stat().st_size for topic in wanted)

        for kill in range(KILLS):
            ids = range(kill * ROWS, (kill + 1) * ROWS)
            lines = [b"%d %s\n" % (n, b"x" * rng.randrange(200)) for n in ids]
            lines[rng.randrange(100, ROWS)] = rng.choice([b"not \xff text\n", b"long " * 60_000 + b"\n"])
            if kill == 2:
                (self.root / "in/app.log").rename(self.root / "in/app.log.1")
            self.append("in/app.log", b"".join(lines))
            self.append("in/orders.csv", "".join(f'{n},"a, ""{n}"""\n' for n in ids))
            wanted["lines"] += b"".join(lines)
            wanted["rows"] += b"".join(b'{"id":%d,"note":"a, \\"%d\\""}\n' % (n, n) for n in ids)
            goal = rng.randrange(written(), sum(map(len, wanted.values())))
            self.daemon.start()
            wait_for(lambda goal=goal: written() > goal and (self.root / "out/lines").stat().st_size, "more output", 120, interval=0.002)
            self.daemon.kill()

        self.daemon.start()
        for topic, content in wanted.items():
            position = self.root / f"out/{topic}.position"
            wait_for(lambda p=position, c=content: p.exists() and json.loads(p.read_text())["length"] >= len(c), topic, 120)
            self.assertTrue((self.root / "out" / topic).read_bytes() == content, topic)


if __name__ == "__main__":
    main()
