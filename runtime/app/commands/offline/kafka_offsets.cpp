// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/offline/kafka_offsets.hpp"

#include "core/backup/offset_gap.hpp"
#include "core/client/client.hpp"
#include "core/client/leader_client.hpp"
#include "core/node/node.hpp"
#include "core/storage/posix_storage.hpp"
#include "runtime/config/keys/registry_api_schema.hpp"
#include "runtime/registry/store.hpp"

namespace sluice::app {
namespace {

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

Result<std::string> protect_kafka_offsets(const config::DaemonConfig& daemon) {
  if (!daemon.kafka_api) return protect_schema_ids(daemon);
  if (auto skipped = backup::skip_used_offsets(storage::posix_storage(), system_clock(), daemon.data_dir); !skipped) {
    return fail(std::move(skipped).error().with("note",
                                                "the data is in place; fix the error, then run `sluice restore --in-place` without "
                                                "[cluster], or Kafka consumers may skip new records"));
  }
  SLUICE_TRY(const std::string schema_note, protect_schema_ids(daemon));
  return "Offsets continue after a gap, so that Kafka consumers with a later position skip no new record.\n" + schema_note;
}

}  // namespace sluice::app
