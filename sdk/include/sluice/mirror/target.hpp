// SPDX-License-Identifier: Apache-2.0
// What the mirror engine needs from a database. <sluice/mirror/table_target.hpp> is a smaller interface, from which the SDK derives this
// one.
#pragma once

#include <exception>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/change/table_info.hpp>
#include <sluice/mirror/bulk_operation.hpp>
#include <sluice/mirror/row_change.hpp>
#include <sluice/mirror/tracked_table.hpp>
#include <sluice/outcome.hpp>

namespace sluice {
struct BlockRows;
}

namespace sluice::mirror {

// The code of an error that holds a table whose existing rows have lost values. The table then needs a snapshot.
inline constexpr std::string_view kValuesLost = "mirror.values_lost";

// The result of `remove` in a target that does not implement it.
inline constexpr const char* kCannotRemove = "the sink cannot drop tables";

// Thrown by a target without transactional DDL, if it must alter a table that earlier records of the transaction have used. The caller
// rolls back, commits those records alone, and goes on.
struct CommitFirst : std::exception {};

// What the name of a target table may depend on.
struct SourceName {
  std::string_view stream = {};
  std::string_view topic = {};
  std::string_view database = {};
  std::string_view schema = {};  // empty for MySQL's configured database
  std::string_view table = {};
};

struct TargetState {
  std::string identity;  // changes when the table is dropped and created again; empty if it does not exist
  std::string revision;  // changes with the table's columns and keys

  friend bool operator==(const TargetState&, const TargetState&) = default;
};

// A column whose target lacks its PostgreSQL type or collation.
struct LostType {
  const TrackedColumn* column = nullptr;
  bool is_curable = false;  // the operator could create that type or collation at the target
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
  const TrackedTable* table = nullptr;
  bool merges = false;         // the target does have other source tables
  bool has_column_ids = true;  // otherwise the ids of `after` are positions
  // The values that existing rows have in some columns of `after`, by their source names. May be null. A target that adds such a column
  // with its value removes the entry. The engine assigns the others with write_bulk.
  std::vector<cdc::ColumnValue>* initial_values = nullptr;
  bool keeps_rows = false;           // the snapshot of `refills` may lack old rows, so a change that would discard any must fail instead
  std::string_view definition = {};  // of cdc::TableInfo
};

// Every function runs in the Store's transaction, after the buffered rows have been written.
class Target {
 public:
  virtual ~Target() = default;

  // Runs after the Store has begun a transaction.
  virtual void start_attempt() {}
  // Runs before each record.
  virtual void next_record() {}
  // Runs for each event of the table, also if it is queued or skipped.
  virtual void note_event(const TargetName& /*target*/) {}
  // Runs after each commit, outside a transaction.
  virtual void committed() {}
  // Makes the current transaction give up quickly on a locked table.
  virtual void shorten_lock_waits() {}
  // Raises the errors that would otherwise wait for the commit.
  virtual void check_deferred_constraints() {}
  // Whether the error concerns only the table that was being written, so that the other tables can go on.
  [[nodiscard]] virtual bool is_table_fault(const OutcomeError& error) const = 0;

  // A cure for such an error. Unless it is empty, it replaces the hint.
  [[nodiscard]] virtual std::string cure(const OutcomeError& /*error*/) const { return ""; }

  // Accepts any name; inspect rejects the bad ones.
  [[nodiscard]] virtual TargetName name_of(const SourceName& source) = 0;
  // Also discards cached definitions that are out of date.
  [[nodiscard]] virtual TargetState inspect(const TargetName& target) = 0;
  [[nodiscard]] virtual bool is_empty(const TargetName& target) = 0;
  // Whether the reload that begins at this offset must leave the table's rows in place until it ends.
  [[nodiscard]] virtual bool needs_staging(const TargetName& target, std::uint64_t /*offset*/) { return !is_empty(target); }
  // Throws ConfigError if writing the target would change the source database.
  virtual void check_is_not_source(const TargetName& /*target*/, const cdc::TableInfo& /*info*/) {}
  // Whether the table was complete before the engine began to track it.
  [[nodiscard]] virtual bool was_loaded(const TrackedTable& /*table*/) { return false; }
  // Whether a transaction that has not committed yet has renamed the table.
  [[nodiscard]] virtual bool was_moved(const TargetName& /*target*/) { return false; }
  // Runs for each `schema` and `gone` marker, also of a table that the engine does not know.
  virtual void note_marker(const cdc::TableInfo& /*info*/, cdc::Marker::Kind /*kind*/, const std::vector<TrackedColumn>& /*columns*/) {}
  // The table keeps its rows through a truncate event or the start of a snapshot.
  virtual void note_ignored_truncate(const TrackedTable& /*table*/, std::uint64_t /*offset*/) {}
  // The engine has just set TrackedTable::incomplete to kMissedBulkChange.
  virtual void note_missed_change(const TrackedTable& /*table*/) {}
  // The source has dropped or renamed the table, and its target is no longer written.
  virtual void note_abandoned(const TrackedTable& /*table*/) {}

  // Creates or alters the target so that it stores every value of `after` exactly, or throws an error that names the needed migration.
  // Returns why existing rows now lack values, or an empty text.
  [[nodiscard]] virtual std::string follow(const SchemaChange& change) = 0;
  // Returns those of the source's generated columns that the target does not compute. The events lack them all. Runs after follow, in
  // each transaction that writes such a table.
  [[nodiscard]] virtual std::vector<std::string> missing_generated(const TargetName& /*target*/, std::vector<std::string> names) {
    return names;
  }
  // Returns a text that changes with the expression of a generated column. It is empty if the target does not compute the column.
  [[nodiscard]] virtual std::string expression_version(const TargetName& /*target*/, const std::string& /*column*/) { return ""; }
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
    bool atomic = false;      // readers must not see the change before the commit
    bool may_repeat = false;  // restore_key will remove repeated rows, so these may be committed before the Store
  };
  // Writes or buffers one change. `change.schema` and `change.table` are those of `target`.
  virtual void write(const TargetName& target, RowChange& change, WriteOptions options) = 0;
  // Like write, for a block of snapshot rows. `first` is the change of the first row, with one value for each of the block's columns.
  // Returns false if it has written only that change.
  [[nodiscard]] virtual bool write_block(const TargetName& target, RowChange& first, const BlockRows& /*rows*/, WriteOptions options) {
    write(target, first, options);
    return false;
  }
  // Whether the last call of follow gave an empty table its key. True needs a target whose DDL and rows commit together with the Store.
  [[nodiscard]] virtual bool can_defer_keys() const { return false; }
  // Drops the key that follow has created, before the table's first block. Returns false if the key stays. Until restore_key, the table
  // gets only inserts.
  [[nodiscard]] virtual bool defer_key(const TrackedTable& /*table*/) { return false; }
  // Builds the key. A source can repeat rows after a crash, so it keeps one of several identical rows, and throws for other duplicates.
  // With `discards_rows`, it empties the table first.
  virtual void restore_key(const TrackedTable& /*table*/, bool /*discards_rows*/) {}
  // Applies the operation after the buffered changes. With `options.staging`, only the changed table is a staging table. Returns false if
  // the target cannot select the rows exactly; the table then needs a snapshot.
  [[nodiscard]] virtual bool write_bulk(const BulkOperation& /*operation*/, WriteOptions /*options*/) { return false; }
  // Writes the buffered changes and waits for the results.
  virtual void flush() = 0;

  // Records without a table header, such as Debezium's, are not held. One that the target rejects is dead-lettered.
  // Writes or buffers such a record, and advances `applied`. `topic` is stream/topic.
  virtual void apply_untracked(const Record& record, std::string_view topic, AppliedChanges& applied, bool optimistic) = 0;
  // Whether a record of the transaction caused this error. A RecordError is always a record's fault.
  [[nodiscard]] virtual bool is_record_fault(const ConnectorError& /*error*/) const { return false; }
  // The reason for the dead letter.
  [[nodiscard]] virtual Outcome rejection(const OutcomeError& error) const { return error.outcome(); }
  // Names another source table whose untracked records go to the target. Empty if there is none. `is_new`: the target has no owner yet.
  [[nodiscard]] virtual std::string untracked_owner(const TargetName& /*target*/, const cdc::TableInfo& /*info*/,
                                                    std::optional<std::string_view> /*database*/, bool /*is_new*/) {
    return "";
  }
  // Whether a target without an owner has rows that the sink has not written for this source table.
  [[nodiscard]] virtual bool has_foreign_rows(const TargetName& target, const cdc::TableInfo& /*info*/) {
    return !inspect(target).identity.empty() && !is_empty(target);
  }
  // Runs after follow, for the columns with a user-defined type or a collation. Removes those that the target has kept.
  virtual void review_types(const TargetName& /*target*/, std::vector<LostType>& lost) {
    std::erase_if(lost, [](const LostType& each) { return !each.column->details.labels.empty(); });
  }
  // Calls of inspect follow for these tables, so the target may read them together.
  virtual void expect_inspections(const std::vector<TargetName>& /*targets*/) {}

  // These three run after follow, for a table with TrackedTable::derived. The first returns the derived columns that the target lacks.
  // NOLINTNEXTLINE(performance-unnecessary-value-param): an override filters the list
  [[nodiscard]] virtual std::vector<std::string> missing_derived(const TargetName& /*target*/, std::vector<std::string> /*names*/) {
    return {};
  }
  // The next row is the first with these derived columns. The target may have them already, or add them when it writes the row.
  virtual void add_derived(const TrackedTable& /*table*/, const std::vector<TrackedColumn>& /*columns*/) {}
  // Whether an upsert removes the values of the fields that it lacks.
  [[nodiscard]] virtual bool replaces_rows(const TargetName& /*target*/) { return false; }

  // These two run for an existing table whose source table was renamed over that of `successor`, which is empty if it is unknown.
  [[nodiscard]] virtual bool has_more_rows(const TargetName& /*target*/, std::uint64_t /*count*/) { return true; }
  // Drops the table, or returns why it stays, such as a view that reads it.
  [[nodiscard]] virtual std::string remove(const TargetName& /*target*/, const TargetName& /*successor*/) { return kCannotRemove; }
};

// The name of a target's staging table, in the target's schema.
[[nodiscard]] std::string staging_table(const TargetName& target);
// The Store's key for a source table that does not own its target. An owner's key is the target's label.
[[nodiscard]] std::string separate_key(const TargetName& target, const cdc::TableInfo& info);

}  // namespace sluice::mirror
