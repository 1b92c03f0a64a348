// SPDX-License-Identifier: Apache-2.0
#include "reconnection.hpp"

#include <stdexcept>

#include "conformance_support.hpp"

namespace sluice::testing {
namespace {

constexpr int kFailuresBeforeReopen = 2;
// On a slow machine, the time limit alone could end a case before the connector was reopened.
constexpr int kImmediateAttempts = 12;

ConnectionFaults& connection_faults_of(ConformanceSubject& subject) {
  auto* const connected = dynamic_cast<ConnectedSubject*>(&subject);
  if (connected == nullptr) throw std::logic_error("this test needs a subject that derives from WithProxy or WithFakeConnection");
  return connected->connection_faults();
}

bool counts_towards_reopen(const Outcome& failure) {
  const bool server_responded = failure.retry_after > Duration(0) || (failure.http_status != 0 && failure.http_status != 401);
  return failure.scope == OutcomeScope::kConnector && !server_responded;
}

}  // namespace

Reconnection::Reconnection(ConformanceSubject& subject, const sluice::Descriptor& source)
    : subject_(subject),
      faults_(connection_faults_of(subject)),
      reopens_after_errors_(!source.drains && !source.node_local),
      reopens_after_library_error_(!source.drains) {}

bool Reconnection::must_open() const {
  return !is_open_ || (reopens_after_errors_ && failures_ >= kFailuresBeforeReopen);
}

bool Reconnection::note_open(const std::optional<Outcome>& failure) {
  is_open_ = false;
  is_open_ = note_call(failure);
  has_opened_ = has_opened_ || is_open_;
  failures_ = 0;
  return is_open_;
}

bool Reconnection::note_call(const std::optional<Outcome>& failure) {
  if (!failure) return true;
  const OutcomeClass kind = failure->outcome_class;
  const bool is_reopening = has_opened_ && !is_open_;
  const bool is_tolerated = failure->code == "plugin.exception" ? is_reopening || (reopens_after_errors_ && failures_ > 0)
                                                                : is_reopening && kind == OutcomeClass::kInvalidConfig;
  if ((kind == OutcomeClass::kFatal || kind == OutcomeClass::kInvalidConfig) && !is_tolerated) {
    throw std::runtime_error("a connection failure stops the connector: " + shown(*failure) + "; throw ConnectorError instead");
  }
  if (kind == OutcomeClass::kPermanent && failure->scope == OutcomeScope::kRecord) {
    throw std::runtime_error("a connection failure dead-letters a valid record: " + shown(*failure) + "; throw ConnectorError instead");
  }
  if (counts_towards_reopen(*failure)) ++failures_;
  if (failure->code == "plugin.library_error" && reopens_after_library_error_) is_open_ = false;
  last_failure_ = failure;
  return false;
}

void Reconnection::repeat(const std::function<bool()>& attempt, const std::string& problem) {
  const TestHost clock;
  const Context timer(clock.table());
  const std::uint64_t deadline_ns = time_after_ns(timer.monotonic_ns(), subject_.reach_max());
  last_failure_.reset();
  for (int attempts = 1; !attempt(); ++attempts) {
    if (attempts < kImmediateAttempts) continue;
    if (timer.monotonic_ns() < deadline_ns) {
      timer.wait_until_ns(time_after_ns(timer.monotonic_ns(), kLook));
      continue;
    }
    if (!last_failure_) throw std::runtime_error(problem + ", and the connector reports no error");
    std::string finding = problem + "; the last error is: " + shown(*last_failure_);
    if (!reopens_after_errors_) {
      finding += "; a source with `drains` or `node_local` is not reopened, so it must reconnect by itself";
    } else if (!counts_towards_reopen(*last_failure_)) {
      finding += "; the daemon reconnects only after a ConnectorError without retry_after or an HTTP status";
    }
    throw std::runtime_error(finding);
  }
}

void Reconnection::expect_connection() const {
  if (faults_.connections() == 0) throw std::runtime_error("the connector bypasses the proxy or the fake connection; check config()");
}

void Reconnection::expect_lost_message() const {
  if (faults_.lost_messages() == 0) throw std::runtime_error("no message passed the proxy or the fake connection after open");
}

}  // namespace sluice::testing
