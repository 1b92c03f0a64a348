// SPDX-License-Identifier: Apache-2.0
#include <sluice/queue/gap_report.hpp>

#include <algorithm>
#include <charconv>
#include <sstream>
#include <utility>

#include <sluice/time/rfc3339.hpp>

namespace sluice {

void GapSettings::validate_gaps() const {
  if (!acknowledge_gaps_before.empty() && !rfc3339_to_us(acknowledge_gaps_before)) {
    throw ConfigError("/acknowledge_gaps_before", "is not an RFC 3339 time",
                      "write a time such as 2026-03-01T12:30:00Z, or remove the setting and use `sluice connector acknowledge`");
  }
}

GapReport::GapReport(const Context& context, const GapSettings& /*settings*/, std::string code, std::string prevention)
    : context_(context), code_(std::move(code)), prevention_(std::move(prevention)) {}

void GapReport::add(std::string text) {
  context_.log(LogLevel::kWarn, text);
  std::ranges::replace(text, '\n', ' ');
  const std::scoped_lock lock(mutex_);
  const std::string detail = context_.lasting_condition(code_).detail;
  std::uint64_t earlier = 0;
  std::from_chars(detail.data(), detail.data() + detail.size(), earlier);
  raise(std::move(text), earlier + 1, /*found_us=*/0);
}

std::string GapReport::encode() const {
  return {};
}

void GapReport::restore(std::string_view line) {
  if (line.empty()) return;
  std::istringstream in{std::string(line)};
  std::uint64_t count = 0;
  std::int64_t found_us = 0;
  std::string newest;
  if (!std::getline(in >> count >> found_us >> std::ws, newest) || found_us < 0 || found_us == INT64_MAX) {
    throw FatalError("queue.state", "the stored state is corrupt", {.hint = "give the connector a new `key`"});
  }
  const std::scoped_lock lock(mutex_);
  if (count > 0) raise(std::move(newest), count, std::max<std::int64_t>(found_us, 1));
}

// The count is in the detail, because the host counts a migrated line as one occurrence.
void GapReport::raise(std::string newest, std::uint64_t count, std::int64_t found_us) const {
  if (count > 1) newest += " (the newest of " + std::to_string(count) + " gaps)";
  context_.raise_condition({.code = code_, .text = std::move(newest), .hint = prevention_},
                           {.found_us = found_us, .detail = std::to_string(count)});
}

}  // namespace sluice
