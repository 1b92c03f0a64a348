// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/name_template.hpp>

#include "connectors/lib/kafka/client_settings.hpp"

namespace sluice::kafka {

struct SinkSettings : ClientSettings {
  std::string topic{};
  Partitioning partitioning = Partitioning::kKey;

  static void bind(Binding<SinkSettings>& b);
  void validate() const;
  [[nodiscard]] NameTemplate topic_template() const { return {"/topic", topic, {.placeholders = "{stream} or {topic}"}}; }
};

}  // namespace sluice::kafka
