// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/mirror/watch/verify_service.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/base/text.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

constexpr std::chrono::seconds kVerifyRefreshInterval{10};
constexpr std::uint64_t kResultAgeMaxMs = 365ULL * 86'400'000;

}  // namespace

void VerifyService::add_route(http::Router& router) {
  router.add({.method = "POST",
              .pattern = "/api/v1/connectors/{key}/verified",
              .handler = http::answer_with([this](const http::Request& request) { return record(request); })});
}

// Only the tables that the sink lists are recorded, which bounds the stored text.
Result<http::Response> VerifyService::record(const http::Request& request) const {
  const std::string& key = request.parameters.at("key");
  SLUICE_TRY(const pipeline::ConnectorStatus status, supervisor_.status(key));
  SLUICE_TRY(const json::object body, http::body_object(request, {"source", "tables"}));
  SLUICE_TRY(const auto source, http::string_field(body, "source"));
  const json::value* const tables = body.if_contains("tables");
  if (!source || tables == nullptr || !tables->is_array())
    return fail(http::Errc::kBadRequest, "'source' and the array 'tables' are required");
  const auto sink = find(key);
  if (!sink) return fail(http::Errc::kBadRequest, fmt::format("connector '{}' is not a sink", key));
  std::map<std::string, std::int64_t> started_ms;
  for (const json::value& row : tables->get_array()) {
    if (!row.is_object()) return fail(http::Errc::kBadRequest, "each item of 'tables' must be an object");
    for (const auto& member : row.get_object()) {
      if (member.key() != "name" && member.key() != "age_ms")
        return fail(http::Errc::kBadRequest, "an item of 'tables' has only 'name' and 'age_ms'");
    }
    SLUICE_TRY(const auto name, http::string_field(row.get_object(), "name"));
    SLUICE_TRY(const auto age_ms, http::number_field(row.get_object(), "age_ms", 0, kResultAgeMaxMs));
    if (!name) return fail(http::Errc::kBadRequest, "each item of 'tables' needs a 'name'");
    if (std::ranges::count(status.tables, mask_data(*name, sink->config.secrets), &plugin::TableStatus::name) > 0)
      started_ms[*name] = verify_clock_ms() - static_cast<std::int64_t>(age_ms.value_or(0));
  }
  for (const auto& [name, time] : started_ms) SLUICE_CHECK(sink->ledger->record_equal(*source, name, time));
  if (!started_ms.empty()) SLUICE_CHECK(sink->ledger->sync());
  return http::json_response(json::object{{"connector", key}, {"recorded", started_ms.size()}});
}

void VerifyService::watch(const pipeline::DesiredState& desired) {
  const std::lock_guard lock(mutex_);
  std::map<std::string, std::shared_ptr<const Sink>> sinks;
  for (const pipeline::DesiredConnector& connector : desired.connectors) {
    const config::ConnectorConfig& config = connector.config;
    if (config.type != config::ConnectorType::kSink) continue;
    const auto known = sinks_.find(config.key);
    sinks[config.key] = known != sinks_.end() && known->second->config == config
                            ? known->second
                            : std::make_shared<const Sink>(Sink{config, std::make_shared<VerifyLedger>(supervisor_, store_, config)});
  }
  sinks_ = std::move(sinks);
}

std::shared_ptr<const VerifyService::Sink> VerifyService::find(const std::string& key) const {
  const std::lock_guard lock(mutex_);
  const auto found = sinks_.find(key);
  return found == sinks_.end() ? nullptr : found->second;
}

// On the Kafka back end, a sink runs on several nodes. One of them has the schedule.
bool VerifyService::has_first_partition(const pipeline::ConnectorStatus& status) const {
  const auto whole = supervisor_.status(status.key);
  if (!whole || whole->partitions.empty() || status.partitions.empty()) return false;
  const auto place = [](const pipeline::PartitionStatus& row) { return std::pair(client::to_string(row.topic), row.partition.value()); };
  return place(*std::ranges::min_element(status.partitions, {}, place)) == place(*std::ranges::min_element(whole->partitions, {}, place));
}

void VerifyService::refresh(const SinkWatch::Surroundings& around, const SinkWatch& watch, const pipeline::ConnectorStatus& status,
                            Run& run) {
  // Another node may have stored results.
  if ((run.since != status.since || around.has_peers) && !run.ledger->sync()) return;
  run.since = status.since;
  const config::ConnectorConfig& sink = watch.config();
  const bool is_scheduled = sink.verify.interval.count() > 0 && !around.is_one_off && (!around.has_peers || has_first_partition(status));
  auto sources = is_scheduled ? watch.find_sources(around) : std::optional(std::vector<config::ConnectorConfig>());
  if (!sources) return;
  run.refresh_at = system_clock().monotonic() + kVerifyRefreshInterval;
  std::erase_if(run.schedules, [&](const auto& item) { return std::ranges::count(*sources, item.second->source()) == 0; });
  for (const config::ConnectorConfig& source : *sources) {
    if (!run.schedules.contains(source.key))
      run.schedules[source.key] = std::make_shared<VerifySchedule>(sink, source, run.ledger, router_);
  }
}

void VerifyService::tick(const SinkWatch::Surroundings& around,
                         const std::vector<std::pair<const SinkWatch*, const pipeline::ConnectorStatus*>>& mirrors) {
  std::map<std::string, Run> runs;
  std::map<std::string, std::vector<plugin::Condition>> conditions;
  for (const auto& [watch, status] : mirrors) {
    const auto sink = find(status->key);
    if (!sink || sink->config != watch->config() || shutdown_.stop_requested()) continue;
    if (auto known = runs_.extract(status->key); known && known.mapped().ledger == sink->ledger) runs.insert(std::move(known));
    Run& run = runs.try_emplace(status->key, Run{.ledger = sink->ledger}).first->second;
    if (status->state == pipeline::State::kPaused || status->state == pipeline::State::kStopped) run.schedules.clear();
    const bool is_running = status->state == pipeline::State::kRunning && !status->partitions.empty();
    if (is_running && (run.since != status->since || system_clock().monotonic() >= run.refresh_at)) refresh(around, *watch, *status, run);
    for (const auto& [source, schedule] : run.schedules) {
      if (is_running) schedule->tick(shutdown_);
      std::ranges::copy(schedule->conditions(), std::back_inserter(conditions[status->key]));
    }
  }
  runs_ = std::move(runs);
  const std::lock_guard lock(mutex_);
  conditions_ = std::move(conditions);
}

void VerifyService::amend(pipeline::ConnectorStatus& status) const {
  if (const auto sink = find(status.key)) sink->ledger->amend(status.tables);
  const std::lock_guard lock(mutex_);
  if (const auto found = conditions_.find(status.key); found != conditions_.end())
    status.conditions.insert(status.conditions.end(), found->second.begin(), found->second.end());
}

void VerifyService::join() {
  runs_.clear();
}

}  // namespace sluice::app
