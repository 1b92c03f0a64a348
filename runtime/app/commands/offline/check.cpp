// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/api/http/access/certificate.hpp"
#include "runtime/app/commands/offline/check_connector.hpp"
#include "runtime/app/commands/offline/check_expansion.hpp"
#include "runtime/app/commands/offline/offline.hpp"
#include "runtime/app/commands/online/existing_topics.hpp"
#include "runtime/app/ends/end_reader.hpp"
#include "runtime/app/ends/stored_use.hpp"
#include "runtime/app/module.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/config/cached_schemas.hpp"
#include "runtime/config/keys/kafka_api_schema.hpp"
#include "runtime/config/loader.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::app {

namespace json = boost::json;

namespace {

json::object finding_json(const config::Finding& finding) {
  json::object out;
  out["severity"] = finding.severity == config::Severity::kError ? "error" : "warning";
  out["file"] = finding.origin.file;
  out["line"] = finding.origin.line;
  out["column"] = finding.origin.column;
  if (!finding.origin.variable.empty()) out["variable"] = finding.origin.variable;
  out["message"] = finding.message;
  return out;
}

json::array notes_of(const std::vector<config::ConnectorConfig>& connectors) {
  json::array notes;
  for (const config::ConnectorConfig& connector : connectors) {
    for (const std::string& note : connector.loaded.notes)
      notes.push_back(json::object{{"file", connector.origin.file}, {"message", note}});
  }
  return notes;
}

void check_certificate(const config::DaemonConfig& daemon, std::vector<config::Finding>& findings) {
  if (!config::serves_tls(daemon)) return;
  const auto certificate = http::Certificate::load(daemon.http.tls->cert_file, daemon.http.tls->key_file);
  config::Origin origin;
  origin.file = daemon.file.string();
  if (!certificate) return findings.push_back(config::error_at(origin, certificate.error().message()));
  for (std::string& warning : certificate_warnings(daemon, *certificate))
    findings.push_back({.severity = config::Severity::kWarning, .origin = origin, .message = std::move(warning)});
}

void check_ends(const config::DaemonConfig& daemon, const EndReader& ends, const std::vector<config::ConnectorConfig>& connectors,
                std::vector<config::Finding>& findings) {
  for (const TopicMismatch& mismatch : find_mismatches_offline(daemon, ends.read(daemon, connectors))) {
    const auto sink = std::ranges::find(connectors, mismatch.sink, &config::ConnectorConfig::key);
    findings.push_back({.severity = config::Severity::kWarning,
                        .origin = sink != connectors.end() ? sink->origin : config::Origin{daemon.file.string(), 0, 0, {}},
                        .message = fmt::format("{} [{}]. {}", mismatch.text, kTopicMismatchCode, mismatch.hint)});
  }
}

}  // namespace

Result<ExitCode> check(const Console& console, const std::filesystem::path& config, bool expand,
                       const std::vector<std::filesystem::path>& further_jobs) {
  std::shared_ptr<plugin::PluginCatalog> plugins;
  config::DaemonConfig loaded;
  config::SchemaSource schemas;
  EndReader ends;
  const auto make_schemas = [&](const config::DaemonConfig& daemon) {
    loaded = daemon;
    plugins = make_plugin_catalog(daemon, {});
    schemas = config::cached_schemas(schemas_of(plugins));
    return ends.recording(schemas);
  };
  ExistingTopics topics;
  json::array expansion;
  std::vector<config::ConnectorConfig> connectors;
  const auto check_one = [&](const config::ConnectorConfig& connector) {
    if (expand) expansion.push_back(describe_expansion(connector, schemas));
    connectors.push_back(connector);
    auto findings = check_connector(connector, *plugins);
    std::ranges::move(topics.compare(loaded, connector), std::back_inserter(findings));
    return findings;
  };
  auto report = config::check(config, config::process_environment(), make_schemas, check_one, further_jobs);
  // A connector that is invalid, or pinned to another node, may be the missing end.
  if (report.ok() && connectors.size() == report.connectors.size()) check_ends(loaded, ends, connectors, report.findings);
  check_certificate(loaded, report.findings);
  for (const Module& each : modules()) {
    const Result<void> valid = each.check_config != nullptr ? each.check_config(loaded) : Result<void>();
    if (!valid) report.findings.push_back(config::error_at({loaded.file.string(), 0, 0, {}}, valid.error().message()));
  }
  const ExitCode code = report.ok() ? ExitCode::kOk : ExitCode::kConfigInvalid;
  const json::array notes = notes_of(connectors);
  if (console.json()) {
    json::object out;
    out["ok"] = report.ok();
    json::array findings;
    for (const auto& finding : report.findings) findings.push_back(finding_json(finding));
    out["findings"] = std::move(findings);
    out["notes"] = notes;
    out["connectors"] = json::value_from(report.connectors);
    if (expand) out["expansion"] = std::move(expansion);
    console.print_json(out);
    return code;
  }
  for (const json::value& connector : expansion) console.print(expansion_text(connector.as_object()));
  for (const auto& finding : report.findings) console.print(config::to_string(finding) + "\n");
  for (const json::value& note : notes)
    console.print(fmt::format("{}: note: {}\n", printable(note.at("file").as_string()), printable(note.at("message").as_string())));
  std::string checked = config.string();
  for (const std::filesystem::path& path : further_jobs) checked += ", " + path.string();
  const auto errors = std::ranges::count(report.findings, config::Severity::kError, &config::Finding::severity);
  console.print(fmt::format("{}: {} error(s), {} warning(s), {} valid connector(s)\n", printable(checked), errors,
                            static_cast<std::ptrdiff_t>(report.findings.size()) - errors, report.connectors.size()));
  return code;
}

}  // namespace sluice::app
