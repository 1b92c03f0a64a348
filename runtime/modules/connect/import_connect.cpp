// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/import_connect.hpp"

#include <algorithm>
#include <iostream>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/app/commands/offline/check_connector.hpp"
#include "runtime/app/commands/table.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/base/files.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/config/reading.hpp"
#include "runtime/config/validate.hpp"
#include "runtime/definitions/masking.hpp"
#include "runtime/modules/connect/draft.hpp"

namespace sluice::app {
namespace {

struct ConnectImport : connect::Draft {
  std::filesystem::path file{};
  std::string toml{};
  std::string masked_toml{};
  std::vector<std::string> errors{};  // of the validation
  bool is_written = false;

  [[nodiscard]] bool ok() const { return translation.accepted() && errors.empty(); }
};

template <typename T>
Result<T> read_connect_file(const std::string& file, std::expected<T, std::string> (*parse)(std::string_view)) {
  std::string bytes;
  if (file == "-") {
    bytes.resize(connect::kConfigBytesMax + 1);
    bytes.resize(static_cast<std::size_t>(std::cin.read(bytes.data(), std::ssize(bytes)).gcount()));
  } else {
    SLUICE_TRY(bytes, files::read(file, connect::kConfigBytesMax));
  }
  auto parsed = parse(bytes);
  if (!parsed) return fail(sluice::Errc::kInvalidArgument, fmt::format("{}: {}", file == "-" ? "standard input" : file, parsed.error()));
  return *std::move(parsed);
}

Result<connect::Draft> draft_connect_file(const ImportConnectOptions& options, const config::DaemonConfig& daemon) {
  SLUICE_TRY(connect::ConfigFile input, read_connect_file(options.file, connect::read_config));
  SLUICE_TRY(const connect::Properties worker,
             options.worker.empty() ? connect::configured_worker(daemon) : read_connect_file(options.worker, connect::read_worker));
  if (!input.config.contains("connector.class")) {
    return fail(sluice::Errc::kInvalidArgument,
                "the configuration has no connector.class; give the JSON or the properties of one Kafka Connect connector");
  }
  if (!options.name.empty()) input.config["name"] = options.name;
  if (!input.config.contains("name")) return fail(sluice::Errc::kInvalidArgument, "the configuration has no name; give one with --name");
  input.config["name"] = std::string(connect::trimmed(input.config["name"]));
  const auto earlier = files::read(daemon.connectors_dir / (connect::connector_key(input.config["name"]) + ".toml"));
  const auto replaced = definitions::parse_document(boost::json::value(earlier.value_or("")));
  connect::Draft draft = connect::draft_definition(
      input.config, {.daemon = daemon, .worker = worker, .replaced = replaced ? replaced->values : boost::json::object()});
  if (!input.is_running) draft.document.values["enabled"] = false;
  return draft;
}

Result<config::DaemonConfig> connect_import_target(const ImportConnectOptions& options) {
  std::error_code error;
  if (std::filesystem::exists(options.config, error)) return config::load_daemon_config(options.config, config::process_environment());
  if (!options.dry_run || options.config != ImportConnectOptions().config) {
    return fail(
        config::Errc::kUnreadable,
        fmt::format(R"({} does not exist. Name the daemon's configuration with --config, or create it with the line data_dir = "data")",
                    printable(options.config.string())));
  }
  config::DaemonConfig daemon;
  daemon.connectors_dir = std::filesystem::absolute("connectors.d", error);
  return daemon;
}

// Validates the file as `sluice check` would. The secrets of the daemon need not be available to this process.
void validate_connect_import(ConnectImport& job, const config::DaemonConfig& daemon, bool dry_run) {
  const auto plugins = make_plugin_catalog(daemon, {});
  const config::SchemaSource schemas = schemas_of(plugins);
  job.masked_toml = definitions::to_toml(definitions::mask_secrets(job.document, schemas));
  config::ConnectorReading reading = config::read_connector_text(job.file, job.toml, daemon, schemas);
  if (reading.config) std::ranges::move(check_connector(*reading.config, *plugins), std::back_inserter(reading.findings));
  const auto is_unresolved = [](const config::Finding& finding) { return finding.cause == config::Finding::Cause::kUnreadableReference; };
  for (const config::Finding& finding : reading.findings) {
    const auto explains = [&](const config::Finding& other) { return is_unresolved(other) && other.origin == finding.origin; };
    if (is_unresolved(finding)) {
      job.translation.warnings.push_back(finding.message + "; run `sluice check` in the daemon's environment");
    } else if (std::ranges::none_of(reading.findings, explains)) {
      (finding.severity == config::Severity::kError ? job.errors : job.translation.warnings).push_back(finding.message);
    }
  }
  if (!dry_run || !job.errors.empty()) return;
  // The allow-list applies to a posted configuration, but not to a file.
  const auto posted = config::read_definition(job.document.tree(), daemon, schemas, config::ReadFor::kValidation);
  for (const config::Finding& finding : posted.findings) {
    if (posted.lacks_access && std::ranges::count(reading.findings, finding.message, &config::Finding::message) == 0)
      job.translation.warnings.push_back("the REST API would refuse this: " + finding.message);
  }
}

// Leaves a file with the same text alone.
Result<void> write_connect_import(ConnectImport& job) {
  const std::filesystem::path directory = job.file.parent_path();
  std::error_code error;
  if (std::filesystem::exists(std::filesystem::symlink_status(job.file, error))) {
    if (files::read(job.file).value_or("") == job.toml) return {};
    return fail(sluice::Errc::kInvalidArgument,
                fmt::format("{} already exists with other settings; remove it, or choose another name with --name", job.file.string()));
  }
  for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end; entry.increment(error)) {
    if (entry->path().extension() != ".toml" || entry->path().filename().string().starts_with('.')) continue;
    const auto other = definitions::parse_document(boost::json::value(files::read(entry->path()).value_or("")));
    if (other && other->text("key") == job.translation.key) {
      return fail(sluice::Errc::kInvalidArgument, fmt::format("{} already defines the connector {}; choose another name with --name",
                                                              entry->path().string(), job.translation.key));
    }
  }
  std::filesystem::create_directories(directory, error);
  if (error) return fail(errno_error(error.value(), fmt::format("cannot create the directory {}", directory.string())));
  // Other users get no access, because the file may hold passwords.
  SLUICE_CHECK(files::write_atomically(job.file, job.toml, 0640));
  job.is_written = true;
  return {};
}

boost::json::object connect_import_json(const ConnectImport& job) {
  boost::json::array keys;
  for (const connect::KeyResult& result : job.translation.keys)
    keys.emplace_back(boost::json::object{{"key", result.key}, {"result", to_string(result.use)}, {"reason", result.reason}});
  return {{"ok", job.ok()},
          {"name", job.translation.name},
          {"key", job.translation.key},
          {"file", job.file.string()},
          {"written", job.is_written},
          {"keys", std::move(keys)},
          {"warnings", boost::json::value_from(job.translation.warnings)},
          {"errors", boost::json::value_from(job.errors)},
          {"toml", job.masked_toml}};
}

std::string connect_import_text(const ConnectImport& job, bool dry_run) {
  Table table({"KEY", "RESULT", "REASON"});
  for (const connect::KeyResult& result : job.translation.keys)
    table.add({printable(result.key), std::string(to_string(result.use)), printable(result.reason)});
  std::string text = table.text() + '\n';
  if (dry_run && !job.masked_toml.empty()) text += job.masked_toml + '\n';
  for (const std::string& warning : job.translation.warnings) text += fmt::format("warning: {}\n", printable(warning));
  for (const std::string& error : job.errors) text += fmt::format("error: {}\n", printable(error));
  const std::string file = printable(job.file.string());
  if (!job.translation.accepted()) {
    return text + fmt::format("Nothing was imported: {} key(s) refused.\n",
                              std::ranges::count(job.translation.keys, connect::Use::kRefused, &connect::KeyResult::use));
  }
  if (!job.ok()) return text + "Nothing was imported: the translated connector is not valid.\n";
  if (dry_run) return text + fmt::format("Would write {}.\n", file);
  if (!job.is_written) return text + fmt::format("{} is up to date.\n", file);
  return text + fmt::format("Wrote {}. Start it with `sluice run`, or with `sluice reload` if the daemon is running.\n", file);
}

}  // namespace

Result<ExitCode> import_connect(const Console& console, const ImportConnectOptions& options) {
  SLUICE_TRY(const config::DaemonConfig daemon, connect_import_target(options));
  SLUICE_TRY(connect::Draft draft, draft_connect_file(options, daemon));
  ConnectImport job{std::move(draft)};
  if (job.translation.accepted()) {
    job.file = daemon.connectors_dir / (job.translation.key + ".toml");
    job.toml = fmt::format("# Imported from the Kafka Connect connector {}.\n{}", printable(job.translation.name),
                           definitions::to_toml(job.document.values));
    validate_connect_import(job, daemon, options.dry_run);
  }
  if (job.ok() && !options.dry_run) SLUICE_CHECK(write_connect_import(job));
  console.print_result(connect_import_json(job), connect_import_text(job, options.dry_run));
  return job.ok() ? ExitCode::kOk : ExitCode::kConfigInvalid;
}

}  // namespace sluice::app
