// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/init/init.hpp"

#include <algorithm>
#include <memory>
#include <system_error>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/app/commands/init/job_files.hpp"
#include "runtime/app/commands/offline/check_connector.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/base/files.hpp"
#include "runtime/base/printable.hpp"

namespace sluice::app {
namespace fs = std::filesystem;
namespace {

struct JobFile {
  fs::path path;
  std::string text;
};

Error no_such_job_plugin(plugin::PluginCatalog& catalog, const std::string& name, const std::string& type) {
  std::vector<std::string> installed;
  for (const auto& [file, found] : catalog.list()) {
    if (found && std::ranges::count(found->connectors, type == "sink", &plugin::ConnectorDescriptor::is_sink) > 0)
      installed.push_back(file.stem().string());
  }
  const std::string advice =
      installed.empty() ? "add a plugin directory with --plugin-path" : fmt::format("choose one of {}", fmt::join(installed, ", "));
  return {Errc::kInvalidArgument, fmt::format("`{}` is not an installed {} plugin; {}", name, type, advice)};
}

Result<JobConnector> choose_job_connector(plugin::PluginCatalog& catalog, const std::string& name, const std::string& type) {
  const std::string suffix = "_" + type;
  std::string id = catalog.resolve(name) ? name : name + suffix;
  if (!catalog.resolve(id)) return fail(no_such_job_plugin(catalog, name, type));
  if (id.contains('/') || id.ends_with(".so") || id.ends_with(".py")) id = fs::absolute(id).string();
  SLUICE_TRY(const plugin::PluginDescription description, catalog.inspect(id));
  const auto found = std::ranges::find(description.connectors, type == "sink", &plugin::ConnectorDescriptor::is_sink);
  if (found == description.connectors.end()) return fail(no_such_job_plugin(catalog, name, type));
  SLUICE_TRY(Preset preset, find_preset(found->id));
  return JobConnector{
      .key = found->id.ends_with(suffix) ? found->id : found->id + suffix, .plugin = id, .descriptor = *found, .preset = std::move(preset)};
}

Result<void> write_job_files(const std::vector<JobFile>& job, const std::vector<fs::path>& directories) {
  std::error_code error;
  for (const JobFile& file : job) {
    if (fs::exists(fs::symlink_status(file.path, error)))
      return fail(Errc::kInvalidArgument, fmt::format("{} already exists; choose another directory with --dir", file.path.string()));
  }
  for (const fs::path& directory : directories) {
    fs::create_directories(directory, error);
    if (error) return fail(errno_error(error.value(), fmt::format("cannot create the directory {}", directory.string())));
  }
  // Not world-readable, because users put passwords in these files.
  for (const JobFile& file : job) SLUICE_CHECK(files::write_atomically(file.path, file.text, 0640));
  return {};
}

void print_job_summary(const Console& console, const std::vector<JobFile>& job, const config::CheckReport& report) {
  boost::json::array paths;
  boost::json::array findings;
  std::string text;
  for (const JobFile& file : job) {
    paths.emplace_back(file.path.string());
    text += fmt::format("Created {}\n", printable(file.path.string()));
  }
  for (const config::Finding& finding : report.findings) {
    findings.emplace_back(config::to_string(finding));
    text += config::to_string(finding) + "\n";
  }
  if (console.json()) {
    console.print_json(boost::json::object{{"files", paths}, {"ok", report.ok()}, {"findings", findings}});
    return;
  }
  const std::string directory = job.front().path.parent_path().string();
  console.print(text + fmt::format("\n{} in the connector files, then run{}:\n"
                                   "  sluice doctor   # checks the settings and connections\n"
                                   "  sluice run      # starts the job, with its console at http://127.0.0.1:8090\n",
                                   report.ok() ? "Review [plugin_config]" : "Fix these errors",
                                   directory.empty() ? "" : " in " + printable(directory)));
}

}  // namespace

Result<ExitCode> init_job(const Console& console, const InitOptions& options) {
  SLUICE_TRY(const client::TopicName topic, client::parse_topic_name(options.topic));
  config::DaemonConfig daemon;
  daemon.plugin_path = options.plugin_path;
  const auto catalog = make_plugin_catalog(daemon, {});
  SLUICE_TRY(const JobConnector source, choose_job_connector(*catalog, options.source, "source"));
  SLUICE_TRY(const JobConnector sink, choose_job_connector(*catalog, options.sink, "sink"));

  const fs::path root = options.dir == "." ? fs::path() : options.dir;
  const fs::path connectors = root / "connectors.d";
  const std::vector<JobFile> job{{root / "sluice.toml", daemon_file_text(options.plugin_path)},
                                 {connectors / (source.key + ".toml"), source_file_text(source, sink, topic)},
                                 {connectors / (sink.key + ".toml"), sink_file_text(sink, source, topic)}};
  std::vector<fs::path> directories{connectors};
  for (const JobConnector* connector : {&source, &sink}) {
    if (!connector->preset.directory.empty()) directories.push_back(root / connector->preset.directory);
  }
  SLUICE_CHECK(write_job_files(job, directories));

  const config::CheckReport report = config::check(
      job.front().path, config::process_environment(), [&](const config::DaemonConfig&) { return schemas_of(catalog); },
      [&](const config::ConnectorConfig& connector) { return check_connector(connector, *catalog); });
  print_job_summary(console, job, report);
  return report.ok() ? ExitCode::kOk : ExitCode::kConfigInvalid;
}

}  // namespace sluice::app
