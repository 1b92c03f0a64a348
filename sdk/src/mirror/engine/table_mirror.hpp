// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>

#include <sluice/change/working_table.hpp>
#include <sluice/mirror/engine.hpp>

#include "bulk_plan.hpp"
#include "derived_columns.hpp"
#include "loss_log.hpp"
#include "record_queues.hpp"
#include "row_counter.hpp"
#include "table_store.hpp"
#include "uncommitted_effects.hpp"

namespace sluice::mirror {

// The headers of an event, decoded.
struct EventSource {
  cdc::TableInfo info;
  std::vector<TrackedColumn> columns;  // with ids by position unless info.has_column_ids
};

struct BulkEvent {
  std::optional<cdc::BulkChange> change;  // absent if it was too large, or has passed a transform
  std::string_view source_columns;
  std::string id;
  std::uint64_t offset = 0;
  bool was_queued = false;
};

// The block whose first row is the current event.
struct OfferedBlock {
  const BlockRows* rows = nullptr;                  // null for an ordinary record
  std::optional<ChangePosition> last_written = {};  // set if all rows were written
};

// Applies events to target tables within one transaction, and keeps their TrackedTable in step.
class TableMirror {
 public:
  TableMirror(Target& target, const EngineOptions& options, TableStore& tables, RecordQueues& queues, LossLog& losses, RowCounter& counter,
              bool optimistic)
      : target_(target), options_(options), tables_(tables), queues_(queues), losses_(losses), counter_(counter), optimistic_(optimistic) {}

  // Whether a snapshot replaces the target's rows. If not, no event may be skipped in favour of one.
  [[nodiscard]] bool replaces(const cdc::TableInfo& info) const { return options_.apply_truncates && info.markers; }
  // Handles the truncate event that begins a snapshot. `previous` is the table before this event took it over.
  void begin(TrackedTable& table, const TrackedTable& previous, const EventSource& source, std::uint64_t offset);
  void end(TrackedTable& table, const EventSource& source);
  // Handles the marker of a snapshot whose rows follow as ordinary upserts. The table keeps its other rows.
  void begin_merge(TrackedTable& table, const EventSource& source);
  // The source no longer captures the table.
  void release(TrackedTable& table);
  // The source has renamed the table over the one that `successor` mirrors. Drops the table's target, or sets TrackedTable::left_over.
  // Returns whether it has dropped it.
  bool remove_replaced(TrackedTable& table, const TargetName& successor);
  // Like remove_replaced, for a marker with cdc::kVacatedHeader.
  void remove_vacated(TrackedTable& table, cdc::Vacancy vacancy);
  // The events of this name are skipped in favour of the table's later name.
  void skip_name(const TrackedTable& table);
  // The table is held, and the event goes to its queue.
  void note_queued(const TrackedTable& table, const BulkEvent& event);
  // `change` is null for a schema marker.
  void apply(TrackedTable& table, const EventSource& source, RowChange* change, OfferedBlock& block);
  void apply_bulk(TrackedTable& table, const EventSource& source, BulkEvent event);

 private:
  enum class Refill : std::uint8_t { kNone, kReplace, kMerge };  // the snapshot that follows a change of the columns

  void take_over_old_name(TrackedTable& table, bool was_swapped);
  void release_old_name(const TrackedTable& table, bool was_swapped);
  // The rest of remove_replaced, for a target that exists with this identity.
  bool remove_copy(TrackedTable& table, const std::string& identity, const TargetName& successor);
  [[nodiscard]] bool has_moved(const TrackedTable& old, const TrackedTable& table);
  // Whether another source table has the same target.
  [[nodiscard]] bool merges(const TrackedTable& table);
  void note_phase(TrackedTable& table, const cdc::TableInfo& info);
  // Returns false if the target may now differ from its source.
  [[nodiscard]] bool write_bulk(TrackedTable& table, const EventSource& source, BulkEvent event);
  void follow(TrackedTable& table, const EventSource& source, Refill refill, std::vector<cdc::ColumnValue>* initial_values = nullptr);
  void follow_columns(TrackedTable& table, const EventSource& source, Refill refill, std::vector<cdc::ColumnValue>* initial_values);
  void stop_staging(TrackedTable& table);
  // Keeps TrackedTable::rows_max true to a change, which stands for `rows` like it.
  void count_rows(TrackedTable& table, const cdc::TableInfo& info, const RowChange& change, bool staging, std::int64_t rows = 1);
  void write(TrackedTable& table, const cdc::TableInfo& info, RowChange& change, bool staging);
  void write_block(TrackedTable& table, const cdc::TableInfo& info, RowChange& first, OfferedBlock& block, bool staging);
  // Call before anything but a snapshot row changes the table.
  void require_key(TrackedTable& table, bool discards_rows = false);

  Target& target_;
  UncommittedEffects* const uncommitted_ = dynamic_cast<UncommittedEffects*>(&target_);  // may be null
  const EngineOptions& options_;
  TableStore& tables_;
  RecordQueues& queues_;
  LossLog& losses_;
  RowCounter& counter_;
  const bool optimistic_;
  BulkPlanner bulk_planner_{tables_};
  DerivedColumns derived_{target_};
  std::set<const TrackedTable*> counted_;  // the tables that have counted this commit
  std::map<const TrackedTable*, const EventSource*> followed_;
};

}  // namespace sluice::mirror
