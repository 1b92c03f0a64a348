// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/offline/kafka_offsets.hpp"

#include <fmt/format.h>

#include "core/backup/offset_gap.hpp"
#include "core/storage/posix_storage.hpp"
#include "runtime/base/printable.hpp"

namespace sluice::app {

Result<std::string> protect_kafka_offsets(const config::DaemonConfig& daemon) {
  constexpr std::string_view kCure = "run `sluice restore --in-place` without [cluster], or Kafka consumers may skip new records";
  if (!daemon.kafka_api) return std::string();
  auto offline = backup::skip_used_offsets(storage::posix_storage(), system_clock(), daemon.data_dir);
  if (!offline) return fail(std::move(offline).error().with("note", fmt::format("the data is in place; fix the error, then {}", kCure)));
  std::string text = "Offsets continue after a gap, so that Kafka consumers with a later position skip no new record.\n";
  for (const std::string& directory : *offline)
    text += fmt::format("{} is offline and has no gap. After `sluice log repair`, {}.\n", printable(directory), kCure);
  return text;
}

}  // namespace sluice::app
