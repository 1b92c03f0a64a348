// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "connectors/lib/postgres/connection.hpp"
#include "connectors/lib/sql/sink_settings.hpp"

namespace sluice::postgres {

using sql::Mode;

struct SinkConfig : ConnectionConfig, sql::SinkSettings {
  std::string schema;
  bool fire_triggers = false;
  bool allow_rounding = false;
  bool replace_nul = false;

  static void bind(Binding<SinkConfig>& b);
  void validate() const;
};

}  // namespace sluice::postgres
