# SPDX-License-Identifier: Apache-2.0
"""Kafka Connect's transforms in a running daemon."""
import json
import unittest

from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

ROUTE = """
input_format = "StringConverter"
output_format = { type = "JsonConverter", schemas.enable = false }
transforms = [
  { type = "HoistField$Value", field = "line" },
  { type = "InsertField$Value", topic.field = "from" },
  { type = "ReplaceField$Value", exclude = "line" },
  { type = "RegexRouter", regex = 'shop\\.public\\.(.*)', replacement = "%s" },
]
"""


def source(replacement):
    return connector("rows", "random_source", "shop/public.orders", ROUTE % replacement, "count = 5")


class Routing(unittest.TestCase):
    def test_a_router_writes_to_another_stream(self):
        daemon = self.enterContext(Daemon(BUILD, {"rows": source("$1"), "drain": connector("drain", "null_sink", "kafka/orders")})).start()
        wait_for(lambda: daemon.delivered("drain") == 5, "five routed records")
        lines = daemon.command("consume", "kafka/orders", "--limit", "5").splitlines()
        self.assertEqual([json.loads(line)["payload"] for line in lines], ['{"from":"shop.public.orders"}'] * 5)

    def test_a_router_cannot_write_dead_letters(self):
        files = {"rows": source("dlq.$1"), "drain": connector("drain", "null_sink", "dlq/dlq.rows")}
        daemon = self.enterContext(Daemon(BUILD, files)).start()
        wait_for(lambda: daemon.delivered("drain") == 5, "five failed records")
        self.assertNotIn("dlq/orders", daemon.command("topic", "list"))

    def test_the_preview_route_knows_the_stream(self):
        definition = {"key": "rows", "type": "source", "plugin": "random_source", "streams": [{"stream": "shop", "topic": "orders"}],
                      "input_format": {"type": "JsonConverter", "schemas.enable": False},
                      "transforms": [{"type": "InsertField$Value", "topic.field": "from"}]}
        response = self.enterContext(Daemon(BUILD)).start().post("/api/v1/preview", definition=definition, records=[{"payload": "{}"}])
        self.assertEqual(response["results"][0]["outputs"][0]["payload"], '{"from":"shop.orders"}')


if __name__ == "__main__":
    main()
