# SPDX-License-Identifier: Apache-2.0
"""Queries on the table of mysql_sink."""
from tests.servers.matrix import destinations
from tests.servers.matrix.ends import TABLE
from tests.servers.mirror_conformance.queries.adapter import NO_COMPOUNDS, SqlQueries, lacking
from tests.servers.mirror_conformance.queries.columns import KINDS


class Adapter(SqlQueries):
    destination = destinations.Mysql
    lacks = {"type uuid": "MySQL has no UUID type, and MariaDB's has another order", "type list": "MariaDB's JSON is text", **NO_COMPOUNDS,
             **lacking("MySQL uses an enum's order only to sort", "greater max", "enum")}
    own_kinds = {"elapsed": "{}(TIME_TO_SEC({}))", "list": ""}
    text_types = ".*(text|char).*"
    as_text = "CAST({} AS CHAR)"
    conditions = SqlQueries.conditions | {"contains": "JSON_CONTAINS({column}, JSON_ARRAY({operand}))",
                                          "member_equal": "JSON_VALUE({column}, '$.colour') = {operand}",
                                          "member_greater": "JSON_EXTRACT({column}, '$.box.size') > {operand}"}

    def __init__(self, end):
        super().__init__(end)
        columns = end.client.sql(f"SHOW FULL COLUMNS FROM {TABLE}")
        self.types = {row["Field"]: row["Type"] for row in columns}
        # Only a mirror's arrays have the source's text.
        if any("list<" in row["Comment"] for row in columns):
            self.own_kinds = {}

    def aggregate(self, function, column):
        """The client would return the maximum of bits as bytes."""
        return self.select(f"SELECT {function}({column}) + 0 FROM {TABLE}")[0] if KINDS.get(column) == "bits" else super().aggregate(function, column)

    def select(self, query):
        return [value for row in self.end.client.sql(query) for value in row.values()]
