// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <unordered_set>

#include <sluice/context.hpp>
#include <sluice/mirror/row_change.hpp>
#include <sluice/mirror/tracked_table.hpp>

namespace sluice::mirror {

// Maintains TrackedTable::rows_max and staged_rows_max. A change whose effect is unknown counts as the one that leaves fewer rows.
//
// A snapshot and the changes beside it can bring the same row. For a migration's working table, the counter therefore keeps the hashes of
// the keys in memory, which makes the count exact once the snapshot has ended. Until then a restart may lose them, and must find the
// cautious count. A repeated transaction leaves the same keys, so they need no rollback.
class RowCounter {
 public:
  explicit RowCounter(const Context& context) : context_(context) {}

  // Call when a snapshot begins, after TrackedTable::reloading is set.
  void begin(TrackedTable& table, const cdc::TableInfo& info);
  // Call when its rows are in the target table.
  void end(TrackedTable& table);
  // `change` is about to be written, and stands for `rows` like it. Returns whether the count has changed.
  bool count(TrackedTable& table, const cdc::TableInfo& info, const RowChange& change, bool staging, std::int64_t rows = 1);
  // Call once for each commit that changes the count after the snapshot.
  void count_commit(TrackedTable& table, const cdc::TableInfo& info);

  // Whether `count` must see each row, instead of a block.
  [[nodiscard]] bool needs_rows(const TrackedTable& table) { return keys_of(table) != nullptr; }
  // Call when the table's keys change in a way that `count` does not see.
  void forget_keys(const TrackedTable& table);
  // Call when these topics are assigned, because another worker may have written their tables.
  void forget_topics(const std::set<std::string>& topics);

 private:
  using Hashes = std::unordered_set<std::uint64_t>;
  struct Keys {
    std::string topic;
    std::string id;
    std::int64_t version = 0;
    Hashes hashes = {};
  };

  // Null unless the counter has every key since the table's last snapshot began.
  [[nodiscard]] Hashes* keys_of(const TrackedTable& table);

  const Context& context_;
  std::map<TargetName, Keys> keys_;
  std::size_t key_count_ = 0;  // of all tables
};

}  // namespace sluice::mirror
