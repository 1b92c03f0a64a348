// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "runtime/app/commands/copy/copy_watch.hpp"
#include "runtime/app/commands/copy/database_move.hpp"
#include "runtime/app/commands/copy/deferred_tables.hpp"
#include "runtime/app/commands/copy/endpoints.hpp"

namespace sluice::app {

// Errors are usage errors.
[[nodiscard]] Result<void> check_move_options(const CopyJob& job);

// What a copy of a database does before, beside and after its rows: --with-schema, --finish, and restoring what the sink has suspended.
// Its state is CopyAttempt::move, with the members `with_schema`, `types`, `defer_foreign_keys`, `compared`, `writes`, `switching` and
// `finished`. `shapes` describes the deferred tables as they were created, and `deferred` as --finish has begun to copy them.
// A one-off copy between MongoDB servers has only `has_all_rows`.
class CopyMove {
 public:
  // The references outlive this object.
  CopyMove(const Console& console, const CopyJob& job, const WorkDirectory& work, CopyEndpoints& endpoints, CopyAttempt& attempt)
      : console_(console), job_(job), work_(work), endpoints_(endpoints), attempt_(attempt) {}

  // Adds the command's options to the attempt. Call it before the endpoints are configured.
  void adopt_options();
  [[nodiscard]] Result<void> check();
  // Begins a new attempt, whose destination has these tables so far.
  [[nodiscard]] Result<void> begin(const std::vector<CopiedTable>& tables);
  // Gives a followed copy its work beside the job, if it has any.
  void accompany(CopyWatch& watch);
  // What --dry-run says about a checked move.
  [[nodiscard]] std::vector<std::string> notes() const;
  [[nodiscard]] bool is_finished() const;
  [[nodiscard]] bool has_schema() const;
  // Whether an earlier run has accepted the rows. A TTL index or a cap may have removed some since.
  [[nodiscard]] bool has_all_rows() const;

  // These follow the job. The first is for a copy that may be resumed.
  void restore_suspended(bool validates, std::vector<std::string>& warnings);
  [[nodiscard]] Result<void> complete(std::vector<std::string>& warnings);
  // Takes the place of complete() in a followed copy.
  [[nodiscard]] Result<void> end_following();
  // Removes what a completed move has left on both servers, but for the sink's own rows.
  void release(std::vector<std::string>& warnings);
  [[nodiscard]] const MoveResult& result() const { return result_; }

 private:
  // Null without the module `mirror`. `stop` cancels its actions.
  [[nodiscard]] std::unique_ptr<DatabaseMove> open(const std::stop_token& stop = {}) const;
  [[nodiscard]] Result<void> note(const char* member, boost::json::value value);
  [[nodiscard]] Result<void> keep(MoveResult result);
  void add_left_out(const std::string& what);
  [[nodiscard]] Result<void> copy_mongodb_definitions();
  [[nodiscard]] Result<void> prepare_cutover(const Remote& job, const std::stop_token& stop);
  [[nodiscard]] Result<void> cut_over(const Remote& job, const std::stop_token& stop);
  [[nodiscard]] Result<DeferredTables> list_deferred(bool with_versions, const std::stop_token& stop) const;
  // Creates the new tables and recreates the migrated ones. Returns whether any had rows, which may be replaced.
  [[nodiscard]] Result<bool> create_deferred(const DeferredTables& deferred, const std::stop_token& stop);
  // The same, if a migration calls for it.
  [[nodiscard]] Result<void> follow_deferred_migrations(const std::stop_token& stop);
  [[nodiscard]] Result<void> copy_deferred(const DeferredTables& deferred, const std::stop_token& stop);
  // Empties the tables that an unsuccessful --finish has loaded, because the sink would refuse to follow a table with those rows.
  [[nodiscard]] Result<void> empty_deferred(const std::stop_token& stop);
  // The same, but a failure is only a warning.
  void discard_deferred(const std::stop_token& stop);
  // Takes the place of a cut-over if no table is followed.
  [[nodiscard]] Result<MoveResult> finish_unfollowed(const DeferredRows& rows, const std::stop_token& stop);

  const Console& console_;
  const CopyJob& job_;
  const WorkDirectory& work_;
  CopyEndpoints& endpoints_;
  CopyAttempt& attempt_;
  boost::json::array new_tables_;  // of the source, if this run has begun the attempt
  bool is_dumped_ = false;         // check() has found that pg_dump can carry the schema
  MoveResult result_;
  DeferredTables deferred_at_start_;
  boost::json::value deferred_result_;  // of the one-off copy that this run has made
};

}  // namespace sluice::app
