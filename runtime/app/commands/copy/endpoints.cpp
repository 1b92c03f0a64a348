// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/copy/endpoints.hpp"

#include <array>
#include <chrono>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/app/commands/copy/advice.hpp"
#include "runtime/app/commands/copy/errc.hpp"
#include "runtime/app/commands/copy/load_survey.hpp"
#include "runtime/app/commands/copy/mongodb_end.hpp"
#include "runtime/app/commands/offline/check_connector.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/base/advice.hpp"
#include "runtime/config/json_schema.hpp"
#include "runtime/config/tree_json.hpp"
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

// The command's addresses and its own options set these.
constexpr auto kCopyArgumentSettings =
    std::to_array<std::string_view>({"connection", "url", "host", "port", "database", "username", "password", "path", "paths", "schema",
                                     "table", "tables", "query", "format", "tls", "keep_existing_rows"});

CopiedTable described_copy_table(const std::string& source, const json::value& description) {
  CopiedTable table{.source = source, .name = text_field(description, "name"), .exists = true, .rows = 1};
  const json::value* const rows = description.is_object() ? description.get_object().if_contains("rows") : nullptr;
  if (rows != nullptr && (rows->is_null() || rows->is_int64())) {
    table.exists = !rows->is_null();
    table.rows = number_or_zero(description, "rows");
  } else {
    table.uncounted = "it exists, and the sink cannot count its rows";
  }
  return table;
}

// Sluice's own plugins are loaded once, into this process. A private copy and a child process for each call would triple the start-up time.
bool has_bundled_plugins(const CopyJob& job) {
  return !job.destination.is_declared() && job.options.plugin_path.empty();
}

}  // namespace

Error copy_failure(std::string_view side, const std::string& code, const std::string& text, const std::string& hint) {
  Error error(CopyErrc::kFailed, fmt::format("{}: {}", side, in_command_terms(text)));
  if (!code.empty()) error.with("cause", code);
  if (!hint.empty()) error.with("hint", in_command_terms(hint));
  return error;
}

bool has_cause(const Error& failure, const std::string& code) {
  return std::ranges::count(failure.context(), std::pair<std::string, std::string>("cause", code)) > 0;
}

CopyEndpoints::CopyEndpoints(const CopyJob& job, const WorkDirectory& work)
    : job_(job), work_(work), plugins_(job.make_catalog(has_bundled_plugins(job) ? std::filesystem::path() : work.path() / "plugins")) {}

Result<void> CopyEndpoints::configure(const CopyAttempt& attempt) {
  for (const JobEnd* end : {&job_.request.source, &job_.request.sink}) {
    // plan_job reports a missing plugin.
    if (has_bundled_plugins(job_) && plugins_->resolve(end->plugin)) SLUICE_CHECK(plugins_->load(end->plugin));
  }
  JobRequest request = job_.request_for_run(attempt);
  apply_plan(job_, work_, attempt, request);
  SLUICE_TRY(JobPlan plan, plan_job(*plugins_, request));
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
    // The file is internal, so its position would not help.
    const std::string& text = rejected.first_error.empty() ? rejected.message : rejected.first_error;
    return fail(copy_failure(rejected.key == attempt.run ? "destination" : "source", "", text, ""));
  }
  for (config::ConnectorConfig& connector : loaded.connectors) {
    const bool is_sink = connector.type == config::ConnectorType::kSink;
    if (const auto findings = check_connector(connector, *plugins_); !findings.empty())
      return fail(copy_failure(is_sink ? "destination" : "source", "", findings.front().message, ""));
    (is_sink ? sink_ : source_) = std::move(connector);
  }
  return {};
}

std::string CopyEndpoints::with_options(const config::ConnectorConfig& connector, const std::string& hint) const {
  std::vector<std::string_view> names = advised_names(hint);
  std::erase_if(names, [](std::string_view name) { return std::ranges::count(kCopyArgumentSettings, name) > 0; });
  if (names.empty()) return hint;
  const auto offered = schemas_of(plugins_)(connector.plugin, "");
  if (!offered || offered->empty()) return hint;
  const config::Schema settings = config::schema_from_json(offered->front().config_schema_json).value_or(config::Schema());
  const char* const side = connector.type == config::ConnectorType::kSink ? "destination" : "source";
  std::string advice = hint;
  for (const std::string_view name : names) {
    const std::string path = advised_setting(settings, name);
    const std::string option = fmt::format("--{}-option {}=", side, path);
    if (!path.empty() && !hint.contains(option)) add_advice(advice, fmt::format("`{}` is {}VALUE.", name, option));
  }
  return advice;
}

Result<void> CopyEndpoints::try_to_open(const config::ConnectorConfig& connector, std::string_view side) {
  plugin::TrialRequest request = trial_request(connector);
  request.deadline = kCopyOpenDeadline;
  request.key = connector.key;
  SLUICE_TRY(const plugin::TrialReport report, plugins_->trial(request));
  if (const auto& failure = report.failure)
    return fail(copy_failure(side, failure->code, failure->text, with_options(connector, failure->hint)));
  return {};
}

Result<void> CopyEndpoints::check_destination() {
  return job_.destination.is_declared() ? try_to_open(sink_, "destination") : Result<void>();
}

Result<void> CopyEndpoints::check_source() {
  if (!tables_.empty()) return {};
  if (job_.source.kind != CopyAddress::Kind::kLocal || job_.reads_sqlite) SLUICE_CHECK(try_to_open(source_, "source"));
  const std::vector<std::string>& named = job_.options.tables;
  if (!job_.source.is_database() || !job_.options.query.empty()) {
    const bool is_named = !named.empty() && (job_.reads_sqlite || job_.source.is_database());
    tables_.emplace_back(json::object{{"schema", job_.schema}, {"name", is_named ? named.front() : job_.table}});
    return {};
  }
  SLUICE_TRY(const json::value catalog, act(source_, "source", "compare_catalog", {}));
  tables_ = array_field(catalog, "tables");
  // The catalog lists no views. The source has opened, so it can read one of the names.
  if (tables_.empty() && job_.request.source.plugin_config.contains("views")) {
    for (const std::string& name : named) {
      if (name.find_first_of("*?") == std::string::npos) tables_.emplace_back(json::object{{"schema", ""}, {"name", name}});
    }
  }
  if (tables_.empty() && (!job_.options.follow || job_.options.finish))
    return fail(copy_failure("source", "", fmt::format("found no table to copy in {}", job_.source.shown), ""));
  return {};
}

std::vector<std::string> CopyEndpoints::source_tables() const {
  std::vector<std::string> names;
  for (const json::value& table : tables_) {
    const std::string_view schema = table.at("schema").as_string();
    names.push_back(fmt::format("{}{}{}", schema, schema.empty() ? "" : ".", std::string_view(table.at("name").as_string())));
  }
  return names;
}

// A sink with several modes answers only with its settings for change events.
Result<json::value> CopyEndpoints::count_through_mirror(const char* step) {
  if (!job_.sink.is_mirror() || job_.sink.descriptor.action("compare_describe") == nullptr)
    return fail(CopyErrc::kFailed, "the sink cannot read its destination");
  config::ConnectorConfig mirror = sink_;
  if (!job_.source.is_database()) {
    const config::JobDeclaration& declaration = job_.sink.declaration;
    json::object settings = json::parse(sink_.plugin_config_json).as_object();
    settings.erase(declaration.url.idempotent_with);
    if (const auto rows = declaration.accepts.find(config::RecordKind::kRows);
        rows != declaration.accepts.end() && job_.reader.sends_rows()) {
      for (const auto& setting : config::object_at(rows->second.file, "plugin_config")) settings.erase(setting.key());
    }
    config::merge_patch(settings, config::object_at(declaration.accepts.at(config::RecordKind::kChanges).file, "plugin_config"));
    mirror.plugin_config_json = json::serialize(settings);
  }
  return act(mirror, "the sink cannot read its destination", "compare_describe", step_arguments(step));
}

Result<std::vector<CopiedTable>> CopyEndpoints::destination_tables(bool exact) {
  const char* const step = exact ? "count" : "inspect";
  const bool has_action = job_.destination.is_sql() || (job_.sink.has_load_target() && !job_.logs_changes());
  const Result<json::value> response = has_action ? act_on_destination(step) : count_through_mirror(step);
  const bool can_count = job_.sink.is_mirror() && job_.sink.descriptor.action("compare_describe") != nullptr;
  if (!response && (has_action || (can_count && exact))) return fail(response.error());
  if (response && array_field(*response, "tables").size() != tables_.size())
    return fail(copy_failure("destination", "", "the sink has not described each table", "Report it to the plugin's author."));
  std::vector<CopiedTable> tables;
  for (const std::string& name : source_tables()) {
    if (response) {
      tables.push_back(described_copy_table(name, array_field(*response, "tables")[tables.size()]));
    } else {
      tables.push_back({.source = name, .name = name, .exists = true, .rows = 1, .uncounted = std::string(response.error().message())});
    }
  }
  return tables;
}

// One plugin identifies both ends, because two addresses can lead to one database.
Result<void> CopyEndpoints::check_databases_differ() {
  const bool is_between_mongodb = is_mongodb(job_.source) && is_mongodb(job_.destination);
  if (!is_between_mongodb && (job_.source.kind != job_.destination.kind || !job_.source.is_sql())) return {};
  const auto identify = [&](const config::ConnectorConfig& end, std::string_view side) {
    config::ConnectorConfig connector = is_between_mongodb ? source_ : sink_;
    json::object login = is_between_mongodb ? json::object{{"envelope", "sluice"}} : json::object();
    const json::value settings = json::parse(end.plugin_config_json);
    for (const char* key : {"connection", "url", "host", "port", "database", "username", "password", "auth_source", "tls"}) {
      if (const json::value* const value = settings.as_object().if_contains(key)) login[key] = *value;
    }
    connector.plugin_config_json = json::serialize(login);
    connector.secrets = end.secrets;
    return act(connector, side, is_between_mongodb ? "identify" : "load_target", {{"step", "identify"}});
  };
  SLUICE_TRY(const json::value source, identify(source_, "source"));
  SLUICE_TRY(const json::value destination, is_between_mongodb ? identify(sink_, "destination") : act_on_destination("identify"));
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
  SLUICE_CHECK(act(sink_, "destination", "load_target", {{"step", "supersede"}, {"prefix", job_.run_prefix()}}));
  return {};
}

Result<void> CopyEndpoints::forget_attempt(bool drops_tables) {
  json::object arguments = step_arguments("forget");
  arguments["drop"] = drops_tables;
  SLUICE_CHECK(act(sink_, "destination", "load_target", arguments));
  return {};
}

json::object CopyEndpoints::step_arguments(const char* step) const {
  const json::value settings = json::parse(source_.plugin_config_json);
  const std::string prefix = value_field(settings, "topic_prefix").is_string() ? text_field(settings, "topic_prefix") : "";
  json::array names;
  for (const json::value& table : tables_) {
    const std::string schema(table.at("schema").as_string());
    const std::string name(table.at("name").as_string());
    const std::string& qualifier = schema.empty() ? job_.source.database : schema;
    names.emplace_back(json::object{{"schema", schema},
                                    {"name", name},
                                    {"database", job_.source.kind == CopyAddress::Kind::kMysql ? qualifier : job_.source.database},
                                    {"stream", "copy"},
                                    {"topic", job_.source.is_database() ? fmt::format("{}{}.{}", prefix, qualifier, name) : "records"}});
  }
  return {{"step", step}, {"tables", std::move(names)}};
}

Result<json::value> CopyEndpoints::act_on_destination(const char* step) {
  return act(sink_, "destination", "load_target", step_arguments(step));
}

Result<bool> CopyEndpoints::check_files(std::uint64_t rows) {
  const Result<json::value> found = act(sink_, "destination", "check_files", {});
  if (!found) return false;
  const std::string missing = value_field(*found, "missing").is_string() ? text_field(*found, "missing") : "";
  const json::value records = value_field(*found, "records_max");
  if (missing.empty() && (!records.is_int64() || std::cmp_greater_equal(records.get_int64(), rows))) return records.is_int64();
  const std::string text = missing.empty() ? fmt::format("the files hold at most {} of the {} copied rows", records.get_int64(), rows)
                                           : fmt::format("the copied file {} is missing", missing);
  return fail(
      copy_failure("destination", "", text,
                   job_.options.append ? "Delete the other appended files, then pass --fresh." : "Copy it again with --fresh --replace."));
}

Result<json::value> CopyEndpoints::act(const config::ConnectorConfig& connector, std::string_view side, const char* action,
                                       const json::object& arguments, const std::stop_token& stop) {
  config::ConnectorConfig isolated = connector;
  // An asynchronous sink cannot run in a child process.
  const bool can_isolate = connector.type != config::ConnectorType::kSink || job_.sink.descriptor.required_extensions.empty();
  if (can_isolate && !has_bundled_plugins(job_)) isolated.isolation = config::Isolation::kProcess;
  isolated.process.call_timeout = kCopyActionTimeout;
  SLUICE_TRY(const auto plugin, pipeline::ConnectorPlugin(*plugins_, isolated).load());
  SLUICE_TRY(const auto result, pipeline::run_detached(plugin, connector, {action, json::serialize(arguments)},
                                                       {.timeout = kCopyActionTimeout, .stop = stop}));
  if (!result) return fail(copy_failure(side, result.error().code, result.error().text, with_options(connector, result.error().hint)));
  return json::parse(*result);
}

}  // namespace sluice::app
