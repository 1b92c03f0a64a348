# SPDX-License-Identifier: Apache-2.0
"""Queries on the index of elasticsearch_sink."""
import base64
from datetime import datetime

from tests.servers.matrix import destinations
from tests.servers.matrix.ends import TABLE
from tests.servers.mirror_conformance.queries.adapter import TEXT_ORDER, Queries, lacking


class Adapter(Queries):
    destination = destinations.Elasticsearch
    lacks = {"type uuid": "there is no UUID type", "type time": "there is no type for a time of day", "type list": "a list has the type of its items",
             **lacking("max takes only numbers and dates", "max", "string time choice set address"), **TEXT_ORDER,
             "sort bytes": "bytes are indexed as base64"}
    text_types = "text|keyword"

    def __init__(self, end):
        super().__init__(end)
        self.index = next(name for name in end.client.tables() if name.endswith(TABLE))
        end.client.call("POST", f"{self.index}/_refresh")
        self.mapping = end.client.call("GET", f"{self.index}/_mapping")[self.index]["mappings"]
        self.types = {name: field.get("type", "object") for name, field in self.mapping["properties"].items()}

    def exact(self, path):
        """Text and bytes are compared by their keyword field."""
        field = self.mapping
        for name in path.split("."):
            field = field.get("properties", {}).get(name, {})
        return f"{path}.keyword" if field.get("type") in ("text", "binary") else path

    def search(self, **body):
        return self.end.client.call("POST", f"{self.index}/_search", {"size": 100, **body})

    def values(self, column, **body):
        return [hit["_source"].get(column) for hit in self.search(**body)["hits"]["hits"]]

    def filter(self, operation, column, operand):
        if operation == "null":
            return self.values("id", query={"bool": {"must_not": {"exists": {"field": self.exact(column)}}}})
        if isinstance(operand, bytes):
            operand = base64.b64encode(operand).decode()
        elif not isinstance(operand, int | float):
            # The server takes a time without a fraction for that whole second.
            operand = operand.isoformat(timespec="microseconds") if isinstance(operand, datetime) else str(operand)
        field = self.exact(column + {"member_equal": ".colour", "member_greater": ".box.size"}.get(operation, ""))
        return self.values("id", query={"range": {field: {"gt": operand}}} if operation.endswith("greater") else {"term": {field: operand}})

    def sort(self, column):
        return self.values("id", query={"exists": {"field": column}}, sort=[self.exact(column), "id"])

    def aggregate(self, function, column):
        answer = self.search(aggs={"answer": {function: {"field": column}}})["aggregations"]["answer"]
        return answer.get("value_as_string", answer["value"])

    def texts(self, column):
        return [None if value is None else str(value) for value in self.values(column, sort=["id"])]
