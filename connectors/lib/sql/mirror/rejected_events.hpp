// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <set>
#include <string>

#include <sluice/mirror/row_change.hpp>
#include <sluice/mirror/upsert_order.hpp>
#include <sluice/sink.hpp>

#include "connectors/lib/sql/mirror/tracking.hpp"

namespace sluice::sql {

// Keeps the retried dead letter of a change event from undoing a later event of its partition.
//
// A partition gets a note in kTablesTable at its first rejection. Each transaction with events of that partition then locks the note,
// because another worker may run the retry. One thread at a time.
class RejectedEvents {
 public:
  explicit RejectedEvents(const Tracking& tracking) : tracking_(tracking) {}

  // Call it once the job is known.
  void assign();

  // Call it after BEGIN. `is_last_attempt` means that the transaction has one record, which a fault rejects.
  void begin(const Batch& batch, bool is_last_attempt);
  // Call it before the change is written. Throws RecordError for a retry that would undo a later event, and returns false if it might.
  [[nodiscard]] bool admit(const Record& record, const mirror::RowChange& change);
  void before_commit();
  // Stores the rejection, if there is one, in a transaction of its own.
  void after_rollback();

  // Replaces `begin` for a batch that the engine writes, whose changes bypass `admit`. It may commit, and begin another transaction.
  void forget(const Batch& batch);

 private:
  struct Note {
    std::string stored = {};
    std::string log = {};
    std::set<std::uint64_t> offsets = {};  // of the latest rejected records of that log
    mirror::UpsertOrder order = mirror::UpsertOrder();

    [[nodiscard]] std::string encode() const;
  };

  [[nodiscard]] Note& lock(const std::string& partition);
  [[nodiscard]] bool admit_retried(const sluice_origin& origin, const mirror::RowChange& change);

  const Tracking& tracking_;
  SqlNotes notes_{tracking_, "/order"};  // the scope ends in the job once that is known
  std::set<std::string> noted_;          // the partitions with a note; current only for those of this worker

  // The state of one transaction.
  std::string partition_;
  std::string log_;
  bool is_last_attempt_ = false;
  std::map<std::string, Note> locked_;                 // by partition
  std::map<std::string, std::uint64_t> last_attempt_;  // the record's offset, by each key that it conflicts with
};

}  // namespace sluice::sql
