// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>

#include "change_writer.hpp"
#include "connectors/lib/sql/mirror/mirror_target.hpp"

namespace sluice::postgres {

using sql::TargetName;

// PostgreSQL's side of mirroring. In `cdc` mode the constructor also prepares the session for it.
class MirrorTables final : public sql::MirrorTarget {
 public:
  MirrorTables(sql::Session& session, Connection& sql, const SinkConfig& config, const Context& context, ChangeWriter& writer);

  void start_transaction();

  [[nodiscard]] bool prepare_tracking() override;
  [[nodiscard]] std::string bytes_literal(std::string_view bytes) const override;
  [[nodiscard]] std::string hex_of(std::string_view column) const override;
  void shorten_lock_waits() override { query("SET LOCAL lock_timeout = '200ms'"); }
  void check_deferred_constraints() override { query("SET CONSTRAINTS ALL IMMEDIATE; SET CONSTRAINTS ALL DEFERRED"); }
  [[nodiscard]] bool is_table_fault(const OutcomeError& error) const override;
  [[nodiscard]] std::string cure(const OutcomeError& error) const override;

  [[nodiscard]] TargetName target_of(std::string_view schema, std::string_view table) override;
  [[nodiscard]] sql::TargetState inspect(const TargetName& target) override;
  [[nodiscard]] bool is_empty(const TargetName& target) override;
  // Whether the source reads this database, or a physical copy of it.
  [[nodiscard]] bool is_origin(const cdc::TableInfo& info) const { return info.origin == origin_; }
  void check_is_not_source(const TargetName& target, const cdc::TableInfo& info) override;

  [[nodiscard]] std::string follow(const sql::SchemaChange& change) override;
  void rename(const TargetName& from, const TargetName& to) override;

  void begin_staging(const sql::TrackedTable& table) override;
  void finish_staging(const sql::TrackedTable& table) override;
  void drop_staging(const TargetName& target) override;
  void write(const TargetName& target, RowChange& change, WriteOptions options) override;

 private:
  Rows query(const std::string& statement, const Connection::Parameters& parameters = {});
  [[nodiscard]] TargetTable& table(const TargetName& target) { return writer_.table(target.schema, target.table); }
  [[nodiscard]] std::string staging_name(const TargetName& target) const;
  void before_ddl();
  void warn_about_triggers(const TargetName& target, std::string_view trigger);

  Connection& sql_;
  const SinkConfig& config_;
  const Context& context_;
  ChangeWriter& writer_;
  bool is_replica_ = false;  // triggers and foreign keys are off
  std::string current_schema_;
  std::string origin_;  // as a source in this database would write it
  std::map<TargetName, std::string> revisions_;
};

}  // namespace sluice::postgres
