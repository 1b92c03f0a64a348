// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/transforms/step_notices.hpp"

#include <fmt/format.h>

#include "runtime/base/text.hpp"
#include "runtime/plugin/outcome.hpp"
#include "runtime/transform/chain.hpp"

namespace sluice::pipeline {
namespace {

std::string counted_records(std::uint64_t count) {
  return fmt::format("{} record{}", count, count == 1 ? "" : "s");
}

}  // namespace

std::string StepNotices::printable(const std::string& text) const {
  return clean_text(text, plugin::kOutcomeTextBytesMax, secrets_);
}

std::vector<plugin::Condition> StepNotices::note(const std::vector<transform::FieldReport>& reports, TimestampUs now) {
  const auto subject_of = [](const transform::FieldReport& report) { return fmt::format("{} {}", report.step, report.path); };
  std::vector<plugin::Condition> raised;
  if (reports.empty()) return raised;
  const std::lock_guard lock(mutex_);
  // A step and its condition may name the same field, and report on the same records.
  std::map<std::string, const transform::FieldReport*> merged;
  for (const transform::FieldReport& report : reports) {
    const transform::FieldReport*& kept = merged[subject_of(report)];
    if (kept == nullptr || report.found) kept = &report;
  }
  for (const auto& [subject, report] : merged) {
    Notice& notice = notices_[subject];
    notice.cleared = notice.cleared || report->found;
    if (notice.cleared) continue;
    const bool is_new = notice.records == 0;
    notice.records += report->misses;
    plugin::Condition& condition = notice.condition;
    if (is_new) condition = {.code = "pipeline.field_never_found", .subject = printable(subject), .since = now};
    condition.text =
        printable(fmt::format("{} has not found the field '{}' in {}{}", report->step, report->path, counted_records(notice.records),
                              report->hides ? ", so the data that it should hide may be passing in the clear" : ""));
    if (!notice.has_suggestion) {
      notice.has_suggestion = !report->similar.empty();
      condition.hint = printable((notice.has_suggestion ? fmt::format("Did you mean '{}'? ", report->similar) : "") +
                                 "Correct the path; `sluice preview` shows the fields that reach the step. If the field is rare, set "
                                 "warn_missing = false on the step.");
    }
    if (is_new) raised.push_back(condition);
  }
  return raised;
}

std::vector<plugin::Condition> StepNotices::note(const std::vector<transform::ToleratedFailure>& failures, TimestampUs now) {
  std::vector<plugin::Condition> raised;
  if (failures.empty()) return raised;
  const std::lock_guard lock(mutex_);
  for (const transform::ToleratedFailure& failure : failures) {
    Notice& notice = notices_[failure.step];
    const bool is_new = ++notice.records == 1;
    if (is_new) {
      notice.condition = {.code = "pipeline.step_failures_ignored",
                          .subject = printable(failure.step),
                          .severity = plugin::Severity::kInfo,
                          .hint = "This follows the step's on_error. Remove that key to keep such records as dead letters.",
                          .since = now};
    }
    notice.condition.text =
        printable(fmt::format("{} has {} {} on which it failed; last error: {}", failure.step, failure.dropped ? "dropped" : "passed",
                              counted_records(notice.records), failure.error.message()));
    if (is_new) raised.push_back(notice.condition);
  }
  return raised;
}

std::vector<plugin::Condition> StepNotices::conditions() const {
  std::vector<plugin::Condition> all;
  const std::lock_guard lock(mutex_);
  for (const auto& [subject, notice] : notices_) {
    if (!notice.cleared) all.push_back(notice.condition);
  }
  return all;
}

}  // namespace sluice::pipeline
