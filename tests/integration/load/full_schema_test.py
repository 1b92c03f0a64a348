# SPDX-License-Identifier: Apache-2.0
"""What edition 2's `full_schema` adds to the records of the database sources, and to the tables that a tap loads."""
import json
import unittest

from tests.integration.taps import singer_test as singer
from tests.integration.taps.tap_fixture import Job, Tap
from tests.integration.taps.warehouse_test import MOMENT, TEXT, row, schema
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector_file
from tests.support.daemon import Daemon
from tests.support.mysql_server import MysqlServer
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for

INTEGER = {"type": "integer"}


def header(record, name):
    return next(each["value"] for each in record["headers"] if each["name"] == name)


class FullSchema:
    """The cases for both databases."""

    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD))

    def start_sources(self, edition):
        for key, plugin, settings in (("capture", "cdc_source", {"tables": ["t"]}),
                                      ("poll", "source", {"table": "t", "cursor_columns": ["id"], "poll_interval": "50ms"})):
            self.daemon.deploy(key, connector_file(key, f"{self.database}_{plugin}", f'topic = "{key}"', f"edition = {edition}", **self.address, **settings))
        self.daemon.start()

    def columns_of_new_row(self, number):
        """Returns the descriptions of the change source and of the polling source."""
        self.sql(f"INSERT INTO t (id, tenant, n) VALUES ({number}, 1, 1)")

        def find(topic):
            return wait_for(lambda: [each for each in Job(self.daemon, "db").records(topic) if f'"id":{number},' in (each["payload"] or "")], topic)[0]
        return [header(find(topic), "postgres.columns") for topic in (self.topic, "poll")]

    def test_constraints_are_described_without_a_snapshot(self):
        def constraints(text):
            return [entry[5:] for entry in json.loads(text).values()][:3]

        self.sql(f"CREATE TABLE t (id int, tenant int, n int NOT NULL, {self.more_columns}, PRIMARY KEY (tenant, id))")
        self.start_sources(edition=1)
        self.daemon.wait_for_log("is complete")
        self.assertEqual(self.columns_of_new_row(1), self.short_headers)
        self.daemon.stop()
        self.start_sources(edition=2)
        captured, polled = self.columns_of_new_row(2)
        self.assertEqual([constraints(captured), constraints(polled)], [[[1, 2], [1, 1], [1, 0]]] * 2)
        self.assertEqual(list(json.loads(captured).values())[3:], self.more_entries)
        for not_null, clause in enumerate(self.drop_and_set):
            self.sql(f"ALTER TABLE t {clause}")
            self.assertEqual(constraints(self.columns_of_new_row(3 + not_null)[0]), [[1, 2], [1, 1], [not_null, 0]])
        events = Job(self.daemon, "db").records(self.topic)
        tables = [json.loads(header(each, "sluice.table")) for each in events]
        self.assertEqual((len({table["version"] for table in tables}), tables[-1]["phase"]), (1, "streaming"))
        self.assertEqual([each for each in self.daemon.status("capture")["conditions"] if each["severity"] != "info"], [])
        self.daemon.command("connector", "snapshot", "capture", "t")
        begin = wait_for(lambda: Job(self.daemon, "db").records(self.topic)[len(events):], "the snapshot")[0]
        self.assertEqual(header(begin, "postgres.columns"), captured)

    def test_a_taps_odd_value_keeps_its_column_and_the_reload(self):
        described = schema(n=INTEGER, x={"type": "number"}, at=MOMENT, tags={"type": "array", "items": TEXT})
        odd = row(id=2, n="n/a", x="0.33333333333333333333", at="infinity", tags="none")
        tap = Tap(self.daemon, "db", "singer_source", singer.catalog(singer.entry("a")),
                  [[described, row(id=1, n=1)], [described, row(id=1, n=9, tags=["b c", None, "NULL"]), odd, row(id=3, n=10)], [described, row(id=2, n=2)]])
        tap.configure("edition = 2", records="changes", number_type="double")
        self.daemon.deploy("db_out", connector_file("db_out", f"{self.database}_sink", 'topic_pattern = "*"', "edition = 2", mode="cdc", **self.address))

        def run():
            self.daemon.start()
            self.assertEqual([each for each in tap.finished().delivered().values() if each["severity"] != "info"], [])
            codes = {code for code in tap.conditions() if code.startswith("value.")}
            self.daemon.kill()
            return codes

        self.assertEqual([run(), run(), len(tap.lines("calls"))], [set(), {"value.rounded", "value.replaced"}, 2])
        self.assertEqual(self.select("max(n), max(x), min(extract(year FROM at))", "a"), "10|0.3333333333333333|9999")
        self.assertEqual(self.select(", ".join(f"_sluice_original_{name}" for name in ("n", "x", "at", "tags")), "a WHERE id = 2"),
                         "n/a|0.33333333333333333333|infinity|none")
        self.assertEqual(self.select(self.first_tag, "a WHERE id = 1"), "b c")
        run()
        self.assertEqual(self.select("count(n), count(_sluice_original_n)", "a"), "1|0")


class OnPostgres(FullSchema, unittest.TestCase):
    database, topic, first_tag = "postgres", "public.t", "tags[1]"
    more_columns = "m _mood, ms _mood[], d code"
    mood = {"labels": ["a"], "schema": "public", "name": "_mood"}
    more_entries = [["public._mood", -1, 0, "", "", 0, 0, mood], ["public.__mood", -1, 0, "", "array", 0, 0, mood], ["public.code", -1, 0, 1043, 7, 0, 0]]
    short_headers = ['{"id":[23,-1,1],"tenant":[23,-1,1],"n":[23,-1,0],"m":["public._mood",-1,0],"ms":["public.__mood",-1,0],"d":' + domain + "}"
                     for domain in ('["public.code",-1,0,1043,7]', "[1043,7,0]")]
    drop_and_set = ("ALTER n DROP NOT NULL", "ALTER n SET NOT NULL")

    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(Postgres(timezone="UTC"))
        cls.server.sql("postgres", "CREATE TYPE _mood AS ENUM ('a'); CREATE DOMAIN code AS varchar(3)")
        cls.address = {"connection": cls.server.uri("postgres")}

    def sql(self, script):
        return self.server.sql("postgres", script)

    def select(self, columns, rows):
        return self.sql(f"SELECT {columns} FROM {rows}")


class OnMysql(FullSchema, unittest.TestCase):
    database, topic, first_tag = "mysql", "shop.t", "json_value(tags, '$[0]')"
    more_columns = "y year"
    more_entries = [["mysql:year", -1, 0, 21, -1, 0, 0]]
    short_headers = ['{"id":["mysql:int",-1,1,23,-1],"tenant":["mysql:int",-1,1,23,-1],"n":["mysql:int",-1,0,23,-1],"y":["mysql:year",-1,0,21,-1]}',
                     '{"id":[23,-1,1],"tenant":[23,-1,1],"n":[23,-1,0],"y":[21,-1,0]}']
    drop_and_set = ("MODIFY n int NULL", "MODIFY n int NOT NULL")

    @classmethod
    def setUpClass(cls):
        cls.server = MysqlServer.launch(cls.addClassCleanup)
        cls.server.sql("CREATE DATABASE shop")
        cls.address = cls.server.login("shop")

    def sql(self, script):
        return self.server.sql(script, "shop")

    def select(self, columns, rows):
        return self.sql(f"SELECT concat_ws('|', {columns}) FROM {rows}")[0][0]


if __name__ == "__main__":
    main()
