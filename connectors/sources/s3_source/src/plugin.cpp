// SPDX-License-Identifier: Apache-2.0
#include "s3_source.hpp"

#include "connectors/lib/aws/codes.hpp"
#include "connectors/lib/s3/codes.hpp"

constexpr sluice::Code kS3SourceCodes[] = {
    {"s3.column_ambiguous", sluice::CodeKind::kInvalidInput,
     "A CSV column's dates or numbers have several readings. Set `csv.date_order` or "
     "`csv.decimal_separator`, and load the objects again."},
    {"s3.column_retyped", sluice::CodeKind::kConflict,
     "A new CSV row has text in a typed column. Check that column at the destination, then run `sluice connector acknowledge`."},
    {"s3.gap", sluice::CodeKind::kConflict,
     "s3_source could not read data that was deleted, replaced or added too late. Run `sluice connector acknowledge`."},
    {"s3.no_objects", sluice::CodeKind::kRetry, "No object matches the `prefix`, `include` and `exclude` of s3_source."},
    {"s3.object_changed", sluice::CodeKind::kConflict,
     "A one-off job found that an object was deleted or replaced after it was read. Its records stay at the destination."},
    {"s3.record_split", sluice::CodeKind::kInvalidInput,
     "A container message or a quoted cell in an S3 object exceeded a limit, and became several records."},
    {"s3.too_many_objects", sluice::CodeKind::kRetry, "s3_source tracks `max_objects` objects and reads no more until some are removed."},
    {"s3.unreadable", sluice::CodeKind::kRetry, "An S3 object is binary, corrupt, archived or not accessible."},
    {"s3.unverified", sluice::CodeKind::kRetry,
     "So many old objects were deleted while s3_source was stopped that it cannot rule out a late one among them."},
    {"s3.upload", sluice::CodeKind::kRetry, "An object has the temporary name of an upload. It is read under its final name."},
};

SLUICE_PLUGIN("s3_source", SLUICE_SDK_VERSION, sluice::s3::S3Source);
SLUICE_CODES(kS3SourceCodes, sluice::kS3Codes, sluice::kAwsCodes);
