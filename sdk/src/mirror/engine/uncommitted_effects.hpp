// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/mirror/target.hpp>

namespace sluice::mirror {

// A Target also implements this if an attempt can change its tables without committing.
class UncommittedEffects {
 public:
  UncommittedEffects() = default;
  UncommittedEffects(const UncommittedEffects&) = delete;
  UncommittedEffects& operator=(const UncommittedEffects&) = delete;
  virtual ~UncommittedEffects() = default;

  // The engine skips this name, because it has begun with the table's later one. An attempt that did not commit may have left a target.
  virtual void note_skipped_name(const TrackedTable& table) = 0;
  // The table has got its name in a swap, so it does not wait for a rename away from that name to commit.
  virtual void note_swap(const TrackedTable& table) = 0;
  // The held table queues a cascade, while the tables through which it selects its rows move on. A repeated attempt must not apply it.
  virtual void note_queued_cascade(const TrackedTable& table, const std::string& id) = 0;
  // Runs before a transaction writes a table that is reloading. Throws if an attempt that did not commit has given up its staging table.
  virtual void check_reload(const TrackedTable& table) = 0;
};

}  // namespace sluice::mirror
