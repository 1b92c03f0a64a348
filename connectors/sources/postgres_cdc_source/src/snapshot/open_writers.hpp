// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <set>
#include <string>

#include "catalog/table_definition.hpp"

namespace sluice::postgres {

// The tables that any transaction was writing at one moment.
class WrittenTables {
 public:
  explicit WrittenTables(Connection& sql);

  // Always true on a standby.
  [[nodiscard]] bool may_include(const TableDefinition& table) const;

 private:
  std::set<Oid> oids_;  // has 0 on a standby
};

// The transactions that were writing a table at one moment. The stream omits what they wrote before the table was published, so its
// snapshot must wait for them.
class OpenWriters {
 public:
  OpenWriters(Connection& sql, const TableDefinition& table);

  // Asks the server again.
  [[nodiscard]] bool have_ended();
  // Names one that had not ended.
  [[nodiscard]] const std::string& description() const { return description_; }

 private:
  void find_lock_holders();

  Connection& sql_;
  std::string tables_;                     // an array of OIDs
  std::string holders_;                    // an array of virtual transaction ids; empty before the first look
  std::optional<std::uint32_t> next_xid_;  // on a standby, which does not know who has locked a table
  std::string description_;
  bool ended_ = false;
};

}  // namespace sluice::postgres
