// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

#include <sluice/change_event.hpp>
#include <sluice/context.hpp>

#include "connectors/lib/sql/sink_settings.hpp"

namespace sluice::sql {

// Watches the tables of Debezium's events, which the mirror does not track. It remembers them only for the life of a session.
class DebeziumTables {
 public:
  DebeziumTables(const SinkSettings& settings, const Context& context) : settings_(settings), context_(context) {}

  // Warns if the table's columns have changed. Throws ConfigError if two databases would share a target table.
  void note(const ChangeEvent& event, std::string_view columns);

 private:
  struct Seen {
    std::string database;
    std::string columns;
  };

  const SinkSettings& settings_;
  const Context& context_;
  std::map<std::string, Seen> tables_;
};

}  // namespace sluice::sql
