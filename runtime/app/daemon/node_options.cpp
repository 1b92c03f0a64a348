// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/node_options.hpp"

#include "runtime/app/daemon/recovery_log.hpp"
#include "runtime/app/daemon/runtime_dir.hpp"
#include "runtime/base/cpu_count.hpp"
#include "runtime/placement/cluster/options.hpp"

namespace sluice::app {

node::NodeOptions node_options_of(const config::DaemonConfig& daemon) {
  const auto warn = [](const Error& error) { logging::Logger().warn("{}", error.to_string()); };
  return {.data_dir = daemon.data_dir.string(),
          .runtime_dir = daemon.runtime_dir.empty() ? default_runtime_dir() : daemon.runtime_dir.string(),
          .verify_sealed = daemon.recovery.verify_sealed,
          .shards = daemon.shards != 0 ? daemon.shards : usable_cpus(),
          .on_warning = warn,
          .on_damage = [](const Error& error) { log_damage(error, logging::Logger()); },
          .on_notice = warn,
          .scrub_bytes_per_second = daemon.recovery.scrub_bytes_per_second,
          .scrub_interval = daemon.recovery.scrub_interval,
          .cluster = placement::cluster::options_of(daemon)};
}

}  // namespace sluice::app
