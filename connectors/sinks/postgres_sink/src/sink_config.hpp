// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <string>
#include <vector>

#include "connectors/lib/postgres/connection.hpp"

namespace sluice::postgres {

enum class SinkMode : std::uint8_t { kInsert, kUpsert, kCdc };
constexpr auto enum_names(SinkMode /*tag*/) {
  return std::to_array<EnumName<SinkMode>>({{"insert", SinkMode::kInsert}, {"upsert", SinkMode::kUpsert}, {"cdc", SinkMode::kCdc}});
}

struct SinkConfig : ConnectionConfig {
  SinkMode mode = SinkMode::kInsert;
  std::string schema;
  std::string table;
  std::vector<std::string> key_columns;
  std::string payload_column;
  std::string offsets_table;
  bool create_tables = false;
  bool ignore_unknown_fields = false;
  bool apply_truncates = true;

  static void bind(Binding<SinkConfig>& b);
  void validate() const;
};

}  // namespace sluice::postgres
