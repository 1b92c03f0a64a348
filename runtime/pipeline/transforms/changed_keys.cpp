// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/transforms/changed_keys.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "core/base/parse_number.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/pipeline/dead_letters/dead_letter_writer.hpp"
#include "runtime/pipeline/health/host_state.hpp"
#include "runtime/pipeline/topic_set.hpp"
#include "runtime/transform/hiding/changed_key.hpp"

namespace sluice::pipeline {

Result<bool> ChangedKeys::has_position() const {
  SLUICE_TRY(const auto topics, store_.topics.list_topics());
  const KnownSink own = to_known_sink(config_);
  for (const client::TopicInfo& topic : topics) {
    if (!own.reads(topic.name)) continue;
    for (const client::PartitionInfo& partition : topic.partitions) {
      if (partition.refused) continue;
      if (config_.type == config::ConnectorType::kSink) {
        SLUICE_TRY(const auto position, store_.offsets.position(partition.ref, config_.key));
        if (position && position->committed_next > Offset()) return true;
        continue;
      }
      SLUICE_TRY(const auto sources, store_.states.sources(partition.ref, config_.key));
      if (std::ranges::any_of(sources, [](const auto& source) { return source.sequence > 0; })) return true;
    }
  }
  return false;
}

Result<void> ChangedKeys::start() {
  const std::string& steps = config_.transforms_json;
  if (!steps.contains(R"("hash")") && !(steps.contains(R"("mask")") && steps.contains("$key"))) return {};
  const std::lock_guard lock(start_mutex_);
  const HostState state(store_, config_.key, "sluice__keys");
  auto stored = state.read();
  // An offline dead-letter partition is reported elsewhere, and must not stop the connector.
  if (!stored) return is_out_of_use(stored.error()) ? Result<void>() : fail(stored.error());
  if (*stored == "0") return {};
  SLUICE_TRY(const bool ran_before, has_position());
  // A purged connector is a new one.
  if (stored->empty() || !ran_before) {
    SLUICE_CHECK(state.update([&](std::string_view other) -> Result<std::string> {
      return *stored = !ran_before ? "0" : other.empty() ? std::to_string(clock_.wall().value()) : std::string(other);
    }));
  }
  upgraded_us_ = parse_number<std::int64_t>(*stored).value_or(0);
  return {};
}

void ChangedKeys::note(const std::vector<transform::FieldReport>& reports) {
  const auto report = std::ranges::find(reports, transform::kChangedKeyPath, &transform::FieldReport::path);
  // The condition always has the time of the upgrade, so that an acknowledgement covers later records and restarts.
  const std::int64_t found_us = report == reports.end() ? 0 : upgraded_us_.exchange(0);
  if (found_us == 0) return;
  const LastingEntry entry{
      .code = "pipeline.keys_changed",
      .text = fmt::format("{} now also hides its field in the record keys, so the destination may keep outdated rows under the old keys",
                          report->step),
      .hint =
          "If the destination replaces or deletes rows by key, empty it and load it again, for a mirror with `sluice connector "
          "snapshot`. A destination that only appends needs nothing.",
      .found_us = found_us};
  conditions_->raise(entry, clock_.wall().value());
  if (conditions_->has(entry.code)) logging::Logger(config_.key).warn("{} [{}] {}", entry.text, entry.code, entry.hint);
}

}  // namespace sluice::pipeline
