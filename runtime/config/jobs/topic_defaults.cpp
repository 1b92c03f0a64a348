// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/jobs/topic_defaults.hpp"

#include <algorithm>
#include <optional>

#include <boost/json.hpp>
#include <sluice/duration.hpp>
#include <sluice/size.hpp>

#include "core/client/topic.hpp"
#include "runtime/config/tree_json.hpp"

namespace sluice::config {
namespace json = boost::json;
namespace {

constexpr std::int64_t kEditionOfMergedRetention = 4;
// The size limit deletes whole segments.
constexpr std::uint64_t kSegmentsPerSizeLimit = 4;

// Nothing for a reference, which is not resolved yet, and for a value that validation rejects.
std::optional<std::uint64_t> written_size(const json::value& value) {
  if (value.is_int64() && value.get_int64() > 0) return static_cast<std::uint64_t>(value.get_int64());
  const auto size = value.is_string() ? parse_size(value.get_string()) : std::nullopt;
  return size ? std::optional(size->bytes) : std::nullopt;
}

std::string segment_size_for(std::uint64_t limit) {
  return format_size(Size{std::clamp(limit / kSegmentsPerSizeLimit, client::kSegmentBytesMin, client::kSegmentBytesMax)});
}

}  // namespace

json::object job_topic_defaults() {
  return {{"retention", json::object{{"age", format_duration(kJobRetentionAge)}, {"bytes", format_size(Size{kJobRetentionBytes})}}},
          {"segment_bytes", segment_size_for(kJobRetentionBytes)}};
}

json::object job_topic_defaults(const json::object& topic, const json::object& defaults, std::int64_t edition) {
  if (!topic.contains("retention") && !defaults.contains("retention")) return job_topic_defaults();
  if (edition < kEditionOfMergedRetention) return {};
  json::object written = object_at(topic, "retention");
  for (const auto& [key, value] : object_at(defaults, "retention")) written.emplace(key, value);
  // The limits would delete undelivered records, or the live keys of a compacted topic.
  const json::value* const waits = written.if_contains("wait_for_consumers");
  const json::value* const cleanup = (topic.contains("cleanup") ? topic : defaults).if_contains("cleanup");
  if ((waits != nullptr && *waits != true) || (cleanup != nullptr && *cleanup != "delete")) return {};

  json::object retention;
  if (!written.contains("age")) retention["age"] = format_duration(kJobRetentionAge);
  const bool has_size = written.contains("bytes");
  std::optional<std::uint64_t> limit = has_size ? written_size(written.at("bytes")) : kJobRetentionBytes;
  if (const json::value* const hard = written.if_contains("hard_bytes"); hard != nullptr && !has_size)
    limit = written_size(*hard).transform([](std::uint64_t bytes) { return std::min(bytes, kJobRetentionBytes); });
  if (limit && !has_size) retention["bytes"] = format_size(Size{*limit});

  json::object options;
  if (!retention.empty()) options["retention"] = std::move(retention);
  if (limit && !(has_size && defaults.contains("segment_bytes"))) options["segment_bytes"] = segment_size_for(*limit);
  return options;
}

}  // namespace sluice::config
