// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/kafka/handlers/topic_configs.hpp"

#include <ranges>

#include <fmt/format.h>

#include "runtime/base/logging.hpp"
#include "runtime/base/parse_number.hpp"
#include "runtime/base/text.hpp"

namespace sluice::kafka_api {
namespace {

using client::TopicOptions;
using std::chrono::milliseconds;

constexpr std::string_view kUnlimitedConfig = "9223372036854775807";

constexpr std::string_view kHardBytesConfig = "sluice.retention.hard.bytes";

struct TopicConfig {
  std::string_view name;
  std::string (*get)(const TopicOptions&);
  bool (*set)(TopicOptions&, std::string_view);  // false: the value is invalid
  bool is_fixed = false;                         // once the topic exists
};

// Calls `use` with the value if that is a number of at least `minimum`.
template <typename Use>
bool with_number(std::string_view text, std::int64_t minimum, Use use) {
  const auto number = parse_number<std::int64_t>(text);
  if (!number || *number < minimum) return false;
  use(*number);
  return true;
}

bool set_cleanup_policy(TopicOptions& options, std::string_view value) {
  bool compacts = false;
  bool deletes = false;
  for (const auto part : std::views::split(value, ',')) {
    const std::string_view policy(part.begin(), part.end());
    if (policy != "compact" && policy != "delete") return false;
    (policy == "compact" ? compacts : deletes) = true;
  }
  options.cleanup = !compacts ? metadata::Cleanup::kDelete : deletes ? metadata::Cleanup::kCompactAndDelete : metadata::Cleanup::kCompact;
  return compacts || deletes;
}

// The log has no gzip or Snappy, so they get the nearest codec.
bool set_compression_type(TopicOptions& options, std::string_view value) {
  const bool lz4 = value == "lz4" || value == "snappy" || value == "producer";
  const bool zstd = value == "zstd" || value == "gzip";
  options.compression = lz4 ? client::Codec::kLz4 : zstd ? client::Codec::kZstd : client::Codec::kNone;
  return lz4 || zstd || value == "uncompressed";
}

bool set_retention_ms(TopicOptions& options, std::string_view value) {
  return with_number(value, -1, [&](std::int64_t ms) {
    const bool forever = ms == -1 || ms > metadata::kRetentionAgeMax.count();
    options.retention.age = forever ? std::nullopt : std::optional(std::max(milliseconds(ms), metadata::kRetentionAgeMin));
  });
}

constexpr std::array<TopicConfig, 10> kTopicConfigs{{
    {"cleanup.policy", [](const TopicOptions& o) { return std::string(to_string(o.cleanup)); }, set_cleanup_policy},
    {"compression.type",
     [](const TopicOptions& o) { return std::string(o.compression == client::Codec::kNone ? "uncompressed" : to_string(o.compression)); },
     set_compression_type},
    {"delete.retention.ms", [](const TopicOptions& o) { return std::to_string(o.tombstone_age.count()); },
     [](TopicOptions& o, std::string_view value) {
       return with_number(value, 0, [&](std::int64_t ms) { o.tombstone_age = std::min(milliseconds(ms), metadata::kTombstoneAgeMax); });
     }},
    {"flush.messages", [](const TopicOptions& o) { return std::string(o.enforce_fsync ? "1" : kUnlimitedConfig); },
     [](TopicOptions& o, std::string_view value) {
       return with_number(value, 1, [&](std::int64_t count) { o.enforce_fsync = count == 1; });
     },
     true},
    {"flush.ms", [](const TopicOptions& o) { return std::to_string(o.flush_interval.count()); },
     [](TopicOptions& o, std::string_view value) {
       return with_number(value, 0, [&](std::int64_t ms) {
         o.flush_interval = std::clamp(milliseconds(ms), metadata::kFlushIntervalMin, metadata::kFlushIntervalMax);
       });
     }},
    {"max.message.bytes", [](const TopicOptions& o) { return std::to_string(o.batch_bytes_max.value_or(kFrameBytesMax)); },
     [](TopicOptions& o, std::string_view value) {
       return with_number(value, 0, [&](std::int64_t bytes) {
         o.batch_bytes_max = std::cmp_less(bytes, kFrameBytesMax) ? std::optional(narrow<std::uint32_t>(bytes)) : std::nullopt;
       });
     }},
    {"message.timestamp.type",
     [](const TopicOptions& o) {
       return std::string(o.timestamp_type == metadata::TimestampType::kCreateTime ? "CreateTime" : "LogAppendTime");
     },
     [](TopicOptions& o, std::string_view value) {
       o.timestamp_type = value == "CreateTime" ? metadata::TimestampType::kCreateTime : metadata::TimestampType::kLogAppendTime;
       return value == "CreateTime" || value == "LogAppendTime";
     }},
    {"retention.bytes", [](const TopicOptions& o) { return o.retention.bytes ? std::to_string(*o.retention.bytes) : std::string("-1"); },
     [](TopicOptions& o, std::string_view value) {
       return with_number(value, -1, [&](std::int64_t bytes) {
         o.retention.bytes = bytes == -1 ? std::nullopt : std::optional(static_cast<std::uint64_t>(std::max<std::int64_t>(bytes, 1)));
       });
     }},
    {"retention.ms", [](const TopicOptions& o) { return std::to_string(o.retention.age.value_or(milliseconds(-1)).count()); },
     set_retention_ms},
    {"segment.bytes", [](const TopicOptions& o) { return std::to_string(o.segment_bytes); },
     [](TopicOptions& o, std::string_view value) {
       return with_number(value, 1, [&](std::int64_t bytes) {
         o.segment_bytes = std::clamp(static_cast<std::uint64_t>(bytes), client::kSegmentBytesMin, client::kSegmentBytesMax);
       });
     },
     true},
}};

constexpr std::array<std::string_view, 17> kIgnoredConfigs{"compression.gzip.level",
                                                           "compression.lz4.level",
                                                           "compression.zstd.level",
                                                           "file.delete.delay.ms",
                                                           "follower.replication.throttled.replicas",
                                                           "index.interval.bytes",
                                                           "leader.replication.throttled.replicas",
                                                           "local.retention.bytes",
                                                           "local.retention.ms",
                                                           "message.downconversion.enable",
                                                           "message.format.version",
                                                           "min.cleanable.dirty.ratio",
                                                           "min.insync.replicas",
                                                           "preallocate",
                                                           "segment.index.bytes",
                                                           "segment.jitter.ms",
                                                           "segment.ms"};

// Other values of these are promises that Sluice would not keep.
constexpr std::array<std::pair<std::string_view, std::string_view>, 7> kSingleValueConfigs{{
    {"max.compaction.lag.ms", kUnlimitedConfig},
    {"message.timestamp.after.max.ms", kUnlimitedConfig},
    {"message.timestamp.before.max.ms", kUnlimitedConfig},
    {"message.timestamp.difference.max.ms", kUnlimitedConfig},
    {"min.compaction.lag.ms", "0"},
    {"remote.storage.enable", "false"},
    {"unclean.leader.election.enable", "false"},
}};

}  // namespace

TopicOptions default_topic_options(const BrokerOptions& options) {
  return {
      .partitions = options.default_partitions, .retention = {.wait_for_consumers = true}, .partitioner = metadata::Partitioner::kMurmur2};
}

std::vector<ConfigValue> describe_configs(const TopicOptions& options) {
  std::vector<ConfigValue> out;
  out.reserve(std::size(kTopicConfigs) + std::size(kSingleValueConfigs) + 1);
  for (const TopicConfig& config : kTopicConfigs)
    out.push_back({std::string(config.name), config.get(options), config.is_fixed, config.get(options) == config.get({})});
  for (const auto& [name, value] : kSingleValueConfigs) out.push_back({std::string(name), std::string(value), true});
  if (options.retention.hard_bytes) out.push_back({std::string(kHardBytesConfig), std::to_string(*options.retention.hard_bytes), true});
  return out;
}

Outcome<void> set_config(TopicOptions& options, std::string_view name, const std::optional<std::string>& value) {
  const auto invalid = [&](std::string_view why) {
    return refuse(ErrorCode::kInvalidConfig, fmt::format("the topic config `{}` {}", clean_text(name, 100), why));
  };
  if (const auto config = std::ranges::find(kTopicConfigs, name, &TopicConfig::name); config != kTopicConfigs.end()) {
    std::string text = value ? *value : config->get({});
    std::erase(text, ' ');
    if (!config->set(options, text)) return invalid(fmt::format("cannot be `{}`", clean_text(text, 100)));
    return {};
  }
  if (name == kHardBytesConfig) {
    if (value && parse_number<std::uint64_t>(*value) != options.retention.hard_bytes)
      return invalid("can be changed only with `sluice topic retention`");
    return {};
  }
  for (const auto& [single, allowed] : kSingleValueConfigs) {
    if (single != name) continue;
    if (value && *value != allowed) return invalid(fmt::format("can only be {} in Sluice", allowed));
    return {};
  }
  if (std::ranges::find(kIgnoredConfigs, name) == kIgnoredConfigs.end()) return invalid("is unknown");
  if (value) logging::Logger().warn("a Kafka client set the topic config {}, which has no effect in Sluice", name);
  return {};
}

}  // namespace sluice::kafka_api
