// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <mutex>
#include <optional>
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

  // Returns the qualified table of a change event, and nothing for another record. The name is empty if the record cannot be decoded and
  // the connector's settings suggest change events. The record has a payload. Blocks on a schema registry; an error is retryable.
  [[nodiscard]] Result<std::optional<std::string>> table_of(const RecordView& record);

 private:
  // Empty if the payload cannot be decoded.
  [[nodiscard]] Result<std::string> decode(const RecordView& record);

  bool expects_changes_ = false;
  std::optional<config::ConnectorConfig> decoding_;  // has only the input format, if that needs a schema
  std::mutex mutex_;
  std::unique_ptr<transform::Chain> decoder_;  // made on first use
};

}  // namespace sluice::pipeline
