// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/online/job_names.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>
#include <utility>

#include <CLI/CLI.hpp>

#include "runtime/api/http/errc.hpp"
#include "runtime/app/commands/online/job_members.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/commands/online/online.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

enum class ChosenEnds : std::uint8_t { kAll, kEnabled, kSources, kSinks, kWithDeadLetters };
enum class JobOutput : std::uint8_t {
  kOne,    // the command needs exactly one connector
  kLines,  // its output is a line that names the connector
  kParagraphs,
  kHeadings,  // its output does not name the connector
};

struct JobCommand {
  std::string_view group;
  std::string_view name;
  ChosenEnds ends;
  JobOutput output;
  const char* option_for_one = nullptr;  // with this option, the command needs exactly one connector
};

constexpr auto kJobCommands = std::to_array<JobCommand>({
    {"", "why", ChosenEnds::kAll, JobOutput::kParagraphs},
    {"connector", "why", ChosenEnds::kAll, JobOutput::kParagraphs},
    {"connector", "status", ChosenEnds::kAll, JobOutput::kParagraphs},
    {"connector", "pause", ChosenEnds::kEnabled, JobOutput::kLines},
    {"connector", "resume", ChosenEnds::kEnabled, JobOutput::kLines},
    {"connector", "restart", ChosenEnds::kEnabled, JobOutput::kLines},
    {"connector", "acknowledge", ChosenEnds::kEnabled, JobOutput::kHeadings, "CODE"},
    {"connector", "tables", ChosenEnds::kAll, JobOutput::kHeadings},
    {"connector", "logs", ChosenEnds::kAll, JobOutput::kHeadings, "--follow"},
    {"connector", "show", ChosenEnds::kAll, JobOutput::kParagraphs, "VERSION"},
    {"connector", "delete", ChosenEnds::kAll, JobOutput::kParagraphs, "--expected-version"},
    {"connector", "audit", ChosenEnds::kSinks, JobOutput::kHeadings},
    {"connector", "unblock", ChosenEnds::kSinks, JobOutput::kOne},
    {"connector", "seek", ChosenEnds::kSinks, JobOutput::kOne},
    {"connector", "snapshot", ChosenEnds::kSources, JobOutput::kOne},
    {"state", "show", ChosenEnds::kSources, JobOutput::kOne},
    {"state", "import", ChosenEnds::kSources, JobOutput::kOne},
    {"state", "keep", ChosenEnds::kSources, JobOutput::kOne},
    {"state", "reset", ChosenEnds::kSources, JobOutput::kOne},
    {"dlq", "list", ChosenEnds::kWithDeadLetters, JobOutput::kHeadings, "--offset"},
    {"dlq", "retry", ChosenEnds::kWithDeadLetters, JobOutput::kLines, "--offset"},
    {"dlq", "purge", ChosenEnds::kWithDeadLetters, JobOutput::kParagraphs},
    {"dlq", "show", ChosenEnds::kWithDeadLetters, JobOutput::kOne},
    {"dlq", "edit", ChosenEnds::kWithDeadLetters, JobOutput::kOne},
});

CLI::App& command_of(CLI::App& app, const JobCommand& rule) {
  return *(rule.group.empty() ? &app : app.get_subcommand(std::string(rule.group)))->get_subcommand(std::string(rule.name));
}

CLI::Option& first_argument_of(CLI::App& command) {
  return *command.get_options([](CLI::Option* option) { return option->get_positional(); }).front();
}

std::vector<std::string> keys_for(ChosenEnds ends, const JobMembers& members, const ServerOptions& server) {
  if (ends == ChosenEnds::kSources || ends == ChosenEnds::kSinks) return ends == ChosenEnds::kSources ? members.sources : members.sinks;
  std::vector<std::string> keys = members.sources;
  keys.insert(keys.end(), members.sinks.begin(), members.sinks.end());
  if (ends == ChosenEnds::kAll) return keys;
  if (ends == ChosenEnds::kEnabled) {
    std::erase_if(keys, [&](const std::string& key) { return members.disabled.contains(key); });
    return keys;
  }
  std::erase_if(keys, [&](const std::string& key) {
    json::array pages;
    const auto listed = dead_letter_list(Console(true, pages), server, {.connector = key, .offset = {}, .limit = 1});
    return listed ? array_field(pages.at(0), "dead_letters").empty() : listed.error().is(Errc::kNotFound);
  });
  return keys.empty() ? members.sinks : keys;
}

// A job may be paused only in part.
bool is_already_in_state(const Error& error) {
  return std::ranges::any_of(error.context(), [](const auto& field) {
    const auto& [name, value] = field;
    return name == "code" && (value == "pipeline.not_paused" || value == "pipeline.already_paused");
  });
}

// One parsed command line.
class JobInvocation {
 public:
  JobInvocation(const JobCommand& rule, CLI::App& command, CommandLine& line)
      : rule_(rule), command_(&command), server_(&line.server), run_(line.run), name_(first_argument_of(command).as<std::string>()) {}

  Result<ExitCode> operator()(const Console& console) const {
    select_job_file(*server_, name_);
    // Listing the connectors waits for every node, so a key is tried first. Other commands read standard input, or accept unknown keys.
    const bool tries_key = rule_.group.empty() || rule_.group == "connector";
    Result<ExitCode> as_key = tries_key ? run_(console) : ExitCode::kOk;
    if (tries_key && (as_key || !as_key.error().is(http::Errc::kRemote))) return as_key;
    const JobMembers members = find_job_members(*server_, name_);
    if (members.empty()) return tries_key ? as_key : run_(console);
    const std::vector<std::string> keys = keys_for(rule_.ends, members, *server_);
    const bool needs_one =
        rule_.output == JobOutput::kOne || (rule_.option_for_one != nullptr && command_->count(rule_.option_for_one) > 0);
    if (!needs_one && !keys.empty()) return run_for_each(console, keys);
    SLUICE_TRY(const std::string key, only_member(name_, keys));
    return run_for(console, key);
  }

 private:
  [[nodiscard]] Result<ExitCode> run_for(const Console& console, const std::string& key) const {
    CLI::Option& argument = first_argument_of(*command_);
    argument.clear();
    argument.add_result(key)->run_callback();
    return run_(console);
  }

  // A failure does not skip the other connectors.
  [[nodiscard]] ExitCode run_for_each(const Console& console, const std::vector<std::string>& keys) const {
    json::array results;
    ExitCode worst = ExitCode::kOk;
    for (const std::string& key : keys) {
      if (!console.json() && rule_.output != JobOutput::kLines && key != keys.front()) console.print("\n");
      if (!console.json() && rule_.output == JobOutput::kHeadings) console.print(key + ":\n");
      const Result<ExitCode> code = run_for(console.json() ? Console(true, results) : console, key);
      if (!code && is_already_in_state(code.error())) {
        console.warn(code.error().message());
        continue;
      }
      worst = std::max(worst, code ? *code : console.report(code.error()));
      if (worst == ExitCode::kNoDaemon) break;
    }
    if (console.json()) console.print_json(json::object{{"job", name_}, {"connectors", results}});
    return worst;
  }

  JobCommand rule_;
  CLI::App* command_;
  ServerOptions* server_;
  std::function<Result<ExitCode>(const Console&)> run_;
  std::string name_;
};

}  // namespace

void describe_job_arguments(CLI::App& app) {
  for (const JobCommand& rule : kJobCommands) {
    CLI::Option& argument = first_argument_of(command_of(app, rule));
    argument.description(argument.get_description() + ", or a job's name");
  }
}

void accept_job_name(CLI::App& app, CommandLine& line) {
  for (const JobCommand& rule : kJobCommands) {
    if (CLI::App& command = command_of(app, rule); command.parsed()) line.run = JobInvocation(rule, command, line);
  }
}

}  // namespace sluice::app
