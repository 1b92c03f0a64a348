# SPDX-License-Identifier: Apache-2.0
"""The configurations of Iceberg's sink connector, on the catalog of tests/servers/iceberg. The expectations come from the connector's source."""
import unittest

from tests.servers.connect.records import NESTED
from tests.servers.connect.rig import JSON, Sluice
from tests.servers.iceberg.job import use_pyiceberg
from tests.servers.iceberg.servers import LakeTable, shared_catalog
from tests.support.command_line import BUILD, main
from tests.support.waiting import wait_for

PLAIN = {"value.converter": JSON, "value.converter.schemas.enable": "false"}
CREATE = {"iceberg.tables.auto-create-enabled": "true"}


class Iceberg(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        shared_catalog()
        cls.sluice = cls.enterClassContext(Sluice(BUILD))
        cls.sluice.daemon.stop()
        use_pyiceberg(cls.sluice.daemon).start()

    def deliver(self, name, values, config):
        """Returns the table NAME.t, once it has a row for each value that is no tombstone."""
        own, table = shared_catalog().settings(name), LakeTable(name, "t")
        catalog = {"type": "rest", "uri": own["url"], "s3.endpoint": own["s3.endpoint"], "client.region": own["s3.region"],
                   "s3.access-key-id": own["s3.access_key_id"], "s3.secret-access-key": own["s3.secret_access_key"], "s3.path-style-access": "true"}
        self.sluice.produce(name, [(None, value) for value in values])
        self.sluice.run(name, {"connector.class": "org.apache.iceberg.connect.IcebergSinkConnector", "topics": name, "iceberg.tables": f"{name}.t",
                               "iceberg.control.commit.interval-ms": 200, **{f"iceberg.catalog.{key}": value for key, value in catalog.items()}, **config})
        self.addCleanup(self.sluice.delete, name)
        wait_for(lambda: self.sluice.is_running(name) and len(table.rows()) >= sum(map(bool, values)), "the rows", 300, 0.3, tolerate=(LookupError,))
        self.assertEqual(self.sluice.status(name)["conditions"], [])
        return table

    def test_a_schema_gives_the_columns_of_a_partitioned_table(self):
        table = self.deliver("typed", [None, NESTED], CREATE | {"iceberg.tables.default-partition-by": "days(at), bucket(id, 4)"})
        self.assertEqual([kind["type"] if isinstance(kind, dict) else kind for kind in table.columns().values()],
                         ["int", "decimal(38, 2)", "date", "timestamptz", "long", "binary", "list", "struct", "string"])
        self.assertEqual([field["transform"] for field in table.metadata()["partition-specs"][-1]["fields"]], ["day", "bucket[4]"])
        self.assertEqual(table.rows(), [{"id": 1, "price": "-1234567890123456.78", "day": "2024-02-03", "at": "2024-02-03T01:02:03.004Z",
                                         "micros": 1706922123000007, "raw": "\\x6869", "tags": ["a"], "place": {"city": "Oslo"}, "note": "none"}])
        self.sluice.stop("typed")
        self.assertEqual(self.sluice.request("DELETE", "/connectors/typed/offsets")[0], 400)

    def test_the_logins_are_masked(self):
        secrets = {f"iceberg.catalog.{key}": "id:hidden" for key in ("credential", "token", "s3.secret-access-key")}
        config = {"connector.class": "IcebergSink", "topics": "t", "iceberg.tables": "db.t", "iceberg.catalog.type": "rest",
                  "iceberg.catalog.uri": shared_catalog().settings("db")["url"], "iceberg.catalog.s3.access-key-id": "id", **secrets}
        self.sluice.call("POST", "/connectors", {"name": "masked", "config": config, "initial_state": "STOPPED"})
        self.assertNotIn("hidden", str(self.sluice.call("GET", "/connectors/masked/config")))

    def test_plain_json_evolves_the_table(self):
        values = [b'{"id": 1, "place": {"x": 1.5}, "tags": []}', b'{"id": 2, "place": {"x": 2, "city": "Oslo"}, "tags": ["a"]}']
        table = self.deliver("evolving", values, PLAIN | CREATE | {"iceberg.tables.evolve-schema-enabled": "true"})
        self.assertCountEqual(table.rows(), [{"id": 1, "place": {"x": 1.5, "city": None}, "tags": None},
                                             {"id": 2, "place": {"x": 2, "city": "Oslo"}, "tags": ["a"]}])

    def test_empty_values_reach_their_columns_and_create_none(self):
        tags = {"type": "list", "element-id": 3, "element": "string", "element-required": False}
        attrs = {"type": "map", "key-id": 4, "key": "string", "value-id": 5, "value": "string", "value-required": False}
        values = [b'{"tags": [], "attrs": {}, "extra": []}', b'{"tags": [null], "attrs": {"a": null}, "extra": {"a": null}}']
        for evolves in "true", "false":
            name = f"empty_{evolves}"
            LakeTable(name, "t").create([{"id": 1, "name": "tags", "type": tags, "required": True}, {"id": 2, "name": "attrs", "type": attrs, "required": False}])
            self.assertCountEqual(self.deliver(name, values, PLAIN | {"iceberg.tables.evolve-schema-enabled": evolves}).rows(),
                                  [{"tags": [], "attrs": {}}, {"tags": [None], "attrs": {"a": None}}])

    def test_a_member_is_created_by_its_first_typed_value(self):
        values = [b'{"a": {"id": 1, "tags": [], "none": null}}', b'{"a": {"id": 2, "tags": ["x"]}}', b'{"a": {"id": 3, "tags": [], "more": {}}}']
        table = self.deliver("members", values, PLAIN | CREATE | {"iceberg.tables.evolve-schema-enabled": "true"})
        self.assertCountEqual([row["a"] for row in table.rows()], [{"id": 1, "tags": None}, {"id": 2, "tags": ["x"]}, {"id": 3, "tags": []}])

    def test_without_evolution_a_field_without_a_column_is_dropped(self):
        LakeTable("fixed", "t").create([{"id": 1, "name": "id", "type": "long", "required": True}])
        self.assertEqual(self.deliver("fixed", [b'{"id": 1, "extra": "x"}'], PLAIN).rows(), [{"id": 1}])
        self.assertCountEqual(self.deliver("created", [b'{"a": {"b": 1}}', b'{"a": {"b": 2, "c": 3}, "extra": "x"}'], PLAIN | CREATE).rows(),
                              [{"a": {"b": 1}}, {"a": {"b": 2}}])


if __name__ == "__main__":
    main()
