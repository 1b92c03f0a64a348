// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "change_writer.hpp"
#include "connectors/lib/sql/mirror/mirror.hpp"
#include "mirror_tables.hpp"
#include "row_tables.hpp"
#include "settings.hpp"

namespace sluice::mysql_sink {

inline constexpr sql::Dialect kDialect{
    .record_error = "mysql.record",
    .name_quote = '`',
    .names_ignore_case = true,
    .rejects_null_keys = true,
    .ping = "DO 0",
    .partition_column = "partition_id",
    .now = "NOW(6)",
    .nothing_applied = "'{}'",
    .keep_existing = "ON DUPLICATE KEY UPDATE connector = connector",
    .offset_error = "mysql.offsets",
    .offset_went_back = "the database lost committed records: its offset for {stream}/{topic} was {committed} and is now {stored}",
    .offset_missing = "the database lost committed records: its offset for {stream}/{topic} was {committed} and is now missing"};

class SinkSession final : public sql::Session {
 public:
  SinkSession(const Settings& settings, const Context& context, sql::Mirror& engine);

  Rows query(const std::string& statement) override;
  void execute(const std::string& statement) override;
  void commit() override;
  [[nodiscard]] std::string literal(std::string_view text) const override { return sql_.literal(text); }
  void check() override;
  [[nodiscard]] bool is_table_fault(const ConnectorError& error) const override;
  void create_offsets_table_if_missing() override;
  [[nodiscard]] std::string begin_direct_load(std::string_view connector) override;
  void start_transaction() override;
  void apply(const Record& record, std::string_view topic, AppliedChanges& applied, bool first_attempt) override;
  [[nodiscard]] std::uint32_t apply_block(const Record& first, const BlockRows& rows, std::string_view topic) override;
  void run_ahead() override { writer_.run_ahead(); }
  [[nodiscard]] bool may_stay_open() const override { return !mirror_.has_ddl(); }
  void flush() override { writer_.flush(); }
  void rollback(bool first_attempt) override;
  [[nodiscard]] sql::MirrorTarget* mirror() override { return &mirror_; }

 private:
  // Gives a change event its table's name. Returns false if the event needs no statement.
  [[nodiscard]] bool aim_event(RowChange& change);

  const Settings& settings_;
  const Context& context_;
  sql::Mirror& engine_;
  Connection sql_;
  sql::RecordDecoder decoder_{kDialect, settings_, context_};
  ChangeWriter writer_{sql_, settings_, context_};
  MirrorTables mirror_{*this, sql_, settings_, context_, writer_};
  RowTables row_tables_{sql_, settings_, writer_};
  sql::RowPreparer preparer_{{.setup_error = "mysql.setup", .names = {.is_possible = RowTables::is_possible_name}},
                             settings_,
                             context_,
                             decoder_,
                             engine_,
                             row_tables_.planner(),
                             row_tables_};
  std::string event_table_;
  std::uint64_t tables_expire_ns_ = 0;  // definitions are read again from time to time, to see added columns
};

}  // namespace sluice::mysql_sink
