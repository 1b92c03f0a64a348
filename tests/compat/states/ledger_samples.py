# SPDX-License-Identifier: Apache-2.0
"""The list of files that a finished load stores in its database. `--new-files` must load exactly the rows that the list lacks."""
import contextlib
import gzip
import json
import os
import sqlite3
import subprocess

from tests.compat.states.local_samples import INPUT, reserve_input
from tests.compat.states.postgres_mirror_samples import PostgresTarget
from tests.compat.states.sample import Sample, pack
from tests.compat.states.sql_dump import describe_sqlite
from tests.integration.copy.workbooks import workbook

DATA = INPUT / "data"


def orders(first, end, header="id,Unit Price,zip\n"):
    return header + "".join(f"{n},19.90,01067\n" for n in range(first, end))


def stock(day):
    return workbook(Stock=[["sku", "units"], [f"tea {day}", day]], Returns=[["number", "reason", "refund"], [day, "broken", 1.5]])


class Ledger(Sample):
    """The release loaded a directory into three tables. The archive has that directory."""

    address: str

    def setUp(self):
        reserve_input(self)
        super().setUp()
        self.archive = self.file.replace(".json.xz", ".tar.xz")

    def copy(self, *options):
        variables = {"XDG_STATE_HOME": str(self.daemon.root / "state"), "RUNTIME_DIRECTORY": str(self.daemon.root)}
        done = subprocess.run([self.daemon.program, "copy", "data", self.address, *options, "--json"], cwd=INPUT, env=os.environ | variables,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=240, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return json.loads(done.stdout)

    def proceed(self):
        """One file stays, one is compressed, one grows, and two are new."""
        (DATA / "orders-2.csv.gz").write_bytes(gzip.compress((DATA / "orders-2.csv").read_bytes()))
        (DATA / "orders-2.csv").unlink()
        with (DATA / "orders-3.csv").open("a") as file:
            file.write(orders(6, 8, header=""))
        (DATA / "orders-4.csv").write_text(orders(8, 10))
        (DATA / "day-2.xlsx").write_bytes(stock(2))
        self.assertEqual([self.copy("--new-files")["rows"] for _ in range(2)], [6, 0])
        self.assertEqual(self.sql("SELECT id FROM orders WHERE zip = '01067' ORDER BY 1").split(), list("0123456789"))
        for table, column in ("Stock", "units"), ("Returns", "number"):
            self.assertEqual(self.sql(f'SELECT count(*), sum({column}) FROM "{table}"'), "2|3")
        return self.described_tables()

    def record(self):
        DATA.mkdir()
        for number in 1, 2, 3:
            (DATA / f"orders-{number}.csv").write_text(orders(2 * number - 2, 2 * number))
        (DATA / "day-1.xlsx").write_bytes(stock(1))
        self.assertEqual(self.copy()["rows"], 8)
        pack(self.release / self.archive, INPUT, *(path.name for path in INPUT.glob("*.db")))
        self.freeze(target=self.dump(), tables=self.proceed())

    def test_loads_only_the_new_rows(self):
        frozen = self.thaw()
        self.unpack(self.archive, INPUT)
        self.load(frozen["target"])
        self.assertEqual(self.proceed(), frozen["tables"])


class InPostgres(PostgresTarget, Ledger):
    file, order = "load-files-postgres.json.xz", "1"

    @property
    def address(self):
        return self.settings["connection"]


class InSqlite(Ledger):
    """The archive also has the database file."""

    file, address = "load-files-sqlite.json.xz", "shop.db"

    def sql(self, query):
        with contextlib.closing(sqlite3.connect(INPUT / self.address)) as connection:
            return "\n".join("|".join(map(str, row)) for row in connection.execute(query))

    def described_tables(self):
        return {name: table | {"rows": sorted(table["rows"])} for name, table in describe_sqlite(INPUT / self.address).items()}

    def dump(self):
        return None

    def load(self, dump):
        pass
