// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/module.hpp"

#include <CLI/CLI.hpp>

#include "core/client/client.hpp"
#include "core/client/leader_client.hpp"
#include "core/node/node.hpp"
#include "runtime/app/commands/cli_commands.hpp"
#include "runtime/app/error_catalog.hpp"
#include "runtime/config/keys/registry_api_schema.hpp"
#include "runtime/modules/registry/import_registry.hpp"
#include "runtime/modules/registry/registry_service.hpp"
#include "runtime/modules/registry/server/errc.hpp"

namespace sluice::app {
namespace {

void add_import_registry_command(CLI::App& app, CommandLine& line) {
  CLI::App& group = *app.get_subcommand("import");
  auto& schemas = line.make<ImportRegistryOptions>();
  CLI::App* registry = add_remote_command(group, line, "registry", "Copy the schemas of a schema registry, with their ids and versions",
                                          [&](const Console& c) { return import_registry(c, line.server, schemas); });
  registry->add_option("--from", schemas.url, "URL of the old registry")->required();
  registry->add_option("--from-login-file", schemas.login_file, "File with USER:PASSWORD or a bearer token for the old registry");
  registry->add_option("--from-ca-file", schemas.ca_file, "PEM file with the CA of the old registry's certificate");
  registry->add_flag("--drop-unsupported", schemas.drop_unsupported, "Leave out contexts, rules and metadata instead of failing");
  registry->add_flag("--dry-run", schemas.dry_run, "Check for conflicts and change nothing");
}

std::unique_ptr<Service> make_registry_service(const ServiceContext& context) {
  return context.log ? std::make_unique<RegistryService>(context) : nullptr;
}

// The registry notices a restore by the new cluster id, unless its log is empty.
Result<std::string> protect_schema_ids(const config::DaemonConfig& daemon) {
  if (config::registry_api_address(daemon).empty()) return std::string();
  SLUICE_TRY(const auto node, node::Node::open({.data_dir = daemon.data_dir.string(), .verify_sealed = false}));
  client::Client client(*node);
  client::LeaderClient leader(*node);
  const bool has_internal_topics = leader.feature_level() >= metadata::FeatureLevel::kNegotiated;
  if (has_internal_topics) SLUICE_CHECK(registry::Store(client, leader).mark_restored());
  SLUICE_CHECK(node->close(std::chrono::minutes(5)));
  return std::string(has_internal_topics
                         ? "Schema ids continue after a gap, because clients cache them.\n"
                         : "This data is older than the schema registry. Restart all clients, because they cache schema ids.\n");
}

}  // namespace

Module registry_module() {
  return {.add_codes = append_codes<registry::Errc>,
          .add_commands = add_import_registry_command,
          .make_service = make_registry_service,
          .port_file = "registry.port",
          .after_rollback = protect_schema_ids};
}

}  // namespace sluice::app
