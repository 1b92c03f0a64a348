// SPDX-License-Identifier: Apache-2.0
// The column types of Debezium's events. Some of them depend on the source database.
#pragma once

#include <cstdint>

#include "codec/value/schema.hpp"

namespace sluice::format {

enum class DebeziumSource : std::uint8_t { kOther, kMysql };

// `schema` is the Connect schema of an envelope.
[[nodiscard]] DebeziumSource debezium_source(const Value& schema);
// The schema of a struct's field, or null.
[[nodiscard]] Value connect_field(const Value& schema, std::string_view name);
// Describes the row's columns as the header postgres.columns does. `key` is the record's decoded key.
[[nodiscard]] std::string describe_debezium_columns(const Value& row_schema, const Value& key, DebeziumSource source);
// Converts a geometry, a MySQL vector or an ISO time whose fields are converted already. Returns other values unchanged.
[[nodiscard]] Value decode_debezium_value(std::string_view schema_name, const Value& value, DebeziumSource source, Arena& arena);

}  // namespace sluice::format
