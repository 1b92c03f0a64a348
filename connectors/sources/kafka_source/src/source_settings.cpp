// SPDX-License-Identifier: Apache-2.0
#include "source_settings.hpp"

#include <memory>
#include <set>
#include <utility>

#include <re2/re2.h>

#include <sluice/time/rfc3339.hpp>

namespace sluice::kafka {

void SourceSettings::bind(Binding<SourceSettings>& b) {
  using namespace std::chrono_literals;
  b.optional("topics", &SourceSettings::topics, {}, "Kafka topics to read. Set this or `topic_pattern`.");
  b.optional("topic_pattern", &SourceSettings::topic_pattern, {}, {.min = 0, .max = 1024},
             "Regular expression (RE2) that must match the whole topic name. Names that start with `__` never match.");
  b.optional("group_id", &SourceSettings::group_id, {}, "Consumer group to join. Empty reads all partitions without a group.");
  b.optional("start_from", &SourceSettings::start_from, QueueStart::kEarliest,
             "Where the first run starts. Topics and partitions that appear later are read from their beginning.");
  b.optional("start_time", &SourceSettings::start_time, {},
             "RFC 3339 time. The first run starts each partition at its first record with this timestamp or a later one.");
  b.optional("on_out_of_range", &SourceSettings::on_out_of_range, OutOfRange::kError,
             "Action when Kafka has deleted or replaced unread records: hold that partition, or continue at its earliest offset.");
  bind_gaps(b);
  b.optional("route_by_topic", &SourceSettings::route_by_topic, false,
             "Write each Kafka topic to a Sluice topic of the same name, in the stream of the first `[[streams]]` entry.");
  b.optional("partitioning", &SourceSettings::partitioning, Partitioning::kPreserve,
             "`preserve` uses the Kafka partition number modulo the Sluice partition count. `key` hashes the key.");
  b.optional("format", &SourceSettings::format, MessageFormat::kRaw,
             "Format that sinks see on the records. Values are not parsed or changed.");
  b.optional("metadata_headers", &SourceSettings::metadata_headers, false,
             "Add the headers `kafka.topic`, `kafka.partition` and `kafka.offset`.");
  b.optional("refresh_interval", &SourceSettings::refresh_interval, 10s, {100ms, 1h},
             "How often to check the connection, measure the lag, and look for new or recreated topics and partitions.");
  bind_client(b);
}

void SourceSettings::validate() const {
  if (topics.empty() == topic_pattern.empty()) throw ConfigError("/topics", "set exactly one of `topics` and `topic_pattern`");
  for (const std::string& topic : topics) {
    if (!is_kafka_topic_name(topic)) {
      throw ConfigError("/topics", "\"" + topic + "\" is not a valid Kafka topic name",
                        "list each topic as its own string, or use `topic_pattern` for a regular expression");
    }
  }
  validate_gaps();
  if (!start_time.empty() && !rfc3339_to_us(start_time))
    throw ConfigError("/start_time", "\"" + start_time + "\" is not an RFC 3339 time", "write it like \"2026-03-01T12:30:00Z\"");
  if (!start_time.empty() && start_from == QueueStart::kLatest) throw ConfigError("/start_time", "set either `start_time` or `start_from`");
  (void)topic_filter();
  validate_client();
}

Properties SourceSettings::consumer_properties(Properties own) const {
  own.insert({
      // librdkafka requires a group id even for manual assignment. The placeholder group is never joined or committed to.
      {"group.id", group_id.empty() ? "sluice-unused" : group_id},
      {"enable.auto.commit", "false"},
      {"enable.auto.offset.store", "false"},
      {"auto.offset.reset", "error"},
      {"enable.partition.eof", "true"},
      {"check.crcs", "true"},
      {"fetch.wait.max.ms", "100"},  // metadata requests queue behind an idle fetch
  });
  return own;
}

TopicFilter SourceSettings::topic_filter() const {
  if (topic_pattern.empty()) {
    return [names = std::set<std::string>(topics.begin(), topics.end())](const std::string& name) { return names.contains(name); };
  }
  const auto pattern = std::make_shared<const re2::RE2>(topic_pattern, re2::RE2::Quiet);
  if (!pattern->ok())
    throw ConfigError("/topic_pattern", "\"" + topic_pattern + "\" is not a valid regular expression: " + pattern->error());
  return [pattern](const std::string& name) { return !name.starts_with("__") && re2::RE2::FullMatch(name, *pattern); };
}

}  // namespace sluice::kafka
