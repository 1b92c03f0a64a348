// SPDX-License-Identifier: Apache-2.0
// Adjusts the SDK's classification of an HTTP error status to the configuration of this sink.
#pragma once

#include <cstdint>
#include <string>
#include <unordered_map>

#include <sluice/outcome.hpp>

#include "http_sink_config.hpp"

namespace sluice::http_sink {

// Blames the connector for statuses about the parts of a request that are the same for every record.
void classify_request_fault(const HttpSinkConfig& config, Outcome& outcome);

// For a URL that depends on the record: makes statuses about the URL the record's fault, so that the failure policy applies.
void blame_record_url(Outcome& outcome);

// Applies retry_statuses and reject_statuses. Returns whether one of them lists the status.
bool apply_configured_statuses(const HttpSinkConfig& config, Outcome& outcome);

// Counts 409 responses per Idempotency-Key. An endpoint returns 409 while an earlier request with the same key is still running.
class ConflictRetries {
 public:
  explicit ConflictRetries(std::uint32_t limit) : limit_(limit) {}

  // Makes `conflict` transient, with a delay that doubles, until the key has used up its retries.
  void retry_if_allowed(const std::string& key, Outcome& conflict);
  void forget(const std::string& key) { counts_.erase(key); }

 private:
  std::uint32_t limit_;
  std::unordered_map<std::string, std::uint32_t> counts_;
};

}  // namespace sluice::http_sink
