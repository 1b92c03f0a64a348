# SPDX-License-Identifier: Apache-2.0
"""OpenSearch's own queries on the mirror of a collection."""
import os
from datetime import datetime

from bson import Decimal128

from tests.servers.mirror_conformance.servers import shared
from tests.servers.mongodb.mirror_case import MirrorCase, Target
from tests.servers.mongodb.replica_set import ReplicaSet
from tests.support.command_line import main

# As text, neither the prices nor the dates are in the order of their values.
BOOKS = [{"_id": 1, "title": "War and Peace", "price": Decimal128("100.50"), "stock": Decimal128("100"), "weight": 3, "version": "1.10",
          "sold": {"at": datetime(2026, 1, 1, 0, 0, 0, 500_000)}, "released": datetime(2026, 1, 1)},
         {"_id": 2, "title": "The Art of War", "price": Decimal128("9.90"), "stock": Decimal128("9.5"), "weight": Decimal128("20.5"), "version": "second edition",
          "sold": {"at": datetime(2026, 1, 1)}, "released": "next spring"},
         {"_id": 3, "title": "1984", "price": 20, "stock": Decimal128("20"), "weight": 10.5, "sold": {"at": datetime(1969, 12, 31)}}]


class Search(MirrorCase):
    def setUp(self):
        super().setUp()
        server = shared(ReplicaSet)
        self.db = self.enterContext(server.client())["shop" + os.urandom(4).hex()]
        self.source = {"url": f"{server.login_uri}{self.db.name}?authSource=admin"}
        self.db.books.insert_many(BOOKS)
        self.target = Target("opensearch", self.daemon)
        self.index = f"{self.target.name}.{self.db.name}.books"

    def deliver(self, edition=4, **settings):
        self.job(self.target, edition=edition, **settings)
        output = self.drain()
        self.assert_equal([self.target])
        return output

    def found(self, query=None, sort="doc._id"):
        self.target.client.call("POST", f"{self.index}/_refresh")
        hits = self.target.client.call("POST", f"{self.index}/_search", {"query": query or {"match_all": {}}, "sort": [sort]})["hits"]["hits"]
        return [hit["_source"]["doc"]["_id"] for hit in hits]

    def test_words_are_found_and_values_are_sorted(self):
        self.assertNotIn("value.", self.deliver())
        self.assertEqual(self.found({"match": {"doc.title": "war"}}), [1, 2])
        self.assertEqual(self.found({"term": {"doc.title.keyword": "War and Peace"}}), [1])
        self.assertEqual([self.found(sort=f"doc.{name}") for name in ("price", "stock.number", "weight", "sold.at")],
                         [[2, 3, 1], [2, 3, 1], [1, 3, 2], [3, 2, 1]])
        self.assertEqual(self.found({"range": {"doc.price": {"gt": 10}}}), [1, 3])

    def test_a_value_of_another_type_costs_no_document(self):
        self.db.books.insert_many([{"_id": 4, "price": "on request", "title": {"en": "Emma"}, "weight": "heavy", "released": 2026},
                                   {"_id": 5, "price": Decimal128("NaN"), "weight": Decimal128("1E+400"), "released": [True, ""]}])
        self.assertIn("value.replaced", self.deliver())
        self.assertEqual(self.found(sort="doc.price")[:3], [2, 3, 1])
        self.assertEqual([self.found({"query_string": {"query": word}}) for word in ("request", "spring", "edition")], [[4], [2], [2]])
        self.assertEqual(self.found({"term": {"doc.version.keyword": "1.10"}}), [1])

    def test_declared_columns_are_searched_and_sorted(self):
        self.deliver(columns={"books.title": "string", "books.price": "decimal(10,2)", "books.sold": "timestamptz from sold.at"})
        self.assertEqual(self.found({"match": {"title": "war"}}), [1, 2])
        self.assertEqual([self.found(sort=name) for name in ("price", "sold", "title.keyword")], [[2, 3, 1], [3, 2, 1], [3, 2, 1]])

    def test_an_existing_index_keeps_its_keywords(self):
        self.deliver(edition=3)
        self.db.books.insert_one({"_id": 4, "title": "Emma", "author": "Jane Austen"})
        self.deliver()
        self.assertEqual([self.found({"term": term}) for term in ({"doc.title": "Emma"}, {"doc.author": "Jane Austen"})], [[4], [4]])


if __name__ == "__main__":
    main()
