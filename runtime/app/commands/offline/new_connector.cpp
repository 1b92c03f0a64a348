// SPDX-License-Identifier: Apache-2.0
#include <filesystem>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/app/commands/install/build_project.hpp"
#include "runtime/app/commands/offline/offline.hpp"
#include "runtime/app/commands/offline/scaffold.hpp"
#include "runtime/app/plugin_schemas.hpp"
#include "runtime/app/shell_word.hpp"
#include "runtime/base/files.hpp"

namespace sluice::app {

namespace fs = std::filesystem;
namespace json = boost::json;

namespace {

// For a shell.
std::string quoted(const std::string& word) {
  return as_shell_word(word, "-/+:=@%");
}

// Where CMake and the shell look by themselves.
bool is_system_prefix(const fs::path& prefix) {
  return prefix == "/usr" || prefix == "/usr/local";
}

std::vector<std::string> cpp_project_commands(const Console& console, const fs::path& folder, const fs::path& prefix) {
  const std::string build = quoted((folder / "build").string());
  const bool sdk_is_here = is_system_prefix(prefix) || has_cpp_sdk(prefix);
  const std::string sdk_prefix = sdk_is_here ? quoted(prefix.string()) : "PREFIX";
  const std::string prefix_option = is_system_prefix(prefix) ? "" : fmt::format(" -DCMAKE_PREFIX_PATH={}", sdk_prefix);
  if (!sdk_is_here) {
    console.warn(
        fmt::format("the SDK is not installed in {}: run `cmake --install BUILD --component sdk --prefix PREFIX` and use that PREFIX below",
                    prefix.string()));
  }
  return {fmt::format("cmake -S {} -B {} -DCMAKE_BUILD_TYPE=Debug{}", quoted(folder.string()), build, prefix_option),
          fmt::format("cmake --build {}", build), fmt::format("ctest --test-dir {} --no-tests=error --output-on-failure", build)};
}

std::vector<std::string> python_project_commands(const fs::path& folder, const fs::path& prefix) {
  const fs::path environment = folder / ".venv";
  return {fmt::format("python3 -m venv {}", quoted(environment.string())),
          fmt::format("{} install {} pytest httpx", quoted((environment / "bin" / "pip").string()),
                      quoted((prefix / "share" / "sluice" / "python").string())),
          fmt::format("{} {}", quoted((environment / "bin" / "pytest").string()), quoted(folder.string()))};
}

// Starts the API that the example job talks to.
std::string stand_in_command(const NewConnector& wanted, const fs::path& folder, const fs::path& prefix) {
  if (wanted.lang == "python") {
    return fmt::format("{} {} &", quoted((folder / ".venv" / "bin" / "python").string()),
                       quoted((folder / "example" / (wanted.name + "_api.py")).string()));
  }
  return fmt::format("env PYTHONPATH={} python3 -m sluice.mock_api --port 8091{} &",
                     quoted((prefix / "share" / "sluice" / "python").string()), wanted.kind == "source" ? " --paging since --items 3" : "");
}

std::string file_to_edit(const NewConnector& wanted) {
  return wanted.lang == "python" ? wanted.name + ".py" : fmt::format("src/{}.cpp", wanted.name);
}

}  // namespace

Result<ExitCode> new_connector(const Console& console, const NewConnector& wanted) {
  SLUICE_CHECK(judge_connector_name(wanted.name));
  const bool python = wanted.lang == "python";
  if (wanted.mirror && python) return fail(Errc::kInvalidArgument, "--mirror creates only C++ projects; remove --lang python");
  if (const auto installed = make_plugin_catalog({}, {})->resolve(wanted.name)) {
    return fail(Errc::kInvalidArgument,
                fmt::format("the plugin '{0}' is already installed as {1}, and installing the new one would replace "
                            "it; choose another name, such as my_{0}",
                            wanted.name, installed->string()));
  }
  SLUICE_TRY(const fs::path program, files::own_program());
  const fs::path prefix = program.parent_path().parent_path();
  const fs::path from = prefix / "share" / "sluice" / "templates" / (wanted.mirror ? "mirror_template" : wanted.kind + "_template");
  SLUICE_TRY(const fs::path folder, write_scaffold({.from = from, .name = wanted.name, .into = wanted.dir, .python = python}));
  const fs::path shown = folder.lexically_normal();
  std::vector<std::string> commands = python ? python_project_commands(shown, prefix) : cpp_project_commands(console, shown, prefix);
  if (!wanted.mirror) commands.push_back(stand_in_command(wanted, shown, prefix));
  commands.push_back(fmt::format("{} run {}", is_system_prefix(prefix) ? "sluice" : quoted(program.string()),
                                 quoted((shown / "example" / "demo.toml").string())));
  if (console.json()) {
    json::object out;
    out["folder"] = shown.string();
    json::array list;
    for (const std::string& command : commands) list.emplace_back(command);
    out["commands"] = std::move(list);
    console.print_json(out);
    return ExitCode::kOk;
  }
  console.print(fmt::format("Created {}, a {} project. Implement the parts marked TODO(connector-author) in {}\n\nnext:\n", shown.string(),
                            wanted.kind, (shown / file_to_edit(wanted)).string()));
  for (const std::string& command : commands) console.print(fmt::format("  {}\n", command));
  return ExitCode::kOk;
}

}  // namespace sluice::app
