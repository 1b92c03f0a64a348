// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/http/bulk.hpp>
#include <sluice/queue/gap_report.hpp>

namespace sluice::elasticsearch_sink {

enum class Mode : std::uint8_t { kInsert, kUpsert, kDataStream, kCdc };
constexpr auto enum_names(Mode) {
  return std::to_array<EnumName<Mode>>(
      {{"insert", Mode::kInsert}, {"upsert", Mode::kUpsert}, {"data_stream", Mode::kDataStream}, {"cdc", Mode::kCdc}});
}

struct Settings : BulkSettings, GapSettings {
  std::vector<std::string> failover_urls{};
  std::string index{};
  Mode mode = Mode::kInsert;
  std::string id{};
  std::string pipeline{};
  bool apply_truncates = false;
  bool follow_migrations = false;
  std::string checkpoint_index{};
  Secret api_key{};
  Secret token{};

  static void bind(Binding<Settings>& b);
  void validate() const;
};

// False for a system index, and for a name that the server would read as a pattern, a list or date math.
[[nodiscard]] bool is_index_name(std::string_view name);
// Throws RecordError unless records may be written to this index.
void check_index_name(const Settings& settings, const std::string& index);
void lower_ascii(std::string& index);
inline constexpr const char* kIndexNameRule = R"(use at most 255 bytes, no space and none of \/*?"<>|,#: and do not start with . _ - or +)";

}  // namespace sluice::elasticsearch_sink
