// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/modules/connect/smt/data.hpp"

namespace sluice::smt {

// Returns a struct or a map as a BSON document, with the types that MongoDB's Kafka connector chooses. Text and bytes are returned
// unchanged, because that connector reads them as Extended JSON and as BSON. The value must not be null.
[[nodiscard]] std::string_view bson_document(const Datum& datum, Arena& arena);

}  // namespace sluice::smt
