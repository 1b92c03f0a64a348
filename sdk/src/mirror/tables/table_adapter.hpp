// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <string>

#include <sluice/mirror/untracked.hpp>

#include "../engine/derived_columns.hpp"
#include "../engine/uncommitted_effects.hpp"
#include "definitions.hpp"
#include "row_writer.hpp"

namespace sluice::mirror {

// The engine's Target, on top of a TableTarget.
class TableAdapter final : public Target, public UncommittedEffects {
 public:
  // `reads_topic` tells whether any worker of the sink reads a topic, written stream/topic.
  TableAdapter(Workspace& work, std::function<bool(const std::string&)> reads_topic)
      : work_(work), decoder_(work.options.record_error, work.context), reads_topic_(std::move(reads_topic)) {}

  void start_attempt() override;
  void next_record() override;
  void note_event(const TargetName& target) override { work_.note_use(target.table); }
  [[nodiscard]] bool is_table_fault(const OutcomeError& error) const override { return error.outcome().scope == OutcomeScope::kRecord; }

  [[nodiscard]] TargetName name_of(const SourceName& source) override { return {.table = work_.target.name_of(source)}; }
  [[nodiscard]] TargetState inspect(const TargetName& target) override;
  [[nodiscard]] bool is_empty(const TargetName& target) override { return work_.is_empty(work_.layouts.live(target.table)); }
  [[nodiscard]] bool needs_staging(const TargetName& target, std::uint64_t offset) override;
  [[nodiscard]] bool was_loaded(const TrackedTable& table) override;
  void note_marker(const cdc::TableInfo& info, cdc::Marker::Kind kind, const std::vector<TrackedColumn>& columns) override;
  void note_ignored_truncate(const TrackedTable& table, std::uint64_t offset) override { ignore_truncate(copy_of(table), offset); }
  void note_missed_change(const TrackedTable& table) override { work_.marks.add(Marks::incomplete(copy_of(table), table.incomplete)); }
  void note_abandoned(const TrackedTable& table) override;
  [[nodiscard]] bool has_foreign_rows(const TargetName& target, const cdc::TableInfo& info) override;

  [[nodiscard]] std::string follow(const SchemaChange& change) override;
  [[nodiscard]] std::vector<std::string> missing_generated(const TargetName& target, std::vector<std::string> names) override;
  void rename(const TargetName& from, const TargetName& to) override;
  [[nodiscard]] std::vector<std::string> missing_derived(const TargetName& target, std::vector<std::string> names) override;
  void add_derived(const TrackedTable& table, const std::vector<TrackedColumn>& columns) override;
  [[nodiscard]] bool replaces_rows(const TargetName& target) override;
  [[nodiscard]] bool has_more_rows(const TargetName& target, std::uint64_t count) override;
  [[nodiscard]] std::string remove(const TargetName& target, const TargetName& successor) override;
  [[nodiscard]] bool was_moved(const TargetName& target) override;
  void begin_staging(const TrackedTable& table) override { definitions_.begin_staging(table.target.table); }
  void finish_staging(const TrackedTable& table) override;
  void drop_staging(const TargetName& target) override;

  void write(const TargetName& target, RowChange& change, WriteOptions options) override;
  [[nodiscard]] bool write_block(const TargetName& target, RowChange& first, const BlockRows& rows, WriteOptions options) override;
  [[nodiscard]] bool write_bulk(const BulkOperation& operation, WriteOptions options) override;
  void flush() override { work_.flush(); }
  void apply_untracked(const Record& record, std::string_view topic, AppliedChanges& applied, bool optimistic) override;

  void note_skipped_name(const TrackedTable& table) override;
  void note_swap(const TrackedTable& table) override;
  void note_queued_cascade(const TrackedTable& table, const std::string& id) override;
  void check_reload(const TrackedTable& table) override;

  // Call in a transaction of its own for a record that will be dead-lettered.
  void note_rejection(const Record& record, const Outcome& rejection);
  // Applies a retried dead letter. Throws RecordError if it could replace a later change.
  void apply_retried(const Record& record);

 private:
  struct Followed {
    std::string columns;  // the header
    Copy copy;
  };

  // Follows the schema marker of an adopted table. Returns false if its earlier columns are unknown.
  [[nodiscard]] bool follow_traced(const cdc::TableInfo& info, std::string_view adopted, const std::vector<TrackedColumn>& columns);
  // As of the start of the transaction. Its id is empty if there is none.
  [[nodiscard]] TrackedTable stored_owner(const std::string& table) const;
  void stop_retries(const std::string& table);
  // The derived columns of the table's layout, without those that its owner has dropped.
  [[nodiscard]] std::vector<TrackedColumn> derived_columns(const std::string& table);
  void begin_refill(const TrackedTable& table);
  void check_single_writer(const Wanted& wanted);
  void check_not_shared(const Copy& copy);
  void ignore_truncate(const Copy& copy, std::uint64_t offset);
  [[nodiscard]] Copy untracked_copy(const RowChange& change, const cdc::TableInfo* info);
  // Brings the target of an event without a table header up to date.
  [[nodiscard]] const Copy& follow_untracked(const Record& record, const RowChange& change, const cdc::TableInfo* info);
  // DerivedColumns::complete, with the state of such a table.
  void complete_untracked(const Copy& copy, RowChange& change);
  void write_untracked(const Copy& copy, RowChange& change);

  Workspace& work_;
  Definitions definitions_{work_};
  RowWriter rows_{work_};
  ChangeDecoder decoder_;
  UntrackedEvents untracked_;
  cdc::TableInfoReader infos_;
  const std::function<bool(const std::string&)> reads_topic_;
  std::map<std::string, Followed> followed_;  // in this transaction, by database, schema and table
  DerivedColumns derived_{*this};
  std::map<std::string, TrackedTable> derived_tables_;  // those of complete_untracked in this transaction, by their keys in the state
};

}  // namespace sluice::mirror
