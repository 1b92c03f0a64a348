// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <sluice/mirror/engine.hpp>
#include <sluice/mirror/untracked.hpp>
#include <sluice/sink.hpp>

#include "connectors/lib/rows/describer.hpp"
#include "connectors/lib/sql/mirror/missed_starts.hpp"
#include "connectors/lib/sql/mirror/order_notes.hpp"
#include "connectors/lib/sql/mirror/sql_store.hpp"
#include "connectors/lib/sql/retry_order.hpp"

namespace sluice::sql {

// Runs the mirror engine on a session, and upgrades the tracking rows of earlier releases.
// A function that throws leaves the session unusable. One thread at a time.
class Mirror {
 public:
  Mirror(const Dialect& dialect, const SinkSettings& settings, const Context& context, RetryOrder& order);

  // Prepares the tracking tables and shows the stored state of the partitions' tables. Call before their offset rows are created.
  void assign(Session& sql, std::span<const Assignment> parts);
  // Whether write must handle these records.
  [[nodiscard]] bool accepts(const Batch& batch, std::uint32_t begin, std::uint32_t end);

  // These four are like those of the engine. The session is in a transaction that has done nothing yet.
  [[nodiscard]] std::optional<Outcome> write(Session& sql, OffsetRow& offsets, const Batch& batch, std::uint32_t begin, std::uint32_t end);
  [[nodiscard]] std::uint64_t write_blocks(Session& sql, OffsetRow& offsets, const BlockBatch& batch);
  [[nodiscard]] bool retry(Session& sql, const std::string& key);
  void check_targets(Session& sql);

  // These three are like those of the engine, and so is the use of Engine::append_blocks between them.
  void begin_blocks(Session& sql, OffsetRow& offsets, const BlockBatch& batch);
  void commit_blocks();
  void discard_blocks();

  [[nodiscard]] bool takes_block(const BlockRows& rows) const { return is_stored_ && mirror::Engine::takes_block(rows); }
  [[nodiscard]] mirror::Engine& engine() { return engine_; }

  // These two run outside a transaction, if the function before them returns true.
  [[nodiscard]] bool has_missed_start(const Batch& batch) const { return is_stored_ && missed_starts_.concerns(batch); }
  void observe(Session& sql, const Batch& batch);
  [[nodiscard]] bool has_acknowledgements() const { return is_stored_ && acknowledgements() != followed_acknowledgements_; }
  void follow_acknowledgements(Session& sql);

  // The session calls these two. `decode` is like RecordDecoder::decode, and adds the engine's rules for events without a table header.
  // It throws ConfigError if two databases would share a target table.
  void start_transaction(Session& sql);
  [[nodiscard]] RowChange* decode(Session& sql, RecordDecoder& decoder, const Record& record, std::string_view topic,
                                  AppliedChanges& applied);
  // RetryOrder::admit_row, if the sink orders its rows.
  [[nodiscard]] bool admit(const Record& record, const RowChange& change, std::span<const std::string> key) {
    return !order_.concerns(record) || !orders_rows() || order_.admit_row(record, change, key);
  }
  // Whether the sink writes plain rows by their keys, and their dead letters can be retried.
  [[nodiscard]] bool orders_rows() const;
  // For a transaction that does not go through write.
  [[nodiscard]] mirror::UntrackedEvents& untracked() { return untracked_; }
  [[nodiscard]] mirror::Marks& marks() { return tracking_.marks; }
  [[nodiscard]] OrderStore* order_store() { return is_stored_ ? &order_notes_ : nullptr; }

 private:
  using Acknowledgements = std::pair<std::int64_t, std::int64_t>;
  struct DerivedState {
    TrackedTable table;
    bool is_saved = false;  // by this transaction
  };

  Tracking& use(Session& sql);
  [[nodiscard]] Acknowledgements acknowledgements() const;
  // Adds the marks for the warnings that earlier releases stored in other rows.
  void adopt_warnings(SqlStore& store);
  // The caller stores the result, because the row's warnings have become marks.
  [[nodiscard]] SourceRow lock_source(const std::string& name);
  void note_source(Session& sql, const Record& record, const RowChange& change);
  // Gives the row a null for each derived column whose input is gone.
  void complete_derived(RowChange& change);
  void check_order(const Record& record, const RowChange& change);
  // Records this job in its rows from release 0.2.0. `applied` has the job's source positions by topic.
  void adopt_tables(SqlStore& store, const std::map<std::string, std::string>& applied);
  // Copies each MySQL table's publication to the rows that release 0.2.0 wrote for the same database.
  void share_publications(SqlStore& store);
  // Returns the partition's open queue.
  const std::string& prepare_blocks(Session& sql, SqlStore& store, const BlockBatch& batch);
  void begin_write(const std::string& queue);
  void end_write(SqlStore& store, const std::string& queue);
  [[nodiscard]] std::string choose_queue(const Assignment& part, const OffsetHistory& history);

  const Dialect& dialect_;
  const SinkSettings& settings_;
  const Context& context_;
  RetryOrder& order_;
  Tracking tracking_{dialect_, context_, settings_.apply_truncates};
  std::optional<SqlStore> open_store_;  // from begin_blocks on
  std::string open_store_queue_;
  mirror::Engine engine_;
  mirror::UntrackedEvents untracked_;
  rows::Describer describer_;
  MissedStarts missed_starts_{tracking_, settings_};
  TrackedOrderNotes order_notes_{tracking_};
  std::set<std::string> topics_;                 // those that were assigned
  std::map<std::string, SourceRow> sources_;     // those that this transaction has read
  std::map<std::string, DerivedState> derived_;  // likewise
  mirror::DerivedFields derived_fields_;
  std::set<std::string> unordered_;  // the source tables that check_order has marked in this transaction
  Acknowledgements followed_acknowledgements_;
  std::map<std::string, std::string> open_queues_;  // by partition_name
  std::set<std::string> unfinished_writes_;         // by open queue
  std::set<std::string> shared_publications_;       // each after its origin
  std::vector<TrackedTable> unshared_;              // committed tables whose publications are new
  bool is_stored_ = false;
};

}  // namespace sluice::sql
