// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/backend_choice.hpp"

#include <fmt/format.h>

#include "runtime/store/kafka/errc.hpp"

namespace sluice::app {

bool has_embedded_log(const std::filesystem::path& data_dir) {
  std::error_code ignored;
  return std::filesystem::exists(data_dir / "format", ignored);
}

Result<void> check_backend_choice(const config::DaemonConfig& daemon) {
  std::error_code ignored;
  const bool migrated = std::filesystem::exists(daemon.data_dir / kMigratedFile, ignored);
  if (daemon.kafka && !migrated && has_embedded_log(daemon.data_dir)) {
    return fail(store::kafka::Errc::kSetup,
                fmt::format("{} holds an embedded log; run `sluice migrate` to move it to Kafka, or use an empty data_dir",
                            daemon.data_dir.string()));
  }
  if (!daemon.kafka && migrated) {
    return fail(store::kafka::Errc::kSetup,
                fmt::format("the log in {} was migrated to Kafka, so its positions are out of date; restore the [backend] table",
                            daemon.data_dir.string()));
  }
  return {};
}

}  // namespace sluice::app
