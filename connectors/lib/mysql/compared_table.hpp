// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <sluice/compare/table.hpp>
#include "connectors/lib/mysql/batched_reads.hpp"
#include "connectors/lib/mysql/table.hpp"

namespace sluice::mysql {

// A source or target table, for `sluice mirror`. The server has no row versions, and cannot resume the scan of a table without a key.
class ComparedTable final : public compare::Table {
 public:
  using ColumnFilter = std::function<bool(const std::string& name)>;

  // An empty `database` is the connection's own.
  ComparedTable(BatchedReads& reads, const std::string& database, std::string name, ColumnFilter hides = {});
  // What a comparison asks the server before it reads rows.
  [[nodiscard]] static Statements queries(const Connection& sql, const std::string& name);

  [[nodiscard]] std::string name() const override { return name_; }
  [[nodiscard]] std::uint64_t estimated_rows() const override;
  [[nodiscard]] std::string unlogged_hint() const override {
    return "Likely causes are a session with `sql_log_bin = 0` at the source, and a write to the target.";
  }
  [[nodiscard]] std::vector<compare::Column> columns() const override;
  [[nodiscard]] std::optional<compare::Column> column_for(const compare::Column& source) const override;
  [[nodiscard]] std::optional<compare::KeyIndex> find_index(const std::vector<std::string>& key) override;

  void select(const std::vector<compare::Column>& columns, const compare::KeyIndex& index) override;
  void read_in_key_order(const compare::Key& after, const compare::Key& through, std::size_t limit,
                         const compare::RowVisitor& visit) override;
  [[nodiscard]] compare::Key read_unordered(const compare::Key& cursor, std::size_t limit, const compare::RowVisitor& visit) override;
  [[nodiscard]] bool find_rows(std::span<const compare::Key> keys, const compare::RowVisitor& visit) override;

  // The AUTO_INCREMENT column, if there is one.
  [[nodiscard]] std::vector<compare::Sequence> sequences() override;
  [[nodiscard]] compare::SequenceChange advance(const compare::Sequence& source) override;

 private:
  using Definition = mysql::Table::Definition;
  struct Replaceable {
    std::size_t position;
    const Definition* target;
  };
  struct KeyPart {
    std::size_t position;  // in a compare::Key
    const Definition* target;
    compare::Form form;
    Notation notation;
  };

  [[nodiscard]] std::string value_of(const compare::Column& column) const;
  // Nothing if the column's type has no such value.
  [[nodiscard]] std::optional<std::string> literal_of(const KeyPart& part, const compare::Key& key) const;
  // Compares the key with `bound` in index order. `strict` is the operator for each column but the last.
  [[nodiscard]] std::string bound_condition(const compare::Key& bound, std::string_view strict, std::string_view last) const;
  [[nodiscard]] std::string statement(const std::string& clauses) const;
  void read(const std::string& clauses, const compare::RowVisitor& visit);

  BatchedReads& reads_;
  Connection& sql_;
  std::string name_;
  ColumnFilter hides_;
  mysql::Table table_;
  std::string select_list_;
  std::vector<std::size_t> float_positions_;
  std::vector<Notation> notations_;       // of each compared value
  std::vector<Replaceable> replaceable_;  // their originals follow the compared values
  std::vector<KeyPart> key_parts_;
};

}  // namespace sluice::mysql
