# SPDX-License-Identifier: Apache-2.0
"""A user's sink with a URL scheme. It keeps each table as a file of JSON lines in the directory LEDGER."""
import os
import threading
from pathlib import Path

import sluice


def stored(name):
    return Path(os.environ["LEDGER"], name)


class LedgerSettings(sluice.Settings):
    host: str = sluice.setting("Host.")
    port: int = sluice.setting("Port.")
    book: str = sluice.setting("Database.")
    table: str = sluice.setting("Table.", default="changes")
    user: str = sluice.setting("User.", default="")
    pin: sluice.Secret = sluice.setting("Password.")


class Ledger(sluice.ChunkedSink[LedgerSettings]):
    """Appends records to files."""

    detached_actions = [sluice.Action("load_target", "Counts or empties a table", changes_data=True)] if "LEDGER_COUNTS" in os.environ else []
    job_declaration = """
        accepts.objects.wants = ["columns"]
        accepts.changes.wants = ["no_tombstones"]
        [url]
        schemes = { ledger.port = 7000, books.port = 7001 }
        settings = { host = "{host}", port = "{port}", book = "{path}", user = "{user}", pin = "{password}", table = "{table}" }
    """

    def open(self):
        settings = self.settings
        if settings.pin.reveal() != "open/${sesame}":
            raise sluice.ConnectorError("ledger.login", f"the pin {settings.pin.reveal()} is wrong")
        stored("login").write_text(repr((settings.host, settings.port, settings.book, settings.user)))

    def push(self, batch, records):
        with stored(self.settings.table).open("ab") as file:
            file.writelines(sluice.to_json(record.json()) + b"\n" for record in records if record.payload is not None)
        while stored("gate").exists():
            threading.Event().wait(0.05)

    @classmethod
    def act_detached(cls, settings, context, name, arguments):
        table = stored(settings.table)
        if arguments["step"] == "truncate":
            table.write_text("")
        return {"tables": [{"name": settings.table, "rows": len(table.read_text().splitlines()) if table.exists() else None}]}
