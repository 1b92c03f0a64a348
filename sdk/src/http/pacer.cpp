// SPDX-License-Identifier: Apache-2.0
#include <sluice/http/pacer.hpp>

#include <algorithm>
#include <chrono>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include <sluice/http/url.hpp>
#include <sluice/retry.hpp>

#include "../thunk.hpp"

namespace sluice {
namespace {

// The daemon does longer waits, so that the call does not count as stalled.
constexpr Duration kPacingWaitMax = std::chrono::seconds(10);
constexpr Duration kRetryAfterWaitMax = std::chrono::seconds(1);

std::uint64_t request_interval_ns(double requests_per_second) {
  constexpr double kDayNs = 86'400e9;
  return requests_per_second > 0 ? static_cast<std::uint64_t>(std::min(1e9 / requests_per_second, kDayNs)) : 0;
}

// A status such as 404 describes one resource, so it must not be reported for the next request.
bool concerns_every_request(int status) {
  return status == 0 || status == 401 || status == 403 || status == 429 || status >= 500;
}

}  // namespace

struct HttpPacer::Schedule {
  std::mutex mutex;
  std::uint64_t next_turn_ns = 0;
  std::uint64_t held_until_ns = 0;  // from Retry-After
  std::optional<Outcome> failure;   // of the last request, or of the one that began the hold

  [[nodiscard]] std::uint64_t ready_at_ns() const { return std::max(next_turn_ns, held_until_ns); }

  [[noreturn]] void throw_wait(std::uint64_t now_ns) const {
    const auto wait = std::chrono::ceil<Duration>(std::chrono::nanoseconds(std::max(ready_at_ns(), now_ns + 1) - now_ns));
    if (failure) {
      throw ConnectorError(failure->code, failure->text, {.hint = failure->hint, .http_status = failure->http_status, .retry_after = wait});
    }
    const std::string cause = held_until_ns > next_turn_ns ? "the server's Retry-After" : "max_requests_per_second";
    throw ConnectorError("http.rate_limited", cause + " allows the next request in " + format_duration(wait), {.retry_after = wait});
  }
};

HttpPacer::HttpPacer(std::string_view url, double requests_per_second, const Context& context)
    : context_(context), interval_ns_(request_interval_ns(requests_per_second)) {
  static std::mutex mutex;
  static std::map<std::string, std::weak_ptr<Schedule>> schedules;
  const std::scoped_lock lock(mutex);
  std::erase_if(schedules, [](const auto& entry) { return entry.second.expired(); });
  std::weak_ptr<Schedule>& shared = schedules[std::string(context.connector_key()) + ' ' + parse_url(url).origin];
  schedule_ = shared.lock();
  if (!schedule_) shared = schedule_ = std::make_shared<Schedule>();
  detail::keep_while_opening(schedule_);
}

void HttpPacer::acquire() {
  const std::uint64_t latest_ns = time_after_ns(context_.monotonic_ns(), kPacingWaitMax);
  while (!try_acquire()) {
    {
      const std::scoped_lock lock(schedule_->mutex);
      const std::uint64_t now_ns = context_.monotonic_ns();
      if (schedule_->next_turn_ns > latest_ns || schedule_->held_until_ns > time_after_ns(now_ns, kRetryAfterWaitMax)) {
        schedule_->throw_wait(now_ns);
      }
    }
    context_.wait_until_ns(ready_at_ns());
  }
}

bool HttpPacer::try_acquire() {
  const std::scoped_lock lock(schedule_->mutex);
  const std::uint64_t now_ns = context_.monotonic_ns();
  if (now_ns < schedule_->ready_at_ns()) return false;
  if (interval_ns_ > 0) schedule_->next_turn_ns = now_ns + interval_ns_;
  return true;
}

void HttpPacer::record(const HttpResult& result) {
  if (result.end == HttpEnd::kCancelled) return;
  const std::scoped_lock lock(schedule_->mutex);
  const std::uint64_t now_ns = context_.monotonic_ns();
  // With 202, the header says when the result of that request will be ready.
  if (result.retry_after.count() > 0 && result.status != 202) {
    schedule_->held_until_ns = std::max(schedule_->held_until_ns, time_after_ns(now_ns, std::min(result.retry_after, kRetryAfterLimit)));
  } else if (now_ns < schedule_->held_until_ns) {
    return;
  }
  schedule_->failure = concerns_every_request(result.status) ? http_outcome(result, /*idempotent=*/true) : std::nullopt;
}

std::uint64_t HttpPacer::ready_at_ns() const {
  const std::scoped_lock lock(schedule_->mutex);
  return schedule_->ready_at_ns();
}

void HttpPacer::throw_if_refused() const {
  const std::scoped_lock lock(schedule_->mutex);
  const std::uint64_t now_ns = context_.monotonic_ns();
  if (schedule_->failure && now_ns < schedule_->held_until_ns) schedule_->throw_wait(now_ns);
}

}  // namespace sluice
