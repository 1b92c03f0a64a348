// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/init/init.hpp"

#include <memory>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/app/commands/init/job_plan.hpp"
#include "runtime/app/commands/offline/check_connector.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/base/printable.hpp"

namespace sluice::app {
namespace fs = std::filesystem;
namespace {

void print_job_summary(const Console& console, const JobPlan& plan, const fs::path& root, const config::CheckReport& report) {
  boost::json::array paths;
  boost::json::array findings;
  std::string text;
  for (const JobFile& file : plan.files) {
    paths.emplace_back((root / file.path).string());
    text += fmt::format("Created {}\n", printable((root / file.path).string()));
  }
  for (const config::Finding& finding : report.findings) {
    findings.emplace_back(config::to_string(finding));
    text += config::to_string(finding) + "\n";
  }
  if (!plan.note.empty()) text += fmt::format("Note: {}\n", printable(plan.note));
  if (console.json()) {
    console.print_json(boost::json::object{{"files", paths}, {"ok", report.ok()}, {"findings", findings}, {"note", plan.note}});
    return;
  }
  const std::string directory = root.string();
  console.print(text + fmt::format("\n{} in the connector files, then run{}:\n"
                                   "  sluice doctor   # checks the settings and connections\n"
                                   "  sluice run      # starts the job, with its console at http://127.0.0.1:8090\n",
                                   report.ok() ? "Review [plugin_config]" : "Fix these errors",
                                   directory.empty() ? "" : " in " + printable(directory)));
}

}  // namespace

Result<ExitCode> init_job(const Console& console, const InitOptions& options) {
  config::DaemonConfig daemon;
  daemon.plugin_path = options.plugin_path;
  const auto catalog = make_plugin_catalog(daemon, {});
  SLUICE_TRY(const JobPlan plan, plan_job(*catalog, {.source = {.plugin = options.source},
                                                     .sink = {.plugin = options.sink},
                                                     .topic = options.topic,
                                                     .plugin_path = options.plugin_path,
                                                     .full = options.full}));
  const fs::path root = options.dir == "." ? fs::path() : options.dir;
  SLUICE_CHECK(write_job(plan, root));

  const config::CheckReport report = config::check(
      root / plan.files.front().path, config::process_environment(), [&](const config::DaemonConfig&) { return schemas_of(catalog); },
      [&](const config::ConnectorConfig& connector) { return check_connector(connector, *catalog); });
  print_job_summary(console, plan, root, report);
  return report.ok() ? ExitCode::kOk : ExitCode::kConfigInvalid;
}

}  // namespace sluice::app
