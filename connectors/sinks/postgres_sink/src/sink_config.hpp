// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "connectors/lib/postgres/connection.hpp"
#include "connectors/lib/sql/sink_settings.hpp"

namespace sluice::postgres {

using sql::Mode;

struct SinkConfig : ConnectionConfig, sql::SinkSettings {
  std::string schema;
  bool fire_triggers = false;
  bool check_foreign_keys = true;
  bool replace_nul = false;
  bool keep_types = false;
  std::int64_t jobs = 1;

  static void bind(Binding<SinkConfig>& b);
  void validate() const;
  // Whether a table of this source schema may have its name in lower case at the target. Only MySQL's and similar tables have no schema.
  [[nodiscard]] bool folds_table_case(std::string_view source_schema) const {
    return mode == Mode::kCdc && table.empty() && source_schema.empty();
  }
};

}  // namespace sluice::postgres
