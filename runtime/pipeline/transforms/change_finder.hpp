// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>

#include "core/entry/record.hpp"
#include "runtime/config/connector_config.hpp"

namespace sluice::transform {
class Chain;
}  // namespace sluice::transform

namespace sluice::pipeline {

// Recognizes Debezium's own change events among the records that a connector's transforms have failed. No header marks them, so it decodes
// each record again. Thread-safe.
class ChangeFinder {
 public:
  explicit ChangeFinder(const config::ConnectorConfig& config);
  ~ChangeFinder();

  // Returns the qualified tables of the change events among the records, which have payloads. An empty name stands for records that cannot
  // be decoded, if the connector's settings suggest change events. Blocks on a schema registry; an error is retryable.
  [[nodiscard]] Result<std::set<std::string>> tables_of(std::span<const RecordView> records);

 private:
  void add_table(std::string_view json, std::set<std::string>& tables) const;

  bool expects_changes_ = false;
  std::optional<config::ConnectorConfig> decoding_;  // has only the input format, if that needs a schema
  std::mutex mutex_;
  std::unique_ptr<transform::Chain> decoder_;  // made on first use
};

}  // namespace sluice::pipeline
