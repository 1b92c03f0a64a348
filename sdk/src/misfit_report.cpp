// SPDX-License-Identifier: Apache-2.0
#include <sluice/values/misfit_report.hpp>

#include <cstdlib>

namespace sluice::values {

void MisfitReport::add(std::string_view table, std::string_view column, Fit fit) {
  if (fit < Fit::kRounded) return;
  const bool is_rounded = fit == Fit::kRounded;
  subject_.assign(table).append(".").append(column);
  // Every row may be rounded, so the host is not asked each time.
  constexpr std::int64_t kRecheckUs = 1'000'000;
  const std::int64_t now = context_.wall_us();
  if (const auto seen = rounded_us_.find(subject_); is_rounded && seen != rounded_us_.end() && std::abs(now - seen->second) < kRecheckUs)
    return;
  const char* const code = is_rounded ? "value.rounded" : "value.replaced";
  if (!context_.lasting_condition(code, subject_).is_open()) {
    const char* const effect =
        is_rounded ? "are stored as the nearest value of its type" : "are stored as null or as the limit of its type";
    context_.raise_condition(
        {.code = code,
         .subject = subject_,
         .severity = is_rounded ? Severity::kInfo : Severity::kWarning,
         .text = "some values do not fit column " + subject_ + ", and " + effect,
         .hint = "Those rows have the source's value in " + (holder_.empty() ? original_column(column) : std::string(holder_)) + '.'});
    context_.sync_conditions();
  }
  if (is_rounded) rounded_us_[subject_] = now;
}

void MisfitReport::resolve(std::string_view table, std::string_view column) {
  subject_.assign(table).append(".").append(column);
  rounded_us_.erase(subject_);
  for (const char* const code : {"value.rounded", "value.replaced"}) {
    if (context_.lasting_condition(code, subject_).is_open()) context_.resolve_condition(code, subject_);
  }
}

RecordError key_misfit(std::string_view table, std::string_view column) {
  return RecordError("value.key", "a value does not fit the key column " + std::string(table) + '.' + std::string(column),
                     {.hint = "Create the table with a wider type or a string for that column."});
}

}  // namespace sluice::values
