# SPDX-License-Identifier: Apache-2.0
"""DuckDB's queries on the Parquet files of s3_sink."""
import itertools
import json
import subprocess

from tests.servers.matrix import destinations
from tests.servers.matrix.ends import TABLE
from tests.servers.mirror_conformance.queries.adapter import NO_ADDRESSES, TEXT_ORDER, SqlQueries
from tests.support.catalogue import CACHE

# Answers as DuckDB's command line does.
SHELL = """
import sys, duckdb
for line in sys.stdin:
    try:
        print("END" if line.startswith(".print") else "".join(str(row[0]) for row in duckdb.execute(line).fetchall()), flush=True)
    except duckdb.Error as error:
        print(error)
"""


class Adapter(SqlQueries):
    destination = destinations.Parquet
    command = [CACHE / "parquet-tools/bin/python", "-c", SHELL]
    is_mirror = False
    lacks = TEXT_ORDER | NO_ADDRESSES | {"type uuid": "a UUID is a string, which every reader supports"}
    text_types = "VARCHAR"
    conditions = SqlQueries.conditions | {"contains": "list_contains({column}, {operand})", "member_equal": "({column} ->> 'colour') = {operand}",
                                          "member_greater": "({column} ->> '$.box.size')::DOUBLE > {operand}"}
    struct_conditions = conditions | {"member_equal": "{column}.colour = {operand}", "member_greater": "{column}.box.size > {operand}"}

    def __init__(self, end):
        super().__init__(end)
        self.shell = subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8")
        end.cleanup(self.shell.communicate)
        self.execute("SET autoinstall_known_extensions = false; SET threads = 1; SET TimeZone = 'UTC'")
        self.table = self.open_table()
        self.types = self.describe(self.table)

    def open_table(self):
        """A database's changes are stored as a log, which has only inserts here."""
        files = f"read_parquet('{self.end.daemon.root}/lake/*{TABLE}/**/*.parquet', union_by_name = true)"
        return f"(SELECT after.* FROM {files} WHERE op IN ('r', 'c'))" if "op" in self.describe(files) else files

    def describe(self, table):
        return dict(line.split(" ", 1) for line in self.select(f"SELECT column_name || ' ' || column_type FROM (DESCRIBE FROM {table})"))

    def execute(self, statement):
        print(f"{statement};\n.print END", file=self.shell.stdin, flush=True)
        output = "".join(itertools.takewhile(lambda line: line != "END\n", self.shell.stdout))
        assert "Error" not in output, output
        return output

    def condition(self, operation, column):
        return (self.struct_conditions if self.types[column].startswith("STRUCT") else self.conditions)[operation]

    def select(self, query):
        return json.loads(self.execute(f"SELECT to_json(coalesce(list(answer::VARCHAR), [])) FROM ({query}) answers(answer)"))
