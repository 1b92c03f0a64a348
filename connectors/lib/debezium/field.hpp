// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/debezium/values.hpp"

namespace sluice::debezium {

// The JSON that is the same for every value of a column. The members of a schema are in JsonConverter's order, because Kafka partitions
// and compacts by the bytes of a key.
struct Field {
  Field(Column described, const Settings& settings);

  Column column;
  std::string schema;
  std::string stand_in;     // for NULL or an unknown value: null, the default or zero
  std::string placeholder;  // for an unchanged TOAST value; empty if the type cannot hold one
};

// A field of a struct's schema that has no logical type.
[[nodiscard]] std::string plain_field(std::string_view type, std::string_view name, bool optional = false);

}  // namespace sluice::debezium
