// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include <sluice/http/bulk.hpp>

namespace sluice::clickhouse_sink {

// Server settings that the delivery guarantee needs: a successful INSERT has stored every row.
inline constexpr auto kFixedSettings = std::to_array<std::pair<const char*, const char*>>({{"wait_for_async_insert", "1"},
                                                                                           {"insert_distributed_sync", "1"},
                                                                                           {"distributed_foreground_insert", "1"},
                                                                                           {"input_format_allow_errors_num", "0"},
                                                                                           {"input_format_allow_errors_ratio", "0"}});
inline constexpr const char* kTokenSetting = "insert_deduplication_token";

struct Settings : BulkSettings {
  std::string database{};
  std::string table{};
  std::string id_column{};
  bool ignore_unknown_fields = false;
  std::uint32_t insert_rows = 0;
  Duration insert_interval{};
  std::map<std::string, std::string> settings{};

  static void bind(Binding<Settings>& b);
  void validate() const;
};

}  // namespace sluice::clickhouse_sink
