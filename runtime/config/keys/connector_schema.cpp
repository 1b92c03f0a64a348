// SPDX-License-Identifier: Apache-2.0
#include <sluice/size.hpp>

#include "core/client/topic.hpp"
#include "runtime/config/jobs/declaration.hpp"
#include "runtime/config/judges.hpp"
#include "runtime/config/kafka_topics.hpp"
#include "runtime/config/schemas.hpp"

namespace sluice::config {
namespace {

constexpr auto kKiBytes = static_cast<std::int64_t>(kKiB.bytes);
constexpr std::int64_t kMiBytes = 1024 * kKiBytes;
constexpr std::int64_t kGiBytes = 1024 * kMiBytes;
constexpr std::int64_t kTiBytes = 1024 * kGiBytes;

std::vector<std::string> dispositions() {
  return {"stop", "skip", "dead_letter"};
}

// The stream `kafka` allows the most. bind.cpp applies the stricter rule of the others.
std::optional<std::string> judge_topic_of_any_stream(const Tree& value) {
  if (metadata::validate(client::TopicName{std::string(client::kKafkaStream), std::get<std::string>(value.value)})) return std::nullopt;
  return judge_topic_name(value);
}

std::optional<std::string> judge_kafka_topic(const Tree& value) {
  if (from_kafka_name(std::get<std::string>(value.value))) return std::nullopt;
  return "must have 1 to 249 letters, digits, '.', '_' and '-', and cannot name one of Kafka's internal topics";
}

std::optional<std::string> validate_copy_topic(const Tree& value) {
  const auto& name = std::get<std::string>(value.value);
  if (name.starts_with("dlq.dlq.") || name.starts_with("dlq.secrets.")) return "cannot begin with `dlq.dlq.` or `dlq.secrets.`";
  return judge_kafka_topic(value);
}

Schema streams_schema() {
  Schema stream{
      .kind = Kind::kTable,
      .members = {
          {.name = "stream",
           .kind = Kind::kString,
           .description = "Namespace of the topic. The full topic name is `stream/topic`. Required with `topic` and `topic_pattern`.",
           .judge = judge_topic_name},
          {.name = "topic",
           .kind = Kind::kString,
           .description = "Topic that a source writes or a sink reads. If it does not exist, it is created with the "
                          "options in this table. Each entry needs this or one of the next three.",
           .judge = judge_topic_of_any_stream},
          {.name = "topic_pattern",
           .kind = Kind::kString,
           .description = "Sinks, instead of `topic`: read every topic of the stream that matches this glob (`*`, `?`), "
                          "including topics created later. It never matches dead letters, and a leading `_` only if it begins with one."},
          {.name = "kafka_topic",
           .kind = Kind::kString,
           .description = "Instead of `stream` and `topic`: the topic's name for Kafka clients, such as `shop.orders`.",
           .judge = judge_kafka_topic},
          {.name = "kafka_topic_regex",
           .kind = Kind::kString,
           .description = "Sinks, instead of `stream` and `topic`: read every topic whose whole Kafka name matches this regular "
                          "expression, including topics created later. It ignores `backend.topic_prefix`, and skips ambiguous names.",
           .maximum = 4096,
           .judge = [](const Tree& value) { return kafka_regex_fault(std::get<std::string>(value.value)); }}}};
  for (Schema& member : topic_members()) stream.members.push_back(std::move(member));
  return {.name = "streams",
          .kind = Kind::kArray,
          .description = "The topics of this connector, each a `[[streams]]` table.",
          .is_required = true,
          .minimum = 1,
          .maximum = 64,
          .members = {std::move(stream)}};
}

std::vector<Schema> connector_head() {
  return {
      {.name = "key",
       .kind = Kind::kString,
       .description = "The connector's name, unique on this daemon: lower-case words joined by single underscores. A renamed connector "
                      "starts as a new one.",
       .is_required = true,
       .maximum = 64,
       .judge = judge_connector_key},
      {.name = "type",
       .kind = Kind::kString,
       .description = "A source writes records to topics; a sink reads them from topics.",
       .is_required = true,
       .choices = {"source", "sink"}},
      {.name = "plugin",
       .kind = Kind::kString,
       .description = "Id of a plugin in the search path, or the path of its file.",
       .is_required = true,
       .judge = judge_not_empty},
      {.name = "plugin_version",
       .kind = Kind::kString,
       .description = "Version that the plugin must have, or its first parts: `\"1.4\"` accepts 1.4 and 1.4.2, but not 1.40.",
       .default_note = "any version",
       .judge = judge_plugin_version},
      {.name = "connector",
       .kind = Kind::kString,
       .description = "Connector id, for a plugin that contains several connectors of this type.",
       .default_note = "the only one of this type",
       .judge = judge_not_empty},
      {.name = "enabled", .kind = Kind::kBool, .description = "A disabled connector is listed and not started.", .default_toml = "true"},
      {.name = "start_from",
       .kind = Kind::kString,
       .description = "Where to start in a partition without a committed offset: `earliest`, `latest`, or an RFC 3339 or TOML date-time.",
       .default_toml = "\"earliest\"",
       .is_sink_only = true,
       .judge = judge_start_from},
      {.name = "on_out_of_range",
       .kind = Kind::kString,
       .description =
           "Action when retention deleted unread records: `error` stops the connector; `earliest` continues and counts them as expired.",
       .default_toml = "\"error\"",
       .is_sink_only = true,
       .choices = {"error", "earliest"}},
      {.name = "ordering",
       .kind = Kind::kString,
       .description = "Ordering guarantee during retries. A retried record blocks later records of its `partition`, of its `key`, or "
                      "`none`. The key is that in the topic, before any transform.",
       .default_toml = "\"partition\"",
       .is_sink_only = true,
       .choices = {"partition", "key", "none"}},
      {.name = "request_snapshots",
       .kind = Kind::kBool,
       .description = "For a mirror: ask the change source for a snapshot of each table that the target lacks or has only in part.",
       .default_toml = "false",
       .is_sink_only = true},
      {.name = "stall_after",
       .kind = Kind::kDuration,
       .description = "The state becomes `stalled` when pending work makes no progress for this long.",
       .default_toml = "\"30s\"",
       .minimum = kSecondMs,
       .maximum = 24 * kHourMs},
      {.name = "max_record_bytes",
       .kind = Kind::kSize,
       .description = "Maximum record size. Larger records are handled by `failure.record`.",
       .default_toml = "\"8MiB\"",
       .minimum = kKiBytes,
       .maximum = 8 * kMiBytes},
      {.name = "workers",
       .kind = Kind::kInteger,
       .description = "Number of parallel instances, each on its own thread. Sink workers share the partitions; source workers share the "
                      "splits. The plugin must support it.",
       .default_toml = "1",
       .minimum = 1,
       .maximum = 256},
      {.name = "isolation",
       .kind = Kind::kString,
       .description = "Run the plugin inside the daemon, or in a child process so that a crash affects only this connector.",
       .default_toml = "\"in_process\"",
       .choices = {"in_process", "process"}},
      {.name = "rate_limit",
       .kind = Kind::kTable,
       .description = "Limits the connector's throughput.",
       .members = {{.name = "records_per_second",
                    .kind = Kind::kInteger,
                    .description = "Maximum records per second.",
                    .default_note = "no limit",
                    .minimum = 1,
                    .maximum = 1'000'000'000}}},
  };
}

}  // namespace

Schema failure_schema() {
  return {
      .name = "failure",
      .kind = Kind::kTable,
      .description = "Error handling for individual records. An outage of the whole back end is retried indefinitely and skips no records.",
      .members = {
          {.name = "record",
           .kind = Kind::kString,
           .description = "Action for a record that fails permanently.",
           .default_toml = "\"dead_letter\"",
           .choices = dispositions()},
          {.name = "acknowledge_gaps_before",
           .kind = Kind::kString,
           .description = "Clears the warnings about Debezium's events and outbox rows that a transform failed before this RFC 3339 time.",
           .judge = judge_time},
          {.name = "transient",
           .kind = Kind::kTable,
           .description = "Handling of retriable record errors.",
           .members = {{.name = "policy",
                        .kind = Kind::kPolicy,
                        .description =
                            "Retry limit for a record with a retriable error: `\"unlimited\"`, a number of attempts, or a duration.",
                        .default_toml = "\"unlimited\"",
                        .minimum = 1,
                        .maximum = 1'000'000'000},
                       {.name = "then",
                        .kind = Kind::kString,
                        .description = "Action when the retry limit is reached.",
                        .default_toml = "\"stop\"",
                        .choices = dispositions()}}},
          {.name = "dead_letter",
           .kind = Kind::kTable,
           .description = "The dead-letter topic, `dlq.<key>`.",
           .members = {{.name = "max_ratio",
                        .kind = Kind::kNumber,
                        .description =
                            "Stop a sink when more than this fraction of its last 1000 records was dead-lettered, after the "
                            "first 100. From edition 3 on, `[restart]` then applies, except in a one-off job. A source warns and "
                            "keeps running.",
                        .default_toml = "0.5",
                        .number_minimum = 0,
                        .number_maximum = 1},
                       {.name = "kafka_topic",
                        .kind = Kind::kString,
                        .description = "Sinks only. Also write each failed record, unchanged, to the topic with this Kafka name.",
                        .judge = validate_copy_topic},
                       {.name = "connect_name",
                        .kind = Kind::kString,
                        .description = "Give the records in `kafka_topic` Kafka Connect's `__connect.errors.*` headers, with this "
                                       "connector name. The exception's class is Sluice's error code, and there is no stack trace.",
                        .maximum = 255}}},
      }};
}

Schema batching_schema() {
  return {.name = "batching",
          .kind = Kind::kTable,
          .description = "Batch sizes and backpressure.",
          .members = {
              {.name = "max_records",
               .kind = Kind::kInteger,
               .description = "Maximum records per batch. Bulk connectors default to 10000. Bulk sources on Kafka default to "
                              "100000. Unless this is set, some sinks take table rows up to `max_unacked_records`.",
               .default_toml = "1000",
               .minimum = 1,
               .maximum = 100'000},
              {.name = "max_bytes",
               .kind = Kind::kSize,
               .description = "Maximum bytes per batch.",
               .default_toml = "\"4MiB\"",
               .minimum = kKiBytes,
               .maximum = 16 * kMiBytes},
              {.name = "linger",
               .kind = Kind::kDuration,
               .description = "How long to wait for more records before sending a partial batch. 0 sends at once.",
               .default_toml = "\"0ms\"",
               .minimum = 0,
               .maximum = 60 * kSecondMs},
              {.name = "flush_interval",
               .kind = Kind::kDuration,
               .description = "Sinks that buffer, such as those that write objects: how long accepted records may wait for a flush. 0 "
                              "flushes when idle and at least every second. The unacked limits, a pause and a shutdown flush earlier. "
                              "s3_sink defaults to 5m.",
               .default_toml = "\"0s\"",
               .minimum = 0,
               .maximum = 3600 * kSecondMs},
              {.name = "min_interval",
               .kind = Kind::kDuration,
               .description = "Bulk connectors: time between polls, idle flushes and offset commits in a steady trickle. Occasional "
                              "records do not wait. 0 gives the lowest latency and uses more CPU.",
               .default_toml = "\"50ms\"",
               .minimum = 0,
               .maximum = kSecondMs},
              {.name = "max_unacked_records",
               .kind = Kind::kInteger,
               .description = "Reading pauses when a sink has accepted this many records of a partition without making them durable. Bulk "
                              "connectors default to 100000. Unless this is set, some sinks do not count table rows.",
               .default_toml = "10000",
               .minimum = 1,
               .maximum = 10'000'000},
              {.name = "max_unacked_bytes",
               .kind = Kind::kSize,
               .description = "Reading pauses when a sink has accepted this many bytes of a partition without making them durable.",
               .default_toml = "\"64MiB\"",
               .minimum = kKiBytes,
               .maximum = 4 * kGiBytes},
          }};
}

Schema restart_schema() {
  return {.name = "restart",
          .kind = Kind::kTable,
          .description = "Automatic restart of a failed connector. Configuration errors and fatal plugin errors are never retried.",
          .members = {
              {.name = "enabled",
               .kind = Kind::kBool,
               .description = "Restart the connector automatically after a failure.",
               .default_toml = "true"},
              {.name = "base_delay",
               .kind = Kind::kDuration,
               .description = "Delay before the first restart. It doubles after each failure.",
               .default_toml = "\"1s\"",
               .minimum = 10,
               .maximum = kHourMs},
              {.name = "max_delay",
               .kind = Kind::kDuration,
               .description = "Maximum delay between restarts.",
               .default_toml = "\"1m\"",
               .minimum = 10,
               .maximum = 24 * kHourMs},
          }};
}

Schema verify_schema() {
  return {.name = "verify",
          .kind = Kind::kTable,
          .description = "For a mirror: compare each table with its source on a schedule, as `sluice mirror verify` does.",
          .is_sink_only = true,
          .members = {
              {.name = "interval",
               .kind = Kind::kDuration,
               .description = "Time from the start of one pass over the tables to the start of the next.",
               .default_note = "no schedule",
               .minimum = kSecondMs,
               .maximum = 365 * (24 * kHourMs)},
              {.name = "rows_per_second",
               .kind = Kind::kInteger,
               .description = "Rows that the schedule reads per second from each database. 0 means no limit.",
               .default_toml = "5000",
               .minimum = 0,
               .maximum = 1'000'000'000},
              {.name = "repair",
               .kind = Kind::kBool,
               .description = "Copy differing rows again, and delete extra rows at the target.",
               .default_toml = "false"},
          }};
}

Schema process_schema() {
  return {.name = "process",
          .kind = Kind::kTable,
          .description = "Limits of the plugin's own process, with `isolation = \"process\"`.",
          .members = {
              {.name = "memory_max",
               .kind = Kind::kSize,
               .description = "Memory limit. A plugin process that exceeds it exits and is restarted.",
               .default_toml = "\"1GiB\"",
               .minimum = 64 * kMiBytes,
               .maximum = kTiBytes},
              {.name = "call_timeout",
               .kind = Kind::kDuration,
               .description = "Timeout for one plugin call. The process is killed when it expires.",
               .default_toml = "\"60s\"",
               .minimum = 100,
               .maximum = 24 * kHourMs},
          }};
}

std::vector<Schema> topic_members() {
  return {
      {.name = "partitions",
       .kind = Kind::kInteger,
       .description = "Number of partitions. Records are ordered within a partition.",
       .default_toml = "1",
       .minimum = 1,
       .maximum = client::kPartitionsMax},
      {.name = "enforce_fsync",
       .kind = Kind::kBool,
       .description = "Acknowledge records only after fsync. With `false`, they are acknowledged once they are in the page cache.",
       .default_toml = "true"},
      {.name = "flush_interval",
       .kind = Kind::kDuration,
       .description = "How often to flush with `enforce_fsync = false`.",
       .default_toml = "\"1s\"",
       .minimum = metadata::kFlushIntervalMin.count(),
       .maximum = metadata::kFlushIntervalMax.count()},
      {.name = "index_sync",
       .kind = Kind::kBool,
       .description =
           "Fsync the index concurrently with every fsync of the log. Records are equally durable without it: recovery rebuilds the index.",
       .default_toml = "false"},
      {.name = "compression",
       .kind = Kind::kString,
       .description = "Compression of record batches in the log. `zstd` stores less than `lz4` and uses more CPU. Batches under 512 bytes, "
                      "or that shrink by less than an eighth, stay uncompressed.",
       .default_toml = "\"lz4\"",
       .choices = {"lz4", "zstd", "none"}},
      {.name = "segment_bytes",
       .kind = Kind::kSize,
       .description = "Size at which the log rolls to a new segment file.",
       .default_toml = "\"1GiB\"",
       .minimum = static_cast<std::int64_t>(client::kSegmentBytesMin),
       .maximum = static_cast<std::int64_t>(client::kSegmentBytesMax)},
      {.name = "retention",
       .kind = Kind::kTable,
       .description = "When old segments are deleted.",
       .members =
           {{.name = "bytes",
             .kind = Kind::kSize,
             .description = "Delete the oldest segments when a partition exceeds this size. The newest segment stays.",
             .default_note = "keep up to `retention.hard_bytes`",
             .minimum = kMiBytes,
             .maximum = 1024 * kTiBytes},
            {.name = "age",
             .kind = Kind::kDuration,
             .description = "Delete records that were stored longer ago than this. Deletion can lag by a quarter of this time.",
             .default_note = "no age limit",
             .minimum = metadata::kRetentionAgeMin.count(),
             .maximum = metadata::kRetentionAgeMax.count()},
            {.name = "wait_for_consumers",
             .kind = Kind::kBool,
             .description = "Keep records that a sink has not committed, up to `retention.hard_bytes`.",
             .default_toml = "true"},
            {.name = "hard_bytes",
             .kind = Kind::kSize,
             .description =
                 "Partition size above which old segments are deleted, with a warning, even if a sink has not committed "
                 "them or they are younger than `retention.age`. A source that can wait, such as `postgres_cdc_source`, is paused instead.",
             .default_toml = "\"10GiB\"",
             .minimum = kMiBytes,
             .maximum = 1024 * kTiBytes}}},
      {.name = "cleanup",
       .kind = Kind::kString,
       .description = "`delete` applies retention. `compact` keeps the last record of each key instead, and `compact,delete` does both.",
       .default_toml = "\"delete\"",
       .choices = {"delete", "compact", "compact,delete"}},
      {.name = "tombstone_age",
       .kind = Kind::kDuration,
       .description = "How long compaction keeps a record with a null payload.",
       .default_toml = "\"1d\"",
       .minimum = 0,
       .maximum = metadata::kTombstoneAgeMax.count()},
      {.name = "partitioner",
       .kind = Kind::kString,
       .description = "Hash that maps a key to a partition. `murmur2` agrees with Kafka's Java client. It can change only with one "
                      "partition, or after partitions were added to a topic without compaction, change events or dead letters.",
       .default_toml = "\"xxh3\"",
       .choices = {"xxh3", "murmur2"}},
      {.name = "timestamp_type",
       .kind = Kind::kString,
       .description = "Timestamp that Kafka clients see: the producer's, or the time of the append.",
       .default_toml = "\"create_time\"",
       .choices = {"create_time", "log_append_time"}},
      {.name = "batch_bytes_max",
       .kind = Kind::kSize,
       .description = "Largest record batch that a Kafka client may produce.",
       .default_note = "no limit of its own",
       .minimum = 1,
       .maximum = 64 * kMiBytes},
  };
}

const Schema& connector_schema() {
  static const Schema schema = [] {
    Schema out{.kind = Kind::kTable, .members = connector_head()};
    out.members.push_back({.name = "edition",
                           .kind = Kind::kInteger,
                           .description = "Selects the defaults of the plugin's settings. Use the newest edition for a new connector.",
                           .default_toml = "1",
                           .minimum = 1,
                           .maximum = kNewestEdition});
    out.members.push_back({.name = "node",
                           .description = "Cluster member that runs this connector, or `\"*\"` to run it on every node.",
                           .default_note = "any one node",
                           .judge = judge_not_empty});
    out.members.push_back(failure_schema());
    out.members.push_back(batching_schema());
    out.members.push_back(restart_schema());
    out.members.push_back(process_schema());
    out.members.push_back(verify_schema());
    out.members.push_back(streams_schema());
    out.members.push_back({.name = "event",
                           .kind = Kind::kAny,
                           .description = "How a record becomes an [event](events.md) for steps and sinks: `true`, `false` or a table.",
                           .default_note = "off; a job derives it"});
    out.members.push_back({.name = "input_format",
                           .kind = Kind::kAny,
                           .description = "How to decode payloads: a format name, or a table with `type` and the format's options.",
                           .default_note = "detected"});
    out.members.push_back({.name = "transforms",
                           .kind = Kind::kAny,
                           .description = "Steps applied to each record in order, one `[[transforms]]` table each.",
                           .default_note = "none"});
    out.members.push_back({.name = "output_format",
                           .kind = Kind::kAny,
                           .description = "How to encode payloads after the transforms. Written like `input_format`.",
                           .default_note = "JSON if structured"});
    out.members.push_back({.name = "input_key_format",
                           .kind = Kind::kAny,
                           .description = "How to decode record keys. Written like `input_format`.",
                           .default_note = "text or bytes"});
    out.members.push_back({.name = "output_key_format",
                           .kind = Kind::kAny,
                           .description = "How to encode record keys after the transforms. Written like `input_format`.",
                           .default_note = "JSON if structured"});
    out.members.push_back({.name = "kafka_connect",
                           .kind = Kind::kAny,
                           .description =
                               "A Kafka Connect configuration that is [translated at each load](connect-api.md#config-providers). "
                               "The import and the REST API write it. The other settings override its translation.",
                           .default_note = "none"});
    out.members.push_back({.name = "plugin_config",
                           .kind = Kind::kAny,
                           .description = "Plugin settings. `sluice plugin inspect PLUGIN` lists them.",
                           .default_note = "empty"});
    return out;
  }();
  return schema;
}

}  // namespace sluice::config
