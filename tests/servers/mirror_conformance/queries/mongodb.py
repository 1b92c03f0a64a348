# SPDX-License-Identifier: Apache-2.0
"""Queries on the collection of mongodb_sink."""
from datetime import date, datetime, time
from decimal import Decimal
from uuid import UUID

from bson import Binary, Decimal128

from tests.servers.matrix import destinations
from tests.servers.matrix.ends import TABLE
from tests.servers.mirror_conformance.queries.adapter import NO_ADDRESSES, TEXT_ORDER, Queries
from tests.servers.mirror_conformance.queries.columns import Noted

OPERANDS = {Decimal: Decimal128, Noted: Decimal128, UUID: Binary.from_uuid, time: str, date: lambda day: datetime.combine(day, time())}


class Adapter(Queries):
    destination = destinations.Mongodb
    lacks = TEXT_ORDER | NO_ADDRESSES | {"type time": "BSON has no time of day"}
    text_types = ".*str.*"

    def __init__(self, end):
        super().__init__(end)
        self.collection = end.client.database[TABLE]
        self.documents = list(self.collection.find().sort("id"))
        self.types = {name: " ".join({type(document.get(name)).__name__ for document in self.documents}) for name in set().union(*self.documents)}

    def filter(self, operation, column, operand):
        operand = OPERANDS.get(type(operand), lambda same: same)(operand)
        field = column + {"member_equal": ".colour", "member_greater": ".box.size"}.get(operation, "")
        return [document["id"] for document in self.collection.find({field: {"$gt": operand} if operation.endswith("greater") else operand})]

    def sort(self, column):
        return [document["id"] for document in self.collection.find({column: {"$ne": None}}).sort([(column, 1), ("id", 1)])]

    def aggregate(self, function, column):
        return next(self.collection.aggregate([{"$group": {"_id": None, "answer": {f"${function}": f"${column}"}}}]))["answer"]

    def texts(self, column):
        return [None if document.get(column) is None else str(document[column]) for document in self.documents]
