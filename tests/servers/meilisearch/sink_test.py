# SPDX-License-Identifier: Apache-2.0
"""meilisearch_sink against the real server."""
import json
import unittest
from unittest.mock import ANY

from tests.servers.matrix.destinations import Meilisearch
from tests.servers.sink_cases import SINK, SinkCases
from tests.support.catalogue import PASSWORD, ndjson, run
from tests.support.command_line import PROGRAM, main
from tests.support.connector_files import job_section
from tests.support.postgres_server import Postgres
from tests.support.quiet_server import QuietHandler, QuietServer
from tests.support.waiting import wait_for


class Sink(SinkCases, unittest.TestCase):
    destination, wrong_login, refusal = Meilisearch, {"token": "outdated-key"}, "403"

    # github.com/meilisearch/documentation/issues/2598
    def test_records_without_a_key_all_become_documents(self):
        self.job()
        self.drain('{"id": 1, "user_id": 2}\n{"id": 1, "user_id": 3}\n{}\ngreen tea\n')
        self.assertEqual(len(self.end.rows()), 4)
        self.assertEqual([hit["message"] for hit in self.end.server.ask(f"client.index('{self.end.name}').search('greem')['hits']")], ["green tea"])

    # github.com/meilisearch/meilisearch/issues/4438
    def test_a_document_that_fails_its_task_is_dead_lettered_alone(self):
        self.job(primary_key="sku")
        invalid, missing = self.dead_letters([{"sku": "a", "n": 1}, {"sku": "b c"}, {"n": 2}, {"sku": "a", "n": 3}, {"sku": 7}])
        self.assertRegex(invalid, "b c.{1,9} is invalid")
        self.assertIn("lacks sku", missing)
        self.assertCountEqual(self.end.rows(), [{"sku": "a", "n": 3}, {"sku": 7}])

    def test_the_copy_command_loads_a_file_and_a_database(self):
        url = self.end.server.url.replace("http://", f"meilisearch://:{PASSWORD}@")
        copy = ["env", f"XDG_STATE_HOME={self.daemon.root}", PROGRAM, "copy"]
        self.daemon.write("teas.csv", "id,zip\n1,01067\n2,10115\n")
        run(*copy, self.daemon.root / "teas.csv", url, "--table", self.end.name)
        self.assertCountEqual([row["zip"] for row in self.end.rows()], ["01067", "10115"])
        postgres, table = self.enterContext(Postgres()), self.end.name + "_cups"
        postgres.sql("postgres", f"CREATE TABLE {table} (id int PRIMARY KEY); INSERT INTO {table} VALUES (1), (2)")
        run(*copy, postgres.uri("postgres"), url)
        self.assertCountEqual([row["id"] for row in self.end.server.documents(table)], [1, 2])

    def test_an_index_keeps_its_primary_key(self):
        for key, version in ("sku", 1), (None, 2):
            self.job(primary_key=key)
            self.drain([{"sku": "a", "version": version}])
        self.job(primary_key="version")
        self.append([{"sku": "a", "version": 3}])
        self.assertIn("has the primary key sku", self.daemon.cli("run", "--until-drained", code=1))
        self.assertEqual(self.end.rows(), [{"sku": "a", "version": 2}])

    # github.com/airbytehq/airbyte/issues/19205
    def test_each_topic_fills_its_index_also_with_retried_dead_letters(self):
        for name in "teas", "cups":
            self.daemon.write(name, ndjson([{"sku": name}, {"name": name}]))
        sources = "".join(job_section(f"sources.{name}", "file_source", paths=[self.daemon.root / name]) for name in ("teas", "cups"))
        self.job(sources, index=None, primary_key="sku")
        self.daemon.start()
        wait_for(lambda: self.committed() == 4, "the sink to commit")
        self.assertEqual(self.daemon.stop(), 0)
        self.job(sources, index="new_{topic}")
        self.daemon.start().command("dlq", "retry", SINK)
        wait_for(lambda: {"new_teas", "new_cups"} <= {name for name, index in self.end.server.ask("client.get_all_stats()['indexes']").items()
                                                      if index["numberOfDocuments"]}, "the retried records")
        for name in "teas", "cups":
            self.assertEqual(self.end.server.documents(name), [{"sku": name}])
            self.assertEqual(self.end.server.documents(f"new_{name}"), [{"_sluice_id": ANY, "name": name}])

    def test_a_row_replaces_the_document_of_its_composite_key(self):
        origin, source = self.from_postgres("id int, mail text, price numeric, tags text[], more jsonb, PRIMARY KEY (mail, id)")
        self.job(source)
        origin.sql("""INSERT INTO data VALUES (now(), 1, 'a@b.c', 1, '{x,y}', '{"a": 1}'),
                      (now(), 2, '12', 0.12345678901234567891, '{{1},{NULL}}', NULL)""")
        self.drain()
        origin.sql("UPDATE data SET price = 19.90, updated_at = now() WHERE id = 1")
        self.drain()
        self.assertCountEqual([(row["mail"], row["price"], row["tags"], row["more"]) for row in self.end.rows()],
                              [("a@b.c", 19.9, ["x", "y"], {"a": 1}), ("12", "0.12345678901234567891", [["1"], [None]], None)])

    def test_equal_keys_of_two_tables_stay_apart_in_one_index(self):
        origin, source = self.from_postgres("id int PRIMARY KEY")
        origin.sql("INSERT INTO data VALUES (now(), 1)")
        self.job("".join(source.replace("[source", f"[sources.{name}") for name in ("east", "west")), payload_field="row")
        self.drain()
        self.assertEqual([json.loads(row["row"])["id"] for row in self.end.rows()], [1, 1])

    def test_rows_do_not_replace_each_other_in_an_index_with_another_key(self):
        self.job(primary_key="id")
        self.drain([{"id": 0}])
        origin, source = self.from_postgres("tenant int, id int, PRIMARY KEY (tenant, id)")
        origin.sql("INSERT INTO data VALUES (now(), 1, 1), (now(), 2, 1)")
        self.job(source.replace("[source", "[sources.rows"))
        for _ in range(2):
            self.assertIn("could replace each other", self.daemon.cli("run", "--until-drained", code=1))
        self.assertEqual(self.end.rows(), [{"id": 0}])

    def test_a_wrapped_payload_keeps_its_primary_key(self):
        self.job(primary_key="sku", payload_field="row")
        self.drain([{"sku": "a", "n": 1}, {"sku": "a", "n": 2}])
        self.assertEqual([(row["sku"], json.loads(row["row"])["n"]) for row in self.end.rows()], [("a", 2)])

    def test_a_failed_poll_repeats_the_upload_only_if_the_task_is_gone(self):
        polls, uploads = [503, 404, 503, 200], []

        class Flaky(QuietHandler):
            def do_GET(self):
                self.reply(polls.pop(0) if self.path.endswith("/tasks/1") else 200, '{"status": "succeeded"}')

            def do_POST(self):
                uploads.append(self.read_body())
                self.reply(202, '{"taskUid": 1}')

        server = QuietServer(Flaky)
        self.addCleanup(server.stop)
        self.job(url=server.url)
        self.assertEqual((self.dead_letters([{"n": 1}]), polls, len(uploads)), ([], [], 2))

    def test_only_an_invalid_request_makes_a_dead_letter(self):
        refusals = [(422, "no_space_left_on_device", "system"), (422, "too_many_open_files", "system"), (400, None, None),
                    (500, "database_size_limit_reached", "internal")]

        class Full(QuietHandler):
            def do_GET(self):
                self.reply(200, '{"status": "succeeded"}')

            def do_POST(self):
                is_invalid = b"invalid" in self.read_body()
                if not refusals and not is_invalid:
                    return self.reply(202, '{"taskUid": 1}')
                status, code, kind = refusals.pop(0) if refusals else (400, "malformed_payload", "invalid_request")
                return self.reply(status, json.dumps({"code": code, "type": kind}) if kind else "Bad Request")

        server = QuietServer(Full)
        self.addCleanup(server.stop)
        self.job(url=server.url, restart={"max_delay": "1s"})
        [letter] = self.dead_letters([{"n": 1}, {"n": "invalid"}, {"n": 3}])
        self.assertIn("malformed_payload", letter)

    def test_an_isolated_sink_waits_for_a_task_longer_than_its_call_timeout(self):
        statuses, uploads = ["processing"] * 10 + ["succeeded"], []

        class Slow(QuietHandler):
            def do_GET(self):
                self.reply(200, json.dumps({"status": statuses.pop(0)} if self.path.endswith("/tasks/1") else {}))

            def do_POST(self):
                uploads.append(self.read_body())
                self.reply(202, '{"taskUid": 1}')

        server = QuietServer(Slow)
        self.addCleanup(server.stop)
        self.job(url=server.url, isolation="process", process={"call_timeout": "4s"})
        self.assertEqual((self.dead_letters([{"n": 1}]), len(uploads)), ([], 1))


if __name__ == "__main__":
    main()
