// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>
#include <span>
#include <string>
#include <vector>

#include "runtime/modules/mirror/commands/remote_mirror.hpp"
#include "runtime/modules/mirror/compare/compare_table.hpp"

namespace sluice::app {

enum class CapturedColumns : std::uint8_t {
  kAll,
  kSome,      // the table has further columns
  kOutdated,  // the table lacks a captured column
};
// Removes from the source's description the columns that its running instance excludes. A column that the instance neither captures nor
// excludes, such as a generated one, is marked.
[[nodiscard]] CapturedColumns keep_captured_columns(const MirroredTable& table, boost::json::value& described);
[[nodiscard]] Result<mirror::Page> parse_scan_response(const boost::json::value& response);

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
  // From the responses of the two connectors to compare_describe.
  [[nodiscard]] static TablePlan of(const boost::json::value& source, const boost::json::value& target);
  // Changes with the target's name, the method or any column.
  [[nodiscard]] std::string digest() const;
};

// Limits the rows that scans read per second from each side. A rate of 0 means no limit, and only then may threads share it.
class ReadPace {
 public:
  using Time = std::chrono::steady_clock::time_point;

  explicit ReadPace(std::uint64_t rows_per_second) : rate_(rows_per_second) {}

  // Reduces the rows of a request to those of one second.
  [[nodiscard]] std::uint64_t limit(std::uint64_t rows) const { return rate_ == 0 ? rows : std::min(rows, rate_); }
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

  [[nodiscard]] Result<States> read_states(mirror::Side side, std::span<const mirror::Key> keys, std::chrono::milliseconds window) const;
  void show_scan(mirror::Side side, const mirror::Scan& scan, const mirror::Page& page);

  const RemoteMirror& mirror_;
  const MirroredTable& table_;
  const TablePlan& plan_;
  ReadPace& pace_;
  Progress progress_;
  std::uint64_t scanned_ = 0;                 // in the current pass
  std::uint64_t last_scanned_ = 0;            // by its last page
  std::optional<mirror::Key> counted_after_;  // a chunk that differs is read twice
};

}  // namespace sluice::app
