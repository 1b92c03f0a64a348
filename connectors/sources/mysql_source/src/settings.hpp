// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/mysql/connection.hpp"
#include "connectors/lib/sql/polling/settings.hpp"

namespace sluice::mysql_source {

struct Settings : mysql::ConnectionConfig, sql::PollingSettings {
  bool zero_dates_as_null = false;

  static void bind(Binding<Settings>& b) {
    bind_login(b, "Database that has the tables.");
    bind_polling(b, "Table or view to read, unquoted.");
    b.optional("zero_dates_as_null", &Settings::zero_dates_as_null, false, "Write null for the date `0000-00-00`.");
    bind_transport(b);
  }
  void validate() const {
    validate_connection();
    validate_polling();
  }
};

}  // namespace sluice::mysql_source
