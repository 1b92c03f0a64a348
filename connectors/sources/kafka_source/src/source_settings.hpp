// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include <sluice/abi/record.h>

#include "connectors/lib/kafka/client_settings.hpp"

namespace sluice::kafka {

enum class StartFrom : std::uint8_t { kEarliest, kLatest };
constexpr auto enum_names(StartFrom /*unused*/) {
  return std::to_array<EnumName<StartFrom>>({{"earliest", StartFrom::kEarliest}, {"latest", StartFrom::kLatest}});
}

enum class OutOfRange : std::uint8_t { kError, kEarliest };
constexpr auto enum_names(OutOfRange /*unused*/) {
  return std::to_array<EnumName<OutOfRange>>({{"error", OutOfRange::kError}, {"earliest", OutOfRange::kEarliest}});
}

enum class ValueFormat : std::uint8_t { kRaw = SLUICE_FORMAT_RAW, kJson = SLUICE_FORMAT_JSON, kText = SLUICE_FORMAT_TEXT };
constexpr auto enum_names(ValueFormat /*unused*/) {
  return std::to_array<EnumName<ValueFormat>>({{"raw", ValueFormat::kRaw}, {"json", ValueFormat::kJson}, {"text", ValueFormat::kText}});
}

using TopicFilter = std::function<bool(const std::string&)>;

struct SourceSettings : ClientSettings {
  std::vector<std::string> topics{};
  std::string topic_pattern{};
  std::string group_id{};
  StartFrom start_from = StartFrom::kEarliest;
  OutOfRange on_out_of_range = OutOfRange::kError;
  bool route_by_topic = false;
  Partitioning partitioning = Partitioning::kPreserve;
  ValueFormat format = ValueFormat::kRaw;
  bool metadata_headers = false;
  Duration refresh_interval{};

  static void bind(Binding<SourceSettings>& b);
  void validate() const;
  // Selects the topics to read. Throws ConfigError for an invalid pattern.
  [[nodiscard]] TopicFilter topic_filter() const;
};

}  // namespace sluice::kafka
