# SPDX-License-Identifier: Apache-2.0
"""Reads and writes data files a piece at a time. Columns are identified by field id, so that a rename changes nothing."""
import contextlib
import uuid
from collections.abc import Iterable, Iterator, Sequence

import pyarrow as pa
import pyarrow.parquet as pq
from pyiceberg.expressions import AlwaysTrue
from pyiceberg.io import pyarrow as pyiceberg_io
from pyiceberg.io.pyarrow import ArrowScan, ParquetFormatModel, _to_requested_schema, bin_pack_arrow_table, pyarrow_to_schema, write_file
from pyiceberg.manifest import DataFile, DataFileContent, FileFormat
from pyiceberg.schema import Schema, sanitize_column_names
from pyiceberg.table import FileScanTask, Table, WriteTask
from pyiceberg.typedef import Record
from pyroaring import BitMap
from sluice import ConnectorError

from .arrays import storage_of, to_columns, to_table
from .deletes import deleted_positions, to_array
from .partitions import partition_of, split
from .values import Row

_FILE_BYTES = 48 << 20  # before compression
_ROW_GROUP_BYTES = 8 << 20
_PIECE_BYTES = 4 << 20
_PIECE_ROWS = 8192
_SAMPLE_ROWS = 8192
_DISTINCT_SHARE = 0.95


def _by_position(batch: pa.RecordBatch, schema: Schema) -> pa.Table:
    return to_table({field.field_id: column for field, column in zip(schema.fields, batch.columns, strict=True)}, len(batch), schema)


def field_ids_of(file: pq.ParquetFile) -> dict[str, int]:
    return {field.name: int((field.metadata or {}).get(b"PARQUET:field_id", -1)) for field in file.schema_arrow}


def read_parquet(file: pq.ParquetFile, wanted: dict[str, int], schema: Schema, only: BitMap | None, max_rows: int) -> Iterator[tuple[int, pa.Table]]:
    """`wanted` has the field ids by the file's column names."""
    is_flat = all(field.field_type.is_primitive for field in schema.fields)
    stored = None if is_flat else pyarrow_to_schema(pa.schema(map(file.schema_arrow.field, wanted)), downcast_ns_timestamp_to_us=True)
    end = 0
    for number in range(file.num_row_groups):
        group = file.metadata.row_group(number)
        start, end = end, end + group.num_rows
        if start == end or (only is not None and not only.range_cardinality(start, end)):
            continue
        rows = max(1, min(max_rows, _PIECE_BYTES * group.num_rows // max(group.total_byte_size, 1)))
        for batch in file.iter_batches(rows, [number], list(wanted), use_threads=False):
            if stored:
                yield start, _by_position(_to_requested_schema(schema, stored, batch, True, allow_timestamp_tz_mismatch=True), schema)
            else:
                yield start, to_table({field_id: batch[name] for name, field_id in wanted.items()}, len(batch), schema)
            start += len(batch)


def read_pieces(table: Table, data: DataFile, schema: Schema, only: BitMap | None = None, max_rows: int = _PIECE_ROWS) -> Iterator[tuple[int, pa.Table]]:
    """Yields pieces with the position of their first row, including deleted rows. It may skip pieces that have no position in `only`.

    pyiceberg holds a whole file in memory, so it reads only the files that another writer has given no field ids, or lack a partition's column.
    """
    if data.file_format == FileFormat.PARQUET:
        with table.io.new_input(data.file_path).open() as stream:
            file = pq.ParquetFile(stream, buffer_size=1 << 20, pre_buffer=False)
            ids = field_ids_of(file)
            wanted = {name: field_id for name, field_id in ids.items() if field_id in schema.field_ids}
            missing = {field.field_id for field in schema.fields} - set(ids.values())
            if wanted and -1 not in ids.values() and not any(field.source_id in missing for field in table.specs()[data.spec_id].fields):
                yield from read_parquet(file, wanted, schema, only, max_rows)
                return
    start = 0
    for batch in ArrowScan(table.metadata, table.io, schema, AlwaysTrue()).to_record_batches([FileScanTask(data)]):
        yield start, _by_position(batch, schema)
        start += len(batch)


def select_rows(start: int, piece: pa.Table, positions: BitMap) -> Iterator[pa.Table]:
    """`start` is the position of the piece's first row. Yields no empty piece."""
    if numbers := (positions & BitMap(range(start, start + len(piece)))).shift(-start):
        yield piece if len(numbers) == len(piece) else piece.take(to_array(numbers))


def read_rows(table: Table, data: DataFile, schema: Schema, positions: BitMap) -> Iterator[pa.Table]:
    """Yields the rows at these positions, in order."""
    for start, piece in read_pieces(table, data, schema, positions) if positions else ():
        yield from select_rows(start, piece, positions)


def read_file(table: Table, task: FileScanTask, schema: Schema) -> Iterator[pa.Table]:
    """Yields the rows that are not deleted."""
    return read_rows(table, task.file, schema, BitMap(range(task.file.record_count)) - deleted_positions(table, task))


def _row_groups(pieces: Iterable[pa.Table]) -> Iterator[pa.Table]:
    group, size = [], 0
    for piece in pieces:
        group.append(piece)
        size += piece.nbytes
        if size >= _ROW_GROUP_BYTES:
            yield pa.concat_tables(group)
            group, size = [], 0
    if group:
        yield pa.concat_tables(group)


def target_file_bytes(table: Table) -> int:
    return int(table.properties.get("write.target-file-size-bytes", 512 << 20))


def _is_distinct(column: pa.ChunkedArray) -> bool:
    return not pa.types.is_nested(column.type) and len(storage_of(column[:_SAMPLE_ROWS]).unique()) > _DISTINCT_SHARE * _SAMPLE_ROWS


def check_required(rows: pa.Table, schema: Schema) -> None:
    """Another writer can add a required column while rows are buffered. The daemon then reopens the sink, which rejects those rows."""
    for field, column in zip(schema.fields, rows.columns, strict=True):
        if field.required and column.null_count:
            raise ConnectorError("iceberg.conflict", f"another writer has made column {field.name} required, but some rows have no value for it",
                                 hint="Make the column optional, or drop it.")


class Encoder:
    """Writes one Parquet file. A column that hardly repeats in `sample` gets no dictionary, which would cost time and space in each row group."""

    def __init__(self, table: Table, stream: pa.NativeFile, sample: pa.Table) -> None:
        self._schema, self._properties = table.schema(), dict(table.properties)
        self._stored = sanitize_column_names(self._schema)
        self._ids = pyiceberg_io.parquet_path_to_id_mapping(self._stored)
        distinct = {field.field_id for field, column in zip(self._schema.fields, sample.columns, strict=True) if _is_distinct(column)}
        self._writer = pq.ParquetWriter(stream, self._as_stored(sample[:1]).schema, store_decimal_as_integer=True,
                                        use_dictionary=[path for path, field_id in self._ids.items() if field_id not in distinct],
                                        **pyiceberg_io._get_parquet_writer_kwargs(self._properties))

    def _as_stored(self, rows: pa.Table) -> pa.Table:
        return pa.Table.from_batches([_to_requested_schema(self._stored, self._schema, batch, include_field_ids=True, format_model=ParquetFormatModel())
                                      for batch in rows.to_batches()])

    def write(self, group: pa.Table) -> None:
        self._writer.write(self._as_stored(group), int(self._properties.get("write.parquet.row-group-limit", 1 << 20)))

    def close(self) -> None:
        self._writer.close()

    def describe(self, path: str, size: int, spec_id: int, partition: Record) -> DataFile:
        """Call it after close()."""
        plan = pyiceberg_io.compute_statistics_plan(self._stored, self._properties)
        statistics = pyiceberg_io.data_file_statistics_from_parquet_metadata(self._writer.writer.metadata, plan, self._ids)
        file = DataFile.from_args(content=DataFileContent.DATA, file_path=path, file_format=FileFormat.PARQUET, partition=partition,
                                  file_size_in_bytes=size, **statistics.to_serialized_dict())
        file.spec_id = spec_id
        return file


def write_like(table: Table, model: DataFile, pieces: Iterable[pa.Table]) -> list[DataFile]:
    """Streams the rows into one file in the partition of `model`. Without rows it writes none."""
    groups = _row_groups(pieces)
    if (group := next(groups, None)) is None:
        return []
    path = table.location_provider().new_data_location(f"{uuid.uuid4()}.parquet", partition_of(table, model))
    output = table.io.new_output(path)
    stream: pa.NativeFile = output.create(overwrite=True)
    with stream, contextlib.closing(Encoder(table, stream, group)) as encoder:
        while group is not None:
            encoder.write(group.combine_chunks())
            stream.flush()  # Arrow would queue all parts in memory
            group = next(groups, None)
    return [encoder.describe(path, len(output), model.spec_id, model.partition)]


class FileWriter:
    def __init__(self, table: Table) -> None:
        self._table = table
        self._pieces: list[pa.Table] = []
        self._bytes = 0
        self._files: list[DataFile] = []

    def add(self, piece: pa.Table) -> None:
        if len(piece):
            check_required(piece, self._table.schema())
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
            file_bytes = target_file_bytes(self._table)
            parts = split(pa.concat_tables(self._pieces), metadata.spec(), schema)
            self._pieces, self._bytes = [], 0
            tasks = (WriteTask(uuid.uuid4(), 0, schema, batches, partition_key=partition)
                     for partition, rows in parts for batches in bin_pack_arrow_table(rows, file_bytes))
            for file in write_file(self._table.io, metadata, tasks):
                file.spec_id = metadata.default_spec_id
                self._files.append(file)
        return self._files
