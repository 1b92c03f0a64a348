// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "change_writer.hpp"
#include "connectors/lib/sql/mirror/mirror.hpp"
#include "mirror_tables.hpp"

namespace sluice::postgres {

inline constexpr sql::Dialect kDialect{
    .record_error = "postgres.record",
    .partition_column = "partition",
    .now = "now()",
    .nothing_applied = "NULL",
    .keep_existing = "ON CONFLICT DO NOTHING",
    .offset_error = "postgres.offsets",
    .offset_went_back = "the database lost committed records: its offset for {topic} went back from {committed} to {stored}",
    .offset_missing = "the row for {stream}/{topic} has disappeared from {table}",
    .offset_missing_hint = "Check that the database still has its data, then restart the connector."};

inline constexpr std::string_view kOffsetColumns = R"(
    connector text, topic text, partition integer, incarnation numeric, cluster_id text, next_offset bigint NOT NULL,
    applied jsonb, updated_at timestamptz NOT NULL DEFAULT now(), PRIMARY KEY (connector, topic, partition, incarnation, cluster_id))";

[[nodiscard]] sql::Session::Rows texts_of(const Rows& result);

// Transactions commit with synchronous_commit on.
class SinkSession final : public sql::Session, private sql::TableEditor {
 public:
  SinkSession(const SinkConfig& config, const Context& context, sql::Mirror& engine);

  Rows query(const std::string& statement) override;
  void begin() override { sql_.begin(); }
  void execute(const std::string& statement) override;
  [[nodiscard]] Connection& connection() { return sql_; }
  [[nodiscard]] std::string literal(std::string_view text) const override;
  void check() override;
  [[nodiscard]] bool is_table_fault(const ConnectorError& error) const override;
  void create_offsets_table_if_missing() override;
  [[nodiscard]] bool is_costly_to_replace() const override { return writer_.has_locators(); }
  [[nodiscard]] std::string begin_direct_load(std::string_view connector) override;
  void start_transaction() override;
  // On the first attempt, rows that should be new are inserted without a conflict clause, which allows COPY.
  void apply(const Record& record, std::string_view topic, AppliedChanges& applied, bool first_attempt) override;
  [[nodiscard]] std::uint32_t apply_block(const Record& first, const BlockRows& rows, std::string_view topic) override;
  [[nodiscard]] bool may_stay_open() const override { return !has_short_timeout_ && !writer_.has_adapted() && !mirror_.has_ddl(); }
  void flush() override;
  void rollback(bool first_attempt) override;
  [[nodiscard]] bool is_record_fault(const ConnectorError& error) const override;
  [[nodiscard]] std::string record_fault_text(const ConnectorError& error) const override;
  [[nodiscard]] sql::MirrorTarget* mirror() override { return &mirror_; }

 private:
  [[nodiscard]] const sql::PlannedTable* find(const RowChange& change) override;
  void reload(const RowChange& change) override;
  void adapt(const RowChange& change, const rows::Description& row) override;
  [[nodiscard]] bool is_reserved(const RowChange& /*change*/, std::string_view name) override { return sql::is_system_column(name); }
  void match_names(RowChange& change) override;
  void check_is_not_source(const RowChange& change);
  void match_other_case(RowChange& change);

  const SinkConfig& config_;
  sql::Mirror& engine_;
  Connection sql_;
  sql::RecordDecoder decoder_;
  const sql::TablePlanner planner_;
  sql::RowPreparer preparer_;
  ChangeWriter writer_;
  MirrorTables mirror_;
  std::set<std::pair<std::string, TargetName>> checked_;  // by publication, in this transaction
  std::set<std::string> column_names_;                    // that fields refer to; they outlive a table's definition
  bool has_private_offsets_ = false;
  bool has_short_timeout_ = false;
};

}  // namespace sluice::postgres
