// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/options_json.hpp"

#include <limits>

#include "core/entry/limits.hpp"
#include "core/metadata/kafka_configs.hpp"
#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/errc.hpp"

namespace sluice::http {
namespace {

// Each function sets one option from the field of that name.
class OptionFields {
 public:
  explicit OptionFields(const boost::json::object& body) : body_(body) {}

  template <typename T>
  Result<void> number(std::string_view name, std::uint64_t min, std::uint64_t max, T& option) const {
    SLUICE_TRY(const auto value, number_field(body_, name, min, max));
    if (value) option = static_cast<T>(*value);
    return {};
  }
  template <typename T>
  Result<void> limit(std::string_view name, std::uint64_t min, std::uint64_t max, std::optional<T>& option) const {
    SLUICE_TRY(const auto value, number_field(body_, name, min, max));
    if (body_.contains(name)) option = value ? std::optional(static_cast<T>(*value)) : std::nullopt;
    return {};
  }
  Result<void> flag(std::string_view name, bool& option) const {
    SLUICE_TRY(const auto value, bool_field(body_, name));
    option = value.value_or(option);
    return {};
  }
  template <typename T>
  Result<void> choice(std::string_view name, Result<T> (*parse)(std::string_view), T& option) const {
    SLUICE_TRY(const auto value, string_field(body_, name));
    if (!value) return {};
    SLUICE_TRY(option, parse(*value));
    return {};
  }

 private:
  const boost::json::object& body_;
};

}  // namespace

Result<client::TopicOptions> with_option_fields(client::TopicOptions options, const boost::json::object& body) {
  constexpr std::uint64_t kLargestSize = std::numeric_limits<std::int64_t>::max();
  const OptionFields fields(body);
  client::RetentionOptions& retention = options.retention;
  SLUICE_CHECK(fields.number("partitions", 1, client::kPartitionsMax, options.partitions));
  SLUICE_CHECK(fields.flag("enforce_fsync", options.enforce_fsync));
  SLUICE_CHECK(fields.flag("index_sync", options.index_sync));
  SLUICE_CHECK(fields.choice("compression", client::parse_compression, options.compression));
  SLUICE_CHECK(
      fields.number("flush_interval_ms", metadata::kFlushIntervalMin.count(), metadata::kFlushIntervalMax.count(), options.flush_interval));
  SLUICE_CHECK(fields.number("segment_bytes", client::kSegmentBytesMin, client::kSegmentBytesMax, options.segment_bytes));
  SLUICE_CHECK(fields.limit("retention_bytes", 1, kLargestSize, retention.bytes));
  SLUICE_CHECK(fields.flag("wait_for_consumers", retention.wait_for_consumers));
  SLUICE_CHECK(fields.limit("hard_bytes", 1, kLargestSize, retention.hard_bytes));
  SLUICE_CHECK(fields.limit("retention_age_ms", metadata::kRetentionAgeMin.count(), metadata::kRetentionAgeMax.count(), retention.age));
  SLUICE_CHECK(fields.choice("cleanup", metadata::parse_cleanup, options.cleanup));
  SLUICE_CHECK(fields.number("tombstone_age_ms", 0, metadata::kTombstoneAgeMax.count(), options.tombstone_age));
  SLUICE_CHECK(fields.choice("timestamp_type", metadata::parse_timestamp_type, options.timestamp_type));
  SLUICE_CHECK(fields.choice("partitioner", metadata::parse_partitioner, options.partitioner));
  SLUICE_CHECK(fields.limit("batch_bytes_max", 1, entry::kEntryBytesMax, options.batch_bytes_max));
  SLUICE_CHECK(fields.flag("uses_record_time", options.uses_record_time));
  return options;
}

Result<client::TopicOptions> with_kafka_configs(client::TopicOptions options, const boost::json::object& body) {
  const boost::json::value* configs = body.if_contains("kafka_configs");
  if (configs == nullptr || configs->is_null()) return options;
  if (!configs->is_object()) return fail(Errc::kBadRequest, "'kafka_configs' must be an object");
  for (const auto& config : configs->get_object()) {
    if (config.value().is_null()) {
      metadata::reset_kafka_config(options, config.key(), {.enforce_fsync = options.enforce_fsync});
      continue;
    }
    if (!config.value().is_string()) return fail(Errc::kBadRequest, "the values of 'kafka_configs' must be strings or null");
    SLUICE_CHECK(metadata::set_kafka_config(options, config.key(), config.value().get_string()));
  }
  SLUICE_CHECK(metadata::check_kafka_configs(options));
  return options;
}

Result<client::TopicOptions> described_options(const boost::json::value& topic) {
  boost::system::error_code error;
  const boost::json::value* options = topic.find_pointer("/options", error);
  const boost::json::value* retention = topic.find_pointer("/options/retention", error);
  if (retention == nullptr || !retention->is_object()) return fail(Errc::kProtocol, "the topic's description has no options");
  boost::json::object fields = options->as_object();
  for (const auto& field : retention->as_object()) {
    const std::string name(field.key());
    fields[name == "bytes" || name == "age_ms" ? "retention_" + name : name] = field.value();
  }
  return with_option_fields({}, fields);
}

}  // namespace sluice::http
