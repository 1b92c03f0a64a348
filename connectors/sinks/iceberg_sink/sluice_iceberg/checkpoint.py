# SPDX-License-Identifier: Apache-2.0
"""What a connector stores in each of its tables, in the same commit as the rows."""
import dataclasses
import json
from typing import Any

from pyiceberg.table.metadata import TableMetadata
from pyiceberg.table.snapshots import ancestors_of
from sluice import FatalError


@dataclasses.dataclass
class Checkpoint:
    writer: str = ""  # the instance that claimed the table last
    epochs: dict[str, int] = dataclasses.field(default_factory=dict)  # by Log.id, like the offsets
    offsets: dict[str, int] = dataclasses.field(default_factory=dict)  # this table has its records below them
    settled: dict[str, int] = dataclasses.field(default_factory=dict)  # every table has its records below them
    snapshot: int = 0  # the connector's last snapshot: its id, sequence number and row count
    sequence: int = 0
    rows: int = 0
    topic: str = ""  # whose rows `upsert` mode replaces
    key: dict[str, str] = dataclasses.field(default_factory=dict)  # the columns and types by which it has kept or checked all rows
    # The remaining fields belong to mirrors.
    positions: dict[str, list[int]] = dataclasses.field(default_factory=dict)  # the last applied event, by partition and generation
    source: list[str] = dataclasses.field(default_factory=list)  # only from version 0.2: the connector and table that it mirrors
    emptied_us: int = 0
    layout: dict[str, Any] = dataclasses.field(default_factory=dict)  # see links.py
    loss: str = ""  # why the rows differ from the source's, if the engine may not have stored that yet

    def encode(self, with_layout: bool = True) -> str:
        fields = {name: value for name, value in vars(self).items() if value and (with_layout or name != "layout")}
        return json.dumps(fields, separators=(",", ":"))


def read_checkpoint(metadata: TableMetadata, key: str, table: str) -> Checkpoint | None:
    """The table property outlives the expiry of snapshots. A summary serves if somebody has removed the property."""
    summaries = (snapshot.summary[key] for snapshot in ancestors_of(metadata.current_snapshot(), metadata) if snapshot.summary)
    text = metadata.properties.get(key) or next(filter(None, summaries), None)
    return None if text is None else decode_checkpoint(text, key, table)


def decode_checkpoint(text: str, key: str, table: str) -> Checkpoint:
    try:
        checkpoint = Checkpoint(**json.loads(text))
        if any(type(value) is not type(default) for value, default in zip(vars(checkpoint).values(), vars(Checkpoint()).values(), strict=True)):
            raise TypeError("a field has the wrong type")
    except (ValueError, TypeError) as error:
        raise FatalError("iceberg.state", f"the property {key} of table {table} is corrupt: {error}",
                         hint="Remove the property. The sink then uses the copy in its last snapshot's summary.") from None
    return checkpoint
