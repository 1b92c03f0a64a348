// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "change_writer.hpp"
#include "connectors/lib/sql/mirror/mirror_target.hpp"
#include "ddl_connection.hpp"
#include "lookup_indexes.hpp"
#include "staging.hpp"
#include "state_cache.hpp"

namespace sluice::mysql_sink {

using sql::TargetName;

// MySQL's side of mirroring. In `cdc` mode the constructor also prepares the session for it.
//
// A table in the `database` of a MySQL source keeps its name, and any other database becomes a prefix. A repeated snapshot empties the
// table first if the old rows violate a new key, or the new type of an indexed column.
class MirrorTables final : public sql::MirrorTarget {
 public:
  MirrorTables(sql::Session& session, Connection& sql, const Settings& settings, const Context& context, ChangeWriter& writer);

  void start_transaction();
  // Call when a transaction ends.
  void end_records();
  // For an event that the engine does not track.
  void note_use(const TargetName& target) { ddl_.note_use(target.table); }
  // Whether this transaction may hold the lock for altering a table.
  [[nodiscard]] bool has_ddl() const { return ddl_.is_open(); }

  [[nodiscard]] bool prepare_tracking() override;
  [[nodiscard]] std::string bytes_literal(std::string_view bytes) const override;
  [[nodiscard]] std::string hex_of(std::string_view column) const override;
  [[nodiscard]] std::size_t bytes_max() const override;
  [[nodiscard]] std::vector<Connection::Rows> read_ahead(const std::vector<std::string>& statements,
                                                         const std::vector<sql::UpcomingTable>& tables) override;
  void expect_inspections(const std::vector<TargetName>& targets) override;
  void next_record() override;
  void committed() override;
  void shorten_lock_waits() override;
  void check_deferred_constraints() override {}  // MySQL has none
  [[nodiscard]] bool is_table_fault(const OutcomeError& error) const override;
  [[nodiscard]] std::string cure(const OutcomeError& error) const override;

  [[nodiscard]] TargetName target_of(std::string_view schema, std::string_view table) override;
  [[nodiscard]] sql::TargetState inspect(const TargetName& target) override;
  [[nodiscard]] bool is_empty(const TargetName& target) override;
  void check_is_not_source(const TargetName& target, const cdc::TableInfo& info) override;

  [[nodiscard]] std::string follow(const sql::SchemaChange& change) override;
  [[nodiscard]] std::vector<std::string> missing_generated(const TargetName& target, std::vector<std::string> names) override;
  [[nodiscard]] std::string expression_version(const TargetName& target, const std::string& column) override;
  void review_types(const TargetName& target, std::vector<mirror::LostType>& lost) override;
  void rename(const TargetName& from, const TargetName& to) override;
  [[nodiscard]] bool has_more_rows(const TargetName& target, std::uint64_t count) override;
  [[nodiscard]] std::string remove(const TargetName& target, const TargetName& successor) override;
  [[nodiscard]] std::vector<std::string> missing_derived(const TargetName& target, std::vector<std::string> names) override;
  void add_derived(const sql::TrackedTable& table, const std::vector<sql::TrackedColumn>& columns) override;

  void begin_staging(const sql::TrackedTable& table) override;
  void finish_staging(const sql::TrackedTable& table) override;
  void drop_staging(const TargetName& target) override;
  void write(const TargetName& target, RowChange& change, WriteOptions options) override;
  [[nodiscard]] bool write_block(const TargetName& target, RowChange& first, const BlockRows& rows, WriteOptions options) override;
  [[nodiscard]] bool write_bulk(const mirror::BulkOperation& operation, WriteOptions options) override;

 private:
  void set_lock_wait(int seconds);
  void forget(const TargetName& target, std::string_view kept_checksum = {});
  void read_followed(const sql::SchemaChange& change);
  // Takes no lock that would block DDL on the table.
  [[nodiscard]] const Table& definition(const TargetName& target);
  void write_live(const TargetName& target, RowChange& change);
  void warn_about_triggers(const std::string& table);

  Connection& sql_;
  const Settings& settings_;
  const Context& context_;
  ChangeWriter& writer_;
  DdlConnection ddl_{sql_, settings_, context_};
  Staging staging_{sql_, ddl_, writer_, context_};
  LookupIndexes indexes_{sql_, ddl_, context_};
  std::string database_;  // as a source would name it in TableInfo::publication
  StateCache states_{sql_};
  std::optional<Connection::Rows> triggers_;  // of the database, as this transaction has read them
  std::multimap<std::string, std::string> routines_;
  bool is_in_record_ = false;
  int lock_wait_seconds_ = 0;
  std::map<std::string, std::string> revisions_;
};

}  // namespace sluice::mysql_sink
