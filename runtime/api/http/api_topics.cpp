// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <set>
#include <utility>

#include "core/metadata/kafka_configs.hpp"
#include "runtime/api/http/api.hpp"
#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/api_parameters.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/api/http/options_json.hpp"
#include "runtime/api/http/status_json.hpp"
#include "runtime/api/http/topic_changes.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/definitions/service.hpp"
#include "runtime/pipeline/dead_letters/dead_letter.hpp"
#include "runtime/pipeline/health/secret_store.hpp"
#include "runtime/pipeline/sink/sink_lag.hpp"
#include "runtime/pipeline/topic_set.hpp"

namespace sluice::http {

namespace json = boost::json;

namespace {

Result<Response> list_topics(Api& api, const Request& request) {
  SLUICE_TRY(const auto topics, api.store.topics.list_topics());
  json::object out;
  json::array rows;
  for (const client::TopicInfo& topic : topics) {
    if (request.may_use(topic.name.stream)) rows.push_back(topic_json(topic));
  }
  out["topics"] = std::move(rows);
  return json_response(out);
}

Result<Response> create_topic(Api& api, const Request& request) {
  SLUICE_TRY(const auto body, body_object(request, {"name", "partitions", "enforce_fsync", "flush_interval_ms", "segment_bytes",
                                                    "retention_bytes", "retention_age_ms", "wait_for_consumers", "hard_bytes", "index_sync",
                                                    "compression", "cleanup", "tombstone_age_ms", "timestamp_type", "partitioner",
                                                    "batch_bytes_max", "uses_record_time", "kafka_configs"}));
  SLUICE_TRY(const auto name_text, string_field(body, "name"));
  if (!name_text) return fail(Errc::kBadRequest, "'name' is missing: the topic as \"stream/topic\"");
  SLUICE_TRY(const auto name, client::parse_topic_name(*name_text));
  SLUICE_CHECK(request.check_stream(name.stream));
  SLUICE_TRY(const auto with_fields, with_option_fields({}, body));
  SLUICE_TRY(const auto options, with_kafka_configs(with_fields, body));
  SLUICE_TRY(const auto topic, api.store.topics.create_topic(name, options));
  return json_response(topic_json(topic), 201);
}

// Adds the connectors that prevent the topic's deletion, and the consumers that retention can wait for.
void add_topic_users(const definitions::Loaded& loaded, const client::TopicInfo& topic, json::object& out) {
  json::array used_by;
  std::set<std::string> readers;
  for (const auto& [key, entry] : loaded.entries) {
    pipeline::KnownSink connector;
    for (const config::StreamConfig& stream : entry.streams) connector.streams.push_back(stream.name);
    if (connector.reads(topic.name)) readers.insert({key, entry.running_key});
    if (std::ranges::count(connector.streams, topic.name) > 0 || pipeline::dead_letter_topic(entry.running_key) == topic.name) {
      used_by.emplace_back(key);
      readers.insert(entry.running_key);
    }
  }
  out["used_by"] = std::move(used_by);
  json::array& consumers = out["consumers"].emplace_array();
  for (const ConsumerLag& lag : consumer_lags(topic))
    consumers.push_back(json::object{{"name", lag.group}, {"lag_records", lag.records}, {"defined", readers.contains(lag.group)}});
}

Result<Response> describe_topic(Api& api, const Request& request) {
  SLUICE_TRY(const auto topic, api.store.topics.describe_topic(topic_parameter(request)));
  json::object out = topic_json(topic);
  if (api.started) add_topic_users(*api.definition_service.loaded(), topic, out);
  if (pipeline::has_moved_keys(topic)) out["warnings"] = json::array{kMovedKeysWarning};
  return json_response(out);
}

// Reviews the change and, unless it is a dry run, makes it with `change`.
template <typename Change>
Result<Response> change_topic(Api& api, const json::object& body, client::TopicInfo topic, const client::TopicOptions& wanted,
                              Change change) {
  SLUICE_TRY(const auto dry_run, bool_field(body, "dry_run"));
  SLUICE_TRY(const auto allow_moved_keys, bool_field(body, "allow_moved_keys"));
  SLUICE_TRY(auto warnings, review_topic_change(api.store.reader, topic, wanted, allow_moved_keys.value_or(false)));
  if (!dry_run.value_or(false)) {
    SLUICE_TRY(topic, change(topic.name));
    log_moved_keys(topic);
  }
  if (pipeline::has_moved_keys(topic)) warnings.emplace_back(kMovedKeysWarning);
  json::object out = topic_json(topic);
  out["warnings"] = json::value_from(warnings);
  return json_response(out);
}

// The catalog lets a compacted topic have added partitions only if its cleanup policy is stored as a Kafka config.
Result<client::TopicOptions> with_moved_keys_allowed(client::TopicOptions options, const json::object& body) {
  SLUICE_TRY(const auto allowed, bool_field(body, "allow_moved_keys"));
  if (!allowed.value_or(false) || options.cleanup == client::Cleanup::kDelete) return options;
  const auto stored = options.kafka_configs.find("cleanup.policy");
  if (stored == options.kafka_configs.end() || metadata::parse_cleanup(stored->second).value_or(options.cleanup) != options.cleanup)
    SLUICE_CHECK(metadata::set_kafka_config(options, "cleanup.policy", metadata::to_string(options.cleanup)));
  return options;
}

Result<Response> add_partitions(Api& api, const Request& request) {
  SLUICE_TRY(const auto body, body_object(request, {"total", "allow_moved_keys", "dry_run"}));
  SLUICE_TRY(const auto total, number_field(body, "total", 1, client::kPartitionsMax));
  if (!total) return fail(Errc::kBadRequest, "'total' is missing: the number of partitions that the topic should have");
  SLUICE_TRY(const auto topic, api.store.topics.describe_topic(topic_parameter(request)));
  client::TopicOptions wanted = topic.options;
  wanted.partitions = static_cast<std::uint32_t>(*total);
  if (wanted.partitions < topic.options.partitions) {
    return fail(Errc::kBadRequest, fmt::format("{} has {} partitions, and partitions cannot be removed; 'total' is {}",
                                               client::to_string(topic.name), topic.options.partitions, *total));
  }
  return change_topic(api, body, topic, wanted, [&](const client::TopicName& name) -> Result<client::TopicInfo> {
    SLUICE_TRY(const auto allowing, with_moved_keys_allowed(topic.options, body));
    if (allowing != topic.options) SLUICE_CHECK(api.store.topics.configure_topic(name, allowing, topic.options));
    auto added = api.store.topics.add_partitions(name, wanted.partitions);
    if (added || added.error().code() != "metadata.invalid_option") return added;
    // The request may be repeated, also while the first one is in progress.
    const auto now = api.store.topics.describe_topic(name);
    return now && now->options.partitions == wanted.partitions ? now : added;
  });
}

Result<Response> configure_topic(Api& api, const Request& request) {
  SLUICE_TRY(const auto body, body_object(request, {"partitions", "enforce_fsync", "flush_interval_ms", "segment_bytes", "retention_bytes",
                                                    "retention_age_ms", "wait_for_consumers", "hard_bytes", "index_sync", "compression",
                                                    "cleanup", "tombstone_age_ms", "timestamp_type", "partitioner", "batch_bytes_max",
                                                    "uses_record_time", "kafka_configs", "allow_moved_keys", "dry_run"}));
  if (body.size() == body.count("dry_run") + body.count("allow_moved_keys"))
    return fail(Errc::kBadRequest, "nothing to change; give at least one option");
  SLUICE_TRY(const auto topic, api.store.topics.describe_topic(topic_parameter(request)));
  SLUICE_TRY(const auto with_fields, with_option_fields(topic.options, body));
  SLUICE_TRY(const auto with_configs, with_kafka_configs(with_fields, body));
  SLUICE_TRY(const auto wanted, with_moved_keys_allowed(with_configs, body));
  SLUICE_CHECK(metadata::check_changeable(topic.options, wanted));
  SLUICE_CHECK(metadata::validate(wanted.retention));
  return change_topic(api, body, topic, wanted,
                      [&](const client::TopicName& name) { return api.store.topics.configure_topic(name, wanted, topic.options); });
}

Result<Response> purge_topic(Api& api, const Request& request) {
  SLUICE_TRY(const auto body, body_object(request, {}));
  SLUICE_TRY(const auto before, api.store.topics.describe_topic(topic_parameter(request)));
  SLUICE_TRY(const auto after, api.store.topics.purge_topic(before.name));
  std::uint64_t purged = 0;
  for (std::size_t i = 0; i < std::min(before.partitions.size(), after.partitions.size()); ++i) {
    const Offset first = before.partitions[i].first_offset;
    purged += before.partitions[i].records_between(first, after.partitions[i].first_offset);
  }
  json::object out = topic_json(after);
  out["purged"] = purged;
  return json_response(out);
}

Result<Response> set_retention(Api& api, const Request& request) {
  SLUICE_TRY(const auto body, body_object(request, {"retention_bytes", "retention_age_ms", "hard_bytes", "wait_for_consumers"}));
  if (body.empty()) return fail(Errc::kBadRequest, "nothing to change; give at least one retention setting");
  SLUICE_TRY(const auto before, api.store.topics.describe_topic(topic_parameter(request)));
  SLUICE_TRY(const auto wanted, with_option_fields(before.options, body));
  SLUICE_CHECK(metadata::validate(wanted.retention));
  SLUICE_TRY(const auto topic, api.store.topics.configure_topic(before.name, wanted, before.options));
  return json_response(topic_json(topic));
}

// An offline partition can be deleted, because nothing else would let its connector start again.
Result<void> check_no_secret_state(const store::Store& store, const client::TopicInfo& topic) {
  const auto key = pipeline::secret_state_owner(topic.name);
  if (!key || topic.partitions.front().refused) return {};
  SLUICE_TRY(const bool exists, pipeline::SecretStore(store, *key).exists());
  if (!exists) return {};
  return fail(
      pipeline::Errc::kTopicInUse,
      fmt::format("the topic {0} holds the secret state of {1}; to delete it, remove the connector and run `sluice connector purge {1}`",
                  client::to_string(topic.name), *key));
}

Result<Response> delete_topic(Api& api, const Request& request) {
  SLUICE_TRY(const auto body, body_object(request, {}));
  SLUICE_CHECK(check_started(api));
  SLUICE_TRY(const auto topic, api.store.topics.describe_topic(topic_parameter(request)));
  SLUICE_CHECK(api.supervisor.check_unused(topic.name));
  SLUICE_CHECK(check_no_secret_state(api.store, topic));
  SLUICE_CHECK(api.store.topics.delete_topic(topic.name));
  for (const ConsumerLag& lag : consumer_lags(topic)) {
    if (lag.records == 0) continue;
    logging::Logger().warn("node.records_deleted: {} was deleted with {} records that were not delivered to '{}'",
                           client::to_string(topic.name), lag.records, lag.group);
  }
  return json_response(topic_json(topic));
}

}  // namespace

void add_topic_routes(Router& router, Api& api) {
  const Handler partitions = answer_with([&api](const Request& r) { return add_partitions(api, r); });
  router.add({.method = "POST", .pattern = "/api/v1/topics/{stream}/{topic}/partitions", .handler = partitions});
  const Handler options = answer_with([&api](const Request& r) { return configure_topic(api, r); });
  router.add({.method = "POST", .pattern = "/api/v1/topics/{stream}/{topic}/options", .handler = options});
  const Handler retention = answer_with([&api](const Request& r) { return set_retention(api, r); });
  router.add({.method = "POST", .pattern = "/api/v1/topics/{stream}/{topic}/retention", .handler = retention});
  router.add(
      {.method = "GET", .pattern = "/api/v1/topics", .handler = answer_with([&api](const Request& r) { return list_topics(api, r); })});
  router.add(
      {.method = "POST", .pattern = "/api/v1/topics", .handler = answer_with([&api](const Request& r) { return create_topic(api, r); })});
  router.add({.method = "GET", .pattern = "/api/v1/topics/{stream}/{topic}", .handler = answer_with([&api](const Request& r) {
                                                                               return describe_topic(api, r);
                                                                             })});
  router.add({.method = "DELETE", .pattern = "/api/v1/topics/{stream}/{topic}", .handler = answer_with([&api](const Request& r) {
                                                                                  return delete_topic(api, r);
                                                                                })});
  router.add({.method = "POST", .pattern = "/api/v1/topics/{stream}/{topic}/purge", .handler = answer_with([&api](const Request& r) {
                                                                                      return purge_topic(api, r);
                                                                                    })});
}

}  // namespace sluice::http
