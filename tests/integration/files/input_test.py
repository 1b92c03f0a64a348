# SPDX-License-Identifier: Apache-2.0
"""Untidy text and large numbers of files."""

import gzip
import os

from tests.integration.files.files_fixture import FilesTest
from tests.support.command_line import main
from tests.support.waiting import wait_for


class Input(FilesTest):
    def test_untidy_files_give_the_clean_records(self):
        text = "one\r\n\u4e0a two\r\nlast"
        files = {name: text.encode(name) for name in ("utf-8-sig", "utf-16", "utf-16-be", "utf-32")}
        files |= {"hole": bytes(2_000_000) + text.encode(), "packed": gzip.compress(text.encode("utf-16"))}
        for name, content in files.items():
            os.utime(self.append(f"in/{name}.log", content), (1e9, 1e9))
        self.source("in", "in/*", gzip=True)
        self.daemon.start()
        wait_for(lambda: len(self.records("in")) >= 3 * len(files), "records", 60)
        got = {}
        for record in self.records("in"):
            got.setdefault(record["key"], []).append((record["payload"], [header["name"] for header in record["headers"][1:]]))
        self.assertEqual(list(got.values()), [[("one", []), ("\u4e0a two", []), ("last", ["file.partial"])]] * len(files))

    def test_thousands_of_files_beside_the_output_take_little_log(self):
        wanted = [str(n) for n in range(3000)]
        for line in wanted:
            self.append(f"in/{line}.log", line + "\n")
        self.source("in", "in/*.log", partitions=3, max_files=16)
        self.sink("out", "in/out.txt", topic="in", partitions=3)
        self.daemon.start()
        wait_for(lambda: self.daemon.read("in/out.txt").count("\n") >= len(wanted), "output", 60)
        self.daemon.stop()
        self.assertCountEqual(self.daemon.read("in/out.txt").splitlines(), wanted)
        used = sum(len(path.read_bytes().rstrip(b"\0")) for path in (self.root / "data/groups").rglob("*") if path.is_file())
        self.assertLess(used, 1000 * len(wanted))


if __name__ == "__main__":
    main()
