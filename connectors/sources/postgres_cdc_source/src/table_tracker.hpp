// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>

#include "bulk_changes.hpp"
#include "catalog/catalog.hpp"
#include "connectors/lib/debezium/signals.hpp"

namespace sluice::postgres {

class VacatedNames;

inline constexpr std::size_t kQueuedKeysMax = 1000;

// A Relation message, which describes a table as it was when the following changes were written.
struct StreamedRelation {
  TableName name;
  bool full_identity = false;
  std::vector<SourceColumn> columns;
};

struct EnumColumn {
  std::size_t position = 0;  // in the layout
  bool nested = false;
  std::set<std::string, std::less<>> labels = {};  // those that the table's Shape covers
};

// How the rows of a StreamedRelation become events.
struct RowMapping {
  std::optional<TableLayout> layout;  // absent if the table is not captured
  std::vector<std::size_t> kept;      // the positions of the layout's columns in a row
  std::vector<EnumColumn> enums = {};
  bool withheld = false;   // an excluded column cannot be told from the others, so no row may be sent
  Defaults defaults = {};  // must precede the next change
};

// Keeps each table's Shape in step with the stream, and decides when a table needs a snapshot. It lasts for one connection.
//
// The catalog shows a table's present definition, and the stream may be far behind. An observation of the catalog therefore takes effect
// when the stream reaches the LSN at which it was made.
//
// VACUUM FULL costs a snapshot of a partitioned table, and of one that is published through FOR ALL TABLES or FOR TABLES IN SCHEMA, unless
// the source stays connected meanwhile, which usually avoids it.
class TableTracker {
 public:
  TableTracker(const CdcConfig& config, const Context& context, Connection& sql, Catalog& catalog, CdcState& state, EventWriter& events)
      : config_(config),
        context_(context),
        sql_(sql),
        catalog_(catalog),
        state_(state),
        events_(events),
        bulk_(config, sql, state, events) {}

  // Takes the connection's first observation. With `reloads`, consumers may have rows of the tables that are new to the state.
  void start(Observation first, bool reloads);
  // Observes the catalog, unless an earlier observation is still waiting for the stream.
  void check();
  [[nodiscard]] bool wants_check() const { return wants_check_ && !waiting_; }
  // Call between transactions.
  void advance();
  // The LSN at which `advance` has work, or 0.
  [[nodiscard]] std::uint64_t awaited_lsn() const { return waiting_ ? waiting_->visibility.horizon() : 0; }
  // Every migration before this LSN has been noticed.
  [[nodiscard]] std::uint64_t compared_lsn() const { return compared_lsn_; }

  // The server caches for each partition whether, and under which name, it is published, and misses changes to the partition's root.
  // Returns true once when the stream must be restarted to clear that cache. Call between transactions, before a snapshot can begin.
  [[nodiscard]] bool take_stream_restart();

  [[nodiscard]] RowMapping resolve(const StreamedRelation& relation, Transaction transaction);
  // The server has named the partition of the next change. Returns BulkChanges::NextChange::is_from_successor.
  [[nodiscard]] bool saw_partition(Oid table, Oid partition, Transaction transaction);
  // Sends the bulk changes that must precede a change, or schedules a snapshot instead.
  void precede(const BulkChanges::NextChange& next, RowMapping& mapping);
  void saw_labels(Oid table, const std::vector<EnumColumn>& columns, const Tuple& row);
  void saw_truncate(Oid table, Transaction transaction);

  // Schedules a snapshot, or reports the need for one if `snapshot` is off and the user has not `requested` it. With `drops`, mirrors
  // get none of the table's changes until it begins.
  void reread(Oid table, const std::string& reason, bool requested = false, bool drops = false);
  // Schedules the snapshots that the signal requests.
  void follow(const debezium::Signal& signal);
  // Schedules the interrupted snapshot of a table without a key again.
  void restart_keyless(Oid table);
  // Schedules a read of single rows.
  void reread_rows(Oid table, std::vector<Key> keys, bool requested = false);

  // The definition that the table's Shape was made from. Null until the stream has reached it.
  [[nodiscard]] std::shared_ptr<const TableDefinition> definition(Oid table) const;
  // The state must be stored up to this revision before the table's snapshot begins. It changes when the snapshot must start again.
  [[nodiscard]] std::uint64_t required_revision(Oid table) const;
  [[nodiscard]] const Observation& latest() const { return *latest_; }

 private:
  struct Facts {
    std::shared_ptr<const TableDefinition> definition;
    std::uint64_t valid_from = 0;     // an LSN
    std::uint32_t observed_xmin = 0;  // of the last observation that showed `definition`
    bool stayed_published = false;    // from the previous definition to `definition`
    std::uint64_t required_revision = 0;
    std::optional<Transaction> last_relation;
  };

  void receive(Observation observation);
  [[nodiscard]] const Observation& observe_after(Transaction transaction);
  // Replaces the observations that were made before the state had an exclusion.
  void observe_again();
  // `previous` is the observation before `from`, or null.
  void add_table(const std::shared_ptr<const TableDefinition>& table, const Observation& from, const Observation* previous);
  // Shows in the status that `debezium.drop_in` has left out a snapshot.
  void omit_snapshot(Oid table, std::string_view reason);
  void apply(const Observation& observation);
  void compare(const TableState& known, const std::shared_ptr<const TableDefinition>& table, const Observation& from);
  // Sets TableState::repeats if it applies. Call it after adopt() and reread(); `known` is the state before both.
  void mark_repeat(const TableState& known, const TableDefinition& table);
  [[nodiscard]] std::string unlogged_change(const TableState& known, const TableDefinition& observed);
  [[nodiscard]] std::vector<EnumColumn> enum_columns(Oid table, const Numbers& ids) const;
  void excuse_vacuums(const Facts& facts, TableDefinition& table);
  void adopt(const std::shared_ptr<const TableDefinition>& table, const Observation& from);
  void mark_gone(const TableName& name, cdc::Vacancy vacancy);
  // Sends the marker for TableState::vacated, if one is due.
  void release_former_name(Oid table, const VacatedNames& vacated);
  void release(const TableState& table, cdc::Vacancy vacancy);
  [[nodiscard]] std::optional<Numbers> identify_columns(const StreamedRelation& relation, Transaction transaction, Shape& shape);
  // Adds the attributes that the stream omits. Returns the latest observation's types, or null if that is older than the transaction.
  [[nodiscard]] std::shared_ptr<ColumnTypes> complete_columns(std::vector<SourceColumn>& columns, Oid table, Transaction transaction);
  [[nodiscard]] bool is_captured(const TableName& name, Transaction transaction);
  void keep_excluded(Oid table, const std::map<std::int64_t, std::string>& columns);
  // Makes a running snapshot resume from its cursor, because the chunks that it has read may have the rows of a lost partition.
  void discard_chunks(Oid table);
  // Schedules a snapshot with the latest definition, which begins once the stream has reached that.
  void reread_latest(Oid table, const std::string& reason);

  const CdcConfig& config_;
  const Context& context_;
  Connection& sql_;
  Catalog& catalog_;
  CdcState& state_;
  EventWriter& events_;
  BulkChanges bulk_;
  std::shared_ptr<const Observation> latest_;
  std::shared_ptr<const Observation> waiting_;
  std::vector<Transaction> inherited_;  // streamed by an earlier connection, and perhaps not visible yet
  std::map<Oid, Facts> facts_;
  std::set<Oid> stale_roots_;
  std::uint64_t compared_lsn_ = 0;
  std::size_t single_lookups_ = 0;  // since the latest observation
  bool wants_check_ = false;
  bool reloads_ = false;
  bool is_first_observation_ = false;  // of the capture, not of the connection
  bool announces_fork_ = false;
};

}  // namespace sluice::postgres
