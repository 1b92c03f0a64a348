// SPDX-License-Identifier: Apache-2.0
// Creates the topics of an import, and describes their records.
#include "core/base/parse_number.hpp"
#include "core/client/answer.hpp"
#include "core/client/imported_records.hpp"
#include "core/metadata/kafka_configs.hpp"
#include "core/node/node.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/modules/kafka_api/import/routes/import_service.hpp"
#include "runtime/modules/kafka_api/import/routes/record_digest.hpp"
#include "runtime/modules/kafka_api/protocol/record_batch.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

constexpr std::uint32_t kDigestsPerPage = 4096;

Result<metadata::KafkaConfigs> configs_field(const json::object& body, std::string_view name) {
  metadata::KafkaConfigs configs;
  const json::value* given = body.if_contains(name);
  if (given == nullptr) return configs;
  if (!given->is_object()) return fail(http::Errc::kBadRequest, fmt::format("the field '{}' must be an object", name));
  for (const auto& field : given->get_object()) {
    SLUICE_TRY(const auto value, http::string_field(given->get_object(), field.key()));
    if (value) configs.emplace(field.key(), *value);
  }
  return configs;
}

Result<client::TopicName> imported_name(const std::string& kafka_name) {
  const auto name = kafka_api::to_sluice_name(kafka_name);
  if (!name) return fail(http::Errc::kBadRequest, name.error().message);
  return *name;
}

// Returns whether the topic's configs still differ.
Result<bool> reconfigure_imported(client::Client& client, const metadata::Topic& topic, client::TopicOptions wanted, bool keep_configs) {
  const std::uint32_t partitions = std::exchange(wanted.partitions, topic.options.partitions);
  wanted.enforce_fsync = topic.options.enforce_fsync;
  wanted.index_sync = topic.options.index_sync;
  if (wanted != topic.options && !keep_configs) SLUICE_CHECK(client.configure_topic(topic.name, wanted));
  if (partitions > topic.options.partitions) SLUICE_CHECK(client.add_partitions(topic.name, partitions));
  return keep_configs && wanted != topic.options;
}

RecordDigest stored_digest(const ImportPartition& partition, const client::LogRecord& stored) {
  const bool log_time = partition.topic->options.timestamp_type == metadata::TimestampType::kLogAppendTime;
  const std::int64_t millis = kafka_api::client_millis(stored, log_time);
  RecordDigest digest = RecordDigest::of(static_cast<std::int64_t>(stored.offset.value()), millis, stored.record);
  if (const auto source = client::ImportedIds(partition.topic->name, partition.index).source_of(stored)) digest.source = *source;
  return digest;
}

// Reads backwards in growing steps, because gaps can follow the last record. Null if the partition has none.
Result<json::value> last_digest(client::Client& client, const ImportPartition& partition, const client::PartitionInfo& info) {
  json::value last;
  Offset to = info.stable_offset();
  for (std::uint64_t step = 1; last.is_null() && to > info.first_offset; step = std::min<std::uint64_t>(4 * step, INT64_MAX / 4)) {
    const Offset from = to - std::min(step, to - info.first_offset);
    for (Offset at = from; at < to;) {
      SLUICE_TRY(const client::ReadResult read, client.read(info.ref, {.from = at, .records_max = kDigestsPerPage}));
      const auto after = std::ranges::lower_bound(read.records, to, {}, &client::LogRecord::offset);
      if (after != read.records.begin()) last = to_json(stored_digest(partition, *std::prev(after)));
      if (read.next <= at) return fail(node::Errc::kReplicaBehind, "this replica has not reached the end of the partition");
      at = read.next;
    }
    to = from;
  }
  return last;
}

Result<json::object> partition_bounds(node::Node& node, GroupId group) {
  return client::Answer<json::object>::wait(client::kOperationDeadline, [&](auto done) {
    node.inspect(group, [done = std::move(done)](const Result<node::PartitionView>& view) mutable {
      if (!view) return done(fail(view.error()));
      done(json::object{{"first_offset", view->first_offset.value()},
                        {"next_offset", view->state->next_offset().value()},
                        {"size_bytes", view->size_bytes},
                        {"compacted_end", view->state->prefix().end.value()}});
    });
  });
}

}  // namespace

Result<http::Response> import_topic(const ImportService& service, const http::Request& request) {
  SLUICE_TRY(const auto body, http::body_object(request, {"name", "partitions", "configs", "inherited_configs", "keep_configs"}));
  SLUICE_TRY(const auto kafka_name, http::string_field(body, "name"));
  SLUICE_TRY(const client::TopicName name, imported_name(kafka_name.value_or("")));
  SLUICE_TRY(const auto partitions, http::number_field(body, "partitions", 1, client::kPartitionsMax));
  SLUICE_TRY(const auto configs, configs_field(body, "configs"));
  SLUICE_TRY(const auto inherited, configs_field(body, "inherited_configs"));
  SLUICE_TRY(const auto keep, http::bool_field(body, "keep_configs"));
  SLUICE_TRY(const auto topics, service.catalog());
  bool differs = false;
  const auto copied = metadata::options_from_kafka(narrow<std::uint32_t>(partitions.value_or(1)), configs, inherited);
  if (const kafka_api::Topic* existing = topics->find(kafka_name.value_or(""))) {
    SLUICE_TRY(differs, reconfigure_imported(service.client, existing->stored, copied.options, keep.value_or(false)));
  } else {
    SLUICE_CHECK(service.client.create_topic(name, copied.options));
  }
  return http::json_response(
      json::object{{"skipped_configs", json::array(copied.skipped.begin(), copied.skipped.end())}, {"configs_differ", differs}});
}

Result<http::Response> describe_imported_topic(const ImportService& service, const http::Request& request) {
  const std::string& kafka_name = request.parameters.at("name");
  SLUICE_TRY(const client::TopicName name, imported_name(kafka_name));
  SLUICE_TRY(const auto topics, service.catalog());
  json::object out{{"topic", client::to_string(name)}, {"incarnation", 0}, {"partitions", json::array()}};
  const kafka_api::Topic* topic = topics->find(kafka_name);
  if (topic == nullptr) return http::json_response(out);
  SLUICE_TRY(const client::TopicInfo info, service.client.describe_topic(name));
  if (info.incarnation != topic->stored.incarnation) return fail(node::Errc::kBusy, "the topic was recreated during the request");
  out["incarnation"] = info.incarnation.value();
  for (const client::PartitionInfo& partition : info.partitions) {
    if (partition.refused) return fail(*partition.refused);
    SLUICE_TRY(json::value last, last_digest(service.client, {&topic->stored, partition.index.value()}, partition));
    out["partitions"].get_array().push_back(json::object{{"first_offset", partition.first_offset.value()},
                                                         {"next_offset", partition.next_offset.value()},
                                                         {"last_record", std::move(last)}});
  }
  return http::json_response(out);
}

Result<http::Response> read_import_digests(const ImportService& service, const http::Request& request) {
  json::object fields{{"name", request.parameters.at("name")}};
  for (const auto& [name, text] : request.query) {
    if (const auto number = parse_number<std::uint64_t>(text); number && name != "name") fields[name] = *number;
  }
  SLUICE_TRY(const auto topics, service.catalog());
  SLUICE_TRY(const ImportPartition partition, ImportPartition::find(*topics, fields));
  SLUICE_TRY(const std::uint64_t wanted, import_number(fields, "offset"));
  SLUICE_TRY(json::object before, partition_bounds(service.node, partition.group()));
  const Offset from(
      std::clamp(wanted, before["first_offset"].to_number<std::uint64_t>(), before["next_offset"].to_number<std::uint64_t>()));
  SLUICE_TRY(const client::ReadResult read, service.client.read({partition.group()}, {.from = from, .records_max = kDigestsPerPage}));
  // The bounds after the read explain every record that it missed.
  SLUICE_TRY(json::object out, partition_bounds(service.node, partition.group()));
  // Retention deletes whole segments while the partition exceeds its limit.
  const metadata::TopicOptions& options = partition.topic->options;
  out["is_full"] =
      options.retention.bytes && out["size_bytes"].to_number<std::uint64_t>() + options.segment_bytes > *options.retention.bytes;
  json::array rows;
  for (const client::LogRecord& record : read.records) rows.push_back(to_json(stored_digest(partition, record)));
  out["records"] = std::move(rows);
  out["next_offset"] = read.next.value();
  out["at_end"] = read.next >= read.high_watermark;
  return http::json_response(out);
}

}  // namespace sluice::app
