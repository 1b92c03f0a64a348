// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/cli.hpp"

#include <algorithm>
#include <cstdlib>
#include <string>
#include <utility>

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include "runtime/app/commands/cli_commands.hpp"
#include "runtime/app/commands/help.hpp"
#include "runtime/app/commands/offline/offline.hpp"
#include "runtime/app/commands/online/job_names.hpp"
#include "runtime/app/module.hpp"
#include "runtime/app/version.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/config/jobs/stand_alone.hpp"
#include "runtime/config/suggest.hpp"

namespace sluice::app {

namespace {

constexpr const char* kExitCodes =
    "Exit codes: 0 success, 1 failure, 2 usage error, 3 a connector hung at shutdown, 4 daemon unreachable,\n5 invalid configuration, 6 "
    "storage failure, 7 data directory in use.";

ExitCode run_chosen(const CommandLine& line) {
  const Console console(line.json);
  try {
    Result<ExitCode> outcome = line.run(console);
    ExitCode code = outcome ? *outcome : console.report(outcome.error());
    if (!flush_output()) {
      console.warn("error: cannot write to standard output");
      if (code == ExitCode::kOk) code = ExitCode::kFailure;
    }
    return code;
  } catch (const std::exception& e) {
    return console.report(Error(Errc::kInternal, fmt::format("unexpected: {}", e.what())));
  }
}

std::string usage_error(const CLI::App* app, const CLI::Error& error) {
  std::string command = app->get_name();
  while (!app->get_subcommands().empty()) {
    app = app->get_subcommands().front();
    command += " " + app->get_name();
  }
  std::vector<std::string> names;
  for (const CLI::App* child : app->get_subcommands({})) {
    if (!child->get_group().empty()) names.push_back(child->get_name());
  }
  std::string message = error.what();
  if (const std::vector<std::string> unknown = app->remaining(); !unknown.empty() && unknown.front().starts_with('-')) {
    names.clear();
    for (const CLI::Option* option : app->get_options()) names.push_back(option->get_name());
    message = fmt::format("unknown option `{}`{}", unknown.front(), config::did_you_mean(unknown.front(), names));
  } else if (!names.empty()) {
    message = unknown.empty() ? fmt::format("`{}` needs a command: {}", command, fmt::join(names, ", "))
                              : fmt::format("unknown command `{}`{}", unknown.front(), config::did_you_mean(unknown.front(), names));
  }
  return fmt::format("error: {}\nRun `{} --help` for usage.\n", printable(message), command);
}

std::string without_leading_zeros(std::string number) {
  const std::size_t first = number.find_first_not_of(" \t+-");
  if (first == std::string::npos || number.find_first_not_of("0123456789", first) != std::string::npos) return number;
  number.erase(first, std::min(number.find_first_not_of('0', first), number.size() - 1) - first);
  return number;
}

// CLI11 would read 010 as octal.
void use_decimal_integers(CLI::App& command) {
  for (CLI::Option* option : command.get_options()) {
    const std::string type = option->get_type_name();
    if (type.starts_with("INT") || type.starts_with("UINT")) option->transform(without_leading_zeros);
  }
  for (CLI::App* child : command.get_subcommands({})) use_decimal_integers(*child);
}

// The command accepts any arguments, and says how to build its module.
void add_absent_command(CLI::App& app, CommandLine& line, std::string_view name, std::string_view path) {
  const std::vector<std::string> words = CLI::detail::split(std::string(path), ' ');
  const auto explain_absence = [name, path](const Console&) -> Result<ExitCode> {
    return fail(config::absent_module_error(fmt::format("`sluice {}`", path), name));
  };
  CLI::App& parent = words.size() == 1 ? app : *app.get_subcommand(words.front());
  add_command(parent, line, words.back(), fmt::format("Needs the module {}, which this build leaves out", name), explain_absence)
      ->allow_extras()
      ->set_help_flag();
}

void add_module_commands(CLI::App& app, CommandLine& line) {
  add_group(app, "import", "Move from another system to Sluice");
  for (const Module& each : modules()) {
    if (each.add_commands != nullptr) each.add_commands(app, line);
  }
  for (const AbsentModule& absent : absent_modules()) {
    for (const std::string_view path : absent.commands) add_absent_command(app, line, absent.name, path);
  }
}

}  // namespace

void add_json_option(CLI::App& command, CommandLine& line) {
  const bool has_own_format = command.get_name() == "run" || command.get_name() == "consume";
  command.add_flag("--json", line.json, has_own_format ? "Print errors as JSON" : "Print the result and errors as JSON");
}

CLI::Option* add_config_option(CLI::App& command, std::filesystem::path& file, const std::string& help) {
  command.parse_complete_callback([&command, &file] {
    // Every other way to name the daemon excludes --config.
    const auto others = command.get_option("--config")->get_excludes();
    if (command.count("--config") == 0 && std::ranges::all_of(others, &CLI::Option::empty)) file = config::default_config_file();
  });
  return command.add_option("--config", file, help)->capture_default_str();
}

CLI::App* add_command(CLI::App& parent, CommandLine& line, const std::string& name, const std::string& help,
                      std::function<Result<ExitCode>(const Console&)> run) {
  CLI::App* command = parent.add_subcommand(name, help);
  add_json_option(*command, line);
  command->callback([&line, run = std::move(run)] { line.run = run; });
  return command;
}

CLI::App* add_remote_command(CLI::App& parent, CommandLine& line, const std::string& name, const std::string& help,
                             std::function<Result<ExitCode>(const Console&)> run) {
  CLI::App* command = parent.add_subcommand(name, help);
  add_json_option(*command, line);
  CLI::Option* server =
      command->add_option("--server", line.server.server, "Daemon address: http[s]://HOST:PORT or unix:/PATH [env: SLUICE_SERVER]");
  const CLI::Option* config_file =
      add_config_option(*command, line.server.config, "Config file that gives the daemon's address when --server is not set")
          ->excludes(server);
  command->add_option("--ca-file", line.server.ca_file, "PEM certificates to trust instead of the system's [env: SLUICE_CA_FILE]");
  command->add_option("--api-key-file", line.server.api_key_file, "File with the API key [env: SLUICE_API_KEY_FILE or SLUICE_API_KEY]");
  command->callback([&line, server, config_file, run = std::move(run)] {
    const char* from_environment = std::getenv("SLUICE_SERVER");
    if (from_environment != nullptr && server->empty() && config_file->empty()) line.server.server = from_environment;
    line.run = run;
  });
  return command;
}

CLI::App& add_group(CLI::App& app, const std::string& name, const std::string& help) {
  CLI::App* group = app.add_subcommand(name, help);
  group->require_subcommand(1);
  return *group;
}

int run_command_line(int argc, char** argv) {
  CommandLine line;
  CLI::App app("Runs source and sink connectors and moves their records through a durable log.", "sluice");
  app.require_subcommand(1);
  app.failure_message(usage_error);
  app.footer(kExitCodes);
  use_help_format(app);
  app.set_version_flag("--version", fmt::format("sluice {}", version()), "Print the version");
  add_offline_commands(app, line);
  add_online_commands(app, line);
  add_module_commands(app, line);
  add_command(app, line, "version", "Print the version", show_version);
  add_complete_command(app, line);
  describe_job_arguments(app);
  use_decimal_integers(app);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& e) {
    return app.exit(e) == 0 ? static_cast<int>(ExitCode::kOk) : static_cast<int>(ExitCode::kUsage);  // prints help or the fault
  }
  accept_job_name(app, line);
  return static_cast<int>(run_chosen(line));
}

}  // namespace sluice::app
