# SPDX-License-Identifier: Apache-2.0
"""Jobs that read a JetStream stream and relay it to another."""
import base64
import json
import os
import unittest
from typing import Any

from tests.servers.mirror_conformance.servers import shared
from tests.servers.nats.adapter import Server
from tests.support.catalogue import PASSWORD
from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon

ARRAY = '[ {"id": 1}, {"id": 2.50} ]'
SPLIT = {"type": "split"}


class Jobs(unittest.TestCase):
    def setUp(self) -> None:
        self.daemon, self.name = self.enterContext(Daemon(BUILD)), "t" + os.urandom(6).hex()
        self.server = shared(Server)
        self.url = f"nats://sluice:{PASSWORD}@127.0.0.1:{self.server.port}"
        # Only a whole token is a wildcard.
        self.subject, self.target = f"{self.name}.orders*", f"{self.name}.a>b"
        self.server.add_stream(self.name, subjects=[self.subject, f"{self.name}.orders1"])
        self.server.add_stream(self.name + "_copy", subjects=[self.target])
        self.relay = job_section("sinks.relay", "nats_sink", url=self.url, subject=self.target)
        self.server.client("request", f"{self.name}.orders1", "{}")
        self.server.client("request", self.subject, ARRAY)

    def drain(self, *sinks: str, edition: int = 4, **settings: Any) -> None:
        source = job_section("source", "nats_source", url=self.url, stream=self.name, subject=self.subject, **settings)
        self.daemon.deploy(self.name, f"edition = {edition}\n" + source + "".join(sinks))
        code, _, log = self.daemon.run("run", "--until-drained", "--strict")
        self.assertEqual(code, 0, log)

    def to_file(self, name: str = "out", **settings: Any) -> str:
        return job_section(f"sinks.{name}", "file_sink", path=f"../{name}.ndjson", **settings)

    def written(self, name: str = "out") -> list[Any]:
        events = [json.loads(line, parse_float=str) for line in self.daemon.read(f"{name}.ndjson").splitlines()]
        self.assertEqual({event["subject"] for event in events}, {self.subject})
        return [event.get("id", "whole") for event in events]

    def assert_relayed_unchanged(self) -> None:
        self.assertEqual(self.server.count(self.name + "_copy"), 1)
        message = self.server.api(f"STREAM.MSG.GET.{self.name}_copy", seq=1)["message"]
        self.assertEqual((message["subject"], base64.b64decode(message["data"]).decode()), (self.target, ARRAY))

    def test_an_array_is_split_and_acknowledged(self) -> None:
        self.drain(self.to_file(), consumer="reader")
        self.assertEqual(self.written(), [1, "2.50"])
        self.assertEqual(self.server.api(f"CONSUMER.INFO.{self.name}.reader")["ack_floor"]["stream_seq"], 2)

    def test_arrays_and_other_messages_keep_their_order(self) -> None:
        self.drain(self.to_file())
        for message in '{"id":3}', "text", '[{"id":4},{"id":5}]', '{"id":6}', "[7]", "[]", '{"id":8}':
            self.server.client("request", self.subject, message)
        self.drain(self.to_file())
        self.assertEqual(self.written(), [1, "2.50", 3, "whole", 4, 5, 6, "whole", 8])

    def test_steps_see_the_parts(self) -> None:
        self.drain(self.to_file(), transforms=[{"type": "filter", "keep": {"field": "id", "equals": 1}}])
        self.assertEqual(self.written(), [1])

    def test_a_relay_with_a_step_keeps_the_array(self) -> None:
        self.drain(self.relay, transforms=[{"type": "filter", "keep": {"field": "$key", "exists": True}}])
        self.assert_relayed_unchanged()

    def test_each_sink_gets_its_own_form(self) -> None:
        self.drain(self.relay, self.to_file(), self.to_file("own", transforms=[SPLIT]), self.to_file("whole", event={"split_arrays": False}))
        self.assert_relayed_unchanged()
        self.assertEqual([self.written(name) for name in ("out", "own", "whole")], [[1, "2.50"], [1, "2.50"], ["whole"]])

    def test_a_split_step_still_gets_the_array(self) -> None:
        self.drain(self.to_file(), transforms=[SPLIT])
        self.assertEqual(self.written(), [1, "2.50"])

    def test_edition_3_keeps_the_array(self) -> None:
        self.drain(self.to_file(), edition=3)
        self.assertEqual(self.written(), ["whole"])


if __name__ == "__main__":
    main()
