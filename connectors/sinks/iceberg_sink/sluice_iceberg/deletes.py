# SPDX-License-Identifier: Apache-2.0
"""Position delete files. The sink keeps at most one per data file, and replaces it when more rows are deleted."""
import uuid

import pyarrow as pa
import pyarrow.parquet as pq
from pyiceberg.io.pyarrow import _read_deletes
from pyiceberg.manifest import DataFile, DataFileContent, FileFormat
from pyiceberg.table import FileScanTask, Table
from pyroaring import BitMap

from .partitions import partition_of

_PATH_ID, _POSITION_ID = 2147483546, 2147483545
_SCHEMA = pa.schema([pa.field("file_path", pa.dictionary(pa.int32(), pa.string()), False, {"PARQUET:field_id": str(_PATH_ID)}),
                     pa.field("pos", pa.int64(), False, {"PARQUET:field_id": str(_POSITION_ID)})])


def to_array(positions: BitMap) -> pa.Array:
    return pa.Array.from_buffers(pa.uint32(), len(positions), [None, pa.py_buffer(positions.to_array())])


def deleted_positions(table: Table, task: FileScanTask) -> BitMap:
    positions = BitMap()
    for file in task.delete_files:
        if (found := _read_deletes(table.io, file).get(task.file.file_path)) is not None:
            for chunk in found.chunks:
                positions.update(chunk.to_pylist())
    return positions


def data_file_of(deletes: DataFile) -> str | None:
    """The path of the only data file that a delete file concerns."""
    path: bytes | None = (deletes.lower_bounds or {}).get(_PATH_ID)
    return path.decode(errors="replace") if path and path == (deletes.upper_bounds or {}).get(_PATH_ID) else None


def own_deletes(task: FileScanTask) -> list[DataFile]:
    """The delete files that concern no other data file."""
    return [file for file in task.delete_files if data_file_of(file) == task.file.file_path]


def write_deletes(table: Table, data: DataFile, positions: BitMap) -> DataFile:
    """Readers find the data file by the bounds of `file_path`, so those are not truncated."""
    path = table.location_provider().new_data_location(f"{uuid.uuid4()}-deletes.parquet", partition_of(table, data))
    names = pa.DictionaryArray.from_arrays(pa.repeat(pa.scalar(0, pa.int32()), len(positions)), [data.file_path])
    content = pa.BufferOutputStream()
    pq.write_table(pa.table([names, to_array(positions).cast(pa.int64())], schema=_SCHEMA), content, compression="zstd",
                   use_dictionary=["file_path"], store_schema=False)
    encoded = content.getvalue().to_pybytes()
    with table.io.new_output(path).create(overwrite=True) as stream:
        stream.write(encoded)
    lower, upper = ({_PATH_ID: data.file_path.encode(), _POSITION_ID: bound.to_bytes(8, "little")} for bound in (positions.min(), positions.max()))
    file = DataFile.from_args(content=DataFileContent.POSITION_DELETES, file_path=path, file_format=FileFormat.PARQUET, partition=data.partition,
                              record_count=len(positions), file_size_in_bytes=len(encoded), lower_bounds=lower, upper_bounds=upper)
    file.spec_id = data.spec_id
    return file
