// SPDX-License-Identifier: Apache-2.0
#include <sluice/queue/gap_report.hpp>

#include <algorithm>
#include <sstream>
#include <utility>

#include <sluice/time/rfc3339.hpp>

namespace sluice {

void GapSettings::validate_gaps() const {
  if (!acknowledge_gaps_before.empty() && !rfc3339_to_us(acknowledge_gaps_before)) {
    throw ConfigError("/acknowledge_gaps_before", "is not an RFC 3339 time", "copy the value from `sluice connector why`");
  }
}

GapReport::GapReport(const Context& context, const GapSettings& settings, std::string code, std::string prevention)
    : context_(context),
      code_(std::move(code)),
      prevention_(std::move(prevention)),
      acknowledged_us_(rfc3339_to_us(settings.acknowledge_gaps_before).value_or(0)) {}

void GapReport::add(std::string text) {
  context_.log(LogLevel::kWarn, text);
  std::ranges::replace(text, '\n', ' ');
  const std::scoped_lock lock(mutex_);
  ++count_;
  // A time in the future must not acknowledge gaps in advance.
  newest_us_ = std::max(context_.wall_us(), acknowledged_us_);
  newest_ = std::move(text);
  show();
}

std::string GapReport::encode() const {
  const std::scoped_lock lock(mutex_);
  return count_ == 0 ? "" : std::to_string(count_) + ' ' + std::to_string(newest_us_) + ' ' + newest_;
}

void GapReport::restore(std::string_view line) {
  if (line.empty()) return;
  const std::scoped_lock lock(mutex_);
  std::istringstream in{std::string(line)};
  if (!std::getline(in >> count_ >> newest_us_ >> std::ws, newest_) || newest_us_ < 0 || newest_us_ == INT64_MAX) {
    throw FatalError("queue.state", "the stored state is corrupt", {.hint = "give the connector a new key"});
  }
  if (newest_us_ < acknowledged_us_) count_ = 0;
  if (count_ > 0) show();
}

void GapReport::show() const {
  context_.set_condition({.code = code_,
                          .text = count_ > 1 ? newest_ + " (the newest of " + std::to_string(count_) + " gaps)" : newest_,
                          .hint = prevention_ + "; to accept the loss, add acknowledge_gaps_before = \"" + us_to_rfc3339(newest_us_ + 1) +
                                  "\" to [plugin_config]"});
}

}  // namespace sluice
