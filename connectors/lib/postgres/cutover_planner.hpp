// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "connectors/lib/cutover/planner.hpp"
#include "connectors/lib/postgres/connection.hpp"

namespace sluice::postgres {

// The SQL of a cut-over into PostgreSQL.
class CutoverPlanner final : public cutover::Planner {
 public:
  CutoverPlanner(Connection& sql, const ConnectionConfig& login, const Context& context, const cutover::SinkFacts& sink);

 private:
  using Planner::execute;

  struct TargetFacts {
    Names constraints;
    Names relations;  // of the schema, without `invalid_indexes`
    Names invalid_indexes;
    bool is_partitioned = false;
  };

  // cutover_planner.cpp
  Names query(const std::string& statement) override;
  std::string execute(const std::string& statement, Names* rows) override;
  bool try_lock() override;
  Execute open_session(int number) override;
  [[nodiscard]] std::string_view session_settings() const override { return "SET TimeZone = UTC"; }
  void complete(cutover::TableName& table);
  void expect_tables(const std::vector<cutover::TableName>& names) override { expected_ = names; }
  void read_expected();
  [[nodiscard]] const TargetFacts& target_facts();
  cutover::Table read(cutover::TableName& table, bool with_database) override;
  Names names_in_use(NameSpace space) override;
  void plan_sequence(const cutover::Column& source, const cutover::Column& target, bool advance) override;
  std::string create_sequence(const cutover::Sequence& sequence, const cutover::Column& target);
  std::string adapt(cutover::Index& index) override;
  std::string adapt(cutover::ForeignKey& key) override;
  std::string refusal_of(const cutover::Check& check, const cutover::Expression& expression, const std::string& condition) override;
  bool differs(const cutover::Check& existing, const std::string& condition) override;
  cutover::Statement create_index(const cutover::Index& index) override;
  void complete_index(const cutover::Index& existing, const cutover::Index& wanted) override;
  std::string drop_index(const cutover::Index& index) override { return "DROP INDEX " + name({target_name().schema, index.name}); }
  std::string drop_primary_key(const cutover::Index& key) override { return "DROP CONSTRAINT " + name(key.name); }
  cutover::Statement without_validation(const std::string& statement) override;
  [[nodiscard]] std::string shown_value(const std::string& value, std::string_view type) const override;
  [[nodiscard]] std::string target_oid() const { return literal(name(target_name())) + "::regclass"; }
  [[nodiscard]] bool is_partitioned() { return target_facts().is_partitioned; }

  // cutover_columns.cpp
  void plan_table(const cutover::TableName& wanted) override;
  void plan_columns() override;
  [[nodiscard]] std::string planned_value(const std::string& reference, const cutover::Column& present,
                                          const cutover::Column& planned) const override;
  [[nodiscard]] bool from_mysql() const { return source().dialect == cutover::Dialect::kMysql; }
  std::string canonical_type(const std::string& type);
  std::string first_type(const cutover::Column& source);
  std::string test_conversion(const cutover::Column& column, const std::string& type);
  bool looks_boolean(const cutover::Column& source, const cutover::Column& target);
  std::string new_type(const cutover::Column& source, const cutover::Column& target);
  bool is_valid_value(const std::string& expression);
  std::string new_default(const cutover::Column& source, const cutover::Column& target);
  void note_differences(const cutover::Column& source, const cutover::Column& target);
  void note_ignored_case(const cutover::Column& source);
  void plan_properties(const cutover::Column& source, const cutover::Column& target);
  void plan_update_time(const cutover::Column& source, const cutover::Column& target);

  Connection& sql_;
  const ConnectionConfig& login_;
  const Connection::Options same_server_ = sql_.same_server();
  std::uint64_t tests_deadline_ = 0;
  std::string current_schema_;
  std::vector<cutover::TableName> expected_;
  std::map<std::string, cutover::Table> read_ahead_;  // by quoted name, as they were before the action
  std::optional<TargetFacts> target_facts_;           // until the next `read`, with which each plan begins
  std::map<std::string, std::string> canonical_types_;
  std::set<std::string> valid_values_;
};

}  // namespace sluice::postgres
