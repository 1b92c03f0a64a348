# SPDX-License-Identifier: Apache-2.0
"""What query_test.py asks of a destination. A query must not cast a column, which would hide that it is text."""
import re
from datetime import datetime
from decimal import Decimal

from tests.servers.matrix.ends import TABLE
from tests.servers.mirror_conformance.queries.columns import utc


class Queries:
    """Is created when the job has written the table. Columns are given by name."""

    destination: type  # of the matrix
    lacks = {}  # "OPERATION KIND" or "OPERATION COLUMN": why the destination has no such operation
    text_types: str  # a regular expression
    is_mirror = True  # of a source of changes
    types: dict  # the stored type of each column

    def __init__(self, end):
        self.end = end

    def ask(self, operation, column, operand):
        if operation == "type":
            return self.types[column] if re.fullmatch(self.text_types, self.types[column]) else "a native type"
        if operation in ("max", "sum"):
            return self.aggregate(operation, column)
        return list(map(int, self.sort(column))) if operation == "sort" else sorted(map(int, self.filter(operation, column, operand)))

    def filter(self, operation, column, operand):
        """The matching ids. `member_equal` tests the member `colour`, and `member_greater` tests `box.size`."""
        raise NotImplementedError

    def sort(self, column):
        """The ids of the rows with a value, ordered by the column and then by id."""
        raise NotImplementedError

    def aggregate(self, function, column):
        raise NotImplementedError

    def texts(self, column):
        """Each row's value as text or None, ordered by id."""
        raise NotImplementedError


class SqlQueries(Queries):
    table = TABLE
    as_text = "CAST({} AS VARCHAR)"
    bytes_literal = "unhex('{}')"
    conditions = {"equal": "{column} = {operand}", "greater": "{column} > {operand}", "null": "{column} IS NULL"}

    def select(self, query):
        """The values of the query's only column. The session's time zone is UTC."""
        raise NotImplementedError

    def literal(self, value):
        if isinstance(value, bytes):
            return self.bytes_literal.format(value.hex())
        if isinstance(value, int | float | Decimal):
            return str(value)
        return f"'{utc(value) if isinstance(value, datetime) else value}'"

    def condition(self, operation, column):
        return self.conditions[operation]

    def filter(self, operation, column, operand):
        return self.select(f"SELECT id FROM {self.table} WHERE " + self.condition(operation, column).format(column=column, operand=self.literal(operand)))

    def sort(self, column):
        return self.select(f"SELECT id FROM {self.table} WHERE {column} IS NOT NULL ORDER BY {column}, id")

    def aggregate(self, function, column):
        return self.select(f"SELECT {function}({column}) FROM {self.table}")[0]

    def texts(self, column):
        return self.select(f"SELECT {self.as_text.format(column)} FROM {self.table} ORDER BY id")
