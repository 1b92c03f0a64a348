# SPDX-License-Identifier: Apache-2.0
"""Runs Sluice's conformance suite for mirror_template. `ctest` starts it; `--help` lists the options.

TODO(connector-author): read and edit your database with its own client. The base class documents each method.
"""
import json
from collections.abc import Iterable
from decimal import Decimal
from pathlib import Path

from sluice.mirror_conformance import Destination, Row, main


class MirrorTemplate(Destination):
    plugin = "mirror_template"

    def file(self, table: str, suffix: str = "") -> Path:
        return self.directory / f"{table}.json{suffix}"

    def settings(self) -> dict[str, object]:
        return {"directory": str(self.directory)}

    def tables(self) -> Iterable[str]:
        return [path.stem for path in self.directory.glob("*.json")]

    def rows(self, table: str) -> Iterable[Row]:
        return list(json.loads(self.file(table).read_bytes(), parse_float=Decimal).values())

    def drop(self, table: str) -> None:
        self.file(table).unlink()

    def delete_row(self, table: str, key: int) -> None:
        rows = json.loads(self.file(table).read_bytes())
        del rows[str(key)]
        self.file(table, ".edited").write_text(json.dumps(rows))
        self.file(table, ".edited").replace(self.file(table))

    def block(self, table: str) -> None:
        self.file(table, ".next").mkdir()  # the sink writes a file of this name first

    def unblock(self, table: str) -> None:
        self.file(table, ".next").rmdir()


if __name__ == "__main__":
    main(MirrorTemplate)
