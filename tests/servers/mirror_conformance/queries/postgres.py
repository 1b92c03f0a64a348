# SPDX-License-Identifier: Apache-2.0
"""Queries on the table of postgres_sink."""
from tests.servers.matrix import destinations
from tests.servers.matrix.ends import TABLE
from tests.servers.mirror_conformance.queries.adapter import NO_CHOICES, NO_SWAPPED_UUIDS, SqlQueries, lacking


class Adapter(SqlQueries):
    destination = destinations.Postgres
    lacks = NO_SWAPPED_UUIDS | NO_CHOICES | lacking("a bit string has no such aggregate", "max sum", "bits")
    own_kinds = {**dict.fromkeys(("interval", "elapsed", "timetz"), "extract(epoch FROM {}({}))"), "money": "{}({})::numeric", "lsn": "{}({}) - '0/0'",
                 "bits": "", "list": ""}
    text_types = "text|character.*"
    bytes_literal = "decode('{}', 'hex')"
    conditions = SqlQueries.conditions | {"contains": "{operand} = ANY({column})", "member_equal": "{column} ->> 'colour' = {operand}",
                                          "member_greater": "{column} -> 'box' -> 'size' > {operand}"}

    def __init__(self, end):
        super().__init__(end)
        end.client.sql("SET TimeZone = UTC")
        self.types = dict(row.values() for row in end.client.sql(f"SELECT column_name, data_type FROM information_schema.columns WHERE table_name = '{TABLE}'"))

    def literal(self, value):
        """A quoted literal takes the column's type."""
        return super().literal(str(value) if isinstance(value, int) else value)

    def select(self, query):
        return [value for row in self.end.client.sql(query) for value in row.values()]
