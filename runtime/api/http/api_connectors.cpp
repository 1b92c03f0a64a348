// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <limits>
#include <utility>

#include <fmt/format.h>

#include "runtime/api/http/api.hpp"
#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/api/http/record_json.hpp"
#include "runtime/api/http/seek_target.hpp"
#include "runtime/api/http/status_json.hpp"
#include "runtime/base/recent_log.hpp"
#include "runtime/base/time_format.hpp"
#include "runtime/definitions/service.hpp"
#include "runtime/pipeline/dead_letters/dead_letter.hpp"
#include "runtime/pipeline/topic_set.hpp"

namespace sluice::http {

namespace json = boost::json;

namespace {

const std::string& key_of(const Request& request) {
  return request.parameters.at("key");
}

const definitions::Entry* entry_of(const definitions::Loaded& loaded, const std::string& key) {
  auto found = loaded.entries.find(key);
  if (found == loaded.entries.end())
    found = std::ranges::find_if(loaded.entries, [&](const auto& item) { return item.second.running_key == key; });
  return found == loaded.entries.end() ? nullptr : &found->second;
}

// Adds `topics`, `managed_by` and `job`. `topics` starts as those that a source has routed records to.
json::object with_definition(json::object row, const pipeline::ConnectorStatus& status, const definitions::Loaded& loaded,
                             std::set<client::TopicName> topics) {
  for (const pipeline::PartitionStatus& partition : status.partitions) topics.insert(partition.topic);
  topics.erase(pipeline::dead_letter_topic(status.key));
  row["managed_by"] = nullptr;
  if (const definitions::Entry* entry = entry_of(loaded, status.key)) {
    row["managed_by"] = definitions::to_string(entry->managed_by);
    if (!entry->job.empty()) row["job"] = entry->job;
    for (const config::StreamConfig& stream : entry->streams) {
      if (!pipeline::is_pattern(stream)) topics.insert(stream.name);
    }
  }
  json::array& names = row["topics"].emplace_array();
  for (const client::TopicName& topic : topics) names.emplace_back(client::to_string(topic));
  return row;
}

RoutedTopics::Topics routed_topics(Api& api, const std::vector<pipeline::ConnectorStatus>& connectors, const definitions::Loaded& loaded) {
  RoutedTopics::Sources sources;
  for (const auto& status : connectors) {
    const definitions::Entry* entry = entry_of(loaded, status.key);
    if (entry != nullptr && status.type == config::ConnectorType::kSource) sources[status.key] = entry->streams;
  }
  return api.routed_topics.find(api.store, sources, api.clock.monotonic());
}

Result<Response> list_connectors(Api& api, const Request& /*request*/) {
  const auto connectors = api.supervisor.list();
  const auto loaded = api.definition_service.loaded();
  auto routed = routed_topics(api, connectors, *loaded);
  json::object out;
  json::array rows;
  for (const auto& status : connectors)
    rows.push_back(with_definition(connector_summary_json(status), status, *loaded, routed[status.key]));
  out["connectors"] = std::move(rows);
  json::object jobs;
  for (const auto& [key, entry] : loaded->entries) {
    if (!entry.job.empty()) jobs[entry.running_key] = entry.job;
  }
  if (!jobs.empty()) out["job_of"] = std::move(jobs);
  return json_response(out);
}

Result<Response> show_connector(Api& api, const Request& request) {
  SLUICE_TRY(const auto status, api.supervisor.status(key_of(request)));
  const auto loaded = api.definition_service.loaded();
  // The status of a source must not wait for the log, so this uses the topics that the last listing found.
  return json_response(with_definition(connector_json(status), status, *loaded, api.routed_topics.cached()[status.key]));
}

Result<Response> show_logs(Api& api, const Request& request) {
  SLUICE_TRY(const auto after, query_number(request, "after", std::numeric_limits<std::int64_t>::max()));
  SLUICE_TRY(const auto limit, query_number(request, "limit", logging::kRecentLinesMax));
  const std::string& key = key_of(request);
  const auto newest = logging::recent_lines(key, std::nullopt, 1);
  if (newest.empty()) {
    if (const auto status = api.supervisor.status(key); !status) return fail(status.error());
  }
  std::uint64_t last = after.value_or(newest.empty() ? 0 : newest.back().sequence);
  json::array lines;
  for (const logging::RecentLine& line : logging::recent_lines(key, after, limit.value_or(100))) {
    last = line.sequence;
    lines.push_back(json::object{
        {"sequence", last}, {"time", format_rfc3339(line.time)}, {"level", logging::to_string(line.level)}, {"message", line.message}});
  }
  return json_response(json::object{{"connector", key}, {"lines", lines}, {"last_sequence", last}});
}

Result<Response> explain_connector(Api& api, const Request& request) {
  SLUICE_TRY(const auto status, api.supervisor.status(key_of(request)));
  return json_response(why_json(status, api.clock.wall()));
}

Result<Response> audit_connector(Api& api, const Request& request) {
  SLUICE_TRY(const auto rows, api.supervisor.audit(key_of(request), request.stop));
  return json_response(audit_json(key_of(request), rows));
}

Result<Response> show_state(Api& api, const Request& request) {
  SLUICE_TRY(const auto states, api.supervisor.source_states(key_of(request)));
  return json_response(source_states_json(key_of(request), states));
}

// pause, resume, restart: done, and what the connector says of itself now.
using Action = std::function<Result<void>(const std::string&)>;
Handler action(Api& api, Action act) {
  return answer_with([&api, act = std::move(act)](const Request& request) -> Result<Response> {
    SLUICE_TRY(const auto fields, body_object(request, {}));
    SLUICE_CHECK(check_started(api));
    SLUICE_CHECK(act(key_of(request)));
    SLUICE_TRY(const auto status, api.supervisor.status(key_of(request)));
    return json_response(connector_summary_json(status));
  });
}

Result<Response> acknowledge_conditions(Api& api, const Request& request) {
  SLUICE_TRY(const auto body, body_object(request, {"code"}));
  SLUICE_TRY(const auto code, string_field(body, "code"));
  // An unset variable in a script must not acknowledge every condition.
  if (code && code->empty()) return fail(Errc::kBadRequest, "the code is empty; omit it to acknowledge all lasting conditions");
  SLUICE_TRY(const auto removed, api.supervisor.acknowledge(key_of(request), code.value_or("")));
  return json_response(acknowledged_json(key_of(request), removed));
}

Result<Response> seek_connector(Api& api, const Request& request) {
  SLUICE_TRY(const auto body, body_object(request, {"to", "offset", "time", "topic", "partition"}));
  SLUICE_TRY(const auto target, seek_target(body));
  SLUICE_CHECK(check_started(api));
  SLUICE_CHECK(api.supervisor.seek(key_of(request), target));
  SLUICE_TRY(const auto status, api.supervisor.status(key_of(request)));
  return json_response(connector_summary_json(status));
}

Result<Response> unblock_connector(Api& api, const Request& request) {
  SLUICE_TRY(const auto fields, body_object(request, {}));
  SLUICE_TRY(const auto record, api.supervisor.unblock(key_of(request), request.stop));
  return json_response(unblocked_json(key_of(request), record));
}

// One state as source_states_json() shows it. What it says of counts and sequences is the log's own.
Result<pipeline::ImportedState> imported_state(const json::object& shown) {
  SLUICE_TRY(const auto version, number_field(shown, "state_version", 0, std::numeric_limits<std::uint32_t>::max()));
  SLUICE_TRY(const auto writer, string_field(shown, "writer_version"));
  SLUICE_TRY(auto bytes, take_bytes(shown, "bytes"));
  if (!version || !bytes) return fail(Errc::kBadRequest, "a state requires 'state_version' and either 'bytes' or 'bytes_base64'");
  return pipeline::ImportedState{
      .state_version = static_cast<std::uint32_t>(*version), .writer_version = writer.value_or(""), .bytes = *std::move(bytes)};
}

Result<Response> import_state(Api& api, const Request& request) {
  SLUICE_TRY(const auto body, body_object(request, {"connector", "state", "splits"}));
  SLUICE_CHECK(check_started(api));
  for (const auto& [name, kind] : {std::pair("state", json::kind::object), std::pair("splits", json::kind::array)}) {
    if (const json::value* given = body.if_contains(name); given != nullptr && !given->is_null() && given->kind() != kind)
      return fail(Errc::kBadRequest, fmt::format("'{}' must be an {} or null", name, std::string_view(json::to_string(kind))));
  }
  pipeline::ImportedStates states;
  if (const json::value* whole = body.if_contains("state"); whole != nullptr && whole->is_object()) {
    SLUICE_TRY(states[""], imported_state(whole->get_object()));
  }
  const json::value* splits = body.if_contains("splits");
  for (const json::value& split : splits != nullptr && splits->is_array() ? splits->get_array() : json::array()) {
    if (!split.is_object()) return fail(Errc::kBadRequest, "'splits' must be an array of objects");
    SLUICE_TRY(const auto name, string_field(split.get_object(), "split"));
    if (!name || name->empty()) return fail(Errc::kBadRequest, "each item of 'splits' requires a 'split' name");
    SLUICE_TRY(states[*name], imported_state(split.get_object()));
  }
  SLUICE_CHECK(api.supervisor.import_states(key_of(request), states));
  return show_state(api, request);
}

}  // namespace

void add_connector_routes(Router& router, Api& api) {
  const auto get = [&](const char* pattern, ApiHandler handle) {
    router.add({.method = "GET", .pattern = pattern, .handler = once_started(api, handle)});
  };
  get("/api/v1/connectors", list_connectors);
  get("/api/v1/connectors/{key}", show_connector);
  get("/api/v1/connectors/{key}/logs", show_logs);
  get("/api/v1/connectors/{key}/why", explain_connector);
  get("/api/v1/connectors/{key}/audit", audit_connector);
  get("/api/v1/connectors/{key}/state", show_state);
  router.add({.method = "POST",
              .pattern = "/api/v1/connectors/{key}/pause",
              .handler = action(api, std::bind_front(&pipeline::Supervisor::pause, &api.supervisor))});
  router.add({.method = "POST",
              .pattern = "/api/v1/connectors/{key}/resume",
              .handler = action(api, std::bind_front(&pipeline::Supervisor::resume, &api.supervisor))});
  router.add({.method = "POST",
              .pattern = "/api/v1/connectors/{key}/flush",
              .handler = action(api, std::bind_front(&pipeline::Supervisor::request_flush, &api.supervisor))});
  router.add({.method = "POST", .pattern = "/api/v1/connectors/{key}/restart", .handler = action(api, api.restart), .waits = true});
  router.add({.method = "POST", .pattern = "/api/v1/connectors/{key}/acknowledge", .handler = once_started(api, acknowledge_conditions)});
  router.add(
      {.method = "POST", .pattern = "/api/v1/connectors/{key}/unblock", .handler = once_started(api, unblock_connector), .waits = true});
  router.add({.method = "POST",
              .pattern = "/api/v1/connectors/{key}/state",
              .handler = answer_with([&api](const Request& r) { return import_state(api, r); }),
              .body_bytes_max = kBodyBytesMaxRecords});
  const auto choose = [&api](pipeline::StateChoice choice) {
    return action(api, [&api, choice](const std::string& key) { return api.supervisor.choose_state(key, choice); });
  };
  router.add({.method = "POST", .pattern = "/api/v1/connectors/{key}/state/keep", .handler = choose(pipeline::StateChoice::kKeep)});
  router.add({.method = "POST", .pattern = "/api/v1/connectors/{key}/state/reset", .handler = choose(pipeline::StateChoice::kReset)});
  router.add({.method = "POST", .pattern = "/api/v1/connectors/{key}/seek", .handler = answer_with([&api](const Request& r) {
                                                                              return seek_connector(api, r);
                                                                            })});
}

}  // namespace sluice::http
