// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include <sluice/retry_call.hpp>
#include <sluice/tls_settings.hpp>

namespace sluice::mysql_sink {

enum class Mode : std::uint8_t { kInsert, kUpsert, kCdc };
constexpr auto enum_names(Mode /*tag*/) {
  return std::to_array<EnumName<Mode>>({{"insert", Mode::kInsert}, {"upsert", Mode::kUpsert}, {"cdc", Mode::kCdc}});
}

struct Settings {
  std::string host;
  std::uint16_t port = 0;
  std::string database;
  std::string user;
  Secret password;
  std::string table;
  Mode mode = Mode::kInsert;
  std::vector<std::string> key_columns;
  std::string payload_column;
  bool ignore_unknown_fields = false;
  bool apply_truncates = true;
  std::string offsets_table;
  Duration connect_timeout{};
  Duration timeout{};
  TlsSettings tls;
  RetryKeys connect;

  static void bind(Binding<Settings>& b);
  void validate() const;
};

}  // namespace sluice::mysql_sink
