// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <vector>

#include "connectors/lib/cutover/schema.hpp"
#include "connectors/lib/pg_dump/move_records.hpp"
#include "connectors/lib/pg_dump/schema_diff.hpp"

namespace sluice::pg_dump {

// What a stage of the sink's action has done or found.
class StageResult {
 public:
  // `result` is "planned", "done" or "failed".
  void add_statement(std::string_view object, std::string_view sql, std::string_view result, std::string_view problem = {});
  void add_note(std::string reason, std::string object) { notes_.push_back({std::move(reason), std::move(object)}); }
  void add_violation(std::string_view object, std::string_view hint, const postgres::Rows& values);
  // Adds a text to the array of that name.
  void add_name(const std::string& list, std::string_view name);
  [[nodiscard]] bool has_notes() const { return !notes_.empty(); }
  [[nodiscard]] std::string json(JsonValue next) const;

 private:
  std::vector<cutover::Note> notes_;
  std::map<std::string, std::string> lists_;
};

// Gives the target the definitions that it lacks. Each commits alone and with its record, so a repeated call continues the work.
class Restore {
 public:
  struct Options {
    Stage stage = Stage::kTables;
    bool applies = false;
    bool rehearses = false;          // without `applies`: looks for what would fail
    bool defers_validation = false;  // adds foreign keys as NOT VALID
    bool is_partial = false;         // some of the source's tables are not selected
  };

  Restore(postgres::Connection& sql, MoveRecords& records, SchemaDiff& diff, const Options& options, StageResult& result);

  // Returns false if the later definitions must not follow.
  [[nodiscard]] bool run(const Definition& source);

 private:
  [[nodiscard]] bool can_have_table(const Definition& source);
  [[nodiscard]] std::vector<std::string> plan(const Definition& source);
  // Returns the statement that adds the key without reading rows, and sets `validation`.
  [[nodiscard]] std::string unvalidated(const Definition& key, std::string& validation);
  void rehearse(const Definition& source, const std::string& statement);
  // Returns false if the failure is a problem, and not only a reason to leave the object out.
  bool report_failure(const Definition& source, const std::string& statement, const postgres::SqlError& error);

  postgres::Connection& sql_;
  MoveRecords& records_;
  SchemaDiff& diff_;
  const Options options_;
  StageResult& result_;
  const std::map<std::string, std::string> unvalidated_;
  bool has_left_out_;  // other objects may depend on one that is missing
};

}  // namespace sluice::pg_dump
