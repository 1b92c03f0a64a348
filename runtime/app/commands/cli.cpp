// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/cli.hpp"

#include <algorithm>
#include <string>

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include "runtime/app/commands/cli_commands.hpp"
#include "runtime/app/commands/help.hpp"
#include "runtime/app/version.hpp"
#include "runtime/base/printable.hpp"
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

}  // namespace

void add_json_option(CLI::App& command, CommandLine& line) {
  const bool has_own_format = command.get_name() == "run" || command.get_name() == "consume";
  command.add_flag("--json", line.json, has_own_format ? "Print errors as JSON" : "Print the result and errors as JSON");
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
  add_complete_command(app, line);
  use_decimal_integers(app);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& e) {
    return app.exit(e) == 0 ? static_cast<int>(ExitCode::kOk) : static_cast<int>(ExitCode::kUsage);  // prints help or the fault
  }
  return static_cast<int>(run_chosen(line));
}

}  // namespace sluice::app
