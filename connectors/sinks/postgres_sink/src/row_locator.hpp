// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "row_writer.hpp"

namespace sluice::postgres {

// Finds the rows of tables without a key. A locator is a temporary table with the hash and position of each row of one table. It is filled
// once scans have cost about as much as filling it, and is not kept current: a statement checks the row at a position, and scans the table
// if no entry is right. The target table needs no index and no change.
//
// A locator needs the privilege TEMPORARY, and about 90 bytes of disk per row. Without that privilege, or with Debezium's events, each
// update or delete scans the table.
class RowLocators {
 public:
  struct Locator {
    std::string name;
    bool is_filled = false;
    bool is_checked = true;  // false if a rollback may have changed `is_filled`
    bool is_forbidden = false;
    std::size_t changes = 0;  // since it was filled
    std::size_t scans = 0;    // of those changes, as far as their results have arrived
    std::size_t patience = 1;
  };

  RowLocators(Connection& sql, RowWriter& writer, const Context& context) : sql_(sql), writer_(writer), context_(context) {}

  // Counts an update or delete that matches a whole row, and fills the table's locator if that is due. Returns null if the change must
  // scan. The result is valid until drop_unused.
  [[nodiscard]] Locator* use(const TargetTable& table, const RowChange& change);
  // Call after a rollback.
  void forget();
  // Runs outside a transaction. Returns whether it dropped the locators. Autovacuum cannot freeze a temporary table, so none may stay long.
  bool drop_unused();
  [[nodiscard]] bool has_filled_any() const { return first_fill_ns_ != 0; }

 private:
  void fill(Locator& locator, const TargetTable& table, const RowChange& change);

  Connection& sql_;
  RowWriter& writer_;
  const Context& context_;
  std::map<std::uint64_t, Locator> locators_;  // by the fingerprint of the table and its matched columns
  std::uint64_t first_fill_ns_ = 0;            // 0 if there has been none
  std::uint64_t last_use_ns_ = 0;
};

}  // namespace sluice::postgres
