// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include <sluice/queue/gap_report.hpp>
#include <sluice/queue/settings.hpp>

#include "connectors/lib/kafka/client_settings.hpp"

namespace sluice::kafka {

enum class OutOfRange : std::uint8_t { kError, kEarliest };
constexpr auto enum_names(OutOfRange /*unused*/) {
  return std::to_array<EnumName<OutOfRange>>({{"error", OutOfRange::kError}, {"earliest", OutOfRange::kEarliest}});
}

using TopicFilter = std::function<bool(const std::string&)>;

struct SourceSettings : ClientSettings, GapSettings {
  std::vector<std::string> topics{};
  std::string topic_pattern{};
  std::string group_id{};
  QueueStart start_from = QueueStart::kEarliest;
  std::string start_time{};
  OutOfRange on_out_of_range = OutOfRange::kError;
  bool route_by_topic = false;
  Partitioning partitioning = Partitioning::kPreserve;
  MessageFormat format = MessageFormat::kRaw;
  bool metadata_headers = false;
  Duration refresh_interval{};

  static void bind(Binding<SourceSettings>& b);
  void validate() const;
  // Selects the topics to read. Throws ConfigError for an invalid pattern.
  [[nodiscard]] TopicFilter topic_filter() const;
  // Adds the librdkafka properties that all of the source's consumers need.
  [[nodiscard]] Properties consumer_properties(Properties own) const;
};

}  // namespace sluice::kafka
