// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <unordered_map>
#include <vector>

#include "connectors/lib/s3/responses.hpp"
#include "source_state.hpp"

namespace sluice::s3 {

// The objects that `modified` discovery has dealt with. The exact set is only in memory, and the state holds a summary of fixed size.
// After a restart, the set is rebuilt from a listing: it is all objects up to the cursor, less those that the summary does not contain.
class Ledger {
 public:
  // Objects that the summary cannot account for, and that now count as read.
  struct Doubt {
    std::int64_t from_us = 0;
    std::int64_t to_us = 0;
    std::int64_t growth = 0;  // of the number of objects in that time
  };

  // `summary` must outlive the ledger.
  explicit Ledger(LedgerSummary& summary) : summary_(summary) {}

  // False until the first listing after a restart has ended. Nothing may be read before.
  [[nodiscard]] bool is_rebuilt() const { return rebuilt_ || summary_.cursor_key.empty(); }
  // Whether a listing has lacked an object of the ledger.
  [[nodiscard]] bool has_missed_object() const { return has_missed_object_; }
  void begin_listing();
  // Call it for each selected object of a listing. Returns true if the object is to be read.
  [[nodiscard]] bool note_listed(ObjectId id, const ObjectInfo& object);
  // Ends the first listing.
  [[nodiscard]] std::vector<Doubt> rebuild();
  // Ends any later listing, and forgets the objects that it lacked. Returns true if there were any.
  bool forget_unlisted();
  // Moves the start of the recent period up to the cursor's, if it lags by more than an hour. Returns true if it did.
  bool advance_periods();

  [[nodiscard]] bool is_behind_cursor(const ObjectInfo& object) const;
  void add_read(ObjectId id, const ObjectInfo& object);
  // Remembers an unread object that the cursor has passed or is about to pass. Beyond a limit, the sketches must find it after a restart.
  void add_pending(ObjectId id, const ObjectInfo& object);

  // The state with all changes so far is stored.
  void commit();
  // The summary was reset to the stored one.
  void roll_back();

 private:
  struct Entry {
    std::int64_t modified_us = 0;
    bool listed = true;
  };

  void add(ObjectId id, const ObjectInfo& object);
  void summarize();

  LedgerSummary& summary_;
  std::unordered_map<ObjectId, Entry> entries_;
  std::vector<ObjectId> uncommitted_;
  bool stale_ = false;  // after a rollback, the summary may contain forgotten objects
  bool has_missed_object_ = false;
  bool rebuilt_ = false;
  bool rebuild_uncommitted_ = false;
};

}  // namespace sluice::s3
