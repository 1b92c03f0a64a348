// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/store/backend.hpp"

#include "runtime/base/logging.hpp"

namespace sluice::store::kafka {

Result<std::unique_ptr<Backend>> Backend::create(const config::KafkaConfig& config) {
  logging::add_secrets(config.secrets);
  const auto connection = std::make_shared<Connection>(config);
  SLUICE_TRY(auto admin, Admin::open(connection));
  return std::make_unique<Backend>(connection, std::move(admin));
}

Result<U128> Backend::connect(U128 proposed_id) {
  SLUICE_CHECK(internal_.start());
  Table& meta = internal_.meta();
  if (meta.oldest("cluster/").revision == 0) SLUICE_CHECK(meta.put({{"cluster/" + to_hex(proposed_id), to_hex(proposed_id)}}));
  const auto id = u128_from_hex(meta.oldest("cluster/").value);
  if (!id) return fail(Errc::kBadMetadata, "the cluster id in " + meta.topic() + " is malformed");
  return *id;
}

Result<void> Backend::set_paused(const std::string& connector, bool paused) {
  return internal_.meta().put({{"paused/" + connector, paused ? "true" : ""}});
}

Result<std::set<std::string>> Backend::paused_connectors() {
  std::set<std::string> paused;
  for (const auto& [connector, row] : internal_.meta().with_prefix("paused/")) paused.insert(connector);
  return paused;
}

Result<void> Backend::forget_connector(PartitionRef ref, const std::string& connector) {
  SLUICE_CHECK(writer_.forget_connector(ref, connector));
  return offsets_.forget(ref, connector);
}

}  // namespace sluice::store::kafka
