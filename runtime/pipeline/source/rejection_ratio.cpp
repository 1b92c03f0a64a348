// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/source/rejection_ratio.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace sluice::pipeline {

void RejectionRatio::show(const PolledRecords& stored, const config::ConnectorConfig& config, TimestampUs now,
                          std::vector<plugin::Condition>& conditions) {
  constexpr const char* kCode = "pipeline.records_rejected";
  constexpr double kRecordsMin = 10;
  constexpr double kRecordsMax = 1000;
  const auto rejected = static_cast<double>(stored.dead_letters.size() + stored.skipped);
  rejected_ += rejected;
  total_ += rejected + static_cast<double>(stored.records + stored.filtered);
  if (total_ > kRecordsMax) {
    rejected_ *= kRecordsMax / total_;
    total_ = kRecordsMax;
  }
  auto shown = std::ranges::find(conditions, kCode, &plugin::Condition::code);
  if (total_ < kRecordsMin || rejected_ <= config.failure.dead_letter_ratio_max * total_) {
    if (shown != conditions.end()) conditions.erase(shown);
    return;
  }
  const bool skips = config.failure.record == config::Disposition::kSkip;
  if (shown == conditions.end()) {
    shown = conditions.emplace(shown);
    shown->code = kCode;
    shown->since = now;
    shown->hint = skips ? "Set failure.record = \"dead_letter\" to keep the records and see why they fail."
                        : fmt::format("Run `sluice dlq list {}` to see why, and fix the transforms, the format or the sender.", config.key);
  }
  shown->text =
      fmt::format("{:.0f}% of the recent records {}", 100 * rejected_ / total_, skips ? "failed and were skipped" : "became dead letters");
}

}  // namespace sluice::pipeline
