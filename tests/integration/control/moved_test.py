# SPDX-License-Identifier: Apache-2.0
"""A person says where a connector goes on: `connector seek` and `state import`."""
import json
import os

from tests.support.command_line import main
from tests.support.demo import DaemonTest
from tests.support.waiting import wait_for


class MovedTest(DaemonTest):
    def ok(self, *arguments):
        code, out, err = self.daemon.run(*arguments)
        self.assertEqual(code, 0, f"{arguments}: {err}")
        return out

    def test_seek_lets_a_sink_have_records_again(self):
        self.assertIn("offsets reset", self.ok("connector", "seek", "drain", "--offset", "earliest"))
        wait_for(lambda: self.daemon.get("/api/v1/connectors/drain")["state"] == "running", "running sink", 20)
        wait_for(lambda: self.delivered() >= 500, "500 records again", 20)
        self.assertTrue(self.daemon.run_json("connector", "audit", "drain")["consistent"])
        code, _, err = self.daemon.run("connector", "seek", "drain", "--offset", "501000")
        self.assertEqual(code, 1)
        self.assertRegex(err, r"has offsets 0 to \d+, not 501000")
        self.assertIn("is a source", self.daemon.run("connector", "seek", "numbers", "--offset", "0")[2])

    def test_a_source_goes_on_from_an_imported_state(self):
        shown = self.daemon.run_json("state", "show", "numbers")
        self.assertEqual(shown["state"]["bytes"], "500")
        shown["state"]["bytes"] = "490"
        self.daemon.write("state.json", json.dumps(shown))
        self.assertIn("resumes from the imported state", self.ok("state", "import", "numbers", os.path.join(self.daemon.root, "state.json")))
        wait_for(lambda: self.daemon.run_json("state", "show", "numbers")["state"]["in"] == 510, "the last ten numbers again", 20)
        self.assertTrue(self.daemon.run_json("connector", "audit", "numbers")["consistent"])
        restarts = self.daemon.get("/api/v1/connectors/numbers")["restarts"]
        self.daemon.write("state.json", json.dumps({**shown, "state": {**shown["state"], "writer_version": "9" * 65}}))
        self.assertIn("at most 64", self.daemon.run("state", "import", "numbers", os.path.join(self.daemon.root, "state.json"))[2])
        self.daemon.write("state.json", json.dumps({"splits": [{**shown["state"], "split": "a"}]}))
        self.assertIn("has no splits", self.daemon.run("state", "import", "numbers", os.path.join(self.daemon.root, "state.json"))[2])
        self.assertEqual(self.daemon.get("/api/v1/connectors/numbers")["restarts"], restarts, "a refused state must not disturb the source")
        self.daemon.write("state.json", "{}")
        self.assertEqual(self.daemon.run("state", "import", "numbers", os.path.join(self.daemon.root, "state.json"))[0], 1)
        self.assertIn("is a sink", self.daemon.run("connector", "audit", "drain")[1] + self.daemon.run("state", "show", "drain")[2])


if __name__ == "__main__":
    main()
