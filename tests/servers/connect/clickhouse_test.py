# SPDX-License-Identifier: Apache-2.0
"""The configurations of ClickHouse's sink connector, on the engine of tests/servers/chdb. The expectations come from the connector's source."""
import tempfile
import unittest
from pathlib import Path

from tests.servers.chdb.adapter import Server
from tests.servers.connect.records import NESTED
from tests.servers.connect.rig import JSON, STRING, Sluice
from tests.support.catalogue import PASSWORD
from tests.support.command_line import BUILD, main
from tests.support.waiting import wait_for


class ClickHouse(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = Server(Path(cls.enterClassContext(tempfile.TemporaryDirectory())))
        cls.addClassCleanup(cls.server.stop)
        cls.server.prepare()
        cls.server.start()
        cls.sluice = cls.enterClassContext(Sluice(BUILD))

    def deliver(self, topic, table, columns, values, config):
        """Returns the table's rows, once it has one for each value that is no tombstone."""
        def rows():
            self.sluice.is_running(topic)
            found = self.server.query(f"SELECT * FROM `{table}` ORDER BY id").replace("\t", "|").splitlines()
            return len(found) >= sum(map(bool, values)) and found

        self.server.query(f"CREATE TABLE `{table}` ({columns}) ENGINE = MergeTree ORDER BY id")
        self.sluice.produce(topic, [(None, value) for value in values])
        self.sluice.run(topic, {"connector.class": "com.clickhouse.kafka.connect.ClickHouseSinkConnector", "topics": topic,
                                "hostname": "127.0.0.1", "port": self.server.port, "username": "sluice", "password": PASSWORD, **config})
        found = wait_for(rows, "the rows", interval=0.2)
        self.assertEqual(self.sluice.status(topic)["conditions"], [])
        return found

    def test_a_struct_fills_the_table_of_its_topic(self):
        columns = ("id Int32, price Decimal(20, 2), day Date, at DateTime64(3, 'UTC'), micros DateTime64(6, 'UTC'), raw String, tags Array(String), "
                   "place Tuple(city String), note String")
        self.assertEqual(self.deliver("shop.orders", "shop.orders", columns, [None, NESTED], {}),
                         ["1|-1234567890123456.78|2024-02-03|2024-02-03 01:02:03.004|2024-02-03 01:02:03.000007|hi|['a']|('Oslo')|none"])

    def test_plain_json_goes_to_the_mapped_table_without_its_unknown_fields(self):
        config = {"value.converter": JSON, "value.converter.schemas.enable": "false", "topic2TableMap": "a-b.c=clicks, clicks=other",
                  "clickhouseSettings": "async_insert=1,date_time_input_format=best_effort"}
        values = [b'{"id": 1, "n": 12345678.5, "extra": true}', b'{"id": 2, "n": null}']
        self.assertEqual(self.deliver("a-b.c", "clicks", "id Int32, n Decimal(12, 2) DEFAULT 7", values, config), ["1|12345678.5", "2|7"])

    def test_text_is_read_as_json(self):
        config = {"value.converter": STRING, "customInsertFormat": "true", "insertFormat": "JSON"}
        self.assertEqual(self.deliver("text", "text", "id Int32", [b'{"id": 1}'], config), ["1"])


if __name__ == "__main__":
    main()
