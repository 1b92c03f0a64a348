// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/module.hpp"

#include <CLI/CLI.hpp>

#include "runtime/app/commands/cli_commands.hpp"
#include "runtime/definitions/amendment.hpp"
#include "runtime/modules/connect/connect_service.hpp"
#include "runtime/modules/connect/draft.hpp"
#include "runtime/modules/connect/import_connect.hpp"
#include "runtime/modules/connect/rest/submitted.hpp"
#include "runtime/modules/connect/smt/connect_chain.hpp"

namespace sluice::app {
namespace {

void add_import_connect_command(CLI::App& app, CommandLine& line) {
  auto& options = line.make<ImportConnectOptions>();
  CLI::App* command =
      add_command(*app.get_subcommand("import"), line, "connect", "Translate a Kafka Connect configuration into a connector file",
                  [&](const Console& c) { return import_connect(c, options); });
  command->add_option("file", options.file, "The connector's JSON or properties; - reads standard input")->required();
  command->add_option("--worker", options.worker, "The worker's properties or CONNECT_* variables, for its converters");
  command->add_option("--name", options.name, "The connector's name, instead of the one in the file");
  command->add_option("--config", options.config, kConfigHelp)->capture_default_str();
  command->add_flag("--dry-run", options.dry_run, "Print the connector file with its secrets masked, and write nothing");
}

std::unique_ptr<Service> make_connect_service(const ServiceContext& context) {
  return std::make_unique<ConnectService>(context);
}

void amend_posted_definition(std::string_view note, boost::json::object& values) {
  if (const auto submitted = connect::decode_submitted(note)) connect::narrow_released_publication(submitted->config, values);
}

}  // namespace

Module connect_module() {
  config::set_deferred_translation(connect::translate_deferred);
  definitions::set_amendment(amend_posted_definition);
  return {.add_commands = add_import_connect_command,
          .make_chain = smt::create_chain,
          .make_service = make_connect_service,
          .port_file = "connect.port"};
}

}  // namespace sluice::app
