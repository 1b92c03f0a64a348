// SPDX-License-Identifier: Apache-2.0
#include "s3_sink.hpp"

#include "connectors/lib/aws/codes.hpp"
#include "connectors/lib/parquet/codes.hpp"
#include "connectors/lib/s3/codes.hpp"
#include "connectors/lib/writers/codes.hpp"

constexpr sluice::Code kS3SinkCodes[] = {
    {"parquet.change_log", sluice::CodeKind::kRetry,
     "A directory holds change events, so it has several rows for a key. Take the last event of each key for the current rows."},
    {"parquet.columns_differ", sluice::CodeKind::kConflict,
     "Files of one directory have different columns. Read them with `union_by_name`, then run `sluice connector acknowledge`."},
    {"parquet.type_conflict", sluice::CodeKind::kConflict,
     "Files of one directory have conflicting types. Declare the columns in `parquet.columns`."},
    {"s3.cannot_upsert", sluice::CodeKind::kGiveUp,
     "s3_sink in `upsert` mode got a database's change events, two topics for one directory, or one key from two partitions."},
    {"s3.corrupt_file", sluice::CodeKind::kCorrupt, "s3_sink in `upsert` mode cannot read one of its Parquet files. Restore or delete it."},
    {"s3.directory_not_empty", sluice::CodeKind::kConflict,
     "A table's directory has files of another job. Choose another directory, or change `existing_files`."},
    {"s3.local_io", sluice::CodeKind::kRetry, "s3_sink cannot write to its local `directory`. Check the permissions and the free space."},
    {"s3.no_envelope", sluice::CodeKind::kGiveUp, "s3_sink with `envelope = \"connect\"` got a payload that JsonConverter did not write."},
    {"s3.no_key", sluice::CodeKind::kGiveUp, "s3_sink in `upsert` mode got a row without a description of its key, or without its value."},
    {"s3.not_a_snapshot", sluice::CodeKind::kGiveUp,
     "s3_sink in `snapshot` mode got a change, unmarked rows, or two tables for one directory. Use `append` for a log of changes."},
    {"s3.object_exists", sluice::CodeKind::kConflict,
     "A key of `object_template` belongs to an object with other records. Stop its writer, move it away, or choose another prefix."},
    {"s3.retry_order", sluice::CodeKind::kConflict,
     "In `upsert` mode, a retried dead letter may have replaced a newer row. Check it, then run `sluice connector acknowledge`."},
    {"s3.stale_rows", sluice::CodeKind::kConflict,
     "A directory in `upsert` mode has earlier rows that repeat or lack its key. Load the table again into a new directory."},
    {"s3.tombstone", sluice::CodeKind::kGiveUp, "s3_sink cannot write a tombstone in a format other than `ndjson`."},
};

SLUICE_PLUGIN("s3_sink", SLUICE_SDK_VERSION, sluice::s3::S3Sink);
SLUICE_CODES(kS3SinkCodes, sluice::kS3Codes, sluice::kAwsCodes, sluice::kParquetCodes, sluice::kWriterCodes);
