// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/supervisor/stall_limit.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <boost/json.hpp>
#include <sluice/duration.hpp>

#include "runtime/base/time_format.hpp"
#include "runtime/pipeline/failure.hpp"

namespace sluice::pipeline {
namespace {

constexpr std::string_view kLongCallCode = "pipeline.long_call";
constexpr const char* kStalledCode = "pipeline.stalled";
constexpr int kCalmLimitsPerReset = 12;

Duration plugin_timeout(const config::ConnectorConfig& config) {
  boost::system::error_code error;
  const boost::json::value settings = boost::json::parse(config.plugin_config_json, error);
  const boost::json::value* const timeout = settings.is_object() ? settings.get_object().if_contains("timeout") : nullptr;
  return timeout != nullptr && timeout->is_string() ? parse_duration(timeout->get_string()).value_or(Duration(0)) : Duration(0);
}

}  // namespace

StallLimit::StallLimit(const config::ConnectorConfig& config, std::chrono::milliseconds shortest)
    : first_limit_(std::max({shortest, 10 * config.stall_after, 2 * std::min<Duration>(plugin_timeout(config), std::chrono::days(365))})) {}

void StallLimit::enforce(const Crew& crew, Instant now) {
  if (crew.config().node_local) return;
  report_ignored_cancellations(crew, now);
  if ((now - slow_at_) / kCalmLimitsPerReset > first_limit_) limit_ = first_limit_;
  const Instant limit = limit_;
  for (const auto& runner : crew.runners()) {
    const std::optional<Instant> since = runner->call_silent_since();
    if (!since || now - *since < crew.config().stall_after) continue;
    const ConnectorStatus status = runner->snapshot();
    if (std::ranges::count(status.conditions, kLongCallCode, &plugin::Condition::code) > 0) alive_at_ = now;
    const Instant silence = now - std::max(*since, alive_at_);
    if (silence >= first_limit_) slow_at_ = now;
    // A call that opens or closes the connector never shows as stalled.
    if (status.state == State::kRunning || status.state == State::kPaused || silence < limit) continue;
    const plugin::Outcome why =
        refused(plugin::OutcomeClass::kTransient, kStalledCode,
                fmt::format("a call of the plugin made no progress for {}, so the connector is reopened",
                            format_span(std::chrono::duration_cast<std::chrono::milliseconds>(limit))),
                "Check the server, and the proxies and firewalls before it. If the call needs that long, raise `stall_after`.");
    if (!runner->interrupt(why)) continue;
    logging::Logger(crew.config().key).warn("{} [{}]", why.text, why.code);
    limit_ = 2 * limit;
    cancelled_at_[runner.get()] = now;
  }
}

void StallLimit::report_ignored_cancellations(const Crew& crew, Instant now) {
  std::erase_if(cancelled_at_, [&](const auto& cancelled) {
    const auto& [runner, at] = cancelled;
    if (!runner->is_restarting()) return true;
    const std::optional<Instant> since = runner->call_silent_since();
    if (!since || now - std::max(*since, at) < crew.config().stall_after) return false;
    const plugin::Outcome why =
        refused(plugin::OutcomeClass::kTransient, kStalledCode,
                "a stalled call of the plugin ignores its cancellation, so the connector cannot be reopened until the call returns",
                "Restart the daemon. With `isolation = \"process\"`, the daemon can end such a call.");
    runner->report(why);
    logging::Logger(crew.config().key).error("{} [{}] {}", why.text, why.code, why.hint);
    return true;
  });
}

}  // namespace sluice::pipeline
