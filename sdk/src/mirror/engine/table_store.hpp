// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include <sluice/mirror/store.hpp>
#include <sluice/mirror/tracked_table.hpp>

namespace sluice::mirror {

using TrackedTables = std::map<std::string, TrackedTable>;

// One transaction's view of a connector's table states.
class TableStore {
 public:
  explicit TableStore(Store& store) : store_(store) {}

  // Locks the row until the transaction ends. An unknown key gives a table without an id. The reference stays valid.
  [[nodiscard]] TrackedTable& lock(const std::string& key);
  [[nodiscard]] bool is_locked(const std::string& key) const { return locked_.contains(key); }
  // Every stored row, without locks and without this transaction's changes.
  // A source table's `id` narrows the result.
  [[nodiscard]] TrackedTables list(const std::string& id = "");
  // Like list, with this transaction's changes.
  [[nodiscard]] TrackedTables current(const std::string& id);
  struct Writer {
    const TrackedTable* table;
    bool replaces;  // its snapshots remove the target's rows
  };
  // The source tables that any connector writes to the target, without locks.
  [[nodiscard]] std::vector<Writer> writers_of(const TargetName& target);
  // See Store::release_dropped.
  [[nodiscard]] bool release_dropped(const TargetName& target);
  // Makes `save` store a locked row even if it has not changed.
  void touch(const std::string& key) { stored_.erase(key); }
  // Stores the locked rows that have changed, and deletes those without an id. Returns all locked rows.
  TrackedTables save();

 private:
  struct Row {
    bool is_own;
    std::string key;
    TrackedTable table;
  };

  [[nodiscard]] TrackedTable decode(const std::string& key, const std::string& state) const;

  Store& store_;
  TrackedTables locked_;
  std::map<std::string, std::string> stored_;
  std::map<std::string, std::vector<Row>> by_target_;
};

}  // namespace sluice::mirror
