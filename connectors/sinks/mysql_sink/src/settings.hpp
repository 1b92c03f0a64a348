// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/mysql/connection.hpp"
#include "connectors/lib/sql/sink_settings.hpp"

namespace sluice::mysql_sink {

using sql::Mode;

struct Settings : mysql::ConnectionConfig, sql::SinkSettings {
  static void bind(Binding<Settings>& b);
  void validate() const;
};

}  // namespace sluice::mysql_sink
