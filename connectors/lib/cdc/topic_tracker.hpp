// SPDX-License-Identifier: Apache-2.0
// The checkpoint of a mirroring sink whose target has no transactions.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/binding.hpp>
#include <sluice/context.hpp>
#include <sluice/json_document.hpp>

#include <sluice/change/table_info.hpp>

namespace sluice::cdc {

inline constexpr const char* kIncompleteCode = "mirror.incomplete";
inline constexpr const char* kIncompleteDocumentCode = "elasticsearch.incomplete_document";

// A partition of change events.
struct TrackedLog {
  std::string id;        // names the checkpoint
  std::string identity;  // differs after the topic is recreated or a backup is restored

  // Abi is sluice_batch, sluice_assignment or sluice_origin.
  template <typename Abi>
  [[nodiscard]] static TrackedLog of(const Context& context, const Abi& abi) {
    std::string id(context.connector_key());
    id.append(":").append(view(abi.stream)).append("/").append(view(abi.topic)).append(":").append(std::to_string(abi.partition));
    return {id, std::to_string(abi.cluster_id_high) + '.' + std::to_string(abi.cluster_id_low) + '.' + std::to_string(abi.incarnation)};
  }
};

// Finds the events that a source has repeated, and raises a lasting condition for each table that differs from its source.
// One thread at a time.
//
// The result for an offset is the same on every attempt. The sink therefore saves the tracker before it writes, and needs no rollback
// after a failure. A replay after a seek applies the same events as the first pass.
class TopicTracker {
 public:
  // `stored` is the text that save() gave, or empty. Throws ConnectorError if it is corrupt.
  TopicTracker(const Context& context, TrackedLog log, std::string_view stored);

  // Raises the conditions that the daemon may lack, and returns whether there were any: those that version 0.2 stored in the checkpoint,
  // and those of the marked tables if the log was restored or replaced. Call it before any other change.
  bool migrate_conditions();

  // Call for each record in order. `event` is null for a record without one. Returns false for a repeat, and for a covered change.
  [[nodiscard]] bool admit(const Record& record, const ChangeEvent* event);
  // For a sink that calls admit without the event. Reports a failover and returns false for a repeat, as admit does. The new position is
  // saved only with another change or after keep_positions(), so that the sink need not save the tracker for each event.
  [[nodiscard]] bool note_position(const Record& record, const ChangeEvent& event);
  void keep_positions() { changed_ = changed_ || positions_changed_; }
  // Rewinds `applied` if the record is the first one after a failover that discarded applied changes, and returns whether it did.
  bool follow_failover(const Record& record, AppliedChanges& applied);
  // See cdc::is_covered.
  [[nodiscard]] bool is_covered(const Record& record) { return cdc::is_covered(record, info_of(record)); }
  // The name of the record's source table. It is empty if neither a header nor `event` gives one.
  [[nodiscard]] std::string table_of(const Record& record, const ChangeEvent* event);

  // The record will be retried. If admit gets a later record first, the daemon has given up on it, and its table is marked incomplete.
  void expect_retry(const Record& record, const std::string& table);

  // For a target without row versions, where a retried dead letter is safe only while it is the last event of its row.
  // Call note_applied before a row's event is written, and note_rejected after it has failed.
  void note_applied(std::string_view row);
  void note_rejected(std::string_view row, std::uint64_t offset);
  void forget_rejected();
  // False also if the tracker no longer knows: it keeps the first 1,000 rows, until a truncate event or an acknowledgement.
  [[nodiscard]] bool is_last_event(std::string_view row, std::uint64_t offset) const;

  // Raises a condition that lasts until the table is emptied or the operator acknowledges it. `code` is one of the two above.
  void mark_incomplete(const std::string& table, std::string_view reason, const char* code = kIncompleteCode);
  // The table's target is empty as of the truncate event at `offset`.
  void mark_emptied(const std::string& table, std::uint64_t offset);
  // The offset after the last such event, or 0.
  [[nodiscard]] std::uint64_t emptied_until(const std::string& table) const;

  // A table owns a target until it is dropped at the source.
  void claim(const std::string& target, const std::string& table);
  [[nodiscard]] std::string owner_of(const std::string& target) const;

  // Orders the partition's records, and places them after those of an earlier topic or checkpoint. The next number is unused.
  [[nodiscard]] std::uint64_t version_of(std::uint64_t offset) const;
  // Call before version_of. Keeps the offset gap of a restore from moving the versions ahead of the clock.
  void note_offset(std::uint64_t offset);

  [[nodiscard]] const TrackedLog& log() const { return log_; }
  // False for a new tracker, for that of an earlier topic, and after a change.
  [[nodiscard]] bool is_saved() const { return !changed_; }
  // Makes the raised conditions durable and calls `store` with the tracker's text, if either has changed.
  void save(const std::function<void(const std::string&)>& store);

 private:
  struct Problem {
    std::string table{};
    std::string code{};
    std::string text{};
    std::uint64_t offset = 0;   // a truncate event before it does not end the problem
    std::int64_t found_us = 0;  // 0 unless the problem is migrated
  };

  // The target's own record that a table differs. The daemon's conditions do not outlast an older backup or a new data directory.
  struct Mark {
    std::int64_t found_us = 0;
    std::uint64_t offset = 0;
  };

  void decode(std::string_view stored);
  void decode_marks(JsonValue marks, bool same_log);
  [[nodiscard]] std::string encode() const;
  [[nodiscard]] const TableInfo* info_of(const Record& record);
  [[nodiscard]] bool is_repeat(const Record& record, const ChangePosition& position);
  // Marks every table of the partition if a failover has discarded applied changes.
  void note_failover(const Record& record);
  void add_problem(Problem problem);
  // The open condition with that subject, if this partition has raised it.
  [[nodiscard]] std::optional<Problem> own_problem(const std::string& code, const std::string& subject) const;
  // The table's name, and the subject to use while another partition has the same condition under that name.
  [[nodiscard]] std::array<std::string, 2> subjects_of(const std::string& table) const;
  [[nodiscard]] std::string hint_for(const Problem& problem) const;
  void follow_acknowledgement(std::int64_t acknowledged_us);

  const Context& context_;
  TrackedLog log_;
  std::uint64_t first_version_ = 0;
  std::map<std::uint64_t, std::uint64_t> rebased_;  // the version at an offset shortly before the end of each gap
  std::uint64_t next_offset_ = 0;                   // applied_ covers the offsets below it
  AppliedChanges applied_;
  std::vector<std::pair<std::uint64_t, std::uint64_t>> repeats_;  // half-open ranges of offsets
  std::map<std::string, std::uint64_t> emptied_until_;
  std::set<std::string> tables_;  // that the partition has had events of
  std::map<std::string, std::string> owners_;
  std::map<std::string, std::uint64_t> rejected_;  // offsets, by the fingerprint of the row
  std::int64_t acknowledged_us_ = 0;               // a later acknowledgement of kIncompleteCode invalidates rejected_
  std::vector<Problem> unmigrated_;
  std::map<std::pair<std::string, std::string>, Mark> marks_;     // by code and table
  std::string source_;                                            // the key of the source connector
  std::optional<std::pair<std::uint64_t, std::string>> retried_;  // offset and table
  bool changed_ = true;
  bool positions_changed_ = false;
  TableInfoReader infos_;
};

// Requires a name template that gives all events of a table the same name. Throws ConfigError.
void validate_mirror_target(const std::string& pointer, std::string_view pattern);

}  // namespace sluice::cdc
