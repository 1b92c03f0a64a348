// SPDX-License-Identifier: Apache-2.0
#include "mongodb_source.hpp"

#include <sluice/compare/codes.hpp>

#include "connectors/lib/debezium/codes.hpp"
#include "connectors/lib/mongodb/codes.hpp"

constexpr sluice::Code kMongodbSourceCodes[] = {
    {"mongodb.action", sluice::CodeKind::kInvalidInput,
     "The action names a collection that is not captured, has invalid arguments, or needs the envelope `sluice`."},
    {"mongodb.copy_incomplete", sluice::CodeKind::kInvalidInput,
     "A collection was dropped or renamed before its copy ended. Run `sluice connector acknowledge`."},
    {"mongodb.event_too_large", sluice::CodeKind::kInvalidInput,
     "A change event exceeds MongoDB's 16 MiB, or a row exceeds `max_record_bytes` and the sink cannot join its parts."},
    {"mongodb.no_collection", sluice::CodeKind::kRetry, "A mirror selects no collection, or names one that the database lacks."},
    {"mongodb.position_lost", sluice::CodeKind::kInvalidInput,
     "The change stream cannot continue from the stored position, because the oplog has dropped it or the server was restored."},
    {"mongodb.setup", sluice::CodeKind::kRetry, "None of the selected collections can be read. The message gives the reason."},
    {"mongodb.snapshot", sluice::CodeKind::kRetry, "A collection cannot be read to its end. The other collections are copied."},
    {"mongodb.state", sluice::CodeKind::kGiveUp, "The stored state belongs to another envelope or mode. Run `sluice state reset`."},
    {"mongodb.time_series", sluice::CodeKind::kRetry,
     "A time series has no change events, so it is not copied. Add it to `exclude_tables`."},
};

SLUICE_PLUGIN("mongodb_source", SLUICE_SDK_VERSION, sluice::mongodb_source::MongodbSource);
SLUICE_CODES(kMongodbSourceCodes, sluice::kMongodbCodes, sluice::kDebeziumCodes, sluice::kCompareCodes);
