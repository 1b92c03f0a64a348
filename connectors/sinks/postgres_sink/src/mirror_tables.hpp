// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "change_writer.hpp"
#include "connectors/lib/rows/describer.hpp"
#include "connectors/lib/sql/mirror/bulk_sql.hpp"
#include "connectors/lib/sql/mirror/mirror_target.hpp"
#include "deferred_keys.hpp"
#include "suspender.hpp"

namespace sluice::postgres {

using sql::TargetName;

// PostgreSQL's side of mirroring.
//
// A table is held after a wait of 10 seconds for a lock, or of 2 seconds to alter or truncate it. A row security policy that applies to the
// user also holds it. A staging table that becomes the owner's table gets back the default privileges, which the sink revokes on its own
// tables.
class MirrorTables final : public sql::MirrorTarget {
 public:
  MirrorTables(sql::Session& session, Connection& sql, const SinkConfig& config, const Context& context, ChangeWriter& writer);

  // Prepares the session for `cdc` mode, after running the statements in `settings`.
  void set_up(const std::string& settings);
  void start_transaction();
  [[nodiscard]] bool has_ddl() const { return has_ddl_; }
  void note_untracked_write() { empty_.reset(); }
  // Runs after each transaction, and therefore also in an idle mirror, which checks its tables regularly.
  void tidy();
  void committed() override { tidy(); }

  [[nodiscard]] bool prepare_tracking() override;
  [[nodiscard]] std::string bytes_literal(std::string_view bytes) const override;
  [[nodiscard]] std::string hex_of(std::string_view column) const override;
  void shorten_lock_waits() override;
  void check_deferred_constraints() override { query("SET CONSTRAINTS ALL IMMEDIATE; SET CONSTRAINTS ALL DEFERRED"); }
  [[nodiscard]] bool is_table_fault(const OutcomeError& error) const override;
  [[nodiscard]] std::string cure(const OutcomeError& error) const override;

  [[nodiscard]] TargetName target_of(std::string_view schema, std::string_view table) override;
  [[nodiscard]] std::string_view configured_schema() const override { return config_.schema; }
  [[nodiscard]] TargetName name_of(const mirror::SourceName& source) override;
  [[nodiscard]] std::vector<sql::Session::Rows> read_ahead(const std::vector<std::string>& statements,
                                                           const std::vector<sql::UpcomingTable>& tables) override;
  void expect_inspections(const std::vector<TargetName>& targets) override;
  [[nodiscard]] sql::TargetState inspect(const TargetName& target) override;
  [[nodiscard]] bool is_empty(const TargetName& target) override;
  // Whether the source reads this database, or a physical copy of it.
  [[nodiscard]] bool is_origin(const cdc::TableInfo& info) const { return info.origin == origin_; }
  void check_is_not_source(const TargetName& target, const cdc::TableInfo& info) override;

  void review_types(const TargetName& target, std::vector<mirror::LostType>& lost) override;
  [[nodiscard]] std::vector<std::string> missing_generated(const TargetName& target, std::vector<std::string> names) override;
  [[nodiscard]] std::string expression_version(const TargetName& target, const std::string& column) override;
  [[nodiscard]] std::string follow(const sql::SchemaChange& change) override;
  void rename(const TargetName& from, const TargetName& to) override;
  [[nodiscard]] bool has_more_rows(const TargetName& target, std::uint64_t count) override;
  [[nodiscard]] std::string remove(const TargetName& target, const TargetName& successor) override;
  [[nodiscard]] std::vector<std::string> missing_derived(const TargetName& target, std::vector<std::string> names) override;

  void begin_staging(const sql::TrackedTable& table) override;
  void finish_staging(const sql::TrackedTable& table) override;
  void drop_staging(const TargetName& target) override;
  void write(const TargetName& target, RowChange& change, WriteOptions options) override;
  [[nodiscard]] bool write_block(const TargetName& target, RowChange& first, const BlockRows& rows, WriteOptions options) override;
  [[nodiscard]] bool can_defer_keys() const override { return has_new_key_; }
  [[nodiscard]] bool defer_key(const sql::TrackedTable& table) override;
  void restore_key(const sql::TrackedTable& table, bool discards_rows) override;
  [[nodiscard]] bool write_bulk(const sql::BulkOperation& operation, WriteOptions options) override;

 private:
  Rows query(const std::string& statement, const Connection::Parameters& parameters = {});
  void expect_definition(const std::string& sql_name);
  // Queues again what read_ahead has read for the next table that begins. Call after DDL has discarded the connection's reads.
  void expect_next_beginning();
  // The name of the staging table if the write goes there, or else nothing. Queues the reads that its first row needs.
  [[nodiscard]] std::string prepare_staged_write(const TargetName& target, WriteOptions options);
  [[nodiscard]] TargetTable& table(const TargetName& target);
  [[nodiscard]] std::string staging_name(const TargetName& target) const;
  void enqueue_staging_drop(const TargetName& target);
  void before_ddl();
  void before_write(const TargetName& target);
  void suspend(const TargetName& target, bool empties);
  void resume_triggers();
  [[nodiscard]] bool is_tracked_in_full(const TargetName& target);

  Connection& sql_;
  const SinkConfig& config_;
  const Context& context_;
  ChangeWriter& writer_;
  DeferredKeys keys_{sql_, context_};
  Suspender suspender_{sql_, context_, config_.check_foreign_keys};
  bool is_replica_ = false;  // triggers and foreign keys are off
  std::string current_schema_;
  std::string origin_;  // as a source in this database would write it
  std::map<TargetName, std::string> revisions_;
  std::vector<std::string> beginning_;  // the tables whose snapshots have yet to begin in this transaction
  rows::Describer describer_;
  std::map<TargetName, bool> long_names_;                          // see is_tracked_in_full
  std::map<std::string, std::string, std::less<>> matched_names_;  // see name_of
  TargetName written_;                                             // the last table that was written or altered
  std::optional<TargetName> empty_;  // follow has locked this table and found it empty, and nothing has been written since
  bool has_ddl_ = false;             // the transaction may have an exclusive lock
  bool has_new_key_ = false;         // the last call of follow has given an empty table its primary key
  bool is_impatient_ = false;        // the transaction has short lock waits

  // is_table_fault notes what the next attempt must do differently.
  mutable bool lock_timed_out_ = false;
};

}  // namespace sluice::postgres
