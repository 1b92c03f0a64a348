# SPDX-License-Identifier: Apache-2.0
"""A user's mirror sink without the setting `keep_existing_rows`. Each table has a row, which the copy's first check does not see."""
from pathlib import Path

import sluice
from sluice import mirror


class Tables(mirror.TableTarget):
    def __init__(self, path):
        super().__init__()
        self.path, self.state = Path(path), {}

    def name_of(self, source):
        return source.table

    def inspect(self, table):
        return mirror.TableFacts(columns=["id"])

    def read(self, table, query):
        return mirror.RowPage([mirror.StoredRow('{"id":7}')])

    def write(self, *arguments):
        self.path.write_text("changed")

    create = alter = rename = publish = drop = write

    def read_state(self, key):
        return self.state.get(key)

    def write_state(self, key, value):
        self.state[key] = value


class ShelfSettings(sluice.Settings):
    path: str = sluice.setting("File that records a change.")


class Shelf(sluice.Sink[ShelfSettings]):
    """Notes that a table was changed."""

    detached_actions = [sluice.Action("load_target", "Counts rows", changes_data=True)]
    job_declaration = """
        accepts.changes.wants = ["mirror"]
        url.schemes.shelf.settings.path = "/{path}"
    """

    def open(self):
        self.mirror = mirror.Mirror(Tables(self.settings.path), self.context)

    def assign(self, assignments):
        self.mirror.assign(assignments)

    def write(self, batch, result):
        self.mirror.write(batch, result)

    def close(self):
        self.mirror.close()

    @classmethod
    def act_detached(cls, settings, context, name, arguments):
        return {"tables": [{"name": table["name"], "rows": None} for table in arguments["tables"]]}
