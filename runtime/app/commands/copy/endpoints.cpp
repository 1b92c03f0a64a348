// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/endpoints.hpp"

#include <chrono>
#include <system_error>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/app/commands/copy/errc.hpp"
#include "runtime/app/commands/offline/check_connector.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/pipeline/supervisor/connector_plugin.hpp"
#include "runtime/pipeline/supervisor/detached_action.hpp"
#include "runtime/plugin/trial.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

constexpr std::chrono::seconds kCopyOpenDeadline{60};
// Counting a large table takes long. The connectors bound their own connection attempts.
constexpr std::chrono::hours kCopyActionTimeout{24};

constexpr const char* kCopyDaemonFile = R"(# Written by `sluice copy` at each start.
data_dir = "data"

[http]
tcp = false
)";

// The file is internal, so its position would not help.
std::string without_file_position(const std::string& message) {
  constexpr std::string_view kMark = ": error: ";
  const std::string first = message.substr(0, message.find('\n'));
  const std::size_t mark = first.find(kMark);
  return mark == std::string::npos ? first : first.substr(mark + kMark.size());
}

}  // namespace

Error copy_failure(std::string_view side, const std::string& code, const std::string& text, const std::string& hint) {
  Error error(CopyErrc::kFailed, fmt::format("{}: {}", side, text));
  if (!code.empty()) error.with("cause", code);
  if (!hint.empty()) error.with("hint", hint);
  return error;
}

CopyEndpoints::CopyEndpoints(const CopyJob& job, const WorkDirectory& work)
    : job_(job), work_(work), plugins_(make_plugin_catalog({}, work.path() / "plugins")) {}

Result<void> CopyEndpoints::configure(const CopyAttempt& attempt) {
  SLUICE_TRY(JobPlan plan, plan_job(*plugins_, job_.request_for_run(attempt.run, attempt.slot, attempt.replaces)));
  plan.files.front().text = kCopyDaemonFile;
  for (const char* name : {"sluice.toml", "connectors.d"}) {
    std::error_code reported_by_write_job;
    std::filesystem::remove_all(work_.path() / name, reported_by_write_job);
  }
  SLUICE_CHECK(write_job(plan, work_.path()));
  const config::Environment environment = config::process_environment();
  SLUICE_TRY(const config::DaemonConfig daemon, config::load_daemon_config(config_file(), environment));
  config::ConnectorSet loaded = config::load_connectors(daemon, environment, schemas_of(plugins_));
  if (!loaded.rejected.empty()) {
    const config::RejectedConnector& rejected = loaded.rejected.front();
    return fail(copy_failure(rejected.key == attempt.run ? "destination" : "source", "", without_file_position(rejected.message), ""));
  }
  for (config::ConnectorConfig& connector : loaded.connectors) {
    const bool is_sink = connector.type == config::ConnectorType::kSink;
    if (const auto findings = check_connector(connector, *plugins_); !findings.empty())
      return fail(copy_failure(is_sink ? "destination" : "source", "", findings.front().message, ""));
    (is_sink ? sink_ : source_) = std::move(connector);
  }
  return {};
}

Result<void> CopyEndpoints::check_source() {
  if (job_.source.kind != CopyAddress::Kind::kLocal) {
    plugin::TrialRequest request = trial_request(source_);
    request.deadline = kCopyOpenDeadline;
    request.key = source_.key;
    SLUICE_TRY(const plugin::TrialReport report, plugins_->trial(request));
    if (const auto& failure = report.failure) return fail(copy_failure("source", failure->code, failure->text, failure->hint));
  }
  if (!job_.source.is_database()) {
    tables_.emplace_back(json::object{{"schema", job_.schema}, {"name", job_.table}});
    return {};
  }
  SLUICE_TRY(const json::value catalog, act(source_, "source", "compare_catalog", {}));
  tables_ = array_field(catalog, "tables");
  if (tables_.empty() && !job_.options.follow)
    return fail(copy_failure("source", "", fmt::format("found no table to copy in {}", job_.source.shown), ""));
  return {};
}

Result<std::vector<CopiedTable>> CopyEndpoints::destination_tables(bool exact) {
  SLUICE_TRY(const json::value response, act_on_destination(exact ? "count" : "inspect"));
  std::vector<CopiedTable> tables;
  for (const json::value& table : array_field(response, "tables")) {
    const json::value& source = tables_.at(tables.size());
    const std::string_view schema = source.at("schema").as_string();
    tables.push_back({.source = fmt::format("{}{}{}", schema, schema.empty() ? "" : ".", std::string_view(source.at("name").as_string())),
                      .name = text_field(table, "name"),
                      .exists = !value_field(table, "rows").is_null(),
                      .rows = number_or_zero(table, "rows")});
  }
  return tables;
}

Result<void> CopyEndpoints::check_databases_differ() {
  if (job_.source.kind != job_.destination.kind || !job_.source.is_database()) return {};
  // The sink's plugin identifies the source too, because two addresses can lead to one database.
  config::ConnectorConfig at_source = sink_;
  json::object login;
  const json::value settings = json::parse(source_.plugin_config_json);
  for (const char* key : {"connection", "host", "port", "database", "username", "password", "tls"}) {
    if (const json::value* const value = settings.as_object().if_contains(key)) login[key] = *value;
  }
  at_source.plugin_config_json = json::serialize(login);
  at_source.secrets = source_.secrets;
  SLUICE_TRY(const json::value source, act(at_source, "source", "load_target", {{"step", "identify"}}));
  SLUICE_TRY(const json::value destination, act_on_destination("identify"));
  if (source != destination) return {};
  return fail(Errc::kInvalidArgument, "the source and the destination are the same database");
}

Result<void> CopyEndpoints::empty_destination_tables() {
  SLUICE_CHECK(act_on_destination("truncate"));
  return {};
}

Result<std::uint64_t> CopyEndpoints::committed_records() {
  SLUICE_TRY(const json::value response, act_on_destination("offset"));
  return number_or_zero(response, "offset");
}

Result<void> CopyEndpoints::supersede_other_attempts() {
  SLUICE_CHECK(act_on_destination("supersede"));
  return {};
}

Result<void> CopyEndpoints::forget_attempt() {
  SLUICE_CHECK(act_on_destination("forget"));
  return {};
}

Result<json::value> CopyEndpoints::act_on_destination(const char* step) {
  json::array names;
  for (const json::value& table : tables_) names.emplace_back(json::object{{"schema", table.at("schema")}, {"name", table.at("name")}});
  return act(sink_, "destination", "load_target", {{"step", step}, {"tables", std::move(names)}});
}

Result<json::value> CopyEndpoints::act(const config::ConnectorConfig& connector, std::string_view side, const char* action,
                                       const json::object& arguments) {
  config::ConnectorConfig isolated = connector;
  isolated.isolation = config::Isolation::kProcess;
  isolated.process.call_timeout = kCopyActionTimeout;
  SLUICE_TRY(const auto plugin, pipeline::ConnectorPlugin(*plugins_, isolated).load());
  SLUICE_TRY(const auto result,
             pipeline::run_detached(plugin, connector, {action, json::serialize(arguments)}, {.timeout = kCopyActionTimeout}));
  if (!result) return fail(copy_failure(side, result.error().code, result.error().text, result.error().hint));
  return json::parse(*result);
}

}  // namespace sluice::app
