// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "connectors/lib/postgres/connection.hpp"

namespace sluice::postgres {

enum class LargeEvents : std::uint8_t { kHold, kSplit };
constexpr auto enum_names(LargeEvents /*tag*/) {
  return std::to_array<EnumName<LargeEvents>>({{"hold", LargeEvents::kHold}, {"split", LargeEvents::kSplit}});
}

struct CdcConfig : ConnectionConfig {
  std::vector<std::string> tables;
  std::vector<std::string> exclude_tables;
  std::vector<std::string> exclude_columns;
  std::string publication;
  std::string slot;
  std::string topic_prefix;
  bool snapshot = true;
  bool tombstones = true;
  bool truncate_events = true;
  bool whole_transactions = false;
  bool failover_slot = false;
  LargeEvents large_events = LargeEvents::kHold;
  std::int64_t snapshot_readers = 0;
  std::int64_t snapshot_chunk_rows = 0;
  Duration idle_interval{};

  static void bind(Binding<CdcConfig>& b);
  void validate() const;
  // Fills in the names that default to the connector's key.
  void set_default_names(std::string_view connector_key);
};

}  // namespace sluice::postgres
