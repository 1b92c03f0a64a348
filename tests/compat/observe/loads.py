# SPDX-License-Identifier: Apache-2.0
"""The loads and exports of `sluice copy`, with SQLite."""
import os

from tests.compat.states.sql_dump import describe_sqlite
from tests.support.demo import DemoDaemon

from .facts import word
from .observer import Observer

ORDERS = "Order ID,Zip,Day,Total,Paid,Note\n1,01067,2026-03-25,19.90,true,=1+1\n2,10115,2026-04-01,,false,\n"


class Loads(Observer):
    def loads(self):
        self.daemon.write("orders.csv", ORDERS)
        self.daemon.write("mixed.csv", ORDERS + "3,too short\n")
        for arguments in ("orders.csv shop.db --dry-run", "orders.csv shop.db --snake-case --key order_id --type zip=text", "orders.csv shop.db",
                          "orders.csv shop.db --upsert", "orders.csv shop.db --replace", "mixed.csv shop.db --bad-rows bad.jsonl"):
            self.cli(f"copy {arguments}")
        self.cli("copy - shop.db --table piped", stdin=ORDERS)
        self.facts.note_json("copy: bad rows", "lines", self.daemon.read("bad.jsonl"))
        self.facts["copy: SQLite columns"] |= {word(f"{name}.{column}") for name, table in describe_sqlite(self.daemon.root / "shop.db").items()
                                               for column in table["types"]}

    def exports(self):
        for name, options in ("out.csv", ""), ("out.tsv", ""), ("out.jsonl", ""), ("sheet.csv", " --spreadsheet"):
            self.cli(f"copy shop.db {name} --table orders{options}")
            self.facts[f"export: {name}"].add(word(self.daemon.read(name)))
        self.cli("copy shop.db out.csv --table orders", subject="copy shop.db EXISTING.csv --table orders")
        done = self.run("copy", "shop.db", "-", "--query", "SELECT max(day) AS day FROM orders", "--json")
        self.facts.note_json("sluice copy shop.db - --query SQL --json", f"exit={done.returncode}", done.stderr)
        self.facts["export: standard output"].add(word(done.stdout))

    def sets_of_files(self):
        (self.daemon.root / "daily").mkdir()
        self.daemon.write("daily/orders.csv", ORDERS)
        self.daemon.write("daily/people.json", '{"data": [{"name": "Ann", "age": 7}]}')
        self.cli("copy daily daily.db --dry-run")
        self.cli("copy daily daily.db")
        self.daemon.write("daily/orders.csv", ORDERS + "3,80331,2026-04-02,7.50,true,\n")
        self.cli("copy daily daily.db --new-files")
        self.facts["copy: tables of a directory"].update(describe_sqlite(self.daemon.root / "daily.db"))
        self.cli("copy daily.db people.json --table people")
        self.facts["export: people.json"].add(word(self.daemon.read("people.json")))


def observe(facts):
    with DemoDaemon({}) as daemon:
        scenario = Loads(facts, daemon, os.environ | {"XDG_STATE_HOME": str(daemon.root / "state"), "RUNTIME_DIRECTORY": str(daemon.root)})
        scenario.loads()
        scenario.exports()
        scenario.sets_of_files()
