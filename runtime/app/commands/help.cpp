// SPDX-License-Identifier: Apache-2.0
// packaging/make_man_page.py and tests/compat/observe/commands.py parse this format.
#include "runtime/app/commands/help.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <CLI/CLI.hpp>

namespace sluice::app {
namespace {

struct CommandGroup {
  std::string_view parent;
  std::string_view heading;
  std::string_view commands;
};
// A command that no group lists appears under "Other commands".
constexpr auto kCommandGroups = std::to_array<CommandGroup>({
    {"sluice", "Job commands", "copy init check run reload retire mirror"},
    {"sluice", "Connector commands", "status top connector why dlq state"},
    {"sluice", "Data commands", "topic produce consume group import"},
    {"sluice", "Development commands", "new plugin preview test"},
    {"sluice", "Maintenance commands", "doctor backup restore cluster migrate log"},
    {"sluice connector", "Status commands", "list status why logs audit"},
    {"sluice connector", "Control commands", "pause resume restart acknowledge unblock seek snapshot purge"},
    {"sluice connector", "Definition commands", "validate create diff apply show versions rollback delete"},
});

struct CommandExample {
  std::string_view command;
  std::string_view arguments;
};
constexpr auto kCommandExamples = std::to_array<CommandExample>({
    {"sluice", "copy orders.csv postgres://localhost/shop"},
    {"sluice", "init logs --source file --sink stdout"},
    {"sluice", "run logs.toml"},
    {"sluice", "top"},
    {"sluice", "new source acme_events"},
    {"sluice copy", "orders.csv postgres://localhost/shop"},
    {"sluice copy", "mysql://localhost/shop postgres://localhost/shop --follow"},
    {"sluice copy", "postgres://localhost/shop s3://lake/shop --format parquet"},
    {"sluice init", "orders --source file --sink postgres"},
    {"sluice check", "orders.toml"},
    {"sluice run", "orders.toml"},
    {"sluice run", "orders.toml --until-drained --strict"},
    {"sluice run", "jobs/"},
    {"sluice reload", "--dry-run"},
    {"sluice retire", "orders --yes"},
    {"sluice doctor", "orders.toml"},
    {"sluice top", "--interval 5"},
    {"sluice why", "orders"},
    {"sluice connector list", "--server http://127.0.0.1:8090"},
    {"sluice connector why", "orders"},
    {"sluice connector acknowledge", "orders_source"},
    {"sluice connector unblock", "orders_sink"},
    {"sluice connector logs", "orders_sink --follow"},
    {"sluice connector seek", "orders_sink --offset earliest"},
    {"sluice connector seek", "orders_sink --time 2026-03-01T12:00:00Z"},
    {"sluice connector apply", "orders_sink.toml --dry-run"},
    {"sluice dlq list", "orders_sink --limit 10"},
    {"sluice dlq retry", "orders_sink --offset 3"},
    {"sluice topic create", "shop/orders --partitions 4 --age 7d --wait-for-consumers"},
    {"sluice topic retention", "shop/orders --age 30d --bytes unlimited"},
    {"sluice produce", "shop/orders orders.log --lines"},
    {"sluice consume", "shop/orders --limit 10"},
    {"sluice consume", "shop/orders --offset latest --follow"},
    {"sluice group describe", "billing"},
    {"sluice group reset", "billing --offset earliest --yes"},
    {"sluice import kafka", "--from kafka:9092 --follow"},
    {"sluice import kafka", "--from kafka:9093 --command-config client.properties --topic 'shop.*'"},
    {"sluice import registry", "--from http://schema-registry:8081"},
    {"sluice preview", "requests.toml --input access.log"},
    {"sluice test", "requests.toml"},
    {"sluice plugin inspect", "http_sink"},
    {"sluice new sink", "acme_store"},
    {"sluice new source", "acme_events --dir connectors"},
    {"sluice backup", "/srv/backups/monday"},
    {"sluice explain", "plugin.not_found"},
});

struct ValueName {
  std::string_view suffix;  // of the option's name
  std::string_view name;
};
constexpr auto kValueNames = std::to_array<ValueName>({
    {"-config", "FILE"},     {"-file", "FILE"},         {"-input", "FILE"},      {"-dir", "DIR"},        {"-path", "DIR"},
    {"-scratch", "DIR"},     {"-server", "URL"},        {"-source", "PLUGIN"},   {"-sink", "PLUGIN"},    {"-topic", "TOPIC"},
    {"-bytes", "SIZE"},      {"-age", "DURATION"},      {"-ms", "MILLIS"},       {"-time", "TIME"},      {"-offset", "OFFSET"},
    {"-seconds", "SECONDS"}, {"-interval", "SECONDS"},  {"-timeout", "SECONDS"}, {"-key", "KEY"},        {"-table", "TABLE"},
    {"-encoding", "NAME"},   {"-compression", "CODEC"}, {"-sort", "ORDER"},      {"-consumers", "BOOL"}, {"-save", "DIR"},
    {"-option", "SETTING"},  {"-column", "NAME"},       {"-rows", "FILE"},       {"-now", "TIME"},
});

std::string command_path(const CLI::App* command) {
  return command->get_parent() == nullptr ? command->get_name() : command_path(command->get_parent()) + " " + command->get_name();
}

std::string_view value_name_of(const CLI::Option& option) {
  if (option.get_type_name() == "NAME") return "NAME";
  const std::string name = option.get_name();
  const auto* const known = std::ranges::find_if(kValueNames, [&](const ValueName& row) { return name.ends_with(row.suffix); });
  if (known != kValueNames.end()) return known->name;
  return option.get_type_name().starts_with("TEXT") ? "TEXT" : "NUMBER";
}

// CLI11 exposes a range or a set of choices only in the type name, as in "INT:INT in [1 - 10]" or "TEXT:{a,b}".
std::string allowed_values_of(const CLI::Option& option) {
  const std::string type = option.get_type_name();
  const std::size_t open = type.find_first_of("[{");
  if (open == std::string::npos) return "";
  const std::string inside = type.substr(open + 1, type.find_first_of("]}", open) - open - 1);
  if (type[open] == '{') return "one of: " + CLI::detail::find_and_replace(inside, ",", ", ");
  return CLI::detail::find_and_replace(inside, " - ", " to ");
}

class HelpFormatter final : public CLI::Formatter {
 public:
  std::string make_option_opts(const CLI::Option* option) const override {
    return option->get_expected_max() == 0 || option->get_positional() ? "" : fmt::format(" {}", value_name_of(*option));
  }

  std::string make_option_desc(const CLI::Option* option) const override {
    std::vector<std::string> notes;
    if (option->get_required() && !option->get_positional()) notes.emplace_back("required");
    if (std::string allowed = allowed_values_of(*option); !allowed.empty()) notes.push_back(std::move(allowed));
    if (option->get_expected_max() != 0 && !option->get_default_str().empty()) notes.push_back("default: " + option->get_default_str());
    for (const CLI::Option* other : option->get_needs()) notes.push_back("only with " + other->get_name());
    // A command that groups its options has too many conflicts to list. Its error names the two options.
    for (const CLI::Option* other : option->get_excludes()) {
      if (option->get_group() == "Options" && other->get_group() == "Options") notes.push_back("not with " + other->get_name());
    }
    return notes.empty() ? option->get_description() : fmt::format("{} ({})", option->get_description(), fmt::join(notes, "; "));
  }

  std::string make_subcommands(const CLI::App* app, CLI::AppFormatMode /*mode*/) const override {
    std::vector<const CLI::App*> rest = app->get_subcommands([](const CLI::App* command) { return !command->get_group().empty(); });
    std::string out;
    for (const CommandGroup& group : kCommandGroups) {
      if (group.parent != command_path(app)) continue;
      out += fmt::format("\n{}:\n", group.heading);
      for (const std::string& name : CLI::detail::split(std::string(group.commands), ' ')) {
        const auto command = std::ranges::find(rest, name, &CLI::App::get_name);
        if (command == rest.end()) continue;
        out += make_subcommand(*command);
        rest.erase(command);
      }
    }
    if (!rest.empty()) out += out.empty() ? "\nSubcommands:\n" : "\nOther commands:\n";
    for (const CLI::App* command : rest) out += make_subcommand(command);
    return out;
  }

  std::string make_footer(const CLI::App* app) const override {
    std::string examples;
    for (const CommandExample& example : kCommandExamples) {
      if (example.command == command_path(app)) examples += fmt::format("  {} {}\n", example.command, example.arguments);
    }
    return (examples.empty() ? "" : "\nExamples:\n" + examples) + "\n" + Formatter::make_footer(app);
  }

  // Separates the sections by one empty line. The versions of CLI11 differ in where they put that line.
  std::string make_help(const CLI::App* app, std::string name, CLI::AppFormatMode mode) const override {
    std::string help = Formatter::make_help(app, std::move(name), mode);
    for (std::size_t at = help.find("\n\n\n"); at != std::string::npos; at = help.find("\n\n\n", at)) help.erase(at, 1);
    return help;
  }
};

}  // namespace

void use_help_format(CLI::App& app) {
  app.formatter(std::make_shared<HelpFormatter>());
}

}  // namespace sluice::app
