# SPDX-License-Identifier: Apache-2.0
"""The conformance suite's adapter for sqlite_mirror.cpp. It replaces tests/conformance.py in the generated project."""
import contextlib
import sqlite3

from sluice.mirror_conformance import Destination, Row, main


class Sqlite(Destination):
    plugin = "sqlite_mirror"

    def sql(self, statement: str) -> list[Row]:
        with contextlib.closing(sqlite3.connect(self.directory / "mirror.db", timeout=60, isolation_level=None)) as connection:
            connection.row_factory = sqlite3.Row
            return [dict(row) for row in connection.execute(statement)]

    def settings(self) -> dict[str, object]:
        return {"path": str(self.directory / "mirror.db")}

    def tables(self) -> list[str]:
        return [str(row["name"]) for row in self.sql("SELECT name FROM sqlite_schema WHERE type = 'table'")]

    def rows(self, table: str) -> list[Row]:
        return self.sql(f"SELECT * FROM {table}")

    def drop(self, table: str) -> None:
        self.sql(f"DROP TABLE {table}")

    def delete_row(self, table: str, key: int) -> None:
        self.sql(f"DELETE FROM {table} WHERE id = {key}")

    def block(self, table: str) -> None:
        self.sql(f"CREATE TRIGGER blocked BEFORE INSERT ON {table} BEGIN SELECT RAISE(ABORT, 'blocked'); END")

    def unblock(self, table: str) -> None:
        self.sql("DROP TRIGGER blocked")


if __name__ == "__main__":
    main(Sqlite)
