// SPDX-License-Identifier: Apache-2.0
// The interface of a database that mirrors tables. <sluice/mirror/mirror.hpp> drives it, and docs/reference/sdk.md introduces it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/change/table_schema.hpp>
#include <sluice/mirror/target.hpp>
#include <sluice/name_template.hpp>
#include <sluice/values/storage.hpp>

namespace sluice::mirror {

// What a failure or a crash leaves of the operations since the last commit.
enum class Atomicity : std::uint8_t {
  kNone,         // any of them; the engine repeats them all, in order
  kTransaction,  // none: rows, definitions and state commit together
  // Row operations are buffered across commits until `sync`, which stores each table's rows with their offsets. The target skips the
  // operations that a table has, and finds old rows itself. Definitions and state change at once. The sink has one worker.
  kPerTable,
};

struct Table {
  std::string name = {};
  std::vector<TableColumn> columns = {};  // empty if the events do not describe them
  std::string staging_for = {};           // the table that this one will replace; empty for an ordinary table
  bool redefines = false;                 // that table cannot be altered to these columns and key, so publish will redefine it
  bool native_types = false;              // the table was new or empty when a sink with MirrorOptions::native_types first saw it
  // With `redefines`: the columns that the replaced table got from its source. Empty if they are unknown.
  std::vector<std::string> former_columns = {};
  std::string definition = {};  // of cdc::TableInfo; only in `create` and `check_definition`, and not for a staging table

  [[nodiscard]] const std::string& live_name() const { return staging_for.empty() ? name : staging_for; }
};

// A column whose values the engine decodes for the target.
//
// A value that does not fit keeps its text in the string column values::original_column(name). The engine adds, renames and drops that
// column with `alter`, and lists it in the table for `alter`, `write`, `read` and `publish`. Rows and matches have it as an ordinary field,
// which is null if the value fits. A target without fixed columns should omit that null in a put, and remove the field in an update.
struct StoredColumn {
  std::string name = {};
  values::Storage storage = {};
  bool has_originals = false;  // the column of originals exists, or needs no definition
  bool must_fit = false;       // the stored value identifies the row, so a value that does not fit holds the table
};

// A table that exists.
struct TableFacts {
  std::string identity = "table";                        // if it can, it changes when the table is dropped and created again
  std::optional<std::vector<std::string>> columns = {};  // absent if the table accepts any field
  std::optional<std::vector<std::string>> key = {};      // absent if the table has no fixed key
  bool key_may_be_longer = false;                        // any part of `key` can serve as the source's key
  bool adds_columns = false;                             // a write adds the columns that it needs, and a put replaces the whole row
};

struct ColumnChange {
  enum class Kind : std::uint8_t { kAdd, kDrop, kRename, kRetype };
  Kind kind = Kind::kAdd;
  TableColumn before = {};  // unless it is added
  TableColumn after = {};   // unless it is dropped
};

// One operation on one row. Its views are valid during the call.
struct RowOperation {
  enum class Kind : std::uint8_t {
    kPut,     // store `values` as the whole row, in place of any row with that key
    kUpdate,  // set `values` and keep the other columns; do nothing if the row is missing
    kDelete,
    kClear,  // delete every row
  };
  Kind kind = Kind::kPut;
  std::span<const Field> key = {};
  // Replaces `key` in a table without one. In a put it is a new id, which is the same on every attempt. Otherwise `read` has given it.
  std::string_view row_id = {};
  std::span<const Field> values = {};  // include the key columns
  bool must_exist = false;             // if the row is missing, call report_incomplete

  // With Atomicity::kPerTable, an update may change the key, and there is no `row_id`.
  bool key_is_whole_row = false;  // the table has no key, so `key` is the old row, and one such row changes
  Batch::Location location = {};
  std::uint64_t offset = 0;  // several operations can have the same

  const RowChange* change = nullptr;  // the event, with details such as how its values are encoded
};

struct RowQuery {
  // If not empty, selects the rows that have all the values of any of these. A null matches a null, and a missing field.
  std::span<const std::vector<Field>> matches = {};
  bool matches_key = false;      // each of them is a key
  std::string_view cursor = {};  // from the previous call; empty at the start
  std::size_t limit = 1;
};

struct StoredRow {
  std::string id = {};  // needed only in a table without a key
  // A JSON object that a put would store unchanged. Its values are spelled as in the events, but a decoded list may be a JSON array.
  std::string values = {};
};

struct RowPage {
  std::vector<StoredRow> rows = {};
  std::string cursor = {};  // empty if no row follows
};

// What an earlier version of the sink knew about a partition.
struct Predecessor {
  struct Problem {
    std::string table = {};  // schema.table at the source
    std::string code = {};
    std::string text = {};
    std::int64_t found_us = 0;
  };
  // A table whose columns it has traced, so that a rename right after the upgrade is followed.
  struct TracedTable {
    std::string table = {};
    std::string target = {};
    std::string source_id = {};               // origin/id of cdc::TableInfo
    std::vector<TrackedColumn> columns = {};  // only their ids and names
  };
  AppliedChanges applied = {};           // covers only events that the target has
  std::vector<std::string> tables = {};  // that it has mirrored, as schema.table
  std::vector<Problem> problems = {};
  std::vector<TracedTable> traced = {};
};

// Errors decide what happens next:
//   RecordError, TransientError   concern one table. The engine holds that table, retries it, and goes on with the others.
//   any other                     stops the write, which the daemon retries.
//
// Without transactions, a crash can repeat the last call of create, alter, rename, publish, drop or remove, also if it was half done.
// Functions that read, or change a definition, are called with nothing buffered. One thread at a time.
class TableTarget {
 public:
  virtual ~TableTarget() = default;

  [[nodiscard]] virtual Atomicity atomicity() const { return Atomicity::kNone; }
  [[nodiscard]] virtual std::string name_of(const SourceName& source) = 0;
  // The name of the table that collects a reload. It must not be the target of any source table.
  [[nodiscard]] virtual std::string staging_name(const std::string& table) { return staging_table({.table = table}); }

  [[nodiscard]] virtual std::optional<TableFacts> inspect(const std::string& table) = 0;
  virtual void create(const Table& table) = 0;
  // A snapshot follows into an existing table, which may have been created with another `definition`.
  virtual void check_definition(const Table& /*table*/) {}
  // `table` is the definition before the change. If only a new table can have the change, throw an error with the code kValuesLost.
  virtual void alter(const Table& table, const ColumnChange& change) = 0;
  // `to` does not exist, unless the call is repeated.
  virtual void rename(const Table& from, const std::string& to) = 0;
  // Makes the rows of `staging.staging_for` equal to those of `staging`. Readers must never miss a row that both have. With `redefines`,
  // the table also takes the columns and key of `staging`. Leaves `staging` unchanged, or removes it.
  virtual void publish(const Table& staging, bool redefines) = 0;
  // Called only for a staging table, which may be missing.
  virtual void drop(const Table& staging) = 0;

  // The columns whose fields get Field::typed. It is called often, also with operations buffered, and for a table that may be missing.
  [[nodiscard]] virtual std::vector<StoredColumn> stored_columns(const Table& /*table*/) { return {}; }
  // May buffer the operation. Operations on one row take effect in order.
  virtual void write(const Table& table, const RowOperation& operation) = 0;
  // Puts all rows of a snapshot's block, or returns false and does nothing. `first` is the put of the first row, without Field::typed, and
  // has a value for each of the block's columns. The target must decline a value that does not fit. Needs Atomicity::kPerTable.
  [[nodiscard]] virtual bool write_block(const Table& /*table*/, const RowOperation& /*first*/, const BlockRows& /*rows*/) { return false; }
  // Writes the buffered operations, and throws if one is rejected. Without transactions, they are durable when it returns.
  virtual void flush() {}
  // Sees every flushed operation. A page may have fewer rows than the limit, but is empty only at the end.
  [[nodiscard]] virtual RowPage read(const Table& table, const RowQuery& query) = 0;

  // Stores the engine's state, which is UTF-8 text under keys of up to 400 bytes. Most values are small, and a few reach some megabytes.
  // Without transactions, each write is atomic and durable. No value deletes the key.
  [[nodiscard]] virtual std::optional<std::string> read_state(const std::string& key) = 0;
  virtual void write_state(const std::string& key, const std::optional<std::string>& value) = 0;

  // With transactions, `begin` excludes every other writer of the state. An idle mirror begins about every ten seconds.
  virtual void begin() {}
  virtual void commit() {}
  // Discards the buffered operations. May be called outside a transaction.
  virtual void rollback() {}
  // Atomicity::kPerTable: makes the committed operations durable.
  virtual void sync() {}

  // Asked for a partition that the engine has no state for.
  [[nodiscard]] virtual std::optional<Predecessor> predecessor(const Assignment& /*partition*/) { return std::nullopt; }

  // These two run for an existing table after the source has renamed it over another. The first reads the rows by default.
  [[nodiscard]] virtual bool has_more_rows(const Table& table, std::uint64_t count);
  // Drops the table, or returns why it stays, such as a view that reads it. A RecordError or TransientError also makes it stay.
  [[nodiscard]] virtual std::string remove(const Table& /*table*/) { return kCannotRemove; }

  // Marks the table as different from its source, until its next snapshot. Call it in write, flush or sync.
  void report_incomplete(std::string table, std::string reason) { reports_.emplace_back(std::move(table), std::move(reason)); }
  // For the engine.
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> take_reports() { return std::exchange(reports_, {}); }

 private:
  std::vector<std::pair<std::string, std::string>> reports_;
};

// Requires a name template that gives all events of a table the same name. Throws ConfigError.
void validate_table_template(const std::string& pointer, std::string_view pattern);
// Renders such a template. Throws RecordError like NameTemplate::render.
[[nodiscard]] std::string render_table_name(NameTemplate& pattern, const SourceName& source, std::string_view forbidden = {});
// Appends the fields as a JSON object.
void append_json_object(std::span<const Field> fields, std::string& out);

}  // namespace sluice::mirror
