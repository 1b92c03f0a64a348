// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/mirror/target.hpp>

#include "connectors/lib/sql/record_decoder.hpp"

namespace sluice::sql {

using mirror::CommitFirst, mirror::kValuesLost, mirror::SchemaChange, mirror::staging_table, mirror::TargetName, mirror::TargetState,
    mirror::TrackedColumn, mirror::TrackedTable;

inline constexpr std::string_view kTablesTable = "sluice_tables";
inline constexpr std::string_view kHeldTable = "sluice_held";
inline constexpr std::string_view kSuspendedTable = "sluice_suspended";  // only in PostgreSQL

// A table that the transaction will probably write. A transform can send its events elsewhere.
struct UpcomingTable {
  TargetName target;
  std::string key;  // in kTablesTable
  std::string id;   // at the source
  bool has_marker = false;
  bool begins = false;  // a snapshot
};

// The engine's Target for a SQL database. Every function runs in the session's transaction, after the buffered rows have been written.
class MirrorTarget : public mirror::Target {
 public:
  MirrorTarget(Session& session, const Dialect& dialect, const SinkSettings& settings)
      : session_(session), record_error_(dialect.record_error), sink_settings_(settings) {}

  // Creates kTablesTable and kHeldTable if they are missing. Returns false if the user may not create or write them. Runs outside a
  // transaction.
  [[nodiscard]] virtual bool prepare_tracking() = 0;
  // An expression for these bytes, and one that gives a column's bytes as hexadecimal digits.
  [[nodiscard]] virtual std::string bytes_literal(std::string_view bytes) const = 0;
  [[nodiscard]] virtual std::string hex_of(std::string_view column) const = 0;
  // The most bytes that these expressions can carry.
  [[nodiscard]] virtual std::size_t bytes_max() const { return SIZE_MAX; }
  // `table` is the configured table, or else the event's. Accepts any name; inspect rejects the bad ones.
  [[nodiscard]] virtual TargetName target_of(std::string_view schema, std::string_view table) = 0;
  // The schema of all target tables. Empty if the events choose it.
  [[nodiscard]] virtual std::string_view configured_schema() const { return {}; }

  // Returns the results of the statements, which lock the mirror's state. After them, the same round trip may read the tables' definitions.
  // Runs first in a transaction. After a table's fault, the transaction is repeated without it.
  [[nodiscard]] virtual std::vector<Session::Rows> read_ahead(const std::vector<std::string>& statements,
                                                              const std::vector<UpcomingTable>& tables);
  // Runs last in a transaction of the engine.
  virtual void before_commit() {}

  void start_attempt() final { debezium_writers_.reset(); }
  [[nodiscard]] TargetName name_of(const mirror::SourceName& source) override {
    return target_of(source.schema, sink_settings_.table_or(source.table));
  }
  // The sink no longer writes the table if `schema` has changed. MissedStarts reports that, unless the operator has moved the table too.
  [[nodiscard]] bool was_moved(const TargetName& target) final { return target_of(target.schema, target.table) != target; }
  void flush() final { session_.flush(); }
  void apply_untracked(const Record& record, std::string_view topic, AppliedChanges& applied, bool optimistic) final {
    session_.apply(record, topic, applied, optimistic);
  }
  [[nodiscard]] bool is_record_fault(const ConnectorError& error) const final { return session_.is_record_fault(error); }
  [[nodiscard]] Outcome rejection(const OutcomeError& error) const final { return RecordError(record_error_, error.what()).outcome(); }
  [[nodiscard]] std::string untracked_owner(const TargetName& target, const cdc::TableInfo& info, std::optional<std::string_view> database,
                                            bool is_new) final;

 private:
  Session& session_;
  const std::string record_error_;
  const SinkSettings& sink_settings_;
  std::optional<Session::Rows> debezium_writers_;
};

}  // namespace sluice::sql
