# SPDX-License-Identifier: Apache-2.0
"""sluice.mirror with a target in memory, without a daemon. It needs sdk/python on PYTHONPATH."""
import json
import os
import unittest
from decimal import Decimal

import sluice
from sluice import mirror
from sluice.table_schema import Type

from tests.support.command_line import BUILD, main
from tests.support.waiting import wait_for

PARTITION = sluice.Partition("ab" * 16, "db", "public.items", 0, 1)
TABLE = {"connector": "capture", "origin": "o", "id": "1", "schema": "public", "name": "items", "version": 0, "phase": "streaming", "columns": [1, 2]}


class Memory(mirror.TableTarget):
    def __init__(self):
        super().__init__()
        self.columns, self.rows, self.state, self.changes = {}, {}, {}, []
        self.error = self.earlier = None

    def name_of(self, source):
        return source.table

    def inspect(self, table):
        return mirror.TableFacts(columns=list(self.columns[table])) if table in self.columns else None

    def create(self, table):
        self.columns[table.name] = {column.name: column.type for column in table.columns}

    def alter(self, table, change):
        self.changes.append((change.kind, change.before.name, change.after.name))
        self.columns[table.name].pop(change.before.name, None)
        self.columns[table.name][change.after.name] = change.after.type

    rename = publish = drop = None

    def write(self, table, operations, partition):
        if self.error:
            raise self.error
        self.rows.update({operation.key["id"]: operation.values for operation in operations})

    def read(self, table, query):
        return mirror.RowPage([mirror.StoredRow(sluice.to_json(row).decode()) for row in self.rows.values()][:query.limit])

    def read_state(self, key):
        return self.state.get(key)

    def write_state(self, key, value):
        self.state[key] = value

    def predecessor(self, assignment):
        return self.earlier


def insert(offset, column="price"):
    headers = {"sluice.table": json.dumps(TABLE), "postgres.columns": json.dumps({"id": [23, -1, 1], column: [1700, (9 << 16) + 6, 0]})}
    payload = f'{{"op": "c", "after": {{"id": {offset}, "{column}": 1.10}}, "source": {{"schema": "public", "table": "items"}}}}'
    return sluice.SinkRecord(offset, b'{"id": %d}' % offset, payload.encode(), [(name, value.encode()) for name, value in headers.items()])


class Typed(Memory):
    decodes_values = True

    def stored_columns(self, table):
        return [mirror.StoredColumn("price", mirror.Storage("decimal", 5, 0), has_originals="_sluice_original_price" in self.columns.get(table.name, ()))]


class Binding(unittest.TestCase):
    def setUp(self):
        self.target, self.context = Memory(), sluice.Context()
        self.mirror = mirror.Mirror(self.target, self.context)
        self.addCleanup(self.mirror.close)

    def write(self, *records):
        self.mirror.assign([sluice.Assignment(PARTITION, 1, 0)])
        batch = sluice.Batch(PARTITION, 1, records)
        result = sluice.WriteResult(batch, 0)
        self.mirror.write(batch, result)
        return result

    def test_a_target_that_cannot_count_its_rows_may_have_more(self):
        table = mirror.Table(name="items")
        self.target.read = lambda *_: mirror.RowPage([mirror.StoredRow("{}")] * 2)
        self.assertEqual([self.target.has_more_rows(table, count) for count in (1, 2)], [True, False])
        self.target.atomicity = mirror.Atomicity.PER_TABLE
        self.assertTrue(self.target.has_more_rows(table, 2))

    def test_types_and_values_arrive_exactly(self):
        self.assertEqual(self.write(insert(0), insert(1)).durable_next, 2)
        self.assertEqual(self.target.columns, {"items": {"id": Type("int32"), "price": Type("decimal", 9, 2)}})
        self.assertEqual([str(row["price"]) for row in self.target.rows.values()], ["1.10", "1.10"])
        self.assertEqual((self.context.conditions, self.context.lasting_conditions), ({}, {}))

    def test_a_target_that_lists_its_columns_gets_decoded_values_and_originals(self):
        self.target = Typed()
        self.mirror = mirror.Mirror(self.target, self.context)
        self.addCleanup(self.mirror.close)
        self.write(insert(0))
        self.assertEqual(self.target.rows, {0: {"id": 0, "price": Decimal(1), "_sluice_original_price": "1.10"}})
        self.assertEqual(list(self.context.lasting_conditions), [("value.rounded", "items.price")])

    def test_a_held_table_catches_up_without_further_records(self):
        self.target.error = sluice.RecordError("memory.full", "no space")
        self.assertEqual(self.write(insert(0)).durable_next, 1)
        self.assertIn("no space", self.context.conditions["mirror.held", "items"]["text"])
        self.target.error = None
        wait_for(lambda: not self.context.conditions, "the retry")
        self.assertEqual(self.target.rows, {0: {"id": 0, "price": Decimal("1.10")}})

    def test_a_record_that_is_no_event_fails_with_a_lasting_condition(self):
        [(index, error)] = self.write(insert(0), sluice.SinkRecord(1, None, b"{}")).failures
        self.assertEqual((index, type(error), [code for code, _ in self.context.lasting_conditions]), (1, sluice.RecordError, ["mirror.incomplete"]))

    def test_the_targets_own_exception_reaches_the_sink(self):
        self.target.error = ZeroDivisionError()
        with self.assertRaises(ZeroDivisionError):
            self.write(insert(0))

    def test_the_first_event_after_an_upgrade_may_rename_a_traced_column(self):
        self.target.columns["items"] = {"id": Type("int32"), "price": Type("decimal", 9, 2)}
        self.target.earlier = mirror.Predecessor(tables=["public.items"], traced=[mirror.TracedTable("public.items", "items", "o/1", {"id": 1, "price": 2})])
        self.write(insert(0, "cost"))
        self.assertEqual([change for change in self.target.changes if change[0] != "retype"], [("rename", "price", "cost")])

    def test_the_marker_of_such_a_rename_suffices(self):
        self.target.columns["items"] = {"id": Type("int32"), "price": Type("decimal", 9, 2)}
        self.target.earlier = mirror.Predecessor(tables=["public.items"], traced=[mirror.TracedTable("public.items", "items", "o/1", {"id": 1, "price": 2})])
        self.write(sluice.SinkRecord(0, None, None, [*insert(0, "cost").headers, ("sluice.marker", b"schema 1 0"), ("postgres.generation", b"g")]))
        self.assertEqual((sorted(self.target.columns["items"]), self.context.lasting_conditions), (["cost", "id"], {}))


if __name__ == "__main__":
    os.environ["PATH"] = f"{BUILD / 'bin'}:{os.environ['PATH']}"
    main()
