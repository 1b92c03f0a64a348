// SPDX-License-Identifier: Apache-2.0
#include "mongodb_source.hpp"

#include "connectors/lib/debezium/codes.hpp"
#include "connectors/lib/mongodb/codes.hpp"

constexpr sluice::Code kMongodbSourceCodes[] = {
    {"mongodb.copy_incomplete", sluice::CodeKind::kInvalidInput,
     "A collection was dropped or renamed before its copy ended. Run `sluice connector acknowledge`."},
    {"mongodb.event_too_large", sluice::CodeKind::kInvalidInput,
     "A change event exceeds MongoDB's 16 MiB. Remove its large fields with `pipeline`."},
    {"mongodb.position_lost", sluice::CodeKind::kInvalidInput,
     "The change stream cannot continue from the stored position, usually because the oplog has dropped it."},
};

SLUICE_PLUGIN("mongodb_source", SLUICE_SDK_VERSION, sluice::mongodb_source::MongodbSource);
SLUICE_CODES(kMongodbSourceCodes, sluice::kMongodbCodes, sluice::kDebeziumCodes);
