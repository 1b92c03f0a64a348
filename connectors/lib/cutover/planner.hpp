// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/cutover/actions.hpp"
#include "connectors/lib/cutover/schema.hpp"
#include "connectors/lib/cutover/translator.hpp"

namespace sluice::cutover {

// Runs kCutOver once: compares the source's description with the target's catalog, and lists or runs the statements for what is missing.
// A subclass reads the catalog and writes the SQL of one database.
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

  // Returns the first field of each row.
  virtual Names query(const std::string& statement) = 0;
  // Returns the server's error, or an empty string.
  [[nodiscard]] virtual std::string execute(const std::string& statement) = 0;
  // Takes a lock that lasts as long as the session, so it outlasts a cancelled action whose statement is still running.
  [[nodiscard]] virtual bool try_lock() = 0;
  // The statement that gives another session the settings that the plan assumes.
  [[nodiscard]] virtual std::string_view session_settings() const = 0;
  // Completes the name. Throws RecordError if there is no such table.
  [[nodiscard]] virtual Table read(TableName& name, bool with_database) = 0;
  // The names that a new object of the table cannot have.
  [[nodiscard]] virtual Names names_in_use(NameSpace space) = 0;

  // Types, defaults and NOT NULL. Updates target(), on which the later statements depend.
  virtual void plan_columns() = 0;
  virtual void plan_sequence(const Column& source, const Column& target, bool advance) = 0;
  // Changes an index, whose expressions are already SQL, into one that the database supports. Returns the reason if there is none.
  [[nodiscard]] virtual std::string adapt(Index& index) = 0;
  [[nodiscard]] virtual std::string adapt(ForeignKey& key) = 0;
  [[nodiscard]] virtual std::string refusal_of(const Check& check, const Expression& expression) = 0;
  [[nodiscard]] virtual std::string create_index(const Index& index) = 0;
  [[nodiscard]] virtual std::string drop_index(const Index& index) = 0;
  [[nodiscard]] virtual std::string drop_primary_key(const Index& key) = 0;

  [[nodiscard]] const Context& context() const { return context_; }
  [[nodiscard]] const Table& source() const { return source_; }
  [[nodiscard]] Table& target() { return target_; }
  [[nodiscard]] const TableName& target_name() const { return name_; }
  // Null if the target has no such column, or computes it.
  [[nodiscard]] Column* target_column(const Column& source);
  // Whether an earlier plan has tested the rows, and has put each conversion into `wanted_type`.
  [[nodiscard]] bool is_decided() const { return decided_; }

  [[nodiscard]] std::string name(std::string_view text) const { return quoted_name(text, dialect_); }
  [[nodiscard]] std::string name(const TableName& table) const;
  [[nodiscard]] std::string name_list(const Names& names) const;
  [[nodiscard]] std::string literal(std::string_view text) const { return quoted_text(text, dialect_); }
  [[nodiscard]] std::string literal_list(const Names& texts) const;
  // Reserves a name for a new object: its own if that is free and fits, or else one with the table's name or a hash.
  [[nodiscard]] std::string choose_name(const Named& object, NameSpace space);

  void add(std::string statement) { statements_.push_back(std::move(statement)); }
  void alter(std::string_view clauses);
  void note(std::string reason, std::string object) { notes_.push_back({std::move(reason), std::move(object)}); }
  void note_default(const Column& source);
  void record_conversion(const Column& source, const std::string& type);
  // Plans a check that stands in for a property of the source's type. `condition` is SQL.
  void require_of(const Column& target, std::string_view suffix, const std::string& condition);

 private:
  // Empty if it is not known.
  [[nodiscard]] std::string find_job();
  [[nodiscard]] bool acquire_lock();
  [[nodiscard]] bool is_retired(const std::string& job);
  [[nodiscard]] std::string retire(const std::string& job);
  void plan_stage(std::string_view stage);
  void plan_sequences(bool advance);
  [[nodiscard]] Names name_choices(const Named& object) const;
  [[nodiscard]] bool has_name_of(const Named& existing, const Named& wanted) const;
  // Replaces the columns and expressions of `from` by those of the target.
  [[nodiscard]] bool translate(Index& index, const Table& from) const;
  [[nodiscard]] bool serves(Index existing, const Index& wanted) const;
  void plan_indexes();
  void plan_primary_key(const Index& wanted);
  void plan_checks();
  void plan_check(const Check& check, const std::string& condition);
  void plan_foreign_key(ForeignKey key);
  [[nodiscard]] std::string response(bool apply);

  const Context& context_;
  const SinkFacts& sink_;
  const Dialect dialect_;
  bool decided_ = false;
  TableName name_;
  Table source_;
  Table target_;
  std::set<std::string> chosen_names_;
  std::vector<std::pair<Check, std::string>> type_checks_;
  std::vector<std::string> statements_;
  std::vector<Note> notes_;
  std::vector<Note> database_notes_;
  std::string conversions_;  // the members of a JSON object
};

// The ending of a constraint's definition in PostgreSQL.
[[nodiscard]] std::string_view deferral(const Named& constraint);

}  // namespace sluice::cutover
