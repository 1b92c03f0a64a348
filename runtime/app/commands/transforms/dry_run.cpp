// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/transforms/dry_run.hpp"

#include <fmt/format.h>

#include "runtime/app/plugin_schemas.hpp"
#include "runtime/config/suggest.hpp"
#include "runtime/config/transform_config.hpp"

namespace sluice::app {

Result<DryRun> DryRun::load(const std::filesystem::path& config_file, const std::string& key) {
  const config::Environment environment = config::process_environment();
  SLUICE_TRY(const auto daemon, config::load_daemon_config(config_file, environment));
  const config::ConnectorSet loaded = config::load_connectors(daemon, environment, schemas_of(make_plugin_catalog(daemon, {})));
  for (const config::RejectedConnector& rejected : loaded.rejected) {
    if (rejected.key == key) return fail(config::Errc::kInvalid, rejected.message);
  }
  std::vector<std::string> keys;
  for (const config::ConnectorConfig& connector : loaded.connectors) {
    keys.push_back(connector.key);
    if (connector.key != key) continue;
    if (connector.transforms_json.empty())
      return fail(Errc::kInvalidArgument,
                  fmt::format("`{}` has no transforms or formats on this node; see {}", key, connector.origin.file));
    DryRun out;
    out.connector_ = connector;
    out.notices_ = std::make_unique<pipeline::StepNotices>(connector.secrets);
    SLUICE_TRY(out.chain_, config::make_chain(connector));
    return out;
  }
  return fail(Errc::kNotFound,
              fmt::format("{} defines no connector `{}`{}", daemon.connectors_dir.string(), key, config::did_you_mean(key, keys)));
}

DryRun::Report DryRun::run(const RecordView& record, std::string_view topic, std::string_view stream) {
  Report report;
  chain_->run({&record, 1}, {.topic = topic, .stream = stream, .trace = true}, [&](std::size_t, const transform::Transformed& result) {
    report = {.outputs = pipeline::check_outputs(result, topic, connector_), .steps = result.trace};
    notices_->note(result.tolerated, {});
  });
  return report;
}

std::vector<plugin::Condition> DryRun::conditions() {
  notices_->note(chain_->take_field_reports(), {});
  return notices_->conditions();
}

}  // namespace sluice::app
