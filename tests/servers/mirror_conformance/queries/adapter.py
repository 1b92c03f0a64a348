# SPDX-License-Identifier: Apache-2.0
"""What query_test.py asks of a destination. A query must not cast a column, which would hide that it is text."""
import re
from datetime import datetime
from decimal import Decimal

from tests.servers.matrix.ends import TABLE
from tests.servers.mirror_conformance.queries.columns import KINDS, Noted, utc


def lacking(reason, operations, kinds):
    return {f"{operation} {kind}": reason for operation in operations.split() for kind in kinds.split()}


# docs/reference/column-types.md lists these.
NO_COMPOUNDS = lacking("there is no type for a range or for an address with a mask", "greater sort", "compound")
NO_ADDRESSES = lacking("there is no type for an address", "type greater sort max", "address")
NO_SWAPPED_UUIDS = lacking("only MariaDB compares the groups of a UUID from last to first", "greater sort max", "swapped")
NO_CHOICES = lacking("MySQL sorts labels by position but compares them as text, which no other type does", "sort", "choice set")
NO_ENUMS = lacking("there is no ordered enum", "greater sort max", "enum")
TEXT_ORDER = NO_COMPOUNDS | NO_SWAPPED_UUIDS | NO_CHOICES | NO_ENUMS


class Queries:
    """Is created when the job has written the table. Columns are given by name."""

    destination: type  # of the matrix
    lacks = {}  # "OPERATION KIND" or "OPERATION COLUMN": why the destination has no such operation
    text_types: str  # a regular expression
    is_mirror = True  # of a source of changes
    own_kinds = {}  # those that keep the source's notation, with the SQL that gives an aggregate as a number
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
        return "'" + str(utc(value) if isinstance(value, datetime) else value).replace("'", "''") + "'"

    def condition(self, operation, column):
        return self.conditions[operation]

    def filter(self, operation, column, operand):
        if isinstance(operand, Noted) and KINDS.get(column) in self.own_kinds:
            operand = operand.text
        return self.select(f"SELECT id FROM {self.table} WHERE " + self.condition(operation, column).format(column=column, operand=self.literal(operand)))

    def sort(self, column):
        return self.select(f"SELECT id FROM {self.table} WHERE {column} IS NOT NULL ORDER BY {column}, id")

    def aggregate(self, function, column):
        number = self.own_kinds.get(KINDS.get(column), "{}({})")
        return self.select(f"SELECT {number.format(function, column)} FROM {self.table}")[0]

    def texts(self, column):
        return self.select(f"SELECT {self.as_text.format(column)} FROM {self.table} ORDER BY id")
