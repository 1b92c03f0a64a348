// SPDX-License-Identifier: Apache-2.0
// The mode `bson`, which follows the id and write model strategies of MongoDB's Kafka connector.
#pragma once

#include "bulk_writer.hpp"

namespace sluice::mongodb_sink {

// Parses BSON or Extended JSON. Throws RecordError, whose text calls the input `what`.
[[nodiscard]] Document parse_document(std::string_view bytes, std::string_view what);

// Adds the operation for one record. Throws RecordError.
void add_bson_record(const BsonSettings& settings, const Batch& batch, const Record& record, const Collection& collection,
                     BulkWriter& writer);

}  // namespace sluice::mongodb_sink
