// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include <sluice/mirror/mirror.hpp>

#include "layout.hpp"
#include "state.hpp"
#include "typed_target.hpp"

namespace sluice::mirror {

// The records that a transaction writes.
struct Origin {
  std::string stream = {};
  std::string topic = {};
  std::uint32_t partition = 0;
  std::string name = {};  // partition_name; empty for queued events and dead letters
  std::uint64_t end = 0;  // the offset after the last record

  [[nodiscard]] std::string full_topic() const { return stream + '/' + topic; }
};

// Gives the engine transactions on any TableTarget.
//
// Without real ones, a failure leaves rows and definitions ahead of the state, and the records are applied again. Three rules make that
// safe. Row operations are idempotent. The result of a lookup is stored before its effects, as a pin. A definition changes only at a
// barrier, so no record that needs the old one can follow.
class Workspace {
 public:
  Workspace(TableTarget& table_target, MirrorOptions mirror_options, const Context& host)
      : target(table_target, host), options(std::move(mirror_options)), context(host) {}

  void begin();
  void commit();
  void rollback();
  // Makes the committed transactions durable. May be called within a later one.
  void checkpoint();
  // Call after an exception.
  void recover();

  void next_record() { ++record_; }
  void note_use(const std::string& table) { first_uses_.try_emplace(table, record_); }
  // Call before a definition changes. Throws CommitFirst if an earlier record of the transaction has used the table.
  void barrier(const std::string& table);
  // A barrier, after which the rows that earlier records have missed are marked.
  void settle_reports(const std::string& table);
  // Calls `look_up` only the first time for a table and name.
  [[nodiscard]] std::string pinned(const std::string& table, const std::string& name, const std::function<std::string()>& look_up);
  [[nodiscard]] bool has_pin(const std::string& table, const std::string& name) const;
  // Sets the result of a later `pinned`. A checkpoint must precede its effects.
  void add_pin(const std::string& table, const std::string& name, const std::string& result);
  // Deletes the pins whose names have this prefix, when the transaction commits.
  void forget_pins(const std::string& table, const std::string& prefix = {});
  // False if the target may already have later changes, which explain a missing row.
  [[nodiscard]] bool is_first_attempt(std::uint64_t offset);
  // For a problem that a repeated transaction would not find again.
  void mark_at_once(Mark mark);

  void write(const Table& table, const RowOperation& operation);
  [[nodiscard]] bool write_block(const Table& table, const RowOperation& first, const BlockRows& rows);
  void flush();
  [[nodiscard]] std::optional<TableFacts> inspect(const std::string& table);
  [[nodiscard]] bool is_empty(const Table& table);

  TypedTarget target;
  const MirrorOptions options;
  const Context& context;
  const Atomicity atomicity = target.atomicity();
  State state{target};
  Layouts layouts{target};
  Marks marks{state, context, options.apply_truncates};
  Origin origin;
  std::function<void()> write_deferred;  // the next flush calls it, unless a rollback comes first

 private:
  void mark_reported(bool at_once);

  std::uint64_t record_ = 0;
  std::map<std::string, std::uint64_t> first_uses_;  // in this transaction
  std::set<std::string> unsaved_uses_;               // by the commits since the last checkpoint
  std::set<std::string> used_pins_;
  std::optional<std::uint64_t> attempted_end_;  // before this transaction
  bool has_buffered_ = false;
  bool has_failed_checkpoint_ = false;
};

// The tables that an earlier version of the sink has mirrored, by their names at the source. The value is a topic, a space and the
// columns of the first event since.
inline constexpr const char* kAdoptedEntries = "adopted/";
// The targets of the adopted tables whose column ids are known, by their names at the source.
inline constexpr const char* kTracedEntries = "traced/";
// Those of them whose targets existed at that time.
inline constexpr const char* kAdoptedTargetEntries = "adopted target/";
// The targets of the records without a table header. The key has the topic, a space and the target. The value names the source table.
inline constexpr const char* kUntrackedEntries = "untracked/";
// The targets whose snapshots have begun in a transaction that has not committed. Their queued events no longer fit them.
inline constexpr const char* kRefillingEntries = "refilling/";
// Each TrackedTable, by its key.
inline constexpr const char* kTrackedEntries = "table/";

// For a problem with a record that names no table. The next snapshot in the topic ends it.
[[nodiscard]] inline Copy unknown_copy(const std::string& topic) {
  return {.target = topic};
}

[[nodiscard]] inline Copy copy_of(const TrackedTable& table) {
  return {.source = table.source, .target = table.target.table, .connector = table.connector};
}

}  // namespace sluice::mirror
