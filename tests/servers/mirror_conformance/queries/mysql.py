# SPDX-License-Identifier: Apache-2.0
"""Queries on the table of mysql_sink."""
from tests.servers.matrix import destinations
from tests.servers.matrix.ends import TABLE
from tests.servers.mirror_conformance.queries.adapter import SqlQueries


class Adapter(SqlQueries):
    destination = destinations.Mysql
    lacks = {"type uuid": "MySQL has no UUID type", "type list": "MariaDB's JSON is text", "contains moods": "an array of enums keeps PostgreSQL's text"}
    text_types = ".*(text|char).*"
    as_text = "CAST({} AS CHAR)"
    conditions = SqlQueries.conditions | {"contains": "JSON_CONTAINS({column}, JSON_ARRAY({operand}))",
                                          "member_equal": "JSON_VALUE({column}, '$.colour') = {operand}",
                                          "member_greater": "JSON_EXTRACT({column}, '$.box.size') > {operand}"}

    def __init__(self, end):
        super().__init__(end)
        self.types = {row["Field"]: row["Type"] for row in end.client.sql(f"DESCRIBE {TABLE}")}

    def select(self, query):
        return [value for row in self.end.client.sql(query) for value in row.values()]
