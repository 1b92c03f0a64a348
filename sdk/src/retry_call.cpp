// SPDX-License-Identifier: Apache-2.0
#include <sluice/retry_call.hpp>

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>
#include <vector>

#include <sluice/plugin.hpp>
#include <sluice/retry_progress.hpp>

#include "thunk.hpp"

namespace sluice {
namespace {

constexpr const char* kConnectivityCheck = "the connectivity check";

// Whether the open that runs on this thread has made its own attempts, which the SDK's must not multiply.
thread_local bool has_checked_connectivity = false;

// Holds shared objects from one attempt to open until the last.
class OpeningScope {
 public:
  OpeningScope() : outer_(std::exchange(current, this)) {}
  OpeningScope(const OpeningScope&) = delete;
  OpeningScope& operator=(const OpeningScope&) = delete;
  ~OpeningScope() { current = outer_; }

  static inline thread_local OpeningScope* current = nullptr;
  std::vector<std::shared_ptr<void>> kept;

 private:
  OpeningScope* outer_;
};

void throw_if_given_up(std::optional<GivenUp> given_up) {
  if (!given_up) return;
  Outcome& error = given_up->error;
  if (error.outcome_class == OutcomeClass::kTransient) error.scope = OutcomeScope::kConnector;
  if (given_up->attempts > 1) error.text += " (after " + std::to_string(given_up->attempts) + " attempts)";
  throw OutcomeError(std::move(error));
}

}  // namespace

bool is_worth_another_attempt(const Outcome& error) {
  if (error.outcome_class != OutcomeClass::kTransient) return false;
  return error.http_status == 0 || is_transient_status(error.http_status);
}

std::optional<GivenUp> retry(const Context& context, const RetryOptions& options, const std::function<void()>& operation) {
  RetryProgress progress(options.policy, std::min(options.deadline_ns, context.deadline_ns()));
  while (true) {
    context.throw_if_cancelled();
    Outcome error;
    try {
      operation();
      return std::nullopt;
    } catch (const CancelledError&) {
      throw;
    } catch (const OutcomeError& failed) {
      error = failed.outcome();
    }
    const auto wait = progress.failed(options.may_pass(error), error.retry_after, context.monotonic_ns(), context.random());
    if (!wait) {
      has_checked_connectivity = true;
      return GivenUp{std::move(error), progress.attempts(), progress.exhausted()};
    }
    context.retrying(progress.attempts(), *wait, error);
    context.wait_until_ns(time_after_ns(context.monotonic_ns(), *wait));
  }
}

void retry_or_throw(const Context& context, const RetryPolicy& policy, const std::function<void()>& operation) {
  throw_if_given_up(retry(context, {.policy = policy}, operation));
}

void check_connectivity(const Context& context, const RetryPolicy& policy, const std::function<void()>& probe) {
  has_checked_connectivity = true;
  retry_or_throw(context, policy, [&probe] {
    try {
      probe();
    } catch (const OutcomeError&) {
      throw;
    } catch (...) {
      throw detail::library_error(kConnectivityCheck);
    }
  });
}

void detail::open_with_retries(const Registration& registration, std::string_view config_json, const Context& context,
                               const std::function<void()>& open) {
  const auto policy = registration.connect_policy == nullptr ? std::nullopt : registration.connect_policy(config_json);
  if (!policy) return open();
  const auto may_pass = [](const Outcome& error) { return !has_checked_connectivity && is_worth_another_attempt(error); };
  has_checked_connectivity = false;
  OpeningScope scope;
  throw_if_given_up(retry(context, {.policy = *policy, .may_pass = may_pass}, [&] { with_library_errors(kConnectivityCheck, open); }));
}

void detail::keep_while_opening(std::shared_ptr<void> shared) {
  if (OpeningScope::current != nullptr) OpeningScope::current->kept.push_back(std::move(shared));
}

void RetryKeys::bind(Binding<RetryKeys>& b) {
  using std::chrono::minutes;
  const RetryKeys defaults;
  b.optional("max_attempts", &RetryKeys::max_attempts, defaults.max_attempts, {.min = 1, .max = 100},
             "Maximum number of attempts, including the first.");
  b.optional("base_delay", &RetryKeys::base_delay, defaults.base_delay, {.min = Duration{1}, .max = minutes(1)},
             "Delay before the first retry. It doubles with each retry and has 20% jitter.");
  // Tests of generated projects compare this description verbatim. The daemon waits for a longer delay in place of this loop.
  b.optional("max_delay", &RetryKeys::max_delay, defaults.max_delay, {.min = Duration{1}, .max = minutes(10)},
             "Maximum delay between attempts. It also caps a delay that the back end requests.");
}

void RetryKeys::validate() const {
  if (base_delay > max_delay) throw ConfigError("/base_delay", "base_delay must not be above max_delay");
}

void BreakerKeys::bind(Binding<BreakerKeys>& b) {
  const BreakerKeys defaults;
  b.optional("threshold", &BreakerKeys::threshold, defaults.threshold, {.min = 1, .max = 1'000'000},
             "Number of consecutive failures that opens the circuit breaker.");
  b.optional("cool_down", &BreakerKeys::cool_down, defaults.cool_down, {.min = Duration{1}, .max = std::chrono::hours(24)},
             "How long the circuit breaker stays open before it allows a trial call.");
}

BreakerGauges::BreakerGauges(const Context& context)
    : state_(context.gauge("breaker_state", "State of the circuit breaker: 0 closed, 1 open, 2 half open")),
      cool_down_(context.gauge("breaker_cool_down_seconds", "Seconds until the circuit breaker allows a trial call")) {}

void BreakerGauges::show(const CircuitBreaker& breaker, std::uint64_t now_ns) const {
  state_.set(static_cast<double>(breaker.state(now_ns)));
  cool_down_.set(std::chrono::duration<double>(breaker.remaining_cool_down(now_ns)).count());
}

}  // namespace sluice
