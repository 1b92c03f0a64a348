// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cdc_config.hpp"
#include "cdc_state.hpp"

namespace sluice::postgres {

struct TableName {
  Oid oid = 0;
  std::string schema;
  std::string name;
  std::string version = {};  // set by Catalog::publish

  [[nodiscard]] std::string sql() const { return quote(schema) + '.' + quote(name); }
  [[nodiscard]] std::string topic(const CdcConfig& config) const;
  // Changes when the table is renamed or recreated, so that its topic gets a new snapshot.
  [[nodiscard]] std::string id(const CdcConfig& config) const { return std::to_string(oid) + ':' + topic(config); }
  friend bool operator==(const TableName&, const TableName&) = default;
};

// Inspects and sets up the server's side of the capture: settings, publication and slot.
class Catalog {
 public:
  Catalog(const CdcConfig& config, const Context& context) : config_(config), context_(context), sql_(config, context) {}

  // Throws if the capture cannot work, and sets conditions for lesser problems. Changes nothing on the server, since `doctor` runs it.
  void check(const CdcState& state);
  // Throws if the slot cannot deliver every change after the state's position.
  void check_slot(const CdcState& state);
  // Adds the configured tables to the publication and returns the tables to capture.
  [[nodiscard]] std::vector<TableName> publish();
  // Creates the slot if it is missing, and returns its confirmed LSN.
  [[nodiscard]] std::uint64_t ensure_slot();

  // Changes when the table's key changes or it rejoins the publication. Either makes its snapshot obsolete.
  [[nodiscard]] std::string version(Oid table);
  [[nodiscard]] bool selects(Oid table) const { return config_.tables.empty() || selected_.contains(table); }
  [[nodiscard]] std::string system_id();
  [[nodiscard]] std::uint64_t wal_end();
  [[nodiscard]] Connection& sql() { return sql_; }

 private:
  [[nodiscard]] bool check_publication();
  [[nodiscard]] std::vector<TableName> published();
  [[nodiscard]] std::vector<TableName> unpublished();
  void add_to_publication();
  void check_table(const TableName& table, bool is_published);
  [[nodiscard]] std::optional<std::uint64_t> slot_lsn();

  const CdcConfig& config_;
  const Context& context_;
  Connection sql_;
  std::set<Oid> selected_;
};

}  // namespace sluice::postgres
