// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include <sluice/compare/table.hpp>

#include "database.hpp"
#include "document_rows.hpp"

namespace sluice::mongodb_source {

// A collection as `sluice mirror verify` reads it: the rows that the source would send now.
class ComparedCollection final : public compare::Table {
 public:
  // The references must outlive this object. Throws RecordError if the settings do not select the collection.
  ComparedCollection(const Settings& settings, Database& database, DocumentRows& rows, std::string name);

  [[nodiscard]] std::string name() const override { return name_; }
  [[nodiscard]] std::uint64_t estimated_rows() const override { return database_.estimated_documents(name_); }
  [[nodiscard]] std::vector<compare::Column> columns() const override { return columns_; }
  [[nodiscard]] std::optional<compare::Column> column_for(const compare::Column& source) const override;
  [[nodiscard]] std::optional<compare::KeyIndex> find_index(const std::vector<std::string>& key) override;
  void select(const std::vector<compare::Column>& columns, const compare::KeyIndex& index) override;
  [[nodiscard]] bool sorts_by_key() const override { return false; }
  void read_in_key_order(const compare::Key& after, const compare::Key& through, std::size_t limit,
                         const compare::RowVisitor& visit) override;
  [[nodiscard]] compare::Key read_unordered(const compare::Key& cursor, std::size_t limit, const compare::RowVisitor& visit) override;
  [[nodiscard]] bool find_rows(std::span<const compare::Key> keys, const compare::RowVisitor& visit) override;
  [[nodiscard]] std::vector<compare::Sequence> sequences() override { return {}; }
  [[nodiscard]] compare::SequenceChange advance(const compare::Sequence& /*source*/) override { return {}; }

 private:
  struct Selected {
    compare::Column column;
    std::size_t cell = 0;
    bool is_json = false;  // at the source
  };

  void visit_documents(const std::vector<BsonValue>& documents, const compare::RowVisitor& visit);

  Database& database_;
  const std::string name_;
  DocumentRows& rows_;
  const std::vector<compare::Column> columns_;
  std::vector<Selected> selected_;
};

}  // namespace sluice::mongodb_source
