// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "runtime/modules/kafka_backend/store/definitions.hpp"
#include "runtime/modules/kafka_backend/store/offsets.hpp"
#include "runtime/modules/kafka_backend/store/reader.hpp"
#include "runtime/modules/kafka_backend/store/writer.hpp"

namespace sluice::store::kafka {

// The store interfaces on Apache Kafka. docs/internals/kafka-backend.md describes the design. Thread-safe.
class Backend final : public ConnectorAdmin, public StorageMonitor {
 public:
  Backend(const std::shared_ptr<Connection>& connection, std::unique_ptr<Admin> admin) : internal_(connection, std::move(admin)) {}
  // Validates the settings without waiting for Kafka.
  [[nodiscard]] static Result<std::unique_ptr<Backend>> create(const config::KafkaConfig& config);
  // Must succeed before the store is used, and may be repeated. Returns the cluster id, which is the first one that was ever proposed.
  [[nodiscard]] Result<U128> connect(U128 proposed_id);

  [[nodiscard]] const Store& store() const { return store_; }
  [[nodiscard]] InternalTopics& internal() { return internal_; }
  [[nodiscard]] Topics& topics() { return topics_; }
  [[nodiscard]] Writer& writer() { return writer_; }
  [[nodiscard]] Offsets& offsets() { return offsets_; }

  Result<void> set_paused(const std::string& connector, bool paused) override;
  // Reads this worker's copy, so it also works during an outage.
  Result<std::set<std::string>> paused_connectors() override;
  Result<void> forget_connector(PartitionRef ref, const std::string& connector) override;
  [[nodiscard]] std::uint64_t log_warnings() const override { return 0; }
  [[nodiscard]] client::StorageRoom storage_room() const override { return {}; }

 private:
  InternalTopics internal_;
  Topics topics_{internal_};
  Writer writer_{internal_, topics_};
  Reader reader_{internal_, topics_};
  Offsets offsets_{internal_, topics_};
  Definitions definitions_{internal_.meta()};
  Store store_{topics_, writer_, reader_, offsets_, writer_, *this, *this, definitions_};
};

}  // namespace sluice::store::kafka
