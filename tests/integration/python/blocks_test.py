# SPDX-License-Identifier: Apache-2.0
"""Row blocks through the process protocol."""
import json
import unittest

from tests.integration.python.job import python_connector, python_daemon
from tests.support.command_line import main
from tests.support.waiting import wait_for

ROWS = 1000
CSV = "n,text\n" + "".join(f"{n},row {n}\n" for n in range(ROWS))


class Blocks(unittest.TestCase):
    def deliver(self, file_format, plugin, top="", **settings):
        daemon = self.enterContext(python_daemon({}))
        daemon.write("rows.csv", CSV)
        daemon.deploy_all({"in": python_connector("in", "source", "file_source", paths=[f"{daemon.root}/rows.csv"], format=file_format),
                           "out": python_connector("out", "sink", plugin, top, path=f"{daemon.root}/out", **settings)})
        daemon.start()
        wait_for(lambda: daemon.delivered("out") == ROWS + (file_format == "lines"), "the rows", 120)
        return daemon.read("out")

    def test_a_python_sink_takes_parts_of_a_block_and_gets_the_rest_as_records(self):
        ways, starts, ends, numbers, metadata = zip(*map(json.loads, self.deliver("csv", "block_ranges").splitlines()), strict=True)
        self.assertEqual((*starts, ROWS), (0, *ends))
        self.assertEqual((numbers, len(set(metadata))), (starts, 1))
        self.assertEqual(set(ways), {"block", "records"})
        self.assertGreater(ways.count("block"), 8)

    def test_an_isolated_sink_writes_blocks(self):
        self.assertEqual(self.deliver("lines", "file_sink", 'isolation = "process"', format="raw"), CSV)


if __name__ == "__main__":
    main()
