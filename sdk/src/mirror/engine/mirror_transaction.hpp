// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "mirror_status.hpp"
#include "mixed_rows.hpp"
#include "record_pack.hpp"
#include "table_mirror.hpp"

namespace sluice::mirror {

// What the failed attempts at one transaction have shown. Records are numbered in the order in which the transaction is given them.
struct Remedies {
  enum class Care : std::uint8_t {
    kFast,
    kFlushRuns,        // wait for the results at the end of each run of records for one table
    kCheckConstraints  // and check deferred constraints there
  };
  Care care = Care::kFast;
  std::map<std::size_t, Outcome> holds = {};  // the table of this record is held from here on
  std::set<std::size_t> freezes = {};         // it takes no changes from here until its reload ends
  std::size_t cut = SIZE_MAX;                 // this record and the later ones are left for the next transaction
};

// One attempt at a target transaction. It decides for each record whether to apply, queue or skip it.
class MirrorTransaction {
 public:
  struct Parts {
    Target& target;
    Store& store;
    const EngineOptions& options;
    ChangeDecoder& decoder;
    LossLog& losses;
    RowCounter& counter;
    std::string_view job;
  };
  struct Result {
    TrackedTables tables;  // those that the transaction has touched
    std::map<std::string, TableActivity> activity;
  };

  MirrorTransaction(const Parts& parts, Remedies& remedies);

  // `topic` is stream/topic. Advances `applied`. Returns false, and does nothing, from Remedies::cut on.
  [[nodiscard]] bool apply(const Record& record, std::string_view topic, AppliedChanges& applied);
  // Applies the block's first record, and the other rows with it if that is written to its table. Returns the number of rows applied.
  [[nodiscard]] std::uint32_t apply_block(const Record& first, const BlockRows& rows, std::string_view topic, AppliedChanges& applied);
  // As apply(), for the current row. The attempt must have no Remedies::cut.
  void apply_row(MixedRows& rows, std::string_view topic, AppliedChanges& applied);
  // Applies the records of an incomplete source transaction that wait in the partition's queue.
  void apply_queued(const std::string& topic, const std::string& queue, Progress& progress);
  // Applies the oldest queued events of a held table, and releases the table after the last.
  // Counts the events in `tried`.
  void retry(const std::string& key, std::size_t& tried);
  // Call before the commit.
  [[nodiscard]] Result finish();
  // Plans the next attempt after an error. Returns false if no table is to blame.
  [[nodiscard]] bool remedy(const OutcomeError& error);
  // Plans the next attempt after CommitFirst.
  void cut();
  // False if the error may belong to a record without a table header, which can be dead-lettered.
  [[nodiscard]] bool blames_no_record() const { return !has_untracked_record_; }

  [[nodiscard]] RecordQueues& queues() { return queues_; }
  // Whether the records up to this one form a state that the source had.
  [[nodiscard]] bool ends_transaction(const Record& record);

 private:
  struct Run {
    std::string key = {};  // empty for records without a table header
    std::size_t start = 0;
    bool may_freeze = false;
  };
  // The target of the events that name this schema and table.
  struct Route {
    std::string schema = {};
    std::string table = {};
    TargetName target = {};
    std::string key = {};
    TrackedTable* tracked = nullptr;
  };
  struct Event {
    const Record& record;
    std::string_view topic;
    const EventSource& source;
    cdc::Marker::Kind marker;
    RowChange* change = nullptr;
    std::optional<cdc::BulkChange> bulk = {};
    std::optional<Outcome> error = {};  // the payload cannot be decoded

    [[nodiscard]] bool truncates() const { return change != nullptr && change->operation == ChangeOperation::kTruncate; }
    [[nodiscard]] cdc::Vacancy vacancy() const;
    [[nodiscard]] bool may_erase_rows() const { return source.info.version != 0 || truncates(); }
  };

  [[nodiscard]] const EventSource* source_of(const Record& record);
  void assemble(const Record& record, cdc::Part part, std::string_view topic, AppliedChanges& applied);
  void decode(const Record& record, const EventSource* source, std::string_view topic, AppliedChanges& applied);
  [[nodiscard]] const Route& find_route(const Event& event);
  void route(const Event& event);
  void route_marker(const Event& event);
  void route_vacated(const Event& event);
  [[nodiscard]] std::optional<TargetName> replaced_target(const Event& event);
  void remember_last_name(const TrackedTable& table);
  void note_failover(const cdc::TableInfo& info, std::string_view topic);
  [[nodiscard]] std::string other_owner(const TrackedTable& table, const TargetName& target, const Event& event);
  [[nodiscard]] bool finds_foreign_rows(const TargetName& target, const cdc::TableInfo& info);
  void guard_foreign_rows(TrackedTable& table, const Event& event);
  [[nodiscard]] bool stays_refused(const TargetName& target, const Event& event);
  [[nodiscard]] bool retire_if_renamed(TrackedTable& table, const TargetName& target, const Event& event);
  [[nodiscard]] bool claim(TrackedTable& table, const TargetName& target, const Event& event);
  void dispatch(const std::string& key, TrackedTable& table, const TrackedTable* previous, const Event& event);
  [[nodiscard]] std::string key_of(const TargetName& target, const cdc::TableInfo& info) const;
  [[nodiscard]] BulkEvent bulk_event(const Event& event) const;
  void hold(const std::string& key, TrackedTable& table, const Event& event);
  void start_run(Run run);

  Parts parts_;
  Target& target_;
  Remedies& remedies_;
  TableStore tables_;
  RecordQueues queues_;
  TableMirror mirror_;
  std::map<std::string, EventSource, std::less<>> sources_;  // by the text of both headers
  std::string source_key_;
  const EventSource* last_source_ = nullptr;    // that of source_key_
  std::map<const EventSource*, Route> routes_;  // of each source's last event
  std::size_t number_ = 0;                      // of the current record
  std::size_t event_start_ = 0;                 // the first part of the current event
  std::size_t transaction_start_ = 1;           // the first record of its source transaction
  Run run_;
  OfferedBlock block_;
  // Set while the current record is only a MixedRows::bare_record().
  MixedRows* rows_ = nullptr;
  RowChange* row_change_ = nullptr;
  bool retrying_ = false;
  bool has_untracked_record_ = false;
  std::string assembled_;
  std::int64_t next_part_ = 0;
  bool lacks_part_ = false;
  Result result_;
};

}  // namespace sluice::mirror
