// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/init/init.hpp"

#include <memory>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/app/commands/init/job_plan.hpp"
#include "runtime/app/commands/offline/check_connector.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/config/judges.hpp"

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
  const std::string job = plan.files.size() == 1 ? " " + plan.files.front().path.string() : "";
  const char* const review = job.empty() ? "Review [plugin_config]" : "Review the settings";
  console.print(text + fmt::format("\n{0} in the {1}, then run{2}:\n"
                                   "  sluice doctor{3}   # checks the settings and connections\n"
                                   "  sluice run{3}      # starts the job, with its console at http://127.0.0.1:8090\n",
                                   report.ok() ? review : "Fix these errors", job.empty() ? "connector files" : "job file",
                                   directory.empty() ? "" : " in " + printable(directory), job));
}

}  // namespace

Result<ExitCode> init_job(const Console& console, const InitOptions& options) {
  const std::string job_name = options.job.ends_with(".toml") ? options.job.substr(0, options.job.rfind('.')) : options.job;
  if (!options.job.empty() && !config::is_connector_key(job_name))
    return fail(Errc::kInvalidArgument, "a job needs a name of lower-case words joined by underscores, such as `orders`");
  config::DaemonConfig daemon;
  daemon.plugin_path = options.plugin_path;
  const auto catalog = make_plugin_catalog(daemon, {});
  SLUICE_TRY(const JobPlan plan, plan_job(*catalog, {.source = {.plugin = options.source},
                                                     .sink = {.plugin = options.sink},
                                                     .topic = options.topic,
                                                     .plugin_path = options.plugin_path,
                                                     .full = options.full,
                                                     .edition = options.edition,
                                                     .job_name = job_name,
                                                     .writes_urls = options.writes_urls}));
  const fs::path root = options.dir == "." ? fs::path() : options.dir;
  SLUICE_CHECK(write_job(plan, root));

  const config::CheckReport report = config::check(
      root / plan.files.front().path, config::process_environment(), [&](const config::DaemonConfig&) { return schemas_of(catalog); },
      [&](const config::ConnectorConfig& connector) { return check_connector(connector, *catalog); });
  print_job_summary(console, plan, root, report);
  return report.ok() ? ExitCode::kOk : ExitCode::kConfigInvalid;
}

}  // namespace sluice::app
