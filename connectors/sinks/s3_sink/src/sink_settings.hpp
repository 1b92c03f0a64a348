// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/settings/output_format.hpp>

#include "connectors/lib/s3/client_settings.hpp"

namespace sluice::s3 {

enum class PathTime : std::uint8_t { kLog, kOrigin };

constexpr auto enum_names(PathTime) {
  return std::to_array<EnumName<PathTime>>({{"log", PathTime::kLog}, {"origin", PathTime::kOrigin}});
}

struct SinkSettings : ClientSettings {
  std::string path_template{};
  PathTime path_time = PathTime::kLog;
  std::string state_prefix{};
  LineFormat format = LineFormat::kNdjson;
  bool nested_payload = false;
  Compression compression = Compression::kNone;
  Size object_size{};
  Size part_size{};
  Size buffer_size{};

  static void bind(Binding<SinkSettings>& b);
  void validate() const;
  [[nodiscard]] std::string state_directory() const;
  [[nodiscard]] std::string extension() const;
  [[nodiscard]] std::string content_type() const;
};

}  // namespace sluice::s3
