// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "connectors/lib/postgres/connection.hpp"

namespace sluice::postgres {

struct CdcConfig : ConnectionConfig {
  std::vector<std::string> tables;
  std::string publication;
  std::string slot;
  std::string topic_prefix;
  bool snapshot = true;
  bool tombstones = true;
  bool truncate_events = true;
  Duration idle_interval{};

  static void bind(Binding<CdcConfig>& b);
  void validate() const;
  // Fills in the names that default to the connector's key.
  void set_default_names(std::string_view connector_key);
};

}  // namespace sluice::postgres
