// SPDX-License-Identifier: Apache-2.0
// How cli.cpp, its two halves and the modules share the parser.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "core/base/result.hpp"
#include "runtime/app/commands/online/remote.hpp"
#include "runtime/app/console.hpp"

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace sluice::app {

// What the arguments say. Options write into it while they are parsed; the command chosen puts itself into `run`.
struct CommandLine {
  bool json = false;
  ServerOptions server;
  std::function<Result<ExitCode>(const Console&)> run;
  std::vector<std::shared_ptr<void>> storage;  // option values of all commands, alive as long as the parser

  template <typename T>
  T& make() {
    auto value = std::make_shared<T>();
    storage.push_back(value);
    return *value;
  }
};

void add_offline_commands(CLI::App& app, CommandLine& line);
void add_online_commands(CLI::App& app, CommandLine& line);
void add_complete_command(CLI::App& app, CommandLine& line);

inline constexpr const char* kConfigHelp = "The daemon's configuration file";

// Adds a command that only has subcommands.
CLI::App& add_group(CLI::App& app, const std::string& name, const std::string& help);
CLI::App* add_command(CLI::App& parent, CommandLine& line, const std::string& name, const std::string& help,
                      std::function<Result<ExitCode>(const Console&)> run);
// Also adds the options that fill CommandLine::server.
CLI::App* add_remote_command(CLI::App& parent, CommandLine& line, const std::string& name, const std::string& help,
                             std::function<Result<ExitCode>(const Console&)> run);

// --config, for a command that cannot work without the file. Without it or FILE, the default is config::default_config_file().
CLI::Option* add_config_option(CLI::App& command, std::filesystem::path& file, const std::string& help = kConfigHelp);

// --json, on every command.
void add_json_option(CLI::App& command, CommandLine& line);

}  // namespace sluice::app
