// SPDX-License-Identifier: Apache-2.0
// What may come next on the command line. Shells ask for it, so that completion is whatever the parser takes.
#include <algorithm>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>

#include "runtime/app/commands/cli_commands.hpp"

namespace sluice::app {

namespace {

std::vector<const CLI::App*> commands_of(const CLI::App& app) {
  return app.get_subcommands([](const CLI::App* command) { return !command->get_group().empty(); });
}

std::string next_words(const CLI::App& root, const std::vector<std::string>& words) {
  const CLI::App* at = &root;
  for (const std::string& word : words) {
    const auto commands = commands_of(*at);
    const auto found = std::ranges::find(commands, word, &CLI::App::get_name);
    if (found != commands.end()) at = *found;
  }
  std::string out;
  for (const CLI::App* command : commands_of(*at)) out += command->get_name() + '\n';
  for (const CLI::Option* option : at->get_options()) {
    for (const std::string& name : option->get_lnames()) out += "--" + name + '\n';
  }
  return out;
}

}  // namespace

void add_complete_command(CLI::App& app, CommandLine& line) {
  auto& words = line.make<std::vector<std::string>>();
  CLI::App* command = app.add_subcommand("complete", "What may follow these words, one a line");
  command->group("");  // for shells, not for people
  command->add_option("WORDS", words, "What stands there, after --");
  command->callback([&] {
    line.run = [&](const Console& console) -> Result<ExitCode> {
      console.print(next_words(app, words));
      return ExitCode::kOk;
    };
  });
}

}  // namespace sluice::app
