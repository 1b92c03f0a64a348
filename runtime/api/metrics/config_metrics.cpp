// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/metrics/config_metrics.hpp"

#include "runtime/api/metrics/families.hpp"

namespace sluice::metrics {

std::string expose_config(const ConfigSnapshot& snapshot) {
  Families out;
  out.add(out.gauge("sluice_config_last_reload_successful", "1 if the last load accepted sluice.toml and every connector."), {},
          snapshot.last_reload_successful);
  out.add(out.gauge("sluice_config_changed_files", "Files that were added, changed or removed since the last reload."), {},
          snapshot.changed_files);
  out.add(out.gauge("sluice_config_restart_required", "Changed settings of sluice.toml that take effect only at a restart."), {},
          snapshot.settings_needing_restart);
  out.add(out.gauge("sluice_certificate_expiring", "1 if the daemon's own TLS certificate has expired or is about to."), {},
          snapshot.certificate_expires);
  const auto rejected = out.gauge("sluice_connector_config_rejected", "1 if this node rejected the connector's latest definition.");
  for (const auto& [key, is_rejected] : snapshot.rejected) out.add(rejected, {{"connector", key}}, is_rejected);
  return out.text();
}

}  // namespace sluice::metrics
