# SPDX-License-Identifier: Apache-2.0
"""The ways in which a row can reach a table."""
import csv
import io
import os
import signal
import subprocess
from datetime import datetime

from tests.servers.matrix import origins
from tests.servers.matrix.ends import TABLE
from tests.servers.mirror_conformance.queries.columns import json_text
from tests.support.connector_files import job_section, toml
from tests.support.daemon import UNAVAILABLE
from tests.support.waiting import wait_for

PATIENCE = float(os.environ.get("SLUICE_TEST_TIMEOUT", 240))


def cell(value):
    return value if value is None or isinstance(value, str) else json_text(value)


class Route:
    """Sends the rows of one table."""

    editions = (3, 2)
    rejects_single_rows = True  # otherwise a rejected row stops its table
    shares_rows = False

    def __init__(self, daemon, cleanup, target, table, edition):
        self.daemon, self.cleanup, self.target, self.table, self.edition = daemon, cleanup, target, table, edition
        self.names = ["id", *(case.name for case in table.cases)]

    @staticmethod
    def carries(case):
        return True

    def send(self, rows):
        """Returns whether Sluice reported a problem."""
        raise NotImplementedError

    def write_file(self, rows):
        (self.daemon.root / "input").mkdir(exist_ok=True)
        name = f"input/{rows[0]['id']}.{self.extension}"
        self.daemon.write(name, self.file_text(rows))
        return self.daemon.root / name


class Csv:
    extension = "csv"

    def file_text(self, rows):
        text = io.StringIO()
        csv.writer(text, lineterminator="\n").writerows([self.names, *([cell(row.get(name)) for name in self.names] for row in rows)])
        return text.getvalue()


class Json:
    extension = "jsonl"

    def file_text(self, rows):
        return "".join(json_text(row) + "\n" for row in rows)


class StagedCopy(Route):
    editions = (None,)
    rejects_single_rows = False

    def flags(self):
        return []

    def send(self, rows):
        is_first = rows is self.table.loads[0]
        command = [self.daemon.program, "copy", self.write_file(rows), *self.target.copy_arguments(), "--plugin-path", self.daemon.build / "plugins",
                   *self.flags(), *([] if is_first else ["--append"]), *(["--destination-option=allow_rounding=true"] * self.table.allows_rounding)]
        with self.daemon.log_path.open("ab") as log:
            return subprocess.run(command, env=os.environ | {"XDG_STATE_HOME": str(self.daemon.root / "state")}, stdin=subprocess.DEVNULL, stdout=log,
                                  stderr=log, timeout=PATIENCE, check=False).returncode != 0


class DirectCopy(StagedCopy):
    rejects_single_rows = True

    def flags(self):
        return ["--bad-rows", self.daemon.root / "bad.jsonl"]

    def send(self, rows):
        return super().send(rows) or any(path.stat().st_size for path in self.daemon.root.glob("bad.jsonl"))


class Job(Route):
    name = TABLE

    def __init__(self, *arguments):
        super().__init__(*arguments)
        source = self.source_section()
        settings = self.sink_settings() | (self.target.in_edition_1 if self.edition == 1 else {})
        settings |= {"allow_rounding": True} if self.table.allows_rounding else {}
        self.daemon.deploy(self.name, f"edition = {self.edition}\n{source}{self.target.section(**settings)}")

    def source_section(self):
        return job_section("source", "file_source", paths=[self.daemon.root / "input/*"])

    def sink_settings(self):
        return {}

    def add(self, rows):
        self.write_file(rows)

    def send(self, rows):
        self.add(rows)
        # This thread outlives the daemon, so the signal comes only if the test is killed.
        process = self.daemon.spawn("--until-drained", "--strict", wrapper=["setpriv", "--pdeathsig=KILL"])
        try:
            wait_for(lambda: not self.daemon.running() or self.is_stopped_by_misfit(), "the job to end", PATIENCE, interval=0.1, tolerate=UNAVAILABLE)
        finally:
            self.daemon.kill()
        assert process.returncode in (0, 1, -signal.SIGKILL), f"the job exited with {process.returncode}:\n{self.daemon.log_tail()}"
        return process.returncode != 0

    def is_stopped_by_misfit(self):
        """A sink that holds a table, or waits for a wider column, never drains."""
        case = self.table.cases[0]
        return case.misfit and not self.rejects_single_rows and case.name in self.daemon.request("GET", f"connectors/{self.name}_sink")


class Upsert(Job):
    def sink_settings(self):
        return {"mode": "upsert", "key_columns": ["id"]}


class Events(Json, Job):
    """The source passes each line on without a description, as a webhook or a queue does."""

    editions = (3, 2, 1)

    def source_section(self):
        return super().source_section() + 'format = "lines"\ndetect_format = false\n'


class AccessLog(Job):
    extension, shares_rows = "log", True

    @staticmethod
    def carries(case):
        return case.log_field is not None

    def source_section(self):
        names = {"bytes": "id"} | {case.log_field: case.name for case in self.table.cases}
        return super().source_section() + f"transforms = {toml([{'type': 'parse_access_log'}, {'type': 'rename_fields', 'fields': names}])}\n"

    def file_text(self, rows):
        def line(row):
            fields = {case.log_field: row[case.name] or "-" for case in self.table.cases}
            fields["time"] = datetime.fromisoformat(fields["time"]).strftime("%d/%b/%Y:%H:%M:%S %z")
            return '192.0.2.1 - {remote_user} [{time}] "GET / HTTP/1.1" {status} {id} "{referer}" "{user_agent}"\n'.format(id=row["id"], **fields)

        return "".join(map(line, rows))


class Mirror(Job):
    """The rows come from a PostgreSQL table whose columns have the cases' `source` types."""

    rejects_single_rows = False
    plugin = "postgres_cdc_source"

    @staticmethod
    def carries(case):
        return case.source is not None

    def source_settings(self):
        self.name = self.origin.name  # names the slot
        return {}

    def source_section(self):
        self.origin = origins.PostgresChanges(self.daemon, self.cleanup)
        self.origin.columns = ", ".join(["id bigint PRIMARY KEY", *(f"{case.name} {case.source}" for case in self.table.cases)])
        addresses = self.origin.addresses()
        self.cleanup(origins.source_server("postgres").drop, self.origin.name)
        return job_section("source", self.plugin, **addresses, **self.source_settings())

    def sink_settings(self):
        """With `create_tables`, a mirror gives the user's columns the source's types."""
        return {"create_tables": False} if self.table.is_users and self.target.in_edition_1 else {}

    def add(self, rows):
        def literals(row):
            return ", ".join("NULL" if row.get(name) is None else origins.literal(cell(row[name])) for name in self.names)

        self.origin.sql(f"INSERT INTO {TABLE} VALUES " + ", ".join(f"({literals(row)})" for row in rows))


class Debezium(Mirror):
    def source_settings(self):
        return super().source_settings() | {"envelope": "debezium", "topic_prefix": "shop"}

    def sink_settings(self):
        return {"mode": "cdc", "input_format": "connect_json"}


class Polling(Mirror):
    rejects_single_rows = True
    plugin = "postgres_source"

    def source_settings(self):
        return {"table": TABLE, "cursor_columns": ["id"], "wait_for_transactions": False}

    def sink_settings(self):
        return {}


class ConnectRows(Polling):
    """What Connect's JDBC source and sink are translated to."""

    def source_settings(self):
        return super().source_settings() | {"row_format": "connect"}

    def sink_settings(self):
        row = {"type": "table_row", "table": TABLE, "dialect": self.target.name, "key": "record_value", "key_fields": ["id"]}
        return {"mode": "upsert", "follow_description": True, "input_format": "JsonConverter", "output_format": row}


WAYS = {"copy_{}_staged": StagedCopy, "copy_{}_direct": DirectCopy, "job_{}_insert": Job, "job_{}_upsert": Upsert}
ROUTES = {name.format(form.__name__.lower()): type(way.__name__, (form, way), {}) for name, way in WAYS.items() for form in (Csv, Json)}
ROUTES |= {"job_json_events": Events, "access_log": AccessLog, "polling": Polling, "mirror": Mirror, "debezium": Debezium, "connect_rows": ConnectRows}
