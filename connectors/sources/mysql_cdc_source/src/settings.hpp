// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "connectors/lib/cdc/capture_settings.hpp"
#include "connectors/lib/cdc/query_settings.hpp"
#include "connectors/lib/mysql/connection.hpp"

namespace sluice::mysql_cdc {

using mysql::Connection, mysql::quote_name;

enum class CascadePolicy : std::uint8_t { kHold, kSnapshot, kIgnore };
constexpr auto enum_names(CascadePolicy /*tag*/) {
  return std::to_array<EnumName<CascadePolicy>>(
      {{"hold", CascadePolicy::kHold}, {"snapshot", CascadePolicy::kSnapshot}, {"ignore", CascadePolicy::kIgnore}});
}

struct Settings : mysql::ConnectionConfig, cdc::CaptureSettings, cdc::QuerySettings {
  std::string start_position;
  std::int64_t generation = 0;
  CascadePolicy cascades = CascadePolicy::kHold;
  bool accept_unlogged_risk = false;
  bool global_read_lock = false;

  static void bind(Binding<Settings>& b);
  void validate() const;
  // A checksum of the settings that decide where events go. Consumers need a snapshot when it changes.
  [[nodiscard]] std::uint64_t routing() const;
};

// Reads FILE:OFFSET, such as binlog.000003:157. Nothing for other text.
[[nodiscard]] std::optional<std::pair<std::string, std::uint32_t>> parse_file_position(std::string_view text);

}  // namespace sluice::mysql_cdc
