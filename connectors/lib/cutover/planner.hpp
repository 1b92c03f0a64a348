// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/json_writer.hpp>
#include "connectors/lib/cutover/actions.hpp"
#include "connectors/lib/cutover/schema.hpp"
#include "connectors/lib/cutover/translator.hpp"

namespace sluice::cutover {

inline constexpr const char* kNoTranslation = "The expression has no exact translation";
inline constexpr const char* kNoColumn = "The target has no such column";

// One entry of a plan. Each step is its own transaction.
struct Statement {
  std::vector<std::string> steps = {};
  std::string undo = {};          // runs if a step fails
  std::string rows_problem = {};  // if set, the only step is a query whose rows are a failure; only then is it listed
  bool is_shared = false;         // it changes an object that the statements of other tables may change too
};

// Runs kCutOver once: compares each description of the source with the target's catalog, and lists or runs the statements for what is
// missing. A subclass reads the catalog and writes the SQL of one database.
class Planner {
 public:
  Planner(const Context& context, const SinkFacts& sink, Dialect dialect) : context_(context), sink_(sink), dialect_(dialect) {}
  Planner(const Planner&) = delete;
  Planner& operator=(const Planner&) = delete;
  virtual ~Planner() = default;

  [[nodiscard]] std::string run(const ActionRequest& request);

 protected:
  enum class NameSpace : std::uint8_t { kIndex, kCheck, kForeignKey };
  using Names = std::vector<std::string>;
  using Execute = std::function<std::string(const std::string& statement, Names* rows)>;

  static constexpr int kJobsMax = 16;

  // Returns the first field of each row.
  virtual Names query(const std::string& statement) = 0;
  // Returns the server's error, or an empty string. `rows` gets the result of `query`.
  [[nodiscard]] virtual std::string execute(const std::string& statement, Names* rows) = 0;
  [[nodiscard]] std::string execute(const std::string& statement) { return execute(statement, nullptr); }
  // Takes a lock that lasts as long as the session, so it outlasts a cancelled action whose statement is still running.
  [[nodiscard]] virtual bool try_lock() = 0;
  // Opens a further session, numbered from 1, and returns its `execute`. try_lock fails in other actions while that session lasts. Runs in
  // the thread that uses the session. Throws ConnectorError if the server refuses it.
  [[nodiscard]] virtual Execute open_session(int number) = 0;
  // Announces the calls of `read`.
  virtual void expect_tables(const std::vector<TableName>& /*names*/) {}
  // The statement that gives another session the settings that the plan assumes.
  [[nodiscard]] virtual std::string_view session_settings() const = 0;
  // Completes the name. Throws RecordError if there is no such table.
  [[nodiscard]] virtual Table read(TableName& name, bool with_database) = 0;
  // The names that a new object of the table cannot have.
  [[nodiscard]] virtual Names names_in_use(NameSpace space) = 0;

  // Plans a missing table, unless the sink's own would be as good.
  virtual void plan_table(const TableName& /*name*/) {}
  // Types, defaults and NOT NULL. Updates target(), on which the later statements depend.
  virtual void plan_columns() = 0;
  virtual void plan_sequence(const Column& source, const Column& target, bool advance) = 0;
  // Changes an index, whose expressions are already SQL, into one that the database supports. Returns the reason if there is none.
  [[nodiscard]] virtual std::string adapt(Index& index) = 0;
  [[nodiscard]] virtual std::string adapt(ForeignKey& key) = 0;
  [[nodiscard]] virtual std::string refusal_of(const Check& check, const Expression& expression, const std::string& condition) = 0;
  // Whether the target's check is known to test something else than `condition`.
  [[nodiscard]] virtual bool differs(const Check& /*existing*/, const std::string& /*condition*/) { return false; }
  [[nodiscard]] virtual Statement create_index(const Index& index) = 0;
  // Finishes the work of a create_index that was interrupted.
  virtual void complete_index(const Index& /*existing*/, const Index& /*wanted*/) {}
  [[nodiscard]] virtual std::string drop_index(const Index& index) = 0;
  [[nodiscard]] virtual std::string drop_primary_key(const Index& key) = 0;
  // Changes a statement that adds a foreign key, so that it reads no rows.
  [[nodiscard]] virtual Statement without_validation(const std::string& statement) = 0;

  // An expression for the value that `reference`, a column like `present`, has after the planned change. `reference` if it stays.
  [[nodiscard]] virtual std::string planned_value(const std::string& reference, const Column& present, const Column& planned) const = 0;
  // An expression that spells a value of this type for a message.
  [[nodiscard]] virtual std::string shown_value(const std::string& value, std::string_view type) const = 0;

  [[nodiscard]] const Context& context() const { return context_; }
  [[nodiscard]] const Table& source() const { return work_.source; }
  [[nodiscard]] Table& target() { return work_.target; }
  [[nodiscard]] const TableName& target_name() const { return work_.name; }
  // As --type names the table.
  [[nodiscard]] const std::string& source_label() const { return work_.source_label; }
  // Null if the target has no such column, or computes it.
  [[nodiscard]] Column* target_column(const Column& source);
  // Whether an earlier plan has tested the rows, and has put each conversion into `wanted_type`.
  [[nodiscard]] bool is_decided() const { return work_.decided; }
  // Whether the sink is still writing. The plan then leaves out what the sink could not work with.
  [[nodiscard]] bool is_live() const { return live_; }
  [[nodiscard]] bool applies() const { return applies_; }

  [[nodiscard]] std::string name(std::string_view text) const { return quoted_name(text, dialect_); }
  [[nodiscard]] std::string name(const TableName& table) const;
  [[nodiscard]] std::string name_list(const Names& names) const;
  [[nodiscard]] std::string literal(std::string_view text) const { return quoted_text(text, dialect_); }
  [[nodiscard]] std::string literal_list(const Names& texts) const;
  // Reserves a name for a new object: its own if that is free and fits, or else one with the table's name or a hash.
  [[nodiscard]] std::string choose_name(const Named& object, NameSpace space);
  [[nodiscard]] bool has_name_of(const Named& existing, const Named& wanted) const;
  // The name if it fits, or else its start with a hash.
  [[nodiscard]] std::string shortened(const std::string& text) const;

  void add(Statement statement) { work_.statements.push_back(std::move(statement)); }
  void add(std::string statement) { add(Statement{.steps = {std::move(statement)}}); }
  [[nodiscard]] std::string alteration(std::string_view clauses) const;
  void alter(std::string_view clauses);
  void note(std::string reason, std::string object) { work_.notes.push_back({std::move(reason), std::move(object)}); }
  // For a reason that applies to too many columns to list them.
  void count_column(const std::string& reason) { ++counted_columns_[reason]; }
  void note_default(const Column& source);
  void record_conversion(const Column& source, const std::string& type);
  // Plans a check that stands in for a property of the source's type. `condition` is SQL.
  void require_of(const Column& target, std::string_view suffix, const std::string& condition);

  // The table as the planned conversions leave it, for a FROM clause.
  [[nodiscard]] std::string planned_rows() const;
  // In the stage `check`, reports the rows of planned_rows that meet `condition`, by their key and `columns`.
  void find_rows(std::string object, std::string hint, const std::string& condition, Names columns);
  // Reports a violation in the stage `check`, and throws RecordError in the others.
  void refuse_conversion(const Column& source, const std::string& type, const std::string& problem);

 private:
  // A query for the values that would make a planned statement fail.
  struct Probe {
    std::string object;
    std::string hint;
    std::string query = {};  // empty if `values` is known
    Names values = {};
  };

  // The state of one table of the request.
  struct Work {
    TableName name = {};
    std::string source_label = {};
    bool decided = false;
    Table source = {};
    Table target = {};
    std::vector<Column> present_columns = {};  // parallel to those of `target`, as they were before the plan
    std::set<std::string> chosen_names = {};
    std::vector<std::pair<Column, Check>> type_checks = {};
    std::set<std::string> matched_checks = {};  // the names of those at the target
    std::vector<Statement> statements = {};
    std::vector<Probe> probes = {};
    std::vector<Note> notes = {};
    std::vector<Note> database_notes = {};
    std::vector<std::pair<std::string, std::string>> conversions = {};  // column and type
    Names problems = {};                                                // one for each statement that has run; empty for success
    std::string response = {};                                          // once it is known
  };

  // planner.cpp
  // Returns the response, or nothing if the statements are left to run_in_parallel.
  [[nodiscard]] std::string run_table(JsonValue item, bool is_last);
  // Empty if it is not known.
  [[nodiscard]] std::string find_job();
  [[nodiscard]] bool acquire_lock();
  [[nodiscard]] bool is_retired(const std::string& job);
  [[nodiscard]] std::string retire(const std::string& job);
  void plan_stage();
  void plan_definition();
  void plan_sequences(bool advance);
  [[nodiscard]] Names name_choices(const Named& object) const;
  [[nodiscard]] std::string response();

  // execution.cpp
  [[nodiscard]] Execute own_session();
  [[nodiscard]] static std::string run_statement(const Statement& statement, const Execute& session);
  void run_statements(Work& work, const Execute& session);
  [[nodiscard]] bool may_run_in_parallel() const;
  void run_in_parallel(std::vector<Work>& tables);

  // constraints.cpp
  // Replaces the columns and expressions of `from` by those of the target.
  [[nodiscard]] bool translate(Index& index, const Table& from) const;
  [[nodiscard]] bool serves(Index existing, const Index& wanted) const;
  void plan_indexes();
  void plan_index(Index index);
  void plan_primary_key(const Index& wanted);
  void plan_foreign_key_indexes();
  void plan_checks();
  void plan_source_check(const Check& check);
  void plan_check(const Check& check, const std::string& condition, const Names& columns);
  void plan_type_check(const Column& column, const Check& check);
  // Gives the key the target's names. Returns false if a column is missing.
  [[nodiscard]] bool translate(ForeignKey& key);
  [[nodiscard]] const ForeignKey* find_foreign_key(const ForeignKey& translated) const;
  void plan_foreign_key(ForeignKey key);
  void plan_validation(ForeignKey key);

  // violations.cpp
  [[nodiscard]] std::string shown_columns(const Names& columns) const;
  void find_nulls();
  void find_unindexable_rows(const Index& index);
  [[nodiscard]] std::string orphans_query(const ForeignKey& translated) const;
  void find_orphans(const ForeignKey& translated);
  void write_violations(JsonWriter& json);

  const Context& context_;
  const SinkFacts& sink_;
  const Dialect dialect_;
  std::string stage_;
  bool applies_ = false;
  bool live_ = false;
  bool defers_validation_ = false;
  bool has_lock_ = false;
  int jobs_ = 1;
  std::mutex shared_statement_mutex_;
  std::set<std::string> pending_names_;  // unique in the schema, and chosen for statements that have not run yet
  std::map<std::string, std::size_t> counted_columns_;
  std::map<std::pair<std::string, std::string>, std::pair<TableName, Table>> parents_;  // by their names at the source
  Work work_;
};

// The ending of a constraint's definition in PostgreSQL.
[[nodiscard]] std::string_view deferral(const Named& constraint);
// Such as "unique index by_name (name)".
[[nodiscard]] std::string describe(const Index& index);

}  // namespace sluice::cutover
