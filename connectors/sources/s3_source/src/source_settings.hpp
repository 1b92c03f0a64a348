// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include <sluice/message_format.hpp>
#include <sluice/record.hpp>

#include "connectors/lib/s3/client_settings.hpp"

namespace sluice::s3 {

enum class Discovery : std::uint8_t { kRescan, kAscending };

constexpr auto enum_names(Discovery) {
  return std::to_array<EnumName<Discovery>>({{"rescan", Discovery::kRescan}, {"ascending", Discovery::kAscending}});
}

struct SourceSettings : ClientSettings {
  std::string prefix{};
  std::vector<std::string> include{};
  std::vector<std::string> exclude{};
  Discovery discovery = Discovery::kRescan;
  Duration scan_interval{};
  std::uint32_t page_size = 0;
  std::uint32_t max_objects = 0;
  MessageFormat format = MessageFormat::kText;
  std::string encoding{};

  static void bind(Binding<SourceSettings>& b);
  void validate() const;
  [[nodiscard]] bool selects(const std::string& key) const;
};

}  // namespace sluice::s3
