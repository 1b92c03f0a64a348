// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/install/plugin_install.hpp"

#include <sys/stat.h>

#include <system_error>
#include <utility>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/app/commands/install/build_project.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/base/files.hpp"
#include "runtime/config/jobs/job_file.hpp"
#include "runtime/plugin/projects/releases.hpp"

namespace sluice::app {

namespace fs = std::filesystem;

namespace {

// A C++ project may have a pyproject.toml for its tools, and a Python project a CMakeLists.txt for its tests.
Result<bool> is_cpp_project(const fs::path& project) {
  std::error_code ignored;
  if (fs::exists(project / "pyproject.toml", ignored))
    return files::read(project / "CMakeLists.txt").value_or("").contains("sluice_add_connector");
  if (fs::exists(project / "CMakeLists.txt", ignored)) return true;
  return fail(Errc::kInvalidArgument,
              fmt::format("{} is not a directory with a pyproject.toml or a CMakeLists.txt; name a project, such as one from `sluice new`",
                          project.string()));
}

void warn_of_namesakes(const Console& console, const plugin::PluginCatalog& catalog, const fs::path& installed) {
  const std::string name = installed.stem().string();
  if (const auto found = catalog.resolve(name); found && *found != installed) {
    console.warn(fmt::format("{} comes earlier in the search path; remove it to use the installed plugin", found->string()));
    return;
  }
  std::error_code ignored;
  for (const fs::path& place : catalog.places()) {
    for (const fs::path& file : {place / (name + ".so"), place / (name + ".py")}) {
      if (fs::exists(file, ignored)) console.warn(fmt::format("the installed plugin takes precedence over {}", file.string()));
    }
  }
}

}  // namespace

Result<ExitCode> plugin_install(const Console& console, const PluginPlaces& places, const fs::path& project) {
  SLUICE_TRY(const bool is_cpp, is_cpp_project(project));
  SLUICE_TRY(const config::DaemonConfig daemon, daemon_config_of(places));
  SLUICE_TRY(const fs::path program, files::own_program());
  const fs::path prefix = program.parent_path().parent_path();
  const fs::path place = daemon.plugin_path.empty() ? prefix / "lib/sluice/plugins" : daemon.plugin_path.front();
  ::umask(022);  // The daemon may run as another user, and refuses a plugin that others can write.
  const auto on_wait = [&] { console.warn(fmt::format("waiting for another install into {}", place.string())); };
  SLUICE_TRY(plugin::NewRelease release, plugin::NewRelease::begin(place, on_wait));
  const ProjectBuild build{.project = project, .target = release.directory(), .prefix = prefix, .python = daemon.plugin_python};
  SLUICE_TRY(const BuiltProject built, is_cpp ? build_cpp_project(build) : build_python_project(build));
  for (const std::string& warning : built.warnings) console.warn(warning);

  const auto catalog = make_plugin_catalog(daemon, {});
  std::vector<std::string> names;
  boost::json::array rows;
  std::string text;
  for (const fs::path& file : built.plugins) {
    SLUICE_TRY(const plugin::PluginDescription found, catalog->inspect(file.string()));
    const std::string& name = names.emplace_back(file.stem().string());
    if (!built.version.empty() && built.version != found.version) {
      console.warn(fmt::format("the project states version {}, but {} sets version {}, which Sluice uses", built.version,
                               is_cpp ? "SLUICE_PLUGIN" : "__version__", found.version));
    }
    rows.push_back(boost::json::object{{"id", name}, {"version", found.version}, {"file", file.string()}});
    text += fmt::format("Installed {} {} as {}\n", name, found.version, (place / name).string());
  }
  SLUICE_CHECK(release.publish(names));
  for (const fs::path& file : built.plugins) warn_of_namesakes(console, *catalog, file);
  boost::json::object result;
  result["plugins"] = std::move(rows);
  const std::string option = config::runs_one_job_file(daemon) ? " --config " + places.config.string() : "";
  console.print_result(result, text + fmt::format("A running daemon uses it after `sluice reload{}`.\n", option));
  return ExitCode::kOk;
}

}  // namespace sluice::app
