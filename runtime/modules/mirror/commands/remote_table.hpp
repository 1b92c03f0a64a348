// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <chrono>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "runtime/modules/mirror/commands/remote_mirror.hpp"
#include "runtime/modules/mirror/compare/compare_table.hpp"

namespace sluice::app {

// What the two connectors have agreed to compare.
struct TablePlan {
  std::string target = {};
  boost::json::array columns = {};
  boost::json::array skipped_columns = {};  // objects with `name` and `problem`
  std::vector<std::string> key_names = {};  // names the values of a mirror::Key
  mirror::Method method = mirror::Method::kRowHashes;
  std::uint64_t estimated_rows = 0;
  bool shared = false;             // the target may hold rows of other tables
  std::string unlogged_hint = {};  // how the source database can change without an event

  [[nodiscard]] static Result<TablePlan> make(const RemoteMirror& mirror, const MirroredTable& table);
  // Changes with the target's name, the method or any column.
  [[nodiscard]] std::string digest() const;
};

// Limits the rows that scans read per second from each side. A rate of 0 means no limit.
class ReadPace {
 public:
  using Time = std::chrono::steady_clock::time_point;

  explicit ReadPace(std::uint64_t rows_per_second) : rate_(rows_per_second) {}

  [[nodiscard]] std::uint64_t rate() const { return rate_; }
  [[nodiscard]] Time next_read(mirror::Side side) const { return next_reads_.at(static_cast<std::size_t>(side)); }
  void count(mirror::Side side, Time start, std::uint64_t rows);

 private:
  std::uint64_t rate_;
  std::array<Time, 2> next_reads_{};
};

// Cuts the keys into groups that fit in one request.
[[nodiscard]] std::vector<std::span<const mirror::Key>> request_groups(std::span<const mirror::Key> keys);
[[nodiscard]] boost::json::object named_key(const std::vector<std::string>& names, const mirror::Key& key);

class RemoteTable final : public mirror::TablePair {
 public:
  // Receives a short description of the current step.
  using Progress = std::function<void(const std::string&)>;

  RemoteTable(const RemoteMirror& mirror, const MirroredTable& table, const TablePlan& plan, ReadPace& pace, Progress progress)
      : mirror_(mirror), table_(table), plan_(plan), pace_(pace), progress_(std::move(progress)) {}

  [[nodiscard]] Result<mirror::Page> scan(mirror::Side side, const mirror::Scan& scan) override;
  [[nodiscard]] Result<std::vector<mirror::RowState>> find(mirror::Side side, std::span<const mirror::Key> keys) override;
  [[nodiscard]] Result<void> catch_up() override;
  [[nodiscard]] Result<mirror::Samples> sample(std::span<const mirror::Key> keys, std::chrono::milliseconds window) override;

 private:
  using States = std::vector<std::vector<mirror::RowState>>;

  [[nodiscard]] boost::json::object arguments() const;
  [[nodiscard]] Result<States> read_states(mirror::Side side, std::span<const mirror::Key> keys, std::chrono::milliseconds window) const;
  void show_scan(mirror::Side side, const mirror::Scan& scan, const mirror::Page& page);

  const RemoteMirror& mirror_;
  const MirroredTable& table_;
  const TablePlan& plan_;
  ReadPace& pace_;
  Progress progress_;
  std::uint64_t scanned_ = 0;                 // in the current pass
  std::optional<mirror::Key> counted_after_;  // a chunk that differs is read twice
};

}  // namespace sluice::app
