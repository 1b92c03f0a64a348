// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/offline/kafka_offsets.hpp"

#include "core/backup/offset_gap.hpp"
#include "core/storage/posix_storage.hpp"

namespace sluice::app {

Result<std::string> protect_kafka_offsets(const config::DaemonConfig& daemon) {
  if (!daemon.kafka_api) return std::string();
  if (auto skipped = backup::skip_used_offsets(storage::posix_storage(), system_clock(), daemon.data_dir); !skipped) {
    return fail(std::move(skipped).error().with("note",
                                                "the data is in place; fix the error, then run `sluice restore --in-place` without "
                                                "[cluster], or Kafka consumers may skip new records"));
  }
  return std::string("Offsets continue after a gap, so that Kafka consumers with a later position skip no new record.\n");
}

}  // namespace sluice::app
