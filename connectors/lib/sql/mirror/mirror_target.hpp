// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <exception>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/cdc/table_info.hpp"
#include "connectors/lib/sql/mirror/tracked_table.hpp"
#include "connectors/lib/sql/record_decoder.hpp"

namespace sluice::sql {

inline constexpr std::string_view kTablesTable = "sluice_tables";
inline constexpr std::string_view kHeldTable = "sluice_held";
// The code of an error that holds a table whose existing rows have lost values. The table then needs a snapshot.
inline constexpr std::string_view kValuesLost = "mirror.values_lost";

// Thrown by a target without transactional DDL, if it must alter a table that earlier records of the transaction have used. The caller
// rolls back, commits those records alone, and goes on.
struct CommitFirst : std::exception {};

struct TargetState {
  std::string identity;  // changes when the table is dropped and created again; empty if it does not exist
  std::string revision;  // changes with the table's columns and keys
};

// A change of the source table's definition, or a target table that must be compared with it again.
struct SchemaChange {
  const TargetName& target;
  const std::vector<TrackedColumn>& before;  // empty if unknown; `number` is 0 where it is no longer valid
  std::vector<TrackedColumn>& after;         // follow() sets `number`
  bool refills = false;                      // a snapshot follows, so values and rows may be discarded
  bool shared = false;                       // other source tables write the same target, so nothing may be dropped
  // For a target without transactional DDL, which sees a change again if the transaction is repeated.
  std::string_view revision = {};  // the target's, as of `before`
  bool had_snapshot = false;       // a table that is created now lacks rows
};

// What mirroring needs from a database. Every function runs in the session's transaction, after the buffered rows have been written.
class MirrorTarget {
 public:
  virtual ~MirrorTarget() = default;

  // Creates kTablesTable and kHeldTable if they are missing. Returns false if the user may not create or write them. Runs outside a
  // transaction.
  [[nodiscard]] virtual bool prepare_tracking() = 0;
  // An expression for these bytes, and one that gives a column's bytes as hexadecimal digits.
  [[nodiscard]] virtual std::string bytes_literal(std::string_view bytes) const = 0;
  [[nodiscard]] virtual std::string hex_of(std::string_view column) const = 0;
  // The most bytes that these expressions can carry.
  [[nodiscard]] virtual std::size_t bytes_max() const { return SIZE_MAX; }
  // Runs before each record.
  virtual void next_record() {}
  // Runs after each commit, outside a transaction.
  virtual void committed() {}
  // Makes the current transaction give up quickly on a locked table.
  virtual void shorten_lock_waits() = 0;
  // Raises the errors that would otherwise wait for the commit.
  virtual void check_deferred_constraints() = 0;
  // Whether the error concerns only the table that was being written, so that the other tables can go on.
  [[nodiscard]] virtual bool is_table_fault(const OutcomeError& error) const = 0;

  // A cure for such an error. Unless it is empty, it replaces the hint.
  [[nodiscard]] virtual std::string cure(const OutcomeError& /*error*/) const { return ""; }

  // `table` is the configured table, or else the event's. Accepts any name; inspect rejects the bad ones.
  [[nodiscard]] virtual TargetName target_of(std::string_view schema, std::string_view table) = 0;
  // Also discards cached definitions that are out of date.
  [[nodiscard]] virtual TargetState inspect(const TargetName& target) = 0;
  [[nodiscard]] virtual bool is_empty(const TargetName& target) = 0;
  // Throws ConfigError if writing the target would change the source database.
  virtual void check_is_not_source(const TargetName& target, const cdc::TableInfo& info) = 0;

  // Creates or alters the target so that it stores every value of `after` exactly, or throws an error that names the needed migration.
  // Returns why existing rows now lack values, or an empty text.
  [[nodiscard]] virtual std::string follow(const SchemaChange& change) = 0;
  // `from` exists and `to` does not.
  virtual void rename(const TargetName& from, const TargetName& to) = 0;

  // Creates an empty staging table for the target, in place of any earlier one.
  virtual void begin_staging(const TrackedTable& table) = 0;
  // Makes the target's rows equal to the staged ones, and drops the staging table.
  virtual void finish_staging(const TrackedTable& table) = 0;
  virtual void drop_staging(const TargetName& target) = 0;

  struct WriteOptions {
    bool staging = false;  // write the target's staging table
    // A failure repeats the transaction without this option. A row that should be new may be inserted without a conflict clause, and
    // changes may be combined.
    bool optimistic = false;
    bool atomic = false;  // readers must not see the change before the commit
  };
  // Writes or buffers one change. `change.schema` and `change.table` are those of `target`.
  virtual void write(const TargetName& target, RowChange& change, WriteOptions options) = 0;
};

// The name of a target's staging table, in the target's schema.
[[nodiscard]] std::string staging_table(const TargetName& target);

}  // namespace sluice::sql
