// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "connectors/lib/cutover/schema.hpp"
#include "connectors/lib/pg_dump/move_records.hpp"
#include "connectors/lib/pg_dump/schema_diff.hpp"
#include "connectors/lib/pg_dump/script_runner.hpp"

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

  // `next` is JSON.
  [[nodiscard]] std::string json(std::string_view next) const;

 private:
  std::vector<cutover::Note> notes_;
  std::map<std::string, std::vector<std::string>> lists_;  // each item is JSON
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

  Restore(postgres::Connection& sql, ScriptRunner& runner, MoveRecords& records, SchemaDiff& diff, const Options& options,
          StageResult& result);

  // Queues the statements of the first definition. It may read ahead for the others.
  void add(std::span<const Definition> rest);
  // Runs the queue and reports each statement. The definitions must still exist.
  void flush();

 private:
  struct Queued {
    const Definition* source;
    std::string statement;
    std::optional<std::size_t> script;  // nothing if it is only planned
  };

  void queue(const Definition& source, const std::string& statement, const std::string& validation);
  void find_present_values(std::span<const Definition> rest);
  [[nodiscard]] bool can_have_table(const Definition& source);
  [[nodiscard]] std::vector<std::string> plan(const Definition& source);
  // Returns the statement that adds the key without reading rows, and sets `validation`.
  [[nodiscard]] std::string unvalidated(const Definition& key, std::string& validation);
  [[nodiscard]] std::vector<std::string> tables_of(const Definition& key);
  void look_ahead_for_orphans(std::span<const Definition> rest);
  void find_orphans(std::span<const Definition> rest);
  // Returns false if the failure is a problem, and not only a reason to leave the object out.
  bool report_failure(const Definition& source, const std::string& statement, const postgres::SqlError& error);

  postgres::Connection& sql_;
  ScriptRunner& runner_;
  MoveRecords& records_;
  SchemaDiff& diff_;
  const Options options_;
  StageResult& result_;
  const std::map<std::string, std::string> unvalidated_;
  const std::map<std::string, std::string> refreshed_;
  std::vector<Queued> queued_;
  std::vector<Script> scripts_;
  std::map<std::string, bool> is_present_;        // by the key of a sequence's value or an extension's rows
  std::map<std::string, bool> may_have_orphans_;  // by key
  std::optional<bool> sees_all_rows_;
  bool lacks_table_ = false;          // the first stage has failed, so later errors are its consequences
  bool follows_pending_key_ = false;  // the last foreign key exists only on partitions so far
  bool has_left_out_;                 // other objects may depend on one that is missing
};

}  // namespace sluice::pg_dump
