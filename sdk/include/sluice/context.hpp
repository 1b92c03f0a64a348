// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <source_location>
#include <stop_token>
#include <string>
#include <string_view>

#include <sluice/abi/call.h>
#include <sluice/abi/conditions.h>
#include <sluice/abi/host.h>
#include <sluice/outcome.hpp>
#include <sluice/secret.hpp>

namespace sluice {

enum class LogLevel : std::int32_t {
  kTrace = SLUICE_LOG_TRACE,
  kDebug = SLUICE_LOG_DEBUG,
  kInfo = SLUICE_LOG_INFO,
  kWarn = SLUICE_LOG_WARN,
  kError = SLUICE_LOG_ERROR,
};

enum class Severity : std::int32_t {
  kInfo = SLUICE_SEVERITY_INFO,        // expected, but explains a delay
  kWarning = SLUICE_SEVERITY_WARNING,  // probably a mistake
  kError = SLUICE_SEVERITY_ERROR,      // some data cannot move until an operator acts
};

// A situation that an operator should see, though no call fails. The pair of code and subject identifies it.
struct Condition {
  std::string code = {};     // stable, for example "file.unreadable"
  std::string subject = {};  // the file, table or pattern concerned
  Severity severity = Severity::kWarning;
  std::string text = {};  // a complete message that names the subject
  std::string hint = {};  // what to do
};

// One occurrence of a lasting condition.
struct Occurrence {
  // 0 for a new one. Otherwise the time of a past one, which the host ignores if it is acknowledged or not newer than the open condition.
  std::int64_t found_us = 0;
  std::string detail = {};  // up to 512 bytes of printable text, which the host stores for the connector and does not show
};

// What the host knows about a lasting condition.
struct LastingStatus {
  std::uint64_t count = 0;                  // occurrences since the condition was opened
  std::int64_t found_us = 0;                // of the newest occurrence; 0 unless the condition is open
  std::int64_t acknowledged_before_us = 0;  // the operator has accepted every occurrence of this code before that time
  std::string detail = {};

  [[nodiscard]] bool is_open() const { return count > 0; }
};

// The state of one table that the connector copies. The name identifies it.
struct TableStatus {
  std::string name = {};         // schema.table
  std::string state = {};        // "waiting", "snapshot", "streaming" or "held"
  std::uint64_t rows_done = 0;   // of a running snapshot
  std::uint64_t rows_total = 0;  // an estimate; 0 = unknown
  std::int64_t lag_ms = -1;      // from the commit at the source to this connector's handling of the last change; 0 = idle; -1 = unknown
  std::string text = {};         // why the table is held
  std::string hint = {};         // what to do
  bool needs_snapshot = false;   // a sink's copy differs from its source, and a snapshot would repair it
};

// A number that only grows. Copyable; valid as long as its Context. [any thread]
class Counter {
 public:
  Counter(const sluice_host& host, std::uint32_t metric) : host_(&host), metric_(metric) {}
  void add(std::uint64_t delta = 1) const { host_->counter_add(host_->host_data, metric_, delta); }

 private:
  const sluice_host* host_;
  std::uint32_t metric_;
};

// A number that goes up and down. Copyable; valid as long as its Context. [any thread]
class Gauge {
 public:
  Gauge(const sluice_host& host, std::uint32_t metric) : host_(&host), metric_(metric) {}
  void set(double value) const { host_->gauge_set(host_->host_data, metric_, value); }

 private:
  const sluice_host* host_;
  std::uint32_t metric_;
};

// What one connector instance may ask of its host. Made by the SDK before the connector and outlives it; passed by reference. Thread-safe,
// except for what is marked [worker], which belongs to the thread that runs the current call.
class Context {
 public:
  explicit Context(const sluice_host& host) : host_(&host) {}
  Context(const Context&) = delete;
  Context& operator=(const Context&) = delete;

  [[nodiscard]] std::string_view connector_key() const { return {host_->connector_key.ptr, host_->connector_key.len}; }

  [[nodiscard]] bool log_enabled(LogLevel level) const;
  void log(LogLevel level, std::string_view message, const std::source_location& where = std::source_location::current()) const;

  // The name is a constant of the connector: [a-z_][a-z0-9_]*. The host prefixes it and adds the connector's key as a label.
  [[nodiscard]] Counter counter(std::string_view name, std::string_view help) const;
  [[nodiscard]] Gauge gauge(std::string_view name, std::string_view help) const;

  // Shows the condition in the connector's status until it is cleared or the connector is opened again. Setting it again updates the texts
  // and keeps the start time. A host without the conditions extension ignores both calls.
  void set_condition(const Condition& condition) const;
  void clear_condition(std::string_view code, std::string_view subject = {}) const;

  // Reports something that the connector cannot detect again, such as a gap at its origin. The host stores the condition before the
  // connector's next checkpoint, and shows it until the connector resolves it or an operator acknowledges it. Raising it again replaces
  // the texts. A host without the lasting-conditions extension treats it as an ordinary condition.
  LastingStatus raise_condition(const Condition& condition, const Occurrence& occurrence = {}) const;
  void resolve_condition(std::string_view code, std::string_view subject = {}) const;
  [[nodiscard]] LastingStatus lasting_condition(std::string_view code, std::string_view subject = {}) const;
  // Blocks until the raised conditions are durable. A sink calls it before it records progress in its own target. Throws ConnectorError.
  void sync_conditions() const;

  // Secret state: named texts that the host stores and never shows, such as a refresh token that rotates. All instances of the connector
  // share them. Both calls block. They throw ConnectorError if the log fails, and FatalError with the code secret_state.unavailable if the
  // host stores nothing, as in `sluice doctor`. Returns an empty secret if none is stored.
  [[nodiscard]] Secret secret_state(std::string_view name) const;
  // Stores `value` durably if the stored value equals `expected`. Returns whether `value` is now stored.
  [[nodiscard]] bool replace_secret_state(std::string_view name, const Secret& expected, const Secret& value) const;

  // Shows the table in the connector's status until it is removed or the connector is opened again. A host without the tables extension
  // ignores both calls.
  void set_table(const TableStatus& table) const;
  void remove_table(std::string_view name) const;

  // Whether the daemon exits once its sources have finished.
  [[nodiscard]] bool is_one_off() const;
  // Sources: tells a one-off job whether the source has reached the end of its input. Call it with false in open, and then in every poll.
  // For a source that never calls it, the job waits for idle time.
  void set_finished(bool finished) const;

  // Sources: there is something to poll.
  void wake() const { host_->wake(host_->host_data); }
  // Split sources: splits() would name others than before.
  void splits_changed() const;
  // [worker] Shown in the connector's status while it waits on its own.
  void retrying(std::uint32_t attempt, Duration wait, const Outcome& error) const;

  [[nodiscard]] std::uint64_t monotonic_ns() const { return host_->monotonic_ns(host_->host_data); }
  [[nodiscard]] std::int64_t wall_us() const { return host_->wall_us(host_->host_data); }
  [[nodiscard]] std::uint64_t random() const { return host_->random(host_->host_data); }

  // Set once by the host's cancel and never again reset: everything that waits must end. std::stop_callback reaches what waits elsewhere.
  [[nodiscard]] std::stop_token stop() const { return stop_.get_token(); }
  [[nodiscard]] bool cancelled() const { return stop_.stop_requested(); }
  void throw_if_cancelled() const {
    if (cancelled()) throw CancelledError();
  }
  // Waits on the host's clock; CancelledError if cancelled before or meanwhile.
  void wait_until_ns(std::uint64_t monotonic_ns) const;

  // [worker] The current call's deadline on monotonic_ns, and which attempt it is, from 1. A call has no deadline, SLUICE_NO_DEADLINE,
  // until the connector is to stop.
  [[nodiscard]] std::uint64_t deadline_ns() const { return call_.deadline_ns; }
  [[nodiscard]] std::uint32_t attempt() const { return call_.attempt; }

  [[nodiscard]] const sluice_host& host() const { return *host_; }
  // For the SDK's own thunks and for tests.
  void request_stop() noexcept { stop_.request_stop(); }
  void begin_call(const sluice_call& call) { call_ = call; }

 private:
  const sluice_host* host_;
  std::stop_source stop_;
  sluice_call call_{sizeof(sluice_call), 1, SLUICE_NO_DEADLINE};
};

}  // namespace sluice
