// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/abi/blocks.h>
#include <sluice/abi/host.h>
#include <sluice/abi/one_off.h>
#include <sluice/abi/poll_options.h>
#include <sluice/abi/record_limit.h>
#include <sluice/abi/secret_state.h>
#include <sluice/abi/splits.h>
#include <sluice/abi/tables.h>
#include <sluice/connector/lasting_set.hpp>
#include <sluice/context.hpp>
#include <sluice/outcome.hpp>

namespace sluice::testing {

// One side broke the ABI's contract; the text says which rule. Thrown by the drivers, so that a test fails where it happened.
class ContractViolation : public std::logic_error {
 public:
  using std::logic_error::logic_error;
};

struct LogLine {
  LogLevel level;
  std::string text;
};

struct RetryNote {
  std::uint32_t attempt;
  Duration wait;
  Outcome error;
};

class Flights;
struct RunningPoll;

// A host table that remembers what a connector does with it and checks its arguments. Must outlive every instance made with it.
// Like the daemon it makes the process ignore SIGPIPE: a connection that the other end has closed fails the call that writes to it.
// Thread-safe.
class TestHost {
 public:
  explicit TestHost(std::string connector_key = "test");
  TestHost(const TestHost&) = delete;
  TestHost& operator=(const TestHost&) = delete;
  ~TestHost();

  [[nodiscard]] const sluice_host& table() const { return table_; }

  // From now on time moves only by advance, and so do the waits of the connector: another thread has to move it while one lasts. It starts
  // at one second after zero, wall time at 2023-11-14T22:13:20Z.
  void use_manual_clock();
  void advance(Duration by) { manual_ns_ += static_cast<std::uint64_t>(by.count()) * 1'000'000; }
  [[nodiscard]] std::uint64_t monotonic_ns() const;

  [[nodiscard]] std::vector<LogLine> logs() const;
  [[nodiscard]] std::vector<RetryNote> retries() const;
  // The conditions that are set now, and the open lasting ones, ordered by code and subject.
  [[nodiscard]] std::vector<Condition> conditions() const;
  // As `sluice connector acknowledge`. Returns the number of removed conditions.
  std::size_t acknowledge(std::string_view code = {});
  // What the daemon would have stored. Give it to another host to model a restart of the daemon.
  [[nodiscard]] LastingSet lasting_conditions() const;
  void restore_lasting_conditions(LastingSet stored);
  // Makes Context::sync_conditions fail, as on a full disk.
  void fail_condition_syncs(bool fail) { fails_syncs_ = fail; }
  // The stored secret state by name. Give it to another host to model a restart of the daemon.
  [[nodiscard]] std::map<std::string, std::string> secret_state() const;
  void restore_secret_state(std::map<std::string, std::string> stored);
  // Makes Context::replace_secret_state fail, as on a full disk.
  void fail_secret_writes(bool fail) { fails_secret_writes_ = fail; }
  // From now on the host offers no secret state, as in `sluice doctor`.
  void withhold_secret_state() { has_secret_state_ = false; }
  // From now on this is a one-off job. Call it before open.
  void run_once() { is_one_off_ = true; }
  // What the source has last told a one-off job, if anything.
  [[nodiscard]] std::optional<bool> finished() const;
  // The tables that are set now, ordered by name.
  [[nodiscard]] std::vector<TableStatus> tables() const;
  // The drivers call these before open, as the daemon does.
  void clear_conditions();
  void clear_tables();
  // Applies the setting `acknowledge_gaps_before`.
  void configure(std::string_view config_json);
  [[nodiscard]] std::uint64_t wakes() const { return wakes_; }
  // Blocks until a source wakes its host, or at once if it did since the last time. For one thread.
  void wait_for_wake() {
    wakes_.wait(wakes_waited_for_);
    wakes_waited_for_ = wakes_;
  }
  // How often a source said that it has other splits.
  [[nodiscard]] std::uint64_t split_changes() const { return split_changes_; }
  // The value of a counter or gauge, nothing if the connector never asked for it.
  [[nodiscard]] std::optional<double> metric(std::string_view name) const;

  // A broken rule noticed where nothing can be thrown: on a plugin's stack. The first one is kept until taken.
  void note_violation(std::string text);
  void throw_if_violated();

  // For the driver of a sink that completes later; one such sink at a time.
  [[nodiscard]] Flights& flights() { return *flights_; }
  // For the driver of a source with splits; one such source at a time. Null: no poll runs.
  void set_running_poll(RunningPoll* poll) { running_poll_ = poll; }

 private:
  struct Metric {
    std::string name;
    std::int32_t kind;
    double value;
  };

  static TestHost& self(void* host_data) { return *static_cast<TestHost*>(host_data); }
  void fill_table();
  void fill_conditions_table();
  void fill_lasting_table();
  void fill_secret_state_table();
  void fill_poll_options_table();
  void fill_tables_table();
  [[nodiscard]] const void* extension(std::string_view id) const;
  std::uint32_t metric_handle(std::int32_t kind, std::string_view name);
  void change_metric(std::uint32_t handle, std::int32_t kind, double value);

  std::string key_;
  sluice_host table_{};
  std::atomic<bool> manual_clock_{false};
  std::atomic<std::uint64_t> manual_ns_{1'000'000'000};
  std::atomic<std::uint64_t> wakes_{0};
  std::uint64_t wakes_waited_for_ = 0;
  std::atomic<std::uint64_t> random_{0x5EED};
  mutable std::mutex mutex_;
  std::vector<LogLine> logs_;
  std::vector<RetryNote> retries_;
  std::vector<Metric> metrics_;
  std::map<std::pair<std::string, std::string>, Condition> conditions_;
  sluice_host_conditions conditions_table_{};
  LastingSet lasting_;
  sluice_host_lasting_conditions lasting_table_{};
  std::atomic<bool> fails_syncs_{false};
  std::map<std::string, std::string> secrets_;
  sluice_host_secret_state secret_state_table_{};
  std::atomic<bool> fails_secret_writes_{false};
  std::atomic<bool> has_secret_state_{true};
  std::atomic<bool> is_one_off_{false};
  std::optional<bool> finished_;
  sluice_host_one_off one_off_table_{};
  std::map<std::string, TableStatus> tables_;
  sluice_host_tables tables_table_{};
  std::optional<std::string> violation_;
  std::unique_ptr<Flights> flights_;
  sluice_host_splits splits_{};
  sluice_host_poll_options poll_options_{};
  sluice_host_record_limit record_limit_{};
  sluice_host_blocks blocks_{};
  RunningPoll* running_poll_ = nullptr;
  std::atomic<std::uint64_t> split_changes_{0};
};

// Copies an outcome that a plugin gave; a broken one is noted as a violation at the host.
[[nodiscard]] Outcome checked_outcome(TestHost& host, const sluice_outcome* outcome);

// The calls of one instance: which are allowed when, and never two at a time. Throws ContractViolation against whoever calls.
class CallOrder {
 public:
  enum class State : std::uint8_t { kClosed, kOpen };

  // Alive during one call.
  class Call {
   public:
    Call(CallOrder& order, State needed, const char* name);
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;
    ~Call() { order_.running_ = false; }

   private:
    CallOrder& order_;
  };

  void set(State state) { state_ = state; }
  [[nodiscard]] bool is_open() const { return state_ == State::kOpen; }

 private:
  std::atomic<bool> running_{false};
  State state_ = State::kClosed;
};

// What a call gave back: its status must fit to whether an outcome was written, and after cancel it must be the class cancelled.
// Nothing = the call succeeded.
[[nodiscard]] std::optional<Outcome> checked_status(TestHost& host, const char* call, sluice_status status, std::optional<Outcome> outcome,
                                                    bool must_be_cancelled);

// A writer that collects the outcome of one call.
class OutcomeCollector {
 public:
  explicit OutcomeCollector(TestHost& host);
  OutcomeCollector(const OutcomeCollector&) = delete;
  OutcomeCollector& operator=(const OutcomeCollector&) = delete;

  [[nodiscard]] const sluice_outcome_writer* abi() const { return &abi_; }
  [[nodiscard]] std::optional<Outcome> take() { return std::move(outcome_); }

 private:
  TestHost& host_;
  sluice_outcome_writer abi_{};
  std::optional<Outcome> outcome_;
};

}  // namespace sluice::testing
