# SPDX-License-Identifier: Apache-2.0
"""`connector unblock` makes a dead letter of the record that blocks a sink, and of no other record."""
import json
import unittest

from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

# A write fails as a whole, so its error does not say which record is the cause.
SINK = """import os
import pathlib
import sluice

class Keys(sluice.Settings):
    directory: pathlib.Path = sluice.setting("Holds the output, and the switches.")
    fails: str = sluice.setting("How a bad record fails.")

class Shop(sluice.ChunkedSink[Keys]):
    buffers = True
    parallel = True

    def open(self):
        self.held = []

    def push(self, batch, records):
        rows = [record.json() for record in records]
        bad = [row["id"] for row in rows if row.get("bad") and not (self.settings.directory / "fixed").exists()]
        limited = self.settings.directory / f"limited-{rows[0]['id']}"
        if self.settings.fails == "limit" and len(rows) == 1 and rows[0]["id"] == 2 and not limited.exists():
            limited.touch()
            raise sluice.ConnectorError("shop.refused", "too many requests", http_status=429)
        if bad and self.settings.fails == "login":
            raise sluice.ConnectorError("shop.refused", "wrong token", http_status=401)
        if bad and self.settings.fails == "bug":
            raise KeyError("price")
        if bad and self.settings.fails == "crash":
            os._exit(9)
        if bad and self.settings.fails == "size" and len(rows) == 1:
            bad = []
        if bad:
            error = {"fatal": sluice.FatalError, "record": sluice.RecordError}.get(self.settings.fails, sluice.ConnectorError)
            raise error("shop.refused", f"cannot store {bad[0]}")
        self.held += [row["id"] for row in rows]

    def flush(self):
        with (self.settings.directory / "out").open("a") as file:
            file.writelines(f"{id}\\n" for id in self.held)
        self.held = []
"""


class Unblock(unittest.TestCase):
    def prepare(self):
        self.daemon = self.enterContext(Daemon(BUILD))
        self.daemon.write("shop.py", SINK)
        self.daemon.write("out", "")

    def start(self, fails, bad=(5,), name="in.jsonl", **sink):
        self.prepare()
        self.daemon.write("in.jsonl", "".join(json.dumps({"id": id, "bad": "yes" if id in bad else None}) + "\n" for id in range(9)))
        self.daemon.write("in.csv", "id,bad\n" + "".join(f"{id},{'yes' if id in bad else ''}\n" for id in range(9)))
        self.daemon.deploy("items", "edition = 4\n" + job_section("source", "file_source", paths=[f"../{name}"]) +
                           job_section("sink", str(self.daemon.root / "shop.py"), directory="..", fails=fails, **sink))
        self.daemon.start()

    def unblock(self):
        """Repeats the command until a write has failed, and returns its result."""
        def unblocked():
            code, out, err = self.daemon.run("connector", "unblock", "items", "--json")
            self.assertTrue(code == 0 or "pipeline.not_blocked" in out + err or "already restarting" in out + err, out + err)
            return code == 0 and json.loads(out)
        return wait_for(unblocked, "a failed write")

    def await_output(self, ids):
        wait_for(lambda: len(self.daemon.read("out").split()) >= len(ids), f"the records {ids}")
        self.assertEqual([int(id) for id in self.daemon.read("out").split()], ids)

    def assert_only_five_is_a_dead_letter(self, code):
        record = self.unblock()["dead_lettered"]
        self.assertEqual((record["topic"], record["partition"], record["offset"], record["error"]["code"]), ("items/items", 0, 5, code))
        self.await_output([0, 1, 2, 3, 4, 6, 7, 8])
        wait_for(lambda: self.daemon.delivered("items_sink") == 8, "the commit")
        self.assertEqual(self.daemon.cli("dlq", "list", "items_sink").count("items/items/0@"), 1)
        self.assertTrue(self.daemon.get("connectors/items_sink/audit")["consistent"])

    def test_an_error_that_stops_the_sink(self):
        self.start("fatal")
        self.assert_only_five_is_a_dead_letter("shop.refused")
        self.assertIn("no failed write blocks items_sink", self.daemon.cli("connector", "unblock", "items", code=1))
        self.daemon.write("fixed", "")
        self.daemon.cli("dlq", "retry", "items_sink")
        self.await_output([0, 1, 2, 3, 4, 6, 7, 8, 5])

    def test_a_bug_in_a_python_sink(self):
        self.start("bug")
        wait_for(lambda: "sluice connector unblock JOB" in self.daemon.cli("why", "items_sink"), "the end of the sink's own search")
        self.assertRegex(self.daemon.cli("why", "items_sink"), r"at offset 5 of items/items partition 0:\s+KeyError")
        self.assert_only_five_is_a_dead_letter("plugin.exception")
        self.assertNotIn("plugin.exception", [each["code"] for each in self.daemon.status("items_sink")["conditions"]])

    def test_a_refusal_that_looks_like_an_outage(self):
        self.start("outage", name="in.csv")
        self.assert_only_five_is_a_dead_letter("shop.refused")

    def test_a_rate_limit_during_the_search_is_waited_out(self):
        self.start("limit")
        self.assert_only_five_is_a_dead_letter("shop.refused")
        self.assertTrue((self.daemon.root / "limited-2").exists())

    def test_a_refused_login_makes_no_dead_letter(self):
        self.start("login")
        wait_for(lambda: "wrong token" in self.daemon.cli("why", "items_sink"), "the failure")
        self.assertIn("no record causes its error: wrong token", self.daemon.cli("connector", "unblock", "items", code=1))

    def test_several_partitions_are_unblocked_one_by_one(self):
        for workers in 1, 2:
            with self.subTest(workers=workers):
                self.prepare()
                self.daemon.deploy("items", f'key = "items"\ntype = "sink"\nplugin = "{self.daemon.root / "shop.py"}"\nworkers = {workers}\n'
                                   'streams = [{stream = "s", topic = "t", partitions = 2}]\nplugin_config = {directory = "..", fails = "fatal"}\n')
                self.daemon.start()
                wait_for(lambda: self.daemon.serving(["items"]), "the sink")
                records = [{"partition": id // 3, "payload": json.dumps({"id": id, "bad": id % 3 == 1})} for id in range(6)]
                self.daemon.cli("produce", "s/t", stdin="".join(json.dumps(record) + "\n" for record in records))
                found = [self.unblock()["dead_lettered"] for _ in range(2)]
                self.assertEqual(sorted((record["partition"], record["offset"]) for record in found), [(0, 1), (1, 1)])
                wait_for(lambda: self.daemon.delivered("items") == 4, "the other records")
                self.assertEqual({int(id) for id in self.daemon.read("out").split()}, {0, 2, 3, 5})

    def test_a_record_that_kills_the_plugins_process(self):
        self.start("crash")
        self.assert_only_five_is_a_dead_letter("plugin.process_ended")

    def test_a_rejection_under_the_policy_stop(self):
        self.start("record", failure={"record": "stop"})
        self.assert_only_five_is_a_dead_letter("shop.refused")

    def test_a_failed_transform_under_the_policy_stop(self):
        self.start("fatal", failure={"record": "stop"}, transforms=[{"type": "cast", "fields": {"bad": "number"}}])
        self.assert_only_five_is_a_dead_letter("pipeline.transform_failed")

    def test_each_command_passes_one_record(self):
        self.start("fatal", bad=(0, 1, 8))
        self.assertEqual([self.unblock()["dead_lettered"]["offset"] for _ in range(3)], [0, 1, 8])
        self.await_output([2, 3, 4, 5, 6, 7])

    def test_records_that_pass_alone_are_delivered(self):
        self.start("size")
        self.assertIsNone(self.unblock()["dead_lettered"])
        self.await_output(list(range(9)))

    def test_a_change_event_stays(self):
        self.start("fatal", bad=())
        self.await_output(list(range(9)))
        event = {"payload": json.dumps({"id": 9, "bad": "yes"}), "headers": [{"name": "sluice.table", "value": '{"name":"t"}'}]}
        self.daemon.cli("produce", "items/items", stdin=json.dumps(event))
        wait_for(lambda: self.daemon.status("items_sink")["state"] == "error", "the failure")
        self.assertRegex(self.daemon.cli("connector", "unblock", "items", code=1), "offset 9 .* is a change event.*cannot store 9")
        self.daemon.write("fixed", "")
        self.daemon.cli("connector", "restart", "items_sink")
        self.await_output(list(range(10)))

    def test_a_source_and_a_paused_sink_are_refused(self):
        self.start("fatal")
        self.assertIn("only a sink", self.daemon.cli("connector", "unblock", "items_source", code=1))
        self.daemon.cli("connector", "pause", "items_sink")
        self.assertIn("resume it first", self.daemon.cli("connector", "unblock", "items", code=1))


if __name__ == "__main__":
    main()
