// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include <sluice/compare/table.hpp>
#include "connectors/lib/postgres/batched_reads.hpp"

namespace sluice::postgres {

// A source or target table of a mirror, for `sluice mirror`. It changes the settings of the session.
class ComparedTable final : public compare::Table {
 public:
  struct Options {
    std::string schema = {};
    std::string name = {};
    bool is_target = false;
    bool replaces_nul = false;                          // the sink's `replace_nul`
    std::string filter = "true";                        // SQL from the server's catalog, never from a request
    std::optional<std::set<std::string>> columns = {};  // hides all others
  };

  // Throws RecordError if there is no such table.
  ComparedTable(BatchedReads& reads, Options options);

  [[nodiscard]] std::string name() const override { return options_.schema + '.' + options_.name; }
  [[nodiscard]] std::uint64_t estimated_rows() const override { return estimated_rows_; }
  [[nodiscard]] std::vector<compare::Column> columns() const override;
  [[nodiscard]] std::optional<compare::Column> column_for(const compare::Column& source) const override;
  [[nodiscard]] std::optional<compare::KeyIndex> find_index(const std::vector<std::string>& key) override;

  void select(const std::vector<compare::Column>& columns, const compare::KeyIndex& index) override;
  void read_in_key_order(const compare::Key& after, const compare::Key& through, std::size_t limit,
                         const compare::RowVisitor& visit) override;
  [[nodiscard]] compare::Key read_unordered(const compare::Key& cursor, std::size_t limit, const compare::RowVisitor& visit) override;
  [[nodiscard]] bool find_rows(std::span<const compare::Key> keys, const compare::RowVisitor& visit) override;

  [[nodiscard]] std::vector<compare::Sequence> sequences() override;
  [[nodiscard]] compare::SequenceChange advance(const compare::Sequence& source) override;

 private:
  struct Attribute {
    compare::Column column;
    std::string base_type;       // without domains; "array" for any array
    std::string parameter_type;  // holds any key value of a column with the same order
    std::string order;
  };
  struct KeyPart {
    std::size_t position;  // in a compare::Key
    std::string type;
    bool is_decoded = false;  // the key has bytes, and the column has their text
  };

  void load_attributes();
  [[nodiscard]] const Attribute* attribute(std::string_view name) const;
  [[nodiscard]] std::string value_of(const compare::Column& column, const std::string& reference) const;
  // Returns a row constructor, and appends its values to `parameters`.
  [[nodiscard]] std::string bind_key(const compare::Key& key, Connection::Parameters& parameters) const;
  void read(const std::string& inner_clauses, const std::string& outer_clauses, const Connection::Parameters& parameters,
            std::size_t expected_rows, const compare::RowVisitor& visit);
  [[nodiscard]] bool accepts_values(const std::string& rows, const Connection::Parameters& parameters);
  // The sequences of the columns, without their positions.
  [[nodiscard]] std::vector<compare::Sequence> find_sequences();
  void read_position(compare::Sequence& sequence);

  BatchedReads& reads_;
  Connection& sql_ = reads_.connection();
  Options options_;
  std::string oid_;
  std::string own_rows_;  // for a FROM clause
  bool has_system_columns_ = false;
  bool is_utf8_ = false;
  std::uint64_t estimated_rows_ = 0;
  std::vector<Attribute> attributes_;

  // A read is "SELECT outer_list_ FROM (SELECT inner_list_ FROM own_rows_ ...) ...".
  std::string inner_list_;
  std::string outer_list_;
  std::string inner_key_;
  std::string outer_key_;
  std::vector<KeyPart> key_parts_;
  std::vector<std::size_t> address_positions_;  // of the values that get MariaDB's spelling
};

}  // namespace sluice::postgres
