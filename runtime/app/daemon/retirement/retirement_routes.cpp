// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/retirement/retirement_routes.hpp"

#include "runtime/api/http/api_json.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

json::value text_or_null(const std::string& text) {
  return text.empty() ? json::value() : json::value(text);
}

json::object removed_job_json(const RemovedJob& job) {
  json::array connectors;
  for (const config::RecordedJob::End& end : job.record.ends) connectors.emplace_back(end.key);
  json::array topics;
  for (const LeftTopic& topic : job.topics) {
    topics.push_back(json::object{{"name", client::to_string(topic.name)},
                                  {"size_bytes", topic.size_bytes},
                                  {"undelivered", topic.undelivered},
                                  {"kept", text_or_null(topic.kept_because)}});
  }
  json::array objects;
  for (const ServerObject& object : job.server_objects)
    objects.push_back(json::object{{"connector", object.connector}, {"name", object.name}, {"kept", text_or_null(object.kept_because)}});
  return {{"name", job.record.name},
          {"file", job.record.file},
          {"connectors", std::move(connectors)},
          {"directory", text_or_null(job.has_own_directory ? job.record.data_dir.string() : "")},
          {"size_bytes", job.size_bytes},
          {"topics", std::move(topics)},
          {"server_objects", std::move(objects)}};
}

}  // namespace

void add_retirement_routes(http::Router& router, const http::Api& api, RemovedJobs& jobs, Reloader& reloader) {
  const auto list = [&api, &jobs](const http::Request& /*request*/) -> Result<http::Response> {
    SLUICE_CHECK(http::check_started(api));
    SLUICE_TRY(const auto removed, jobs.list());
    json::object out;
    json::array& rows = out["jobs"].emplace_array();
    for (const RemovedJob& job : removed) rows.push_back(removed_job_json(job));
    return http::json_response(out);
  };
  const auto retire = [&api, &jobs, &reloader](const http::Request& request) -> Result<http::Response> {
    SLUICE_TRY(const auto body, http::body_object(request, {"dry_run", "keep_server_objects"}));
    SLUICE_TRY(const auto dry_run, http::bool_field(body, "dry_run"));
    SLUICE_TRY(const auto keeps, http::bool_field(body, "keep_server_objects"));
    SLUICE_CHECK(http::check_started(api));
    const RetireRequest wanted{request.parameters.at("name"), dry_run.value_or(false), keeps.value_or(false), request.stop};
    const auto no_reload = reloader.hold();
    SLUICE_TRY(const RemovedJob job, jobs.retire(wanted));
    json::object out;
    out["done"] = !wanted.dry_run;
    out["job"] = removed_job_json(job);
    return http::json_response(out);
  };
  router.add({.method = "GET", .pattern = "/api/v1/removed-jobs", .handler = http::answer_with(list)});
  router.add({.method = "POST", .pattern = "/api/v1/removed-jobs/{name}/retire", .handler = http::answer_with(retire), .waits = true});
}

}  // namespace sluice::app
