// SPDX-License-Identifier: Apache-2.0
// Writes a bulk change as one SQL statement.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include <sluice/mirror/bulk_operation.hpp>

namespace sluice::sql {

using mirror::BulkOperation;

// A `level` is an index into BulkOperation::tables.
class BulkDialect {
 public:
  virtual ~BulkDialect() = default;

  // True for MySQL's `DELETE t FROM t JOIN`, false for PostgreSQL's `DELETE FROM t USING`.
  [[nodiscard]] virtual bool joins_inline() const = 0;
  // At level 0, this may be the staging table.
  [[nodiscard]] virtual std::string table(std::size_t level) = 0;
  // The quoted name. Throws if the table lacks the column.
  [[nodiscard]] virtual std::string column(std::size_t level, const std::string& name) = 0;
  // An expression for a value that is not null, converted as in a row event.
  [[nodiscard]] virtual std::string literal(std::size_t level, const cdc::ColumnValue& value) = 0;
  // The text expression with its ASCII letters in lower case.
  [[nodiscard]] virtual std::string fold(const std::string& expression) = 0;
  // Tests that `left`, which is that column, is exactly `right`.
  [[nodiscard]] virtual std::string equal(std::size_t /*level*/, const std::string& /*name*/, const std::string& left,
                                          const std::string& right) {
    return left + " = " + right;
  }
  // The columns of the changed table that an update would change unless it assigns them.
  [[nodiscard]] virtual std::vector<std::string> self_updating_columns() { return {}; }
};

// Returns nothing if the operation has a recursive step through a table without a key.
[[nodiscard]] std::optional<std::string> bulk_statement(const BulkOperation& operation, BulkDialect& dialect);

struct LookupColumn {
  std::string name;
  bool folded = false;  // it is compared through BulkDialect::fold
};
using Lookup = std::vector<LookupColumn>;
// The foreign keys by which the operation finds rows of the changed table, so each needs an index. The change of a migration does not
// recur, and has none.
[[nodiscard]] std::vector<Lookup> lookups_of(const BulkOperation& operation);

}  // namespace sluice::sql
