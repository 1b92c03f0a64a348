// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cdc_state.hpp"
#include "connectors/lib/postgres/pipeline.hpp"
#include "snapshot/binary_rows.hpp"

namespace sluice::postgres {

// Builds the statements that read a table's snapshot rows. Use it within one transaction.
class TableSelect {
 public:
  struct Copy {
    std::string statement;
    std::optional<BinaryRows> binary;  // the decoder, unless the rows are text
  };

  explicit TableSelect(const TableDefinition& table);

  // Adds statements that lock the table, and set the transaction's search path for its key. The other statements need that path.
  void queue_lock(Pipeline& pipeline, const Connection& sql, const std::string& publication);
  // Takes the pipeline's results, which the functions below need. Throws ConnectorError if the table has changed since the snapshot.
  void check_lock(const std::vector<Rows>& results);
  // Lets key_value, after and range_ends work before check_lock, which replaces these types.
  void expect_key_types(std::vector<std::string> types) { key_types_ = std::move(types); }
  // The key as a row of typed literals, because COPY takes no parameters.
  [[nodiscard]] std::string key_value(const Key& key) const;
  // The term, starting with AND, for the rows after a key. Empty for an empty key.
  [[nodiscard]] std::string after(const Key& key) const;
  // The term, starting with AND, for the rows up to a key. Empty for an empty key.
  [[nodiscard]] std::string up_to(const Key& key) const;
  // A query for the last keys of up to `count` consecutive ranges of `rows` rows after a key. It omits a range that no row follows.
  [[nodiscard]] std::string range_ends(const Key& key, std::size_t rows, std::size_t count) const;
  // A COPY of the published rows. `terms` is empty, or starts with AND.
  [[nodiscard]] Copy copy(std::string_view terms, bool in_key_order, bool allows_typed_cells) const;

  [[nodiscard]] const std::string& search_path() const { return search_path_; }
  [[nodiscard]] const std::string& from() const { return from_; }
  [[nodiscard]] const std::string& key_list() const { return key_list_; }
  [[nodiscard]] const std::vector<std::string>& key_types() const { return key_types_; }
  [[nodiscard]] std::size_t width() const { return selected_.size(); }

 private:
  void plan_binary_copy(const Rows& shape);

  const TableDefinition& table_;
  const std::vector<std::size_t> key_;
  std::vector<std::size_t> selected_;  // positions in table_.columns
  std::string select_list_;
  std::string binary_list_;  // empty if the text format is cheaper
  std::vector<std::uint32_t> binary_types_;
  std::string key_list_;
  std::string from_;
  std::vector<std::string> key_types_;
  std::string search_path_;
  std::string filter_ = "true";
  std::size_t first_result_ = 0;
  std::optional<std::size_t> filter_result_;
};

}  // namespace sluice::postgres
