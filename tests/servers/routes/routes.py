# SPDX-License-Identifier: Apache-2.0
"""The ways in which a row can reach a table."""
import csv
import io
import os
import signal
import subprocess
from datetime import datetime

from tests.integration.copy.workbooks import workbook
from tests.servers.matrix import origins
from tests.servers.matrix.ends import TABLE
from tests.servers.mirror_conformance.queries.columns import json_text
from tests.support.connector_files import job_section, toml
from tests.support.daemon import UNAVAILABLE
from tests.support.waiting import wait_for

PATIENCE = float(os.environ.get("SLUICE_TEST_TIMEOUT", 240))


def cell(value):
    return value if value is None or isinstance(value, str) else json_text(value)


def create_source_table(origin, types):
    """Returns the source's settings."""
    origin.prelude = "CREATE TYPE level AS ENUM ('low', 'mid', 'high'); " * ("level" in types.values())
    origin.columns = ", ".join(["id bigint PRIMARY KEY", *(f"{name} {kind}" for name, kind in types.items())])
    settings = origin.addresses()
    origin.cleanup(origins.source_server(origin.dialect).drop, origin.name)
    return settings


def insert_rows(origin, names, rows):
    def literals(row):
        return ", ".join("NULL" if row.get(name) is None else origins.literal(cell(row[name])) for name in names)

    origin.sql(f"INSERT INTO {TABLE} VALUES " + ", ".join(f"({literals(row)})" for row in rows))


class Route:
    """Sends the rows of one table."""

    editions = (3, 2)
    rejects_single_rows = True  # otherwise a rejected row stops its table
    shares_rows = False
    is_refused = False  # the entrance cannot read this input, and must say so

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


class Container:
    """Another way to hold the same rows. It affects only how they are read, so it needs no table of the user's."""

    @staticmethod
    def carries(case):
        return case.column is None


class JsonArray(Container):
    extension = "json"

    def file_text(self, rows):
        return "[\n" + ",\n".join(map(json_text, rows)) + "\n]\n"


class JsonDocument(JsonArray):
    def file_text(self, rows):
        return f'{{"count": {len(rows)}, "results": {super().file_text(rows)}}}'


class Workbook(Container):
    @staticmethod
    def carries(case):
        """A sheet has no time with nanoseconds, and such a text cell stays text."""
        return Container.carries(case) and case.name != "nanoseconds"

    def write_file(self, rows):
        path = self.daemon.root / f"input/{rows[0]['id']}.xlsx"
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(workbook(Sheet1=[self.names, *([row.get(name) for name in self.names] for row in rows)]))
        return path


class CsvFolder(Container, Csv):
    """Two files share the rows, so most columns are empty in one of them."""

    def write_file(self, rows):
        folder = self.daemon.root / f"input/{rows[0]['id']}"
        folder.mkdir(parents=True)
        for number, part in enumerate(filter(None, (rows[:len(rows) // 2], rows[len(rows) // 2:]))):
            (folder / f"part-{number}.csv").write_text(self.file_text(part), encoding="utf-8")
        return folder


class StagedCopy(Route):
    editions = (None,)
    rejects_single_rows = False

    def flags(self):
        return []

    def addresses(self, rows):
        return [self.write_file(rows), *self.target.copy_arguments()]

    def send(self, rows):
        is_first = rows is self.table.loads[0]
        command = [self.daemon.program, "copy", *self.addresses(rows), "--plugin-path", self.daemon.build / "plugins",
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


class DatabaseCopy(StagedCopy):
    """The rows come from a PostgreSQL table whose columns have the cases' `source` types."""

    origin_class = origins.PostgresChanges

    @staticmethod
    def carries(case):
        return case.source is not None

    def __init__(self, *arguments):
        super().__init__(*arguments)
        origin = self.origin_class(self.daemon, self.cleanup)
        create_source_table(origin, {case.name: self.column_type(case) for case in self.table.cases})
        at = origins.source_server(origin.dialect).address
        self.origin, self.url = origin, f"{origin.dialect}://{at.user}:{at.password}@{at.host}:{at.port}/{origin.name}"

    def column_type(self, case):
        return case.source

    def flags(self):
        return ["--destination-option=create_tables=false"] if self.table.is_users and self.target.in_edition_1 else []

    def addresses(self, rows):
        insert_rows(self.origin, self.names, rows)
        return [self.url, *self.target.database_copy_arguments()]


class MysqlCopy(DatabaseCopy):
    origin_class = origins.MysqlChanges
    types = {"timestamp": "datetime(6)", "timestamp(0)": "datetime(0)", "real": "float"}

    @staticmethod
    def carries(case):
        return case.source not in (None, "timestamptz", "boolean", "interval", "level")

    def column_type(self, case):
        return self.types.get(case.source, case.source)


class Job(Route):
    name = TABLE

    def __init__(self, *arguments):
        super().__init__(*arguments)
        source = self.source_section()
        settings = self.sink_settings() | (self.target.in_edition_1 if self.edition == 1 else {})
        settings |= {"allow_rounding": True} if self.table.allows_rounding else {}
        self.daemon.deploy(self.name, f"edition = {self.edition}\n{source}{self.target.section(**settings)}")

    def source_section(self):
        return job_section("source", "file_source", paths=[self.daemon.root / "input/**/*"])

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
        addresses = create_source_table(self.origin, {case.name: case.source for case in self.table.cases})
        return job_section("source", self.plugin, **addresses, **self.source_settings())

    def sink_settings(self):
        """With `create_tables`, a mirror gives the user's columns the source's types."""
        return {"create_tables": False} if self.table.is_users and self.target.in_edition_1 else {}

    def add(self, rows):
        insert_rows(self.origin, self.names, rows)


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
ROUTES |= {"copy_database": DatabaseCopy, "copy_database_mysql": MysqlCopy}
for name, form in {"json_array": JsonArray, "json_document": JsonDocument, "workbook": Workbook, "csv_folder": CsvFolder}.items():
    ROUTES[f"copy_{name}"] = type("Copy", (form, StagedCopy), {})
    ROUTES[f"job_{name}"] = type("Job", (form, Job), {"editions": (4,), "is_refused": form is Workbook})
