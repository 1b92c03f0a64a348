// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "runtime/modules/mirror/compare/table_pair.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"

namespace sluice::app {

// The comparisons of one sink with one source. Times are milliseconds since 1970, and 0 means never.
struct VerifyHistory {
  // How far the comparison of a table has come.
  struct Bookmark {
    std::string plan{};  // TablePlan::digest; empty if there is no bookmark
    mirror::Key after{};
    std::uint64_t rows = 0;
    std::int64_t started_ms = 0;
  };
  struct Table {
    std::int64_t checked_ms = 0;  // the end of the last comparison that had a result
    std::int64_t equal_ms = 0;    // the start of the last comparison that found it equal
    bool copy_failed = false;     // the table still differed after a copy of all its rows
    Bookmark bookmark{};
  };

  std::int64_t pass_ms = 0;  // the start of the last pass, or else of the schedule
  bool is_pass_open = false;
  std::map<std::string, Table> tables{};
};

// The stored results of a sink's comparisons, and its lasting conditions about them. Thread-safe; only the first two members never block.
class VerifyLedger {
 public:
  using Edit = std::function<void(VerifyHistory&)>;

  // The references outlive every call.
  VerifyLedger(const pipeline::Supervisor& supervisor, const store::Store& store, const config::ConnectorConfig& sink)
      : supervisor_(supervisor), store_(store), sink_(sink.key), secrets_(sink.secrets) {}

  [[nodiscard]] VerifyHistory history(const std::string& source) const;
  // Sets the time at which each table was last found equal.
  void amend(std::vector<plugin::TableStatus>& tables) const;

  // Takes effect in memory. sync() runs `edit` again on the stored history, which another node may have changed.
  void edit(const std::string& source, Edit edit);
  // Stores the edits, and reads those of other nodes.
  [[nodiscard]] Result<void> sync();

  // In these two, `started_ms` is the start of the comparison. A difference that was found after it stays.
  [[nodiscard]] Result<void> record_equal(const std::string& source, const std::string& table, std::int64_t started_ms);
  [[nodiscard]] Result<void> resolve_difference(const std::string& source, const std::string& table, std::int64_t started_ms) const;
  [[nodiscard]] Result<void> raise_difference(const std::string& source, const std::string& table, const std::string& text,
                                              const std::string& hint) const;
  // Removes the results and conditions of all other tables.
  [[nodiscard]] Result<void> retain(const std::string& source, const std::vector<std::string>& tables);

 private:
  using Histories = std::map<std::string, VerifyHistory>;  // by source

  [[nodiscard]] std::string subject(const std::string& source, const std::string& table) const;

  const pipeline::Supervisor& supervisor_;
  const store::Store& store_;
  const std::string sink_;
  const std::vector<std::string> secrets_;
  std::mutex sync_mutex_;     // taken before mutex_
  mutable std::mutex mutex_;  // guards the next two
  Histories histories_;
  std::vector<std::pair<std::string, Edit>> edits_;
};

[[nodiscard]] std::int64_t verify_clock_ms();

}  // namespace sluice::app
