// SPDX-License-Identifier: Apache-2.0
// Routes that plan, try and create a job.
#include <algorithm>
#include <memory>
#include <ranges>
#include <semaphore>

#include "runtime/api/http/api.hpp"
#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/definitions/end_probe.hpp"

namespace sluice::http {
namespace json = boost::json;
namespace {

// Half of kWaitingRequestsMax, so that unresponsive servers leave room for long polls and for changes to definitions.
constexpr std::ptrdiff_t kJobProbesAtOnceMax = 3;
using JobProbeSlots = std::counting_semaphore<kJobProbesAtOnceMax>;

Result<definitions::JobDraft> requested_job(const Api& api, const json::object& body) {
  const json::value* const job = body.if_contains("job");
  if (job == nullptr || (!job->is_object() && !job->is_string()))
    return fail(Errc::kBadRequest, "'job' must be a JSON object or a string of TOML");
  return definitions::draft_job(api.definition_service, *job);
}

Result<definitions::JobDraft> requested_new_job(const Api& api, const Request& request) {
  SLUICE_TRY(const auto body, body_object(request, {"job"}));
  SLUICE_TRY(auto job, requested_job(api, body));
  SLUICE_CHECK(definitions::require_unused_name(job, *api.definition_service.loaded(), api.store));
  return job;
}

json::object job_json(const definitions::JobDraft& job) {
  json::array keys;
  for (const auto& end : job.ends) keys.emplace_back(end.document.text("key"));
  return {{"name", job.name}, {"connectors", keys}, {"toml", job.masked_toml}};
}

Result<Response> plan_job(Api& api, const Request& request) {
  SLUICE_TRY(const auto job, requested_new_job(api, request));
  return json_response(job_json(job));
}

Result<Response> create_job(Api& api, const Request& request) {
  SLUICE_TRY(const auto job, requested_new_job(api, request));
  std::vector<definitions::Document> documents;
  documents.reserve(job.ends.size());
  // The source is last, so that a crash in between leaves only idle sinks.
  for (const auto& end : job.ends | std::views::reverse) documents.push_back(end.document);
  SLUICE_TRY(const auto warnings, api.definition_service.create_all(job.name, documents));
  json::object out = job_json(job);
  out["warnings"] = json::value_from(warnings);
  return json_response(out, 201);
}

Result<Response> job_probe_response(const definitions::JobDraft& job, Result<json::object> probed) {
  if (!probed) return fail(probed.error());
  (*probed)["name"] = job.name;
  return json_response(*probed);
}

Result<Response> test_job_end(Api& api, const Request& request) {
  SLUICE_TRY(const auto body, body_object(request, {"job", "end"}));
  SLUICE_TRY(const auto name, string_field(body, "end"));
  SLUICE_TRY(const auto job, requested_job(api, body));
  const auto end = std::ranges::find(job.ends, name.value_or(""), &definitions::JobDraft::End::name);
  if (end == job.ends.end())
    return fail(Errc::kBadRequest, "'end' must be source, sink, or the NAME of one of the job's [sources.NAME] or [sinks.NAME]");
  return job_probe_response(job, definitions::test_connection({api.definition_service, api.plugins, *end, request.stop}));
}

Result<Response> list_job_tables(Api& api, const Request& request) {
  SLUICE_TRY(const auto body, body_object(request, {"job"}));
  SLUICE_TRY(const auto job, requested_job(api, body));
  return job_probe_response(job, definitions::list_tables({api.definition_service, api.plugins, job.ends.front(), request.stop}));
}

Result<Response> sample_job_rows(Api& api, const Request& request) {
  SLUICE_TRY(const auto body, body_object(request, {"job", "schema", "table"}));
  SLUICE_TRY(const auto schema, string_field(body, "schema"));
  SLUICE_TRY(const auto table, string_field(body, "table"));
  if (!schema || !table) return fail(Errc::kBadRequest, "'schema' and 'table' are required");
  SLUICE_TRY(const auto job, requested_job(api, body));
  return job_probe_response(
      job, definitions::sample_rows({api.definition_service, api.plugins, job.ends.front(), request.stop}, *schema, *table));
}

}  // namespace

void add_job_routes(Router& router, Api& api) {
  const auto add = [&](const char* pattern, Handler handler) {
    router.add({.method = "POST", .pattern = pattern, .handler = std::move(handler), .waits = true});
  };
  const auto slots = std::make_shared<JobProbeSlots>(kJobProbesAtOnceMax);
  const auto limited = [&](ApiHandler handle) {
    return answer_with([slots, probe = once_started(api, handle)](const Request& request) -> Result<Response> {
      if (!slots->try_acquire()) return fail(Errc::kBusy, "too many connection tests and previews are running; try again in a few seconds");
      const auto release = [](JobProbeSlots* held) { held->release(); };
      const std::unique_ptr<JobProbeSlots, decltype(release)> slot(slots.get(), release);
      return probe(request);
    });
  };
  add("/api/v1/jobs", once_started(api, create_job));
  add("/api/v1/jobs/plan", once_started(api, plan_job));
  add("/api/v1/jobs/test", limited(test_job_end));
  add("/api/v1/jobs/tables", limited(list_job_tables));
  add("/api/v1/jobs/rows", limited(sample_job_rows));
}

}  // namespace sluice::http
