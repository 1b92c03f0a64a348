// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "runtime/api/http/router.hpp"
#include "runtime/modules/mirror/watch/verify_ledger.hpp"

namespace sluice::app {

class ReadPace;
class RemoteMirror;
class TableVerifier;
struct MirroredTable;
struct MirrorProblem;
struct TableReport;

// Compares one sink with one source at the sink's `verify.interval`.
//
// A pass gives each table one result. A sweep tries the tables that have none yet, and is repeated while some are not ready. It has a
// thread, and uses the daemon's own routes as `sluice mirror verify` does.
class VerifySchedule {
 public:
  // `ledger` has been synced. `router` outlives the schedule.
  VerifySchedule(config::ConnectorConfig sink, config::ConnectorConfig source, std::shared_ptr<VerifyLedger> ledger,
                 const http::Router& router)
      : sink_(std::move(sink)), source_(std::move(source)), ledger_(std::move(ledger)), router_(router) {}

  [[nodiscard]] const config::ConnectorConfig& source() const { return source_; }
  // Starts a sweep if one is due. `shutdown` interrupts it, and so does the destructor. One thread at a time.
  void tick(const std::stop_token& shutdown);
  // Names what could not be compared. [any thread]
  [[nodiscard]] std::vector<plugin::Condition> conditions() const;

 private:
  void run(const std::stop_token& stop);
  // These return whether a result is final for the pass.
  [[nodiscard]] Result<bool> sweep(const std::stop_token& stop);
  [[nodiscard]] Result<bool> check_table(const RemoteMirror& mirror, const MirroredTable& table, TableVerifier& verifier);
  [[nodiscard]] Result<bool> classify(const TableReport& report, TableVerifier& verifier);

  [[nodiscard]] Result<std::vector<MirroredTable>> due_tables(std::vector<MirroredTable> tables);
  // Records the small tables that are equal, and returns the other tables.
  [[nodiscard]] Result<std::vector<MirroredTable>> check_small_tables(const RemoteMirror& mirror, std::vector<MirroredTable> tables,
                                                                      ReadPace& pace);
  [[nodiscard]] Result<void> record_equal(const RemoteMirror& mirror, const std::vector<std::string>& tables);
  [[nodiscard]] Result<TableReport> compare(TableVerifier& verifier, const std::string& table);
  [[nodiscard]] Result<void> handle_difference(const TableReport& report, TableVerifier& verifier);
  [[nodiscard]] bool has_transforms() const;
  // True from the second of consecutive sweeps that find something wrong with the subject. An empty subject is the source.
  [[nodiscard]] bool confirm(const std::string& subject);
  void note(const std::string& subject, plugin::Severity severity, const MirrorProblem& problem);
  void clear_note(const std::string& subject);
  void sync_ledger(bool now);

  const config::ConnectorConfig sink_;
  const config::ConnectorConfig source_;
  const std::shared_ptr<VerifyLedger> ledger_;
  const http::Router& router_;

  // The sweep's thread owns these while is_sweeping_ is set.
  std::set<std::string> suspected_;
  std::set<std::string> suspected_before_;
  std::int64_t compare_started_ms_ = 0;
  unsigned unfinished_sweeps_ = 0;
  Clock::Monotonic retry_at_{};
  Clock::Monotonic sync_at_{};
  std::int64_t pass_ms_ = 0;
  bool is_pass_open_ = false;

  mutable std::mutex mutex_;
  std::map<std::string, plugin::Condition> notes_;  // by subject
  std::atomic<bool> is_sweeping_ = false;
  std::jthread thread_;  // last, so that it ends first
};

}  // namespace sluice::app
