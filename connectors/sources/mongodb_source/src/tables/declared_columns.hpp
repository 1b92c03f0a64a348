// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <span>
#include <string>
#include <vector>

#include "column_declaration.hpp"
#include "column_value.hpp"
#include "connectors/lib/cdc/cell.hpp"

namespace sluice::mongodb_source {

// Reads the declared columns of one collection. It visits each field of a document at most once.
class DeclaredColumns {
 public:
  struct Misfit {
    std::size_t column = 0;
    values::Fit fit = values::Fit::kReplaced;
  };

  DeclaredColumns(std::vector<ColumnDeclaration> declarations, JsonFormat format);

  [[nodiscard]] const std::vector<ColumnDeclaration>& declarations() const { return declarations_; }
  // `cells` has a null for each column. They and the result are valid until the next call, and as long as the document.
  [[nodiscard]] std::span<const Misfit> fill(const BsonValue& document, std::span<cdc::Cell> cells);

 private:
  // A node in the tree of paths.
  struct Field {
    std::string name = {};
    std::vector<std::size_t> columns = {};  // those whose path ends here
    std::vector<Field> members = {};        // sorted by name
  };

  void read(const Field& field, const BsonValue& value, std::span<cdc::Cell> cells);
  void add_misfits(const Field& field);

  std::vector<ColumnDeclaration> declarations_;
  std::vector<ColumnValue> values_;
  Field root_;
  std::vector<Misfit> misfits_;
};

}  // namespace sluice::mongodb_source
