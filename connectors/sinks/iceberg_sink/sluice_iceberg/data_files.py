# SPDX-License-Identifier: Apache-2.0
# mypy: disable-error-code="import-not-found, import-untyped"
"""Reads and writes data files a piece at a time. Columns are identified by field id, so that a rename changes nothing."""
import uuid
from collections.abc import Iterator, Sequence

import pyarrow as pa
import pyarrow.parquet as pq
from pyiceberg.expressions import AlwaysTrue
from pyiceberg.io.pyarrow import ArrowScan, bin_pack_arrow_table, write_file
from pyiceberg.manifest import DataFile, FileFormat
from pyiceberg.schema import Schema
from pyiceberg.table import FileScanTask, Table, WriteTask

from .arrays import to_columns, to_table
from .partitions import split
from .values import Row

_FILE_BYTES = 48 << 20  # before compression
_PIECE_BYTES = 4 << 20


def read_file(table: Table, task: FileScanTask, schema: Schema) -> Iterator[pa.Table]:
    """pyiceberg holds a whole file in memory, so it reads only those that need more than a choice of columns."""
    if task.file.file_format == FileFormat.PARQUET and not task.delete_files and all(field.field_type.is_primitive for field in schema.fields):
        with table.io.new_input(task.file.file_path).open() as stream:
            file = pq.ParquetFile(stream, buffer_size=1 << 20, pre_buffer=False)
            ids = {field.name: int((field.metadata or {}).get(b"PARQUET:field_id", -1)) for field in file.schema_arrow}
            wanted = {name: field_id for name, field_id in ids.items() if field_id in schema.field_ids}
            if wanted and -1 not in ids.values():
                size = sum(file.metadata.row_group(group).total_byte_size for group in range(file.num_row_groups))
                rows = max(1, min(8192, _PIECE_BYTES * file.metadata.num_rows // max(size, 1)))
                for batch in file.iter_batches(rows, columns=list(wanted), use_threads=False):
                    yield to_table({field_id: batch[name] for name, field_id in wanted.items()}, len(batch), schema)
                return
    for batch in ArrowScan(table.metadata, table.io, schema, AlwaysTrue()).to_record_batches([task]):
        yield to_table({field.field_id: column for field, column in zip(schema.fields, batch.columns, strict=True)}, len(batch), schema)


class FileWriter:
    def __init__(self, table: Table) -> None:
        self._table = table
        self._pieces: list[pa.Table] = []
        self._bytes = 0
        self._files: list[DataFile] = []

    def add(self, piece: pa.Table) -> None:
        if len(piece):
            self._pieces.append(piece)
            self._bytes += piece.nbytes
        if self._bytes >= _FILE_BYTES:
            self.finish()

    def add_rows(self, rows: Sequence[Row]) -> None:
        schema = self._table.schema()
        for start in range(0, len(rows), 4096):
            part = rows[start:start + 4096]
            self.add(to_table(to_columns(part, schema), len(part), schema))

    def finish(self) -> list[DataFile]:
        """Returns all files written so far."""
        if self._pieces:
            metadata, schema = self._table.metadata, self._table.schema()
            file_bytes = int(metadata.properties.get("write.target-file-size-bytes", 512 << 20))
            parts = split(pa.concat_tables(self._pieces), metadata.spec(), schema)
            self._pieces, self._bytes = [], 0
            tasks = (WriteTask(uuid.uuid4(), 0, schema, batches, partition_key=partition)
                     for partition, rows in parts for batches in bin_pack_arrow_table(rows, file_bytes))
            self._files += write_file(self._table.io, metadata, tasks)
        return self._files
