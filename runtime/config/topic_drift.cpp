// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/topic_drift.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sluice/duration.hpp>
#include <sluice/size.hpp>

namespace sluice::config {
namespace {

std::string exact_size(std::optional<std::uint64_t> bytes) {
  return bytes ? format_size(Size{*bytes}) : "unlimited";
}

std::string exact_duration(std::optional<std::chrono::milliseconds> span) {
  return span ? format_duration(*span) : "unlimited";
}

bool kafka_keeps_option(std::string_view key) {
  constexpr auto kLacking = std::to_array<std::string_view>(
      {"enforce_fsync", "flush_interval", "index_sync", "segment_bytes", "retention.hard_bytes", "retention.wait_for_consumers"});
  return std::ranges::count(kLacking, key) == 0;
}

std::string remedy_for_option(std::string_view key, const std::string& topic) {
  if (key == "partitions") return fmt::format("run `sluice topic add-partitions {}` for more partitions", topic);
  if (key == "enforce_fsync" || key == "index_sync") return "create the topic again";
  return fmt::format("run `sluice topic configure {}`", topic);
}

}  // namespace

std::map<std::string, std::string> option_texts(const client::TopicOptions& options) {
  return {{"partitions", std::to_string(options.partitions)},
          {"enforce_fsync", fmt::to_string(options.enforce_fsync)},
          {"flush_interval", exact_duration(options.flush_interval)},
          {"index_sync", fmt::to_string(options.index_sync)},
          {"compression", std::string(entry::to_string(options.compression))},
          {"segment_bytes", exact_size(options.segment_bytes)},
          {"retention.bytes", exact_size(options.retention.bytes)},
          {"retention.age", exact_duration(options.retention.age)},
          {"retention.wait_for_consumers", fmt::to_string(options.retention.wait_for_consumers)},
          {"retention.hard_bytes", exact_size(options.retention.hard_bytes)},
          {"cleanup", std::string(metadata::to_string(options.cleanup))},
          {"tombstone_age", exact_duration(options.tombstone_age)},
          {"timestamp_type", std::string(metadata::to_string(options.timestamp_type))},
          {"partitioner", std::string(metadata::to_string(options.partitioner))},
          {"batch_bytes_max", exact_size(options.batch_bytes_max)}};
}

std::optional<std::string> topic_drift(const StreamConfig& stream, const client::TopicOptions& actual, TopicOwner owner,
                                       const StreamConfig* previous) {
  std::map<std::string, std::string> wanted = stream.written_options;
  if (previous != nullptr) {
    const auto now = option_texts(stream.topic);
    for (const auto& [key, text] : previous->written_options) wanted.try_emplace(key, now.at(key));
  }
  const auto found = option_texts(actual);
  const std::string topic = client::to_string(stream.name);
  std::vector<std::string> differences;
  std::set<std::string> remedies;
  for (const auto& [key, text] : wanted) {
    if (text == found.at(key) || (owner == TopicOwner::kKafka && !kafka_keeps_option(key))) continue;
    if (key == "partitioner" && actual.partitions == 1) continue;  // every key has the same partition
    differences.push_back(fmt::format("{} = {} (not {})", key, found.at(key), text));
    remedies.insert(remedy_for_option(key, topic));
  }
  if (differences.empty()) return std::nullopt;
  return fmt::format("topic {} exists and keeps {}. Topic options apply only at creation: {}, or correct the definition", topic,
                     fmt::join(differences, ", "), fmt::join(remedies, " and "));
}

}  // namespace sluice::config
