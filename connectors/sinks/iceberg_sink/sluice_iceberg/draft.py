# SPDX-License-Identifier: Apache-2.0
"""Encodes uncommitted rows into their data file while more arrive.

The file is local until the commit, because an upload can fail and a later change can replace a row.
"""
import concurrent.futures
import contextlib
import io
import os
import tempfile
import uuid
from collections.abc import Collection, Iterator, Sequence

import pyarrow as pa
import pyarrow.parquet as pq
from pyiceberg.manifest import DataFile
from pyiceberg.schema import Schema
from pyiceberg.table import Table
from pyiceberg.typedef import Record

from .arrays import Columns, length_of, to_table
from .data_files import Encoder, check_required, field_ids_of, read_parquet, target_file_bytes
from .memory import release_free_memory

SPILL_BYTES = 4 << 20  # a row group has up to one batch more
_COPY_BYTES = 1 << 20
_THREAD = concurrent.futures.ThreadPoolExecutor(1, "encoder")


class _Spool(io.RawIOBase):
    """A temporary file without a name. It moves to memory if the directory is full or read-only."""

    def __init__(self) -> None:
        self.size = 0
        self.file: io.RawIOBase | io.BytesIO = io.BytesIO()
        with contextlib.suppress(OSError):
            self.file = tempfile.TemporaryFile(buffering=0)

    def writable(self) -> bool:
        return True

    def write(self, data: bytes) -> int:  # type: ignore[override]  # Arrow passes only bytes
        written = 0
        with contextlib.suppress(OSError):
            written = self.file.write(data) or 0
        if written < len(data):
            with self.file as full:
                full.seek(0)
                self.file = io.BytesIO(full.read())
            self.file.seek(0, os.SEEK_END)
            self.file.write(data[written:])
        self.size += len(data)
        return len(data)

    def close(self) -> None:
        self.file.close()
        super().close()


def _form(table: Table) -> object:
    return table.schema().fields, table.spec().fields, {name: value for name, value in table.properties.items() if name.startswith("write.")}


class Draft:
    """The first rows of a buffer. It takes no more once it has been read or uploaded."""

    def __init__(self) -> None:
        self.rows = 0
        self.arrow_bytes = 0  # that the rows took in memory
        self.schema = Schema()
        self._is_ended = False
        self._encoding: concurrent.futures.Future[None] | None = None

    def file_bytes(self) -> int:
        return self._spool.size if self.rows else 0

    def fits(self, table: Table) -> bool:
        """Whether the file has rows, and the table's current schema, partitioning and properties."""
        return bool(self.rows) and self._form == _form(table)

    def take(self, table: Table, pieces: Sequence[Columns], size: int) -> bool:
        """Takes all pieces as one row group, or none. `size` is their memory."""
        if self._is_ended or not pieces or table.spec().fields or (self.rows and not self.fits(table)) or self.arrow_bytes + size > target_file_bytes(table):
            return False
        schema = table.schema()
        if not schema.field_ids.issuperset(field_id for columns in pieces for field_id in columns):
            return False
        group = pa.concat_tables(to_table(columns, length_of(columns), schema) for columns in pieces)
        check_required(group, schema)
        if not self.rows:
            self.schema, self._form, self._spool = schema, _form(table), _Spool()
            self._encoder = Encoder(table, pa.PythonFile(self._spool, "w"), group)
        self._wait()
        self._encoding = _THREAD.submit(self._encoder.write, group)
        self.rows += len(group)
        self.arrow_bytes += size
        return True

    def read(self, field_ids: Collection[int] = ()) -> Iterator[Columns]:
        """Yields these columns, by default all."""
        if not self.rows:
            return
        self._end()
        file = pq.ParquetFile(pa.PythonFile(self._spool.file, "r"), pre_buffer=False)
        fields = {field.field_id: field for field in self.schema.fields if not field_ids or field.field_id in field_ids}
        wanted = {name: field_id for name, field_id in field_ids_of(file).items() if field_id in fields}
        for _, piece in read_parquet(file, wanted, Schema(*fields.values()), None, self.rows):
            for batch in piece.to_batches():
                yield dict(zip(fields, batch.columns, strict=True))

    def upload(self, table: Table) -> DataFile:
        """Each attempt to commit gets its own copy."""
        self._end()
        path = table.location_provider().new_data_location(f"{uuid.uuid4()}.parquet")
        self._spool.file.seek(0)
        stream: pa.NativeFile = table.io.new_output(path).create(overwrite=True)
        with stream:
            while data := self._spool.file.read(_COPY_BYTES):
                stream.write(data)
                stream.flush()  # Arrow would queue all parts in memory
        return self._encoder.describe(path, self._spool.size, table.metadata.default_spec_id, Record())

    def _wait(self) -> None:
        """Raises a failure every time, so a file that lacks rows is never used."""
        if self._encoding:
            self._encoding.result()

    def _end(self) -> None:
        self._wait()
        self._is_ended = True
        self._encoder.close()
        release_free_memory()  # the commit's buffers are too large for the gaps that the rows leave
