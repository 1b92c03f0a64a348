// SPDX-License-Identifier: Apache-2.0
#include "core/metadata/kafka_configs.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/entry/limits.hpp"
#include "core/metadata/errc.hpp"

namespace sluice::metadata {
namespace {

using Millis = std::chrono::milliseconds;
using ConfigType = KafkaConfigType;

constexpr std::string_view kLongMax = "9223372036854775807";
constexpr std::string_view kTimestampAfter = "message.timestamp.after.max.ms";
constexpr std::string_view kTimestampBefore = "message.timestamp.before.max.ms";
constexpr std::string_view kTimestampDifference = "message.timestamp.difference.max.ms";
constexpr Millis kTimestampAfterDefault = std::chrono::hours(1);

constexpr auto kKafkaConfigs = std::to_array<KafkaConfig>({
    {"cleanup.policy", ConfigType::kList, "delete", "log.cleanup.policy", 0, 0, "compact,delete"},
    {"compression.gzip.level", ConfigType::kInt, "-1", "compression.gzip.level", -1, 9},
    {"compression.lz4.level", ConfigType::kInt, "9", "compression.lz4.level", 1, 17},
    {"compression.type", ConfigType::kString, "producer", "compression.type", 0, 0, "uncompressed,zstd,lz4,snappy,gzip,producer"},
    {"compression.zstd.level", ConfigType::kInt, "3", "compression.zstd.level", -131072, 22},
    {"delete.retention.ms", ConfigType::kLong, "86400000", "log.cleaner.delete.retention.ms", 0},
    {"file.delete.delay.ms", ConfigType::kLong, "60000", "log.segment.delete.delay.ms", 0},
    {"flush.messages", ConfigType::kLong, "1", "log.flush.interval.messages", 1},
    {"flush.ms", ConfigType::kLong, kLongMax, "log.flush.interval.ms", 0},
    {"follower.replication.throttled.replicas", ConfigType::kList, ""},
    {"index.interval.bytes", ConfigType::kInt, "4096", "log.index.interval.bytes", 0},
    {"leader.replication.throttled.replicas", ConfigType::kList, ""},
    {"local.retention.bytes", ConfigType::kLong, "-2", "log.local.retention.bytes", -2},
    {"local.retention.ms", ConfigType::kLong, "-2", "log.local.retention.ms", -2},
    {"max.compaction.lag.ms", ConfigType::kLong, kLongMax, "log.cleaner.max.compaction.lag.ms", 1},
    {"max.message.bytes", ConfigType::kInt, "33554432", "message.max.bytes", 0},
    {"message.downconversion.enable", ConfigType::kBoolean, ""},
    {"message.format.version", ConfigType::kString, ""},
    {kTimestampAfter, ConfigType::kLong, "3600000", "log.message.timestamp.after.max.ms", 0},
    {kTimestampBefore, ConfigType::kLong, kLongMax, "log.message.timestamp.before.max.ms", 0},
    {kTimestampDifference, ConfigType::kLong, "", "", 0},
    {"message.timestamp.type", ConfigType::kString, "CreateTime", "log.message.timestamp.type", 0, 0, "CreateTime,LogAppendTime"},
    {"min.cleanable.dirty.ratio", ConfigType::kDouble, "0.5", "log.cleaner.min.cleanable.ratio"},
    {"min.compaction.lag.ms", ConfigType::kLong, "0", "log.cleaner.min.compaction.lag.ms", 0},
    {"min.insync.replicas", ConfigType::kInt, "1", "min.insync.replicas", 1},
    {"preallocate", ConfigType::kBoolean, "false", "log.preallocate"},
    {"remote.log.copy.disable", ConfigType::kBoolean, "false"},
    {"remote.log.delete.on.disable", ConfigType::kBoolean, "false"},
    {"remote.storage.enable", ConfigType::kBoolean, "false"},
    {"retention.bytes", ConfigType::kLong, "-1", "log.retention.bytes"},
    {"retention.ms", ConfigType::kLong, "-1", "log.retention.ms", -1},
    {"segment.bytes", ConfigType::kInt, "1073741824", "log.segment.bytes", 14},  // the minimum of Kafka 3
    {"segment.index.bytes", ConfigType::kInt, "10485760", "log.index.size.max.bytes", 4},
    {"segment.jitter.ms", ConfigType::kLong, "0", "", 0},
    {"segment.ms", ConfigType::kLong, "604800000", "", 1},
    {"unclean.leader.election.enable", ConfigType::kBoolean, "false", "unclean.leader.election.enable"},
});

constexpr std::uint32_t kMessageBytesDefault = 32U << 20;  // the listener's limit for a request

template <typename Number>
std::optional<Number> parse_config_number(std::string_view text) {
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  Number number{};
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  return error == std::errc() && end == text.end() ? std::optional(number) : std::nullopt;
}

std::int64_t long_of(std::string_view canonical) {
  return parse_config_number<std::int64_t>(canonical).value_or(0);
}

// A config that determines a topic option. `set` takes a valid value, and rounds it to one that the option can have.
struct OptionConfig {
  std::string_view name;
  std::string (*get)(const TopicOptions&);
  void (*set)(TopicOptions&, std::string_view);
};

constexpr auto kOptionConfigs = std::to_array<OptionConfig>({
    {"cleanup.policy", [](const TopicOptions& o) { return std::string(to_string(o.cleanup)); },
     [](TopicOptions& o, std::string_view value) {
       o.cleanup = !value.contains("compact") ? Cleanup::kDelete
                   : value.contains("delete") ? Cleanup::kCompactAndDelete
                                              : Cleanup::kCompact;
     }},
    {"compression.type",
     [](const TopicOptions& o) {
       return std::string(o.compression == entry::Codec::kNone   ? "uncompressed"
                          : o.compression == entry::Codec::kZstd ? "zstd"
                                                                 : "producer");
     },
     [](TopicOptions& o, std::string_view value) {
       // The log has no gzip or Snappy, so they get the nearest codec.
       const bool is_dense = value == "zstd" || value == "gzip";
       o.compression = value == "uncompressed" ? entry::Codec::kNone : is_dense ? entry::Codec::kZstd : entry::Codec::kLz4;
     }},
    {"delete.retention.ms", [](const TopicOptions& o) { return std::to_string(o.tombstone_age.count()); },
     [](TopicOptions& o, std::string_view value) { o.tombstone_age = std::min(Millis(long_of(value)), kTombstoneAgeMax); }},
    {"flush.messages", [](const TopicOptions& o) { return std::string(o.enforce_fsync ? "1" : kLongMax); },
     [](TopicOptions& o, std::string_view value) { o.enforce_fsync = value == "1"; }},
    {"flush.ms",
     [](const TopicOptions& o) {
       const bool is_unused = o.enforce_fsync && o.flush_interval == TopicOptions().flush_interval;
       return is_unused ? std::string(kLongMax) : std::to_string(o.flush_interval.count());
     },
     [](TopicOptions& o, std::string_view value) {
       o.flush_interval =
           value == kLongMax ? TopicOptions().flush_interval : std::clamp(Millis(long_of(value)), kFlushIntervalMin, kFlushIntervalMax);
     }},
    {"max.message.bytes", [](const TopicOptions& o) { return std::to_string(o.batch_bytes_max.value_or(kMessageBytesDefault)); },
     [](TopicOptions& o, std::string_view value) {
       const auto bytes = static_cast<std::uint32_t>(std::max<std::int64_t>(long_of(value), 1));
       o.batch_bytes_max = bytes < kMessageBytesDefault ? std::optional(bytes) : std::nullopt;
     }},
    {"message.timestamp.type",
     [](const TopicOptions& o) { return std::string(o.timestamp_type == TimestampType::kCreateTime ? "CreateTime" : "LogAppendTime"); },
     [](TopicOptions& o, std::string_view value) {
       o.timestamp_type = value == "CreateTime" ? TimestampType::kCreateTime : TimestampType::kLogAppendTime;
     }},
    {"retention.bytes", [](const TopicOptions& o) { return o.retention.bytes ? std::to_string(*o.retention.bytes) : std::string("-1"); },
     [](TopicOptions& o, std::string_view value) {
       const std::int64_t bytes = long_of(value);
       o.retention.bytes = bytes < 0 ? std::nullopt : std::optional(static_cast<std::uint64_t>(std::max<std::int64_t>(bytes, 1)));
     }},
    {"retention.ms", [](const TopicOptions& o) { return std::to_string(o.retention.age.value_or(Millis(-1)).count()); },
     [](TopicOptions& o, std::string_view value) {
       const Millis age(long_of(value));
       o.retention.age = age.count() < 0 || age > kRetentionAgeMax ? std::nullopt : std::optional(std::max(age, kRetentionAgeMin));
     }},
    {"segment.bytes", [](const TopicOptions& o) { return std::to_string(o.segment_bytes); },
     [](TopicOptions& o, std::string_view value) {
       o.segment_bytes = std::clamp(static_cast<std::uint64_t>(long_of(value)), kSegmentBytesMin, kSegmentBytesMax);
     }},
});
static_assert(kMessageBytesDefault <= entry::kEntryBytesMax);

const OptionConfig* find_option_config(std::string_view name) {
  const auto* const found = std::ranges::find(kOptionConfigs, name, &OptionConfig::name);
  return found == kOptionConfigs.end() ? nullptr : found;
}

std::string_view trim_config_text(std::string_view text) {
  const auto is_blank = [](char c) { return static_cast<unsigned char>(c) <= ' '; };
  while (!text.empty() && is_blank(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_blank(text.back())) text.remove_suffix(1);
  return text;
}

// Messages reach terminals and logs.
std::string shown_config_text(std::string_view text) {
  std::string out(text.substr(0, 100));
  std::ranges::replace_if(out, [](char c) { return c < ' ' || c > '~'; }, '?');
  return out;
}

// Formats a number from 0 to 1 as Java does.
std::string java_fraction(double number) {
  std::array<char, 32> digits{};
  const bool is_small = number > 0 && number < 0.001;
  const auto format = is_small ? std::chars_format::scientific : std::chars_format::fixed;
  const std::string_view text(digits.begin(), std::to_chars(digits.begin(), digits.end(), number, format).ptr);
  const std::string_view mantissa = text.substr(0, text.find('e'));
  const std::string exponent = is_small ? fmt::format("E{}", long_of(text.substr(mantissa.size() + 1))) : "";
  return fmt::format("{}{}{}", mantissa, mantissa.contains('.') ? "" : ".0", exponent);
}

bool is_throttled_replica(std::string_view item) {
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  const std::size_t colon = item.find(':');
  if (colon == std::string_view::npos) return item.empty();
  return colon > 0 && colon + 1 < item.size() && std::ranges::count_if(item, is_digit) + 1 == std::ssize(item);
}

// The error says what the value must be.
std::expected<std::string, std::string> canonical_integer(const KafkaConfig& config, std::string_view text) {
  const std::int64_t maximum = std::min<std::int64_t>(config.maximum, config.type == ConfigType::kInt ? INT32_MAX : INT64_MAX);
  const auto number = parse_config_number<std::int64_t>(text);
  if (!number || *number < config.minimum || *number > maximum)
    return std::unexpected(fmt::format("an integer from {} to {}", config.minimum, maximum));
  if (config.name == "compression.gzip.level" && *number == 0) return std::unexpected("-1, or from 1 to 9");
  return std::to_string(*number);
}

std::expected<std::string, std::string> canonical_value(const KafkaConfig& config, std::string_view text) {
  if (config.type == ConfigType::kInt || config.type == ConfigType::kLong) return canonical_integer(config, text);
  if (config.type == ConfigType::kDouble) {
    const double number = parse_config_number<double>(text).value_or(-1);
    if (number >= 0 && number <= 1) return java_fraction(number);
    return std::unexpected("a number from 0 to 1");
  }
  if (config.type == ConfigType::kBoolean) {
    std::string lower(text);
    std::ranges::transform(lower, lower.begin(), [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; });
    if (lower != "true" && lower != "false") return std::unexpected("true or false");
    if (config.name == "remote.storage.enable" && lower == "true") return std::unexpected("false, because Sluice has no tiered storage");
    return lower;
  }
  const auto items = config.type == ConfigType::kList ? split_kafka_list(text) : std::vector{std::string(text)};
  const auto choices = split_kafka_list(config.choices);
  const auto is_choice = [&](const std::string& item) { return std::ranges::count(choices, item) != 0; };
  if (!choices.empty() && (items.empty() || !std::ranges::all_of(items, is_choice)))
    return std::unexpected(fmt::format("{}", fmt::join(choices, " or ")));
  if (config.name.ends_with(".replicas") && text != "*" && !std::ranges::all_of(items, is_throttled_replica))
    return std::unexpected("`*` or a list of PARTITION:BROKER");
  if (shown_config_text(text) != text && config.type == ConfigType::kString) return std::unexpected("a short ASCII text");
  return fmt::format("{}", fmt::join(items, ","));
}

std::optional<Millis> stored_millis(const TopicOptions& options, std::string_view name) {
  const auto found = options.kafka_configs.find(name);
  return found == options.kafka_configs.end() ? std::nullopt : std::optional(Millis(long_of(found->second)));
}

// Kafka 3 had one limit for both directions.
Millis timestamp_limit(const TopicOptions& options, std::string_view name) {
  const Millis fallback = name == kTimestampAfter && options.uses_record_time ? kTimestampAfterDefault : Millis::max();
  return stored_millis(options, name).value_or(stored_millis(options, kTimestampDifference).value_or(fallback));
}

}  // namespace

std::span<const KafkaConfig> kafka_configs() {
  return kKafkaConfigs;
}

const KafkaConfig* find_kafka_config(std::string_view name) {
  const auto* const found = std::ranges::find(kKafkaConfigs, name, &KafkaConfig::name);
  return found == kKafkaConfigs.end() ? nullptr : found;
}

std::vector<std::string> split_kafka_list(std::string_view list) {
  std::vector<std::string> items;
  if (trim_config_text(list).empty()) return items;
  for (std::size_t from = 0; from <= list.size();) {
    const std::size_t comma = std::min(list.find(',', from), list.size());
    items.emplace_back(trim_config_text(list.substr(from, comma - from)));
    from = comma + 1;
  }
  return items;
}

TopicOptions kafka_topic_options(std::uint32_t partitions) {
  return {
      .partitions = partitions, .retention = {.wait_for_consumers = true}, .partitioner = Partitioner::kMurmur2, .uses_record_time = true};
}

std::string kafka_config_value(const TopicOptions& options, const KafkaConfig& config) {
  if (const auto stored = options.kafka_configs.find(config.name); stored != options.kafka_configs.end()) return stored->second;
  if (const OptionConfig* option = find_option_config(config.name)) return option->get(options);
  if (config.name == kTimestampAfter || config.name == kTimestampBefore)
    return std::to_string(timestamp_limit(options, config.name).count());
  return std::string(config.default_value);
}

Result<void> set_kafka_config(TopicOptions& options, std::string_view name, std::string_view value) {
  const KafkaConfig* config = find_kafka_config(name);
  if (config == nullptr) return fail(Errc::kInvalidOption, fmt::format("the topic config `{}` is unknown", shown_config_text(name)));
  auto canonical = canonical_value(*config, trim_config_text(value));
  if (!canonical) {
    return fail(Errc::kInvalidOption,
                fmt::format("the topic config `{}` cannot be `{}`; it must be {}", name, shown_config_text(value), canonical.error()));
  }
  if (const OptionConfig* option = find_option_config(name)) option->set(options, *canonical);
  options.kafka_configs.insert_or_assign(std::string(name), *std::move(canonical));
  return {};
}

void reset_kafka_config(TopicOptions& options, std::string_view name, const TopicOptions& defaults) {
  options.kafka_configs.erase(std::string(name));
  if (const OptionConfig* option = find_option_config(name)) option->set(options, option->get(defaults));
}

Result<void> check_kafka_configs(const TopicOptions& options) {
  const Millis minimum = stored_millis(options, "min.compaction.lag.ms").value_or(Millis(0));
  const Millis maximum = stored_millis(options, "max.compaction.lag.ms").value_or(Millis::max());
  if (minimum <= maximum) return validate(options);
  return fail(Errc::kInvalidOption, fmt::format("the topic config `min.compaction.lag.ms` ({}) is above `max.compaction.lag.ms` ({})",
                                                minimum.count(), maximum.count()));
}

bool has_same_option(std::string_view name, const TopicOptions& left, const TopicOptions& right) {
  const OptionConfig* option = find_option_config(name);
  return option == nullptr || option->get(left) == option->get(right);
}

CopiedOptions options_from_kafka(std::uint32_t partitions, const KafkaConfigs& set_on_topic, const KafkaConfigs& inherited) {
  constexpr auto kInherited =
      std::to_array<std::string_view>({"cleanup.policy", "delete.retention.ms", "max.compaction.lag.ms", "message.timestamp.type",
                                       "min.compaction.lag.ms", "retention.bytes", "retention.ms", kTimestampAfter, kTimestampBefore});
  CopiedOptions out{kafka_topic_options(partitions), {}};
  const auto copy = [&](std::string_view name, std::string_view value) {
    if (const auto set = set_kafka_config(out.options, name, value); !set) out.skipped.push_back(set.error().message());
  };
  for (const auto& [name, value] : set_on_topic) {
    // A throttle names the brokers of the other cluster.
    if (!name.ends_with(".throttled.replicas")) copy(name, value);
  }
  for (const auto& [name, value] : inherited) {
    if (std::ranges::count(kInherited, name) == 0 || set_on_topic.contains(name)) continue;
    if (value != kafka_config_value(out.options, *find_kafka_config(name))) copy(name, value);
  }
  return out;
}

KafkaTimeLimits kafka_time_limits(const TopicOptions& options) {
  const auto if_finite = [](Millis limit) { return limit < kRetentionAgeMax ? std::optional(limit) : std::nullopt; };
  const Millis min_lag = stored_millis(options, "min.compaction.lag.ms").value_or(Millis(0));
  return {.min_compaction_lag = min_lag.count() > 0 ? std::optional(std::min(min_lag, kRetentionAgeMax)) : std::nullopt,
          .max_compaction_lag = if_finite(stored_millis(options, "max.compaction.lag.ms").value_or(Millis::max())),
          .timestamp_before = if_finite(timestamp_limit(options, kTimestampBefore)),
          .timestamp_after = if_finite(timestamp_limit(options, kTimestampAfter))};
}

std::optional<Millis> kafka_segment_age(const TopicOptions& options) {
  const auto age = stored_millis(options, "segment.ms");
  return age ? std::optional(std::clamp(*age, kRetentionAgeMin, kRetentionAgeMax)) : std::nullopt;
}

std::optional<TopicOptions> without_kafka_configs(TopicOptions options) {
  options.uses_record_time = false;
  if (kafka_time_limits(options) != KafkaTimeLimits()) return std::nullopt;
  options.kafka_configs.clear();
  return options;
}

}  // namespace sluice::metadata
