# SPDX-License-Identifier: Apache-2.0
"""What is particular to a mirror in Meilisearch. tests/servers/mirror_conformance has the cases of every mirror."""
import unittest

from tests.servers.matrix.destinations import Meilisearch
from tests.servers.matrix.origins import PostgresChanges
from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

# The connector's page lists these.
ACTIONS = ["documents.*", "indexes.create", "indexes.get", "indexes.delete", "indexes.swap", "settings.update", "tasks.get"]


class Mirror(unittest.TestCase):
    maxDiff = None

    def setUp(self) -> None:
        self.daemon = self.enterContext(Daemon(BUILD))
        self.end, self.origin = Meilisearch(self.daemon, self.addCleanup), PostgresChanges(self.daemon, self.addCleanup)
        self.addresses = self.end.addresses()
        self.server, self.index = self.end.server, self.end.name
        self.source_key, self.sink_key = f"{self.origin.name}_source", f"{self.origin.name}_sink"

    def table(self, columns: str, rows: str) -> None:
        self.origin.columns = columns
        self.source = self.origin.section("source")
        self.origin.sql(f"INSERT INTO data {rows}")

    def job(self, **settings: object) -> None:
        self.daemon.deploy(self.origin.name, "edition = 4\n" + self.source + job_section("sink", "meilisearch_sink", **self.addresses | settings))

    def search(self, field: str, **query: object) -> list[object]:
        if self.index not in self.server.created_indexes():
            return []
        return sorted(hit.get(field) for hit in self.server.call("POST", f"indexes/{self.index}/search", query)["hits"])

    def expect(self, field: str, values: list[object], **query: object) -> None:
        wait_for(lambda: self.search(field, **query) == values, f"{field} to be {values}", interval=0.2)

    def configure(self, **settings: object) -> None:
        self.server.run_task("PATCH", f"indexes/{self.index}/settings", settings)

    def test_an_index_keeps_its_settings_through_a_reload_a_rename_and_a_truncate(self) -> None:
        self.table("id int PRIMARY KEY, name text", "VALUES (1, 'apple'), (2, 'pear')")
        key = self.server.call("POST", "keys", {"actions": ACTIONS, "indexes": [f"{self.end.name}*", "_sluice_*"], "expiresAt": None})["key"]
        self.job(index=self.end.name + "_{plain_name}", token=key)
        self.index = f"{self.end.name}_data"
        self.daemon.start()
        self.expect("name", ["apple", "pear"])
        self.configure(synonyms={"fruit": ["apple", "fig"]})
        self.origin.sql("UPDATE data SET name = 'fig' WHERE id = 1; DELETE FROM data WHERE id = 2")
        self.expect("name", ["fig"])
        self.server.run_task("POST", f"indexes/{self.index}/documents", [{"_sluice_id": "stray", "name": "apple"}])
        self.daemon.command("connector", "snapshot", self.source_key, "public.data")
        self.expect("name", ["fig"], q="fruit")
        self.origin.sql("ALTER TABLE data RENAME TO food; INSERT INTO food VALUES (3, 'apple')")
        self.index = f"{self.end.name}_food"
        self.expect("name", ["apple", "fig"], q="fruit")
        self.origin.sql("TRUNCATE food; INSERT INTO food VALUES (4, 'fig')")
        self.expect("id", [4], q="fruit")
        wait_for(lambda: [name for name in self.server.created_indexes() if self.end.name in name] == [self.index], "the other indexes to go")
        self.assertEqual(self.server.call("POST", "indexes/_sluice_state/search", {"q": "food"})["hits"], [])

    def test_filters_see_numbers_arrays_and_json_and_verify_agrees(self) -> None:
        self.table("id int PRIMARY KEY, zip text, price numeric(38,18), free numeric, tags text[], sizes numeric[], days timestamptz[], more jsonb",
                   """VALUES (1, '01067', 10, 1.50, '{x,"a b",NULL}', '{{1.50},{2}}', '{2026-03-25 10:00Z}', '{"a": {"b": 1}}'),
                             (2, '10115', 19.99, 0.12345678901234567891, '{}', NULL, NULL, '"text"'), (3, '', 4.35, 'NaN', NULL, NULL, NULL, 'null')""")
        self.job()
        self.daemon.start()
        self.expect("id", [1, 2, 3])
        self.configure(filterableAttributes=["zip", "price", "tags", "more"])
        filters = ["zip = '01067'", "price = 19.99", "price < 11", "tags = 'a b'", "more.a.b = 1"]
        self.assertEqual([self.search("id", filter=text) for text in filters], [[1], [2], [1, 3], [1], [1]])
        self.assertIn("equal, 3 rows", self.daemon.cli("mirror", "verify", self.source_key, self.sink_key))

    def test_long_fractions_stay_exact_through_partial_updates_and_a_rename(self) -> None:
        self.table("id int PRIMARY KEY, x float8, xs float8[], more jsonb, big text",
                   """SELECT n, sqrt(n), ARRAY[ln(n)], jsonb_build_object('a', exp(n / 99.0)), (SELECT string_agg(md5(k::text), '')
                      FROM generate_series(1, 200) k) FROM generate_series(1, 200) n""")
        self.job()
        self.daemon.start()
        self.expect("id", list(range(1, 201)), limit=1000)
        self.origin.sql("""ALTER TABLE data RENAME xs TO ys; UPDATE data SET x = 0.5 WHERE id = 2;
                           BEGIN; UPDATE data SET x = pi() WHERE id = 3; UPDATE data SET x = 0.25 WHERE id = 3; COMMIT; DELETE FROM data WHERE id = 200""")
        self.expect("id", list(range(1, 200)), limit=1000)
        self.assertIn("equal, 199 rows", self.daemon.cli("mirror", "verify", self.source_key, self.sink_key))
        self.assertEqual({row["id"]: row["x"] for row in self.end.rows() if row["id"] < 5}, {1: 1, 2: 0.5, 3: 0.25, 4: 2})

    def test_keys_that_are_no_valid_ids_stay_apart(self) -> None:
        keys = ["", "a b", "a_b", "a/b", "_a", "ü", "x" * 600]
        self.table("id text PRIMARY KEY, n int", "VALUES " + ", ".join(f"('{key}', {n})" for n, key in enumerate(keys)))
        self.job()
        self.daemon.start()
        self.expect("id", sorted(keys))
        self.origin.sql("DELETE FROM data WHERE n % 2 = 0")
        self.expect("id", sorted(keys[1::2]))

    def test_a_mirror_takes_over_the_index_of_a_polling_job_only_if_it_is_told_to(self) -> None:
        self.server.run_task("POST", "indexes", {"uid": self.index, "primaryKey": "id"})
        self.server.run_task("POST", f"indexes/{self.index}/documents", [{"id": 1, "name": "old"}, {"id": 9, "name": "deleted"}])
        self.table("id int PRIMARY KEY, name text", "VALUES (1, 'apple'), (2, 'pear')")
        self.job()
        self.daemon.start()
        wait_for(lambda: "keep_existing_rows = false" in str(self.daemon.status(self.sink_key)), "the refusal")
        self.assertEqual(self.search("name"), ["deleted", "old"])
        self.job(keep_existing_rows=False)
        self.daemon.cli("reload")
        self.expect("name", ["apple", "pear"])
        self.origin.sql("DELETE FROM data WHERE id = 2")
        self.expect("name", ["apple"])
        self.assertEqual(self.end.rows(), [{"id": 1, "name": "apple"}])

    def test_a_primary_key_that_would_merge_rows_holds_the_table(self) -> None:
        self.server.run_task("POST", "indexes", {"uid": self.index, "primaryKey": "id"})
        self.table("tenant int, id int, PRIMARY KEY (tenant, id)", "VALUES (1, 1), (2, 1)")
        self.job()
        self.daemon.start()
        wait_for(lambda: "which is not the table's key" in str(self.daemon.status(self.sink_key)), "the held table")
        self.assertEqual(self.end.rows(), [])
        self.server.run_task("DELETE", f"indexes/{self.index}")
        self.expect("tenant", [1, 2])

    def test_migrations_reach_every_page_of_a_large_table(self) -> None:
        self.table("id int PRIMARY KEY, name text", "SELECT n, 'x' FROM generate_series(1, 12000) n")
        self.job()
        self.assertEqual(self.daemon.spawn("--until-drained", "--strict").wait(180), 0, self.daemon.log_tail())
        self.origin.sql("ALTER TABLE data RENAME name TO title; ALTER TABLE data ADD stock int DEFAULT 7; INSERT INTO data VALUES (0, 'x')")
        self.assertEqual(self.daemon.spawn("--until-drained", "--strict").wait(180), 0, self.daemon.log_tail())
        rows = self.end.rows()
        self.assertEqual((len(rows), {(row.get("name"), row.get("title"), row.get("stock")) for row in rows}), (12001, {(None, "x", 7)}))


if __name__ == "__main__":
    main()
