// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include <sluice/mirror/store.hpp>

#include "connectors/lib/sql/order_store.hpp"
#include "connectors/lib/sql/session.hpp"

namespace sluice::sql {

using mirror::job_of, mirror::partition_name, mirror::Progress;

// What the offsets table knows about a partition before this assignment.
struct OffsetHistory {
  bool is_new = true;         // this job has no row
  std::string applied = {};   // this job's AppliedChanges, as JSON
  std::string last_job = {};  // the last job that wrote a partition of this name; empty if there is none
};

// One partition's row in the offsets table.
class OffsetRow {
 public:
  // Creates the table and the row if they are missing. A new row starts at the daemon's committed offset.
  OffsetRow(Session& sql, const Dialect& dialect, std::string_view table, std::string_view connector, const Assignment& part);

  // Has no row: it starts at the daemon's committed offset, and keeps its progress in memory.
  explicit OffsetRow(const Assignment& part) : committed_(part.committed_next()) {}
  // Call before the constructor. Creates the table if it is missing.
  [[nodiscard]] static OffsetHistory history(Session& sql, const Dialect& dialect, std::string_view table, std::string_view connector,
                                             const Assignment& part);

  // Call before the constructor. Sets a row that was last written before `time` to the daemon's committed offset.
  static void reset_if_older(Session& sql, const Dialect& dialect, std::string_view table, std::string_view connector,
                             const Assignment& part, std::string_view time);

  // Locks the row until the transaction ends. That serializes this instance with a deposed one, and with a commit still in flight.
  // Throws FatalError if the database has lost a commit.
  [[nodiscard]] Progress lock(Session& sql);
  // The two halves of lock, for a stored row.
  [[nodiscard]] std::string lock_statement() const;
  [[nodiscard]] Progress read_locked(Session& sql, const Session::Rows& rows);
  // Stores the progress and commits the transaction. `keeps_note` leaves the column `applied` to OffsetNotes.
  void commit(Session& sql, const Progress& progress, bool keeps_note = false);
  [[nodiscard]] bool is_stored() const { return dialect_ != nullptr; }
  [[nodiscard]] std::uint64_t committed() const { return committed_; }

 private:
  friend class OffsetNotes;

  [[nodiscard]] bool was_cut_over(Session& sql) const;

  const Dialect* dialect_ = nullptr;  // outlives the row; null without a row
  std::string table_;
  std::string stream_;
  std::string topic_;
  std::uint32_t partition_ = 0;
  std::string connector_;
  std::string of_job_;  // a condition
  std::string where_;
  std::string applied_;  // as `lock` has read it
  std::uint64_t committed_ = 0;
};

// RetryOrder's notes outside `cdc` mode, during one transaction. They are in the column `applied`, which has no other use there, so they
// need no further table, privilege or query.
class OffsetNotes final : public OrderStore {
 public:
  // The transaction has locked `own`, which is stored.
  OffsetNotes(Session& sql, const OffsetRow& own) : sql_(sql), own_(own) {}

  [[nodiscard]] bool has_note(const OrderedPartition& partition) const override;
  [[nodiscard]] std::string lock_note(const OrderedPartition& partition) override;
  void update_note(const OrderedPartition& partition, const std::string& note) override;

 private:
  Session& sql_;
  const OffsetRow& own_;
  std::map<std::string, std::string> locked_;  // the condition that finds each row, by the partition's name
};

}  // namespace sluice::sql
