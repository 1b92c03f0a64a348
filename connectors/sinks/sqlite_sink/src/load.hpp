// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connectors/lib/sql/load_steps.hpp"
#include "row_writer.hpp"
#include "settings.hpp"
#include "target.hpp"

namespace sluice::sqlite {

// One load of `sluice copy`. Its state is the number of its rows, or the mark that it is published.
//
// `sluice copy` uses this sink for a destination that is a SQLite file, or that ends in .db, .sqlite or .sqlite3 and is not a directory.
class Load final : public sql::LoadSteps {
 public:
  // The first two arguments outlive this object.
  Load(Target& target, const Settings& settings, std::string_view connector)
      : target_(target), load_(settings.load), table_(settings.table), connector_(connector) {}
  Load(Target& target, const sql::SiblingLoad& other)
      : target_(target), load_(other.load), table_(other.table), connector_(other.connector) {}

  [[nodiscard]] sql::LoadedTable describe(bool is_named) override;
  [[nodiscard]] sql::UntypedColumns inspect_untyped(const std::string& table, const std::vector<std::string>& columns) override;
  [[nodiscard]] bool begin(bool has_siblings) override;
  [[nodiscard]] sql::LoadState status(std::string_view token) override;
  void publish(sql::LoadGroup& group) override;
  void forget() override;
  [[nodiscard]] sql::TableRelations relations(bool is_named) override;
  [[nodiscard]] std::unique_ptr<sql::LoadSteps> sibling(const sql::SiblingLoad& other) override {
    return std::make_unique<Load>(target_, other);
  }

  // Call it before the first row. A direct load begins its only transaction here.
  [[nodiscard]] WriteRules start();
  // Call it in the transaction of the rows.
  void add_rows(std::uint64_t rows);
  void commit_direct(std::uint64_t rows, bool commits);

 private:
  [[nodiscard]] std::vector<std::string> table_names();
  [[nodiscard]] bool chooses_type(const Definition& table, const sql::LoadColumn& column) const;
  [[nodiscard]] Definition staging_definition(const Definition& table) const;
  [[nodiscard]] std::uint64_t written_rows();
  [[nodiscard]] sql::FileLedger ledger(const std::string& table);
  void record_files(const Definition& table);
  // Throws if the mode needs an empty table.
  void check_may_fill(const Definition& table);
  void empty_tables(const std::vector<Load*>& loads);
  // Gives the table the columns of `staged`.
  void adapt_columns(Definition& table, const Definition& staged);
  // Counts the rows without a parent, in the checked tables and in those that refer to them.
  [[nodiscard]] std::map<std::string, std::int64_t> count_orphans();
  void refuse_new_orphans(const char* hint = "Load the referenced table first.");
  void move_rows(const Definition& table, const Definition& staged);
  // Creates or adapts the table, and moves the staged rows into it.
  void fill_table(bool is_staged);
  void publish_in_transaction(sql::LoadGroup& group);

  Target& target_;
  const sql::LoadSettings& load_;
  const std::string table_;
  const std::string connector_;
  const std::string staging_ = sql::staging_name(connector_);
  const std::string state_key_ = connector_ + ":load";
  std::vector<std::string> checked_tables_;  // those that the transaction changes
  std::map<std::string, std::int64_t> earlier_orphans_;
};

// The action `load_target`. Only the steps `begin` and `publish_all` create the file.
[[nodiscard]] std::string act_on_load_target(const Settings& settings, Context& context, std::string_view arguments);

}  // namespace sluice::sqlite
