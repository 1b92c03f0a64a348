// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "column_declaration.hpp"
#include "column_value.hpp"
#include "connectors/lib/cdc/cell.hpp"

namespace sluice::mongodb_source {

// Reads the declared columns of one collection. It shares one pass over a document, and the texts of its values, with the column `doc`.
class DeclaredColumns {
 public:
  struct Misfit {
    std::size_t column = 0;
    values::Fit fit = values::Fit::kReplaced;
  };

  DeclaredColumns(std::vector<ColumnDeclaration> declarations, JsonFormat format);
  DeclaredColumns(const DeclaredColumns&) = delete;
  DeclaredColumns& operator=(const DeclaredColumns&) = delete;

  [[nodiscard]] const std::vector<ColumnDeclaration>& declarations() const { return declarations_; }
  // Appends the document to `json`. `cells` has a null for each column. They and the result are valid until the next call, and as long as
  // the document.
  [[nodiscard]] std::span<const Misfit> fill(const BsonValue& document, std::string& json, std::span<cdc::Cell> cells);

 private:
  // A node in the tree of paths.
  struct Field final : ValueObserver {
    Field(DeclaredColumns& of, std::string_view field_name);

    void observe(const BsonValue& value, std::string_view plain) override;
    [[nodiscard]] Field* member(std::string_view wanted) override;
    void add_misfits() const;

    DeclaredColumns* owner;
    std::string name;
    std::uint64_t hash;                // of the name
    std::vector<std::size_t> columns;  // those whose path ends here
    std::vector<Field> members;        // sorted by hash
  };

  std::vector<ColumnDeclaration> declarations_;
  JsonFormat format_;
  std::vector<ColumnValue> values_;
  Field root_{*this, ""};
  std::span<cdc::Cell> cells_;
  std::vector<Misfit> misfits_;
};

}  // namespace sluice::mongodb_source
