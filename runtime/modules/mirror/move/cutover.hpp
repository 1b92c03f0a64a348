// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "runtime/app/commands/copy/database_move.hpp"
#include "runtime/modules/mirror/move/move.hpp"
#include "runtime/modules/mirror/move/written_tables.hpp"

namespace sluice::app {

inline constexpr const char* kCopyAgainHint = "If a table differs, copy the rows again with --follow --fresh --replace, without --finish.";

// Moves a running mirror: it waits for the rows and compares them, and takes the steps of a Move around that.
class Cutover {
 public:
  struct Options {
    MoveOptions move = {};
    bool skip_verify = false;
    bool is_copy = false;  // prints no SQL, gives the advice of `sluice copy`, and resumes a sink that an earlier run has left paused
    boost::json::value writes = {};  // of a copy's earlier prepare()
    DeferredRows deferred = {};
  };

  // The references outlive the object. Call only one of the next three functions.
  Cutover(const Console& console, const RemoteMirror& mirror, MoveEnds ends, Options options);

  // Changes nothing.
  [[nodiscard]] Result<void> rehearse();
  // Builds the indexes, compares the rows and rehearses the rest, while the source may be written.
  [[nodiscard]] Result<void> prepare();
  // Stops the sink for good and completes the target, unless it finds a problem first.
  [[nodiscard]] Result<void> switch_over();

  // These describe the outcome, if the call has succeeded.
  [[nodiscard]] const MoveReport& report() { return move_->report(); }
  [[nodiscard]] const boost::json::value& verification() const { return verification_; }
  [[nodiscard]] const boost::json::value& writes() const { return writes_; }
  [[nodiscard]] const std::optional<WrittenTables>& written() const { return written_; }
  [[nodiscard]] bool is_retired() const { return is_retired_; }
  [[nodiscard]] bool has_applied() const { return has_applied_; }
  [[nodiscard]] bool is_dumped() const { return move_->is_dumped(); }

 private:
  // The sums of the offsets over the partitions that the sink reads.
  struct SinkPosition {
    std::uint64_t end = 0;
    std::uint64_t unapplied = 0;
  };

  [[nodiscard]] Result<void> begin(bool resumes_sink);
  [[nodiscard]] Result<boost::json::value> call_for_job(std::string_view stage) const;
  [[nodiscard]] Result<void> await_idle_target() const;
  [[nodiscard]] Result<void> set_paused(bool paused) const;
  [[nodiscard]] Result<SinkPosition> sink_position() const;
  [[nodiscard]] Result<void> check_source();
  [[nodiscard]] Result<void> verify();
  [[nodiscard]] Result<void> compare_rows(const RemoteMirror& mirror);
  [[nodiscard]] Result<void> compare_written_tables();
  [[nodiscard]] Result<std::string> find_deferred_writes() const;
  [[nodiscard]] Result<MoveReport> plan();
  // The checks and the plan that precede a switch.
  [[nodiscard]] Result<MoveReport> examine();
  [[nodiscard]] Result<void> require_quiet_source();
  [[nodiscard]] Result<void> retire_sink();
  [[nodiscard]] Result<void> find_late_changes();
  void print(const std::string& text) const;
  void print_new_statements();

  const Console& console_;
  const RemoteMirror& mirror_;
  const Options options_;
  const std::string sink_;
  MoveEnds ends_;
  std::optional<Move> move_;
  std::vector<MirroredTable> tables_;
  std::string session_;  // the settings that the statements assume
  bool is_retired_ = false;
  bool has_applied_ = false;
  std::optional<SinkPosition> start_;  // nothing if an earlier run stopped the sink
  std::chrono::steady_clock::time_point quiet_until_;
  boost::json::value verification_;
  boost::json::value writes_;
  std::optional<WrittenTables> written_;
  std::size_t printed_ = 0;
};

}  // namespace sluice::app
