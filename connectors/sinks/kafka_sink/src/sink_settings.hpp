// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <string>

#include <sluice/name_template.hpp>

#include "connectors/lib/kafka/client_settings.hpp"

namespace sluice::kafka {

enum class Compression : std::uint8_t { kNone, kGzip, kSnappy, kLz4, kZstd };
constexpr auto enum_names(Compression /*unused*/) {
  return std::to_array<EnumName<Compression>>({{"none", Compression::kNone},
                                               {"gzip", Compression::kGzip},
                                               {"snappy", Compression::kSnappy},
                                               {"lz4", Compression::kLz4},
                                               {"zstd", Compression::kZstd}});
}

struct SinkSettings : ClientSettings {
  std::string topic{};
  Partitioning partitioning = Partitioning::kKey;
  Compression compression = Compression::kNone;

  static void bind(Binding<SinkSettings>& b);
  void validate() const;
  [[nodiscard]] NameTemplate topic_template() const { return {"/topic", topic}; }
};

}  // namespace sluice::kafka
