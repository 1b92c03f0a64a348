// SPDX-License-Identifier: Apache-2.0
// The host's side of sluice.tables/1.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include <sluice/abi/tables.h>

namespace sluice::plugin {

// The state of a table that a connector copies. All texts are printable UTF-8 and bounded, with secrets masked.
struct TableStatus {
  std::string name{};
  std::string state{};
  std::uint64_t rows_done = 0;
  std::uint64_t rows_total = 0;  // 0 = unknown
  std::int64_t lag_ms = -1;      // -1 = unknown
  std::string text{};
  std::string hint{};
  bool needs_snapshot = false;   // SLUICE_TABLE_NEEDS_SNAPSHOT
  std::int64_t equal_at_us = 0;  // when a sink's table was last found equal to its source, or 0; the daemon sets it

  [[nodiscard]] bool is_streaming() const { return state == "streaming"; }
  [[nodiscard]] bool is_held() const { return state == "held"; }
  friend bool operator==(const TableStatus&, const TableStatus&) = default;
};

// The current tables of one instance. Thread-safe.
class TableSet {
 public:
  // Receives each change in order, with the set locked.
  using Observer = std::function<void(const TableStatus& table, bool is_set)>;

  // `secrets` outlives the set.
  explicit TableSet(const std::vector<std::string>& secrets);
  TableSet(const TableSet&) = delete;
  TableSet& operator=(const TableSet&) = delete;

  [[nodiscard]] const sluice_host_tables* table() const { return &table_; }
  void observe(Observer observer);
  // Sorted by name.
  [[nodiscard]] std::vector<TableStatus> list() const;
  void clear();

 private:
  // The key is the name without masking, so that two tables never share an entry.
  using Tables = std::map<std::string, TableStatus>;

  static void on_set(void* self, const sluice_table_status* abi) noexcept;
  static void on_remove(void* self, sluice_text name) noexcept;
  // The caller of these two holds mutex_.
  [[nodiscard]] bool make_room_for(const TableStatus& table);
  void erase(Tables::iterator table);

  const std::vector<std::string>& secrets_;
  sluice_host_tables table_;
  mutable std::mutex mutex_;
  Tables tables_;
  Observer observer_;
};

}  // namespace sluice::plugin
