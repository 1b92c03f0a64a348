// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/http/bulk.hpp>
#include <sluice/queue/gap_report.hpp>

#include "connectors/lib/aws/settings.hpp"
#include "connectors/lib/tables/settings.hpp"

namespace sluice::elasticsearch_sink {

enum class Mode : std::uint8_t { kInsert, kUpsert, kDataStream, kCdc };
constexpr auto enum_names(Mode) {
  return std::to_array<EnumName<Mode>>(
      {{"insert", Mode::kInsert}, {"upsert", Mode::kUpsert}, {"data_stream", Mode::kDataStream}, {"cdc", Mode::kCdc}});
}

enum class DefaultId : std::uint8_t { kPosition, kKafka };
constexpr auto enum_names(DefaultId /*tag*/) {
  return std::to_array<EnumName<DefaultId>>({{"position", DefaultId::kPosition}, {"kafka", DefaultId::kKafka}});
}

enum class KeyFormat : std::uint8_t { kText, kJson };
constexpr auto enum_names(KeyFormat /*tag*/) {
  return std::to_array<EnumName<KeyFormat>>({{"text", KeyFormat::kText}, {"json", KeyFormat::kJson}});
}

enum class OnTombstone : std::uint8_t { kAuto, kIgnore, kDelete, kFail };
constexpr auto enum_names(OnTombstone /*tag*/) {
  return std::to_array<EnumName<OnTombstone>>(
      {{"auto", OnTombstone::kAuto}, {"ignore", OnTombstone::kIgnore}, {"delete", OnTombstone::kDelete}, {"fail", OnTombstone::kFail}});
}

enum class Mapping : std::uint8_t { kDynamic, kConnectSchema };
constexpr auto enum_names(Mapping /*tag*/) {
  return std::to_array<EnumName<Mapping>>({{"dynamic", Mapping::kDynamic}, {"connect_schema", Mapping::kConnectSchema}});
}

inline constexpr std::string_view kStreamTimeField = "@timestamp";

struct Settings : BulkSettings, GapSettings, tables::TableSettings {
  std::vector<std::string> failover_urls{};
  std::string index{};
  Mode mode = Mode::kInsert;
  std::string id{};
  std::string time_field{};
  bool nested_text = false;
  DefaultId default_id = DefaultId::kPosition;
  KeyFormat key_format = KeyFormat::kText;
  OnTombstone on_tombstone = OnTombstone::kAuto;
  Mapping mapping = Mapping::kDynamic;
  std::string pipeline{};
  std::string checkpoint_index{};
  Secret api_key{};
  Secret token{};
  bool sigv4 = false;
  aws::Settings aws{};

  Settings() {
    create_tables = true;
    apply_truncates = false;
  }
  static void bind(Binding<Settings>& b);
  void validate() const;
  // The template of an index's alias: `index` with {topic} in place of {plain_name}.
  [[nodiscard]] std::string alias() const;
};

// False for a system index, and for a name that the server would read as a pattern, a list or date math.
[[nodiscard]] bool is_index_name(std::string_view name);
// Throws RecordError unless records may be written to this index.
void check_index_name(const Settings& settings, const std::string& index);
void lower_ascii(std::string& index);
[[nodiscard]] std::string replace_each(std::string text, std::string_view from, std::string_view to);
inline constexpr const char* kIndexNameRule = R"(use at most 255 bytes, no space and none of \/*?"<>|,#: and do not start with . _ - or +)";

}  // namespace sluice::elasticsearch_sink
