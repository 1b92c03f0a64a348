// SPDX-License-Identifier: Apache-2.0
// The conformance cases that break connections, and their model of the daemon.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include <sluice/testing/conformance.hpp>

namespace sluice::testing {

// Retries and reopens a connector by the rule in docs/reference/retries.md. It reports a finding by throwing std::runtime_error.
class Reconnection {
 public:
  // `source` is empty for a sink.
  explicit Reconnection(ConformanceSubject& subject, const sluice::Descriptor& source = {});

  [[nodiscard]] ConnectionFaults& faults() const { return faults_; }
  [[nodiscard]] bool must_open() const;

  // Each returns true if the call succeeded, and throws if the daemon would stop the connector or dead-letter a record.
  bool note_open(const std::optional<Outcome>& failure);
  bool note_call(const std::optional<Outcome>& failure);
  // Ends a series of consecutive failures.
  void note_success() { failures_ = 0; }

  // Repeats `attempt` until it returns true. If time runs out, the finding starts with `problem`.
  void repeat(const std::function<bool()>& attempt, const std::string& problem);

  // Each throws if the case has tested nothing.
  void expect_connection() const;
  void expect_lost_message() const;

 private:
  ConformanceSubject& subject_;
  ConnectionFaults& faults_;
  bool reopens_after_errors_;
  bool reopens_after_library_error_;
  bool is_open_ = false;
  bool has_opened_ = false;
  int failures_ = 0;
  std::optional<Outcome> last_failure_;
};

[[nodiscard]] Findings survives_an_idle_disconnect(SinkSubject& subject);
[[nodiscard]] Findings survives_a_disconnect_during_a_call(SinkSubject& subject);
[[nodiscard]] Findings starts_with_the_server_down(SinkSubject& subject);

[[nodiscard]] Findings survives_an_idle_disconnect(SourceSubject& subject);
[[nodiscard]] Findings survives_a_disconnect_during_a_call(SourceSubject& subject);
[[nodiscard]] Findings starts_with_the_server_down(SourceSubject& subject);

}  // namespace sluice::testing
