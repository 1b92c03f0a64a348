// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/rest/connectors.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "runtime/api/http/errc.hpp"
#include "runtime/base/advice.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/base/text.hpp"
#include "runtime/config/reading.hpp"
#include "runtime/config/validate.hpp"
#include "runtime/definitions/end_probe.hpp"
#include "runtime/definitions/errc.hpp"
#include "runtime/modules/connect/rest/messages.hpp"
#include "runtime/modules/connect/rest/offsets.hpp"
#include "runtime/pipeline/not_running.hpp"

namespace sluice::connect {
namespace {

// The wording is Connect's, because clients search for it.
std::unexpected<Error> invalid_configuration(std::string_view problems) {
  while (problems.ends_with('\n')) problems.remove_suffix(1);
  return fail(http::Errc::kBadRequest,
              fmt::format("Connector configuration is invalid and contains the following {} error(s):\n{}\nYou can also find the above "
                          "list of errors at the endpoint `/connector-plugins/{{connectorType}}/config/validate`",
                          std::ranges::count(problems, '\n') + 1, problems));
}

// A finding names a setting of the translation. The key whose value it quotes is the likely cause.
std::string key_behind_finding(const Properties& config, std::string_view message) {
  const auto is_quoted = [&](const auto& item) { return !item.second.empty() && message.contains(fmt::format("`{}`", item.second)); };
  const auto found = std::ranges::find_if(config, is_quoted);
  return found == config.end() ? "connector.class" : found->first;
}

// A server that is unreachable or still starting has rejected nothing. The connectors give both cases one code.
bool is_rejected_login(const plugin::Outcome& failure) {
  constexpr std::array kPostgres{"authentication failed", "no password supplied", "pg_hba.conf",     "FATAL:  role ",
                                 "FATAL:  database ",     "permission denied",    "replication role"};
  constexpr std::array kMysql{"(error 1044)", "(error 1045)", "(error 1049)", "(error 1130)", "(error 1698)"};
  const auto is_quoted = [&](const char* words) { return failure.text.contains(words); };
  return failure.code == "postgres.connection" ? std::ranges::any_of(kPostgres, is_quoted) : std::ranges::any_of(kMysql, is_quoted);
}

bool is_unplaced(const ControlReply& reply) {
  return reply.is("pipeline.connector_not_found") || reply.is("pipeline.disabled") || reply.is("http.not_ready");
}

bool names_allow_list(std::string_view problem) {
  return std::ranges::any_of(advised_names(problem), [](std::string_view name) { return name.starts_with("definitions.allow"); });
}

// An allowed reference need not be readable here, because its value may exist only on the worker.
Result<void> check_references_allowed(const Properties& values, const Properties& worker, const config::AllowList& allowed) {
  const config::Environment environment = config::process_environment();
  config::ReferenceReader references{environment, &allowed};
  const auto check = [&](const std::string& reference) -> std::expected<std::string, std::string> {
    auto value = references(reference);
    if (!value && references.cause == config::Finding::Cause::kDeniedReference) return value;
    return "";
  };
  Providers providers(worker);
  Properties unsupported;
  for (const auto& [key, marked] : providers.mark(values, unsupported)) {
    if (const auto checked = providers.resolved(marked, check); !checked)
      return invalid_configuration(fmt::format("{}: {}", clean_text(key, kNameInProblemBytesMax), checked.error()));
  }
  return {};
}

// Checks the access to the host of a translation that has refused keys.
Result<void> check_incomplete_access(const boost::json::object& incomplete, const definitions::Service& service) {
  definitions::Document document;
  document.values = incomplete;
  const std::string plugin = document.text("plugin");
  if (plugin.empty()) return {};
  // Only the plugin knows which of its settings are paths.
  if (const auto loaded = service.schemas()(plugin, ""); !loaded) return invalid_configuration(loaded.error().message());
  auto reading = config::read_definition(document.tree(), service.loaded()->daemon, service.schemas(), config::ReadFor::kValidation);
  if (!reading.lacks_access) return {};
  const auto denial = std::ranges::find_if(reading.findings, names_allow_list, &config::Finding::message);
  return invalid_configuration(denial == reading.findings.end() ? config::joined(reading.findings) : denial->message);
}

}  // namespace

Properties StoredConnector::effective_config() const {
  Properties config = provided;
  config.insert(submitted.config.begin(), submitted.config.end());
  return config;
}

bool StoredConnector::is_stopped() const {
  const boost::json::value* enabled = document.values.if_contains("enabled");
  return enabled != nullptr && *enabled == false;
}

void StoredConnector::set_stopped(bool stopped) {
  document.values.erase("enabled");
  if (stopped) document.values["enabled"] = false;
}

Draft Connectors::draft(const Properties& config, const definitions::Document& replaced) const {
  const auto loaded = definitions_.loaded();
  return draft_definition(config, {loaded->daemon, worker_, &loaded->daemon.definitions.allowed, replaced.text("node"), replaced.values});
}

// Debezium and the JDBC source log in when Connect validates them.
Result<void> Connectors::check_login(const StoredConnector& connector) const {
  const std::string plugin = connector.document.text("plugin");
  const bool reads_database = connector.submitted.is_source && (plugin.starts_with("postgres_") || plugin.starts_with("mysql_"));
  if (!reads_database || connector.is_stopped()) return {};
  const auto resolved = definitions_.resolve(connector.document);
  if (!resolved) return {};  // save() reports it
  const auto report = definitions::open_for_trial(plugins_, *resolved);
  if (!report || !report->failure || !is_rejected_login(*report->failure)) return {};
  return invalid_configuration("the database rejected the login: " + report->failure->text);
}

Result<std::optional<StoredConnector>> Connectors::read(const std::string& key) const {
  SLUICE_TRY(definitions::Active active, definitions_.active(key));
  auto submitted = decode_submitted(active.note);
  if (!submitted) return std::nullopt;
  return StoredConnector{key, *std::move(submitted), std::move(active.document), active.version};
}

Result<std::vector<StoredConnector>> Connectors::list() const {
  SLUICE_TRY(const auto revisions, store_.definitions.definition_revisions());
  std::vector<StoredConnector> found;
  for (const auto& [key, revision] : revisions) {
    // A definition that cannot be read fails the list. Tools re-create a connector that is missing from it.
    SLUICE_TRY(auto connector, read(key));
    if (connector) found.push_back(*std::move(connector));
  }
  return found;
}

Result<std::optional<StoredConnector>> Connectors::find(const std::string& name) const {
  SLUICE_TRY(auto connector, read(connector_key(name)));
  if (connector && connector->submitted.name != name) connector.reset();
  if (connector && connector->document.values.contains(config::kDeferredTable)) {
    Translation translation = draft(connector->submitted.config).translation;
    connector->provided = std::move(translation.provided);
    connector->deferred_streams = std::move(translation.definition["streams"]);
  }
  return connector;
}

Result<std::vector<KeyResult>> Connectors::validate(Properties config) const {
  SLUICE_TRY(const auto stored, find(config["name"]));
  SLUICE_CHECK(restore_config(config, stored ? stored->submitted.config : Properties()));
  Draft drafted = stored ? draft(config, stored->document) : draft(config);
  Translation& translation = drafted.translation;
  if (!translation.accepted()) return std::move(translation.keys);
  SLUICE_TRY(const auto findings, definitions_.validate(drafted.document));
  for (const config::Finding& finding : findings) {
    if (finding.severity == config::Severity::kError)
      translation.keys.push_back({key_behind_finding(config, finding.message), Use::kRefused, finding.message});
  }
  return std::move(translation.keys);
}

Result<bool> Connectors::needs_worker(const Properties& config) const {
  const std::string class_name = Keys(config).take("connector.class", "");
  const Draft drafted = draft(config);
  const auto is_final = [](const KeyResult& result) {
    return result.use == Use::kRefused && (result.key == "name" || result.key == "config" || result.key == "worker");
  };
  if (drafted.lacks_access || std::ranges::any_of(drafted.translation.keys, is_final)) return false;
  if (!drafted.translation.accepted()) {
    SLUICE_CHECK(check_references_allowed(config, worker_, definitions_.loaded()->daemon.definitions.allowed));
    // The translation treats an unsupported database as PostgreSQL, whose rules for credentials do not apply to it.
    const Properties& urls = drafted.translation.provided.contains("connection.url") ? drafted.translation.provided : config;
    const std::string url = Keys(urls).take("connection.url", "");
    const bool is_guess = class_name.contains("Jdbc") && url.starts_with("jdbc:") && !url.contains("postgresql") &&
                          !url.contains("mysql") && !url.contains("mariadb");
    if (!is_guess) SLUICE_CHECK(check_incomplete_access(drafted.translation.incomplete, definitions_));
    return true;
  }
  if (!definitions_.schemas()(drafted.document.text("plugin"), "")) return false;
  const auto reading =
      config::read_definition(drafted.document.tree(), definitions_.loaded()->daemon, definitions_.schemas(), config::ReadFor::kValidation);
  if (reading.config || reading.lacks_access || config::is_plugin_timeout(config::joined(reading.findings))) return false;
  SLUICE_CHECK(check_references_allowed(config, worker_, definitions_.loaded()->daemon.definitions.allowed));
  return true;
}

Result<void> Connectors::configure(StoredConnector& connector, Properties config) const {
  SLUICE_CHECK(restore_config(config, connector.submitted.config));
  Draft drafted = draft(config, connector.document);
  const Translation& translation = drafted.translation;
  if (!translation.accepted()) return invalid_configuration(translation.refusals());
  const logging::Logger log(translation.key);
  for (const std::string& warning : translation.warnings) log.warn("{}", warning);
  const bool was_stopped = connector.is_stopped();
  keep_released_events(connector.document.values, drafted.document.values);
  connector.document = std::move(drafted.document);
  connector.set_stopped(was_stopped);
  connector.key = translation.key;
  connector.provided = translation.provided;
  connector.submitted.name = config["name"];
  connector.submitted.is_source = translation.connector_class->is_source;
  connector.submitted.config = std::move(config);
  return apply_start(store_, connector);
}

Result<void> Connectors::save(const StoredConnector& connector, bool dry_run) {
  SLUICE_TRY(std::string note, encode_submitted(connector.submitted));
  const auto applied = definitions_.apply(
      connector.document,
      {.dry_run = dry_run, .create_only = connector.version == 0, .expected_version = connector.version, .note = std::move(note)});
  if (!applied && applied.error().is(config::Errc::kInvalid)) return invalid_configuration(applied.error().message());
  if (!applied) return fail(applied.error());
  if (dry_run || applied->changes.empty()) return {};
  for (const std::string& warning : applied->warnings) logging::Logger(connector.key).warn("{}", warning);
  return {};
}

Result<StoredConnector> Connectors::create(Properties config, TargetState state, const std::stop_token& stop) {
  StoredConnector connector;
  connector.set_stopped(state == TargetState::kStopped);
  SLUICE_CHECK(configure(connector, std::move(config)));
  SLUICE_CHECK(check_login(connector));
  SLUICE_TRY(const auto paused, store_.connectors.paused_connectors());
  SLUICE_TRY(const auto inherited, offsets_of_old_group(*this, connector, stop));
  const bool is_paused = state == TargetState::kPaused;
  // The pause flag and the offsets must be there before the connector starts, but only if it can be created.
  if (paused.contains(connector.key) != is_paused || !inherited.empty()) {
    SLUICE_CHECK(save(connector, /*dry_run=*/true));
    SLUICE_CHECK(store_.connectors.set_paused(connector.key, is_paused));
    for (const auto& [partition, offset] : inherited) SLUICE_CHECK(store_.offsets.seek(partition, connector.key, offset));
  }
  SLUICE_CHECK(save(connector));
  return connector;
}

Result<void> Connectors::update(StoredConnector& connector, Properties config) {
  const Properties before = connector.submitted.config;
  SLUICE_CHECK(configure(connector, std::move(config)));
  if (connector.submitted.config != before) SLUICE_CHECK(check_login(connector));
  return save(connector);
}

Result<void> Connectors::set_state(StoredConnector connector, TargetState state, const std::stop_token& stop) {
  const bool stops = state == TargetState::kStopped;
  const bool pauses = state == TargetState::kPaused;
  // Every start reads this flag, also one on another node.
  if (!stops) SLUICE_CHECK(store_.connectors.set_paused(connector.key, pauses));
  if (connector.is_stopped() != stops) {
    connector.set_stopped(stops);
    SLUICE_CHECK(save(connector));
  }
  if (stops) return {};
  const ControlReply reply = control_.settle(connector.key, pauses ? "pause" : "resume", stop, std::not_fn(is_unplaced));
  // The connector is in that state already, or has no instance that could change.
  const bool needs_no_change = reply.status == 409 || reply.is("pipeline.busy") || is_unplaced(reply);
  return reply.ok() || needs_no_change ? Result<void>() : reply.failure();
}

Result<void> Connectors::restart(const StoredConnector& connector, const std::stop_token& stop) {
  if (connector.is_stopped()) return {};
  const ControlReply reply = control_.settle(connector.key, "restart", stop, std::not_fn(is_unplaced));
  if (reply.ok()) return {};
  if (!reply.is("pipeline.busy")) return reply.failure();
  // The connector is restarting already, or its definition was rejected. Storing it again makes every node load it again.
  return pipeline::is_not_running(reply.body) ? save(connector) : Result<void>();
}

Result<void> Connectors::remove(const StoredConnector& connector) {
  SLUICE_CHECK(definitions_.remove(connector.key, {.expected_version = connector.version}));
  return store_.connectors.set_paused(connector.key, false);
}

}  // namespace sluice::connect
