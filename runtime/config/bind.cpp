// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/bind.hpp"

#include <algorithm>
#include <initializer_list>
#include <set>

#include <fmt/format.h>
#include <sluice/duration.hpp>
#include <sluice/size.hpp>

#include "runtime/base/time_format.hpp"
#include "runtime/config/kafka_topics.hpp"
#include "runtime/config/schemas.hpp"
#include "runtime/config/topic_drift.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {
namespace {

// Reads a tree that validate() and fill_defaults() have been over: what is there has the right type.
class Reader {
 public:
  explicit Reader(const Tree& tree) : tree_(tree) {}

  [[nodiscard]] const Tree* find(std::initializer_list<std::string_view> path) const {
    const Tree* at = &tree_;
    for (const std::string_view key : path) {
      at = at->find(key);
      if (at == nullptr) return nullptr;
    }
    return at;
  }
  // False if the value is missing or came from the schema's default.
  [[nodiscard]] bool is_written(std::initializer_list<std::string_view> path) const {
    const Tree* found = find(path);
    return found != nullptr && found->origin != Origin{};
  }
  template <typename T>
  [[nodiscard]] std::optional<T> maybe(std::initializer_list<std::string_view> path) const {
    const Tree* found = find(path);
    const T* value = found == nullptr ? nullptr : found->get<T>();
    return value == nullptr ? std::nullopt : std::optional<T>(*value);
  }
  [[nodiscard]] std::string text(std::initializer_list<std::string_view> path) const { return maybe<std::string>(path).value_or(""); }
  [[nodiscard]] bool flag(std::initializer_list<std::string_view> path) const { return maybe<bool>(path).value_or(false); }
  template <typename T>
  [[nodiscard]] T count(std::initializer_list<std::string_view> path) const {
    return static_cast<T>(maybe<std::int64_t>(path).value_or(0));
  }
  [[nodiscard]] std::chrono::milliseconds duration(std::initializer_list<std::string_view> path) const {
    return parse_duration(text(path)).value_or(std::chrono::milliseconds{0});
  }
  [[nodiscard]] std::optional<std::chrono::milliseconds> maybe_duration(std::initializer_list<std::string_view> path) const {
    return parse_duration(text(path));
  }
  [[nodiscard]] std::optional<std::uint64_t> maybe_size(std::initializer_list<std::string_view> path) const {
    const auto size = parse_size(text(path));
    return size ? std::optional(size->bytes) : std::nullopt;
  }
  [[nodiscard]] std::uint64_t size(std::initializer_list<std::string_view> path) const { return maybe_size(path).value_or(0); }
  [[nodiscard]] std::vector<std::string> texts(std::initializer_list<std::string_view> path) const {
    std::vector<std::string> out;
    const Tree* found = find(path);
    const auto* items = found == nullptr ? nullptr : found->get<Tree::Array>();
    if (items == nullptr) return out;
    for (const Tree& item : *items) out.push_back(item.get<std::string>() == nullptr ? "" : *item.get<std::string>());
    return out;
  }

 private:
  const Tree& tree_;
};

Disposition disposition(const std::string& text) {
  if (text == "skip") return Disposition::kSkip;
  return text == "dead_letter" ? Disposition::kDeadLetter : Disposition::kStop;
}

StartFrom start_from(const std::string& text) {
  if (text == "latest") return StartLatest{};
  if (const auto time = parse_rfc3339(text)) return *time;
  return StartEarliest{};
}

Ordering ordering(const std::string& text) {
  if (text == "key") return Ordering::kKey;
  return text == "none" ? Ordering::kNone : Ordering::kPartition;
}

FailureConfig bind_failure(const Reader& reader) {
  FailureConfig out;
  const auto attempts = reader.maybe<std::int64_t>({"failure", "transient", "policy"});
  if (attempts) out.transient.attempts_max = static_cast<std::uint32_t>(*attempts);
  const std::string policy = reader.text({"failure", "transient", "policy"});
  if (const auto duration = parse_duration(policy)) out.transient.duration_max = *duration;
  out.transient.then = disposition(reader.text({"failure", "transient", "then"}));
  out.record = disposition(reader.text({"failure", "record"}));
  out.dead_letter_ratio_max = reader.maybe<double>({"failure", "dead_letter", "max_ratio"}).value_or(out.dead_letter_ratio_max);
  if (const auto name = reader.maybe<std::string>({"failure", "dead_letter", "kafka_topic"}))
    out.dead_letter_copies = from_kafka_name(*name);
  out.connect_name = reader.maybe<std::string>({"failure", "dead_letter", "connect_name"}).value_or("");
  out.restarts_after_ratio = reader.count<std::int64_t>({"edition"}) >= 3;
  out.gaps_acknowledged_before = parse_rfc3339(reader.text({"failure", "acknowledge_gaps_before"})).value_or(TimestampUs());
  return out;
}

BatchingConfig bind_batching(const Reader& reader) {
  return {.records_max = reader.count<std::uint32_t>({"batching", "max_records"}),
          .bytes_max = reader.size({"batching", "max_bytes"}),
          .linger = reader.duration({"batching", "linger"}),
          .unacked_records_max = reader.count<std::uint64_t>({"batching", "max_unacked_records"}),
          .unacked_bytes_max = reader.size({"batching", "max_unacked_bytes"}),
          .flush_interval = reader.duration({"batching", "flush_interval"}),
          .min_interval = reader.duration({"batching", "min_interval"}),
          .records_is_default = !reader.is_written({"batching", "max_records"}),
          .unacked_records_is_default = !reader.is_written({"batching", "max_unacked_records"}),
          .flush_interval_is_default = !reader.is_written({"batching", "flush_interval"})};
}

client::TopicName topic_or_pattern(const Reader& stream) {
  if (const auto regex = stream.maybe<std::string>({"kafka_topic_regex"})) return {std::string(kRegexStream), *regex};
  if (const auto name = stream.maybe<std::string>({"kafka_topic"})) return from_kafka_name(*name).value_or(client::TopicName{"", *name});
  return {stream.text({"stream"}), stream.maybe<std::string>({"topic"}).value_or(stream.text({"topic_pattern"}))};
}

std::optional<std::string_view> kafka_topic_choice_fault(const Reader& connector, const Reader& stream) {
  const auto has = [&](std::string_view key) { return stream.find({key}) != nullptr; };
  if (has("stream") || has("topic") || has("topic_pattern") || has("kafka_topic") == has("kafka_topic_regex"))
    return "needs only one of `kafka_topic`, `kafka_topic_regex`, and `stream` with its topic";
  if (has("kafka_topic")) return std::nullopt;
  if (connector.text({"type"}) == "source") return "has a `kafka_topic_regex`, which is only for sinks";
  if (connector.text({"start_from"}) != "earliest")
    return "has a `kafka_topic_regex`, which requires start_from = \"earliest\" so that no record of a new topic is skipped";
  return std::nullopt;
}

std::optional<std::string_view> topic_choice_fault(const Reader& connector, const Reader& stream) {
  if (stream.find({"kafka_topic"}) != nullptr || stream.find({"kafka_topic_regex"}) != nullptr)
    return kafka_topic_choice_fault(connector, stream);
  if (stream.find({"stream"}) == nullptr) return "needs a valid `stream`, `kafka_topic` or `kafka_topic_regex`";
  const auto pattern = stream.maybe<std::string>({"topic_pattern"});
  if ((stream.find({"topic"}) != nullptr) == pattern.has_value()) return "needs either a valid `topic` or, for a sink, a `topic_pattern`";
  const std::string stream_name = stream.text({"stream"}) == client::kKafkaStream ? "kafka/" : "s/";
  if (!pattern && !client::parse_topic_name(stream_name + stream.text({"topic"})))
    return "has an invalid `topic`: outside the stream `kafka`, a name has at most 128 bytes and begins with a letter or digit";
  if (!pattern) return std::nullopt;
  if (connector.text({"type"}) == "source") return "has a `topic_pattern`, which is only for sinks";
  if (connector.text({"start_from"}) != "earliest")
    return "has a `topic_pattern`, which requires start_from = \"earliest\" so that no record of a new topic is skipped";
  std::string example = *pattern;
  std::ranges::replace_if(example, [](char c) { return c == '*' || c == '?'; }, 'x');
  if (example == *pattern || !client::parse_topic_name(stream_name + example))
    return "has an invalid `topic_pattern`: use a topic name with at least one * or ?, not a regular expression";
  return std::nullopt;
}

StreamConfig bind_stream_options(const Reader& reader) {
  const auto batch_bytes_max = reader.maybe_size({"batch_bytes_max"});
  return {.name = topic_or_pattern(reader),
          .topic = {.partitions = reader.count<std::uint32_t>({"partitions"}),
                    .enforce_fsync = reader.flag({"enforce_fsync"}),
                    .flush_interval = reader.duration({"flush_interval"}),
                    .segment_bytes = reader.size({"segment_bytes"}),
                    .retention = {.bytes = reader.maybe_size({"retention", "bytes"}),
                                  .wait_for_consumers = reader.flag({"retention", "wait_for_consumers"}),
                                  .hard_bytes = reader.maybe_size({"retention", "hard_bytes"}),
                                  .age = reader.maybe_duration({"retention", "age"})},
                    .index_sync = reader.flag({"index_sync"}),
                    .compression = client::parse_compression(reader.text({"compression"})).value_or(client::Codec::kLz4),
                    .cleanup = metadata::parse_cleanup(reader.text({"cleanup"})).value_or(client::Cleanup::kDelete),
                    .tombstone_age = reader.duration({"tombstone_age"}),
                    .timestamp_type =
                        metadata::parse_timestamp_type(reader.text({"timestamp_type"})).value_or(client::TimestampType::kCreateTime),
                    .partitioner = metadata::parse_partitioner(reader.text({"partitioner"})).value_or(client::Partitioner::kXxh3),
                    .batch_bytes_max = batch_bytes_max ? std::optional(static_cast<std::uint32_t>(*batch_bytes_max)) : std::nullopt}};
}

StreamConfig bind_stream(const Reader& reader) {
  StreamConfig stream = bind_stream_options(reader);
  if (reader.find({"kafka_topic"}) != nullptr && !reader.is_written({"partitioner"}))
    stream.topic.partitioner = client::Partitioner::kMurmur2;
  stream.written_options = option_texts(stream.topic);
  std::erase_if(stream.written_options, [&](const auto& option) {
    constexpr std::string_view kRetention = "retention.";
    const std::string_view key = option.first;
    return key.starts_with(kRetention) ? !reader.is_written({"retention", key.substr(kRetention.size())}) : !reader.is_written({key});
  });
  return stream;
}

std::optional<ClusterConfig> bind_cluster(const Reader& reader) {
  const auto members = reader.maybe<Tree::Array>({"cluster", "members"});
  if (!members) return std::nullopt;
  ClusterConfig out{.name = reader.text({"cluster", "name"}),
                    .node = reader.text({"cluster", "node"}),
                    .secret = reader.text({"cluster", "secret"}),
                    .previous_secret = reader.text({"cluster", "previous_secret"}),
                    .listen = reader.text({"cluster", "listen"})};
  for (const Tree& item : *members) {
    out.members.push_back({.name = Reader(item).text({"name"}), .address = Reader(item).text({"address"})});
    if (out.listen.empty() && out.members.back().name == out.node) out.listen = out.members.back().address;
  }
  return out;
}

// `low` must not be above `high`; the finding is where the one stands that was written.
template <typename T>
void require_order(const Reader& reader, std::initializer_list<std::string_view> low, T low_value,
                   std::initializer_list<std::string_view> high, T high_value, std::string_view prefix, std::vector<Finding>& findings) {
  if (low_value <= high_value) return;
  const Tree* at = reader.find(reader.is_written(high) ? high : low);
  findings.push_back(error_at(at == nullptr ? Origin{} : at->origin,
                              fmt::format("`{}{}` must not be above `{}{}`", prefix, fmt::join(low, "."), prefix, fmt::join(high, "."))));
}

}  // namespace

DaemonConfig bind_daemon(const Tree& tree, const std::filesystem::path& file) {
  const Reader reader(tree);
  const auto absolute = [&](const std::string& path) { return (file.parent_path() / path).lexically_normal(); };
  DaemonConfig out;
  out.file = file;
  if (const std::string data_dir = reader.text({"data_dir"}); !data_dir.empty()) out.data_dir = absolute(data_dir);
  if (const std::string runtime_dir = reader.text({"runtime_dir"}); !runtime_dir.empty()) out.runtime_dir = absolute(runtime_dir);
  out.connectors_dir = absolute(reader.text({"connectors_dir"}));
  for (const std::string& path : reader.texts({"plugins", "path"})) out.plugin_path.push_back(absolute(path));
  if (const std::string python = reader.text({"plugins", "python"}); !python.empty()) out.plugin_python = absolute(python);
  out.shards = reader.count<std::uint32_t>({"shards"});
  out.shutdown_deadline = reader.duration({"shutdown_deadline"});
  out.plugin_probe_timeout = reader.duration({"plugins", "probe_timeout"});
  out.http.address = reader.text({"http", "address"});
  const std::string socket = reader.text({"http", "socket"});
  if (!socket.empty()) {
    out.http.socket = absolute(socket);
  } else if (!out.data_dir.empty()) {
    out.http.socket = out.data_dir / "sluice.sock";
  }
  out.http.allowed_hosts = reader.texts({"http", "allowed_hosts"});
  out.http.audit_records = reader.flag({"http", "audit_records"});
  out.http.tcp = reader.flag({"http", "tcp"});
  out.http.metrics_address = reader.text({"http", "metrics_address"});
  if (const auto cert_file = reader.maybe<std::string>({"http", "tls", "cert_file"})) {
    out.http.tls =
        HttpTlsConfig{absolute(*cert_file), absolute(reader.maybe<std::string>({"http", "tls", "key_file"}).value_or(*cert_file))};
  }
  for (const Tree& entry : reader.maybe<Tree::Array>({"http", "api_keys"}).value_or(Tree::Array())) {
    const Reader key(entry);
    out.http.api_keys.push_back(
        {.name = key.text({"name"}), .role = key.text({"role"}), .key = key.text({"key"}), .streams = key.texts({"streams"})});
  }
  out.log.level = reader.text({"log", "level"});
  out.log.format = reader.text({"log", "format"});
  out.recovery.verify_sealed = reader.text({"recovery", "verify"}) == "full";
  out.recovery.scrub_bytes_per_second = reader.size({"recovery", "scrub_rate"});
  out.recovery.scrub_interval = reader.duration({"recovery", "scrub_interval"});
  out.reload = {.watch = reader.flag({"reload", "watch"}), .interval = reader.duration({"reload", "interval"})};
  out.placement = {reader.flag({"placement", "rebalance"}), reader.duration({"placement", "rebalance_delay"})};
  out.cluster = bind_cluster(reader);
  out.message_bus.replica_read_buffer_size = reader.size({"message_bus", "replica_read_buffer_size"});
  return out;
}

ConnectorConfig bind_connector(const Tree& tree) {
  const Reader reader(tree);
  ConnectorConfig out;
  out.key = reader.text({"key"});
  out.type = reader.text({"type"}) == "sink" ? ConnectorType::kSink : ConnectorType::kSource;
  out.plugin = reader.text({"plugin"});
  out.plugin_version = reader.text({"plugin_version"});
  out.connector = reader.text({"connector"});
  out.enabled = reader.flag({"enabled"});
  out.node = reader.text({"node"});
  out.start_from = start_from(reader.text({"start_from"}));
  out.out_of_range_to_earliest = reader.text({"on_out_of_range"}) == "earliest";
  out.request_snapshots = reader.flag({"request_snapshots"});
  if (reader.find({"verify", "interval"}) != nullptr) {
    out.verify = {.interval = reader.duration({"verify", "interval"}),
                  .rows_per_second = reader.count<std::uint64_t>({"verify", "rows_per_second"}),
                  .repair = reader.flag({"verify", "repair"})};
  }
  out.ordering = ordering(reader.text({"ordering"}));
  if (reader.find({"rate_limit", "records_per_second"}) != nullptr) {
    out.records_per_second_max = reader.count<std::uint64_t>({"rate_limit", "records_per_second"});
  }
  out.stall_after = reader.duration({"stall_after"});
  out.record_bytes_max = reader.size({"max_record_bytes"});
  out.workers = reader.count<std::uint32_t>({"workers"});
  out.failure = bind_failure(reader);
  out.batching = bind_batching(reader);
  out.restart = {.enabled = reader.flag({"restart", "enabled"}),
                 .base_delay = reader.duration({"restart", "base_delay"}),
                 .max_delay = reader.duration({"restart", "max_delay"})};
  out.isolation = reader.text({"isolation"}) == "process" ? Isolation::kProcess : Isolation::kInProcess;
  out.process = {.memory_bytes_max = reader.size({"process", "memory_max"}), .call_timeout = reader.duration({"process", "call_timeout"})};
  if (const Tree* streams = tree.find("streams"); streams != nullptr && streams->get<Tree::Array>() != nullptr) {
    for (const Tree& stream : *streams->get<Tree::Array>()) out.streams.push_back(bind_stream(Reader(stream)));
  }
  out.origin = tree.origin;
  return out;
}

void check_written(const Tree& tree, std::vector<Finding>& findings) {
  if (Reader(tree).text({"type"}) != "source") {
    const Tree* verify = tree.find("verify");
    if (verify != nullptr && verify->get<Tree::Table>() != nullptr && verify->find("interval") == nullptr)
      findings.push_back(error_at(verify->origin, R"(`verify` needs an `interval`, such as "1d")"));
    return;
  }
  if (const Tree* copies = Reader(tree).find({"failure", "dead_letter", "kafka_topic"}))
    findings.push_back(error_at(copies->origin, "`failure.dead_letter.kafka_topic` is for sinks; this connector is a source"));
  for (const Schema& member : connector_schema().members) {
    const Tree* found = member.is_sink_only ? tree.find(member.name) : nullptr;
    if (found != nullptr)
      findings.push_back(error_at(found->origin, fmt::format("`{}` is for sinks; this connector is a source", member.name)));
  }
}

void check_relations(const Tree& tree, std::vector<Finding>& findings) {
  const Reader reader(tree);
  require_order(reader, {"restart", "base_delay"}, reader.duration({"restart", "base_delay"}), {"restart", "max_delay"},
                reader.duration({"restart", "max_delay"}), "", findings);
  require_order(reader, {"batching", "max_records"}, reader.count<std::int64_t>({"batching", "max_records"}),
                {"batching", "max_unacked_records"}, reader.count<std::int64_t>({"batching", "max_unacked_records"}), "", findings);
  require_order(reader, {"batching", "max_bytes"}, reader.size({"batching", "max_bytes"}), {"batching", "max_unacked_bytes"},
                reader.size({"batching", "max_unacked_bytes"}), "", findings);
  const Tree* streams = tree.find("streams");
  if (streams == nullptr || streams->get<Tree::Array>() == nullptr) return;
  std::set<std::string> names;
  const auto& items = *streams->get<Tree::Array>();
  for (std::size_t i = 0; i < items.size(); ++i) {
    const Reader stream(items[i]);
    const std::string name = client::to_string(topic_or_pattern(stream));
    if (const auto fault = topic_choice_fault(reader, stream))
      findings.push_back(error_at(items[i].origin, fmt::format("`{}` {}", item_path("streams", i), *fault)));
    if (!names.insert(name).second) {
      findings.push_back(error_at(items[i].origin, fmt::format("`{}` names the topic {} a second time", item_path("streams", i), name)));
    }
    const std::string prefix = item_path("streams", i) + ".";
    if (const auto bytes = stream.maybe_size({"retention", "bytes"})) {
      require_order(stream, {"retention", "bytes"}, *bytes, {"retention", "hard_bytes"}, stream.size({"retention", "hard_bytes"}), prefix,
                    findings);
    }
    require_order(stream, {"segment_bytes"}, stream.size({"segment_bytes"}), {"retention", "hard_bytes"},
                  stream.size({"retention", "hard_bytes"}), prefix, findings);
  }
}

}  // namespace sluice::config
