// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "connectors/lib/sql/mirror/tracking.hpp"
#include "connectors/lib/sql/order_store.hpp"

namespace sluice::sql {

// RetryOrder's notes in `cdc` mode, which are rows of kTablesTable. One thread at a time.
class TrackedOrderNotes final : public OrderStore {
 public:
  explicit TrackedOrderNotes(const Tracking& tracking) : tracking_(tracking) {}

  // Call it once the job is known.
  void assign() {
    notes_ = SqlNotes(tracking_, "/order/" + tracking_.job);
    for (const auto& [partition, text] : notes_.list("")) noted_.insert(partition);
  }
  // Call it after BEGIN for a batch that the engine writes, whose changes bypass the note. It may commit, and begin another transaction.
  void forget(const OrderedPartition& partition) {
    if (noted_.empty() || !has_note(partition)) return;
    notes_.set(partition.name(), std::nullopt);
    tracking_.sql->commit();
    noted_.erase(partition.name());
    tracking_.sql->query("BEGIN");
  }

  [[nodiscard]] bool has_note(const OrderedPartition& partition) const override { return noted_.contains(partition.name()); }
  [[nodiscard]] std::string lock_note(const OrderedPartition& partition) override { return notes_.lock(partition.name(), "{}"); }
  void update_note(const OrderedPartition& partition, const std::string& note) override {
    noted_.insert(partition.name());
    notes_.update(partition.name(), note);
  }

 private:
  const Tracking& tracking_;
  SqlNotes notes_{tracking_, "/order"};  // the scope ends in the job once that is known
  std::set<std::string> noted_;          // the partitions with a note; current only for those of this worker
};

}  // namespace sluice::sql
