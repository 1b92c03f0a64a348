# SPDX-License-Identifier: Apache-2.0
"""A source that routes records to topics by name, and a sink that subscribes by pattern."""
import unittest
from pathlib import Path

from tests.support.command_line import BUILD, main
from tests.support.demo import DemoDaemon
from tests.support.waiting import wait_for

SINK = 'key = "out"\ntype = "sink"\nplugin = "null_sink"\nworkers = 2\n[[streams]]\nstream = "db"\ntopic_pattern = "t.*"\n'


class Routing(unittest.TestCase):
    def setUp(self):
        self.daemon = DemoDaemon({"out": SINK})
        self.addCleanup(self.daemon.remove)
        self.root = Path(self.daemon.root)
        self.daemon.write("connectors.d/in.toml", f"""key = "in"
type = "source"
plugin = "{BUILD}/tests/integration/pipeline/lists_source.so"
connector = "routing_source"
[[streams]]
stream = "db"
topic = "state"
partitions = 2
[plugin_config]
folder = "{self.root}"
""")

    def emit(self, *topics):
        with (self.root / "routes").open("a") as file:
            file.write("\n".join(topics) + "\n")

    def status(self, key):
        return next(row for row in self.daemon.get("/api/v1/connectors")["connectors"] if row["key"] == key)

    def test_routed_topics_reach_a_pattern_sink_once_across_a_restart(self):
        self.daemon.start()
        self.assertEqual(wait_for(lambda: self.status("out")["conditions"], "condition", 60)[0]["code"], "pipeline.no_matching_topic")
        self.emit("state", "t.b", "other", "t.b")
        wait_for(lambda: self.status("out")["out"] == 2, "first topic", 60)
        self.emit("t.a", "t.b")
        wait_for(lambda: self.status("out")["out"] == 4, "second topic", 60)
        self.assertEqual(self.daemon.stop(), 0)
        self.emit("t.a")
        self.daemon.start()
        wait_for(lambda: self.status("out")["out"] >= 5, "record after the restart", 60)
        topics = [topic for topic in self.daemon.get("/api/v1/topics")["topics"] if topic["name"].startswith("db/")]
        self.assertEqual({topic["name"]: sum(p["records"] for p in topic["partitions"]) for topic in topics},
                         {"db/state": 1, "db/other": 1, "db/t.a": 2, "db/t.b": 3})
        for key, partitions in (("in", 8), ("out", 4)):
            audit = self.daemon.get(f"/api/v1/connectors/{key}/audit")
            self.assertEqual((audit["consistent"], len(audit["partitions"])), (True, partitions))

    def test_checkpoints_are_acknowledged_and_an_invalid_topic_stores_nothing(self):
        acks = self.root / "acks"
        self.emit("-")
        self.daemon.start()
        wait_for(lambda: acks.exists() and len(acks.read_text()) >= 2, "acks of a new and an unchanged checkpoint", 60)
        self.emit("t.a", "not valid")
        wait_for(lambda: self.status("in")["state"] == "error", "error", 60)
        self.assertIn("not valid", self.status("in")["last_error"]["text"])
        self.assertEqual(self.daemon.get("/api/v1/connectors/in/state")["state"]["bytes"], "1")

    def test_check_rejects_misused_patterns(self):
        for text, message in ((SINK + 'topic = "a"', "either"), (SINK.replace("t.*", "^t.+"), "regular expression"),
                              ('start_from = "latest"\n' + SINK, "earliest")):
            self.daemon.write("connectors.d/out.toml", text)
            code, out, err = self.daemon.run("check")
            self.assertEqual(code, 5)
            self.assertIn(message, out + err)


if __name__ == "__main__":
    main()
