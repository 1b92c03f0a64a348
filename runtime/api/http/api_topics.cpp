// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include "runtime/api/http/api.hpp"
#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/api_parameters.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/api/http/status_json.hpp"

namespace sluice::http {

namespace json = boost::json;

namespace {

constexpr std::uint64_t kAnyBytes = std::numeric_limits<std::int64_t>::max();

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

Result<metadata::RetentionOptions> retention_options(const json::object& body) {
  metadata::RetentionOptions retention;
  SLUICE_TRY(retention.bytes, number_field(body, "retention_bytes", 1, kAnyBytes));
  SLUICE_TRY(const auto wait, bool_field(body, "wait_for_consumers"));
  retention.wait_for_consumers = wait.value_or(false);
  SLUICE_TRY(retention.hard_bytes, number_field(body, "hard_bytes", 1, kAnyBytes));
  SLUICE_TRY(const auto age,
             number_field(body, "retention_age_ms", metadata::kRetentionAgeMin.count(), metadata::kRetentionAgeMax.count()));
  if (age) retention.age = std::chrono::milliseconds(*age);
  return retention;
}

Result<client::TopicOptions> topic_options(const json::object& body) {
  client::TopicOptions options;
  SLUICE_TRY(const auto partitions, number_field(body, "partitions", 1, client::kPartitionsMax));
  if (partitions) options.partitions = static_cast<std::uint32_t>(*partitions);
  SLUICE_TRY(const auto fsync, bool_field(body, "enforce_fsync"));
  options.enforce_fsync = fsync.value_or(options.enforce_fsync);
  SLUICE_TRY(const auto index_sync, bool_field(body, "index_sync"));
  options.index_sync = index_sync.value_or(options.index_sync);
  SLUICE_TRY(const auto compression, string_field(body, "compression"));
  if (compression) {
    SLUICE_TRY(options.compression, client::parse_compression(*compression));
  }
  SLUICE_TRY(const auto flush,
             number_field(body, "flush_interval_ms", metadata::kFlushIntervalMin.count(), metadata::kFlushIntervalMax.count()));
  if (flush) options.flush_interval = std::chrono::milliseconds(*flush);
  SLUICE_TRY(const auto segment, number_field(body, "segment_bytes", client::kSegmentBytesMin, client::kSegmentBytesMax));
  options.segment_bytes = segment.value_or(options.segment_bytes);
  SLUICE_TRY(options.retention, retention_options(body));
  return options;
}

Result<Response> create_topic(Api& api, const Request& request) {
  SLUICE_TRY(const auto body,
             body_object(request, {"name", "partitions", "enforce_fsync", "flush_interval_ms", "segment_bytes", "retention_bytes",
                                   "retention_age_ms", "wait_for_consumers", "hard_bytes", "index_sync", "compression"}));
  SLUICE_TRY(const auto name_text, string_field(body, "name"));
  if (!name_text) return fail(Errc::kBadRequest, "'name' is missing: the topic as \"stream/topic\"");
  SLUICE_TRY(const auto name, client::parse_topic_name(*name_text));
  SLUICE_CHECK(request.check_stream(name.stream));
  SLUICE_TRY(const auto options, topic_options(body));
  SLUICE_TRY(const auto topic, api.store.topics.create_topic(name, options));
  return json_response(topic_json(topic), 201);
}

Result<Response> describe_topic(Api& api, const Request& request) {
  SLUICE_TRY(const auto topic, api.store.topics.describe_topic(topic_parameter(request)));
  return json_response(topic_json(topic));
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
  SLUICE_TRY(auto retention, retention_options(body));
  SLUICE_TRY(const auto wait, bool_field(body, "wait_for_consumers"));
  SLUICE_TRY(const auto before, api.store.topics.describe_topic(topic_parameter(request)));
  const metadata::RetentionOptions& current = before.options.retention;
  if (!body.contains("retention_bytes")) retention.bytes = current.bytes;
  if (!body.contains("retention_age_ms")) retention.age = current.age;
  if (!body.contains("hard_bytes")) retention.hard_bytes = current.hard_bytes;
  retention.wait_for_consumers = wait.value_or(current.wait_for_consumers);
  SLUICE_TRY(const auto topic, api.store.topics.set_retention(before.name, retention));
  return json_response(topic_json(topic));
}

Result<Response> delete_topic(Api& api, const Request& request) {
  SLUICE_TRY(const auto body, body_object(request, {}));
  SLUICE_CHECK(check_started(api));
  SLUICE_TRY(const auto topic, api.store.topics.describe_topic(topic_parameter(request)));
  SLUICE_CHECK(api.supervisor.check_unused(topic.name));
  SLUICE_CHECK(api.store.topics.delete_topic(topic.name));
  return json_response(topic_json(topic));
}

}  // namespace

void add_topic_routes(Router& router, Api& api) {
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
