// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

#include "connectors/lib/kafka/client_settings.hpp"

namespace sluice::kafka {

struct SinkSettings : ClientSettings {
  std::string topic{};
  Partitioning partitioning = Partitioning::kKey;

  static void bind(Binding<SinkSettings>& b);
  void validate() const;
  // Expands the placeholders in `topic`.
  [[nodiscard]] std::string kafka_topic(std::string_view stream, std::string_view sluice_topic) const;
};

}  // namespace sluice::kafka
