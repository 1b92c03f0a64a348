# SPDX-License-Identifier: Apache-2.0
"""A source does not take its position to another server unnoticed."""
import unittest

from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.item_api import ItemApi, item_job, item_names, item_source
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for

CHANGED = "pipeline.origin_changed"
SHOP = """import sluice

class Keys(sluice.Settings):
    url: str = sluice.setting("The server.")
    account: str = sluice.setting("The account.", default="main")
    config: str = sluice.setting("JSON.", default="{}")

class Shop(sluice.PagedSource[Keys]):
    job_declaration = %r

    def fetch(self, cursor):
        return [] if cursor else [sluice.Record({"name": "a"}, cursor=1)]
"""
UNDECLARED = """import pathlib
from datetime import timedelta
import sluice

class Region(sluice.Settings):
    zone: str = sluice.setting("The zone.")

class Keys(sluice.Settings):
    directory: pathlib.Path = sluice.setting("A path.")
    tenant: int = sluice.setting("A number.")
    region: Region = sluice.setting("A table.")
    dsn: sluice.Secret = sluice.setting("An address with a password.")
    mirrors: list[str] = sluice.setting("Addresses.")
    username: str = sluice.setting("A credential.")
    api_token: str = sluice.setting("A credential that is not declared secret.")
    pin: sluice.Secret = sluice.setting("A credential.")
    resources: list[str] = sluice.setting("A list that users extend.")
    wait: timedelta = sluice.setting("A duration.")
    host: str = sluice.setting("The server.", default="localhost")
    size: int = sluice.setting("An option.", default=1)

class Shop(sluice.PagedSource[Keys]):
    def fetch(self, cursor):
        return [] if cursor else [sluice.Record({"name": "a"}, cursor=1)]
"""


class Origin(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD))
        self.out = self.daemon.root / "out"

    def deploy(self, source, edition=3):
        self.daemon.deploy("items", item_job(source, self.out, edition))
        self.daemon.cli("reload") if self.daemon.running() else self.daemon.start()

    def drain(self, source, edition=3, code=0):
        self.daemon.deploy("items", item_job(source, self.out, edition))
        return self.daemon.cli("run", "--until-drained", code=code)

    def shop(self, declaration="", **settings):
        self.daemon.write("shop.py", SHOP % declaration)
        return job_section("source", str(self.daemon.root / "shop.py"), **settings)

    def delivers(self, names):
        wait_for(lambda: len(item_names(self.out)) >= len(names), names)
        self.assertEqual(item_names(self.out), names)

    def refuses(self, source):
        self.deploy(source)
        wait_for(lambda: self.daemon.status("items_source")["state"] == "error", "the refusal")
        self.assertIn("sluice state keep items_source", self.daemon.cli("why", "items_source"))

    def test_a_running_job_starts_over_or_continues(self):
        a, b, c = (self.enterContext(ItemApi(name, count)) for name, count in (("a", 1), ("b", 3), ("c", 4)))
        self.deploy(item_source(a.url))
        self.delivers("a1")
        self.refuses(item_source(b.url))
        a.count = 2
        self.deploy(item_source(a.url))
        self.delivers("a1 a2")
        self.refuses(item_source(b.url))
        self.daemon.cli("state", "reset", "items")
        self.delivers("a1 a2 b1 b2 b3")
        self.refuses(item_source(c.url))
        self.daemon.cli("state", "keep", "items_source")
        self.delivers("a1 a2 b1 b2 b3 c4")
        self.assertTrue(self.daemon.get("connectors/items_source/audit")["consistent"])
        self.assertIn("is a sink", self.daemon.output("state", "reset", "items_sink"))

    def test_a_new_key_in_the_url_keeps_the_page_and_is_not_stored(self):
        api = self.enterContext(ItemApi("a", 3))
        paging = {"type": "token", "field": "next", "parameter": "after", "tail": True}
        self.drain(item_source(f"{api.url}?api_key=hunter2-first", paging=paging))
        api.count = 5
        self.assertNotIn("changed", self.drain(item_source(f"{api.url}?limit=2&api_key=hunter2-second", paging=paging)))
        self.delivers("a1 a2 a3 a4 a5")
        self.assertEqual([path for path in self.daemon.data.rglob("*") if path.is_file() and b"hunter2" in path.read_bytes()], [])

    def test_a_stopped_job_starts_over_or_continues(self):
        self.drain(self.shop(url="a"))
        self.assertIn(CHANGED, self.drain(self.shop(url="b"), code=1))
        self.daemon.cli("state", "keep", "items_source")
        self.drain(self.shop(url="b"))
        self.delivers("a")
        self.assertIn(CHANGED, self.drain(self.shop(url="c"), code=1))
        self.assertIn("items_source", self.daemon.output("state", "reset", "itmes"))
        self.daemon.cli("state", "reset", "items_source")
        self.drain(self.shop(url="c"))
        self.delivers("a a")

    def test_a_state_adopts_newly_declared_settings(self):
        declaration = 'origin = ["url", "account", "config.host"]'
        self.drain(self.shop("origin = []", url="a"))
        self.drain(self.shop(url="b"))
        self.drain(self.shop(declaration, url="b"))
        self.drain(self.shop(declaration, url="b", account="main", config='{"password": "new"}'))
        self.assertIn("account and config.host changed", self.drain(self.shop(declaration, url="b", account="x", config='{"host": "x"}'), code=1))
        self.shop('origin = ["acount"]')
        self.assertIn("unknown setting `acount`", self.daemon.output("check"))
        self.delivers("a")

    def test_the_required_settings_are_the_origin_unless_one_is_declared(self):
        self.daemon.write("shop.py", UNDECLARED)
        first = dict(directory="a", tenant=1, region={"zone": "a"}, dsn="ldap://me:one@a/x", mirrors=["https://a"], username="a", api_token="a",
                     pin="first-pin", resources=["a"], wait="1s")

        def source(**changes):
            return job_section("source", str(self.daemon.root / "shop.py"), **first | changes)

        self.drain(source())
        self.drain(source(dsn="ldap://me:two@a/x", mirrors=["https://a", "https://b"], username="b", api_token="b", pin="second-pin",
                          resources=["a", "b"], wait="2s", host="127.0.0.1", size=2))
        moved = source(directory="b", tenant=2, region={"zone": "b"}, dsn="ldap://me:two@b/x", mirrors=["https://c"], host="b")
        self.assertIn("directory and dsn and host and mirrors and region.zone and tenant changed", self.drain(moved, code=1))
        self.delivers("a")

    def test_an_older_edition_warns_and_keeps_its_behaviour(self):
        a, b = (self.enterContext(ItemApi(name, 1)) for name in "ab")
        self.drain(item_source(a.url), edition=2)
        self.assertIn(CHANGED, self.drain(item_source(b.url), edition=2))
        self.assertNotIn(CHANGED, self.drain(item_source(b.url)))
        self.delivers("a1 b1")

    def test_postgres_needs_a_decision_only_for_another_database(self):
        server = self.enterContext(Postgres())
        for name in "ab":
            server.sql("postgres", f"CREATE DATABASE {name}")
            server.sql(name, f"CREATE TABLE t (id int PRIMARY KEY, name text); INSERT INTO t VALUES (1, '{name}1')")

        def source(connection):
            return job_section("source", "postgres_source", connection=connection, table="t", cursor_columns=["id"])

        self.drain(source(server.uri("a")))
        user = server.sql("a", "SELECT current_user")
        server.sql("a", f"INSERT INTO t VALUES (2, 'a2'); CREATE ROLE reader LOGIN PASSWORD 'a b' IN ROLE {user}")
        host, port = server.sql("a", r"\echo :HOST :PORT").split()
        self.drain(source(f"host={host},{self.daemon.root} port={port} dbname=a user=reader password='a b' connect_timeout=9"))
        self.assertIn(CHANGED, self.drain(source(server.uri("b")), code=1))
        self.daemon.cli("state", "reset", "items_source")
        self.drain(source(server.uri("b")))
        self.delivers("a1 a2 b1")

    def test_a_mirror_starts_over_with_its_own_slot(self):
        server = self.enterContext(Postgres())
        server.sql("postgres", "CREATE DATABASE a; CREATE DATABASE b")
        server.sql("a", "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1), (2)")
        self.daemon.deploy("items", "edition = 3\n" + job_section("source", "postgres_cdc_source", connection=server.uri("a")) +
                           job_section("sink", "postgres_sink", connection=server.uri("b")))
        self.daemon.cli("run", "--until-drained")
        server.sql("a", "UPDATE t SET id = 3 WHERE id = 1")
        self.daemon.cli("state", "reset", "items_source")
        self.daemon.cli("run", "--until-drained")
        self.assertEqual(server.digest("b", "t"), server.digest("a", "t"))


if __name__ == "__main__":
    main()
