# SPDX-License-Identifier: Apache-2.0
"""Queries on the table of postgres_sink."""
from tests.servers.matrix import destinations
from tests.servers.matrix.ends import TABLE
from tests.servers.mirror_conformance.queries.adapter import SqlQueries


class Adapter(SqlQueries):
    destination = destinations.Postgres
    lacks = dict.fromkeys(("type moods", "contains moods"), "an array is text unless the target database has its enum")
    text_types = "text|character.*"
    bytes_literal = "decode('{}', 'hex')"
    conditions = SqlQueries.conditions | {"contains": "{operand} = ANY({column})", "member_equal": "{column} ->> 'colour' = {operand}",
                                          "member_greater": "{column} -> 'box' -> 'size' > '{operand}'"}

    def __init__(self, end):
        super().__init__(end)
        end.client.sql("SET TimeZone = UTC")
        self.types = dict(row.values() for row in end.client.sql(f"SELECT column_name, data_type FROM information_schema.columns WHERE table_name = '{TABLE}'"))

    def select(self, query):
        return [value for row in self.end.client.sql(query) for value in row.values()]
