// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "server.hpp"

namespace sluice::clickhouse_sink {

// The texts in `checkpoint_table`. An empty text counts as missing. Every failure is a ConnectorError, because no mirrored table is at
// fault.
class StateTable {
 public:
  StateTable(const Settings& settings, Server& server) : settings_(settings), server_(server) {}

  void create_if_missing();
  [[nodiscard]] std::optional<std::string> read(const std::string& key);
  void write(const std::string& key, const std::optional<std::string>& value);

 private:
  const Settings& settings_;
  Server& server_;
};

}  // namespace sluice::clickhouse_sink
