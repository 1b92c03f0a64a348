// SPDX-License-Identifier: Apache-2.0
#include "mongodb_sink.hpp"

#include <sluice/mirror/codes.hpp>

#include "connectors/lib/mongodb/codes.hpp"

constexpr sluice::Code kMongodbSinkCodes[] = {
    {"mongodb.collation", sluice::CodeKind::kConflict,
     "A mirrored collection has another collation than its source. Drop it and request a snapshot, or run `sluice connector acknowledge`."},
    {"mongodb.duplicate_key", sluice::CodeKind::kRetry,
     "A unique index of the target rejects mirrored documents. They wait in the target and are retried."},
    {"mongodb.no_key", sluice::CodeKind::kInvalidInput, "Rows in `upsert` mode have no key, so each becomes a new document."},
    {"mongodb.record", sluice::CodeKind::kInvalidInput, "The record is not a valid document, or a validator or index rejected it."},
    {"mongodb.retried_change", sluice::CodeKind::kInvalidInput,
     "Up to release 0.2: a retried change event may have replaced a newer document."},
    {"mongodb.retry_order", sluice::CodeKind::kConflict,
     "A retried dead letter may have replaced a newer document. Compare it with the source."},
    {"mongodb.shared_collection", sluice::CodeKind::kRetry,
     "Up to release 0.2: two mirrored tables have the same collection. See `mirror.same_target`."},
};

SLUICE_PLUGIN("mongodb_sink", SLUICE_SDK_VERSION, sluice::mongodb_sink::MongodbSink);
SLUICE_CODES(kMongodbSinkCodes, sluice::kMongodbCodes, sluice::kMirrorCodes);
