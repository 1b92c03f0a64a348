# SPDX-License-Identifier: Apache-2.0
"""iceberg_sink, read with Iceberg's Java library."""
import json
import os

from sluice.mirror_conformance import Destination
from tests.servers.iceberg.servers import PYTHON, LakeTable, shared_catalog
from tests.support.catalogue import run

# The sink reports any other writer, except for a compaction. Only `mirror verify` finds a compaction that has lost a row.
DELETE_ROW = """
import json, sys
from pyiceberg.catalog import load_catalog
from pyiceberg.table.snapshots import Operation, Summary
settings, table, key = json.loads(sys.argv[1]), sys.argv[2], sys.argv[3]
s3 = {"s3." + name.replace("_", "-"): value for name, value in settings["s3"].items()}
catalog = load_catalog("lake", uri=settings["url"], **s3)
commit = catalog.commit_table

def as_compaction(update):
    if update.action != "add-snapshot":
        return update
    summary = Summary(Operation.REPLACE, **update.snapshot.summary.additional_properties)
    return update.model_copy(update={"snapshot": update.snapshot.model_copy(update={"summary": summary})})

catalog.commit_table = lambda table, requirements, updates: commit(table, requirements, tuple(map(as_compaction, updates)))
catalog.load_table((settings["namespace"], table)).delete(f"id = {key}")
"""
# `sluice init` checks the sink's settings with the first python3 in PATH.
os.environ["PATH"] = f"{PYTHON.parent}:{os.environ['PATH']}"


class Adapter(Destination):
    plugin = "iceberg_sink"
    daemon_options = {"plugins": {"python": str(PYTHON)}}

    def settings(self):
        flat = shared_catalog().settings(self.name)
        s3 = {name.removeprefix("s3."): flat.pop(name) for name in list(flat) if name.startswith("s3.")}
        return flat | {"s3": s3}

    def tables(self):
        try:
            return [table["name"] for table in json.loads(shared_catalog().request("GET", f"/v1/namespaces/{self.name}/tables"))["identifiers"]]
        except LookupError:
            return []

    def rows(self, table):
        return LakeTable(self.name, table).rows()

    def drop(self, table):
        LakeTable(self.name, table).drop()

    def delete_row(self, table, key):
        run(PYTHON, "-c", DELETE_ROW, json.dumps(self.settings()), table, str(key))

    def change_fields(self, name, change):
        table = LakeTable(self.name, name)
        metadata = table.metadata()
        schema = next(schema for schema in metadata["schemas"] if schema["schema-id"] == metadata["current-schema-id"])
        schema = schema | {"fields": change(schema["fields"], metadata["last-column-id"] + 1)}
        # The catalog does not add a schema that the table had before.
        schema_id = next((known["schema-id"] for known in metadata["schemas"] if known["fields"] == schema["fields"]), -1)
        updates = [{"action": "add-schema", "schema": schema}, {"action": "set-current-schema", "schema-id": schema_id}]
        shared_catalog().request("POST", table.path, {"requirements": [], "updates": updates})

    def block(self, table):
        self.change_fields(table, lambda fields, new_id: [*fields, {"id": new_id, "name": "blocked", "type": "int", "required": True}])

    def unblock(self, table):
        self.change_fields(table, lambda fields, _: [field for field in fields if field["name"] != "blocked"])
