# SPDX-License-Identifier: Apache-2.0
"""Configurations that worked on the Debezium versions that users run keep working, with their leftover keys."""
import unittest

from tests.servers.connect.rig import Sluice
from tests.servers.debezium.databases import PostgresDatabase
from tests.support.command_line import BUILD, main
from tests.support.waiting import wait_for

TABLE = "CREATE TABLE t (id int PRIMARY KEY)"
UNWRAP = {"transforms": "u", "transforms.u.type": "io.debezium.transforms.ExtractNewRecordState"}


class Versions(unittest.TestCase):
    def setUp(self) -> None:
        self.sluice = self.enterContext(Sluice(BUILD))
        self.source = PostgresDatabase(f"{TABLE}; INSERT INTO t VALUES (1), (2)")

    def test_a_delete_reaches_only_the_sink_that_enables_deletes(self) -> None:
        self.sluice.run("source", self.source.properties() | {"topic.prefix": "shop", "database.include": "shop"})
        targets = {deletes: PostgresDatabase(TABLE) for deletes in ("true", "false")}
        for deletes, target in targets.items():
            login = target.server.env
            self.sluice.run(f"sink_{deletes}", UNWRAP | {
                "connector.class": "io.confluent.connect.jdbc.JdbcSinkConnector", "topics": "shop.public.t", "table.name.format": "t",
                "connection.url": f"jdbc:postgresql://127.0.0.1:{login['PGPORT']}/{target.name}", "connection.user": "postgres",
                "connection.password": login["PGPASSWORD"], "connection.host": "db", "insert.mode": "upsert", "pk.mode": "record_key",
                "delete.enabled": deletes})
        self.sluice.records("shop.public.t", 2)
        self.source.sql("DELETE FROM t WHERE id = 1; INSERT INTO t VALUES (3)")
        for deletes, expected in ("true", ["2", "3"]), ("false", ["1", "2", "3"]):
            wait_for(lambda target=targets[deletes], ids=expected: target.sql("SELECT id FROM t ORDER BY id").split() == ids, f"the rows {expected}")
        for key in "database.include", "connection.host":
            self.assertIn(f"Sluice ignores these keys: {key}", self.sluice.log())

    def test_the_hint_for_a_publication_of_all_tables_can_be_followed(self) -> None:
        name = self.source.name
        self.source.sql(f"DROP PUBLICATION dbz_publication; CREATE USER {name} REPLICATION PASSWORD 'narrow'; ALTER TABLE t OWNER TO {name}")
        config = self.source.properties() | {"topic.prefix": "shop", "database.user": name, "database.password": "narrow"}

        def trace() -> str:
            return str(self.sluice.call("GET", "/connectors/source/status")["connector"].get("trace", ""))

        for grant in "SELECT 1", f"GRANT CREATE ON DATABASE {name} TO {name}":
            self.sluice.delete("source")
            self.source.sql(grant)
            self.sluice.post("source", config)
            self.assertRegex(wait_for(trace, "the failure"), r"(?s)FOR ALL TABLES.*as a superuser.*`publication.autocreate.mode`")
        self.sluice.post("source", config | {"publication.autocreate.mode": "filtered"})
        self.assertEqual(len(self.sluice.records("shop.public.t", 2)), 2)


if __name__ == "__main__":
    main()
