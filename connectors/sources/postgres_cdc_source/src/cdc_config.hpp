// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "connectors/lib/cdc/capture_settings.hpp"
#include "connectors/lib/cdc/query_settings.hpp"
#include "connectors/lib/postgres/connection.hpp"

namespace sluice::postgres {

struct CdcConfig : ConnectionConfig, cdc::CaptureSettings, cdc::QuerySettings {
  std::string publication;
  std::string slot;
  bool defer_tables = false;
  bool skip_foreign_schemas = false;
  std::vector<std::string> sink_schemas;
  bool failover_slot = false;
  bool trim_padding = false;
  std::int64_t jobs = 0;
  bool has_own_publication = false;  // `publication` is set to the name of the slot, so no other job gets it by default
  bool has_generated_slot = false;   // Sluice has chosen the slot's name, so a job of the same name or a copy of the file has it too

  static void bind(Binding<CdcConfig>& b);
  void validate() const;
  // Whether a new column's default and a lost partition can do without a snapshot.
  [[nodiscard]] bool avoids_snapshots() const { return (emits_bulk_changes() || is_debezium()) && !snapshot_only; }
  // Fills in the names that default to the connector's key.
  void set_default_names(std::string_view connector_key);
};

}  // namespace sluice::postgres
